import type { ErrorCode } from '../../base/errors.ts';
import type { ColdRead, FileRange } from '../../io/disk.ts';

export interface ReadOptions {
  /** Must be positive. */
  readonly maxBytes: number;
  /**
   * Exclusive upper bound: the high watermark, the last stable offset, or the log end offset for followers.
   */
  readonly upperBoundOffset: number;
  /** Whether to return the first batch even if it exceeds `maxBytes`. */
  readonly minOneBatch: boolean;
  /**
   * Whether the range begins with an empty batch only if no other batch follows. KafkaJS never gets past a
   * response without records. Followers must not set it, because they need the producer sequences in the
   * headers.
   */
  readonly skipsEmptyBatches?: boolean;
  /**
   * Whether the range ends before the second of two empty batches in a row, on which kafka-go panics. Each
   * such run then costs a round trip. Requires `checkOffsets`.
   */
  readonly endsAtEmptyRun?: boolean;
  /**
   * Whose headers to check. `untrusted` checks every batch outside the `TrustedBytes`, and `first` also
   * checks the first one inside them. Both may shorten the range.
   */
  readonly checkOffsets?: 'first' | 'untrusted' | undefined;
  /** Set if the reader copies the batches to another log; see `correctEpochs`. */
  readonly correctsEpochs?: boolean;
  /** Set if only the length of the range is needed. */
  readonly measureOnly?: boolean;
  /** Whether to return `ReadResult.cold` instead of blocking on the disk. */
  readonly nonBlocking?: boolean;
}

/**
 * A byte range within one segment. It starts with the batch that contains the fetch offset, so its first
 * records may precede that offset, and it excludes batches at or above the upper bound. It may end with a
 * partial batch if no batch boundary near `maxBytes` is known, but then contains at least one complete batch.
 */
export interface ReadResult {
  /**
   * `NONE`, `OFFSET_OUT_OF_RANGE` (outside `[localStartOffset, logEndOffset]`), `KAFKA_STORAGE_ERROR`, or
   * `CORRUPT_MESSAGE` if the next record is lost or cannot be located.
   */
  readonly errorCode: ErrorCode;
  /** A lease with one reference, owned by the caller. Null if there is no data. */
  readonly range: FileRange | null;
  /** Length of the range, or 0 if there is none. */
  readonly lengthBytes: number;
  /** Where the range was looked up: at the fetch offset, or after the empty batches that were skipped. */
  readonly lookupOffset: number;
  /** Set instead of `range` if a non-blocking read needs data that is not in the page cache. */
  readonly cold: ColdRead | null;
}

/** The result of a timestamp lookup. */
export interface TimestampAndOffset {
  readonly offset: number;
  /**
   * Milliseconds since the epoch, rounded to the nearest double above 2^53. -1 if the record has no
   * timestamp.
   */
  readonly timestampMs: number;
  /** The leader epoch of the record's batch, or -1 if unknown. */
  readonly leaderEpoch: number;
}

/** The end of a leader epoch: all records with epochs up to `epoch` are below `endOffset`. */
export interface EpochEnd {
  readonly epoch: number;
  readonly endOffset: number;
}
