import { REPLAY_TOPIC } from '../base/replay-topic.ts';
import { ErrorCode } from '../base/errors.ts';
import { sameList } from '../base/same-list.ts';
import { type Uuid, ZERO_UUID } from '../base/uuid.ts';
import type { MetadataResponse } from '../protocol/messages/metadata.ts';

export const REMOTE_METADATA_TOPIC = '__remote_log_metadata';

export interface BrokerAddress {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/** A partition as of the latest Metadata response, disregarding responses with a stale leader epoch. */
export interface PartitionInfo {
  readonly partition: number;
  readonly errorCode: ErrorCode;
  /** The leader's broker ID, or -1 if there is no leader. */
  readonly leader: number;
  /** -1 if the broker did not report it. */
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

/** A topic as of the latest Metadata response. */
export interface TopicInfo {
  readonly name: string;
  /** The zero UUID if the broker did not report an ID. */
  readonly topicId: Uuid;
  readonly errorCode: ErrorCode;
  readonly isInternal: boolean;
  /** Indexed by partition. */
  readonly partitions: readonly PartitionInfo[];
}

/** Brokers flag only the topics that clients cannot write to, which leaves out tiered storage and replays. */
export function holdsInternalState({ name, isInternal }: MetadataResponse['topics'][number]): boolean {
  return isInternal || name === REMOTE_METADATA_TOPIC || name === REPLAY_TOPIC;
}

type ClusterNodes = Pick<MetadataResponse, 'clusterId' | 'controllerId'> & {
  readonly brokers: readonly BrokerAddress[];
};

/** The client's cache of broker and topic metadata. It is populated only from responses. */
export class MetadataCache {
  /** Null until the first response. */
  clusterId: string | null = null;
  /**
   * The broker that accepts controller requests or, when bootstrapped from controllers, the active
   * controller. -1 if unknown.
   */
  controllerId = -1;
  readonly brokers = new Map<number, BrokerAddress>();
  readonly #topics = new Map<string, TopicInfo>();
  /** Topic names by topic ID. */
  readonly #namesById = new Map<Uuid, string>();

  /** Replaces the broker list and updates the topics in the response. */
  apply(response: MetadataResponse): void {
    this.applyNodes(response);
    for (const topic of response.topics) {
      if (topic.name === null) continue;
      const previous = this.#topics.get(topic.name);
      // Leader epochs restart when a topic is recreated, so they are comparable only under the same topic ID.
      const isSameTopic = previous?.topicId === topic.topicId && topic.topicId !== ZERO_UUID;
      const cached = isSameTopic ? previous.partitions : [];
      const partitions = topic.partitions.map((partition) =>
        latestByEpoch(cached[partition.partitionIndex], {
          partition: partition.partitionIndex,
          errorCode: partition.errorCode,
          leader: partition.leaderId,
          leaderEpoch: partition.leaderEpoch,
          replicas: partition.replicaNodes,
          isr: partition.isrNodes,
        }),
      );
      partitions.sort((a, b) => a.partition - b.partition);
      const { name, topicId, errorCode } = topic;
      const isInternal = holdsInternalState(topic);
      if (topicId !== ZERO_UUID) this.#namesById.set(topicId, name);
      this.#topics.set(name, { name, topicId, errorCode, isInternal, partitions });
    }
  }

  /** Replaces the broker list, the cluster ID and the controller ID. */
  applyNodes({ clusterId, controllerId, brokers }: ClusterNodes): void {
    this.clusterId = clusterId;
    this.controllerId = controllerId;
    this.brokers.clear();
    for (const { nodeId, host, port, rack } of brokers)
      this.brokers.set(nodeId, { nodeId, host, port, rack });
  }

  /**
   * Returns the cached topic, which may carry an error code, or undefined if it was never fetched or has been
   * evicted.
   */
  topic(name: string): TopicInfo | undefined {
    return this.#topics.get(name);
  }

  /** Returns the topic's ID, or the zero UUID if it is unknown. */
  topicId(name: string): Uuid {
    return this.#topics.get(name)?.topicId ?? ZERO_UUID;
  }

  hasTopicId(name: string): boolean {
    return this.topicId(name) !== ZERO_UUID;
  }

  /**
   * Returns the name for a topic ID, even if the topic has since been recreated, or undefined if the ID is
   * unknown.
   */
  topicName(topicId: Uuid): string | undefined {
    return this.#namesById.get(topicId);
  }

  topics(): Iterable<TopicInfo> {
    return this.#topics.values();
  }

  /** Evicts a topic so that no request is routed using its stale metadata. */
  evict(name: string): void {
    this.#topics.delete(name);
  }

  /**
   * Returns the leader's broker ID, or -1 if the topic has an error or the partition is unknown, leaderless
   * or led by an unknown broker.
   */
  leader(topic: string, partition: number): number {
    const info = this.#topics.get(topic);
    if (info === undefined || info.errorCode !== ErrorCode.NONE) return -1;
    const leader = info.partitions[partition]?.leader ?? -1;
    return this.brokers.has(leader) ? leader : -1;
  }

  /** Returns the partition's leader epoch, or -1 if it is unknown. */
  leaderEpoch(topic: string, partition: number): number {
    return this.#topics.get(topic)?.partitions[partition]?.leaderEpoch ?? -1;
  }
}

/**
 * Keeps the entry with the higher leader epoch, since a lagging or partitioned broker may report a stale
 * leader (KIP-320). An unchanged entry is also kept, so that refreshes do not fill the old generation.
 */
function latestByEpoch(cached: PartitionInfo | undefined, received: PartitionInfo): PartitionInfo {
  if (cached?.partition !== received.partition) return received;
  const isStale = received.leaderEpoch >= 0 && received.leaderEpoch < cached.leaderEpoch;
  const isUnchanged =
    received.leaderEpoch === cached.leaderEpoch &&
    received.leader === cached.leader &&
    received.errorCode === cached.errorCode &&
    sameList(received.replicas, cached.replicas) &&
    sameList(received.isr, cached.isr);
  return isStale || isUnchanged ? cached : received;
}
