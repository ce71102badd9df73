import { ErrorCode } from '../../base/errors.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import { DiskError, type FileRange } from '../../io/disk.ts';
import { readLeased } from '../../io/disk-steps.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { TimestampAndOffset } from '../../log/read/read-types.ts';
import type { LookupCallback } from '../../log/read/timestamp-lookup.ts';
import { BatchView, CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import { openBlock, type RecordBlock } from '../../records/reader.ts';
import type { RemoteMiss, RemoteWaiter } from '../../replication/remote-reads.ts';
import type { SegmentMatch } from '../metadata/lineage.ts';
import type { CachedChunk } from './cached-chunk.ts';
import type { RemoteSegments } from './remote-segments.ts';

export interface SearchOptions {
  readonly segments: RemoteSegments;
  readonly compute: Compute;
  readonly log: PartitionLog;
  readonly startedMs: number;
  readonly deadlineMs: number;
  readonly estimatesRemote: boolean;
}

export class SearchError extends Error {
  override readonly name = 'SearchError';
  readonly errorCode: ErrorCode;

  constructor(errorCode: ErrorCode) {
    super('the timestamp search failed');
    this.errorCode = errorCode;
  }
}

/** The part of a segment that belongs to the log. */
interface Part extends SegmentMatch {
  readonly fromOffset: number;
}

interface Goal {
  readonly minMs: number;
  /** Whether to find the largest timestamp instead of the first one that reaches `minMs`. */
  readonly wantsMax: boolean;
}

type Found = TimestampAndOffset | null;

/** Failures are retried for this long. Clients retry without a backoff, but their connection is blocked. */
const RETRY_PERIOD_MS = 1000;

/** One timestamp lookup across both tiers. Its methods throw `SearchError`. */
export class TimestampSearch implements RemoteWaiter {
  readonly #options: SearchOptions;
  #resume: (() => void) | null = null;
  #isCanceled = false;

  constructor(options: SearchOptions) {
    this.#options = options;
  }

  cancel(): void {
    this.#isCanceled = true;
    this.onRemoteProgress();
  }

  onRemoteProgress(): void {
    const resume = this.#resume;
    this.#resume = null;
    resume?.();
  }

  *findFirst(timestampMs: number): Steps<Found> {
    const { log } = this.#options;
    for (let offset = 0; ; yield) {
      const part = yield* this.#partAt(offset);
      const found = yield* part === null
        ? searchLocal((done) => log.offsetForTimestamp(timestampMs, done))
        : this.#searchPart(part, { minMs: timestampMs, wantsMax: false });
      // Local retention may have deleted segments before the local search reached them.
      const isFinal =
        part === null ? log.localStartOffset <= Math.max(offset, log.logStartOffset) : found !== null;
      if (isFinal) return found;
      offset = part?.endOffset ?? offset;
    }
  }

  *findMax(): Steps<Found> {
    const { log } = this.#options;
    // Whatever leaves the local log during this search is among the remote parts afterwards.
    let best = yield* searchLocal((done) => log.offsetForMaxTimestamp(done));
    const mayImprove = ({ segment, fromOffset }: Part): boolean =>
      isBetter(segment.maxTimestampMs, fromOffset, best);
    const parts: Part[] = [];
    for (let part = yield* this.#partAt(0); part !== null; part = yield* this.#partAt(part.endOffset)) {
      if (mayImprove(part)) parts.push(part);
      yield;
    }
    for (const part of parts.sort((a, b) => b.segment.maxTimestampMs - a.segment.maxTimestampMs)) {
      if (!mayImprove(part)) break;
      // The segment's largest timestamp may be that of a deleted record.
      const found =
        (yield* this.#searchPart(part, { minMs: part.segment.maxTimestampMs, wantsMax: false })) ??
        (yield* this.#searchPart(part, { minMs: best?.timestampMs ?? 0, wantsMax: true }));
      if (found !== null && isBetter(found.timestampMs, found.offset, best)) best = found;
    }
    return best;
  }

  /** Returns null if the log has no remote-only offsets from `offset` on. */
  #partAt(offset: number): Steps<Part | null> {
    const { log, segments } = this.#options;
    return this.#await(() => {
      const fromOffset = Math.max(offset, log.logStartOffset);
      if (fromOffset >= log.localStartOffset) return null;
      const match = segments.require(log, fromOffset, this);
      return typeof match === 'string' ? match : { ...match, fromOffset };
    });
  }

  *#searchPart(part: Part, goal: Goal): Steps<Found> {
    const { log, segments } = this.#options;
    const { segment, endOffset } = part;
    if (segment.maxTimestampMs < goal.minMs) return null;
    if (this.#options.estimatesRemote)
      return {
        offset: endOffset - 1,
        timestampMs: segment.maxTimestampMs,
        leaderEpoch: log.epochOfOffset(endOffset - 1),
      };
    const source = { log, segment };
    const isDeleted = (): boolean => endOffset <= log.logStartOffset;
    let offset = part.fromOffset;
    if (segment.sizeBytes > segments.chunks.chunkBytes) {
      const index = yield* this.#await(() =>
        isDeleted() ? null : segments.indexes.get(source, 'timestamp', this),
      );
      offset = Math.max(offset, index?.lowerBound(goal.minMs) ?? endOffset);
    }
    let best: Found = null;
    while (offset < endOffset && (best === null || goal.wantsMax)) {
      const fromOffset = offset;
      const chunk = yield* this.#await(() =>
        isDeleted() ? null : segments.chunkAt(source, fromOffset, this),
      );
      if (chunk === null) break;
      const found = yield* this.#searchChunk(chunk, { ...part, fromOffset }, goal);
      if (found !== null && isBetter(found.timestampMs, found.offset, best)) best = found;
      offset = chunk.table.endOffset;
      yield;
    }
    return best;
  }

  *#searchChunk(chunk: CachedChunk, { fromOffset, endOffset }: Part, goal: Goal): Steps<Found> {
    const { log, segments } = this.#options;
    const { table } = chunk;
    const candidates: number[] = [];
    for (let i = table.countBelow(fromOffset); i < table.count && table.endOffsetAt(i) <= endOffset; i++)
      if (table.maxTimestampAt(i) >= goal.minMs) candidates.push(i);
    if (goal.wantsMax) candidates.sort((a, b) => table.maxTimestampAt(b) - table.maxTimestampAt(a));
    const range = segments.lease(chunk, 0, table.count, this);
    if (typeof range === 'string') throw new SearchError(ErrorCode.OFFSET_NOT_AVAILABLE);
    // A fetch of the offset usually follows.
    chunk.isPartlyRead = candidates.length > 0;
    let best: Found = null;
    try {
      for (const i of candidates) {
        if (
          best !== null &&
          !(goal.wantsMax && isBetter(table.maxTimestampAt(i), table.endOffsetAt(i) - 1, best))
        )
          break;
        for (const record of yield* this.#readRecords(chunk, range, i)) {
          if (record.timestampMs < goal.minMs || record.offset < Math.max(fromOffset, log.logStartOffset))
            continue;
          if (!goal.wantsMax) return record;
          if (isBetter(record.timestampMs, record.offset, best)) best = record;
        }
        yield;
      }
      return best;
    } finally {
      range.release();
    }
  }

  *#readRecords(
    { segment, table }: CachedChunk,
    range: FileRange,
    i: number,
  ): Steps<Iterable<TimestampAndOffset>> {
    const { compute, segments } = this.#options;
    const { position, sizeBytes, endOffset } = table.headerAt(i, 0);
    const batch = Buffer.allocUnsafe(sizeBytes);
    const view = new BatchView().moveTo(batch, 0);
    try {
      yield* readLeased(range, batch, position - range.position);
      // As in the local log, legacy entries are not decoded.
      if (view.magic !== CURRENT_MAGIC)
        return [{ offset: endOffset - 1, timestampMs: table.maxTimestampAt(i), leaderEpoch: -1 }];
      if (view.endOffset !== endOffset || !isCrcValid(compute, batch, 0, sizeBytes))
        throw new DiskError('EIO', range.path, 'read', { detail: 'a verified batch has changed' });
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      segments.monitor.onCacheFailure(error);
      segments.chunks.delete(segment, table.position);
      throw new SearchError(ErrorCode.OFFSET_NOT_AVAILABLE);
    }
    const block = yield* awaitResult<RecordBlock | null>((done) =>
      openBlock(batch, 0, compute, (_error, opened) => done(opened)),
    );
    if (block === null) throw new SearchError(ErrorCode.CORRUPT_MESSAGE);
    return timestampsOf(view, block);
  }

  /** Repeats `read` until it has a result. */
  *#await<T extends object | null>(read: () => T | RemoteMiss): Steps<T> {
    const { segments, log, startedMs, deadlineMs, estimatesRemote } = this.#options;
    const { clock } = segments;
    for (;;) {
      if (log.offline || this.#isCanceled) throw new SearchError(ErrorCode.NOT_LEADER_OR_FOLLOWER);
      const result = read();
      if (typeof result !== 'string') return result;
      const nowMs = clock.monotonicMs();
      if (result === 'failing' && (estimatesRemote || nowMs >= startedMs + RETRY_PERIOD_MS))
        throw new SearchError(ErrorCode.OFFSET_NOT_AVAILABLE);
      if (nowMs >= deadlineMs) throw new SearchError(ErrorCode.REQUEST_TIMED_OUT);
      const timer = clock.schedule(Math.min(deadlineMs, nowMs + RETRY_PERIOD_MS), () =>
        this.onRemoteProgress(),
      );
      yield (resume) => {
        this.#resume = resume;
      };
      clock.cancel(timer);
    }
  }
}

function isBetter(timestampMs: number, offset: number, best: Found): boolean {
  if (best === null) return timestampMs >= 0;
  return timestampMs > best.timestampMs || (timestampMs === best.timestampMs && offset < best.offset);
}

function* searchLocal(start: (done: LookupCallback) => void): Steps<Found> {
  const [errorCode, found] = yield* awaitResult<Parameters<LookupCallback>>((done) =>
    start((...result) => done(result)),
  );
  if (errorCode !== ErrorCode.NONE) throw new SearchError(errorCode);
  return found;
}

function* timestampsOf(view: BatchView, block: RecordBlock): IterableIterator<TimestampAndOffset> {
  const leaderEpoch = view.partitionLeaderEpoch;
  const cursor = new BatchCursor(view, block.buffer, block.start, block.end);
  while (cursor.next())
    yield { offset: cursor.effectiveOffset, timestampMs: Number(cursor.timestamp), leaderEpoch };
}
