import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { LOST_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import { directoryOf, type PartitionRegistration } from '../../src/metadata/topics/partition-registration.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { endOffsetOf } from '../checkers/replication/replica-comparator.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY } from '../core/simulated-node.ts';
import type { World } from '../core/world.ts';
import { COMPACTED_TOPIC } from './compacted-topic.ts';
import { ReplicaLog } from './replica-log.ts';
import type { LogBatch, ReplicaObservation } from './replication-events.ts';
import { isSameBatch } from './same-batch.ts';

type ReplicaStatus = {
  -readonly [K in Exclude<keyof ReplicaObservation, 'batches' | 'retained'>]: ReplicaObservation[K];
};

interface MonitoredPartition {
  readonly logs: Map<number, ReplicaLog>;
  /** The last reported state, serialized for comparison. */
  lastReported: string;
}

/**
 * Observes all replicas from the outside, using the latest metadata, the disks, and each broker's leadership
 * state.
 */
export class ReplicaMonitor {
  readonly #world: World;
  readonly #nodes: readonly ClusterNode[];
  readonly #partitions = new Map<string, MonitoredPartition>();
  /**
   * Nodes that have not re-registered since an unclean shutdown. `offset` is the latest metadata offset seen
   * while the node was down.
   */
  readonly #unregistered = new Map<number, { readonly hasLostData: boolean; offset: number }>();
  /** The latest metadata image seen on any node, or null if there is none yet. */
  image: MetadataImage | null = null;

  constructor(world: World, nodes: readonly ClusterNode[]) {
    this.#world = world;
    this.#nodes = nodes;
  }

  /**
   * Records an unclean shutdown.
   * @param hasLostData whether the node lost unflushed data or its whole disk
   */
  onUncleanShutdown(node: number, hasLostData: boolean): void {
    // A running node can lose data too. Its registration since the last refresh does not account for that.
    this.#refreshImage();
    const hadLostData = this.#unregistered.get(node)?.hasLostData ?? false;
    this.#unregistered.set(node, { hasLostData: hasLostData || hadLostData, offset: this.#offset });
  }

  /**
   * Reports to the checkers every partition that has changed since the last call, except in the compacted
   * topic.
   * @returns the nodes that have re-registered since the last call after an unclean shutdown
   */
  refresh(): number[] {
    this.#refreshImage();
    const reregistered: number[] = [];
    for (const { id, machine } of this.#nodes) {
      const shutdown = this.#unregistered.get(id);
      if (shutdown === undefined) continue;
      // A broker epoch is the offset of its registration record, so a new registration exceeds every offset
      // seen while the node was down.
      if (machine.state === 'down') shutdown.offset = this.#offset;
      else if ((this.image?.cluster.broker(id)?.epoch ?? -1) > shutdown.offset) reregistered.push(id);
    }
    for (const id of reregistered) this.#unregistered.delete(id);
    for (const topic of this.image?.topics.all() ?? []) {
      // Each replica is compacted independently, so these logs cannot be compared batch by batch.
      if (topic.name === COMPACTED_TOPIC) continue;
      for (const [id, partition] of topic.partitions) this.#refreshPartition(topic.name, id, partition);
    }
    return reregistered;
  }

  /** Returns the highest log end offset of any replica. */
  endOffset(partition: string): number {
    const logs = [...(this.#partitions.get(partition)?.logs.values() ?? [])];
    return Math.max(0, ...logs.map(({ batches }) => endOffsetOf(batches)));
  }

  /** Returns the on-disk logs of a partition's replicas, by node ID. */
  logsOf(partition: string): ReadonlyMap<number, ReplicaLog> {
    return this.#partitions.get(partition)?.logs ?? new Map();
  }

  /** Describes the first difference between the replicas of any partition, or returns null if all match. */
  findDivergence(): string | null {
    for (const [partition, { logs }] of this.#partitions) {
      const [first, ...others] = logs;
      if (first === undefined) continue;
      for (const [node, { batches }] of others) {
        const index = first[1].batches.findIndex((batch, i) => !matchesBatch(batch, batches[i]));
        if (index < 0 && batches.length === first[1].batches.length) continue;
        const divergingOffset = first[1].batches[index]?.offset ?? endOffsetOf(first[1].batches);
        return `replicas ${node} and ${first[0]} of ${partition} diverge at offset ${divergingOffset}`;
      }
    }
    return null;
  }

  #refreshImage(): void {
    for (const { image } of this.#nodes)
      if (image !== null && image.provenance.offset > this.#offset) this.image = image;
  }

  get #offset(): number {
    return this.image?.provenance.offset ?? -1;
  }

  #refreshPartition(topic: string, id: number, registration: PartitionRegistration): void {
    const { leaderEpoch, isr, elr, replicas } = registration;
    const name = `${topic}-${id}`;
    let monitored = this.#partitions.get(name);
    if (monitored === undefined)
      this.#partitions.set(name, (monitored = { logs: new Map(), lastReported: '' }));
    // A broker that is no longer a replica may delete its log.
    for (const node of monitored.logs.keys()) if (!replicas.includes(node)) monitored.logs.delete(node);
    const observations: ReplicaObservation[] = [];
    const states: unknown[] = [];
    let changes = 0;
    for (const node of this.#nodes) {
      if (!replicas.includes(node.id)) continue;
      const log = logOf(monitored, node, name);
      const previousCount = log.batches.length;
      const retained = log.refresh();
      if (retained !== previousCount || log.batches.length !== previousCount) changes++;
      const state = this.#stateOf(node, topic, id);
      // A replica that is assigned to the LOST directory cannot be elected, and a repair may be replacing its
      // segments.
      if (directoryOf(registration, node.id) === LOST_DIRECTORY) state.isRegistrationCurrent = false;
      states.push(state);
      observations.push({ ...state, batches: log.batches, retained });
    }
    const serialized = JSON.stringify([leaderEpoch, isr, elr, states]);
    if (changes === 0 && serialized === monitored.lastReported) return;
    monitored.lastReported = serialized;
    this.#world.emit({ kind: 'replicas', partition: name, leaderEpoch, isr, elr, replicas: observations });
  }

  #stateOf(node: ClusterNode, topic: string, id: number): ReplicaStatus {
    const partition = node.machine.broker?.partition(topic, id) ?? null;
    const hasLog = partition !== null && partition.log !== null;
    return {
      node: node.id,
      highWatermark: hasLog ? partition.highWatermark : null,
      leadershipEpoch: hasLog && partition.isLeader ? partition.leaderEpoch : null,
      isRegistrationCurrent: this.#unregistered.get(node.id)?.hasLostData !== true,
      isFenced: this.image?.cluster.isUnfenced(node.id) !== true,
    };
  }
}

function logOf(monitored: MonitoredPartition, node: ClusterNode, partition: string): ReplicaLog {
  let log = monitored.logs.get(node.id);
  if (log === undefined) {
    const directories = [DATA_DIRECTORY, SECOND_DIRECTORY].map((path) => `${path}/${partition}`);
    log = new ReplicaLog(node.machine.disk, directories);
    monitored.logs.set(node.id, log);
  }
  return log;
}

function matchesBatch(batch: LogBatch, other: LogBatch | undefined): boolean {
  return other !== undefined && isSameBatch(batch, other);
}
