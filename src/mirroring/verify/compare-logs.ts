/** Compares a partition with its source in offset order, while both logs grow, expire and are compacted. */
import type { Compute } from '../../io/compute.ts';
import type { OffsetRange } from '../../protocol/mirrors/mirror-state.ts';
import { FIRST_IMPORTED_PRODUCER_ID } from '../../records/batch.ts';
import type { SourceOffsets } from '../record-source.ts';
import { type KeyDifference, type KeyId, keyId, KeyStates } from './key-states.ts';
import { contains, LogCursor, type LogEntry } from './log-cursor.ts';
import type { LogReader } from './log-reader.ts';

export interface ComparedLog extends SourceOffsets {
  readonly read: LogReader;
  /**
   * From the last stable offset to a high watermark that was read before it, so the oldest open transaction
   * has no marker in this range. The other offsets were read afterwards. Unknown for a bucket.
   */
  readonly unstable?: OffsetRange;
}

export interface Comparison {
  readonly compute: Compute;
  readonly source: ComparedLog;
  readonly destination: ComparedLog;
  /** The promotion offset, or null while the partition is mirrored. */
  readonly sealOffset: number | null;
  /** Whether the cutover is complete. */
  readonly isWritable: boolean;
  /** The offsets that the mirror has given up on. */
  readonly skipped: readonly OffsetRange[];
  /** Whether either side compacts the topic. */
  readonly isCompacted: boolean;
  /** Whether the destination may delete records that the source still has. */
  readonly hasLocalRetention: boolean;
  readonly sourceProducerId: (destinationId: number) => number;
  /** The destination had the records below this offset before the mirror, with other producer IDs. */
  readonly adoptedOffset: number;
  /** Each time this many keys have a record on only one side, both logs are read again to check them. */
  readonly maxKeys: number;
}

export type DifferenceKind =
  | KeyDifference['kind']
  | 'key'
  | 'value'
  | 'headers'
  | 'timestamp'
  | 'timestamp-type'
  | 'marker'
  | 'transaction'
  | 'outcome'
  | 'last-stable-offset'
  | 'visibility';

export interface UncomparedRange extends OffsetRange {
  readonly reason:
    | 'not-on-source'
    | 'skipped'
    | 'deleted-on-destination'
    | 'not-copied-yet'
    | 'after-cutover';
}

export interface ComparisonResult {
  /** Includes transaction markers. */
  identicalCount: number;
  /** The records of a compacted topic that only one side has. Unexplained ones also count as differences. */
  oneSidedCount: number;
  differenceCount: number;
  /** The first `MAX_LISTED_DIFFERENCES`. */
  readonly differences: { readonly kind: DifferenceKind; readonly offset: number }[];
  readonly uncompared: UncomparedRange[];
}

/** Why a comparison without differences cannot rule out a missed tombstone or marker. */
export type Inconclusive = 'not-on-source' | 'overwritten-on-source' | 'transaction-compacted';

type Side = 'source' | 'destination';

/** For each side, the last offset that it has of a transaction, and the last that it lacks. */
interface Transaction {
  readonly has: Partial<Record<Side, number>>;
  readonly lacks: Partial<Record<Side, number>>;
  /** Whether its first records may belong to an earlier transaction, of which the source has nothing left. */
  mayBeMerged?: boolean;
}

const SIDES = ['source', 'destination'] as const;
const ABSENCE = { source: 'extra', destination: 'missing' } as const;
const MAX_LISTED_DIFFERENCES = 10;
/** A scan is not a snapshot, so a key differs only if it does in each of these scans. */
const MAX_KEY_SCANS = 3;
/** How often a scan follows a high watermark that has advanced meanwhile. */
const MAX_SCAN_EXTENSIONS = 8;

export function emptyResult(): ComparisonResult {
  return { identicalCount: 0, oneSidedCount: 0, differenceCount: 0, differences: [], uncompared: [] };
}

/** Updates `result` as it proceeds, so that the findings survive a failed read. */
export function compareLogs(comparison: Comparison, result: ComparisonResult): Promise<Inconclusive | null> {
  return new LogComparer(comparison, result).run();
}

class LogComparer {
  readonly #logs: Comparison;
  readonly #result: ComparisonResult;
  readonly #copiedEndOffset: number;
  readonly #endOffset: number;
  /** The keys with a record on only one side. */
  readonly #keys = new Set<KeyId>();
  /** The open transactions of a compacted topic, by the source's producer ID. */
  readonly #transactions = new Map<number, Transaction>();
  #mayHaveMissedAbort = false;
  #mayHaveMissedTombstone = false;

  constructor(logs: Comparison, result: ComparisonResult) {
    this.#logs = logs;
    this.#result = result;
    this.#copiedEndOffset = logs.sealOffset ?? logs.destination.highWatermark;
    this.#endOffset = Math.min(this.#copiedEndOffset, ...SIDES.map((side) => logs[side].highWatermark));
  }

  async run(): Promise<Inconclusive | null> {
    const { source, destination } = this.#logs;
    const startOffset = Math.min(
      this.#endOffset,
      Math.max(source.logStartOffset, destination.logStartOffset),
    );
    this.#skip('not-on-source', destination.logStartOffset, startOffset);
    await this.#checkDeleted({ startOffset: source.logStartOffset, endOffset: startOffset });
    const originals = this.#cursor('source', startOffset, this.#endOffset);
    const copies = this.#cursor('destination', startOffset, this.#endOffset);
    copies.onContradiction = (offset) => this.#report('visibility', offset);
    await this.#merge(originals, copies);
    for (const range of originals.missing) this.#skipMissing(range);
    for (const range of copies.missing) await this.#checkDeleted(range);
    await this.#checkKeys();
    await this.#checkOpenTransactions('source', originals);
    await this.#checkOpenTransactions('destination', copies);
    const { unstable } = destination;
    if (unstable !== undefined && (await this.#isStuck(unstable)))
      this.#report('last-stable-offset', unstable.startOffset);
    for (const side of SIDES) {
      const { highWatermark } = this.#logs[side];
      if (highWatermark < this.#copiedEndOffset) this.#report(ABSENCE[side], highWatermark);
    }
    const reason = this.#logs.sealOffset === null ? 'not-copied-yet' : 'after-cutover';
    this.#skip(reason, this.#copiedEndOffset, source.highWatermark);
    // The source's next marker may belong to a later transaction than the records that it has removed.
    const isOpen = [...this.#transactions.values()].some(({ lacks }) => lacks.source !== undefined);
    if (this.#result.uncompared.some((range) => range.reason === 'not-on-source')) return 'not-on-source';
    if (this.#mayHaveMissedTombstone) return 'overwritten-on-source';
    return isOpen || this.#mayHaveMissedAbort ? 'transaction-compacted' : null;
  }

  async #merge(originals: LogCursor, copies: LogCursor): Promise<void> {
    let original = await originals.next();
    let copy = await copies.next();
    for (;;) {
      if (original !== null && original.offset === copy?.offset) {
        this.#checkGap('destination', copy, copies);
        this.#compare(original, copy);
        original = await originals.next();
        copy = await copies.next();
      } else if (original !== null && original.offset < (copy?.offset ?? Infinity)) {
        this.#checkGap('source', original, copies);
        await this.#checkAbsent(original, 'destination', copies);
        original = await originals.next();
      } else if (copy !== null) {
        this.#checkGap('destination', copy, copies);
        await this.#checkAbsent(copy, 'source', originals);
        copy = await copies.next();
      } else return;
    }
  }

  /** If the keys were overwritten later, a missed abort marker looks like any other compacted batch. */
  #checkGap(side: Side, entry: LogEntry, { gapOffset }: LogCursor): void {
    const transaction = this.#transactions.get(this.#producerId(side, entry) ?? -1);
    if (transaction === undefined) return;
    const { has, lacks } = transaction;
    transaction.mayBeMerged ||= has.source === undefined && gapOffset > (lacks.source ?? Infinity);
    this.#mayHaveMissedAbort ||= transaction.mayBeMerged && entry.type === 'COMMIT';
  }

  #compare(original: LogEntry, copy: LogEntry): void {
    const producerId = this.#producerId('destination', copy);
    const isSameProducer = producerId === this.#producerId('source', original);
    const kind = differenceOf(original, copy) ?? (isSameProducer ? null : 'transaction');
    if (kind === null) this.#result.identicalCount++;
    else this.#report(kind, copy.offset);
    if (producerId === null || !this.#logs.isCompacted) return;
    if (copy.type !== 'DATA') this.#transactions.delete(producerId);
    else for (const side of SIDES) this.#transaction(producerId).has[side] = copy.offset;
  }

  /** Handles an entry that `side`, which `cursor` reads, does not have. */
  async #checkAbsent(entry: LogEntry, side: Side, cursor: LogCursor): Promise<void> {
    const { offset, key, type } = entry;
    const other = side === 'source' ? 'destination' : 'source';
    const producerId = this.#producerId(other, entry);
    const lastOffset = producerId === null ? undefined : this.#transactions.get(producerId)?.has[side];
    if (producerId !== null && type !== 'DATA') this.#transactions.delete(producerId);
    if (contains(cursor.missing, offset)) return;
    if (!this.#logs.isCompacted) return this.#report(ABSENCE[side], offset);
    this.#result.oneSidedCount++;
    if (type !== 'DATA') {
      // The cleaner removes a marker only after all records of its transaction.
      if (lastOffset !== undefined && (await this.#cursor(side, lastOffset, lastOffset + 1).next()) !== null)
        this.#report('outcome', offset);
      return;
    }
    if (producerId !== null) {
      const transaction = this.#transaction(producerId);
      transaction.has[other] = offset;
      transaction.lacks[side] = offset;
    }
    // The cleaner discards records without a key.
    if (key !== null) this.#keys.add(keyId(key));
    if (this.#keys.size >= this.#logs.maxKeys) await this.#checkKeys();
  }

  /** The source is read again, because the destination may just have followed its log start offset. */
  async #checkDeleted({ startOffset, endOffset }: OffsetRange): Promise<void> {
    const kept = this.#logs.hasLocalRetention
      ? null
      : await this.#cursor('source', startOffset, endOffset).next();
    if (kept !== null) this.#report('missing', kept.offset);
    this.#skip('deleted-on-destination', startOffset, endOffset);
  }

  async #checkKeys(): Promise<void> {
    for (let scan = 1; this.#keys.size > 0; scan++) {
      // Most keys are superseded within the compared range, so the first scan reads no further.
      const extensions = scan === 1 ? 0 : MAX_SCAN_EXTENSIONS;
      const source = await this.#scanKeys('source', extensions);
      const destination = await this.#scanKeys('destination', extensions);
      for (const key of this.#keys) {
        const difference = KeyStates.compare(key, source, destination);
        if (difference !== null && scan < MAX_KEY_SCANS) continue;
        this.#keys.delete(key);
        this.#mayHaveMissedTombstone ||= KeyStates.mayBeDeleted(key, source, destination);
        if (difference !== null) this.#report(difference.kind, difference.offset);
      }
    }
  }

  async #scanKeys(side: Side, extensions: number): Promise<KeyStates> {
    const states = new KeyStates(this.#keys, this.#endOffset);
    let [startOffset, endOffset] = [0, this.#endOffset];
    for (let i = 0; i <= extensions && startOffset < endOffset; i++) {
      const cursor = this.#cursor(side, startOffset, endOffset);
      await states.scan(cursor);
      [startOffset, endOffset] = [endOffset, cursor.highWatermark];
    }
    return states;
  }

  /** The cleaner does not touch an open transaction, so a side that lacks its records must have ended it. */
  async #checkOpenTransactions(side: Side, { highWatermark }: LogCursor): Promise<void> {
    const lacked = new Map<number | null, number>();
    for (const [producerId, { lacks }] of this.#transactions)
      if (lacks[side] !== undefined) lacked.set(producerId, lacks[side]);
    const cursor = this.#cursor(side, this.#endOffset, highWatermark);
    while (lacked.size > 0) {
      const entry = await cursor.next();
      if (entry === null) break;
      if (entry.type !== 'DATA') lacked.delete(this.#producerId(side, entry));
    }
    for (const offset of lacked.values()) this.#report(ABSENCE[side], offset);
  }

  /** Whether the destination's last stable offset waits for a marker that will never be copied. */
  async #isStuck({ startOffset, endOffset }: OffsetRange): Promise<boolean> {
    const { source, destination, isWritable } = this.#logs;
    if (startOffset >= Math.min(endOffset, this.#copiedEndOffset)) return false;
    if (isWritable) return true;
    const copies = this.#cursor('destination', startOffset, endOffset);
    const first = await copies.next();
    // Retention or compaction may have removed the first record, which identifies the producer.
    const isKnown =
      first?.offset === startOffset && (startOffset === 0 || startOffset > destination.logStartOffset);
    const holder = isKnown ? this.#producerId('destination', first) : undefined;
    const ended = new Set<number | null>();
    for (let entry = first; entry !== null; entry = await copies.next())
      if (entry.type !== 'DATA') ended.add(this.#producerId('destination', entry));
    if (holder === null || (holder !== undefined && ended.has(holder))) return true;
    // The transaction may be open on the source too.
    if ((source.unstable?.startOffset ?? 0) <= Math.max(startOffset, source.logStartOffset)) return false;
    const uncopied = this.#cursor('source', endOffset, source.highWatermark);
    for (let entry = await uncopied.next(); entry !== null; entry = await uncopied.next()) {
      const producerId = this.#producerId('source', entry);
      if (entry.type !== 'DATA' && producerId === (holder ?? producerId) && !ended.has(producerId))
        return false;
    }
    // Skipping expired records aborts the open transactions.
    return uncopied.missing.length === 0;
  }

  /** Returns the source's ID of the entry's transactional producer, modulo 2^52, if it can be known. */
  #producerId(side: Side, { offset, producerId }: LogEntry): number | null {
    if (producerId === null || offset < this.#logs.adoptedOffset) return null;
    return side === 'source'
      ? producerId % FIRST_IMPORTED_PRODUCER_ID
      : this.#logs.sourceProducerId(producerId);
  }

  #transaction(producerId: number): Transaction {
    const transaction = this.#transactions.get(producerId) ?? { has: {}, lacks: {} };
    this.#transactions.set(producerId, transaction);
    return transaction;
  }

  #cursor(side: Side, startOffset: number, endOffset: number): LogCursor {
    const { logStartOffset, read } = this.#logs[side];
    const reader: LogReader = async (offset) =>
      offset < logStartOffset ? { missingEndOffset: logStartOffset } : await read(offset);
    return new LogCursor(reader, this.#logs.compute, { startOffset, endOffset });
  }

  #report(kind: DifferenceKind, offset: number): void {
    const { differences } = this.#result;
    if (differences.some((listed) => listed.offset === offset)) return;
    if (this.#result.differenceCount++ < MAX_LISTED_DIFFERENCES) differences.push({ kind, offset });
  }

  #skipMissing({ startOffset, endOffset }: OffsetRange): void {
    const isSkipped = this.#logs.skipped.some(
      (range) => range.startOffset <= startOffset && endOffset <= range.endOffset,
    );
    this.#skip(isSkipped ? 'skipped' : 'not-on-source', startOffset, endOffset);
  }

  #skip(reason: UncomparedRange['reason'], startOffset: number, endOffset: number): void {
    if (startOffset < endOffset) this.#result.uncompared.push({ reason, startOffset, endOffset });
  }
}

function differenceOf(a: LogEntry, b: LogEntry): DifferenceKind | null {
  if (a.type !== b.type) return a.type === 'DATA' || b.type === 'DATA' ? 'marker' : 'outcome';
  if ((a.producerId === null) !== (b.producerId === null)) return 'transaction';
  if (!areEqual(a.key, b.key)) return 'key';
  if (!areEqual(a.value, b.value)) return a.type === 'DATA' ? 'value' : 'marker';
  if (!areEqual(a.headers, b.headers)) return 'headers';
  if (a.isLogAppendTime !== b.isLogAppendTime) return 'timestamp-type';
  return a.timestamp === b.timestamp || BigInt(a.timestamp) === BigInt(b.timestamp) ? null : 'timestamp';
}

function areEqual(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}
