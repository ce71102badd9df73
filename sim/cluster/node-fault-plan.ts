import { Random } from '../../src/base/random.ts';
import type { Losses } from '../replication/replication-scenario.ts';
import type { ClusterPlan } from './cluster-scenario.ts';
import { isDestructive, NODE_FAULTS, type NodeFaultKind } from './node-fault-kinds.ts';

/** Separates these draws from the stream that decides the rest of a run. */
const STREAM = 0x6661756c;
const SHARE_OF_RUNS = 0.6;

type Plan = ClusterPlan & { readonly losses: Losses; readonly damageEveryMs?: number };

/**
 * Adds node faults to most runs that have none. Each gets a few kinds rather than all (swarm testing), so
 * that one kind strikes often enough to meet a narrow race.
 * @param timeScale stretches their intervals and durations, for clusters with longer timeouts
 */
export function withNodeFaults<P extends Plan>(plan: P, seed: number, timeScale = 1): P {
  const random = new Random(seed, STREAM);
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

/** False if the fault could lose records that the run promises to keep, with no bug involved. */
function isAllowed(kind: NodeFaultKind, { losses, damageEveryMs = 0 }: Plan): boolean {
  if (isDestructive(kind)) return losses !== 'kills';
  if (!/-(full|eio)$/.test(kind)) return true;
  // A node may exit over these: an unclean shutdown that `FaultBudget` has not granted.
  return losses !== 'losses' && damageEveryMs === 0;
}
