import { ColdRead } from '../../io/disk.ts';
import { MAX_COLD_READS } from '../../io/disk-steps.ts';
import type { AbortedTransaction } from '../../log/index/transaction-index.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { RemoteMiss, RemoteWaiter } from '../../replication/remote-reads.ts';
import type { SegmentMatch } from '../metadata/lineage.ts';
import { NO_WAITER, type RemoteSegments } from './remote-segments.ts';

/** Segments and index entries visited per call. */
const MAX_STEP_ITEMS = 8192;
/** Transaction indexes that are downloaded together with the one that the scan waits for. */
const PREFETCHED_INDEXES = 4;

/**
 * Collects the aborted transactions that overlap a stable range of offsets. Their markers can be in any later
 * segment. Progress is kept as an offset, so segments may move between the tiers while the scan waits.
 */
export class AbortedScan {
  readonly #segments: RemoteSegments;
  readonly #log: PartitionLog;
  /** An unclean election can replace markers, and then starts another epoch. */
  readonly #epoch: number;
  readonly #fromOffset: number;
  readonly #endOffset: number;
  readonly #found: AbortedTransaction[] = [];
  /** The markers below this offset have been collected. Infinity once no later one can matter. */
  #nextOffset: number;
  #remainingItems = 0;
  #coldReads = 0;

  constructor(segments: RemoteSegments, log: PartitionLog, fromOffset: number, endOffset: number) {
    this.#segments = segments;
    this.#log = log;
    this.#epoch = log.latestEpoch;
    this.#fromOffset = fromOffset;
    this.#endOffset = endOffset;
    this.#nextOffset = fromOffset;
  }

  covers(log: PartitionLog, fromOffset: number, endOffset: number): boolean {
    return (
      log === this.#log &&
      log.latestEpoch === this.#epoch &&
      fromOffset >= this.#fromOffset &&
      endOffset <= this.#endOffset
    );
  }

  /** Continues the scan. Once it is complete, returns the transactions that overlap a range it `covers`. */
  find(fromOffset: number, endOffset: number, waiter: RemoteWaiter): AbortedTransaction[] | RemoteMiss {
    return (
      this.#advance(waiter) ??
      this.#found.filter(({ firstOffset, lastOffset }) => lastOffset >= fromOffset && firstOffset < endOffset)
    );
  }

  #advance(waiter: RemoteWaiter): RemoteMiss | null {
    const log = this.#log;
    this.#nextOffset = Math.max(this.#nextOffset, log.logStartOffset);
    for (this.#remainingItems = MAX_STEP_ITEMS; this.#remainingItems > 0; this.#remainingItems--) {
      if (this.#nextOffset === Infinity) return null;
      if (this.#nextOffset >= log.localStartOffset) return this.#scanLocal(waiter);
      const match = this.#segments.require(log, this.#nextOffset, waiter);
      const miss = typeof match === 'string' ? match : this.#scanRemote(match, waiter);
      if (miss !== null) return miss;
    }
    this.#segments.clock.defer(() => waiter.onRemoteProgress());
    return 'loading';
  }

  #scanRemote({ segment, endOffset }: SegmentMatch, waiter: RemoteWaiter): RemoteMiss | null {
    const source = { log: this.#log, segment };
    if (!segment.mayHaveAbortedTransactions) return this.#skipTo(endOffset);
    this.#prefetch();
    const index = this.#segments.indexes.get(source, 'transaction', waiter);
    if (typeof index === 'string') return index;
    for (const aborted of index.between(this.#nextOffset, endOffset)) {
      if (aborted.firstOffset < this.#endOffset) this.#found.push(aborted);
      // A Kafka follower can record a stable offset beyond the marker, past the producer's next transaction.
      const isLast = Math.min(aborted.lastStableOffset, aborted.lastOffset + 1) >= this.#endOffset;
      this.#nextOffset = isLast ? Infinity : aborted.lastOffset + 1;
      if (isLast || --this.#remainingItems <= 0) return null;
    }
    this.#nextOffset = endOffset;
    return null;
  }

  /** Remembers the range without abort markers, or every chunk's scan would visit all of its segments. */
  #skipTo(endOffset: number): null {
    const { abortFreeRanges } = this.#segments;
    const offset = this.#nextOffset;
    const known = abortFreeRanges.get(this.#log);
    const range =
      known?.epoch === this.#epoch && offset >= known.startOffset && offset <= known.endOffset
        ? { ...known, endOffset: Math.max(known.endOffset, endOffset) }
        : { epoch: this.#epoch, startOffset: offset, endOffset };
    abortFreeRanges.set(this.#log, range);
    this.#nextOffset = range.endOffset;
    return null;
  }

  #prefetch(): void {
    const log = this.#log;
    for (
      let i = 0, offset = this.#nextOffset;
      i <= PREFETCHED_INDEXES && offset < log.localStartOffset;
      i++
    ) {
      const match = this.#segments.find(log, offset);
      if (match === null) return;
      const { segment } = match;
      if (segment.mayHaveAbortedTransactions)
        this.#segments.indexes.prefetch({ log, segment }, 'transaction', NO_WAITER);
      offset = match.endOffset;
      this.#remainingItems--;
    }
  }

  #scanLocal(waiter: RemoteWaiter): RemoteMiss | null {
    const found = this.#log.abortedTransactionsBetween({
      fetchOffset: this.#fromOffset,
      markerOffset: this.#nextOffset,
      endOffset: this.#endOffset,
      nonBlocking: this.#coldReads < MAX_COLD_READS,
    });
    if (found === null) return this.#segments.retryLater(waiter);
    if (found instanceof ColdRead) {
      this.#coldReads++;
      found.warm(() => this.#segments.clock.defer(() => waiter.onRemoteProgress()));
      return 'loading';
    }
    for (const aborted of found) this.#found.push(aborted);
    this.#nextOffset = Infinity;
    return null;
  }
}
