import { awaitResult, type Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { retryOnColdRead } from '../../io/disk-steps.ts';
import { BATCH_HEADER_BYTES, BatchField, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { isLegacyCrcValid, readLegacyEntry } from '../../records/legacy.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LogCore } from '../log-core.ts';
import { readLog } from '../read/range-lookup.ts';
import { isEpochValid, MIN_ENTRY_BYTES } from '../repair/valid-batches.ts';
import { type DigestState, EMPTY_GAP_DIGEST, gapDigestOf, recordGap } from '../segment/gap-digests.ts';
import type { Segment } from '../segment/segment.ts';

export interface ScrubContext {
  /** The read buffer, of at most `MAX_UNCACHED_READ_BYTES`. */
  readonly window: Buffer;
  /** Waits until the rate allows a read. */
  readonly throttle?: (bytes: number) => Steps<void>;
  /** Set before an upload, which reads the page cache rather than the device. */
  readonly upload?: { readonly startOffset: number; readonly onBatch: (batch: ScrubbedBatch) => void };
}

export interface ScrubbedBatch {
  readonly position: number;
  /** Equal to `lastOffset` for magic 0 and 1. */
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly maxTimestampMs: number;
}

/** Bytes per `DiskFile.verifyBatches` call. */
const VERIFY_BYTES = 4 << 20;

/** `interrupted` means that the segment changed or file descriptors ran out. */
export type ScrubResult = 'valid' | 'corrupt' | 'interrupted';

class SegmentChangedError extends Error {
  override readonly name = 'SegmentChangedError';
}

/**
 * Verifies one sealed segment as it is stored on the device, and reports its first corrupt batch. Batches are
 * streamed through a fixed window, so a corrupt length cannot cause a large allocation.
 */
export class SegmentScrub {
  readonly #core: LogCore;
  readonly #segment: Segment;
  readonly #context: ScrubContext;
  readonly #path: string;
  readonly #truncationCount: number;
  readonly #endOffset: number;
  readonly #view = new BatchView();
  /** The window holds the file range `[windowStart, windowEnd)`. */
  #windowStart = 0;
  #windowEnd = 0;
  #position = 0;
  #nextOffset: number;
  /** Unknown if part of the segment was skipped. */
  readonly #digest: DigestState = { gapDigest: EMPTY_GAP_DIGEST, digestMarks: null };
  #epochMismatchCount = 0;
  #epochMismatchOffset = -1;
  /** The headers of the next batches, whose CRCs a thread has verified. Null if no thread does that. */
  #headers: Buffer | null = null;
  #headerStart = 0;
  #onBatch: ((batch: ScrubbedBatch) => void) | undefined;

  /** @param index the segment's index in the log. It must not be the active segment. */
  constructor(core: LogCore, index: number, context: ScrubContext) {
    this.#core = core;
    this.#segment = core.segments.at(index) as Segment;
    this.#endOffset = (core.segments.at(index + 1) as Segment).baseOffset;
    this.#context = context;
    this.#path = this.#segment.file.path;
    this.#truncationCount = core.truncationCount;
    this.#nextOffset = this.#segment.baseOffset;
  }

  *run(): Steps<ScrubResult> {
    const core = this.#core;
    try {
      if (yield* this.#verifySegment()) return 'valid';
      this.#checkUnchanged();
      this.#segment.hasFailedScrub = true;
      core.reportCorruption(this.#reportedOffset, 'the scrubber found an invalid CRC, size, offset or epoch');
    } catch (error) {
      if (error instanceof SegmentChangedError) return 'interrupted';
      if (!(error instanceof DiskError)) throw error;
      if (isResourceExhausted(error)) return 'interrupted';
      this.#segment.hasFailedScrub = true;
      core.onReadFailed(this.#reportedOffset, error);
    }
    return 'corrupt';
  }

  get #startOffset(): number {
    return Math.max(this.#core.offsets.localStart, this.#context.upload?.startOffset ?? 0);
  }

  get #reportedOffset(): number {
    return Math.min(Math.max(this.#nextOffset, this.#startOffset), this.#endOffset - 1);
  }

  *#verifySegment(): Steps<boolean> {
    const { sizeBytes, baseOffset } = this.#segment;
    const start = this.#startOffset;
    if (start > baseOffset) yield* this.#skipDeletedBatches((yield* this.#lookUp(start)) ?? sizeBytes);
    this.#onBatch = this.#context.upload?.onBatch;
    if (this.#onBatch !== undefined && this.#segment.file.verifyBatches) this.#headers = Buffer.alloc(0);
    while (this.#position < sizeBytes) {
      if (this.#headerStart === this.#headers?.length) yield* this.#verifyOnThread(sizeBytes);
      if (!(yield* this.#verifyBatch(sizeBytes - this.#position))) return false;
      yield;
    }
    if (!this.#core.gaps.explainsTailGap(Math.max(this.#nextOffset, start), this.#endOffset)) return false;
    // If several batches disagree with the leader epoch cache, it is the cache that is wrong.
    if (this.#epochMismatchCount !== 1) return this.#verifyGapDigest();
    this.#nextOffset = this.#epochMismatchOffset;
    return false;
  }

  /** From the first batch that the thread does not confirm, the batches are read through the window. */
  *#verifyOnThread(endPosition: number): Steps<void> {
    this.#checkUnchanged();
    const lengthBytes = Math.min(VERIFY_BYTES, endPosition - this.#position);
    const headers = yield* awaitResult<Buffer | DiskError>((done) =>
      this.#segment.file.verifyBatches?.(this.#position, lengthBytes, done),
    );
    this.#checkUnchanged();
    if (headers instanceof DiskError) throw headers;
    this.#headers = headers.length > 0 ? headers : null;
    this.#headerStart = 0;
  }

  /** Batches below the log start offset could not be repaired, so they are read only for the gap digest. */
  *#skipDeletedBatches(endPosition: number): Steps<void> {
    const { baseOffset } = this.#segment;
    try {
      if (this.#core.gaps.mayBeSparse(baseOffset))
        while (yield* this.#verifyBatch(endPosition - this.#position)) yield;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
    this.#epochMismatchCount = 0;
    if (this.#position === endPosition) return;
    this.#digest.gapDigest = null;
    this.#nextOffset = baseOffset;
    this.#position = endPosition;
  }

  /** Also records the digest of a segment that has none, such as one from Apache Kafka. */
  #verifyGapDigest(): boolean {
    const { gapDigest, digestMarks } = this.#digest;
    if (gapDigest === null) return true;
    this.#checkUnchanged();
    const { gaps } = this.#core;
    const digest = gapDigestOf(this.#segment, this.#endOffset, gapDigest, digestMarks);
    if (gaps.contradicts(digest)) {
      this.#nextOffset = this.#segment.baseOffset;
      return false;
    }
    if (gapDigest !== EMPTY_GAP_DIGEST) gaps.addDigest(digest);
    return true;
  }

  /** Verifies the batch at the current position, and moves past it if it is valid. */
  *#verifyBatch(availableBytes: number): Steps<boolean> {
    if (availableBytes < MIN_ENTRY_BYTES) return false;
    const position = this.#position;
    const headers = this.#headers;
    const headerBytes = Math.min(availableBytes, BATCH_HEADER_BYTES);
    const start = headers === null ? yield* this.#load(position, headerBytes) : this.#headerStart;
    if (headers !== null) this.#headerStart += BATCH_HEADER_BYTES;
    const view = this.#view.moveTo(headers ?? this.#context.window, start);
    const { sizeBytes, magic } = view;
    const minSizeBytes = magic === CURRENT_MAGIC ? BATCH_HEADER_BYTES : MIN_ENTRY_BYTES;
    if (magic < 0 || magic > CURRENT_MAGIC || sizeBytes < minSizeBytes || sizeBytes > availableBytes)
      return false;
    if (magic < CURRENT_MAGIC) return yield* this.#verifyLegacyEntry(sizeBytes);
    const { baseOffset, endOffset, partitionLeaderEpoch, crc, maxTimestamp: maxTimestampMs } = view;
    // Written so that an offset that is not a number fails too.
    if (!(baseOffset >= this.#nextOffset && endOffset > baseOffset && endOffset <= this.#endOffset))
      return false;
    if (!headers && crc !== (yield* this.#checksum(position + BatchField.attributes, position + sizeBytes)))
      return false;
    if (!isEpochValid(this.#core, endOffset - 1, partitionLeaderEpoch)) {
      this.#epochMismatchCount++;
      this.#epochMismatchOffset = baseOffset;
    }
    if (!this.#core.gaps.explainsInnerGap(this.#reportedOffset, baseOffset)) return false;
    recordGap(this.#digest, this.#position, this.#nextOffset, baseOffset);
    this.#onBatch?.({ position, baseOffset, lastOffset: endOffset - 1, maxTimestampMs });
    this.#nextOffset = endOffset;
    this.#position += sizeBytes;
    return true;
  }

  /** The CRC of a magic 0 or 1 entry is checked only if the entry fits the window. */
  *#verifyLegacyEntry(sizeBytes: number): Steps<boolean> {
    const { window } = this.#context;
    const start = yield* this.#load(this.#position, Math.min(sizeBytes, window.length));
    if (sizeBytes <= window.length && !isLegacyCrcValid(window, start)) return false;
    const { lastOffset, maxTimestampMs } = readLegacyEntry(window, start);
    if (!(lastOffset >= this.#nextOffset && lastOffset < this.#endOffset)) return false;
    this.#onBatch?.({ position: this.#position, baseOffset: lastOffset, lastOffset, maxTimestampMs });
    this.#nextOffset = lastOffset + 1;
    this.#position += sizeBytes;
    return true;
  }

  *#checksum(from: number, end: number): Steps<number> {
    const { compute } = this.#core.resources.environment;
    let crc = 0;
    for (let position = from; position < end;) {
      const start = yield* this.#load(position, 1);
      const lengthBytes = Math.min(end, this.#windowEnd) - position;
      crc = compute.crc32c(this.#context.window, start, start + lengthBytes, crc);
      position += lengthBytes;
    }
    return crc;
  }

  /** Returns the position of the batch at `offset` if it is in this segment. */
  *#lookUp(offset: number): Steps<number | null> {
    const core = this.#core;
    return yield* retryOnColdRead(core.resources.environment.disk, () => {
      this.#checkUnchanged();
      const { range } = readLog(core, offset, {
        maxBytes: 1,
        upperBoundOffset: core.offsets.end,
        minOneBatch: true,
      });
      range?.release();
      return range?.path === this.#path ? range.position : null;
    });
  }

  /** Ensures that the window holds the range, and returns its start in the window. */
  *#load(position: number, lengthBytes: number): Steps<number> {
    if (position + lengthBytes <= this.#windowEnd) return position - this.#windowStart;
    const { window, throttle } = this.#context;
    this.#checkUnchanged();
    const readBytes = Math.min(window.length, this.#segment.sizeBytes - position);
    if (throttle !== undefined) yield* throttle(readBytes);
    let outcome = 0 as DiskError | number;
    yield (resume) =>
      this.#core.resources.environment.disk.readUncached(this.#path, position, readBytes, (result) => {
        outcome = result instanceof DiskError ? result : result.copy(window);
        resume();
      });
    this.#checkUnchanged();
    if (outcome instanceof DiskError) throw outcome;
    if (outcome < lengthBytes) throw new DiskError('ESHORT', this.#path, 'read');
    this.#windowStart = position;
    this.#windowEnd = position + outcome;
    return 0;
  }

  /** The file is read by name, so a read is meaningful only if the name still belongs to the segment. */
  #checkUnchanged(): void {
    const { offline, truncationCount, segments } = this.#core;
    const segment = this.#segment;
    const isInLog = segments.at(Math.max(segments.floor(segment.baseOffset), 0)) === segment;
    if (offline || truncationCount !== this.#truncationCount || !isInLog || segment.file.path !== this.#path)
      throw new SegmentChangedError();
  }
}
