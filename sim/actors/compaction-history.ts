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

export type FoundRecord = Omit<WrittenRecord, 'producerId'>;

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
  /** Records at or above this offset have never been eligible for compaction. */
  readonly replicatedOffset: number;
}

/**
 * Reference model of a compacted log. Holds every record ever written, for comparison with the log's
 * contents.
 */
export class CompactionHistory {
  #written: WrittenRecord[] = [];
  #bases: number[] = [];
  #transactions: Transaction[] = [];

  /** Records an appended batch. Must be called in offset order. */
  write(baseOffset: number, records: readonly WrittenRecord[], transactional: boolean): void {
    this.#bases.push(baseOffset);
    this.#written.push(...records);
    const producerId = records[0]?.producerId ?? -1;
    if (!transactional || this.openTransaction(producerId) !== null) return;
    this.#transactions.push({
      producerId,
      firstOffset: baseOffset,
      endOffset: Number.POSITIVE_INFINITY,
      aborted: false,
    });
  }

  /**
   * Returns `producerId` if it has an open transaction or, without an argument, any producer that has one.
   * Returns null otherwise.
   */
  openTransaction(producerId?: number): number | null {
    const open = this.#transactions.find(
      (one) =>
        one.endOffset === Number.POSITIVE_INFINITY && (producerId ?? one.producerId) === one.producerId,
    );
    return open?.producerId ?? null;
  }

  /** Ends the open transaction of `producerId` with a marker at `offset`. */
  end(producerId: number, offset: number, aborted: boolean): void {
    this.#bases.push(offset);
    for (const one of this.#transactions) {
      if (one.producerId !== producerId || one.endOffset !== Number.POSITIVE_INFINITY) continue;
      one.endOffset = offset;
      one.aborted = aborted;
    }
  }

  /** Returns the batch base offsets at or above `offset`. */
  basesFrom(offset: number): number[] {
    return this.#bases.filter((base) => base >= offset);
  }

  /** Discards everything at or above `endOffset` and reopens the transactions whose markers are discarded. */
  cut(endOffset: number): void {
    this.#written = this.#written.filter(({ offset }) => offset < endOffset);
    this.#bases = this.#bases.filter((base) => base < endOffset);
    this.#transactions = this.#transactions.filter(({ firstOffset }) => firstOffset < endOffset);
    for (const one of this.#transactions) {
      if (one.endOffset < endOffset) continue;
      one.endOffset = Number.POSITIVE_INFINITY;
      one.aborted = false;
    }
  }

  /**
   * Compares the records read from the log, in offset order, with the history.
   * @throws Violation
   */
  check(records: readonly FoundRecord[], bounds: LogBounds): void {
    const found = new Set<number>();
    const written = new Map(this.#written.map((one) => [one.offset, one]));
    for (const record of records) {
      const origin = written.get(record.offset);
      if (origin === undefined || !isSame(record, origin))
        throw new Violation(
          'every record read matches the record written at its offset',
          describe(record, origin),
        );
      found.add(record.offset);
    }
    this.#checkLast(found, bounds);
    this.#checkDirty(found, bounds);
    this.#checkClean(found, bounds);
  }

  /** Returns the latest non-aborted record of each key below `endOffset`. */
  #lastBelow(endOffset: number): Map<string, WrittenRecord> {
    const last = new Map<string, WrittenRecord>();
    for (const one of this.#written)
      if (one.offset < endOffset && !this.#isAborted(one)) last.set(one.key, one);
    return last;
  }

  #checkLast(found: ReadonlySet<number>, { logStartOffset, logEndOffset }: LogBounds): void {
    for (const [key, one] of this.#lastBelow(logEndOffset)) {
      if (one.offset < logStartOffset || found.has(one.offset)) continue;
      if (one.value !== null)
        throw new Violation(
          'compaction retains the latest value of each key',
          `${key} at offset ${one.offset} is missing`,
        );
      const older = this.#written.find(
        (other) => other.key === key && found.has(other.offset) && !this.#isAborted(other),
      );
      if (older !== undefined)
        throw new Violation(
          'a deleted key does not reappear',
          `${key} is present at offset ${older.offset}, but was deleted at offset ${one.offset}`,
        );
    }
  }

  #checkDirty(found: ReadonlySet<number>, { logStartOffset, replicatedOffset }: LogBounds): void {
    for (const { offset, key } of this.#written) {
      if (offset >= Math.max(replicatedOffset, logStartOffset) && !found.has(offset))
        throw new Violation(
          'records above the high watermark are not compacted',
          `${key} at offset ${offset} is missing`,
        );
    }
  }

  #checkClean(found: ReadonlySet<number>, { cleanedOffset, deletedOffset }: LogBounds): void {
    const last = this.#lastBelow(cleanedOffset);
    for (const one of this.#written) {
      if (one.offset >= cleanedOffset || one.offset < deletedOffset) continue;
      if (!found.has(one.offset) || last.get(one.key) === one) continue;
      throw new Violation(
        'the clean section has at most one record per key',
        `obsolete record ${one.key} at offset ${one.offset} remains below the cleaned offset ` +
          `${cleanedOffset}`,
      );
    }
  }

  #isAborted({ producerId, offset }: WrittenRecord): boolean {
    return this.#transactions.some(
      (one) =>
        one.aborted && one.producerId === producerId && one.firstOffset <= offset && offset < one.endOffset,
    );
  }
}

function isSame(record: FoundRecord, origin: WrittenRecord): boolean {
  return (
    record.key === origin.key && record.value === origin.value && record.timestampMs === origin.timestampMs
  );
}

function describe(record: FoundRecord, origin: WrittenRecord | undefined): string {
  return `offset ${record.offset} contains ${JSON.stringify(record)}, expected ${JSON.stringify(origin ?? null)}`;
}
