import { Random } from '../../src/base/random.ts';
import type { LossModel } from '../replication/replication-scenario.ts';
import type { ClusterPlan } from './cluster-scenario.ts';
import { isDestructive, NODE_FAULTS, type NodeFaultKind } from './node-fault-kinds.ts';

/** Separate random stream, so that these draws do not affect the rest of the run. */
const RANDOM_STREAM = 0x6661756c;
const SHARE_OF_RUNS = 0.6;

type Plan = ClusterPlan & { readonly losses: LossModel; readonly corruptionEveryMs?: number };

/**
 * Adds node faults to most runs that have none. Each run gets only a few kinds (swarm testing), so that each
 * kind occurs often enough to hit a narrow race.
 * @param timeScale multiplies intervals and durations, for clusters with longer timeouts
 */
export function withNodeFaults<P extends Plan>(plan: P, seed: number, timeScale = 1): P {
  const random = new Random(seed, RANDOM_STREAM);
  if (plan.faults.nodeFaults !== undefined || !random.chance(SHARE_OF_RUNS)) return plan;
  const allowed = NODE_FAULTS.filter((kind) => isAllowed(kind, plan));
  const kinds = Array.from({ length: random.between(1, 3) }, () => random.pick(allowed));
  if (random.chance(0.4)) kinds.push('metadata-lag');
  const nodeFaults = {
    seed: random.uint32(),
    kinds,
    everyMs: timeScale * random.pick([150, 500, 1_500]),
    durationsMs: random.pick([[300, 1_500], [300, 1_500, 5_000], [20_000]]).map((ms) => timeScale * ms),
  };
  return { ...plan, faults: { ...plan.faults, nodeFaults } };
}

/**
 * Returns false if the fault could make even a correct broker lose records that the run expects to survive.
 */
function isAllowed(kind: NodeFaultKind, { losses, corruptionEveryMs = 0 }: Plan): boolean {
  if (isDestructive(kind)) return losses !== 'kills';
  // Only faults that fill or fail a disk are restricted further.
  if (!/-(full|eio)$/.test(kind)) return true;
  // These faults can make a node exit, causing an unclean shutdown that `FaultBudget` has not allowed.
  return losses !== 'losses' && corruptionEveryMs === 0;
}
