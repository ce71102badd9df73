import { ErrorCode, errorName } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import type { Compute } from '../../../io/compute.ts';
import { consumeLease } from '../../../io/disk-steps.ts';
import type { PartitionLog } from '../../../log/partition-log.ts';
import { warmRead } from '../../../log/read/warm-read.ts';
import type { Segment } from '../../../log/segment/segment.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../../../records/batch.ts';
import { TieringError } from '../../../tiering/tasks/tiering-error.ts';

const READ_BYTES = 1 << 20;
export const PART_BYTES = 4 << 20;

export interface ScannedPart {
  readonly bytes: Buffer;
  readonly startOffset: number;
  readonly endOffset: number;
  readonly maxTimestampMs: number;
}

/** Reads and verifies a leader's batches up to the high watermark, while the cleaner may be running. */
export class LogScan {
  offset: number;
  /** Whether compaction has removed any record from the scanned offsets. */
  hasGaps = false;
  readonly #log: PartitionLog;
  readonly #compute: Compute;
  readonly #checkLeader: () => void;
  #segments: ReadonlySet<Segment>;
  #endOffset: number;

  /** @param checkLeader throws once the log may have been closed or truncated */
  constructor(log: PartitionLog, offset: number, compute: Compute, checkLeader: () => void) {
    this.#log = log;
    this.offset = offset;
    this.#compute = compute;
    this.#checkLeader = checkLeader;
    this.#segments = new Set(log.segments);
    this.#endOffset = log.highWatermark;
  }

  get isDone(): boolean {
    return this.offset >= this.#endOffset;
  }

  /** @throws TieringError, DiskError */
  *nextPart(): Steps<ScannedPart> {
    const chunks: Buffer[] = [];
    const view = new BatchView();
    let startOffset = this.offset;
    let maxTimestampMs = -1;
    for (let sizeBytes = 0; !this.isDone && sizeBytes < PART_BYTES;) {
      const buffer = yield* this.#read();
      if (buffer === null) {
        this.offset = this.#endOffset;
        this.hasGaps = true;
        break;
      }
      let position = 0;
      for (; this.#isValid(view.moveTo(buffer, position)); position += view.sizeBytes) {
        this.hasGaps ||= view.baseOffset > this.offset || view.recordCount <= view.lastOffsetDelta;
        startOffset = Math.min(startOffset, view.baseOffset);
        maxTimestampMs = Math.max(maxTimestampMs, view.maxTimestamp);
        this.offset = view.endOffset;
        yield;
      }
      if (position === 0)
        throw new TieringError(
          'local',
          `the batch at offset ${this.offset} is corrupt or has an old message format`,
        );
      chunks.push(buffer.subarray(0, position));
      sizeBytes += position;
    }
    return { bytes: Buffer.concat(chunks), startOffset, endOffset: this.offset, maxTimestampMs };
  }

  #isValid(view: BatchView): boolean {
    const { buffer, start } = view;
    if (start + BATCH_HEADER_BYTES > buffer.length || view.magic !== CURRENT_MAGIC) return false;
    const { sizeBytes, baseOffset, endOffset } = view;
    if (sizeBytes < BATCH_HEADER_BYTES || start + sizeBytes > buffer.length) return false;
    const isInOrder =
      endOffset > this.offset &&
      endOffset <= this.#log.logEndOffset &&
      baseOffset >= (start === 0 ? 0 : this.offset);
    return isInOrder && isCrcValid(this.#compute, buffer, start, sizeBytes);
  }

  *#read(): Steps<Buffer | null> {
    const { errorCode, range } = yield* warmRead((nonBlocking) => {
      this.#checkLeader();
      this.#checkSegments();
      return this.#log.read(this.offset, {
        maxBytes: READ_BYTES,
        upperBoundOffset: this.#endOffset,
        minOneBatch: true,
        checkOffsets: 'untrusted',
        nonBlocking,
      });
    });
    if (errorCode !== ErrorCode.NONE)
      throw new TieringError('local', `cannot read offset ${this.offset}: ${errorName(errorCode)}`);
    return range === null ? null : yield* consumeLease(range);
  }

  #checkSegments(): void {
    const { segments, tier, highWatermark } = this.#log;
    const firstOffset = tier.segmentStart(this.offset);
    const isReplaced = (segment: Segment): boolean =>
      segment.baseOffset >= firstOffset &&
      segment.baseOffset < this.#endOffset &&
      !this.#segments.has(segment);
    if (!segments.some(isReplaced)) return;
    this.#segments = new Set(segments);
    // The cleaner may have removed records in favor of some beyond the former end.
    this.#endOffset = highWatermark;
  }
}
