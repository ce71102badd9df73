/**
 * Simulates a compacted log that is cleaned repeatedly while it is appended to, truncated and prefix-deleted,
 * on a machine that can crash at any disk operation. The log's contents are compared with the full write
 * history.
 */
import { assert } from '../../src/base/assert.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import { randomUuid, type Uuid } from '../../src/base/uuid.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../../src/log/cleaner/log-cleaner.ts';
import type { AppendRequest } from '../../src/log/append/append-request.ts';
import {
  CLEANER_FILE,
  HIGH_WATERMARK_FILE,
  RECOVERY_POINT_FILE,
} from '../../src/log/directory/file-names.ts';
import { DEFAULT_LOG_CONFIG, type LogConfig } from '../../src/log/log-config.ts';
import { LogManager, type LogManagerOptions } from '../../src/log/log-manager.ts';
import { openLogDirectories } from '../../src/log/directory/open-directories.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import { BATCH_OVERHEAD_BYTES, BatchView } from '../../src/records/batch.ts';
import { buildCompressedBatch, type RecordInput } from '../../src/records/builder.ts';
import { buildControlBatch } from '../../src/records/control-records.ts';
import { openRecords } from '../../src/records/reader.ts';
import { CompactionHistory, type ReadRecord } from '../actors/compaction-history.ts';
import { dropTrailingEmptyBatches } from '../actors/kafka-cleaner.ts';
import { drawLargeValueBytes, largeValue } from '../core/batch-sizes.ts';
import { Violation } from '../checkers/checker.ts';
import { MachineDisk } from '../core/machine-disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';
import type { HostClock } from '../virtual/clock.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import { SSD_LATENCY } from '../virtual/disk.ts';
import { LogCheck } from '../core/log-check.ts';
import type { World } from '../core/world.ts';

const TOPIC = 'compacted';
const KEY_COUNT = 15;
/** Producer ID for non-transactional batches. Transactional producers use lower IDs. */
const IDEMPOTENT_PRODUCER_ID = 9;
const TRANSACTIONAL_PRODUCER_COUNT = 3;
const CRASH_WINDOW_OPERATIONS = 90;
const TIME_LIMIT_MS = 600_000;
const SETTLE_MS = 3_000;
const DELETE_RETENTION_MS = 400;
/** Maximum timestamp spread within a batch. */
const TIMESTAMP_SPREAD_MS = 30;
const LARGE_RUN_SHARE = 0.2;
/** Fraction of batches that are large, in runs that have large batches. */
const LARGE_BATCH_SHARE = 0.1;
/** Large values use separate keys so that they outlive the surrounding records. */
const LARGE_KEY_COUNT = 4;
/** Larger than the recovery scan buffer. */
const MAX_LARGE_BATCH_BYTES = 300_000;
/** Runs with large batches roll segments by time, because the small batches would never fill a segment. */
const LARGE_SEGMENTS = { segmentBytes: 1_000_000, segmentMs: 100 } as const;

/** Drives a single compacted log directly, without a broker. */
export class CompactionRun {
  readonly #world: World;
  readonly #random: Random;
  readonly #disk: MachineDisk;
  readonly #compute: VirtualCompute;
  readonly #config: LogConfig;
  readonly #hasLargeBatches: boolean;
  #policy: LogConfig['cleanupPolicy'] = ['compact'];
  readonly #options: Partial<LogManagerOptions>;
  readonly #topicId: Uuid;
  readonly #history = new CompactionHistory();
  readonly #sequences = new Map<number, number>();
  #hostClock: HostClock;
  #log: PartitionLog | null = null;
  /** Incremented on each restart so that callbacks from an earlier process are ignored. */
  #restarts = 0;
  #isWriteInFlight = false;
  /** The highest high watermark so far. */
  #maxHighWatermark = 0;
  /** The highest offset passed to `advanceLogStart`. */
  #deletedOffset = 0;
  /** In-flight flushes that will advance the high watermark. */
  #pendingFlushes = 0;
  /**
   * True once the workload has ended. From then on, only the high watermark advances, so that the cleaner can
   * finish.
   */
  #isSettling = false;
  #checks = 0;
  #cleanedOffset = 0;

  constructor(world: World) {
    const random = world.random.fork();
    this.#world = world;
    this.#random = random;
    this.#compute = new VirtualCompute(world.clock);
    const latency = random.chance(0.7) ? SSD_LATENCY : 'inline';
    this.#disk = new MachineDisk({ clock: world.clock, random: random.fork(), latency });
    this.#hostClock = world.clock.forHost();
    this.#topicId = randomUuid(random);
    this.#hasLargeBatches = world.random.fork().chance(LARGE_RUN_SHARE);
    this.#config = {
      ...DEFAULT_LOG_CONFIG,
      cleanupPolicy: ['compact'],
      segmentBytes: random.pick([700, 1_500, 5_000]),
      indexIntervalBytes: random.pick([0, 100, 400]),
      minCleanableDirtyRatio: random.pick([0, 0.01, 0.4]),
      deleteRetentionMs: DELETE_RETENTION_MS,
      fileDeleteDelayMs: random.pick([0, 30, 60_000]),
      // 2^63 is the default, which means no limit.
      maxCompactionLagMs: random.pick([2 ** 63, 80]),
      minCompactionLagMs: random.pick([0, 0, 40]),
      ...(this.#hasLargeBatches ? LARGE_SEGMENTS : {}),
    };
    this.#options = {
      initialTaskDelayMs: 20,
      cleaner: {
        ...DEFAULT_CLEANER_SETTINGS,
        threads: random.pick([1, 2]),
        backoffMs: random.pick([3, 20]),
        ioBufferBytes: random.pick([400, 4_096, 65_536]),
        // The small size fits 64 offset map slots of 24 bytes for each of two threads.
        dedupeBufferBytes: random.pick([2 * 64 * 24, 1 << 20]),
        loadFactor: random.pick([0.1, 0.5, 0.9]),
      },
      recoveryPointIntervalMs: random.pick([20, 200, 60_000]),
      logStartIntervalMs: 50,
      highWatermarkCheckpointIntervalMs: random.pick([10, 100]),
      retentionCheckIntervalMs: 50,
    };
  }

  /** The operations that modified the disk, in order. */
  get operations(): readonly string[] {
    return this.#disk.faults.operations;
  }

  /** Runs the workload, then lets the cleaner finish. A violation is stored in `world.failure`. */
  async run(events: number): Promise<void> {
    const { clock } = this.#world;
    this.#open();
    await this.#runUntil(() => clock.eventsRun >= events * 4);
    this.#isSettling = true;
    this.#disk.faults.disarm();
    const endMs = clock.monotonicMs() + SETTLE_MS;
    await this.#runUntil(() => clock.monotonicMs() >= endMs && this.#log !== null);
    this.#world.guard(() => this.#check());
    if (this.#world.failure === null) await this.#reopenAsKafkaLog();
    this.#world.note(
      `${this.#restarts} restarts, ${this.#checks} checks, cleaned up to offset ${this.#cleanedOffset}`,
    );
  }

  async #runUntil(condition: () => boolean): Promise<void> {
    const { clock } = this.#world;
    const isDone = (): boolean => {
      if (this.#disk.faults.pendingCrash !== null) this.#crashAndRestart();
      this.#world.checkInternal(() => this.#log?.checkInvariants());
      return this.#world.failure !== null || condition();
    };
    for (;;) {
      try {
        assert(
          await clock.driveUntilTrue(isDone, TIME_LIMIT_MS),
          'the run did not finish within the time limit',
        );
        return;
      } catch (error) {
        if (!(error instanceof MachineDown)) throw error;
      }
    }
  }

  #crashAndRestart(): void {
    const { faults } = this.#disk;
    const kind = faults.pendingCrash === 'power' ? 'power' : 'process';
    this.#world.note(`machine crashed: ${kind}`);
    this.#hostClock.stop();
    this.#hostClock = this.#world.clock.forHost();
    this.#log = null;
    this.#disk.crash(kind);
    faults.clearCrash();
    this.#restarts++;
    this.#hostClock.defer(() => this.#open());
  }

  /**
   * Checks that a log compacted by Apache Kafka is fully readable. Kills the process, introduces Kafka's
   * offset gaps, removes the checkpoints, and reopens the log with `cleanup.policy=delete`.
   */
  async #reopenAsKafkaLog(): Promise<void> {
    this.#hostClock.stop();
    this.#hostClock = this.#world.clock.forHost();
    this.#log = null;
    this.#disk.crash('process');
    this.#restarts++;
    const truncatedCount = dropTrailingEmptyBatches(this.#disk, `/data/${TOPIC}-0`);
    for (const name of [RECOVERY_POINT_FILE, HIGH_WATERMARK_FILE, CLEANER_FILE])
      if (this.#disk.exists(`/data/${name}`)) this.#disk.remove(`/data/${name}`);
    this.#world.note(`${truncatedCount} segments now end with an offset gap`);
    this.#policy = ['delete'];
    this.#hostClock.defer(() => this.#open());
    await this.#runUntil(() => this.#log !== null);
  }

  #open(): void {
    const environment = {
      clock: this.#hostClock,
      disk: this.#disk,
      compute: new VirtualCompute(this.#hostClock),
      logger: new LogCheck(this.#world, 'log').logger(() => this.#disk.faults.pendingCrash === null),
      random: this.#random.fork(),
    };
    this.#isWriteInFlight = false;
    this.#pendingFlushes = 0;
    // Sometimes crash again during recovery.
    if (!this.#isSettling && this.#restarts > 0 && this.#random.chance(0.3)) this.#armCrash(30);
    openLogDirectories(
      environment,
      { paths: ['/data'], nodeId: 1, clusterId: null, formatIfBlank: true },
      (error, directories) => {
        if (error !== null) return this.#world.fail(error);
        const options = {
          directories,
          configOf: () => ({ ...this.#config, cleanupPolicy: this.#policy }),
          ...this.#options,
        };
        return LogManager.open(environment, options, (cause, manager) => {
          if (cause !== null || manager === null) return this.#world.fail(cause as Error);
          return this.#onOpened(manager);
        });
      },
    );
  }

  #onOpened(manager: LogManager): void {
    const log = manager.get(TOPIC, 0) ?? manager.create(TOPIC, 0, this.#topicId);
    this.#log = log;
    this.#world.guard(() => {
      if (log.logEndOffset < this.#maxHighWatermark)
        throw new Violation(
          'replicated records are not lost',
          `the log ends at ${log.logEndOffset}, below the high watermark ${this.#maxHighWatermark}`,
        );
      this.#syncWithLog(log);
      this.#check();
    });
    this.#world.note(
      `log opened with end offset ${log.logEndOffset}, cleaned up to offset ${log.offsets.cleaned}`,
    );
    this.#scheduleNextAction();
  }

  #syncWithLog(log: PartitionLog): void {
    this.#history.truncateTo(log.logEndOffset);
    this.#sequences.clear();
    for (const producer of log.producers()) {
      if (producer.lastBatch !== null) this.#sequences.set(producer.producerId, producer.lastSequence + 1);
    }
  }

  #scheduleNextAction(): void {
    const delayMs = this.#random.pick([0, 0, 1, 1, 2, 5, 30]);
    this.#hostClock.schedule(this.#hostClock.monotonicMs() + delayMs, () => {
      this.#runRandomAction();
      if (this.#world.failure === null) this.#scheduleNextAction();
    });
  }

  #runRandomAction(): void {
    const log = this.#log;
    if (log === null || this.#isWriteInFlight) return;
    if (this.#isSettling) return this.#advanceHighWatermark(log);
    // The thresholds are cumulative percentages.
    const roll = this.#random.below(100);
    if (roll < 45) this.#produce(log, false);
    else if (roll < 58) this.#produce(log, true);
    else if (roll < 68) this.#endTransaction(log);
    else if (roll < 86) this.#advanceHighWatermark(log);
    else if (roll < 91) this.#armCrash(CRASH_WINDOW_OPERATIONS);
    else if (roll < 93) this.#truncate(log);
    else if (roll < 94) this.#advanceLogStart(log);
    else if (roll < 96) this.#disk.evict();
    else this.#world.guard(() => this.#check());
  }

  #armCrash(windowOperations: number): void {
    this.#disk.faults.arm(
      1 + this.#random.below(windowOperations),
      this.#random.pick(['power', 'power', 'kill'] as const),
    );
  }

  #produce(log: PartitionLog, transactional: boolean): void {
    const random = this.#random;
    const isLarge = this.#hasLargeBatches && random.chance(LARGE_BATCH_SHARE);
    const records = isLarge ? [this.#largeRecord()] : this.#smallRecords();
    const producerId = transactional
      ? 1 + random.below(TRANSACTIONAL_PRODUCER_COUNT)
      : random.chance(0.3)
        ? IDEMPOTENT_PRODUCER_ID
        : -1;
    const sequence = producerId < 0 ? -1 : (this.#sequences.get(producerId) ?? 0);
    // `collectRecords` decodes synchronously, which is not possible for a large compressed batch.
    const codec = isLarge ? 0 : random.pick([0, 0, 0, 1, 2, 3, 4] as CompressionCodec[]);
    const input = {
      records,
      transactional,
      producerId,
      producerEpoch: producerId < 0 ? -1 : 0,
      baseSequence: sequence,
    };
    const restartsAtStart = this.#restarts;
    this.#isWriteInFlight = true;
    buildCompressedBatch(input, { codec, level: null }, this.#compute, (_error, batch) => {
      if (restartsAtStart !== this.#restarts || batch === null || this.#log !== log) return;
      const baseOffset = log.logEndOffset;
      if (producerId >= 0) this.#sequences.set(producerId, sequence + records.length);
      const written = records.map((record, i) => ({
        offset: baseOffset + i,
        key: String(record.key),
        value: record.value?.toString('hex') ?? null,
        timestampMs: record.timestampMs,
        producerId: transactional ? producerId : -1,
      }));
      this.#history.recordBatch(baseOffset, written, transactional);
      this.#append(log, batch, { origin: 'client' });
    });
  }

  #smallRecords(): RecordInput[] {
    const random = this.#random;
    return Array.from({ length: random.between(1, 5) }, () => ({
      key: Buffer.from(`k${random.below(KEY_COUNT)}`),
      value: random.chance(0.25) ? null : random.bytes(random.between(1, 60)),
      timestampMs: this.#hostClock.wallMs() - random.below(TIMESTAMP_SPREAD_MS),
    }));
  }

  #largeRecord(): RecordInput {
    const random = this.#random;
    return {
      key: Buffer.from(`large${random.below(LARGE_KEY_COUNT)}`),
      value: largeValue(random, drawLargeValueBytes(random, MAX_LARGE_BATCH_BYTES)),
      timestampMs: this.#hostClock.wallMs(),
    };
  }

  #endTransaction(log: PartitionLog): void {
    const producerId = this.#history.findOpenTransaction();
    if (producerId === null) return;
    const aborted = this.#random.chance(0.5);
    const marker = buildControlBatch(
      {
        records: [{ type: aborted ? 'ABORT' : 'COMMIT', coordinatorEpoch: 0 }],
        timestampMs: this.#hostClock.wallMs(),
        producerId,
        producerEpoch: 0,
      },
      this.#compute,
    );
    this.#history.endTransaction(producerId, log.logEndOffset, aborted);
    this.#append(log, marker, { origin: 'coordinator', transactionVersion: 0 });
  }

  /**
   * Appends a batch that is already in the history. If a crash loses the batch, the history is truncated at
   * the next startup.
   */
  #append(
    log: PartitionLog,
    batch: Buffer,
    overrides: Pick<AppendRequest, 'origin' | 'transactionVersion'>,
  ): void {
    const restartsAtStart = this.#restarts;
    this.#isWriteInFlight = true;
    const { length } = batch;
    const nowMs = this.#hostClock.wallMs();
    const request = {
      buffer: batch,
      start: 0,
      end: length,
      leaderEpoch: 1,
      produceVersion: 13,
      nowMs,
      ...overrides,
    };
    log.append(request, (outcome) => {
      if (restartsAtStart !== this.#restarts) return;
      this.#isWriteInFlight = false;
      if (outcome.errorCode !== ErrorCode.NONE)
        this.#world.fail(new Error(`append failed with error ${outcome.errorCode}: ${outcome.errorMessage}`));
    });
  }

  /** Flushes the log and treats all flushed records as replicated. */
  #advanceHighWatermark(log: PartitionLog): void {
    const restartsAtStart = this.#restarts;
    this.#pendingFlushes++;
    log.flush((error) => {
      if (restartsAtStart === this.#restarts) this.#pendingFlushes--;
      if (error !== null || restartsAtStart !== this.#restarts || this.#log !== log) return;
      log.highWatermark = Math.max(log.highWatermark, log.flushedEndOffset);
      this.#maxHighWatermark = Math.max(this.#maxHighWatermark, log.highWatermark);
    });
  }

  #truncate(log: PartitionLog): void {
    const baseOffsets = this.#history.baseOffsetsFrom(this.#maxHighWatermark);
    // A pending flush could advance the high watermark past the truncation offset.
    if (baseOffsets.length === 0 || this.#pendingFlushes > 0) return;
    const restartsAtStart = this.#restarts;
    this.#isWriteInFlight = true;
    // A crash before the next flush could restore the truncated records, which the history does not model.
    this.#disk.faults.disarm();
    log.truncateTo(this.#random.pick(baseOffsets), (error) => {
      if (error !== null) return this.#world.fail(error);
      this.#syncWithLog(log);
      return log.flush((flushError) => {
        if (flushError !== null) this.#world.fail(flushError);
        if (restartsAtStart === this.#restarts) this.#isWriteInFlight = false;
      });
    });
  }

  #advanceLogStart(log: PartitionLog): void {
    const { logStartOffset, highWatermark } = log;
    if (highWatermark <= logStartOffset) return;
    const offset = logStartOffset + this.#random.below(Math.ceil((highWatermark - logStartOffset) / 3));
    log.advanceLogStart(offset);
    this.#deletedOffset = Math.max(this.#deletedOffset, offset);
  }

  /**
   * Reads the whole log and compares it with the history. Does nothing while the log is closed or a write is
   * in flight.
   * @throws Violation if the log does not match the history or the active segment did not roll in time
   */
  #check(): void {
    const log = this.#log;
    if (log === null || this.#isWriteInFlight) return;
    // Do not let an armed crash interrupt the check.
    this.#disk.faults.disarm();
    const cleanedOffset = log.offsets.cleaned;
    const { logStartOffset, logEndOffset } = log;
    const records = readAll(log, this.#compute);
    checkActiveSegment(log, records, this.#config.maxCompactionLagMs);
    this.#history.check(records, {
      logStartOffset,
      logEndOffset,
      cleanedOffset,
      replicatedOffset: this.#maxHighWatermark,
      deletedOffset: this.#deletedOffset,
    });
    this.#checks++;
    this.#cleanedOffset = cleanedOffset;
  }
}

/**
 * Checks that the active segment rolls in time, because only sealed segments are compacted.
 * @throws Violation if the active segment spans more than `max.compaction.lag.ms`
 */
function checkActiveSegment(log: PartitionLog, records: readonly ReadRecord[], lagMs: number): void {
  const { baseOffset } = log.segments.at(-1) ?? { baseOffset: 0 };
  // After a truncation, the active segment may be a cleaned segment that was merged from several.
  if (baseOffset < log.offsets.cleaned) return;
  const timestamps = records
    .filter(({ offset }) => offset >= baseOffset)
    .map(({ timestampMs }) => timestampMs);
  const spanMs = Math.max(...timestamps) - Math.min(...timestamps);
  if (spanMs > lagMs + TIMESTAMP_SPREAD_MS)
    throw new Violation(
      'the active segment rolls within max.compaction.lag.ms',
      `it spans ${spanMs} ms, but the limit is ${lagMs} ms`,
    );
}

/** @throws Violation if the log cannot be read from start to end */
function readAll(log: PartitionLog, compute: VirtualCompute): ReadRecord[] {
  const result: ReadRecord[] = [];
  const end = log.logEndOffset;
  for (let next = log.logStartOffset; next < end;) {
    const read = log.read(next, { maxBytes: 3_000, upperBoundOffset: end, minOneBatch: true });
    const bytes = Buffer.alloc(read.lengthBytes);
    read.range?.read(bytes, 0, 0, bytes.length);
    read.range?.release();
    // The last segment may be empty and follow an offset gap.
    if (read.range === null && log.segments.at(-1)?.sizeBytes === 0) break;
    const fetchOffset = next;
    for (let position = 0; hasCompleteBatch(bytes, position);) {
      const view = new BatchView().moveTo(bytes, position);
      if (view.endOffset <= next)
        throw new Violation(
          'batches are in offset order',
          `a batch ends at ${view.endOffset}, but the read position is ${next}`,
        );
      const from = Math.max(next, log.logStartOffset);
      next = view.endOffset;
      if (!view.isControl)
        collectRecords(bytes.subarray(position, position + view.sizeBytes), from, compute, result);
      position += view.sizeBytes;
    }
    if (next === fetchOffset)
      throw new Violation(
        'the log is readable to its end',
        `error ${read.errorCode} at offset ${next}; the log ends at ${end}`,
      );
  }
  return result;
}

function hasCompleteBatch(bytes: Buffer, position: number): boolean {
  const lengthEnd = position + BATCH_OVERHEAD_BYTES;
  // The batch length is the int32 that ends at `lengthEnd`.
  return lengthEnd <= bytes.length && lengthEnd + bytes.readInt32BE(lengthEnd - 4) <= bytes.length;
}

function collectRecords(batch: Buffer, from: number, compute: VirtualCompute, result: ReadRecord[]): void {
  let isDecoded = false;
  openRecords(batch, 0, compute, (error, records) => {
    if (error !== null) throw new Violation('fetched batches are valid', error.message);
    isDecoded = true;
    for (const { offset, key, value, timestampMs } of records ?? []) {
      if (offset < from) continue;
      result.push({ offset, key: String(key), value: value?.toString('hex') ?? null, timestampMs });
    }
  });
  assert(isDecoded, 'small batches must be decoded synchronously');
}
