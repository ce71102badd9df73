import type { Steps } from '../../base/steps.ts';
import { type ByteRange, MAX_GET_BYTES } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchView,
  CURRENT_MAGIC,
  HEADER_BYTES_TO_MAGIC,
  isCrcValid,
  MIN_LEGACY_LENGTH,
} from '../../records/batch.ts';
import { CompressedLog } from '../../tiering/layout/compressed-log.ts';
import { fetchIndexes, fetchManifest, RemoteFormatError } from '../../tiering/layout/segment-objects.ts';
import { bisect } from '../../tiering/read/bisect.ts';
import { MANIFEST_SUFFIX } from './bucket-listing.ts';
import { isBadObject } from './bucket-steps.ts';
import type { BucketOptions } from './bucket-view.ts';
import { keysOfManifest, type StoredSegment } from './segment-lineage.ts';

const INDEX_ENTRY_BYTES = 8;

export class OldFormatError extends RemoteFormatError {}

export interface VerifiedBatch {
  readonly bytes: Buffer;
  readonly endOffset: number;
}

/** Downloads and verifies the batches of one object, in order. */
export class SegmentReader {
  readonly segment: StoredSegment;
  readonly #options: BucketOptions;
  #key: string;
  #compressed: CompressedLog | null = null;
  #position = 0;
  /** The end of the batch before `#position`. */
  #offset: number;
  #minReadBytes = BATCH_HEADER_BYTES;

  constructor(options: BucketOptions, segment: StoredSegment) {
    this.#options = options;
    this.segment = segment;
    this.#key = segment.key;
    this.#offset = segment.startOffset;
  }

  get isAtEnd(): boolean {
    return this.#position >= this.segment.sizeBytes;
  }

  /** Moves to a batch at or before `offset`. Call once, before `read`. */
  *open(offset: number): Steps<void> {
    const { store, ports } = this.#options;
    const { key, startOffset, sizeBytes } = this.segment;
    if (!key.endsWith(MANIFEST_SUFFIX)) return;
    const keys = keysOfManifest(key);
    const manifest = yield* fetchManifest(store, keys);
    this.#key = keys.log;
    this.#compressed = yield* CompressedLog.open(ports.compute, keys.log, manifest);
    if (offset <= startOffset) return;
    try {
      const index = (yield* fetchIndexes(store, keys, ['offset'], manifest)).offset;
      const isAbove = (i: number): boolean =>
        startOffset + index.readUInt32BE(i * INDEX_ENTRY_BYTES) >= offset;
      const entry = bisect(Math.floor(index.length / INDEX_ENTRY_BYTES), isAbove) - 1;
      const position = entry < 0 ? sizeBytes : index.readUInt32BE(entry * INDEX_ENTRY_BYTES + 4);
      if (position + BATCH_HEADER_BYTES > sizeBytes) return;
      const { magic, baseOffset } = new BatchView().moveTo(
        yield* this.#download({ position, lengthBytes: BATCH_HEADER_BYTES }),
        0,
      );
      if (magic !== CURRENT_MAGIC || baseOffset < startOffset || baseOffset > offset) return;
      this.#position = position;
      this.#offset = baseOffset;
    } catch (error) {
      // The index only saves downloads.
      if (!isBadObject(error)) throw error;
    }
  }

  /** The size of the next download. It exceeds `maxBytes` for a large batch. */
  readBytes(maxBytes: number): number {
    return Math.min(Math.max(maxBytes, this.#minReadBytes), this.segment.sizeBytes - this.#position);
  }

  /**
   * Returns the next batches, or none if the download was too short.
   * @throws ObjectStoreError, or RemoteFormatError once the valid batches have been returned
   */
  *read(lengthBytes: number): Steps<VerifiedBatch[]> {
    const buffer = yield* this.#download({ position: this.#position, lengthBytes });
    const batches: VerifiedBatch[] = [];
    const view = new BatchView();
    for (let start = 0; !this.isAtEnd; start += view.sizeBytes) {
      const verdict = this.#verify(view.moveTo(buffer, start));
      if (verdict instanceof Error && batches.length === 0) throw verdict;
      if (verdict !== 'valid') break;
      batches.push({ bytes: buffer.subarray(start, start + view.sizeBytes), endOffset: view.endOffset });
      this.#position += view.sizeBytes;
      this.#offset = view.endOffset;
      yield;
    }
    return batches;
  }

  #verify(view: BatchView): 'valid' | 'partial' | RemoteFormatError {
    const { buffer, start } = view;
    const remainingBytes = this.segment.sizeBytes - this.#position;
    if (remainingBytes < HEADER_BYTES_TO_MAGIC) return this.#corrupt('length');
    if (buffer.length - start < HEADER_BYTES_TO_MAGIC) return 'partial';
    const { sizeBytes, magic, baseOffset } = view;
    const minBytes = magic === CURRENT_MAGIC ? BATCH_HEADER_BYTES : BATCH_OVERHEAD_BYTES + MIN_LEGACY_LENGTH;
    if (sizeBytes < minBytes || sizeBytes > Math.min(remainingBytes, MAX_GET_BYTES))
      return this.#corrupt('length');
    if (magic === 0 || magic === 1)
      return new OldFormatError(`Object ${this.#key} has message format ${magic} at offset ${baseOffset}.`);
    if (magic !== CURRENT_MAGIC) return this.#corrupt('magic');
    // The CRC does not cover the base offset, so the next batch must confirm a gap.
    const needsNext = baseOffset > this.#offset && sizeBytes + BATCH_OVERHEAD_BYTES <= remainingBytes;
    this.#minReadBytes = sizeBytes + HEADER_BYTES_TO_MAGIC;
    if (start + sizeBytes + (needsNext ? BATCH_OVERHEAD_BYTES : 0) > buffer.length) return 'partial';
    if (!isCrcValid(this.#options.ports.compute, buffer, start, sizeBytes)) return this.#corrupt('CRC');
    const nextOffset = needsNext ? new BatchView().moveTo(buffer, start + sizeBytes).baseOffset : Infinity;
    const isInOrder =
      baseOffset >= this.#offset &&
      view.endOffset > baseOffset &&
      view.endOffset <= Math.min(nextOffset, this.segment.endOffset);
    return isInOrder ? 'valid' : this.#corrupt('offset');
  }

  #corrupt(field: string): RemoteFormatError {
    return new RemoteFormatError(
      `Object ${this.#key} is corrupt: the batch at position ${this.#position} has an invalid ${field}`,
    );
  }

  *#download(range: ByteRange): Steps<Buffer> {
    const { store } = this.#options;
    if (this.#compressed === null)
      return yield* completeStore<Buffer>((done) => store.get(this.#key, range, done));
    const parts: Buffer[] = [];
    yield* this.#compressed.read(store, range, function* (part) {
      parts.push(part);
      yield;
    });
    return Buffer.concat(parts);
  }
}
