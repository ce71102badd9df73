import { awaitResult, type Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import { type Disk, DiskError, type DiskFile } from '../../io/disk.ts';
import { retryOnColdRead } from '../../io/disk-steps.ts';
import type { EpochEntry } from '../../log/directory/checkpoint-file.ts';
import { BatchScanner } from '../../log/segment/batch-scanner.ts';
import { BATCH_OVERHEAD_BYTES, BatchField, CURRENT_MAGIC } from '../../records/batch.ts';
import { readInt64 } from '../../records/int64.ts';
import { epochsOf, type RemoteSegment } from '../metadata/remote-segment.ts';
import { BatchTable } from './batch-table.ts';
import type { Boundary } from './chunk-map.ts';

/** A download includes the base offset and the length of the batch that follows it. */
export const LOOKAHEAD_BYTES = BATCH_OVERHEAD_BYTES;

export interface DownloadedChunk {
  readonly segment: RemoteSegment;
  readonly file: DiskFile;
  readonly boundary: Boundary;
  /** Excludes the lookahead. */
  readonly endPosition: number;
}

export interface Verification {
  /** The valid batches at the start of the chunk. */
  readonly table: BatchTable;
  /**
   * No CRC covers base offsets and leader epochs. They are confirmed if each batch ends where the next one
   * starts, and the epochs are those in the segment's metadata.
   */
  readonly isConfirmed: boolean;
  /** Summarizes those fields, or an invalid first batch, for the comparison with a second download. */
  readonly digest: number;
  /** Whether an invalid batch follows the valid ones. */
  readonly isCorrupt: boolean;
}

/** Bytes verified on the main thread per step. */
const STEP_BYTES = 128 << 10;

/** Verifies one download. */
export class ChunkVerifier {
  readonly #disk: Disk;
  readonly #compute: Compute;
  readonly #chunk: DownloadedChunk;
  readonly #scanner: BatchScanner;
  readonly #table: BatchTable;
  readonly #epochs: readonly EpochEntry[];
  #epochIndex = 0;
  /** Whether the last batch did not start at the known end of its predecessor. */
  #mayHaveMoved = false;
  #isConfirmed = true;
  #digest = 0;

  /** @param scanner may be shared, because each step repositions it */
  constructor(
    ports: { readonly disk: Disk; readonly compute: Compute },
    scanner: BatchScanner,
    chunk: DownloadedChunk,
  ) {
    this.#disk = ports.disk;
    this.#compute = ports.compute;
    this.#chunk = chunk;
    this.#scanner = scanner;
    this.#table = new BatchTable(chunk.boundary.position);
    this.#epochs = epochsOf(chunk.segment);
  }

  static createScanner(): BatchScanner {
    return new BatchScanner(Buffer.allocUnsafeSlow(STEP_BYTES));
  }

  /** @throws DiskError */
  *run(): Steps<Verification> {
    const { segment, endPosition } = this.#chunk;
    const table = this.#table;
    for (let isValid = true; isValid && table.endPosition < endPosition; yield) {
      const headers = yield* this.#verifyOnThread();
      isValid =
        headers.length > 0
          ? this.#scan(headers)
          : yield* retryOnColdRead(this.#disk, () => this.#scan(headers));
    }
    const next = yield* retryOnColdRead(this.#disk, () => this.#readNextHeader());
    const nextEnd = table.endPosition + next.sizeBytes;
    const isPartial = nextEnd > endPosition && nextEnd <= segment.sizeBytes;
    const endOffset = table.count > 0 ? table.endOffset : -1;
    const hasMoved = this.#mayHaveMoved && next.baseOffset < endOffset;
    const isCorrupt = hasMoved || (table.endPosition < endPosition && !isPartial);
    if (table.count === Number(hasMoved)) yield* this.#digestNext(isCorrupt ? next.sizeBytes : 0);
    table.nextBatchBytes = next.sizeBytes;
    table.seal(table.count - Number(hasMoved));
    const isConfirmed = this.#isConfirmed && table.count > 0 && next.baseOffset === endOffset;
    return { table, isConfirmed, digest: this.#digest, isCorrupt };
  }

  *#verifyOnThread(): Steps<Buffer> {
    const { file, endPosition } = this.#chunk;
    if (file.verifyBatches === undefined) return Buffer.alloc(0);
    const position = this.#table.endPosition;
    const headers = yield* awaitResult<Buffer | DiskError>((done) =>
      file.verifyBatches?.(position, endPosition - position, done),
    );
    if (headers instanceof DiskError) throw headers;
    return headers;
  }

  /**
   * Adds the batches that a thread has verified or, if there are none, verifies some. Returns false at an
   * invalid or partial batch.
   * @throws DiskError, ColdRead
   */
  #scan(verifiedHeaders: Buffer): boolean {
    const { file, endPosition } = this.#chunk;
    const position = this.#table.endPosition;
    const scanner = this.#scanner.over(file, position, endPosition);
    scanner.setVerifiedHeaders(verifiedHeaders);
    const stepEnd = verifiedHeaders.length > 0 ? position : Math.min(position + STEP_BYTES, endPosition);
    while (scanner.isNextVerified || this.#table.endPosition < stepEnd)
      if (!scanner.next() || !scanner.isValid(this.#compute) || !this.#add(scanner)) return false;
    return true;
  }

  #add(scanner: BatchScanner): boolean {
    const { segment, boundary } = this.#chunk;
    const { baseOffset, lastOffset, leaderEpoch, magic } = scanner;
    const table = this.#table;
    const startOffset = boundary.isVerified ? boundary.offset : segment.startOffset;
    const minOffset = table.count > 0 ? table.endOffset : startOffset;
    if (baseOffset < minOffset || lastOffset < baseOffset || lastOffset >= segment.endOffset) return false;
    while ((this.#epochs[this.#epochIndex + 1]?.startOffset ?? Infinity) <= baseOffset) this.#epochIndex++;
    this.#mayHaveMoved = baseOffset > minOffset;
    if (this.#mayHaveMoved && table.count > 0) this.#isConfirmed = false;
    if (magic !== CURRENT_MAGIC || leaderEpoch !== this.#epochs[this.#epochIndex]?.epoch)
      this.#isConfirmed = false;
    this.#digest = mix(mix(this.#digest, baseOffset), leaderEpoch);
    table.add(scanner);
    return true;
  }

  /** Adds the bytes that follow the valid batches to the digest, at least an offset and a length. */
  *#digestNext(lengthBytes: number): Steps<void> {
    const { file } = this.#chunk;
    const buffer = this.#scanner.chunk;
    const start = this.#table.endPosition;
    const end = Math.min(start + Math.max(lengthBytes, LOOKAHEAD_BYTES), file.sizeBytes);
    for (let position = start; position < end; position += STEP_BYTES, yield)
      yield* retryOnColdRead(this.#disk, () => {
        const readBytes = file.read(position, buffer, 0, Math.min(end - position, STEP_BYTES));
        this.#digest = mix(this.#digest, this.#compute.crc32c(buffer, 0, readBytes));
      });
  }

  /** @throws DiskError, ColdRead */
  #readNextHeader(): { readonly baseOffset: number; readonly sizeBytes: number } {
    const { file, segment } = this.#chunk;
    const header = this.#scanner.chunk;
    const position = this.#table.endPosition;
    if (position + LOOKAHEAD_BYTES > segment.sizeBytes)
      return { baseOffset: segment.endOffset, sizeBytes: 0 };
    // The object is truncated, so nothing confirms the offsets of a last batch that follows a gap.
    if (file.read(position, header, 0, LOOKAHEAD_BYTES) < LOOKAHEAD_BYTES)
      return { baseOffset: -1, sizeBytes: 0 };
    const sizeBytes = header.readInt32BE(BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
    return { baseOffset: readInt64(header, BatchField.baseOffset), sizeBytes };
  }
}

/** A bijection in each argument, so one changed field always changes the digest. */
function mix(digest: number, value: number): number {
  const product = Math.imul(digest ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}
