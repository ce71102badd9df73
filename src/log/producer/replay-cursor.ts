import type { Compute } from '../../io/compute.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import { findOffset } from '../read/offset-lookup.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { Segment } from '../segment/segment.ts';
import { isCorruptProducerBatch } from './corrupt-batches.ts';

/**
 * Moves a scanner over a segment that has not been validated, so that a replay sees ascending offsets within
 * the segment. A corrupt base offset is inferred from the previous batch.
 */
export class ReplayCursor {
  /** The current batch starts at or above this offset, even if it is corrupt. */
  offset: number;
  /**
   * A `rebased` batch is intact except for its base offset. The neighbors of a `bad-crc` batch confirm its
   * offsets and length. Nothing is known about a `corrupt` one.
   */
  status: 'ordered' | 'rebased' | 'bad-crc' | 'corrupt' = 'ordered';
  readonly #scanner: BatchScanner;
  readonly #compute: Compute;
  readonly #segment: Segment;
  readonly #endOffset: number;
  #nextOffset: number;
  #nextPosition = 0;

  constructor(source: { scanner: BatchScanner; compute: Compute }, segment: Segment, endOffset: number) {
    this.#scanner = source.scanner.over(segment.file, 0, segment.sizeBytes);
    this.#compute = source.compute;
    this.#segment = segment;
    this.#endOffset = endOffset;
    this.offset = segment.baseOffset;
    this.#nextOffset = segment.baseOffset;
  }

  /** The next batch starts at or above this offset. */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  get isIntact(): boolean {
    return this.status === 'ordered' || this.status === 'rebased';
  }

  /**
   * Skips to the batch that starts at `offset`, if there certainly is one. Call before `next`.
   * @throws DiskError
   */
  trySkipTo(offset: number): void {
    const scanner = this.#scanner;
    const segment = this.#segment;
    if (offset <= segment.baseOffset) return;
    const isFound =
      findOffset(segment, scanner, offset) &&
      scanner.baseOffset === offset &&
      scanner.lastOffset < this.#successorOffset();
    if (isFound) this.#nextOffset = offset;
    this.#nextPosition = isFound ? scanner.position : 0;
    scanner.over(segment.file, this.#nextPosition, segment.sizeBytes);
  }

  /**
   * Malformed bytes count as one corrupt batch, up to the next batch that a fetch can find.
   * @throws DiskError
   */
  next(): boolean {
    const scanner = this.#scanner;
    this.offset = this.#nextOffset;
    if (this.offset >= this.#endOffset) return false;
    const position = this.#nextPosition;
    if (position >= this.#segment.sizeBytes) return false;
    const hasHeader = scanner.next();
    this.status = hasHeader ? this.#check() : 'corrupt';
    this.#nextPosition = hasHeader ? scanner.endPosition : this.#segment.sizeBytes;
    if (this.status === 'rebased') scanner.overrideBaseOffset(this.offset);
    if (this.status === 'corrupt') this.#skipCorruptBytes(position);
    else this.#nextOffset = scanner.lastOffset + 1;
    return true;
  }

  /** A corrupt length may span batches that are still reachable through the offset index. */
  #skipCorruptBytes(position: number): void {
    const scanner = this.#scanner;
    const { file, sizeBytes, offsetIndex } = this.#segment;
    this.#nextOffset = this.#nextPosition < sizeBytes ? this.offset + 1 : this.#endOffset;
    for (let i = offsetIndex.firstFromPosition(position + 1); i >= 0 && i < offsetIndex.count; i++) {
      const candidate = offsetIndex.positionAt(i);
      if (candidate <= position || candidate >= this.#nextPosition) continue;
      scanner.over(file, candidate, sizeBytes);
      const isFound =
        scanner.next() && scanner.baseOffset >= this.offset && scanner.lastOffset <= offsetIndex.offsetAt(i);
      if (!isFound) continue;
      this.#nextPosition = candidate;
      this.#nextOffset = Math.min(scanner.baseOffset, this.#endOffset);
      break;
    }
    scanner.over(file, this.#nextPosition, sizeBytes);
  }

  #check(): ReplayCursor['status'] {
    const scanner = this.#scanner;
    const { baseOffset, lastOffset } = scanner;
    const successorOffset = this.#successorOffset();
    const isInRange = this.offset <= baseOffset && baseOffset <= lastOffset && lastOffset < this.#endOffset;
    if (scanner.magic !== CURRENT_MAGIC)
      return isInRange && scanner.isValid(this.#compute) ? 'ordered' : 'corrupt';
    if (isInRange && lastOffset + 1 === successorOffset)
      return isCorruptProducerBatch(scanner, this.#compute) ? 'bad-crc' : 'ordered';
    if (!scanner.isValid(this.#compute)) return 'corrupt';
    if (isInRange && lastOffset < successorOffset) return 'ordered';
    const rebasedLastOffset = this.offset + scanner.view.lastOffsetDelta;
    if (rebasedLastOffset < Math.min(successorOffset, this.#endOffset)) return 'rebased';
    // The successor leaves no room for this batch, so its own offset is the corrupt one.
    return isInRange ? 'ordered' : 'corrupt';
  }

  #successorOffset(): number {
    return this.#scanner.peekNext()?.baseOffset ?? this.#endOffset;
  }
}
