/**
 * Detects the stalled partitions of one group. No API reports when an offset last changed, so this compares
 * successive observations. Until it has enough, the age of the next record is the only evidence.
 */
import { partitionKeyOf } from '../../../base/partition-key.ts';
import type { Clock } from '../../../io/clock.ts';
import type { Backlog, GroupLag } from './group-lag.ts';
import { type NextRecord, timeLagMs } from './next-record.ts';

/** Twice the default commit interval of Kafka Streams, the longest among the standard clients. */
export const STALL_THRESHOLD_MS = 60_000;
export const MAX_TRACKED_PARTITIONS = 1_000;
/** Compaction can remove a record, so it is looked up again after this long. */
const RECORD_CACHE_MS = 60_000;
const NOT_SEARCHED: NextRecord = { kind: 'unknown', error: null };

export type PartitionStatus = 'caught-up' | 'behind' | 'possibly-stalled' | 'stalled' | 'no-commit';

export interface PartitionProgress extends Backlog {
  readonly status: PartitionStatus;
  readonly next: NextRecord;
  readonly timeLagMs: number | null;
  /** How long the offset has been seen unchanged with something left to consume. */
  readonly waitingMs: number;
  /** The start of that wait, on the wall clock. */
  readonly waitingSinceMs: number;
  /** Whether the wait may have begun before the first observation. */
  readonly isLowerBound: boolean;
}

export type FindNextRecords = (backlogs: readonly Backlog[]) => Promise<ReadonlyMap<string, NextRecord>>;

/** Times are on the monotonic clock. */
interface Observation {
  readonly backlog: Backlog;
  readonly next: NextRecord;
  readonly searchedMs: number;
  readonly sinceMs: number;
  readonly isLowerBound: boolean;
}

export class StallTracker {
  readonly #clock: Clock;
  #observations = new Map<string, Observation>();
  /** When all backlogs were last observed. A partition without an observation was caught up then. */
  #completeMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get partitionCount(): number {
    return this.#observations.size;
  }

  /**
   * Returns the progress of the `MAX_TRACKED_PARTITIONS` largest backlogs, in input order.
   * @param searchesMoving whether to read from partitions whose offset has changed, for their time lag
   */
  async observe(
    { backlogs, unavailable }: Pick<GroupLag, 'backlogs' | 'unavailable'>,
    findNext: FindNextRecords,
    searchesMoving: boolean,
  ): Promise<PartitionProgress[]> {
    const nowMs = this.#clock.monotonicMs();
    const wallMs = this.#clock.wallMs();
    const tracked = largest(backlogs);
    const stale = tracked.filter((backlog) => !isCurrent(this.#unchanged(backlog), backlog, nowMs));
    const found = await findNext([
      ...stale.filter((backlog) => this.#unchanged(backlog) !== undefined),
      ...stale.filter((backlog) => searchesMoving && this.#unchanged(backlog) === undefined),
    ]);
    const observed = tracked.map((backlog) =>
      this.#update(backlog, found.get(partitionKeyOf(backlog)), nowMs),
    );
    // A leader election must not restart the wait.
    const unobserved = new Set(unavailable.map(partitionKeyOf));
    for (const backlog of tracked) unobserved.delete(partitionKeyOf(backlog));
    const retained = [...unobserved].flatMap((key) => this.#observations.get(key) ?? []);
    this.#observations = new Map(
      [...observed, ...retained]
        .slice(0, MAX_TRACKED_PARTITIONS)
        .map((each) => [partitionKeyOf(each.backlog), each]),
    );
    if (unavailable.length === 0 && tracked.length === backlogs.length) this.#completeMs = nowMs;
    return observed.map((observation) => toProgress(observation, nowMs, wallMs));
  }

  #unchanged(backlog: Backlog): Observation | undefined {
    const last = this.#observations.get(partitionKeyOf(backlog));
    return last?.backlog.committedOffset === backlog.committedOffset ? last : undefined;
  }

  #update(backlog: Backlog, found: NextRecord | undefined, nowMs: number): Observation {
    const last = this.#unchanged(backlog);
    // Without a new search, a log that has grown must not still count as consumed.
    const isOutdated = last?.next.kind === 'none' && last.backlog.endOffset !== backlog.endOffset;
    const next = found ?? (isOutdated ? undefined : last?.next) ?? NOT_SEARCHED;
    const current = { backlog, next, searchedMs: found === undefined ? (last?.searchedMs ?? nowMs) : nowMs };
    if (last !== undefined && isSameWait(last.next, next)) return { ...last, ...current };
    const seenMs = this.#observations.get(partitionKeyOf(backlog))?.searchedMs ?? -Infinity;
    const isLowerBound = nowMs - Math.max(seenMs, this.#completeMs) >= STALL_THRESHOLD_MS;
    return { ...current, sinceMs: nowMs, isLowerBound };
  }
}

function largest(backlogs: readonly Backlog[]): readonly Backlog[] {
  const bySize = backlogs.toSorted((a, b) => b.endOffset - b.offset - (a.endOffset - a.offset));
  const selected = new Set(bySize.slice(0, MAX_TRACKED_PARTITIONS));
  return backlogs.filter((backlog) => selected.has(backlog));
}

/** Whether the last search still holds. */
function isCurrent(last: Observation | undefined, backlog: Backlog, nowMs: number): boolean {
  if (last?.backlog.offset !== backlog.offset || nowMs - last.searchedMs >= RECORD_CACHE_MS) return false;
  const { next } = last;
  if (next.kind === 'unknown') return next.error !== null && !next.error.retriable;
  return next.kind === 'record' || last.backlog.endOffset === backlog.endOffset;
}

/** A record that was just produced or committed starts a new wait, although the offset is the same. */
function isSameWait(last: NextRecord, next: NextRecord): boolean {
  if (last.kind === 'none' || next.kind === 'none') return false;
  if (last.kind === 'unknown' || next.kind === 'unknown') return true;
  return last.kind === next.kind && (next.kind === 'record' || last.offset === next.offset);
}

function toProgress(
  { backlog, next, sinceMs, isLowerBound }: Observation,
  nowMs: number,
  wallMs: number,
): PartitionProgress {
  const waitingMs = Math.max(0, Math.floor(nowMs - sinceMs));
  const progress = {
    ...backlog,
    next,
    timeLagMs: timeLagMs(next, wallMs),
    waitingMs,
    waitingSinceMs: Math.floor(wallMs - waitingMs),
    isLowerBound,
  };
  return { ...progress, status: statusOf(progress) };
}

function statusOf(progress: Omit<PartitionProgress, 'status'>): PartitionStatus {
  const { next, committedOffset, waitingMs, isLowerBound } = progress;
  if (next.kind === 'none') return 'caught-up';
  if (committedOffset === null) return 'no-commit';
  if (waitingMs >= STALL_THRESHOLD_MS) return next.kind === 'unknown' ? 'possibly-stalled' : 'stalled';
  return isLowerBound && (progress.timeLagMs ?? 0) >= STALL_THRESHOLD_MS ? 'possibly-stalled' : 'behind';
}
