import type { ClusterScenario } from '../cluster/cluster-scenario.ts';
import { AnswersAreKnown } from './answers-are-known.ts';
import type { Checker } from './checker.ts';
import { FencedBrokersLeadNothing } from './fenced-brokers-lead-nothing.ts';
import { ImagesAreEqual } from './images-are-equal.ts';
import { MetadataGoesOn } from './metadata-goes-on.ts';
import { MetadataIsKept } from './metadata-is-kept.ts';
import { OneController } from './one-controller.ts';

/** Returns the checkers for the cluster metadata scenarios. */
export function clusterCheckers({ staleLeaderMs }: Pick<ClusterScenario, 'staleLeaderMs'>): Checker[] {
  return [
    new ImagesAreEqual(),
    new MetadataIsKept(),
    new AnswersAreKnown(),
    new OneController(),
    new MetadataGoesOn(staleLeaderMs),
    new FencedBrokersLeadNothing(),
  ];
}
