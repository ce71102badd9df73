import { awaitResult, type Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import { type ByteRange, MAX_GET_BYTES, type ObjectStore, ObjectStoreError } from '../../io/object-store.ts';
import { getConfirmed, InconclusiveReadError, type Manifest, RemoteFormatError } from './segment-objects.ts';

const ZSTD = 4;
const MAX_ENCODED_SIZES_BYTES = 10 << 20;
/** The chunk count, the smallest size and the width of the differences. */
const SIZES_HEADER_BYTES = 9;

/** A `.log` object that Aiven's plugin has compressed: one zstd frame per chunk of the segment. */
export class CompressedLog {
  readonly #compute: Compute;
  readonly #key: string;
  readonly #manifest: Manifest;
  /** The position of each frame, followed by the size of the object. */
  readonly #positions: Uint32Array;

  private constructor(compute: Compute, key: string, manifest: Manifest, positions: Uint32Array) {
    this.#compute = compute;
    this.#key = key;
    this.#manifest = manifest;
    this.#positions = positions;
  }

  /**
   * Returns null if the segment is not compressed.
   * @throws RemoteFormatError
   */
  static *open(compute: Compute, key: string, manifest: Manifest): Steps<CompressedLog | null> {
    const { compressedSizes, sizeBytes, chunkBytes } = manifest;
    if (compressedSizes === null) return null;
    if (Math.min(chunkBytes, sizeBytes) > MAX_GET_BYTES / 4)
      throw new InconclusiveReadError(`The compressed chunks of ${key} exceed ${MAX_GET_BYTES / 4} bytes`);
    const encoded = yield* decompress(
      compute,
      Buffer.from(compressedSizes, 'base64'),
      MAX_ENCODED_SIZES_BYTES,
    );
    const positions = encoded === null ? null : decodePositions(encoded, Math.ceil(sizeBytes / chunkBytes));
    if (positions === null) throw new RemoteFormatError(`The manifest of ${key} has invalid chunk sizes`);
    return new CompressedLog(compute, key, manifest, positions);
  }

  get objectBytes(): number {
    return this.#positions.at(-1) as number;
  }

  get memoryBytes(): number {
    return this.#positions.byteLength;
  }

  /**
   * The size of the frames that `read` downloads for a range.
   * @throws RemoteFormatError
   */
  storedBytes({ position, lengthBytes }: ByteRange): number {
    const { chunkBytes } = this.#manifest;
    const start = this.#positions[Math.floor(position / chunkBytes)] as number;
    const end = this.#positions[Math.ceil((position + lengthBytes) / chunkBytes)] as number;
    if (end <= start || end - start > MAX_GET_BYTES)
      throw new RemoteFormatError(`The manifest of ${this.#key} has invalid chunk sizes`);
    return end - start;
  }

  /**
   * Passes a range of the original segment to `consume`, in order. If the object is truncated, its complete
   * frames are passed before the error is thrown.
   * @throws ObjectStoreError, RemoteFormatError
   */
  *read(store: ObjectStore, range: ByteRange, consume: (part: Buffer) => Steps<void>): Steps<void> {
    const { chunkBytes, sizeBytes } = this.#manifest;
    const end = range.position + range.lengthBytes;
    const first = Math.floor(range.position / chunkBytes);
    const positions = this.#positions.subarray(first, Math.ceil(end / chunkBytes) + 1);
    const position = positions[0] as number;
    const lengthBytes = this.storedBytes(range);
    const frames = yield* awaitResult<Buffer | ObjectStoreError>((done) =>
      store.get(this.#key, { position, lengthBytes }, done),
    );
    const frameCount = positions.length - 1;
    if (frames instanceof ObjectStoreError) {
      if (frames.code !== 'truncated' || frameCount === 1) throw frames;
      const middle = (first + (frameCount >> 1)) * chunkBytes;
      yield* this.read(store, { position: range.position, lengthBytes: middle - range.position }, consume);
      return yield* this.read(store, { position: middle, lengthBytes: end - middle }, consume);
    }
    for (let i = 0; i < frameCount; i++) {
      const start = (first + i) * chunkBytes;
      const frame = frames.subarray(
        (positions[i] as number) - position,
        (positions[i + 1] as number) - position,
      );
      const originalBytes = Math.min(chunkBytes, sizeBytes - start);
      const original = yield* decompress(this.#compute, frame, originalBytes);
      if (original?.length !== originalBytes) {
        const name = `chunk ${first + i} of ${this.#key}`;
        const frameRange = { position: positions[i] as number, lengthBytes: frame.length };
        if (frame.length > 0 && !frame.equals(yield* getConfirmed(store, this.#key, frameRange)))
          throw new InconclusiveReadError(`Two downloads of compressed ${name} differ`);
        throw new RemoteFormatError(`Compressed ${name} is corrupt`);
      }
      yield* consume(original.subarray(Math.max(range.position - start, 0), end - start));
      yield;
    }
  }
}

function decompress(compute: Compute, input: Buffer, maxBytes: number): Steps<Buffer | null> {
  return awaitResult((done) =>
    compute.decompress(ZSTD, input, 0, input.length, maxBytes, (_error, output) => done(output)),
  );
}

/**
 * All sizes but the last are differences from the smallest. The last is an int32, and directly follows the
 * count if it is the only one.
 */
function decodePositions(encoded: Buffer, count: number): Uint32Array | null {
  const width = count === 1 ? 1 : (encoded[SIZES_HEADER_BYTES - 1] ?? 0);
  const lastPosition = count === 1 ? 4 : SIZES_HEADER_BYTES + (count - 1) * width;
  if (width < 1 || width > 4 || encoded.length !== lastPosition + 4 || encoded.readInt32BE(0) !== count)
    return null;
  const positions = new Uint32Array(count + 1);
  let position = 0;
  for (let i = 0; i < count - 1; i++) {
    position += encoded.readUInt32BE(4) + encoded.readUIntBE(SIZES_HEADER_BYTES + i * width, width);
    positions[i + 1] = position;
  }
  positions[count] = position + encoded.readUInt32BE(lastPosition);
  return positions;
}
