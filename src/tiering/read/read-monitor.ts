import type { Logger } from '../../base/logger.ts';
import { limitRepeats } from '../../base/repeat-limiter.ts';
import type { Steps } from '../../base/steps.ts';
import type { Clock } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import { ObjectStoreError } from '../../io/object-store.ts';
import { InconclusiveReadError, isStoredCorruption, RemoteFormatError } from '../layout/segment-objects.ts';
import type { RemoteSegment, TopicIdPartition } from '../metadata/remote-segment.ts';
import type { TieringCounters, TieringProblem } from '../tiering-status.ts';

export interface ReadMonitorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly cacheDir: string;
  readonly countersOf: (topic: string) => TieringCounters;
}

export interface SegmentSource {
  readonly log: TopicIdPartition;
  readonly segment: RemoteSegment;
}

interface Failure {
  readonly problem: TieringProblem;
  /** The download or the offset whose success ends the problem. */
  readonly key: string | number;
  readonly lastMs: number;
}

/** Reads are retried only for a client, so a problem that has not recurred for this long is unknown again. */
const PROBLEM_EXPIRY_MS = 120_000;
const WARNING_LIMIT = { maxPerInterval: 3, intervalMs: 60_000 };

/** Turns failed remote reads into log lines, counters and each replica's current problem. */
export class ReadMonitor {
  readonly #options: ReadMonitorOptions;
  readonly #logger: Logger;
  readonly #failures = new WeakMap<TopicIdPartition, Failure>();
  /** The keys of the downloads whose last result suggests that the stored object is corrupt. */
  readonly #corruptDownloads = new WeakMap<RemoteSegment, Set<string>>();

  constructor(options: ReadMonitorOptions) {
    this.#options = options;
    const monotonicMs = (): number => options.clock.monotonicMs();
    this.#logger = limitRepeats(options.logger, { ...WARNING_LIMIT, monotonicMs }).logger;
  }

  problemOf(log: TopicIdPartition): TieringProblem | null {
    const failure = this.#failures.get(log);
    if (failure === undefined) return null;
    return this.#options.clock.monotonicMs() - failure.lastMs < PROBLEM_EXPIRY_MS ? failure.problem : null;
  }

  /** Runs a download and reports its outcome. */
  *observe<T>(source: SegmentSource, key: string, download: Steps<T>): Steps<T | 'failed'> {
    const { log, segment } = source;
    this.#options.countersOf(log.topic).fetchRequests++;
    try {
      const result = yield* download;
      if (result !== 'obsolete') this.onSuccess(log, key);
      this.takeCorruption(segment, key);
      return result;
    } catch (error) {
      if (
        !(
          error instanceof ObjectStoreError ||
          error instanceof RemoteFormatError ||
          error instanceof DiskError
        )
      )
        throw error;
      if (error instanceof ObjectStoreError && error.code === 'canceled') return 'failed';
      this.takeCorruption(segment, key);
      if (error instanceof InconclusiveReadError) this.onCorruption(source, error.message);
      else if (isStoredCorruption(error)) {
        this.#corruptDownloads.set(
          segment,
          (this.#corruptDownloads.get(segment) ?? new Set<string>()).add(key),
        );
        this.onCorruption(source, error.message);
      } else if (isCacheFailure(error)) this.onCacheFailure(error);
      else
        this.#logger.warn('Failed to read a remote segment', {
          event: 'tiering.read_failed',
          ...fieldsOf(source),
          why: error.message,
        });
      this.#options.countersOf(log.topic).fetchErrors++;
      this.onProblem(log, key, { kind: 'read', message: error.message });
      return 'failed';
    }
  }

  onProblem(log: TopicIdPartition, key: string | number, cause: Omit<TieringProblem, 'sinceMs'>): void {
    const { clock } = this.#options;
    const sinceMs = this.problemOf(log)?.sinceMs ?? clock.wallMs();
    this.#failures.set(log, { problem: { ...cause, sinceMs }, key, lastMs: clock.monotonicMs() });
  }

  onSuccess(log: TopicIdPartition, key: string | number): void {
    if (this.#failures.get(log)?.key === key) this.#failures.delete(log);
  }

  onCorruption(source: SegmentSource, why: string): void {
    this.#logger.warn('Downloaded a corrupt or unsupported remote segment', {
      event: 'tiering.segment_corrupt',
      ...fieldsOf(source),
      why,
    });
  }

  /** Whether the last result of a download was corrupt. Each is reported once, as repairs count them. */
  takeCorruption(segment: RemoteSegment, key: string): boolean {
    return this.#corruptDownloads.get(segment)?.delete(key) ?? false;
  }

  onCacheFailure({ message }: Error): void {
    this.#logger.warn('Failed to access the remote segment cache', {
      event: 'tiering.cache_failed',
      directory: this.#options.cacheDir,
      why: message,
    });
  }
}

export function isCacheFailure(error: unknown): boolean {
  return error instanceof DiskError || (error instanceof ObjectStoreError && error.code === 'local');
}

function fieldsOf({ log, segment }: SegmentSource): Record<string, string | number> {
  return {
    topic: log.topic,
    partition: log.partition,
    segmentId: segment.id,
    startOffset: segment.startOffset,
  };
}
