import type { Compute, CompressionCodec } from '../io/compute.ts';
import { shiftCrcDifference } from './crc-shift.ts';
import { fromHalves, readInt64, writeInt64 } from './int64.ts';

/**
 * Record batch format (magic 2). The header is 61 bytes, big-endian (formats.md §2):
 *
 * ```
 *  0 baseOffset           int64   21 attributes      int16   43 producerId     int64
 *  8 batchLength          int32   23 lastOffsetDelta int32   51 producerEpoch  int16
 * 12 partitionLeaderEpoch int32   27 baseTimestamp   int64   53 baseSequence   int32
 * 16 magic                int8    35 maxTimestamp    int64   57 recordCount    int32
 * 17 crc                  uint32                             61 records
 * ```
 *
 * The CRC-32C starts at `attributes`, so the offset and epoch can be patched without recomputing it.
 */

/** Header size of a batch with magic 2. */
export const BATCH_HEADER_BYTES = 61;
/** Size of the base offset and length fields, which `batchLength` does not include. */
export const BATCH_OVERHEAD_BYTES = 12;
/** Size of the header up to and including the magic byte. The same for every magic. */
export const HEADER_BYTES_TO_MAGIC = 17;
/** The only magic that is accepted and written. */
export const CURRENT_MAGIC = 2;
/** Minimum valid `batchLength` for any magic, the size of an empty magic 0 record. */
export const MIN_LEGACY_LENGTH = 14;

/** Byte positions of the header fields, relative to the start of the batch. */
export const BatchField = {
  baseOffset: 0,
  batchLength: 8,
  partitionLeaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const;

/** Bits of `attributes`. */
export const BatchAttribute = {
  codecMask: 0x07,
  logAppendTime: 0x08,
  transactional: 0x10,
  control: 0x20,
  deleteHorizon: 0x40,
} as const;

/** Sentinel for an absent producer ID, epoch, sequence or timestamp. */
export const NONE = -1;
/** Sequence numbers wrap from 2147483647 to 0. */
const SEQUENCE_MODULUS = 0x8000_0000;

/** Returns `sequence + increment`, wrapped to 0..2147483647. */
export function addToSequence(sequence: number, increment: number): number {
  const sum = sequence + increment;
  return sum < SEQUENCE_MODULUS ? sum : sum - SEQUENCE_MODULUS;
}

/**
 * A flyweight view of a batch header. Getters read directly from the buffer, so the view is valid only as
 * long as the bytes are. Use `moveTo` to point it at another batch without allocating.
 */
export class BatchView {
  buffer: Buffer = EMPTY;
  /** Position of the batch in `buffer`. */
  start = 0;

  /** Points the view at the batch at `start`. The buffer must contain at least the header. */
  moveTo(buffer: Buffer, start: number): this {
    this.buffer = buffer;
    this.start = start;
    return this;
  }

  /** Drops the buffer reference so that a long-lived view does not pin a large buffer. */
  release(): void {
    this.buffer = EMPTY;
    this.start = 0;
  }

  get baseOffset(): number {
    return readInt64(this.buffer, this.start + BatchField.baseOffset);
  }

  /** Size of the batch, including the header. */
  get sizeBytes(): number {
    return this.buffer.readInt32BE(this.start + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
  }

  get partitionLeaderEpoch(): number {
    return this.buffer.readInt32BE(this.start + BatchField.partitionLeaderEpoch);
  }

  get magic(): number {
    return this.buffer.readInt8(this.start + BatchField.magic);
  }

  /** The stored CRC, unsigned. */
  get crc(): number {
    return this.buffer.readUInt32BE(this.start + BatchField.crc);
  }

  get attributes(): number {
    return this.buffer.readInt16BE(this.start + BatchField.attributes);
  }

  get lastOffsetDelta(): number {
    return this.buffer.readInt32BE(this.start + BatchField.lastOffsetDelta);
  }

  /** Offset of the last record originally in the batch. Compaction preserves it. */
  get lastOffset(): number {
    return this.baseOffset + this.lastOffsetDelta;
  }

  /** The offset after the batch's last record. */
  get endOffset(): number {
    return this.lastOffset + 1;
  }

  /** Rounded to the nearest double; see `readInt64`. */
  get baseTimestamp(): number {
    return readInt64(this.buffer, this.start + BatchField.baseTimestamp);
  }

  /** Rounded to the nearest double. Use `maxTimestampHigh` and `maxTimestampLow` for the exact value. */
  get maxTimestamp(): number {
    return fromHalves(this.maxTimestampHigh, this.maxTimestampLow);
  }

  get maxTimestampHigh(): number {
    return this.buffer.readInt32BE(this.start + BatchField.maxTimestamp);
  }

  get maxTimestampLow(): number {
    return this.buffer.readUInt32BE(this.start + BatchField.maxTimestamp + 4);
  }

  /** -1 if the batch has no producer ID. */
  get producerId(): number {
    return readInt64(this.buffer, this.start + BatchField.producerId);
  }

  get producerEpoch(): number {
    return this.buffer.readInt16BE(this.start + BatchField.producerEpoch);
  }

  get baseSequence(): number {
    return this.buffer.readInt32BE(this.start + BatchField.baseSequence);
  }

  /** Sequence number of the last record, or -1 if the batch has no sequence. */
  get lastSequence(): number {
    const first = this.baseSequence;
    return first < 0 ? NONE : addToSequence(first, this.lastOffsetDelta);
  }

  get recordCount(): number {
    return this.buffer.readInt32BE(this.start + BatchField.recordCount);
  }

  /** Compression codec ID in 0..7, of which only 0..4 are defined. */
  get codec(): number {
    return this.attributes & BatchAttribute.codecMask;
  }

  get isTransactional(): boolean {
    return (this.attributes & BatchAttribute.transactional) !== 0;
  }

  get isControl(): boolean {
    return (this.attributes & BatchAttribute.control) !== 0;
  }

  /** Whether `maxTimestamp` overrides the timestamp of every record. */
  get isLogAppendTime(): boolean {
    return (this.attributes & BatchAttribute.logAppendTime) !== 0;
  }

  /** Whether the batch has a producer ID, which is any value other than -1. */
  get hasProducerId(): boolean {
    return (
      this.buffer.readInt32BE(this.start + BatchField.producerId) !== NONE ||
      this.buffer.readUInt32BE(this.start + BatchField.producerId + 4) !== 0xffffffff
    );
  }
}

const EMPTY = Buffer.alloc(0);

/** Whether `bytes` holds the entire batch that begins at `start`. */
export function isCompleteBatch(bytes: Buffer, start: number): boolean {
  if (start + BATCH_HEADER_BYTES > bytes.length) return false;
  const sizeBytes = BATCH_OVERHEAD_BYTES + bytes.readInt32BE(start + BatchField.batchLength);
  return sizeBytes >= BATCH_HEADER_BYTES && start + sizeBytes <= bytes.length;
}

/** Computes the unsigned CRC-32C of the batch in `[start, start + sizeBytes)`. */
export function computeBatchCrc(compute: Compute, buffer: Buffer, start: number, sizeBytes: number): number {
  return compute.crc32c(buffer, start + BatchField.attributes, start + sizeBytes);
}

/** Whether the stored CRC matches. The buffer must contain the entire batch. */
export function isCrcValid(compute: Compute, buffer: Buffer, start: number, sizeBytes: number): boolean {
  return computeBatchCrc(compute, buffer, start, sizeBytes) === buffer.readUInt32BE(start + BatchField.crc);
}

/** Sets the base offset and leader epoch in place. The CRC does not cover these fields. */
export function assignOffsetAndEpoch(buffer: Buffer, start: number, baseOffset: number, epoch: number): void {
  writeInt64(buffer, start + BatchField.baseOffset, baseOffset);
  buffer.writeInt32BE(epoch, start + BatchField.partitionLeaderEpoch);
}

/** Reading this many bytes takes about 4 µs. The new CRC of a larger batch is derived from the old one. */
const MAX_RECOMPUTED_CRC_BYTES = 64 * 1024;

/**
 * Sets the timestamp type and max timestamp in place and updates the CRC, unless they already match. The CRC
 * must be valid.
 * @returns Whether the batch was modified.
 */
export function assignMaxTimestamp(
  compute: Compute,
  view: BatchView,
  timestamp: { readonly logAppendTime: boolean; readonly high: number; readonly low: number },
): boolean {
  if (
    view.isLogAppendTime === timestamp.logAppendTime &&
    view.maxTimestampHigh === timestamp.high &&
    view.maxTimestampLow === timestamp.low
  ) {
    return false;
  }
  const { buffer, start } = view;
  const attributes = timestamp.logAppendTime
    ? view.attributes | BatchAttribute.logAppendTime
    : view.attributes & ~BatchAttribute.logAppendTime;
  const { sizeBytes } = view;
  const prefixBytes = sizeBytes > MAX_RECOMPUTED_CRC_BYTES ? BATCH_HEADER_BYTES : sizeBytes;
  const oldPrefixCrc =
    prefixBytes === sizeBytes ? view.crc : computeBatchCrc(compute, buffer, start, prefixBytes);
  buffer.writeInt16BE(attributes, start + BatchField.attributes);
  buffer.writeInt32BE(timestamp.high, start + BatchField.maxTimestamp);
  buffer.writeUInt32BE(timestamp.low, start + BatchField.maxTimestamp + 4);
  const difference = oldPrefixCrc ^ computeBatchCrc(compute, buffer, start, prefixBytes);
  buffer.writeInt32BE(
    view.crc ^ shiftCrcDifference(difference, sizeBytes - prefixBytes),
    start + BatchField.crc,
  );
  return true;
}

/** Producer IDs from another cluster are moved here, far above those that any controller assigns. */
export const FIRST_IMPORTED_PRODUCER_ID = 2 ** 52;
/**
 * All schema registries write with this ID and continue its sequence from the log (ADR 47), so a mirror keeps
 * it. It is above the IDs that controllers allocate.
 */
export const REGISTRY_PRODUCER_ID = 0x000f_5343_4845_4d41;

/**
 * Sets the producer ID in place, and needs only the header. Adjusts the CRC instead of recomputing it, so
 * that a corrupt batch stays detectable.
 */
export function assignProducerId(view: BatchView, producerId: number): void {
  const { buffer, start } = view;
  const position = start + BatchField.producerId;
  // The CRC consumes its input as little-endian words.
  const first = buffer.readInt32LE(position);
  const second = buffer.readInt32LE(position + 4);
  writeInt64(buffer, position, producerId);
  const difference =
    shiftCrcDifference(first ^ buffer.readInt32LE(position), 4) ^ second ^ buffer.readInt32LE(position + 4);
  const remainingBytes = view.sizeBytes - BatchField.producerId - 4;
  buffer.writeInt32BE(view.crc ^ shiftCrcDifference(difference, remainingBytes), start + BatchField.crc);
}

/** Whether `codec` is none (0), gzip (1), snappy (2), lz4 (3) or zstd (4). */
export function isKnownCodec(codec: number): codec is CompressionCodec {
  return codec >= 0 && codec <= 4;
}
