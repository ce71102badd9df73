import type { Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { ChunkReader } from '../cleaner/chunk-reader.ts';
import { UncleanableLogError } from '../cleaner/cleaning-error.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LogCore } from '../log-core.ts';
import { addGap, EMPTY_GAP_DIGEST, gapDigestOf } from '../segment/gap-digests.ts';
import type { Segment } from '../segment/segment.ts';
import { fitsAfterGap, isValidBatch, type OffsetBounds, offsetsOf } from './valid-batches.ts';

const CHUNK_BYTES = 256 * 1024;

/** Reads a segment up to its first corrupt batch. */
export class ValidBatchReader {
  readonly #core: LogCore;
  readonly #reader: ChunkReader;
  readonly #view = new BatchView();

  /** @param check throws if the log has changed */
  constructor(core: LogCore, check: () => void) {
    this.#core = core;
    this.#reader = new ChunkReader(core.resources.environment.disk, CHUNK_BYTES, check);
  }

  /** Whether the segment has no corrupt or misplaced batch, and has not lost its tail. */
  *isIntact(segment: Segment, endOffset: number): Steps<boolean> {
    let digest = EMPTY_GAP_DIGEST;
    const visit = (view: BatchView, previousEndOffset: number): void => {
      if (view.magic === CURRENT_MAGIC) digest = addGap(digest, previousEndOffset, view.baseOffset);
    };
    if (!(yield* this.read(segment, 0, { nextOffset: segment.baseOffset, endOffset }, visit))) return false;
    // These reads were served from the page cache, so that copy must be written to new blocks.
    if (segment.hasFailedScrub) return false;
    return !this.#core.gaps.contradicts(gapDigestOf(segment, endOffset, digest));
  }

  /**
   * Calls `visit` for each valid batch from `position` on. Returns true if the rest of the
   * segment is valid and complete.
   */
  *read(
    segment: Segment,
    position: number,
    bounds: OffsetBounds,
    visit: (view: BatchView, previousEndOffset: number) => void,
    afterChunk: () => Steps<void> = noOp,
  ): Steps<boolean> {
    const reader = this.#reader;
    let { nextOffset } = bounds;
    let endPosition = position;
    try {
      reader.startReading(segment.file, position, segment.sizeBytes);
      while (yield* fillChunk(reader)) {
        while (reader.next()) {
          const view = this.#view.moveTo(reader.buffer, reader.start);
          const { endOffset } = bounds;
          if (!isValidBatch(this.#core, view, reader.sizeBytes, { nextOffset, endOffset })) return false;
          const followsGap = view.magic === CURRENT_MAGIC && view.baseOffset > nextOffset;
          const previousEndOffset = nextOffset;
          nextOffset = offsetsOf(view).endOffset;
          endPosition += reader.sizeBytes;
          if (
            followsGap &&
            !fitsAfterGap(this.#core, segment, {
              baseOffset: view.baseOffset,
              endPosition,
              endOffset: nextOffset,
            })
          )
            return false;
          visit(view, previousEndOffset);
        }
        yield* afterChunk();
        yield;
      }
    } catch (error) {
      if (!(error instanceof UncleanableLogError)) throw error;
      return false;
    } finally {
      this.#view.release();
    }
    return this.#core.gaps.explainsTailGap(
      Math.max(nextOffset, this.#core.offsets.localStart),
      bounds.endOffset,
    );
  }
}

/**
 * Like `ChunkReader.fill`, but treats unreadable bytes as corrupt.
 * @throws UncleanableLogError, DiskError
 */
function* fillChunk(reader: ChunkReader): Steps<boolean> {
  try {
    return yield* reader.fill();
  } catch (error) {
    if (!(error instanceof DiskError) || isResourceExhausted(error)) throw error;
    throw new UncleanableLogError(error.message, { cause: error });
  }
}

function* noOp(): Steps<void> {
  // Nothing to write.
}
