import { ErrorCode } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { appendErrorToResponseError } from '../../coordinator/runtime/append-error.ts';
import type { CoordinatorResult } from '../../coordinator/runtime/coordinator-result.ts';
import { partitionFor } from '../../coordinator/runtime/partition-for.ts';
import {
  type KeyedState,
  SHARE_STATE_RECORD_TYPES,
  ShareStateShard,
} from '../../coordinator/share/share-state-shard.ts';
import {
  coordinatorKey,
  type SharePartitionKey,
  type StateOperation,
  type StateResult,
} from '../../coordinator/share/share-state.ts';
import type { CompressionCodec, Compute } from '../../io/compute.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { SHARE_STATE_TOPIC } from '../../metadata/topics/internal-topics.ts';
import { CoordinatorHost } from './coordinator-host.ts';
import type { GroupCoordinatorServices } from './group-coordinator.ts';

export interface ShareCoordinatorOptions {
  readonly config: BrokerConfig;
  readonly compute: Compute;
  readonly random: Random;
}

/**
 * Routes operations on share partition state to the shard that stores it, and prunes `__share_group_state`.
 */
export class ShareCoordinator implements MetadataPublisher {
  readonly #services: GroupCoordinatorServices;
  readonly #config: BrokerConfig;
  readonly #host: CoordinatorHost<ShareStateShard>;
  readonly #pruneTimer = new CallbackTimer(() => this.#prune());
  readonly #snapshotTimer = new CallbackTimer(() =>
    this.#writeToAll((shard) => shard.snapshotColdPartitions()),
  );

  constructor(services: GroupCoordinatorServices, { config, compute, random }: ShareCoordinatorOptions) {
    this.#services = services;
    this.#config = config;
    const shardConfig = {
      updatesPerSnapshot: config.get('share.coordinator.snapshot.update.records.per.snapshot'),
      coldSnapshotIntervalMs: config.get('share.coordinator.cold.partition.snapshot.interval.ms'),
    };
    this.#host = new CoordinatorHost<ShareStateShard>({
      ...services,
      topic: SHARE_STATE_TOPIC,
      types: SHARE_STATE_RECORD_TYPES,
      memoryShare: services.memory.groups,
      create: (context) => {
        this.#scheduleMaintenance();
        return new ShareStateShard(context, shardConfig, () => services.metadataCache.image);
      },
      lingerMs: config.get('share.coordinator.append.linger.ms'),
      writeTimeoutMs: config.get('share.coordinator.write.timeout.ms'),
      loadBufferBytes: config.get('share.coordinator.load.buffer.size'),
      compression: config.get('share.coordinator.state.topic.compression.codec') as CompressionCodec,
      compute,
      random,
    });
  }

  /**
   * Returns the `__share_group_state` partition for a `coordinatorKey`, or -1 if the topic does not exist
   * yet.
   */
  partitionFor(key: string): number {
    const { partitionCount } = this.#host;
    return partitionCount === 0 ? -1 : partitionFor(key, partitionCount);
  }

  /** Calls `done` once, possibly synchronously. */
  handle(key: SharePartitionKey, operation: StateOperation, done: (result: StateResult) => void): void {
    this.#host.write(
      this.partitionFor(coordinatorKey(key)),
      (shard) => shard.handle(key, operation),
      (errorCode, result) => done(result ?? { errorCode: appendErrorToResponseError(errorCode) }),
    );
  }

  /** Yields the state of the share partitions that this broker stores. The caller may pause between items. */
  *states(): IterableIterator<KeyedState> {
    for (const states of [...this.#host.active()].map((shard) => shard.states())) yield* states;
  }

  onMetadata({ topics }: MetadataDelta): void {
    if (topics === null || topics.deletedTopics.size === 0) return;
    const topicIds = new Set(topics.deletedTopics.keys());
    this.#writeToAll((shard) => shard.onTopicsDeleted(topicIds));
  }

  close(): void {
    this.#host.close();
    this.#services.timerWheel.cancel(this.#pruneTimer);
    this.#services.timerWheel.cancel(this.#snapshotTimer);
  }

  checkInvariants(): void {
    this.#host.checkInvariants();
  }

  /** The timers run only while this broker has a shard. */
  #scheduleMaintenance(): void {
    const { timerWheel, clock } = this.#services;
    const start = (timer: CallbackTimer, delayMs: number): void => {
      if (!timer.scheduled) timerWheel.schedule(timer, clock.monotonicMs() + delayMs);
    };
    start(this.#pruneTimer, this.#config.get('share.coordinator.state.topic.prune.interval.ms'));
    start(this.#snapshotTimer, this.#config.get('share.coordinator.cold.partition.snapshot.interval.ms'));
  }

  /** Failures are ignored, since the periodic tasks repeat the work. */
  #writeToAll(operation: (shard: ShareStateShard) => CoordinatorResult<null>): void {
    for (const index of this.#host.ledPartitions()) {
      this.#scheduleMaintenance();
      this.#host.write(index, operation, () => {});
    }
  }

  #prune(): void {
    for (const index of this.#host.ledPartitions()) {
      this.#scheduleMaintenance();
      const partition = this.#services.partitions.get(SHARE_STATE_TOPIC, index);
      if (partition === null) continue;
      const { leaderEpoch, highWatermark } = partition;
      this.#host.write(
        index,
        (shard) => shard.findPruneOffset(highWatermark),
        (_errorCode, offset) => {
          const isLeader = partition.checkLeader(leaderEpoch) === ErrorCode.NONE;
          if (isLeader && offset !== null && offset > (partition.log?.logStartOffset ?? offset))
            partition.deleteRecords(offset, () => {});
        },
      );
    }
  }
}
