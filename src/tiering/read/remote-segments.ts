import type { Clock, TimerHandle } from '../../io/clock.ts';
import { DiskError, type FileRange } from '../../io/disk.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { RemoteMiss, RemoteWaiter } from '../../replication/remote-reads.ts';
import { findSegment, type RemotePartitionLookup, type SegmentMatch } from '../metadata/lineage.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { BatchTable } from './batch-table.ts';
import type { CachedChunk } from './cached-chunk.ts';
import { ChunkCache, type ChunkCacheOptions } from './chunk-cache.ts';
import type { Boundary } from './chunk-map.ts';
import { IndexCache } from './index-cache.ts';
import { ReadMonitor, type SegmentSource } from './read-monitor.ts';

export interface RemoteSegmentsOptions extends ChunkCacheOptions {
  readonly remoteOf: RemotePartitionLookup;
  /** See `RemoteReads.uploadedEndOffset`. */
  readonly uploadedEndOffset: (log: PartitionLog) => number | null;
}

/** Offsets of a segment that have no records, because they are a gap or belong to empty batches. */
interface EmptyRange {
  readonly startOffset: number;
  readonly endOffset: number;
}

/** Offsets without an abort marker, as long as `epoch` is the log's latest. */
interface AbortFreeRange {
  readonly epoch: number;
  readonly startOffset: number;
  readonly endOffset: number;
}

export const NO_WAITER: RemoteWaiter = { onRemoteProgress() {} };
const RETRY_MS = 200;

/** Resolves an offset to its remote segment, and then to a cached chunk. */
export class RemoteSegments {
  readonly clock: Clock;
  readonly monitor: ReadMonitor;
  readonly chunks: ChunkCache;
  readonly indexes: IndexCache;
  /** Maintained by `AbortedScan`. */
  readonly abortFreeRanges = new WeakMap<PartitionLog, AbortFreeRange>();
  readonly #options: RemoteSegmentsOptions;
  readonly #awaitingLayout = new WeakSet<RemoteWaiter>();
  /** Where the batches of a segment end, if compaction has left a gap after them. */
  readonly #endOffsets = new WeakMap<RemoteSegment, number>();
  /**
   * The empty ranges at the ends of chunks, by chunk position. They outlive the chunks, so that a read that
   * skips one does not need two chunks cached at once.
   */
  readonly #emptyTails = new WeakMap<RemoteSegment, Map<number, EmptyRange>>();
  #retrying = new Set<RemoteWaiter>();
  #retryTimer: TimerHandle | null = null;
  #isClosed = false;

  constructor(options: RemoteSegmentsOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.monitor = new ReadMonitor(options);
    this.indexes = new IndexCache(options, this.monitor, () => this.chunks.chunkBytes);
    this.chunks = new ChunkCache(options, this.monitor, this.indexes);
  }

  find(log: PartitionLog, offset: number): SegmentMatch | null {
    const remote = this.#options.remoteOf(log);
    return remote === null ? null : findSegment(remote, log, offset);
  }

  /** An unknown segment is never skipped, because the metadata or the log start offset may be lagging. */
  require(log: PartitionLog, offset: number, waiter: RemoteWaiter): SegmentMatch | RemoteMiss {
    const match = this.find(log, offset);
    if (match !== null) {
      this.monitor.onSuccess(log, offset);
      return match;
    }
    if (this.#options.uploadedEndOffset(log) !== null)
      this.monitor.onProblem(log, offset, {
        kind: 'missing',
        message: `No remote segment contains offset ${offset}`,
      });
    return this.retryLater(waiter);
  }

  /** Returns the chunk with the segment's first batch that ends after `offset`, or null if there is none. */
  chunkAt(
    { log, segment }: SegmentSource,
    offset: number,
    waiter: RemoteWaiter,
  ): CachedChunk | RemoteMiss | null {
    if (segment.sizeBytes === 0 || offset >= (this.#endOffsets.get(segment) ?? Infinity)) return null;
    const layout = this.indexes.get({ log, segment }, 'layout', waiter);
    if (layout === 'loading') this.#loadChunkAfterLayout({ log, segment }, offset, waiter);
    if (typeof layout === 'string') return layout;
    const { map } = layout;
    for (let boundary = map.find(offset); boundary !== null; boundary = map.find(offset)) {
      const chunk = this.chunks.get({ log, segment, layout, boundary }, waiter);
      if (typeof chunk === 'string') return chunk;
      const { table } = chunk;
      if (!startsAt(table, boundary)) {
        map.distrust(boundary);
        this.chunks.delete(segment, table.position);
        continue;
      }
      map.onVerified(table);
      this.#recordTail(segment, table, offset);
      if (offset < table.endOffset) return chunk;
      chunk.isPartlyRead = false;
    }
    return null;
  }

  /** Applies `ReadMonitor.takeCorruption` to the download that `chunkAt` needs. */
  takeCorruptionAt(segment: RemoteSegment, offset: number): boolean {
    const boundary = this.indexes.peekLayout(segment)?.map.find(offset);
    return boundary
      ? this.chunks.takeCorruption(segment, boundary.position)
      : this.indexes.takeLayoutCorruption(segment);
  }

  /** @param offset no earlier chunk has a batch that ends after it */
  #recordTail(segment: RemoteSegment, table: BatchTable, offset: number): void {
    const isLast = table.endPosition === segment.sizeBytes;
    if (isLast) this.#endOffsets.set(segment, table.endOffset);
    if (!table.isEmptyAt(table.count - 1)) return;
    let first = table.count - 1;
    while (first > 0 && table.isEmptyAt(first - 1)) first--;
    const startOffset =
      first > 0 ? table.endOffsetAt(first - 1) : Math.min(offset, table.headerAt(0, 0).baseOffset);
    const endOffset = isLast ? segment.endOffset : table.endOffset;
    const tails = this.#emptyTails.get(segment) ?? new Map<number, EmptyRange>();
    this.#emptyTails.set(segment, tails.set(table.position, { startOffset, endOffset }));
  }

  /**
   * Returns the offset after the empty batches at `offset`, if `chunkAt` has found that they end a chunk and
   * another batch may follow below `upperBoundOffset`. Otherwise returns `offset`.
   */
  skipEmptyTail(log: PartitionLog, match: SegmentMatch, offset: number, upperBoundOffset: number): number {
    for (const tail of this.#emptyTails.get(match.segment)?.values() ?? []) {
      if (offset < tail.startOffset || offset >= tail.endOffset) continue;
      const endOffset = Math.min(tail.endOffset, match.endOffset);
      if (this.#hasMoreData(log, endOffset, upperBoundOffset)) return endOffset;
    }
    return offset;
  }

  /** Whether the segments from `fromOffset` on may have a batch below `endOffset`. */
  #hasMoreData(log: PartitionLog, fromOffset: number, endOffset: number): boolean {
    for (let offset = fromOffset; offset < endOffset;) {
      const match = this.find(log, offset);
      if (match === null || match.segment.sizeBytes > 0) return true;
      offset = match.endOffset;
    }
    return false;
  }

  /** The request may have completed by the time that the layout arrives. */
  #loadChunkAfterLayout(source: SegmentSource, offset: number, waiter: RemoteWaiter): void {
    if (this.#awaitingLayout.has(waiter)) return;
    this.#awaitingLayout.add(waiter);
    const onRemoteProgress = (): void => {
      this.#awaitingLayout.delete(waiter);
      const layout = this.indexes.peekLayout(source.segment);
      const boundary = layout?.map.find(offset) ?? null;
      if (layout !== null && boundary !== null)
        this.chunks.prefetch({ ...source, layout, boundary }, NO_WAITER);
    };
    this.indexes.get(source, 'layout', { onRemoteProgress });
  }

  /** Leases the batches `[first, end)` of a chunk. */
  lease(chunk: CachedChunk, first: number, end: number, waiter: RemoteWaiter): FileRange | RemoteMiss {
    try {
      return chunk.lease(chunk.table.positionAt(first), chunk.table.positionAt(end));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.monitor.onCacheFailure(error);
      this.chunks.delete(chunk.segment, chunk.table.position);
      return this.retryLater(waiter);
    }
  }

  /** For failures whose end no event announces. */
  retryLater(waiter: RemoteWaiter): RemoteMiss {
    if (this.#isClosed) return 'failing';
    this.#retrying.add(waiter);
    this.#retryTimer ??= this.clock.schedule(this.clock.monotonicMs() + RETRY_MS, () => {
      const due = this.#retrying;
      this.#retrying = new Set();
      this.#retryTimer = null;
      for (const retrying of due) retrying.onRemoteProgress();
    });
    return 'failing';
  }

  close(): void {
    this.#isClosed = true;
    if (this.#retryTimer !== null) this.clock.cancel(this.#retryTimer);
    this.chunks.close();
    this.indexes.downloads.close();
  }
}

/** A chunk must not overlap its predecessor, and an index entry must not point into a gap. */
function startsAt(table: BatchTable, { offset, isVerified }: Boundary): boolean {
  if (isVerified) return table.headerAt(0, offset).baseOffset >= offset;
  const i = table.countBelow(offset);
  return i === table.count || table.headerAt(i, offset).baseOffset <= offset;
}
