import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { LogFields, Logger } from '../../base/logger.ts';
import type { Random } from '../../base/random.ts';
import { CallbackTimer, type TimerWheel } from '../../base/timer-wheel.ts';
import type { Coordinator, ShardContext } from '../../coordinator/runtime/coordinator.ts';
import type { RecordTypes } from '../../coordinator/runtime/coordinator-record.ts';
import { type Now, Shard } from '../../coordinator/runtime/shard.ts';
import type { ShardBatch } from '../../coordinator/runtime/shard-batch.ts';
import type { Clock } from '../../io/clock.ts';
import type { CompressionCodec, Compute } from '../../io/compute.ts';
import type { AppendResult } from '../../log/append/append-request.ts';
import { runSteps } from '../../base/steps.ts';
import type { MemoryShare } from '../../base/memory-budget.ts';
import { buildCompressedBatch } from '../../records/builder.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import type { Partition } from '../../replication/partition.ts';
import { ProgressLink, type ProgressWatcher } from '../../replication/progress-watcher.ts';
import type { DelayedOperation, WakeQueue } from '../replicas/wake-queue.ts';
import { type LoadProgress, loadShard } from './shard-loader.ts';

/** Settings and services shared by all shards of an internal topic. */
export interface ShardHostOptions<C extends Coordinator> {
  readonly types: RecordTypes;
  /** Creates the coordinator for a partition that this broker leads. */
  readonly create: (context: ShardContext, partition: Partition) => C;
  readonly memoryShare?: MemoryShare;
  readonly lingerMs: number;
  readonly writeTimeoutMs: number;
  readonly loadBufferBytes: number;
  readonly compression: CompressionCodec;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly timerWheel: TimerWheel;
  readonly wakeQueue: WakeQueue;
  readonly random: Random;
  readonly logger: Logger;
}

const DEFAULT_COMPRESSION_LEVEL = null;
/** Backoff before a shard is reloaded after an internal error. */
const RELOAD_BACKOFF_MS = 1_000;
/** Backoff before a load is retried after a read error. */
const READ_RETRY_BACKOFF_MS = 3_000;

/**
 * Connects a shard to its partition for one leader epoch: loads the shard, appends its batches, and forwards
 * the high watermark and timer ticks. Work is deferred to the end of the event loop iteration so that
 * concurrent requests share a batch.
 */
export class HostedShard<C extends Coordinator> implements DelayedOperation, ProgressWatcher {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly shard: Shard<C>;
  wakePending = false;
  /** Set if the load stopped for lack of memory. The shard stays `loading` until it is replaced. */
  isDeferred = false;
  readonly #options: ShardHostOptions<C>;
  readonly #link = new ProgressLink(this, 0);
  readonly #timer = new CallbackTimer(() => this.#guard(() => this.#tick()));
  /** Closes this shard and loads a new one from the log. */
  readonly #reload: () => void;

  constructor(options: ShardHostOptions<C>, partition: Partition, reload: () => void) {
    assert(partition.isLeader, 'only the leader may host a shard');
    this.#options = options;
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.#reload = reload;
    this.shard = new Shard<C>(
      {
        create: (context) => options.create(context, partition),
        random: options.random.fork(),
        maxBatchBytes: () => partition.log?.config.maxMessageBytes ?? 0,
        memory: options.memoryShare,
        lingerMs: options.lingerMs,
        writeTimeoutMs: options.writeTimeoutMs,
        onWork: () => options.wakeQueue.wake(this),
        onError: (error) =>
          options.logger.error(
            'Coordinator operation failed with an unexpected error; please report this as a bug',
            {
              event: 'coordinator.operation_failed',
              ...this.#errorFields(error),
            },
          ),
      },
      this.now(),
    );
    partition.watch(this.#link);
  }

  now(): Now {
    const { clock } = this.#options;
    return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
  }

  /** Whether this broker still leads the partition in the epoch that the shard was loaded for. */
  get isCurrent(): boolean {
    return this.partition.isLeader && this.partition.leaderEpoch === this.leaderEpoch;
  }

  /** Unloads the shard and fails its pending operations with `NOT_COORDINATOR`. */
  close(): void {
    this.#link.unlink();
    this.#options.timerWheel.cancel(this.#timer);
    this.shard.close(ErrorCode.NOT_COORDINATOR);
  }

  onProgress(): void {
    this.#options.wakeQueue.wake(this);
  }

  /** Forwards the high watermark, appends the pending batch and schedules the next deadline. */
  onWake(): void {
    if (this.shard.state === 'closed') return;
    if (!this.isCurrent) {
      this.close();
      return;
    }
    this.#guard(() => {
      this.shard.committed(this.partition.highWatermark, this.now());
      this.#flush();
      this.#armTimer();
    });
  }

  /**
   * Runs `work` and reloads the shard after a backoff if it throws, because the shard's state is then
   * undefined.
   */
  #guard(work: () => void): void {
    try {
      work();
    } catch (error) {
      const { clock, logger } = this.#options;
      logger.error('Unexpected error in the coordinator; reloading its state from the partition', {
        event: 'coordinator.failed',
        ...this.#errorFields(error),
      });
      this.close();
      clock.schedule(clock.monotonicMs() + RELOAD_BACKOFF_MS, this.#reload);
    }
  }

  #errorFields(error: unknown): LogFields {
    const { topic, partition } = this.partition;
    return { topic, partition, error };
  }

  /**
   * Replays the partition. `done` is called exactly once, even if loading fails or the shard is closed first.
   */
  load(shouldDefer: () => boolean, done: () => void): void {
    const { types, compute, clock, loadBufferBytes, logger } = this.#options;
    const { log, topic, partition } = this.partition;
    if (log === null) return done();
    const startMs = clock.monotonicMs();
    const progress: LoadProgress = { records: 0, unknownRecords: 0 };
    const load = { shard: this.shard, log, types, compute, readBytes: loadBufferBytes, shouldDefer };
    return runSteps(clock, loadShard(load, progress), (error, endOffset) => {
      if (this.shard.state === 'closed') return done();
      if (error instanceof BrokerError && error.code === 'COORDINATOR_LOG_UNREADABLE') {
        logger.warn('Failed to read coordinator partition; its requests are rejected until it is loaded', {
          event: 'coordinator.read_failed',
          topic,
          partition,
          error,
        });
        this.close();
        if (!log.offline) clock.schedule(clock.monotonicMs() + READ_RETRY_BACKOFF_MS, this.#reload);
        return done();
      }
      if (endOffset === null) {
        logger.warn(
          'Not enough heap to load coordinator partition; its requests are rejected until it fits',
          {
            event: 'coordinator.load_deferred',
            topic,
            partition,
          },
        );
        this.isDeferred = true;
        return done();
      }
      // Unlike a read error, a corrupt or invalid record would fail again, so the load is not retried.
      if (error !== null || endOffset === undefined) {
        logger.error(
          'Failed to load coordinator partition; its requests are rejected until leadership moves or this broker restarts',
          { event: 'coordinator.load_failed', topic, partition, error },
        );
        this.close();
        return done();
      }
      this.#guard(() => this.shard.loaded(endOffset, this.partition.highWatermark, this.now()));
      if (progress.records > 0) {
        const durationMs = Math.round(clock.monotonicMs() - startMs);
        logger.info('Loaded coordinator partition', {
          event: 'coordinator.loaded',
          topic,
          partition,
          ...progress,
          durationMs,
        });
      }
      this.onWake();
      return done();
    });
  }

  #flush(): void {
    const batch = this.shard.takeBatch(this.#options.clock.monotonicMs());
    if (batch !== null) this.#append(batch);
  }

  #append(batch: ShardBatch): void {
    const { compute, compression } = this.#options;
    const { timestampMs, marker, producer } = batch;
    if (marker !== null) {
      const type = marker.isCommitted ? 'COMMIT' : 'ABORT';
      const records = [{ type, coordinatorEpoch: marker.coordinatorEpoch } as const];
      this.#appendBuffer(
        buildControlBatch({ ...marker, records, timestampMs }, compute),
        timestampMs,
        marker.version,
      );
      return;
    }
    const records = batch.records.map(({ key, value }) => ({ key, value, timestampMs }));
    // A transactional batch needs a sequence number, but the coordinator does not track sequences.
    const transaction = producer === null ? {} : { ...producer, baseSequence: 0, transactional: true };
    const input = { records, baseOffset: batch.baseOffset, ...transaction };
    buildCompressedBatch(
      input,
      { codec: compression, level: DEFAULT_COMPRESSION_LEVEL },
      compute,
      (error, buffer) =>
        this.#guard(() => {
          if (buffer === null)
            this.#onAppendFailed(ErrorCode.UNKNOWN_SERVER_ERROR, error?.message ?? 'compression failed');
          else this.#appendBuffer(buffer, timestampMs);
        }),
    );
  }

  #appendBuffer(buffer: Buffer, nowMs: number, transactionVersion = 0): void {
    // Compression is asynchronous; by now another shard may own the partition, in a later leader epoch.
    if (this.shard.state === 'closed' || !this.isCurrent) {
      this.close();
      return;
    }
    const append = {
      buffer,
      start: 0,
      end: buffer.length,
      origin: 'coordinator',
      // Unused, because the batch does not come from a Produce request.
      produceVersion: 0,
    } as const;
    // With acks=-1, the append is rejected if the ISR is smaller than `min.insync.replicas`.
    const errorCode = this.partition.append({ ...append, nowMs, transactionVersion, acks: -1 }, (outcome) =>
      this.#guard(() => this.#onAppended(outcome)),
    );
    if (errorCode !== ErrorCode.NONE) this.#onAppendFailed(errorCode, null);
  }

  #onAppended({ errorCode, errorMessage, baseOffset }: AppendResult): void {
    if (errorCode !== ErrorCode.NONE) {
      this.#onAppendFailed(errorCode, errorMessage);
      return;
    }
    if (!this.shard.appended(baseOffset)) {
      const { topic, partition } = this.partition;
      this.#options.logger.warn(
        'Coordinator partition contains records that this coordinator did not write; reloading it',
        {
          event: 'coordinator.unexpected_append',
          topic,
          partition,
        },
      );
      this.#reload();
      return;
    }
    this.#options.wakeQueue.wake(this);
  }

  #onAppendFailed(errorCode: ErrorCode, reason: string | null): void {
    const { topic, partition } = this.partition;
    this.#options.logger.warn(
      'Failed to write to coordinator partition; rolling back the unwritten changes and failing their requests',
      {
        event: 'coordinator.write_failed',
        topic,
        partition,
        errorCode,
        error: errorName(errorCode),
        why: reason,
      },
    );
    this.shard.appendFailed(errorCode, this.now());
    this.#options.wakeQueue.wake(this);
  }

  /**
   * Schedules the timer for the shard's next deadline. Deadlines usually move later, so a timer that is
   * already set to fire earlier is kept, and is rescheduled when it fires.
   */
  #armTimer(): void {
    const { timerWheel } = this.#options;
    const deadlineMs = this.shard.nextDeadlineMs();
    if (deadlineMs === null) return;
    if (this.#timer.scheduled && this.#timer.tick <= Math.ceil(deadlineMs)) return;
    timerWheel.schedule(this.#timer, deadlineMs);
  }

  #tick(): void {
    this.shard.tick(this.now());
    this.#options.wakeQueue.wake(this);
  }
}
