import { BATCH_OVERHEAD_BYTES } from './batch.ts';
import { readInt64 } from './int64.ts';

/**
 * Legacy message sets (magic 0 and 1). They are never accepted or written, but old log directories may still
 * contain them, so scanning and recovery must be able to skip them. See formats.md §3.
 *
 * ```
 *  0 offset     int64    16 magic      int8
 *  8 size       int32    17 attributes int8
 * 12 crc        uint32   18 timestamp  int64 (magic 1 only), followed by the key and value
 * ```
 *
 * The CRC-32 covers everything from `magic` to the end of the entry.
 */

/** Byte positions of the fields, relative to the start of the entry. */
const LegacyField = { size: 8, crc: 12, magic: 16, timestamp: 18 } as const;

/**
 * An entry in a legacy message set. A compressed entry is a wrapper that has the offset of its last inner
 * message.
 */
export interface LegacyEntry {
  readonly lastOffset: number;
  readonly sizeBytes: number;
  /** -1 for magic 0. */
  readonly maxTimestampMs: number;
}

/** Reads the entry at `start`. At least 26 bytes must be available. */
export function readLegacyEntry(buffer: Buffer, start: number): LegacyEntry {
  return {
    lastOffset: readInt64(buffer, start),
    sizeBytes: buffer.readInt32BE(start + LegacyField.size) + BATCH_OVERHEAD_BYTES,
    maxTimestampMs:
      buffer.readInt8(start + LegacyField.magic) === 0
        ? -1
        : readInt64(buffer, start + LegacyField.timestamp),
  };
}

/** Whether the entry's CRC matches. The buffer must contain the entire entry. */
export function isLegacyCrcValid(buffer: Buffer, start: number): boolean {
  const end = start + buffer.readInt32BE(start + LegacyField.size) + BATCH_OVERHEAD_BYTES;
  let crc = -1;
  for (let i = start + LegacyField.magic; i < end; i++) {
    crc = (CRC_TABLE[(crc ^ (buffer[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  }
  return (crc ^ -1) >>> 0 === buffer.readUInt32BE(start + LegacyField.crc);
}

/** CRC-32 (IEEE 802.3), reflected. */
const CRC_TABLE = new Int32Array(256);
for (let n = 0; n < 256; n++) {
  let value = n;
  for (let bit = 0; bit < 8; bit++) value = value & 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1;
  CRC_TABLE[n] = value;
}
