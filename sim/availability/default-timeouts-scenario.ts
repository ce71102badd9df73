import type { Random } from '../../src/base/random.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import { drawFaults, isPromised, type ReplicationScenario } from '../replication/replication-scenario.ts';
import { drawAvailabilityScenario } from './availability-scenario.ts';

/** Scenario with default timeouts and overlapping faults. */
export const DEFAULT_TIMEOUTS_SCENARIO = 'default-timeouts' as const;

/** Approximate ratio of the default timeouts to those of the other replicated scenarios. */
export const DEFAULT_TIMEOUTS_SCALE = 15;

/**
 * Combines the availability scenario's cluster and clients with a slowed-down version of the `replication`
 * scenario's faults.
 */
export function drawDefaultTimeoutsScenario(
  brokers: number | undefined,
  random: Random,
): ReplicationScenario {
  const { episodes: _, ...calm } = drawAvailabilityScenario(brokers, random);
  const canLoseData = calm.topics.every(({ minInsyncReplicas }) => minInsyncReplicas > 1);
  const mayLose = canLoseData && isPromised({ ...calm, losses: 'losses' }, { hasUncleanElections: false });
  const losses = mayLose && random.chance(0.7) ? 'losses' : 'kills';
  return { ...calm, losses, faults: slowedDown(drawFaults(losses, random)) };
}

function slowedDown(faults: ClusterFaults): ClusterFaults {
  const slow = (ms = 0): number => ms * DEFAULT_TIMEOUTS_SCALE;
  return {
    ...faults,
    stopEveryMs: slow(faults.stopEveryMs),
    downMs: faults.downMs.map((ms) => slow(ms)),
    cutEveryMs: slow(faults.cutEveryMs),
    isolateEveryMs: slow(faults.isolateEveryMs),
    freezeEveryMs: slow(faults.freezeEveryMs),
    dropConnectionEveryMs: slow(faults.dropConnectionEveryMs),
  };
}
