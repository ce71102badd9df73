import type { Random } from '../../src/base/random.ts';
import { LOST_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { injectNodeFault, type NodeFault } from '../cluster/node-faults.ts';
import type { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { ReplicatedTopicPlan } from '../replication/replication-scenario.ts';
import type { World } from '../core/world.ts';
import { type EpisodeKind, recoveryBoundMs } from './recovery-bounds.ts';
import { WriteProbe } from './write-probe.ts';

/** Greater than every writer ID. */
const FIRST_PROBE_ID = 100;
/** Length of the write burst that ensures writes are in flight when a fault begins. */
const BURST_MS = 30;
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
  readonly #probes: readonly WriteProbe[];

  constructor(world: World, cluster: ReplicatedCluster, topics: readonly ReplicatedTopicPlan[]) {
    this.#world = world;
    this.#cluster = cluster;
    this.#random = world.random.fork();
    const host = cluster.createHost('probe');
    this.#probes = topics
      .flatMap(({ name: topic, partitions, minInsyncReplicas }) =>
        Array.from({ length: partitions }, (_, partition) => ({ topic, partition, minInsyncReplicas })),
      )
      .map((plan, i) => new WriteProbe({ ...plan, id: FIRST_PROBE_ID + i }, host, () => this.#newestImage()));
  }

  /**
   * Runs episodes of the given kinds until `events` events have been simulated, then finishes the last
   * episode.
   */
  async run(kinds: readonly EpisodeKind[], events: number): Promise<void> {
    const world = this.#world;
    const endEvent = world.clock.eventsRun + events;
    await this.#recover();
    while (world.failure === null && world.clock.eventsRun < endEvent)
      await this.#runEpisode(this.#random.pick(kinds));
    for (const probe of this.#probes) probe.stop();
  }

  async #runEpisode(kind: EpisodeKind): Promise<void> {
    const random = this.#random;
    const { nodes } = this.#cluster.machines;
    const activeController = nodes.reduce((a, b) => (b.controllerEpoch > a.controllerEpoch ? b : a));
    const node = random.chance(ACTIVE_CONTROLLER_SHARE) ? activeController : random.pick(nodes);
    for (const probe of this.#probes) probe.burst(BURST_MS);
    await this.#wait(random.below(BURST_MS));
    const fault = this.#inject(kind, node);
    const affected = fault.peer === undefined ? [node] : [node, fault.peer];
    this.#world.emit({
      kind: 'fault-injected',
      fault: kind,
      // Dropping idle connections leaves every node healthy, because nodes can replace a dead connection.
      unhealthy: kind === 'idle-connections-dropped' ? [] : affected.map(({ id }) => id),
      recoveryMs: recoveryBoundMs(kind, node.machine.config, affected.includes(activeController)),
    });
    await this.#wait(random.pick(DURATIONS_MS));
    fault.end();
    await this.#recover();
  }

  #inject(kind: EpisodeKind, node: ClusterNode): NodeFault {
    const cluster = this.#cluster.machines;
    if (kind === 'kill' || kind === 'power') return { end: cluster.takeDown(node, kind) };
    return injectNodeFault(kind, { world: this.#world, cluster, node, random: this.#random });
  }

  /**
   * Waits until the cluster has recovered. A session can still expire just after its fault is lifted, so
   * recovery is confirmed again after two heartbeat intervals.
   */
  async #recover(): Promise<void> {
    const { machines } = this.#cluster;
    await this.#expectRecovered();
    await this.#wait(
      2 * (machines.nodes[0] as ClusterNode).machine.config.get('broker.heartbeat.interval.ms'),
    );
    await this.#expectRecovered();
    this.#world.emit({ kind: 'all-healthy' });
  }

  async #expectRecovered(): Promise<void> {
    const { machines } = this.#cluster;
    const offset = offsetOf(this.#newestImage());
    await machines.expectEventually(() => {
      const lagging = machines.nodes.find(({ image }) => offsetOf(image) < offset);
      if (lagging !== undefined) return `${lagging.host} has not reached metadata offset ${offset}`;
      const pending = this.#probes.find(({ isPending }) => isPending);
      if (pending !== undefined) return `${pending.name} is not accepting writes`;
      return (
        machines.findHealthProblem() ?? this.#cluster.findOutOfSync() ?? findLostReplica(this.#newestImage())
      );
    });
  }

  async #wait(durationMs: number): Promise<void> {
    const { clock } = this.#world;
    let hasElapsed = false;
    clock.schedule(clock.monotonicMs() + durationMs, () => (hasElapsed = true));
    await this.#cluster.machines.drive(() => hasElapsed, durationMs + 1);
  }

  #newestImage(): MetadataImage | null {
    let newest = this.#cluster.monitor.image;
    for (const { image } of this.#cluster.machines.nodes)
      if (offsetOf(image) > offsetOf(newest)) newest = image;
    return newest;
  }
}

function offsetOf(image: MetadataImage | null): number {
  return image?.provenance.offset ?? -1;
}

/**
 * Describes a replica that is still assigned to the lost directory, or returns null if there is none. Such a
 * replica may be back in sync but is ineligible for election.
 */
function findLostReplica(image: MetadataImage | null): string | null {
  for (const { name, partitions } of image?.topics.all() ?? [])
    for (const [index, { directories }] of partitions)
      if (directories.includes(LOST_DIRECTORY))
        return `a replica of ${name}-${index} is still marked as lost`;
  return null;
}
