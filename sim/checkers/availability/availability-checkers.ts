import type { ReplicationScenario } from '../../replication/replication-scenario.ts';
import type { Checker } from '../checker.ts';
import { FencedLeaderChecker } from '../cluster/fenced-leader.ts';
import { ReplicaPlacementChecker } from '../cluster/replica-placement.ts';
import { SingleControllerChecker } from '../cluster/single-controller.ts';
import { SpuriousElectionChecker } from './spurious-election.ts';
import { SpuriousFencingChecker } from './spurious-fencing.ts';
import { WriteAvailabilityChecker } from './write-availability.ts';

/**
 * Returns the availability checkers that apply to a scenario. Overlapping random faults rule out all of them.
 */
export function availabilityCheckers({ nodes, episodes, rackLoss }: ReplicationScenario): Checker[] {
  if (episodes === undefined && rackLoss === undefined) return [];
  const brokers = nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id);
  const checkers = [new SpuriousFencingChecker(brokers), new WriteAvailabilityChecker()];
  if (rackLoss === undefined) return checkers;
  return [
    ...checkers,
    new SpuriousElectionChecker(),
    new SingleControllerChecker(),
    new FencedLeaderChecker(),
    new ReplicaPlacementChecker(nodes),
  ];
}
