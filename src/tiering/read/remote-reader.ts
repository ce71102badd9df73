import { ErrorCode } from '../../base/errors.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { readAndRelease } from '../../io/disk-steps.ts';
import type { AbortedTransaction } from '../../log/index/transaction-index.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { LookupCallback } from '../../log/read/timestamp-lookup.ts';
import type {
  RemoteMiss,
  RemoteQuery,
  RemoteReads,
  RemoteRecords,
  RemoteWaiter,
  TimestampQuery,
} from '../../replication/remote-reads.ts';
import type { SegmentMatch } from '../metadata/lineage.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { RemoteCacheStatus, TieringProblem } from '../tiering-status.ts';
import { AbortedScan } from './aborted-scan.ts';
import type { CachedChunk } from './cached-chunk.ts';
import { ReadAhead } from './read-ahead.ts';
import { NO_WAITER, RemoteSegments, type RemoteSegmentsOptions } from './remote-segments.ts';
import { SearchError, TimestampSearch } from './timestamp-search.ts';

export type RemoteReaderOptions = RemoteSegmentsOptions;

/** The batches `[first, end)` of a chunk, which the reader is allowed to see. */
interface Located {
  readonly log: PartitionLog;
  readonly chunk: CachedChunk;
  readonly first: number;
  readonly end: number;
}

/** Downloads complete in bursts, so the window is larger than what can be in flight. */
const WINDOW_CHUNKS_PER_THREAD = 1.5;
/** Per partition. Their readers may never return. */
const MAX_UNFINISHED_SCANS = 16;
const MAX_COPY_BYTES = 1 << 20;

/** Serves the remote part of tiered logs from a disk cache. */
export class RemoteReader implements RemoteReads {
  readonly #options: RemoteReaderOptions;
  readonly #segments: RemoteSegments;
  readonly #readAhead: ReadAhead;
  readonly #abortedScans = new WeakMap<CachedChunk, AbortedScan>();
  /** A scan may take longer than its chunk stays cached. */
  readonly #unfinishedScans = new WeakMap<PartitionLog, AbortedScan[]>();
  readonly #searches = new Set<TimestampSearch>();
  #hits = 0;

  constructor(options: RemoteReaderOptions) {
    this.#options = options;
    this.#segments = new RemoteSegments(options);
    this.#readAhead = new ReadAhead(
      this.#segments,
      () => WINDOW_CHUNKS_PER_THREAD * options.config().get('remote.log.reader.threads'),
    );
  }

  get maxWaitMs(): number {
    return this.#options.config().get('remote.fetch.max.wait.ms');
  }

  get cacheStatus(): RemoteCacheStatus {
    const { chunks, indexes } = this.#segments;
    return {
      usedBytes: chunks.downloads.usedBytes,
      maxBytes: chunks.maxBytes,
      hits: this.#hits,
      misses: chunks.downloads.missCount,
      activeDownloads: chunks.downloads.activeCount + indexes.downloads.activeCount,
      queuedDownloads: chunks.downloads.queuedCount + indexes.downloads.queuedCount,
    };
  }

  problemOf(log: PartitionLog): TieringProblem | null {
    return this.#segments.monitor.problemOf(log);
  }

  uploadedEndOffset(log: PartitionLog): number | null {
    return this.#options.uploadedEndOffset(log);
  }

  read(
    log: PartitionLog,
    query: RemoteQuery,
    waiter: RemoteWaiter,
  ): RemoteRecords | RemoteMiss | 'local' | null {
    this.#segments.chunks.activePartitions.add(log);
    const located = this.#locate(log, query, waiter);
    if (located === null || typeof located === 'string') return located;
    const { chunk, first } = located;
    const { table } = chunk;
    const fitting = table.countBefore(table.positionAt(first) + query.maxBytes);
    const limit = Math.min(located.end, Math.max(fitting, first + Number(query.minOneBatch)));
    const end = query.endsAtEmptyRun === true ? table.findEmptyRun(first, limit) : limit;
    if (end <= first) return null;
    const { fetchOffset, isReadCommitted } = query;
    const endOffset = table.endOffsetAt(end - 1);
    const aborted =
      isReadCommitted && table.hasTransactions
        ? this.#findAborted(located, fetchOffset, endOffset, waiter)
        : [];
    if (typeof aborted === 'string') return aborted;
    const range = this.#segments.lease(chunk, first, end, waiter);
    if (typeof range === 'string') return range;
    this.#hits++;
    this.#readAhead.onRead(log, chunk, range.lengthBytes);
    const fromOffset = Math.max(fetchOffset, first > 0 ? table.endOffsetAt(first - 1) : 0);
    return {
      range,
      aborted,
      headers: (untilOffset) => table.headers(fromOffset, Math.min(untilOffset, endOffset)),
      lease: ({ position }, last) => chunk.lease(position, last.position + last.sizeBytes),
    };
  }

  #locate(
    log: PartitionLog,
    query: RemoteQuery,
    waiter: RemoteWaiter,
  ): Located | RemoteMiss | 'local' | null {
    const { upperBoundOffset, skipsEmptyBatches = false } = query;
    const skipTail = (match: SegmentMatch, offset: number): number =>
      skipsEmptyBatches ? this.#segments.skipEmptyTail(log, match, offset, upperBoundOffset) : offset;
    for (let offset = query.fetchOffset; offset < upperBoundOffset;) {
      if (offset >= log.localStartOffset) return 'local';
      const match = this.#segments.require(log, offset, waiter);
      if (typeof match === 'string') return match;
      const chunk =
        skipTail(match, offset) > offset
          ? null
          : this.#segments.chunkAt({ log, segment: match.segment }, offset, waiter);
      if (typeof chunk === 'string') return chunk;
      // `chunkAt` may have found the tail just now.
      const tailEnd = skipTail(match, offset);
      if (tailEnd > offset) {
        offset = tailEnd;
        continue;
      }
      let first = chunk?.table.countBelow(offset) ?? 0;
      if (chunk !== null && chunk.table.headerAt(first, offset).baseOffset < match.endOffset) {
        const end = chunk.table.countBelow(Math.min(match.endOffset, upperBoundOffset));
        while (skipsEmptyBatches && first + 1 < end && chunk.table.isEmptyAt(first)) first++;
        return { log, chunk, first, end };
      }
      // Compaction has removed the rest of the segment.
      offset = match.endOffset;
    }
    return null;
  }

  /** One scan serves the remaining reads of the chunk. */
  #findAborted(
    { log, chunk, end }: Located,
    fromOffset: number,
    endOffset: number,
    waiter: RemoteWaiter,
  ): AbortedTransaction[] | RemoteMiss {
    const unfinished = this.#unfinishedScans.get(log) ?? [];
    const scan =
      [this.#abortedScans.get(chunk), ...unfinished].find((known) =>
        known?.covers(log, fromOffset, endOffset),
      ) ?? new AbortedScan(this.#segments, log, fromOffset, chunk.table.endOffsetAt(end - 1));
    this.#abortedScans.set(chunk, scan);
    const found = scan.find(fromOffset, endOffset, waiter);
    const remaining = unfinished.filter((other) => other !== scan);
    if (typeof found === 'string') remaining.push(scan);
    this.#unfinishedScans.set(log, remaining.slice(-MAX_UNFINISHED_SCANS));
    return found;
  }

  /** Returns remote batches from `offset` on, even if they are also local, or null if there are none. */
  *readCopy(log: PartitionLog, offset: number): Steps<Buffer | 'failing' | 'corrupt' | null> {
    const waiter = { ...NO_WAITER };
    for (;;) {
      const match = this.#segments.find(log, offset);
      const chunk = match && this.#segments.chunkAt({ log, segment: match.segment }, offset, waiter);
      if (match === null || chunk === null) return null;
      if (chunk === 'failing')
        return this.#segments.takeCorruptionAt(match.segment, offset) ? 'corrupt' : chunk;
      if (chunk !== 'loading') {
        const { table } = chunk;
        const first = table.countBelow(offset);
        const fitting = Math.max(table.countBefore(table.positionAt(first) + MAX_COPY_BYTES), first + 1);
        const end = Math.min(fitting, table.countBelow(match.endOffset));
        if (end <= first) return null;
        const range = this.#segments.lease(chunk, first, end, NO_WAITER);
        return (typeof range === 'string' ? null : readAndRelease(range)) ?? 'failing';
      }
      yield (resume) => void (waiter.onRemoteProgress = resume);
      waiter.onRemoteProgress = () => {};
    }
  }

  invalidate(log: PartitionLog, offset: number): void {
    const segment = this.#segments.find(log, offset)?.segment;
    if (segment === undefined) return;
    const position = this.#segments.indexes.peekLayout(segment)?.map.find(offset)?.position;
    if (position !== undefined) this.#segments.chunks.delete(segment, position);
  }

  findTimestamp(log: PartitionLog, query: TimestampQuery, done: LookupCallback): void {
    const { clock, compute, config } = this.#options;
    const { timestampMs, startedMs = clock.monotonicMs(), timeoutMs = 0, estimatesRemote = false } = query;
    const deadlineMs =
      startedMs +
      (timeoutMs > 0 ? timeoutMs : Number(config().get('remote.list.offsets.request.timeout.ms')));
    const search = new TimestampSearch({
      segments: this.#segments,
      compute,
      log,
      startedMs,
      deadlineMs,
      estimatesRemote,
    });
    this.#searches.add(search);
    runSteps(
      clock,
      timestampMs === 'max' ? search.findMax() : search.findFirst(timestampMs),
      (error, found = null) => {
        this.#searches.delete(search);
        if (error !== null && !(error instanceof SearchError)) throw error;
        done(error?.errorCode ?? ErrorCode.NONE, found);
      },
    );
  }

  /** Frees what is cached of a deleted segment. Chunks that are being sent expire later. */
  evict(segment: RemoteSegment): void {
    this.#segments.indexes.evict(segment);
    this.#segments.chunks.downloads.evict((chunk) => chunk.segment.id === segment.id);
  }

  /** Call before closing the disk. */
  close(): void {
    this.#segments.close();
    for (const search of this.#searches) search.cancel();
  }
}
