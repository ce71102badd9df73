import { ErrorCode } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { MemoryBudget } from '../../base/memory-budget.ts';
import { SERVER_ASSIGNORS } from '../../config/validation/assignors.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { ConsumerGroupConfig, GroupConfig } from '../../coordinator/group/group-config.ts';
import { GROUP_RECORD_TYPES } from '../../coordinator/group/group-records.ts';
import { GroupShard } from '../../coordinator/group/group-shard.ts';
import { isOfDeletedTopic } from '../../coordinator/group/offsets/offset-and-metadata.ts';
import type { GroupType } from '../../coordinator/group/group.ts';
import { Rejection } from '../../coordinator/group/modern/rejection.ts';
import type { StreamsClient } from '../../coordinator/group/streams/requests/membership.ts';
import type { StreamsHeartbeatOutcome } from '../../coordinator/group/streams/requests/streams-heartbeat.ts';
import type { StreamsGroupHeartbeatRequest } from '../../protocol/messages/streams-group-heartbeat.ts';
import type { CoordinatorResult } from '../../coordinator/runtime/coordinator-result.ts';
import { partitionFor } from '../../coordinator/runtime/partition-for.ts';
import type { OperationCallback } from '../../coordinator/runtime/shard.ts';
import type { TransactionMarker } from '../../coordinator/runtime/shard-batch.ts';
import type { CompressionCodec, Compute } from '../../io/compute.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { GROUP_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { CoordinatorHost, type CoordinatorHostOptions } from './coordinator-host.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';

const MINUTE_MS = 60_000;

/** Broker services shared by all coordinators. */
export type GroupCoordinatorServices = Pick<
  CoordinatorHostOptions<GroupShard>,
  'clock' | 'timerWheel' | 'wakeQueue' | 'logger' | 'metadataCache' | 'partitions'
> & { readonly memory: MemoryBudget };

export interface GroupCoordinatorOptions {
  readonly config: BrokerConfig;
  readonly compute: Compute;
  readonly random: Random;
  /** Returns false once leadership may have moved to another broker without this broker knowing. */
  readonly hasRecentHeartbeat: () => boolean;
  /** Amount of work per step of a consumer group assignment; see `ConsumerGroupConfig`. */
  readonly assignmentStepSize: number | undefined;
}

export interface CommittedOffset {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** Routes group operations to the shard that owns the group. */
export class GroupCoordinator implements MetadataPublisher {
  readonly #host: CoordinatorHost<GroupShard>;
  /** Names of the assignors that consumer groups may choose from. */
  readonly assignors: readonly string[];
  readonly #metadataCache: MetadataCache;
  readonly #protocols: readonly string[];
  readonly #hasRecentHeartbeat: () => boolean;
  #streamsRebalanceCount = 0;

  constructor(
    services: GroupCoordinatorServices,
    { config, compute, random, hasRecentHeartbeat, assignmentStepSize }: GroupCoordinatorOptions,
  ) {
    const configs = new DynamicBrokerConfigs(config);
    const groupConfig: GroupConfig = {
      ...groupConfigOf(config, assignmentStepSize),
      isLoadingShards: () => this.#host.isLoading,
      broker: () => effectiveBrokerConfig(configs, services.metadataCache.image.configs),
    };
    this.assignors = groupConfig.consumer.assignors;
    this.#metadataCache = services.metadataCache;
    this.#hasRecentHeartbeat = hasRecentHeartbeat;
    this.#protocols = config.get('group.coordinator.rebalance.protocols');
    this.#host = new CoordinatorHost<GroupShard>({
      ...services,
      topic: GROUP_METADATA_TOPIC,
      types: GROUP_RECORD_TYPES,
      memoryShare: services.memory.groups,
      create: (context) => new GroupShard(context, groupConfig, () => services.metadataCache.image),
      lingerMs: config.get('group.coordinator.append.linger.ms'),
      writeTimeoutMs: config.get('offsets.commit.timeout.ms'),
      loadBufferBytes: config.get('offsets.load.buffer.size'),
      compression: config.get('offsets.topic.compression.codec') as CompressionCodec,
      compute,
      random,
    });
  }

  /** Whether both `group.version` and `group.coordinator.rebalance.protocols` allow consumer groups. */
  get isConsumerProtocolEnabled(): boolean {
    return (
      this.#protocols.includes('consumer') && this.#metadataCache.image.features.level('group.version') >= 1
    );
  }

  /** Whether both `streams.version` and `group.coordinator.rebalance.protocols` allow streams groups. */
  get isStreamsProtocolEnabled(): boolean {
    return (
      this.#protocols.includes('streams') && this.#metadataCache.image.features.level('streams.version') >= 1
    );
  }

  /** Group epochs that streams heartbeats have bumped since startup. As in Kafka, departures do not count. */
  get streamsRebalanceCount(): number {
    return this.#streamsRebalanceCount;
  }

  /** Returns the `__consumer_offsets` partition that owns a group, or -1 if the topic does not exist yet. */
  partitionFor(groupId: string): number {
    const { partitionCount } = this.#host;
    return partitionCount === 0 ? -1 : partitionFor(groupId, partitionCount);
  }

  write<R>(
    groupId: string,
    operation: (shard: GroupShard) => CoordinatorResult<R>,
    done: OperationCallback<R>,
  ): void {
    this.#host.write(this.partitionFor(groupId), operation, done);
  }

  /** The request must already have passed `validateStreamsHeartbeat`. */
  streamsHeartbeat(
    client: StreamsClient,
    request: StreamsGroupHeartbeatRequest,
    done: OperationCallback<StreamsHeartbeatOutcome | Rejection>,
  ): void {
    this.write(
      request.groupId,
      (shard) => shard.streamsHeartbeat(client, request),
      (errorCode, outcome) => {
        if (!(outcome instanceof Rejection) && outcome?.startedRebalance === true)
          this.#streamsRebalanceCount++;
        done(errorCode, outcome);
      },
    );
  }

  /** Whether the partition's shard has a marker for this producer that is queued or being appended. */
  hasUnwrittenMarker(partition: number, producerId: number): boolean {
    return this.#host.hasUnwrittenMarker(partition, producerId);
  }

  /** Ends a transaction that committed offsets; see `Shard.endTransaction`. */
  endTransaction(partition: number, marker: TransactionMarker, done: OperationCallback<null>): void {
    this.#host.endTransaction(partition, marker, done);
  }

  /** Reads the committed state of a group's shard. */
  read<R>(groupId: string, query: (shard: GroupShard) => R, done: OperationCallback<R>): void {
    this.#host.read(this.partitionFor(groupId), query, done);
  }

  /**
   * Calls `done` with `NONE` once this broker is certain to be the group's coordinator, so that its state is
   * not stale. Without a recent controller heartbeat, it first replicates a no-op record to the ISR.
   */
  confirmLeadership(groupId: string, done: (errorCode: ErrorCode) => void): void {
    if (this.#hasRecentHeartbeat()) return done(ErrorCode.NONE);
    return this.write(groupId, (shard) => shard.writeNoOp(), done);
  }

  /** Like `write`, but addresses the shard by partition index. */
  writeToPartition<R>(
    partition: number,
    operation: (shard: GroupShard) => CoordinatorResult<R>,
    done: OperationCallback<R>,
  ): void {
    this.#host.write(partition, operation, done);
  }

  /**
   * Reads the committed state of every shard on this broker. Returns the results and the first error other
   * than `NOT_COORDINATOR`.
   */
  readAll<R>(query: (shard: GroupShard) => R): { readonly errorCode: ErrorCode; readonly results: R[] } {
    let firstError: ErrorCode = ErrorCode.NONE;
    const results: R[] = [];
    for (const partition of this.#host.ledPartitions()) {
      this.#host.read(partition, query, (errorCode, result) => {
        if (result !== null) results.push(result);
        else if (firstError === ErrorCode.NONE && errorCode !== ErrorCode.NOT_COORDINATOR)
          firstError = errorCode;
      });
    }
    return { errorCode: firstError, results };
  }

  /** Propagates topic changes to the shards and removes the offsets of deleted topics. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    this.#notifyTopicChanges(delta, image);
    const deleted = delta.topics?.deletedTopics;
    if (deleted === undefined || deleted.size === 0) return;
    this.#host.notify((shard) => shard.onTopicsDeleted(deleted));
  }

  /**
   * Makes consumer groups refresh their topic metadata. A shard that is still loading refreshes it anyway.
   */
  #notifyTopicChanges(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.topics === null) return;
    const hasNewTopic = [...delta.topics.changedTopics.values()].some(({ before }) => before === null);
    // Only a new topic can add a match to a regex subscription, so null spares the shards from reevaluating
    // their regexes.
    const newTopicOffset = hasNewTopic ? image.provenance.offset : null;
    for (const shard of this.#host.active()) shard.onTopicsChanged(newTopicOffset);
  }

  /** Returns totals for the metrics. */
  counts(): { readonly groups: number; readonly offsets: number; readonly shards: number } {
    let groups = 0;
    let offsets = 0;
    let shards = 0;
    for (const { state } of this.#host.active()) {
      groups += state.groups.size;
      offsets += state.offsets.size;
      shards++;
    }
    return { groups, offsets, shards };
  }

  /** Counts the groups by type and state name. Consumer and streams groups cache their state. */
  groupCounts(): Readonly<Record<GroupType, ReadonlyMap<string, number>>> {
    const byState = (): Map<string, number> => new Map();
    const counts = { classic: byState(), consumer: byState(), share: byState(), streams: byState() };
    for (const { state } of this.#host.active()) {
      state.groups.view().forEach(({ type, stateName }) => {
        counts[type].set(stateName, (counts[type].get(stateName) ?? 0) + 1);
      });
    }
    return counts;
  }

  /**
   * Yields the committed offsets of the groups that this broker coordinates, one group after another. It
   * reads a snapshot, so the caller may pause between items and iterate more than once.
   */
  committedOffsets(): Iterable<CommittedOffset> {
    const { results } = this.readAll(({ state }) => state.context.committed(state.offsets.byGroup));
    const known = this.#metadataCache.image.topics;
    return {
      *[Symbol.iterator]() {
        for (const groups of results)
          for (const [groupId, topics] of groups)
            for (const [topic, partitions] of topics)
              for (const [partition, offset] of partitions)
                if (!isOfDeletedTopic(offset, known.byName(topic)?.id))
                  yield { groupId, topic, partition, offset: offset.committedOffset };
      },
    };
  }

  /** Unloads all shards and fails their pending requests. */
  close(): void {
    this.#host.close();
  }

  checkInvariants(): void {
    this.#host.checkInvariants();
  }
}

function groupConfigOf(
  config: BrokerConfig,
  assignmentStepSize: number | undefined,
): Omit<GroupConfig, 'broker'> {
  return {
    offsetMetadataMaxLength: config.get('offset.metadata.max.bytes'),
    offsetsRetentionMs: config.get('offsets.retention.minutes') * MINUTE_MS,
    offsetsRetentionCheckIntervalMs: config.get('offsets.retention.check.interval.ms'),
    minSessionTimeoutMs: config.get('group.min.session.timeout.ms'),
    maxSessionTimeoutMs: config.get('group.max.session.timeout.ms'),
    maxGroupSize: config.get('group.max.size'),
    initialRebalanceDelayMs: config.get('group.initial.rebalance.delay.ms'),
    consumer: { ...consumerConfigOf(config), assignmentStepSize },
  };
}

function consumerConfigOf(config: BrokerConfig): ConsumerGroupConfig {
  const policy = config.get('group.consumer.migration.policy').toLowerCase();
  const assignorNames = SERVER_ASSIGNORS['group.consumer.assignors'];
  return {
    maxSize: config.get('group.consumer.max.size'),
    assignors: config.get('group.consumer.assignors').map((name) => assignorNames.get(name) ?? name),
    upgradeEnabled: policy === 'upgrade' || policy === 'bidirectional',
    downgradeEnabled: policy === 'downgrade' || policy === 'bidirectional',
    regexRefreshIntervalMs: config.get('group.consumer.regex.refresh.interval.ms'),
  };
}
