import type { Random } from '../../src/base/random.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import {
  drawFaults,
  guaranteesDurability,
  type ReplicationScenario,
} from '../replication/replication-scenario.ts';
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
  // Without `episodes`, the run injects `faults` at random times instead of one at a time.
  const { episodes: _, ...base } = drawAvailabilityScenario(brokers, random);
  // Data loss needs `min.insync.replicas` of at least 2, because `FaultBudget` allows only
  // `min.insync.replicas - 1` unclean shutdowns.
  const hasFaultBudget = base.topics.every(({ minInsyncReplicas }) => minInsyncReplicas > 1);
  const allowsDataLoss =
    hasFaultBudget && guaranteesDurability({ ...base, losses: 'losses' }, { hasUncleanElections: false });
  const losses = allowsDataLoss && random.chance(0.7) ? 'losses' : 'kills';
  return { ...base, losses, faults: scaleToDefaultTimeouts(drawFaults(losses, random)) };
}

function scaleToDefaultTimeouts(faults: ClusterFaults): ClusterFaults {
  const scale = (ms = 0): number => ms * DEFAULT_TIMEOUTS_SCALE;
  return {
    ...faults,
    stopEveryMs: scale(faults.stopEveryMs),
    downMs: faults.downMs.map((ms) => scale(ms)),
    partitionEveryMs: scale(faults.partitionEveryMs),
    isolateEveryMs: scale(faults.isolateEveryMs),
    freezeEveryMs: scale(faults.freezeEveryMs),
    dropConnectionEveryMs: scale(faults.dropConnectionEveryMs),
  };
}
