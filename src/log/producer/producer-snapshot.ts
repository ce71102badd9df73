import type { Compute } from '../../io/compute.ts';
import { NONE } from '../../records/batch.ts';
import { readInt64, writeInt64 } from '../../records/int64.ts';
import { CheckpointFormatError } from '../directory/checkpoint-file.ts';
import { type EntryFilter, ProducerEntry } from './producer-entry.ts';
import { finishSteps, type Steps } from '../../base/steps.ts';

/**
 * `{offset}.snapshot` (formats.md §8): an int16 version (1), a uint32 CRC-32C of the rest of the file,
 * an int32 count, and then 46-byte entries:
 *
 * ```
 *  0 producerId int64  |  8 epoch int16     | 10 lastSequence int32     | 14 lastOffset int64
 * 22 offsetDelta int32 | 26 timestamp int64 | 34 coordinatorEpoch int32 | 38 currentTxnFirstOffset int64
 * ```
 */
const VERSION = 1;
const HEADER_BYTES = 10;
const CRC_POSITION = 2;
/** The CRC covers everything from the count on. */
const COUNT_POSITION = 6;
const ENTRY_BYTES = 46;

/** Entries encoded or decoded between yields. */
const ENTRIES_PER_STEP = 256;

/** Encodes a snapshot synchronously. */
export function encodeProducerSnapshot(entries: Iterable<ProducerEntry>, compute: Compute): Buffer {
  return finishSteps(encodeInSteps([...entries], compute));
}

/** Encodes a snapshot incrementally. The entries must not change until it completes. */
export function* encodeInSteps(entries: readonly ProducerEntry[], compute: Compute): Steps<Buffer> {
  const out = Buffer.allocUnsafe(HEADER_BYTES + entries.length * ENTRY_BYTES);
  out.writeInt16BE(VERSION, 0);
  out.writeInt32BE(entries.length, COUNT_POSITION);
  let crc = compute.crc32c(out, COUNT_POSITION, HEADER_BYTES);
  for (let first = 0; first < entries.length; first += ENTRIES_PER_STEP) {
    const end = Math.min(first + ENTRIES_PER_STEP, entries.length);
    for (let i = first; i < end; i++) encodeEntry(entries[i] as ProducerEntry, out, positionOf(i));
    crc = compute.crc32c(out, positionOf(first), positionOf(end), crc);
    yield;
  }
  out.writeUInt32BE(crc, CRC_POSITION);
  return out;
}

function positionOf(index: number): number {
  return HEADER_BYTES + index * ENTRY_BYTES;
}

function encodeEntry(entry: ProducerEntry, out: Buffer, position: number): void {
  const batch = entry.lastBatch;
  writeInt64(out, position, entry.producerId);
  out.writeInt16BE(entry.epoch, position + 8);
  out.writeInt32BE(batch?.lastSequence ?? NONE, position + 10);
  writeInt64(out, position + 14, batch?.lastOffset ?? NONE);
  out.writeInt32BE(batch?.offsetDelta ?? 0, position + 22);
  writeInt64(out, position + 26, entry.lastTimestampMs);
  out.writeInt32BE(entry.coordinatorEpoch, position + 34);
  writeInt64(out, position + 38, entry.currentTxnFirstOffset);
}

/**
 * Decodes a snapshot synchronously.
 * @throws CheckpointFormatError if it is corrupt
 */
export function decodeProducerSnapshot(bytes: Buffer, compute: Compute): ProducerEntry[] {
  return finishSteps(decodeInSteps(bytes, compute));
}

/**
 * Decodes a snapshot incrementally.
 * @throws CheckpointFormatError if it is corrupt
 */
export function* decodeInSteps(
  bytes: Buffer,
  compute: Compute,
  filter: EntryFilter = (entry) => entry,
): Steps<ProducerEntry[]> {
  if (bytes.length < HEADER_BYTES) throw new CheckpointFormatError('producer snapshot is truncated');
  const version = bytes.readInt16BE(0);
  if (version !== VERSION)
    throw new CheckpointFormatError(`producer snapshot has unsupported version ${version}`);
  if (compute.crc32c(bytes, COUNT_POSITION, bytes.length) !== bytes.readUInt32BE(CRC_POSITION)) {
    throw new CheckpointFormatError('producer snapshot has an invalid CRC');
  }
  const count = bytes.readInt32BE(COUNT_POSITION);
  if (bytes.length !== HEADER_BYTES + count * ENTRY_BYTES) {
    throw new CheckpointFormatError(
      `producer snapshot size of ${bytes.length} bytes does not match its ${count} entries`,
    );
  }
  const entries: ProducerEntry[] = [];
  for (let i = 0; i < count; i++) {
    const entry = filter(decodeEntry(bytes, positionOf(i)));
    if (entry !== null) entries.push(entry);
    if (i % ENTRIES_PER_STEP === ENTRIES_PER_STEP - 1) yield;
  }
  return entries;
}

function decodeEntry(bytes: Buffer, position: number): ProducerEntry {
  const entry = new ProducerEntry(readInt64(bytes, position));
  const epoch = bytes.readInt16BE(position + 8);
  const lastOffset = readInt64(bytes, position + 14);
  const timestampMs = readInt64(bytes, position + 26);
  // The last offset is -1 for a producer that has no data batch in its current epoch.
  if (lastOffset >= 0) {
    const lastSequence = bytes.readInt32BE(position + 10);
    entry.addBatch(epoch, {
      lastSequence,
      lastOffset,
      offsetDelta: bytes.readInt32BE(position + 22),
      timestampMs,
    });
  }
  entry.epoch = epoch;
  entry.lastTimestampMs = timestampMs;
  entry.coordinatorEpoch = bytes.readInt32BE(position + 34);
  entry.currentTxnFirstOffset = readInt64(bytes, position + 38);
  return entry;
}
