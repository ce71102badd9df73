import { assert } from '../base/assert.ts';

/** Identifies a snapshot by its exclusive end offset and the epoch of the record at `endOffset - 1`. */
export interface SnapshotId {
  readonly endOffset: number;
  readonly epoch: number;
}

/** A complete snapshot on disk. */
export interface SnapshotInfo {
  readonly id: SnapshotId;
  readonly sizeBytes: number;
}

/** The largest epoch less than or equal to a requested epoch, and its end offset. */
export interface EpochEndOffset {
  readonly epoch: number;
  readonly endOffset: number;
}

/** The contents of the log at startup, all of which are durable. */
export interface LogSummary {
  readonly startOffset: number;
  readonly endOffset: number;
  /** First offset of each epoch, ascending. */
  readonly epochs: readonly { readonly epoch: number; readonly startOffset: number }[];
  /** Complete snapshots, in any order. */
  readonly snapshots: readonly SnapshotInfo[];
}

/**
 * The result of validating a fetch offset and epoch: the replica can fetch, has diverged, or needs a
 * snapshot.
 */
export type FetchValidation =
  | { readonly kind: 'valid' }
  | { readonly kind: 'diverging'; readonly end: EpochEndOffset }
  | { readonly kind: 'snapshot'; readonly id: SnapshotId };

/** Snapshots are ordered by epoch, then offset. */
export function compareSnapshots(a: SnapshotId, b: SnapshotId): number {
  return a.epoch - b.epoch || a.endOffset - b.endOffset;
}

/**
 * Whether a log contains everything in the snapshot. `lastEpoch` is the epoch of the log's last record, or
 * null if it is empty. A longer log that ends in an earlier epoch does not qualify, because its tail has
 * diverged.
 */
export function reachesSnapshot(endOffset: number, lastEpoch: number | null, id: SnapshotId): boolean {
  if (lastEpoch === null || lastEpoch === id.epoch) return id.endOffset <= endOffset;
  return id.epoch < lastEpoch;
}

/**
 * The bootstrap snapshot is written by formatting and holds only the initial voters. It is never sent to
 * other nodes and covers no log records.
 */
export function isBootstrapSnapshot(id: SnapshotId): boolean {
  return id.endOffset === 0 && id.epoch === 0;
}

/**
 * The machine's view of the metadata log, in offsets and epochs only. It reflects the log as it will be once
 * all emitted effects have been executed; `flushedOffset` tracks how much is known to be durable.
 *
 * Invariants: `startOffset <= flushedOffset <= endOffset`, epochs increase with offsets, and the log either
 * starts at 0 or is preceded by a snapshot.
 */
export class LogState {
  startOffset: number;
  endOffset: number;
  /** All records below this offset are durable. */
  flushedOffset: number;
  /**
   * Incremented on every truncation or reset, to invalidate flushes and requests that were already in flight.
   */
  generation = 0;
  #epochs: { readonly epoch: number; readonly startOffset: number }[];
  #snapshots: SnapshotInfo[];

  constructor(summary: LogSummary) {
    this.startOffset = summary.startOffset;
    this.endOffset = summary.endOffset;
    this.flushedOffset = summary.endOffset;
    this.#epochs = summary.epochs.slice();
    this.#snapshots = summary.snapshots.toSorted((a, b) => compareSnapshots(a.id, b.id));
    const latest = this.latestSnapshot;
    // The node may have crashed after fetching a snapshot but before installing it.
    if (latest !== null && this.isBehind(latest)) this.#resetToSnapshot(latest);
    this.#addSnapshotEpoch();
    this.checkInvariants();
  }

  /** The epoch of the last record, falling back to that of the preceding snapshot, and then to 0. */
  get lastEpoch(): number {
    return this.#epochs.at(-1)?.epoch ?? 0;
  }

  get latestSnapshot(): SnapshotId | null {
    return this.#snapshots.at(-1)?.id ?? null;
  }

  get earliestSnapshot(): SnapshotId | null {
    return this.#snapshots[0]?.id ?? null;
  }

  /** Returns the size in bytes, or null if the snapshot does not exist. */
  snapshotSize(id: SnapshotId): number | null {
    return this.#snapshots.find((snapshot) => compareSnapshots(snapshot.id, id) === 0)?.sizeBytes ?? null;
  }

  /** Returns the largest epoch less than or equal to `epoch`, and its end offset. */
  endOffsetForEpoch(epoch: number): EpochEndOffset {
    const index = this.#epochs.findLastIndex((entry) => entry.epoch <= epoch);
    const entry = this.#epochs[index];
    if (entry === undefined) {
      // The epoch precedes the entire log.
      return { epoch: this.earliestSnapshot?.epoch ?? 0, endOffset: this.startOffset };
    }
    return { epoch: entry.epoch, endOffset: this.#epochs[index + 1]?.startOffset ?? this.endOffset };
  }

  /** `offset` must be in the log. */
  epochAt(offset: number): number {
    return this.#epochs.findLast((entry) => entry.startOffset <= offset)?.epoch ?? 0;
  }

  /**
   * Validates the log end of a replica, given as its fetch offset and last fetched epoch, against this log.
   */
  validateFetchOffset(fetchOffset: number, lastFetchedEpoch: number): FetchValidation {
    const latest = this.latestSnapshot;
    const earliest = this.earliestSnapshot;
    if (latest !== null && earliest !== null && !isBootstrapSnapshot(latest)) {
      // An empty replica catches up faster from a snapshot. In the other cases its log ends before this log
      // starts, or diverges in the part that only a snapshot covers.
      const needsSnapshot =
        fetchOffset === 0 ||
        fetchOffset < this.startOffset ||
        lastFetchedEpoch < earliest.epoch ||
        (fetchOffset === this.startOffset &&
          fetchOffset === earliest.endOffset &&
          lastFetchedEpoch !== earliest.epoch);
      if (needsSnapshot) return { kind: 'snapshot', id: latest };
    }
    const end = this.endOffsetForEpoch(lastFetchedEpoch);
    if (end.epoch !== lastFetchedEpoch || end.endOffset < fetchOffset) return { kind: 'diverging', end };
    return { kind: 'valid' };
  }

  /** Returns the offset that a follower must truncate to, given the leader's diverging epoch. */
  truncationOffset(leaderEnd: EpochEndOffset): number {
    const localEnd = this.endOffsetForEpoch(leaderEnd.epoch);
    const offset =
      localEnd.epoch === leaderEnd.epoch
        ? Math.min(localEnd.endOffset, leaderEnd.endOffset)
        : localEnd.endOffset;
    return Math.min(offset, this.endOffset);
  }

  /** Appends `count` records and returns their base offset. */
  append(epoch: number, count: number): number {
    assert(epoch >= this.lastEpoch, 'epochs in the log must not decrease');
    assert(count > 0, 'an append must contain at least one record');
    const baseOffset = this.endOffset;
    if (epoch > this.lastEpoch) this.#epochs.push({ epoch, startOffset: baseOffset });
    this.endOffset += count;
    return baseOffset;
  }

  /** Removes all records at or above `endOffset`. */
  truncate(endOffset: number): void {
    assert(
      endOffset <= this.endOffset && endOffset >= this.startOffset,
      'the truncation offset must be within the log',
    );
    this.endOffset = endOffset;
    this.flushedOffset = Math.min(this.flushedOffset, endOffset);
    this.#epochs = this.#epochs.filter(({ startOffset }) => startOffset < endOffset);
    this.#addSnapshotEpoch();
    this.generation++;
  }

  /** Whether the snapshot is ahead of this log, so that installing it would replace the log. */
  isBehind(id: SnapshotId): boolean {
    return !reachesSnapshot(this.endOffset, this.lastEpoch, id);
  }

  /** Replaces the entire log with a snapshot. */
  install(snapshot: SnapshotInfo): void {
    assert(this.isBehind(snapshot.id), 'a snapshot can be installed only if it is ahead of the log');
    this.addSnapshot(snapshot);
    this.#resetToSnapshot(snapshot.id);
  }

  /** Registers a snapshot that was written locally or fetched. */
  addSnapshot(snapshot: SnapshotInfo): void {
    this.#snapshots = this.#snapshots
      .filter(({ id }) => compareSnapshots(id, snapshot.id) !== 0)
      .concat(snapshot)
      .sort((a, b) => compareSnapshots(a.id, b.id));
  }

  /**
   * Advances the log start offset and drops older snapshots. Deleted records count as flushed, because a
   * snapshot contains them.
   */
  advanceStartOffset(startOffset: number): void {
    assert(
      startOffset >= this.startOffset && startOffset <= this.endOffset,
      'the log start offset must not decrease or exceed the end offset',
    );
    assert(
      this.#snapshots.some(({ id }) => id.endOffset >= startOffset),
      'deleted records must be covered by a snapshot',
    );
    this.startOffset = startOffset;
    this.flushedOffset = Math.max(this.flushedOffset, startOffset);
    this.#snapshots = this.#snapshots.filter(({ id }) => id.endOffset >= startOffset);
    const floor = this.#epochs.findLastIndex((entry) => entry.startOffset <= startOffset);
    this.#epochs = this.#epochs.slice(Math.max(floor, 0));
    this.#addSnapshotEpoch();
  }

  checkInvariants(): void {
    assert(
      this.startOffset <= this.flushedOffset,
      'the flushed offset must not be below the log start offset',
    );
    assert(this.flushedOffset <= this.endOffset, 'the flushed offset must not exceed the log end offset');
    assert(
      this.startOffset === 0 || this.#snapshots.some(({ id }) => id.endOffset >= this.startOffset),
      'a log with a nonzero start offset must be preceded by a snapshot',
    );
    for (const [i, entry] of this.#epochs.entries()) {
      const next = this.#epochs[i + 1];
      if (next === undefined) break;
      assert(
        entry.epoch < next.epoch && entry.startOffset <= next.startOffset,
        'epochs must increase with offsets',
      );
    }
  }

  #resetToSnapshot(id: SnapshotId): void {
    this.startOffset = id.endOffset;
    this.endOffset = id.endOffset;
    this.flushedOffset = id.endOffset;
    this.#epochs = [{ epoch: id.epoch, startOffset: id.endOffset }];
    this.#snapshots = this.#snapshots.filter((snapshot) => snapshot.id.endOffset >= id.endOffset);
    this.generation++;
  }

  /** Adds an entry for the epoch of the preceding snapshot, whose records may no longer be in the log. */
  #addSnapshotEpoch(): void {
    const preceding = this.#snapshots.find(({ id }) => id.endOffset === this.startOffset);
    if (preceding === undefined || this.startOffset === 0) return;
    const [first] = this.#epochs;
    if (first !== undefined && first.epoch <= preceding.id.epoch) return;
    this.#epochs.unshift({ epoch: preceding.id.epoch, startOffset: this.startOffset });
  }
}
