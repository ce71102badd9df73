import type { Random } from '../../src/base/random.ts';
import { RACK_AWARE_SELECTOR } from '../../src/config/replica-selector.ts';
import type { ClusterPlan } from '../cluster/cluster-scenario.ts';
import type { ReaderPlan } from './reader.ts';

/** Fraction of runs in which nodes have racks. */
const RACKS_SHARE = 0.2;

/**
 * Assigns racks to the nodes in some runs. Each reader is then paired with a second one that fetches from the
 * replica in its rack and frequently goes back to the leader.
 */
export function drawRacks<Plan extends ClusterPlan & { readonly readers: readonly ReaderPlan[] }>(
  plan: Plan,
  random: Random,
): Plan {
  if (!random.chance(RACKS_SHARE)) return plan;
  const nodes = plan.nodes.map((node) => ({ ...node, rack: `rack${node.id}` }));
  const racks = nodes.filter(({ isBroker }) => isBroker).map(({ rack }) => rack);
  const followerReaders = plan.readers.map((reader) => ({
    ...reader,
    rackAwareness: { rack: random.pick(racks), metadataMaxAgeMs: random.pick([200, 1_000, 5_000]) },
  }));
  return {
    ...plan,
    nodes,
    settings: { ...plan.settings, 'replica.selector.class': RACK_AWARE_SELECTOR },
    readers: [...plan.readers, ...followerReaders],
  };
}
