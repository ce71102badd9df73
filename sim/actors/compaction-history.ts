import { Violation } from '../checkers/checker.ts';

export interface WrittenRecord {
  readonly offset: number;
  readonly key: string;
  /** Null for a tombstone. */
  readonly value: string | null;
  readonly timestampMs: number;
  /** Producer ID of a transactional record; -1 otherwise. */
  readonly producerId: number;
}

export type ReadRecord = Omit<WrittenRecord, 'producerId'>;

interface Transaction {
  readonly producerId: number;
  readonly firstOffset: number;
  /** Offset of the transaction marker; infinite while the transaction is open. */
  endOffset: number;
  aborted: boolean;
}

/** The log's offsets at the time it was read. */
export interface LogBounds {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Records below this offset have been compacted. */
  readonly cleanedOffset: number;
  /**
   * Records below this offset were deleted. A crash may restore them, in which case they are not recompacted.
   */
  readonly deletedOffset: number;
  /** The highest high watermark so far. Records at or above it have never been eligible for compaction. */
  readonly replicatedOffset: number;
}

/**
 * Reference model of a compacted log. Holds every record ever written, for comparison with the log's
 * contents.
 */
export class CompactionHistory {
  #written: WrittenRecord[] = [];
  #baseOffsets: number[] = [];
  #transactions: Transaction[] = [];

  /** Records an appended batch. Must be called in offset order. */
  recordBatch(baseOffset: number, records: readonly WrittenRecord[], transactional: boolean): void {
    this.#baseOffsets.push(baseOffset);
    this.#written.push(...records);
    const producerId = records[0]?.producerId ?? -1;
    if (!transactional || this.findOpenTransaction(producerId) !== null) return;
    this.#transactions.push({
      producerId,
      firstOffset: baseOffset,
      endOffset: Number.POSITIVE_INFINITY,
      aborted: false,
    });
  }

  /**
   * Returns the ID of a producer that has an open transaction, or null if there is none. If `producerId` is
   * given, only that producer is considered.
   */
  findOpenTransaction(producerId?: number): number | null {
    const open = this.#transactions.find(
      (transaction) =>
        transaction.endOffset === Number.POSITIVE_INFINITY &&
        (producerId ?? transaction.producerId) === transaction.producerId,
    );
    return open?.producerId ?? null;
  }

  /** Ends the open transaction of `producerId` with a marker at `offset`. */
  endTransaction(producerId: number, offset: number, aborted: boolean): void {
    this.#baseOffsets.push(offset);
    for (const transaction of this.#transactions) {
      if (transaction.producerId !== producerId || transaction.endOffset !== Number.POSITIVE_INFINITY)
        continue;
      transaction.endOffset = offset;
      transaction.aborted = aborted;
    }
  }

  /** Returns the batch base offsets at or above `offset`. */
  baseOffsetsFrom(offset: number): number[] {
    return this.#baseOffsets.filter((base) => base >= offset);
  }

  /** Discards everything at or above `endOffset` and reopens the transactions whose markers are discarded. */
  truncateTo(endOffset: number): void {
    this.#written = this.#written.filter(({ offset }) => offset < endOffset);
    this.#baseOffsets = this.#baseOffsets.filter((base) => base < endOffset);
    this.#transactions = this.#transactions.filter(({ firstOffset }) => firstOffset < endOffset);
    for (const transaction of this.#transactions) {
      if (transaction.endOffset < endOffset) continue;
      transaction.endOffset = Number.POSITIVE_INFINITY;
      transaction.aborted = false;
    }
  }

  /**
   * Compares the records read from the log, in offset order, with the history.
   * @throws Violation if a record differs from the one written, is missing without being superseded, or
   * should have been compacted away.
   */
  check(records: readonly ReadRecord[], bounds: LogBounds): void {
    const presentOffsets = new Set<number>();
    const written = new Map(this.#written.map((record) => [record.offset, record]));
    for (const record of records) {
      const expected = written.get(record.offset);
      if (expected === undefined || !isSameRecord(record, expected))
        throw new Violation(
          'every record read matches the record written at its offset',
          describeMismatch(record, expected),
        );
      presentOffsets.add(record.offset);
    }
    this.#checkLatestValues(presentOffsets, bounds);
    this.#checkUnreplicated(presentOffsets, bounds);
    this.#checkCleanSection(presentOffsets, bounds);
  }

  /** Returns the latest non-aborted record of each key below `endOffset`. */
  #latestByKey(endOffset: number): Map<string, WrittenRecord> {
    const latest = new Map<string, WrittenRecord>();
    for (const record of this.#written)
      if (record.offset < endOffset && !this.#isAborted(record)) latest.set(record.key, record);
    return latest;
  }

  #checkLatestValues(presentOffsets: ReadonlySet<number>, { logStartOffset, logEndOffset }: LogBounds): void {
    for (const [key, record] of this.#latestByKey(logEndOffset)) {
      if (record.offset < logStartOffset || presentOffsets.has(record.offset)) continue;
      if (record.value !== null)
        throw new Violation(
          'compaction retains the latest value of each key',
          `${key} at offset ${record.offset} is missing`,
        );
      // The cleaner may remove a tombstone, but only after all older values of its key.
      const older = this.#written.find(
        (other) => other.key === key && presentOffsets.has(other.offset) && !this.#isAborted(other),
      );
      if (older !== undefined)
        throw new Violation(
          'a deleted key does not reappear',
          `${key} is present at offset ${older.offset}, but was deleted at offset ${record.offset}`,
        );
    }
  }

  #checkUnreplicated(
    presentOffsets: ReadonlySet<number>,
    { logStartOffset, replicatedOffset }: LogBounds,
  ): void {
    for (const { offset, key } of this.#written) {
      if (offset >= Math.max(replicatedOffset, logStartOffset) && !presentOffsets.has(offset))
        throw new Violation(
          'records above the high watermark are not compacted',
          `${key} at offset ${offset} is missing`,
        );
    }
  }

  #checkCleanSection(presentOffsets: ReadonlySet<number>, { cleanedOffset, deletedOffset }: LogBounds): void {
    const latest = this.#latestByKey(cleanedOffset);
    for (const record of this.#written) {
      if (record.offset >= cleanedOffset || record.offset < deletedOffset) continue;
      if (!presentOffsets.has(record.offset) || latest.get(record.key) === record) continue;
      throw new Violation(
        'the clean section has at most one record per key',
        `obsolete record ${record.key} at offset ${record.offset} remains below the cleaned offset ` +
          `${cleanedOffset}`,
      );
    }
  }

  #isAborted({ producerId, offset }: WrittenRecord): boolean {
    return this.#transactions.some(
      (transaction) =>
        transaction.aborted &&
        transaction.producerId === producerId &&
        transaction.firstOffset <= offset &&
        offset < transaction.endOffset,
    );
  }
}

function isSameRecord(record: ReadRecord, expected: WrittenRecord): boolean {
  return (
    record.key === expected.key &&
    record.value === expected.value &&
    record.timestampMs === expected.timestampMs
  );
}

function describeMismatch(record: ReadRecord, expected: WrittenRecord | undefined): string {
  return `offset ${record.offset} contains ${JSON.stringify(record)}, expected ${JSON.stringify(expected ?? null)}`;
}
