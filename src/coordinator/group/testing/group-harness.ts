import assert from 'node:assert/strict';
import { ErrorCode } from '../../../base/errors.ts';
import { Random } from '../../../base/random.ts';
import { MetadataImage } from '../../../metadata/metadata-image.ts';
import { encodeCoordinatorRecord, type CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { CoordinatorResult } from '../../runtime/coordinator-result.ts';
import { Shard } from '../../runtime/shard.ts';
import type { ShardBatch } from '../../runtime/shard-batch.ts';
import type { GroupConfig } from '../group-config.ts';
import { GROUP_RECORD_TYPES } from '../group-records.ts';
import { GroupShard } from '../group-shard.ts';
import type { ConfigReader } from '../../../config/config-reader.ts';
import { type BrokerConfigName, brokerConfigs } from '../../../config/tables/broker.ts';

/** Returns a `GroupConfig.broker` with Kafka's defaults, except that assignments are not delayed. */
export function brokerConfigWith(overrides: Partial<Record<BrokerConfigName, unknown>>): () => ConfigReader {
  const values: Partial<Record<BrokerConfigName, unknown>> = {
    'group.consumer.assignment.interval.ms': 0,
    'group.share.assignment.interval.ms': 0,
    'group.streams.assignment.interval.ms': 0,
    ...overrides,
  };
  const reader: ConfigReader = {
    get: (name) => (values[name] ?? brokerConfigs[name].defaultValue) as never,
    isSet: (name) => name in values,
  };
  return () => reader;
}

export const TEST_CONFIG: GroupConfig = {
  offsetMetadataMaxLength: 100,
  offsetsRetentionMs: 7 * 86_400_000,
  offsetsRetentionCheckIntervalMs: 600_000,
  minSessionTimeoutMs: 6_000,
  maxSessionTimeoutMs: 1_800_000,
  maxGroupSize: 1000,
  initialRebalanceDelayMs: 3_000,
  consumer: {
    maxSize: 1_000,
    assignors: ['uniform', 'range'],
    upgradeEnabled: true,
    downgradeEnabled: true,
    regexRefreshIntervalMs: 600_000,
  },
  broker: brokerConfigWith({}),
};

/** A batch in the in-memory log. */
interface LoggedBatch {
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly records: ShardBatch['records'];
  readonly producer: ShardBatch['producer'];
  readonly marker: ShardBatch['marker'];
}

/**
 * What the harness does with each batch: append and commit it, append it without committing, fail it, or keep
 * it in flight.
 */
export type AppendMode = 'commit' | 'write' | 'fail' | 'hold';

/** Runs a group coordinator shard on an in-memory log with a manual clock. */
export class GroupHarness {
  readonly config: GroupConfig;
  readonly log: LoggedBatch[] = [];
  metadata: MetadataImage = MetadataImage.EMPTY;
  /** Called for each record that is appended to the log. */
  onRecord: (record: CoordinatorRecord, offset: number) => void = () => {};
  /** Called before a restarted shard replays the log. */
  onLoading: (shard: Shard<GroupShard>) => void = () => {};
  nowMs = 1_000;
  wallOffsetMs = 1_700_000_000_000;
  appendMode: AppendMode = 'commit';
  appendError: ErrorCode = ErrorCode.NOT_ENOUGH_REPLICAS;
  shard: Shard<GroupShard>;
  /** The batch kept in flight while `appendMode` is `hold`. */
  #heldBatch: ShardBatch | null = null;
  readonly #random: Random;
  readonly #lingerMs: number;

  constructor(config: Partial<GroupConfig> = {}, options: { seed?: number; lingerMs?: number } = {}) {
    this.config = { ...TEST_CONFIG, ...config };
    this.#random = new Random(options.seed ?? 1);
    this.#lingerMs = options.lingerMs ?? -1;
    this.shard = this.#loadShard();
  }

  get now() {
    return { monotonicMs: this.nowMs, wallMs: this.wallOffsetMs + this.nowMs };
  }

  get endOffset(): number {
    const last = this.log.at(-1);
    return last?.endOffset ?? 0;
  }

  /** Runs an operation and processes the resulting batches. */
  write<R>(
    operation: (shard: GroupShard) => CoordinatorResult<R>,
    done: (errorCode: ErrorCode, response: R | null) => void,
  ): void {
    this.shard.write(operation, this.now, done);
    this.settle();
  }

  /** Processes pending batches according to `appendMode` until none are left or one is held. */
  settle(): void {
    for (;;) {
      const batch = this.#heldBatch ?? this.shard.takeBatch(this.nowMs);
      this.#heldBatch = null;
      if (batch === null) return;
      if (this.appendMode === 'hold') {
        this.#heldBatch = batch;
        return;
      }
      this.#append(batch);
      this.shard.checkInvariants();
    }
  }

  #append(batch: ShardBatch): void {
    if (this.appendMode === 'fail') {
      this.shard.appendFailed(this.appendError, this.now);
      return;
    }
    assert.equal(batch.baseOffset, this.endOffset);
    const { baseOffset, endOffset, producer, marker } = batch;
    this.log.push({ baseOffset, endOffset, producer, marker, records: [...batch.records] });
    batch.records.forEach(({ key, value }, i) => {
      const record = GROUP_RECORD_TYPES.decode(key, value);
      assert.ok(record !== null);
      this.onRecord(record, batch.baseOffset + i);
    });
    assert.ok(this.shard.appended(batch.baseOffset));
    if (this.appendMode === 'commit') this.commit();
  }

  /** Commits everything that has been appended. */
  commit(): void {
    this.shard.committed(this.endOffset, this.now);
  }

  /** Advances the clock, firing timers as they become due. */
  advance(durationMs: number): void {
    const endMs = this.nowMs + durationMs;
    for (;;) {
      const deadlineMs = this.shard.nextDeadlineMs();
      if (deadlineMs === null || deadlineMs > endMs) break;
      this.nowMs = Math.max(this.nowMs, Math.ceil(deadlineMs));
      this.shard.tick(this.now);
      this.settle();
    }
    this.nowMs = endMs;
    this.shard.checkInvariants();
  }

  /**
   * Loads a new shard from the log. A graceful restart closes the old shard first; otherwise it is abandoned,
   * as in a crash.
   */
  restart(options: { readonly graceful: boolean } = { graceful: true }): void {
    if (options.graceful) this.shard.close(ErrorCode.NOT_COORDINATOR);
    this.#heldBatch = null;
    this.shard = this.#loadShard();
    this.settle();
  }

  /** Creates an empty shard in the loading state. */
  createLoadingShard(): Shard<GroupShard> {
    return new Shard<GroupShard>(
      {
        create: (context) => new GroupShard(context, this.config, () => this.metadata),
        random: this.#random.fork(),
        // The default `max.message.bytes`.
        maxBatchBytes: () => 1_048_588,
        lingerMs: this.#lingerMs,
        writeTimeoutMs: 5_000,
        onWork: () => {},
        onError: (error) => {
          throw error;
        },
      },
      this.now,
    );
  }

  #loadShard(): Shard<GroupShard> {
    const shard = this.createLoadingShard();
    this.onLoading(shard);
    for (const { baseOffset, records, producer, marker } of this.log) {
      if (marker !== null) shard.replayTransactionEnd(marker.producerId, marker.isCommitted);
      records.forEach(({ key, value }, i) => {
        const record = GROUP_RECORD_TYPES.decode(key, value);
        assert.ok(record !== null);
        assert.deepEqual(
          encodeCoordinatorRecord(record),
          { key, value },
          'a record must round-trip through its encoding',
        );
        shard.replay(record, baseOffset + i, producer?.producerId ?? -1);
      });
    }
    shard.loaded(this.endOffset, this.endOffset, this.now);
    return shard;
  }
}
