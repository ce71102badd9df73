import { assert } from '../../base/assert.ts';
import type { Segment } from './segment.ts';

/**
 * The segments of a log in offset order. Never empty: the last segment is active, and all others are sealed.
 */
export class SegmentList {
  readonly #segments: Segment[];
  /** The last segment. Appends and tail reads need no other, so they do not touch the array. */
  #active: Segment;

  constructor(segments: Segment[]) {
    assert(segments.length > 0, 'a log must have at least one segment');
    this.#segments = segments;
    this.#active = segments.at(-1) as Segment;
    this.checkInvariants();
  }

  get count(): number {
    return this.#segments.length;
  }

  get first(): Segment {
    return this.#segments[0] as Segment;
  }

  get active(): Segment {
    return this.#active;
  }

  all(): readonly Segment[] {
    return this.#segments;
  }

  at(index: number): Segment | undefined {
    return this.#segments[index];
  }

  /** Returns the index of the last segment with a base offset <= `offset`, or -1 if there is none. */
  floor(offset: number): number {
    let low = -1;
    let high = this.#segments.length - 1;
    // Fast path: most lookups are for the active segment.
    if (this.active.baseOffset <= offset) return high;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#segments[middle] as Segment).baseOffset <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Adds a new active segment. */
  push(segment: Segment): void {
    assert(segment.baseOffset > this.active.baseOffset, 'segments must be in offset order');
    this.#segments.push(segment);
    this.#active = segment;
  }

  /** Removes the segments from `index` on and returns them, newest first. `index` must be positive. */
  removeFrom(index: number): Segment[] {
    assert(index > 0, 'the first segment must not be removed');
    const removed = this.#segments.splice(index);
    this.#active = this.#segments.at(-1) as Segment;
    return removed.reverse();
  }

  /** Removes and returns the first `count` segments, which must not include the active one. */
  removeFirst(count: number): Segment[] {
    assert(count < this.#segments.length, 'the active segment must not be removed');
    return this.#segments.splice(0, count);
  }

  /** Replaces a run of adjacent sealed segments with `segment`. */
  replace(oldSegments: readonly Segment[], segment: Segment): void {
    const first = this.#segments.indexOf(oldSegments[0] as Segment);
    const areAdjacent = oldSegments.every((old, i) => this.#segments[first + i] === old);
    assert(
      areAdjacent && first + oldSegments.length < this.#segments.length,
      'only adjacent sealed segments can be replaced',
    );
    this.#segments.splice(first, oldSegments.length, segment);
    this.checkInvariants();
  }

  /** Replaces all segments with `segment` and returns the old ones, newest first. */
  replaceAll(segment: Segment): Segment[] {
    this.#active = segment;
    return this.#segments.splice(0, this.#segments.length, segment).reverse();
  }

  get sizeBytes(): number {
    let sizeBytes = 0;
    for (const segment of this.#segments) sizeBytes += segment.sizeBytes;
    return sizeBytes;
  }

  /** Asserts that the file sizes match the published batches. */
  checkFiles(): void {
    for (const segment of this.all()) {
      const isExactSize = segment.file.sizeBytes === segment.sizeBytes;
      assert(
        segment.file.sizeBytes >= segment.sizeBytes,
        'the segment file must contain all published batches',
      );
      assert(
        segment === this.active || isExactSize,
        'a sealed segment file must contain only published batches',
      );
    }
  }

  checkInvariants(): void {
    assert(this.#active === this.#segments.at(-1), 'the active segment must be the last one');
    for (let i = 1; i < this.#segments.length; i++) {
      const previous = this.#segments[i - 1] as Segment;
      assert(
        previous.baseOffset < (this.#segments[i] as Segment).baseOffset,
        'segments must be in offset order',
      );
    }
  }
}
