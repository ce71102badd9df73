import type { Random } from '../../src/base/random.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { injectNodeFault, type NodeFault } from '../cluster/node-faults.ts';
import type { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { ReplicatedTopicPlan } from '../replication/replication-scenario.ts';
import type { World } from '../core/world.ts';
import { BURST_MS, ClusterProbes } from './cluster-probes.ts';
import { type EpisodeKind, recoveryBoundMs } from './recovery-bounds.ts';

const ACTIVE_CONTROLLER_SHARE = 0.4;
/**
 * The longest durations exceed every recovery bound, so the cluster must recover while the fault is still
 * active.
 */
const DURATIONS_MS = [1_000, 8_000, 30_000, 30_000, 70_000] as const;

/**
 * Injects one fault at a time and lets the cluster recover in between. A majority is therefore always
 * healthy, so availability can be checked while a fault is active.
 */
export class FaultEpisodes {
  readonly #world: World;
  readonly #cluster: ReplicatedCluster;
  readonly #random: Random;
  readonly #probes: ClusterProbes;

  constructor(world: World, cluster: ReplicatedCluster, topics: readonly ReplicatedTopicPlan[]) {
    this.#world = world;
    this.#cluster = cluster;
    this.#random = world.random.fork();
    this.#probes = new ClusterProbes(world, cluster, topics);
  }

  /**
   * Runs episodes of the given kinds until `events` events have been simulated, then finishes the last
   * episode.
   */
  async run(kinds: readonly EpisodeKind[], events: number): Promise<void> {
    const world = this.#world;
    const endEvent = world.clock.eventsRun + events;
    await this.#probes.awaitRecovery();
    while (world.failure === null && world.clock.eventsRun < endEvent)
      await this.#runEpisode(this.#random.pick(kinds));
    this.#probes.stop();
  }

  async #runEpisode(kind: EpisodeKind): Promise<void> {
    const random = this.#random;
    const { machines } = this.#cluster;
    const { nodes, activeController } = machines;
    const node = random.chance(ACTIVE_CONTROLLER_SHARE) ? activeController : random.pick(nodes);
    this.#probes.burst();
    await machines.runFor(random.below(BURST_MS));
    const fault = this.#inject(kind, node);
    const affected = fault.peer === undefined ? [node] : [node, fault.peer];
    this.#world.emit({
      kind: 'fault-injected',
      fault: kind,
      // Dropping idle connections leaves every node healthy, because nodes can replace a dead connection.
      unhealthy: kind === 'idle-connections-dropped' ? [] : affected.map(({ id }) => id),
      recoveryMs: recoveryBoundMs(kind, node.machine.config, affected.includes(activeController)),
    });
    await machines.runFor(random.pick(DURATIONS_MS));
    fault.end();
    await this.#probes.awaitRecovery();
  }

  #inject(kind: EpisodeKind, node: ClusterNode): NodeFault {
    const cluster = this.#cluster.machines;
    if (kind === 'kill' || kind === 'power') return { end: cluster.takeDown(node, kind) };
    return injectNodeFault(kind, { world: this.#world, cluster, node, random: this.#random });
  }
}
