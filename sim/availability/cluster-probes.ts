import { LOST_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { World } from '../core/world.ts';
import type { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { ReplicatedTopicPlan } from '../replication/replication-scenario.ts';
import { WriteProbe } from './write-probe.ts';

/** Greater than every writer ID. */
const FIRST_PROBE_ID = 100;
/** Length of the write burst that ensures writes are in flight when a fault begins. */
export const BURST_MS = 30;

/** Runs a `WriteProbe` on every partition and determines when the cluster has recovered from a fault. */
export class ClusterProbes {
  readonly #world: World;
  readonly #cluster: ReplicatedCluster;
  readonly #probes: readonly WriteProbe[];

  constructor(world: World, cluster: ReplicatedCluster, topics: readonly ReplicatedTopicPlan[]) {
    this.#world = world;
    this.#cluster = cluster;
    const host = cluster.createHost('probe');
    this.#probes = topics
      .flatMap(({ name: topic, partitions, minInsyncReplicas }) =>
        Array.from({ length: partitions }, (_, partition) => ({ topic, partition, minInsyncReplicas })),
      )
      .map((plan, i) => new WriteProbe({ ...plan, id: FIRST_PROBE_ID + i }, host, () => this.#newestImage()));
  }

  /** Writes to every partition back to back for `BURST_MS`. The first call starts the probes. */
  burst(): void {
    for (const probe of this.#probes) probe.burst(BURST_MS);
  }

  stop(): void {
    for (const probe of this.#probes) probe.stop();
  }

  /**
   * Waits until the cluster has recovered. A session can still expire just after its fault is lifted, so
   * recovery is confirmed again after two heartbeat intervals.
   */
  async awaitRecovery(): Promise<void> {
    const { machines } = this.#cluster;
    await this.#expectRecovered();
    await machines.runFor(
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
