/** Verifies all sealed segments periodically, so that corruption is repaired before it is read (ADR 51). */
import { runSteps, type Steps, stepsWhile } from '../../base/steps.ts';
import type { TimerHandle } from '../../io/clock.ts';
import { MAX_UNCACHED_READ_BYTES } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { IoThrottle } from '../cleaner/io-throttle.ts';
import { partitionDirectoryName } from '../directory/file-names.ts';
import type { LogEnvironment } from '../log-environment.ts';
import type { LogRegistry } from '../manager/log-registry.ts';
import type { PartitionLog } from '../partition-log.ts';
import {
  formatScrubProgress,
  readScrubProgress,
  SCRUB_CHECKPOINT_FILE,
  type ScrubProgress,
} from './scrub-checkpoint.ts';
import type { ScrubContext } from './segment-scrub.ts';

/** How often to check whether a pass is due. Also leaves the disk to recovery and catch-up after startup. */
const POLL_INTERVAL_MS = 300_000;
const CHECKPOINT_INTERVAL_MS = 60_000;
/** A smaller read counts as this much, because it still costs a seek. */
const MIN_READ_COST_BYTES = 256 * 1024;
/** A segment that is interrupted this often is left for the next pass. */
const MAX_ATTEMPTS = 3;

export interface ScrubSettings {
  /** `odradek.log.scrub.interval.ms`. */
  readonly intervalMs: number;
  /** `odradek.log.scrub.bytes.per.second`; 0 disables the scrubber. */
  readonly bytesPerSecond: number;
}

export interface ScrubStats {
  readBytes: number;
  corruptSegments: number;
  /** Wall-clock time, or 0 if no pass has completed. */
  passCompletedMs: number;
}

export class LogScrubber {
  readonly #environment: LogEnvironment;
  readonly #registry: LogRegistry;
  readonly #settings: ScrubSettings;
  readonly #counts = { readBytes: 0, corruptSegments: 0 };
  #loadedProgress: ScrubProgress | null = null;
  #savedAtMs = 0;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(environment: LogEnvironment, registry: LogRegistry, settings: ScrubSettings) {
    this.#environment = environment;
    this.#registry = registry;
    this.#settings = settings;
  }

  get stats(): ScrubStats {
    return { ...this.#counts, passCompletedMs: this.#progress.passCompletedMs };
  }

  /** Call it once the logs have begun to load, because a pass skips the other lazy logs. */
  start(): void {
    if (this.#settings.bytesPerSecond === 0) return;
    const steps = stepsWhile(() => !this.#isStopped, this.#run());
    runSteps(this.#environment.clock, steps, (error) => {
      if (error !== null) throw error;
    });
  }

  /** Does not wait for a read in flight, which uses no file or buffer of the log. */
  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#environment.clock.cancel(this.#timer);
  }

  /** In the first online directory. */
  get #checkpointPath(): string {
    const directories = Array.from(this.#registry.allCheckpoints(), ({ directory }) => directory);
    return `${(directories.find(({ offline }) => !offline) ?? directories[0])?.path}/${SCRUB_CHECKPOINT_FILE}`;
  }

  get #progress(): ScrubProgress {
    return (this.#loadedProgress ??= readScrubProgress(this.#environment.disk, this.#checkpointPath));
  }

  *#run(): Steps<void> {
    const { clock } = this.#environment;
    const { intervalMs } = this.#settings;
    for (;;) {
      yield (resume) => {
        this.#timer = clock.schedule(clock.monotonicMs() + Math.min(intervalMs, POLL_INTERVAL_MS), resume);
      };
      const { partition, passStartedMs } = this.#progress;
      // The wall clock may have been set back.
      if (partition !== null || Math.abs(clock.wallMs() - passStartedMs) >= intervalMs)
        yield* this.#runPass();
    }
  }

  /** Visits the partitions in name order, starting at the checkpoint. */
  *#runPass(): Steps<void> {
    const { clock, logger } = this.#environment;
    const { lazyLogs } = this.#registry;
    const progress = this.#progress;
    if (progress.partition === null) progress.passStartedMs = clock.wallMs();
    this.#savedAtMs = clock.monotonicMs();
    const context = this.#createContext();
    for (const { name, topic, partition } of this.#partitionsFrom(progress.partition ?? '')) {
      if (name !== progress.partition) progress.offset = 0;
      progress.partition = name;
      // Starting a load would subject a stray log to retention.
      yield (resume) => lazyLogs.afterLoad(name, resume);
      const log = this.#registry.get(topic, partition);
      if (log !== null) yield* log.tasks.guard('scrub', this.#scrubLog(log, context));
      yield;
    }
    progress.partition = null;
    progress.passCompletedMs = clock.wallMs();
    yield* this.#saveProgress();
    const durationMs = progress.passCompletedMs - progress.passStartedMs;
    logger.info('Completed a scrub pass over the sealed segments', {
      event: 'log.scrub_completed',
      durationMs,
    });
  }

  #createContext(): ScrubContext {
    const throttle = new IoThrottle(this.#environment.clock, this.#settings.bytesPerSecond);
    return {
      window: Buffer.allocUnsafeSlow(MAX_UNCACHED_READ_BYTES),
      throttle: (bytes) => {
        this.#counts.readBytes += bytes;
        return throttle.acquire(Math.max(bytes, MIN_READ_COST_BYTES));
      },
    };
  }

  #partitionsFrom(firstName: string): { name: string; topic: string; partition: number }[] {
    const withSealedSegments = [...this.#registry.openLogs()].filter(({ segments }) => segments.length > 1);
    return [...withSealedSegments, ...this.#registry.lazyLogs.all()]
      .map(({ topic, partition }) => ({ name: partitionDirectoryName(topic, partition), topic, partition }))
      .filter(({ name }) => name >= firstName)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Stops at the current log end, because appends may be faster than the scrubber. */
  *#scrubLog(log: PartitionLog, context: ScrubContext): Steps<void> {
    const progress = this.#progress;
    const { logEndOffset } = log;
    for (let attempts = 1; Math.max(progress.offset, log.localStartOffset) < logEndOffset; attempts++) {
      const scrubbed = yield* log.corruption.scrubSegmentAt(progress.offset, context);
      if (scrubbed === null) return;
      if (scrubbed.result === 'interrupted' && attempts < MAX_ATTEMPTS) continue;
      if (scrubbed.result === 'corrupt') this.#counts.corruptSegments++;
      attempts = 0;
      progress.offset = scrubbed.endOffset;
      if (this.#environment.clock.monotonicMs() - this.#savedAtMs >= CHECKPOINT_INTERVAL_MS)
        yield* this.#saveProgress();
      yield;
    }
  }

  *#saveProgress(): Steps<void> {
    const { clock, disk, logger } = this.#environment;
    const path = this.#checkpointPath;
    const content = Buffer.from(formatScrubProgress(this.#progress));
    const error = yield* awaitDisk((done) => disk.replaceFile(path, content, done));
    this.#savedAtMs = clock.monotonicMs();
    if (error !== null)
      logger.warn('Failed to write checkpoint file', {
        event: 'log_dir.checkpoint_write_failed',
        path,
        error,
      });
  }
}
