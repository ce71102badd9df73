import { nextBackoffMs } from '../../base/backoff.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { PriorityQueue } from '../../base/priority-queue.ts';
import { DiskError } from '../../io/disk.ts';
import type { TimerHandle } from '../../io/clock.ts';
import { partitionDirectoryName } from '../directory/file-names.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { LogSchedule } from '../manager/log-schedule.ts';
import type { PartitionLog } from '../partition-log.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { CleaningAbortedError, UncleanableLogError } from './cleaning-error.ts';
import { type CleaningRange, dirtyRatio, needsCleaning } from './cleaning-range.ts';
import { CleaningStats } from './cleaning-stats.ts';
import { IoThrottle } from './io-throttle.ts';

/** Logs examined between yields. */
const LOGS_PER_STEP = 64;
/** How often to check whether another cleaner has finished with a log. */
const POLL_INTERVAL_MS = 5;
/** Maximum size of a cleaner's read buffer. */
const MAX_BUFFER_BYTES = 1024 * 1024;
/** Maximum uncompressed size of a batch on a cleaner thread. */
const MAX_BLOCK_BYTES = 16 * 1024 * 1024;

/** Maximum backoff for a log whose passes keep failing, unless `log.cleaner.backoff.ms` is higher. */
const MAX_RETRY_BACKOFF_MS = 300_000;

export interface CleanerSettings {
  /** `log.cleaner.threads`: logs cleaned concurrently. */
  readonly threads: number;
  /** `log.cleaner.dedupe.buffer.size`: total size of the offset maps of all cleaners. */
  readonly dedupeBufferBytes: number;
  /** `log.cleaner.io.buffer.load.factor`: fraction of an offset map's slots that may be used. */
  readonly loadFactor: number;
  /** `log.cleaner.io.buffer.size`: total size of the I/O buffers of all cleaners. */
  readonly ioBufferBytes: number;
  /** `log.cleaner.io.max.bytes.per.second`. */
  readonly maxBytesPerSecond: number;
  /** `log.cleaner.backoff.ms`: how long a cleaner sleeps when there is nothing to clean. */
  readonly backoffMs: number;
}

/** Kafka's defaults. */
export const DEFAULT_CLEANER_SETTINGS: CleanerSettings = {
  threads: 1,
  dedupeBufferBytes: 134_217_728,
  loadFactor: 0.9,
  ioBufferBytes: 524_288,
  maxBytesPerSecond: Number.MAX_VALUE,
  backoffMs: 15_000,
};

/** The cleaner's view of the log manager. */
export interface CleanableLogs {
  /** Selects the compacted logs that the cleaner must examine. */
  readonly schedule: LogSchedule;
  /** Registers a listener for the changed and the removed logs. */
  subscribe(onChanged: (log: PartitionLog) => void): void;
  /** Returns false if the log must be skipped, such as while it is being moved to another directory. */
  canClean(log: PartitionLog): boolean;
  /** Returns the offset below which all other replicas are compacted. */
  readonly lowestPeerCleanedOffset?:
    | ((log: PartitionLog, done: (offset: number) => void) => void)
    | undefined;
  /** Called after a pass, to checkpoint its progress. */
  onCleaned(log: PartitionLog): void;
}

/** Cleaner metrics, named after those of Kafka's `LogCleaner` and `LogCleanerManager`. */
export interface CleanerGauges {
  readonly maxDirtyPercent: number;
  readonly timeSinceLastRunMs: number;
  readonly maxBufferUtilizationPercent: number;
  readonly cleanerRecopyPercent: number;
  readonly maxCleanTimeMs: number;
  readonly maxCompactionDelayMs: number;
  readonly uncleanablePartitions: number;
  readonly uncleanableBytes: number;
}

/** The metrics of a node whose cleaner is disabled. */
export const DISABLED_CLEANER_GAUGES: CleanerGauges = {
  maxDirtyPercent: 0,
  timeSinceLastRunMs: 0,
  maxBufferUtilizationPercent: 0,
  cleanerRecopyPercent: 0,
  maxCleanTimeMs: 0,
  maxCompactionDelayMs: 0,
  uncleanablePartitions: 0,
  uncleanableBytes: 0,
};

interface Candidate {
  readonly log: PartitionLog;
  readonly range: CleaningRange;
}

/** Runs the node's cleaners. Each one repeatedly compacts the dirtiest log that is due for cleaning. */
export class LogCleaner {
  readonly #environment: LogEnvironment;
  #settings: CleanerSettings;
  readonly #logs: CleanableLogs;
  readonly #throttle: IoThrottle;
  /** The logs that every search examines: those that need cleaning or cannot be examined at present. */
  readonly #candidates = new Set<PartitionLog>();
  /** The other logs with cleanable bytes, dirtiest first: the priority is the negated dirty ratio. */
  readonly #belowThreshold = new PriorityQueue<PartitionLog>();
  readonly #inProgress = new Set<PartitionLog>();
  /**
   * The next retry time and current backoff of each log whose last pass failed, was aborted or made no
   * progress.
   */
  readonly #retries = new WeakMap<PartitionLog, { readonly retryAtMs: number; readonly backoffMs: number }>();
  readonly #timers = new Set<TimerHandle>();
  /** Number of cleaners that are running rather than backing off, including `cleanNow` calls. */
  #runningCount = 0;
  #onStopped: (() => void) | null = null;
  #isStarted = false;
  #isStopped = false;
  #maxDirtyRatio = 0;
  #maxDelayMs = 0;
  #lastRunMs: number;
  /** The statistics and duration in ms of the last completed pass. */
  #lastPass: readonly [CleaningStats, number] | null = null;

  constructor(environment: LogEnvironment, settings: CleanerSettings, logs: CleanableLogs) {
    this.#environment = environment;
    this.#settings = settings;
    this.#logs = logs;
    this.#throttle = new IoThrottle(environment.clock, settings.maxBytesPerSecond);
    this.#lastRunMs = environment.clock.monotonicMs();
    logs.subscribe((log) => this.#belowThreshold.delete(log));
  }

  /** Starts the cleaners. The first pass runs after one backoff period. */
  start(): void {
    this.#isStarted = true;
    this.#scheduleCleaners();
  }

  /**
   * Applies new settings. Idle cleaners restart their backoff. A running pass keeps its old settings, except
   * for the I/O rate.
   */
  reconfigure(settings: CleanerSettings): void {
    const previous = this.#settings;
    const isSame = (Object.keys(settings) as (keyof CleanerSettings)[]).every(
      (name) => settings[name] === previous[name],
    );
    if (isSame) return;
    this.#settings = settings;
    this.#throttle.setRate(settings.maxBytesPerSecond);
    this.#environment.logger.info('Reconfigured the log cleaner', {
      event: 'cleaner.reconfigured',
      ...settings,
    });
    for (const timer of this.#timers) this.#environment.clock.cancel(timer);
    this.#timers.clear();
    this.#scheduleCleaners();
  }

  /** Schedules cleaners until the configured number are running or backing off. */
  #scheduleCleaners(): void {
    while (
      this.#isStarted &&
      !this.#isStopped &&
      this.#runningCount + this.#timers.size < this.#settings.threads
    )
      this.#scheduleAfterBackoff();
  }

  /** Aborts running passes and starts no new ones. Calls `done` once no pass is using any files. */
  stop(done: () => void): void {
    this.#isStopped = true;
    for (const timer of this.#timers) this.#environment.clock.cancel(timer);
    this.#timers.clear();
    if (this.#runningCount === 0) done();
    else this.#onStopped = done;
  }

  get gauges(): CleanerGauges {
    const nowMs = this.#environment.clock.monotonicMs();
    const [last, durationMs] = this.#lastPass ?? [null, 0];
    const uncleanable = [...this.#candidates].filter((log) => log.tasks.isQuarantined('compaction'));
    return {
      maxDirtyPercent: Math.trunc(this.#maxDirtyRatio * 100),
      timeSinceLastRunMs: nowMs - this.#lastRunMs,
      maxBufferUtilizationPercent: Math.trunc((last?.utilization ?? 0) * 100),
      cleanerRecopyPercent: Math.trunc((last?.recopyRatio ?? 0) * 100),
      maxCleanTimeMs: durationMs,
      maxCompactionDelayMs: this.#maxDelayMs,
      uncleanablePartitions: uncleanable.length,
      uncleanableBytes: uncleanable.reduce((sum, log) => sum + log.sizeBytes, 0),
    };
  }

  #scheduleAfterBackoff(): void {
    const { clock } = this.#environment;
    const timer = clock.schedule(clock.monotonicMs() + this.#settings.backoffMs, () => {
      this.#timers.delete(timer);
      this.#runCleaner();
    });
    this.#timers.add(timer);
  }

  #runCleaner(): void {
    this.#run(this.#cleanAll(), (error) => {
      if (error !== null) throw error;
    });
  }

  #run(steps: Steps<void>, done: (error: unknown) => void): void {
    this.#runningCount++;
    runSteps(this.#environment.clock, steps, (error) => {
      this.#runningCount--;
      if (this.#onStopped !== null && this.#runningCount === 0) this.#onStopped();
      this.#scheduleCleaners();
      done(error);
    });
  }

  /**
   * Rolls each log and compacts its whole cleanable range now, regardless of the dirty ratio and of how far
   * the other replicas are compacted. `done` receives the error of the first log that cannot be cleaned, and
   * the remaining logs are skipped.
   */
  cleanNow(logs: readonly PartitionLog[], done: (error: unknown) => void): void {
    this.#run(this.#cleanFully(logs), done);
  }

  *#cleanFully(logs: readonly PartitionLog[]): Steps<void> {
    const { clock } = this.#environment;
    for (const log of logs) {
      while (this.#inProgress.has(log))
        yield (resume) => void clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resume);
      this.#inProgress.add(log);
      try {
        yield* log.sealActive();
        for (let range = log.cleaningRange(clock.wallMs()); range.cleanableBytes > 0;) {
          const { firstDirtyOffset } = range;
          yield* this.#clean({ log, range });
          range = log.cleaningRange(clock.wallMs());
          // `#clean` logs its errors instead of throwing them, so a failure shows as a lack of progress.
          if (range.firstDirtyOffset > firstDirtyOffset) continue;
          throw new BrokerError(
            'CLEANING_FAILED',
            `Failed to clean ${log.path}; see the broker log for the cause`,
          );
        }
      } finally {
        this.#inProgress.delete(log);
      }
    }
  }

  /** The loop of one cleaner. Ends when no log is due, on shutdown, or when `threads` has been lowered. */
  *#cleanAll(): Steps<void> {
    while (this.#runningCount <= this.#settings.threads) {
      const candidate = yield* this.#findDirtiestLog();
      if (candidate === null || this.#isStopped) return;
      this.#inProgress.add(candidate.log);
      try {
        yield* this.#clean(candidate, this.#logs.lowestPeerCleanedOffset);
      } finally {
        this.#inProgress.delete(candidate.log);
      }
      yield;
    }
  }

  *#findDirtiestLog(): Steps<Candidate | null> {
    const { clock } = this.#environment;
    const nowMs = clock.wallMs();
    this.#lastRunMs = clock.monotonicMs();
    let best: Candidate | null = null;
    let bestRatio = -1;
    let maxRatio = 0;
    let maxDelayMs = 0;
    let examined = 0;
    for (const log of yield* this.#logs.schedule.takeDue(nowMs)) this.#candidates.add(log);
    for (const log of this.#candidates) {
      if (++examined % LOGS_PER_STEP === 0) yield;
      if (this.#isStopped) return null;
      this.#belowThreshold.delete(log);
      if (log.offline || !log.config.cleanupPolicy.includes('compact')) this.#candidates.delete(log);
      const range = this.#isEligible(log) ? this.#rangeOf(log, nowMs) : null;
      if (range === null) continue;
      const ratio = dirtyRatio(range);
      maxRatio = Math.max(maxRatio, ratio);
      maxDelayMs = Math.max(maxDelayMs, range.overdueMs);
      if (!needsCleaning(range, log.config.minCleanableDirtyRatio)) this.#setAside({ log, range });
      else if (ratio > bestRatio) {
        best = { log, range };
        bestRatio = ratio;
      }
    }
    this.#maxDirtyRatio = Math.max(maxRatio, -this.#belowThreshold.minPriority);
    this.#maxDelayMs = maxDelayMs;
    // Check again, because another cleaner may have taken the log while this search yielded.
    return best !== null && this.#isEligible(best.log) ? best : null;
  }

  /** Omits a log that needs no cleaning from the searches, until it changes or its range expires. */
  #setAside({ log, range }: Candidate): void {
    this.#candidates.delete(log);
    this.#logs.schedule.revisitAt(log, range.validUntilMs);
    if (range.cleanableBytes > 0) this.#belowThreshold.add(log, -dirtyRatio(range));
  }

  #isEligible(log: PartitionLog): boolean {
    return (
      log.config.cleanupPolicy.includes('compact') &&
      !log.offline &&
      !this.#inProgress.has(log) &&
      !log.tasks.isQuarantined('compaction') &&
      (this.#retries.get(log)?.retryAtMs ?? 0) <= this.#environment.clock.monotonicMs() &&
      this.#logs.canClean(log)
    );
  }

  #rangeOf(log: PartitionLog, nowMs: number): CleaningRange | null {
    try {
      return log.cleaningRange(nowMs);
    } catch (error) {
      if (!(error instanceof DiskError) || isResourceExhausted(error)) this.#handleFailure(log, error);
      else this.#markUncleanable(log, error);
      return null;
    }
  }

  *#clean({ log, range }: Candidate, askPeers?: CleanableLogs['lowestPeerCleanedOffset']): Steps<void> {
    const { clock, logger } = this.#environment;
    const { threads, dedupeBufferBytes, loadFactor, ioBufferBytes } = this.#settings;
    const shareBytes = this.#environment.memory?.cleaner.limitBytes ?? Number.POSITIVE_INFINITY;
    const stats = new CleaningStats(clock.monotonicMs());
    try {
      const endOffset = yield* log.clean(range, {
        mapBytes: Math.floor(Math.min(dedupeBufferBytes, shareBytes) / threads),
        loadFactor,
        // As in Kafka, half of a cleaner's share of the I/O buffer is for reading.
        bufferBytes: Math.min(Math.floor(ioBufferBytes / threads / 2), MAX_BUFFER_BYTES),
        // Each thread holds up to two blocks.
        maxBlockBytes: Math.min(Math.floor(shareBytes / threads / 2), MAX_BLOCK_BYTES),
        throttle: this.#throttle,
        stats,
        lowestPeerCleanedOffset: askPeers && ((done) => askPeers(log, done)),
        isStopped: () => this.#isStopped || !this.#logs.canClean(log),
      });
      const durationMs = clock.monotonicMs() - stats.startedMs;
      this.#lastPass = [stats, durationMs];
      if (endOffset > range.firstDirtyOffset) this.#retries.delete(log);
      else this.#backOff(log, false);
      this.#logs.onCleaned(log);
      logger.info('Compacted log', {
        event: 'cleaner.completed',
        partition: partitionDirectoryName(log.topic, log.partition),
        from: range.firstDirtyOffset,
        to: endOffset,
        ms: Math.round(durationMs),
        mapMs: Math.round(stats.mapCompletedMs - stats.startedMs),
        bytesRead: stats.bytesRead,
        bytesWritten: stats.bytesWritten,
        recordsRead: stats.recordsRead,
        recordsWritten: stats.recordsWritten,
        mapUtilizationPercent: Math.round(stats.utilization * 100),
        invalidRecords: stats.invalidRecords,
        batchesKeptForReplicas: stats.batchesKeptForReplicas,
      });
    } catch (error) {
      this.#handleFailure(log, error);
    }
  }

  #handleFailure(log: PartitionLog, error: unknown): void {
    const { logger } = this.#environment;
    this.#backOff(log, error instanceof DiskError);
    const isExpected = error instanceof CleaningAbortedError || (error instanceof DiskError && log.offline);
    if (isExpected)
      logger.debug('Log compaction aborted', { event: 'cleaner.aborted', path: log.path, error });
    else if (error instanceof UncleanableLogError) {
      this.#markUncleanable(log, error);
      // Another repair would only release the quarantine, and the next pass would fail again.
      if (!log.corruption.hasUnrecoverableBatches) log.corruption.report(log.localStartOffset, error.message);
    } else if (error instanceof DiskError && isResourceExhausted(error))
      logger.warn('Log compaction postponed: out of disk space or file descriptors', {
        event: 'cleaner.out_of_resources',
        path: log.path,
        error,
      });
    else if (error instanceof DiskError) {
      log.directory.fail(error);
    } else this.#markUncleanable(log, log.tasks.contain('compaction', error));
  }

  /**
   * Skips the log for at least `log.cleaner.backoff.ms`.
   * @param exponential whether to double the previous backoff. Set after a disk error, because each attempt
   * on a nearly full disk fills it again.
   */
  #backOff(log: PartitionLog, exponential: boolean): void {
    const previousMs = exponential ? (this.#retries.get(log)?.backoffMs ?? 0) : 0;
    const initialMs = Math.max(this.#settings.backoffMs, 1);
    const backoffMs = nextBackoffMs(previousMs, initialMs, Math.max(initialMs, MAX_RETRY_BACKOFF_MS));
    this.#retries.set(log, { retryAtMs: this.#environment.clock.monotonicMs() + backoffMs, backoffMs });
  }

  #markUncleanable(log: PartitionLog, error: Error): void {
    this.#environment.logger.error(
      'Log compaction failed; the partition is uncleanable until it is repaired or the broker restarts',
      { event: 'cleaner.uncleanable', path: log.path, error },
    );
    log.tasks.quarantine('compaction', error);
    this.#candidates.add(log);
  }
}
