import { readVarint, varintEnd, writeVarint, writeVarlong, writeVarlongWide } from '../../base/varint.ts';
import { BatchDecision, type CompactionJob, type OffsetTable } from '../../io/compaction.ts';
import type { CompressionCodec, Compute, ComputeError } from '../../io/compute.ts';
import {
  BATCH_HEADER_BYTES,
  BatchAttribute,
  BatchField,
  type BatchView,
  isKnownCodec,
  NONE,
} from '../../records/batch.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import { BLOCK_BUDGET_BYTES } from '../../records/block-budget.ts';
import { replaceBlock } from '../../records/builder.ts';
import { decompressBlock, type RecordBlock } from '../../records/reader.ts';
import { RecordCursor } from '../../records/record-cursor.ts';
import { renumberOffsets } from '../../records/record-inspection.ts';
import type { Steps } from '../../base/steps.ts';
import { UncleanableLogError } from './cleaning-error.ts';

/** Records processed between yields. */
export const RECORDS_PER_STEP = 64;
/** An empty block. A block is the records section of a batch, after its header. */
const NO_BLOCK = Buffer.alloc(0);

export interface FilteredBatch {
  /** The batch itself, a replacement with the same offsets, or null if it is dropped. */
  readonly bytes: Buffer | null;
  /** Records that were dropped because they have no key. */
  readonly invalidRecords: number;
}

/**
 * Returns the time after which the batch's tombstones or markers may be removed, or null if unset. KIP-534
 * stores it in `baseTimestamp` and sets attribute bit 6.
 */
export function deleteHorizonOf(batch: BatchView): number | null {
  return (batch.attributes & BatchAttribute.deleteHorizon) === 0 ? null : batch.baseTimestamp;
}

/**
 * Returns the uncompressed records of a batch as `[start, end)` of `buffer`.
 * @throws UncleanableLogError if the batch is corrupt
 */
export function* decompressRecords(batch: BatchView, compute: Compute): Steps<RecordBlock> {
  const { buffer, start, codec, sizeBytes } = batch;
  if (codec === 0) return { buffer, start: start + BATCH_HEADER_BYTES, end: start + sizeBytes };
  if (!isKnownCodec(codec)) throw corruptBatchError(batch, `unknown compression codec ${codec}`);
  const block = yield* awaitBytes((done) => decompressBlock(batch, compute, BLOCK_BUDGET_BYTES, done));
  if (block instanceof Error) throw corruptBatchError(batch, block.message);
  return { buffer: block, start: 0, end: block.length };
}

/**
 * Removes obsolete records from a magic 2 batch. The batch's bytes must stay valid until this returns.
 * @param decision `BatchDecision` bits
 * @throws UncleanableLogError
 */
export function* filterBatch(
  batch: BatchView,
  decision: number,
  { table, newHorizonMs }: CompactionJob,
  compute: Compute,
): Steps<FilteredBatch> {
  const { recordCount } = batch;
  const kept =
    (decision & BatchDecision.discardRecords) !== 0 || recordCount === 0
      ? null
      : yield* selectRecords(batch, yield* decompressRecords(batch, compute), decision, table);
  const invalidRecords = kept?.invalidRecords ?? 0;
  if (kept === null || kept.count === 0) {
    if ((decision & BatchDecision.retainIfEmpty) === 0) return { bytes: null, invalidRecords };
    return { bytes: recordCount === 0 ? bytesOf(batch) : emptyBatch(batch, compute), invalidRecords };
  }
  const isObsoleteMarker = (decision & BatchDecision.obsoleteMarker) !== 0;
  const needsHorizon = (kept.hasTombstone || isObsoleteMarker) && deleteHorizonOf(batch) === null;
  if (!needsHorizon && !kept.isRenumbered && kept.count === recordCount)
    return { bytes: bytesOf(batch), invalidRecords };
  const header = Buffer.from(batch.buffer.subarray(batch.start, batch.start + BATCH_HEADER_BYTES));
  header.writeInt32BE(kept.count, BatchField.recordCount);
  if (!batch.isLogAppendTime) header.writeBigInt64BE(kept.maxTimestamp, BatchField.maxTimestamp);
  let block: Buffer;
  if (needsHorizon) {
    const base = batch.buffer.readBigInt64BE(batch.start + BatchField.baseTimestamp);
    const horizon = BigInt(newHorizonMs);
    // The horizon replaces the base timestamp, so the records' timestamp deltas must be rewritten.
    header.writeBigInt64BE(horizon, BatchField.baseTimestamp);
    header.writeInt16BE(batch.attributes | BatchAttribute.deleteHorizon, BatchField.attributes);
    block = yield* shiftTimestamps(kept.parts, base - horizon);
  } else block = Buffer.concat(kept.parts);
  const codec = batch.codec as CompressionCodec;
  if (codec !== 0) {
    const uncompressed = block;
    const compressed = yield* awaitBytes((done) => compute.compress(codec, uncompressed, null, done));
    if (compressed instanceof Error) throw corruptBatchError(batch, compressed.message);
    block = compressed;
  }
  return { bytes: replaceBlock(header, 0, block, codec, compute), invalidRecords };
}

function bytesOf({ buffer, start, sizeBytes }: BatchView): Buffer {
  return buffer.subarray(start, start + sizeBytes);
}

interface RetainedRecords {
  /** The bytes of the retained records, with adjacent records merged into one slice. */
  readonly parts: Buffer[];
  readonly count: number;
  readonly invalidRecords: number;
  readonly hasTombstone: boolean;
  /** At least -1 (no timestamp). */
  readonly maxTimestamp: bigint;
  /** Whether invalid offset deltas were corrected. */
  readonly isRenumbered: boolean;
}

function* selectRecords(
  batch: BatchView,
  block: RecordBlock,
  decision: number,
  table: OffsetTable,
): Steps<RetainedRecords> {
  const { lastOffsetDelta, recordCount, isControl } = batch;
  const cursor = new BatchCursor(batch, block.buffer, block.start, block.end);
  const parts: Buffer[] = [];
  // The current run of adjacent retained records is `[runStart, runEnd)`.
  let runStart = -1;
  let runEnd = -1;
  let recordsRead = 0;
  let count = 0;
  let invalidRecords = 0;
  let hasTombstone = false;
  let maxTimestamp: number | bigint = NONE;
  let hasInvalidOffsets = false;
  while (cursor.next()) {
    if (cursor.offsetDelta !== cursor.effectiveOffsetDelta) hasInvalidOffsets = true;
    // Markers are removed only at the batch level.
    if (isControl || shouldRetain(cursor, decision, table)) {
      count++;
      if (cursor.valueStart < 0) hasTombstone = true;
      const { timestamp } = cursor;
      if (timestamp > maxTimestamp) maxTimestamp = timestamp;
      if (runEnd !== cursor.recordStart) {
        if (runStart >= 0) parts.push(block.buffer.subarray(runStart, runEnd));
        runStart = cursor.recordStart;
      }
      runEnd = cursor.recordEnd;
    } else if (cursor.keyStart < 0) invalidRecords++;
    if (++recordsRead % RECORDS_PER_STEP === 0) yield;
  }
  if (cursor.corrupt || recordsRead !== recordCount || recordCount > lastOffsetDelta + 1)
    throw corruptBatchError(batch, 'malformed records');
  // Effective offsets depend on the neighboring records, so they must be stored before any is removed.
  if (hasInvalidOffsets) {
    const buffer = yield* renumberOffsets(batch, block.buffer.subarray(block.start, block.end));
    const retained = yield* selectRecords(batch, { buffer, start: 0, end: buffer.length }, decision, table);
    return { ...retained, isRenumbered: true };
  }
  if (runStart >= 0) parts.push(block.buffer.subarray(runStart, runEnd));
  return {
    parts,
    count,
    invalidRecords,
    hasTombstone,
    maxTimestamp: BigInt(maxTimestamp),
    isRenumbered: false,
  };
}

function shouldRetain(cursor: BatchCursor, decision: number, table: OffsetTable): boolean {
  const offset = cursor.effectiveOffset;
  // Records beyond the map must not be compacted yet.
  if (offset > table.latestOffset) return true;
  // A record without a key is invalid in a compacted log. Drop it, as Kafka does.
  if (cursor.keyStart < 0) return false;
  // Drop a superseded record. The latest record for a key is kept unless it is an expired tombstone.
  if (offset < table.get(cursor.buffer, cursor.keyStart, cursor.keyEnd)) return false;
  return cursor.valueStart >= 0 || (decision & BatchDecision.removeTombstones) === 0;
}

/** Builds a header-only batch that preserves the offsets, producer and sequence, as Kafka does. */
export function emptyBatch(batch: BatchView, compute: Compute): Buffer {
  const header = Buffer.from(batch.buffer.subarray(batch.start, batch.start + BATCH_HEADER_BYTES));
  header.writeInt32BE(0, BatchField.recordCount);
  header.writeBigInt64BE(BigInt(NONE), BatchField.baseTimestamp);
  header.writeInt16BE(batch.attributes & ~BatchAttribute.deleteHorizon, BatchField.attributes);
  return replaceBlock(header, 0, NO_BLOCK, 0, compute);
}

/** Adds `shift` to each record's timestamp delta, to compensate for a changed base timestamp. */
function* shiftTimestamps(parts: readonly Buffer[], shift: bigint): Steps<Buffer<ArrayBuffer>> {
  const out = Buffer.allocUnsafeSlow(
    parts.reduce((sum, part) => sum + part.length + maxGrowthBytes(part), 0),
  );
  const cursor = new RecordCursor();
  // A varlong takes at most 10 bytes.
  const scratch = Buffer.alloc(10);
  let position = 0;
  let recordsRead = 0;
  for (const block of parts) {
    cursor.reset(block, 0, block.length);
    while (cursor.next()) {
      const delta = (cursor.wideTimestampDelta ?? BigInt(cursor.timestampDelta)) + shift;
      const remainingBytes = cursor.recordEnd - cursor.offsetDeltaStart;
      const deltaBytes = isSafeInteger(delta)
        ? writeVarlong(scratch, 0, Number(delta))
        : writeVarlongWide(scratch, 0, BigInt.asIntN(64, delta));
      // The record length covers the attributes byte, the new delta and the unchanged remainder.
      position = writeVarint(out, position, 1 + deltaBytes + remainingBytes);
      out[position++] = attributesOf(cursor);
      position += scratch.copy(out, position, 0, deltaBytes);
      position += block.copy(out, position, cursor.offsetDeltaStart, cursor.recordEnd);
      if (++recordsRead % RECORDS_PER_STEP === 0) yield;
    }
  }
  return out.subarray(0, position);
}

/** Returns the attributes byte of the current record, which follows its length. */
function attributesOf(cursor: RecordCursor): number {
  readVarint(cursor.buffer, cursor.recordStart, cursor.recordEnd);
  return cursor.buffer[varintEnd()] as number;
}

/** Returns an upper bound on how much the block can grow when its timestamp deltas are rewritten. */
function maxGrowthBytes(block: Buffer): number {
  // The shortest record takes 7 bytes; a delta grows by at most 9, a length by at most 4.
  return Math.ceil(block.length / 7) * 13;
}

function isSafeInteger(value: bigint): boolean {
  return value >= BigInt(Number.MIN_SAFE_INTEGER) && value <= BigInt(Number.MAX_SAFE_INTEGER);
}

/** Waits for an asynchronous compression or decompression, and returns its output or error. */
export function* awaitBytes(
  start: (done: (error: ComputeError | null, output: Buffer | null) => void) => void,
): Steps<Buffer | ComputeError> {
  let result = null as Buffer | ComputeError | null;
  yield (resume) => {
    start((error, output) => {
      result = error ?? output;
      resume();
    });
  };
  // The batch may be intact but too large for this broker, so it must not be reported as corrupt.
  if (result instanceof Error && result.reason === 'limit-exceeded') throw result;
  return result as Buffer | ComputeError;
}

export function corruptBatchError(batch: BatchView, reason: string): UncleanableLogError {
  return new UncleanableLogError(`Cannot clean the batch at offset ${batch.baseOffset}: ${reason}`);
}
