/** Lookups in downloaded time and transaction indexes. */
import type { Steps } from '../../base/steps.ts';
import {
  type AbortedTransaction,
  parseTxnEntry,
  TXN_ENTRY_BYTES,
} from '../../log/index/transaction-index.ts';
import { readInt64 } from '../../records/int64.ts';
import { RemoteFormatError } from '../layout/segment-objects.ts';
import type { RemoteSegment } from '../metadata/remote-segment.ts';
import { bisect } from './bisect.ts';
import type { Cacheable } from './download-cache.ts';

const TIME_ENTRY_BYTES = 12;
const OVERHEAD_BYTES = 1024;
const ENTRIES_PER_STEP = 4096;

export class RemoteTimeIndex implements Cacheable {
  readonly weightBytes: number;
  readonly #segment: RemoteSegment;
  readonly #entries: Buffer;

  constructor(segment: RemoteSegment, entries: Buffer) {
    this.#segment = segment;
    this.#entries = entries;
    this.weightBytes = OVERHEAD_BYTES + entries.length;
  }

  /** Returns an offset below which all of the segment's timestamps are less than `timestampMs`. */
  lowerBound(timestampMs: number): number {
    const entries = this.#entries;
    const { startOffset, endOffset } = this.#segment;
    const isAbove = (i: number): boolean => readInt64(entries, i * TIME_ENTRY_BYTES) >= timestampMs;
    const offsetAt = (i: number): number => startOffset + entries.readUInt32BE(i * TIME_ENTRY_BYTES + 8);
    // Two entries must agree, so that one that was corrupt before the upload cannot skip records.
    const i = bisect(Math.floor(entries.length / TIME_ENTRY_BYTES), isAbove) - 2;
    if (i < 0 || isAbove(i)) return startOffset;
    const offset = Math.min(offsetAt(i), offsetAt(i + 1));
    return offset < endOffset ? offset : startOffset;
  }
}

export class RemoteTransactionIndex implements Cacheable {
  readonly weightBytes: number;
  readonly #entries: Buffer;

  private constructor(entries: Buffer) {
    this.#entries = entries;
    this.weightBytes = OVERHEAD_BYTES + entries.length;
  }

  /** @throws RemoteFormatError */
  static *open(segment: RemoteSegment, entries: Buffer): Steps<RemoteTransactionIndex> {
    if (entries.length % TXN_ENTRY_BYTES !== 0)
      throw new RemoteFormatError('The transaction index is truncated');
    let minOffset = segment.startOffset;
    for (let i = 0; i < entries.length / TXN_ENTRY_BYTES; i++) {
      const { firstOffset, lastOffset } = parseTxnEntry(entries, i);
      const isInOrder = lastOffset >= minOffset && lastOffset < segment.endOffset;
      if (!isInOrder || firstOffset < 0 || firstOffset > lastOffset)
        throw new RemoteFormatError(`Entry ${i} of the transaction index is invalid`);
      minOffset = lastOffset + 1;
      if ((i + 1) % ENTRIES_PER_STEP === 0) yield;
    }
    return new RemoteTransactionIndex(entries);
  }

  /** The transactions whose markers are in `[fromOffset, endOffset)`, in that order. */
  *between(fromOffset: number, endOffset: number): IterableIterator<AbortedTransaction> {
    const entries = this.#entries;
    const count = entries.length / TXN_ENTRY_BYTES;
    const first = bisect(count, (i) => parseTxnEntry(entries, i).lastOffset >= fromOffset);
    for (let i = first; i < count; i++) {
      const aborted = parseTxnEntry(entries, i);
      if (aborted.lastOffset >= endOffset) return;
      yield aborted;
    }
  }
}
