import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { LOST_DIRECTORY } from '../../src/metadata/directory-id.ts';
import { directoryOf, type PartitionRegistration } from '../../src/metadata/partition-registration.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { endOf } from '../checkers/replica-progress.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY } from '../node.ts';
import type { World } from '../world.ts';
import { COMPACTED_TOPIC } from './compacted-topic.ts';
import { ReplicaLog } from './replica-log.ts';
import type { LogBatch, ReplicaFacts } from './replication-events.ts';
import { isSameBatch } from './same-batch.ts';

type ReplicaState = { -readonly [K in Exclude<keyof ReplicaFacts, 'batches' | 'kept'>]: ReplicaFacts[K] };

interface Watched {
  readonly logs: Map<number, ReplicaLog>;
  /** The last reported state, serialized for comparison. */
  told: string;
}

/**
 * Observes all replicas from the outside, using the latest metadata, the disks, and each broker's leadership
 * state.
 */
export class ReplicaWatch {
  readonly #world: World;
  readonly #nodes: readonly ClusterNode[];
  readonly #partitions = new Map<string, Watched>();
  /** Nodes that have not re-registered since an unclean shutdown. */
  readonly #away = new Map<number, { readonly hasLostData: boolean; offset: number }>();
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
  ended(node: number, hasLostData: boolean): void {
    const former = this.#away.get(node)?.hasLostData ?? false;
    this.#away.set(node, { hasLostData: hasLostData || former, offset: this.#offset });
  }

  /**
   * Reports every partition that changed since the last call to the checkers. Returns the nodes that have
   * re-registered since their unclean shutdown.
   */
  look(): number[] {
    for (const { image } of this.#nodes)
      if (image !== null && image.provenance.offset > this.#offset) this.image = image;
    const returned: number[] = [];
    for (const { id, machine } of this.#nodes) {
      const away = this.#away.get(id);
      if (away === undefined) continue;
      if (machine.state === 'down') away.offset = this.#offset;
      else if ((this.image?.cluster.broker(id)?.epoch ?? -1) > away.offset) returned.push(id);
    }
    for (const id of returned) this.#away.delete(id);
    for (const topic of this.image?.topics.all() ?? []) {
      if (topic.name === COMPACTED_TOPIC) continue;
      for (const [id, partition] of topic.partitions) this.#lookAt(topic.name, id, partition);
    }
    return returned;
  }

  /** Returns the highest log end offset of any replica. */
  endOffset(partition: string): number {
    const logs = [...(this.#partitions.get(partition)?.logs.values() ?? [])];
    return Math.max(0, ...logs.map(({ batches }) => endOf(batches)));
  }

  /** Returns the on-disk logs of a partition's replicas, by node ID. */
  logsOf(partition: string): ReadonlyMap<number, ReplicaLog> {
    return this.#partitions.get(partition)?.logs ?? new Map();
  }

  /** Describes the first difference between the replicas of any partition, or returns null if all match. */
  findUnequal(): string | null {
    for (const [partition, { logs }] of this.#partitions) {
      const [first, ...others] = logs;
      if (first === undefined) continue;
      for (const [node, { batches }] of others) {
        const place = first[1].batches.findIndex((batch, i) => !isSame(batch, batches[i]));
        if (place < 0 && batches.length === first[1].batches.length) continue;
        const at = first[1].batches[place]?.offset ?? endOf(first[1].batches);
        return `replicas ${node} and ${first[0]} of ${partition} diverge at offset ${at}`;
      }
    }
    return null;
  }

  get #offset(): number {
    return this.image?.provenance.offset ?? -1;
  }

  #lookAt(topic: string, id: number, registration: PartitionRegistration): void {
    const { leaderEpoch, isr, elr, replicas } = registration;
    const name = `${topic}-${id}`;
    let watched = this.#partitions.get(name);
    if (watched === undefined) this.#partitions.set(name, (watched = { logs: new Map(), told: '' }));
    // A broker that is no longer a replica may delete its log.
    for (const node of watched.logs.keys()) if (!replicas.includes(node)) watched.logs.delete(node);
    const facts: ReplicaFacts[] = [];
    const states: unknown[] = [];
    let changes = 0;
    for (const node of this.#nodes) {
      if (!replicas.includes(node.id)) continue;
      const log = logOf(watched, node, name);
      const before = log.batches.length;
      const kept = log.look();
      if (kept !== before || log.batches.length !== before) changes++;
      const state = this.#stateOf(node, topic, id);
      // A lost replica cannot be elected, and a repair may be replacing its segments.
      if (directoryOf(registration, node.id) === LOST_DIRECTORY) state.isAsRegistered = false;
      states.push(state);
      facts.push({ ...state, batches: log.batches, kept });
    }
    const told = JSON.stringify([leaderEpoch, isr, elr, states]);
    if (changes === 0 && told === watched.told) return;
    watched.told = told;
    this.#world.emit({ kind: 'replicas', partition: name, leaderEpoch, isr, elr, replicas: facts });
  }

  #stateOf(node: ClusterNode, topic: string, id: number): ReplicaState {
    const partition = node.machine.broker?.partition(topic, id) ?? null;
    const hasLog = partition !== null && partition.log !== null;
    return {
      node: node.id,
      highWatermark: hasLog ? partition.highWatermark : null,
      leadsIn: hasLog && partition.isLeader ? partition.leaderEpoch : null,
      isAsRegistered: this.#away.get(node.id)?.hasLostData !== true,
      isFenced: this.image?.cluster.isUnfenced(node.id) !== true,
    };
  }
}

function logOf(watched: Watched, node: ClusterNode, partition: string): ReplicaLog {
  let log = watched.logs.get(node.id);
  if (log === undefined) {
    const places = [DATA_DIRECTORY, SECOND_DIRECTORY].map((path) => `${path}/${partition}`);
    log = new ReplicaLog(node.machine.disk, places);
    watched.logs.set(node.id, log);
  }
  return log;
}

function isSame(one: LogBatch, other: LogBatch | undefined): boolean {
  return other !== undefined && isSameBatch(one, other);
}
