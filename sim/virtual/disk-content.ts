import { assert } from '../../src/base/assert.ts';
import type { Random } from '../../src/base/random.ts';

/** An unflushed change to a file, with the data needed to undo it. */
interface Change {
  /** The affected range `[position, end)`: the bytes written, or those removed or added by a truncation. */
  readonly position: number;
  readonly end: number;
  /**
   * Previous contents of the range, up to the old file size. The remainder is implicitly zero. Null if the
   * whole range is beyond the old size.
   */
  readonly previousBytes: Buffer | null;
  readonly sizeBefore: number;
  readonly sizeAfter: number;
  readonly atMs: number;
}

const NO_BYTES = Buffer.alloc(0);
const SECTOR_BYTES = 512;
const PAGE_BYTES = 4096;

/**
 * A file's contents as seen through the page cache, plus an undo log of unflushed changes. A power loss
 * undoes an arbitrary subset of the changes at sector or page granularity.
 */
export class FileContent {
  #bytes = NO_BYTES;
  #size = 0;
  #changes: Change[] = [];
  /** Sequence number of `#changes[0]`. */
  #firstSequence = 0;

  get sizeBytes(): number {
    return this.#size;
  }

  /** Whether there are changes that a power loss could undo. */
  get unsynced(): boolean {
    return this.#changes.length > 0;
  }

  /** Returns the number of bytes copied. */
  read(position: number, target: Buffer, targetStart: number, lengthBytes: number): number {
    const end = Math.min(this.#size, position + lengthBytes);
    if (end <= position) return 0;
    return this.#bytes.copy(target, targetStart, position, end);
  }

  /** Overwrites existing bytes and extends the file as needed. */
  write(position: number, data: Buffer, atMs: number): void {
    if (data.length === 0) return;
    assert(position <= this.#size, 'a write must not leave a hole');
    const end = position + data.length;
    const sizeAfter = Math.max(this.#size, end);
    this.#recordChange(position, end, sizeAfter, atMs);
    this.#reserve(end);
    data.copy(this.#bytes, position);
    this.#size = sizeAfter;
  }

  /** Shrinks the file, or extends it with zeros. */
  truncate(sizeBytes: number, atMs: number): void {
    if (sizeBytes === this.#size) return;
    this.#recordChange(Math.min(sizeBytes, this.#size), Math.max(sizeBytes, this.#size), sizeBytes, atMs);
    this.#setSize(sizeBytes);
  }

  /** Called when a flush starts. Pass the returned mark to `completeFlush`. */
  flushMark(): number {
    return this.#firstSequence + this.#changes.length;
  }

  /** Marks the changes made before `mark` as durable. */
  completeFlush(mark: number): void {
    const covered = mark - this.#firstSequence;
    if (covered <= 0) return;
    this.#changes.splice(0, covered);
    this.#firstSequence = mark;
  }

  /** Simulates kernel writeback: changes made before `timeMs` become durable without a flush. */
  writeBack(timeMs: number): void {
    let covered = 0;
    while (covered < this.#changes.length && (this.#changes[covered] as Change).atMs < timeMs) covered++;
    if (covered > 0) this.completeFlush(this.#firstSequence + covered);
  }

  /** Simulates a power loss by undoing a random subset of the unflushed changes. */
  crash(random: Random): void {
    const count = this.#changes.length;
    if (count === 0) return;
    const granuleBytes = random.chance(0.5) ? SECTOR_BYTES : PAGE_BYTES;
    // Out of 8 cases: lose everything (1), tear a write (4), reorder writes (2) or lose nothing (1).
    const roll = random.below(8);
    if (roll === 0) this.#undoTo(0);
    else if (roll <= 4) this.#tearWrite(random, random.below(count), granuleBytes);
    else if (roll <= 6) this.#reorderWrites(random, granuleBytes);
    this.#firstSequence += count;
    this.#changes = [];
  }

  /**
   * Simulates a torn write. Earlier changes survive, later ones are lost, and change `tornIndex` survives up
   * to a random boundary.
   */
  #tearWrite(random: Random, tornIndex: number, granuleBytes: number): void {
    const change = this.#changes[tornIndex] as Change;
    // A truncation that shrinks the file cannot be torn, so it is lost entirely.
    if (change.sizeAfter < change.sizeBefore) return this.#undoTo(tornIndex);
    const granules = [
      Math.floor(change.position / granuleBytes),
      Math.ceil(change.end / granuleBytes),
    ] as const;
    const boundary = granuleBytes * random.between(...granules);
    const keptEnd = Math.min(Math.max(boundary, change.position), change.end);
    this.#undoTo(tornIndex + 1);
    const kept = Buffer.from(this.#bytes.subarray(change.position, keptEnd));
    this.#undoTo(tornIndex);
    this.#setSize(Math.max(this.#size, keptEnd));
    kept.copy(this.#bytes, change.position);
  }

  /**
   * Simulates reordered writes. Each sector or page, and the file size, reverts to an independently chosen
   * version.
   */
  #reorderWrites(random: Random, granuleBytes: number): void {
    const versions = new Map<number, number>();
    const versionOf = (granule: number): number => {
      let version = versions.get(granule);
      if (version === undefined) versions.set(granule, (version = random.between(0, this.#changes.length)));
      return version;
    };
    const sizes = [
      (this.#changes[0] as Change).sizeBefore,
      ...this.#changes.map((change) => change.sizeAfter),
    ];
    for (let i = this.#changes.length - 1; i >= 0; i--) {
      const change = this.#changes[i] as Change;
      for (let position = change.position; position < change.end;) {
        const granule = Math.floor(position / granuleBytes);
        const end = Math.min(change.end, (granule + 1) * granuleBytes);
        if (versionOf(granule) <= i) this.#restore(change, position, end);
        position = end;
      }
    }
    this.#setSize(random.pick(sizes));
  }

  /** Undoes all but the first `version` changes. */
  #undoTo(version: number): void {
    const restoredSize =
      version === this.#changes.length ? this.#size : (this.#changes[version] as Change).sizeBefore;
    for (let i = this.#changes.length - 1; i >= version; i--) {
      const change = this.#changes[i] as Change;
      this.#restore(change, change.position, change.end);
    }
    this.#changes.length = version;
    this.#setSize(restoredSize);
  }

  /** Restores the contents that `[start, end)` had before the change. */
  #restore(change: Change, start: number, end: number): void {
    this.#reserve(end);
    const previousBytes = change.previousBytes ?? NO_BYTES;
    const savedEnd = Math.min(Math.max(change.position + previousBytes.length, start), end);
    if (savedEnd > start)
      previousBytes.copy(this.#bytes, start, start - change.position, savedEnd - change.position);
    this.#bytes.fill(0, savedEnd, end);
  }

  #recordChange(position: number, end: number, sizeAfter: number, atMs: number): void {
    const overlap = Math.min(this.#size, end);
    const previousBytes = overlap > position ? Buffer.from(this.#bytes.subarray(position, overlap)) : null;
    this.#changes.push({ position, end, previousBytes, sizeBefore: this.#size, sizeAfter, atMs });
  }

  /** Resizes the file. Bytes past the file size are kept zeroed, so a file that grows reads as zeros. */
  #setSize(sizeBytes: number): void {
    this.#reserve(sizeBytes);
    this.#bytes.fill(0, sizeBytes);
    this.#size = sizeBytes;
  }

  #reserve(sizeBytes: number): void {
    if (sizeBytes <= this.#bytes.length) return;
    const grown = Buffer.alloc(Math.max(sizeBytes, this.#bytes.length * 2, 256));
    this.#bytes.copy(grown);
    this.#bytes = grown;
  }
}
