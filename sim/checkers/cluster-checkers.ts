import type { ClusterScenario } from '../cluster/cluster-scenario.ts';
import { MetadataVisibilityChecker } from './answers-are-known.ts';
import type { Checker } from './checker.ts';
import { FencedLeaderChecker } from './fenced-brokers-lead-nothing.ts';
import { ImageConsistencyChecker } from './images-are-equal.ts';
import { MetadataFreshnessChecker } from './metadata-goes-on.ts';
import { MetadataDurabilityChecker } from './metadata-is-kept.ts';
import { SingleControllerChecker } from './one-controller.ts';

/** Returns the checkers for the cluster metadata scenarios. */
export function clusterCheckers({ staleLeaderMs }: Pick<ClusterScenario, 'staleLeaderMs'>): Checker[] {
  return [
    new ImageConsistencyChecker(),
    new MetadataDurabilityChecker(),
    new MetadataVisibilityChecker(),
    new SingleControllerChecker(),
    new MetadataFreshnessChecker(staleLeaderMs),
    new FencedLeaderChecker(),
  ];
}
