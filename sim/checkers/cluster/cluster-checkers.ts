import type { ClusterScenario } from '../../cluster/cluster-scenario.ts';
import { MetadataVisibilityChecker } from './metadata-visibility.ts';
import type { Checker } from '../checker.ts';
import { FencedLeaderChecker } from './fenced-leader.ts';
import { ImageConsistencyChecker } from './image-consistency.ts';
import { MetadataFreshnessChecker } from './metadata-freshness.ts';
import { MetadataDurabilityChecker } from './metadata-durability.ts';
import { SingleControllerChecker } from './single-controller.ts';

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
