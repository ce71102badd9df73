import type { RemoteSegment } from '../metadata/remote-segment.ts';
import type { BatchTable } from './batch-table.ts';
import { bisect } from './bisect.ts';

/** A batch at which a chunk can start. */
export interface Boundary {
  readonly position: number;
  /** No earlier batch has this offset or a higher one. */
  readonly offset: number;
  /** If so, `offset` is the end of the previous batch. Otherwise both fields are from the offset index. */
  readonly isVerified: boolean;
  /** The probable size of the batch. */
  readonly batchBytes?: number;
  /** Set once a download has turned out to be shorter than the batch. */
  minBytes: number;
  /** The digest of the last download that had no valid batch. */
  invalidDigest?: number;
}

const INDEX_ENTRY_BYTES = 8;
const BOUNDARY_BYTES = 80;

/**
 * Divides a segment into chunks of complete batches. It keeps one offset index entry per chunk, and only as a
 * hint: verified chunks add and correct boundaries, so an empty or corrupt index just makes reads sequential.
 */
export class ChunkMap {
  readonly memoryBytes: number;
  readonly #sizeBytes: number;
  readonly #boundaries: Boundary[];

  constructor({ startOffset, endOffset, sizeBytes }: RemoteSegment, offsetIndex: Buffer, chunkBytes: number) {
    this.#sizeBytes = sizeBytes;
    this.memoryBytes = Math.ceil(sizeBytes / chunkBytes) * BOUNDARY_BYTES;
    let last: Boundary = { position: 0, offset: startOffset, isVerified: true, minBytes: 0 };
    this.#boundaries = [last];
    for (let i = 0; i + INDEX_ENTRY_BYTES <= offsetIndex.length; i += INDEX_ENTRY_BYTES) {
      const position = offsetIndex.readUInt32BE(i + 4);
      if (position < last.position + chunkBytes || position >= sizeBytes) continue;
      const offset = startOffset + offsetIndex.readUInt32BE(i);
      if (offset <= last.offset || offset >= endOffset) continue;
      last = { position, offset, isVerified: false, minBytes: 0 };
      this.#boundaries.push(last);
    }
  }

  /** Returns where to start looking for `offset`, or null if the segment's batches end before it. */
  find(offset: number): Boundary | null {
    const boundaries = this.#boundaries;
    return this.#at(bisect(boundaries.length, (i) => (boundaries[i] as Boundary).offset > offset) - 1);
  }

  after({ position }: Boundary): Boundary | null {
    return this.#at(this.#indexAbove(position));
  }

  /** The size of the download at `boundary`. It ends within a batch if no other boundary is near. */
  lengthAt(boundary: Boundary, chunkBytes: number): number {
    const distance = (this.after(boundary)?.position ?? this.#sizeBytes) - boundary.position;
    return Math.max(distance <= 2 * chunkBytes ? distance : chunkBytes, boundary.minBytes);
  }

  onVerified({ position, endPosition, endOffset, nextBatchBytes: batchBytes }: BatchTable): void {
    const first = this.#indexAbove(position);
    const next = this.#boundaries[first];
    if (next?.isVerified === true && next.position === endPosition && next.offset === endOffset) return;
    const boundary = { position: endPosition, offset: endOffset, isVerified: true, batchBytes, minBytes: 0 };
    this.#boundaries.splice(first, this.#indexAbove(endPosition) - first, boundary);
  }

  /** Removes a boundary that does not match the data, unless it is verified. */
  distrust(boundary: Boundary): void {
    const index = this.#indexAbove(boundary.position) - 1;
    if (!boundary.isVerified && this.#boundaries[index] === boundary) this.#boundaries.splice(index, 1);
  }

  #at(index: number): Boundary | null {
    const boundary = this.#boundaries[index];
    return boundary !== undefined && boundary.position < this.#sizeBytes ? boundary : null;
  }

  #indexAbove(position: number): number {
    return bisect(this.#boundaries.length, (i) => (this.#boundaries[i] as Boundary).position > position);
  }
}
