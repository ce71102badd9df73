import { assert } from '../base/assert.ts';
import { varintSize, writeVarint } from '../base/varint.ts';
import { type BatchView, NONE } from './batch.ts';
import { BatchCursor } from './batch-cursor.ts';
import type { RecordCursor } from './record-cursor.ts';
import type { RecordError } from './record-error.ts';
import type { Steps } from '../base/steps.ts';

/**
 * The slow path of record validation. It identifies the offending records of a batch that is about to be
 * rejected, handles timestamps beyond 2^53 with 64-bit arithmetic, and renumbers offset deltas.
 */

/** The subset of `ProduceRules` that `inspectRecords` needs. */
export interface InspectionRules {
  readonly name: string;
  readonly compacted: boolean;
  readonly logAppendTime: boolean;
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
}

/** Result of inspecting a block of well-formed records. */
export interface Inspection {
  readonly recordErrors: readonly RecordError[];
  /** Whether any record error concerns a timestamp. */
  readonly invalidTimestamp: boolean;
  /** High and low halves of the largest record timestamp, which is at least -1. */
  readonly maxTimestampHigh: number;
  readonly maxTimestampLow: number;
  readonly sequentialOffsets: boolean;
}

/** Maximum number of record errors reported per batch. */
const MAX_RECORD_ERRORS = 1000;

/** Yield to the event loop after this many records or copied bytes. */
const RECORDS_PER_STEP = 4096;
const BYTES_PER_STEP = 1024 * 1024;
/** Maximum growth of a renumbered record: four bytes for the offset delta and one for the length. */
const MAX_GROWTH_BYTES = 5;

/**
 * Checks each record of `block`, which must have passed `walkRecords`. Stops after `MAX_RECORD_ERRORS`
 * errors.
 */
export function* inspectRecords(
  batch: BatchView,
  block: Buffer,
  rules: InspectionRules,
  nowMs: number,
): Steps<Inspection> {
  const cursor = new BatchCursor(batch, block);
  const recordErrors: RecordError[] = [];
  let max = -1n;
  let invalidTimestamp = false;
  let sequentialOffsets = true;
  for (let index = 0; recordErrors.length < MAX_RECORD_ERRORS && cursor.next(); index++) {
    if (index % RECORDS_PER_STEP === RECORDS_PER_STEP - 1) yield;
    const timestamp = BigInt(cursor.timestamp);
    if (timestamp > max) max = timestamp;
    if (cursor.offsetDelta !== index) sequentialOffsets = false;
    let message = checkKey(cursor, rules);
    if (message === null) {
      message = checkTimestamp(timestamp, batch.isLogAppendTime, rules, nowMs);
      if (message !== null) invalidTimestamp = true;
    }
    if (message !== null) recordErrors.push({ batchIndex: index, message });
  }
  return {
    recordErrors,
    invalidTimestamp,
    maxTimestampHigh: Number(max >> 32n),
    maxTimestampLow: Number(max & 0xffffffffn),
    sequentialOffsets,
  };
}

function checkKey(cursor: RecordCursor, rules: InspectionRules): string | null {
  if (!rules.compacted || cursor.keyStart >= 0) return null;
  return `A record without a key cannot be written to the compacted topic of ${rules.name}`;
}

function checkTimestamp(
  timestamp: bigint,
  isLogAppendTime: boolean,
  rules: InspectionRules,
  nowMs: number,
): string | null {
  // As in Kafka, if the topic uses CreateTime and the record has a timestamp, only the range is checked. In
  // all other cases, a batch with the LogAppendTime flag is rejected.
  if (!rules.logAppendTime && timestamp !== BigInt(NONE)) {
    const ageMs = Number(BigInt(nowMs) - timestamp);
    if (ageMs <= rules.timestampBeforeMaxMs && -ageMs <= rules.timestampAfterMaxMs) return null;
    const limit =
      ageMs > 0 ? `${rules.timestampBeforeMaxMs} ms before` : `${rules.timestampAfterMaxMs} ms after`;
    return `Timestamp ${timestamp} is out of range: more than ${limit} the broker's current time ${nowMs}`;
  }
  return isLogAppendTime ? 'A producer must not set the timestamp type to LogAppendTime' : null;
}

/**
 * Copies the well-formed records of `batch` with their effective offset deltas, which are 0, 1, 2, … unless
 * the batch has been compacted. All other bytes are preserved.
 */
export function* renumberOffsets(batch: BatchView, block: Buffer): Steps<Buffer> {
  const cursor = new BatchCursor(batch, block);
  const out = Buffer.allocUnsafe(block.length + MAX_GROWTH_BYTES * batch.recordCount);
  let position = 0;
  let stepStart = 0;
  for (let index = 0; cursor.next(); index++) {
    const start = bodyStart(cursor);
    const headBytes = cursor.offsetDeltaStart - start;
    const tailBytes = cursor.recordEnd - cursor.offsetDeltaEnd;
    position = writeVarint(out, position, headBytes + varintSize(cursor.effectiveOffsetDelta) + tailBytes);
    position += block.copy(out, position, start, cursor.offsetDeltaStart);
    position = writeVarint(out, position, cursor.effectiveOffsetDelta);
    position += block.copy(out, position, cursor.offsetDeltaEnd, cursor.recordEnd);
    if (index % RECORDS_PER_STEP === RECORDS_PER_STEP - 1 || position - stepStart > BYTES_PER_STEP) {
      stepStart = position;
      yield;
    }
  }
  assert(!cursor.corrupt, 'only well-formed records can be renumbered');
  return out.subarray(0, position);
}

/** Returns the position after the record's length prefix. */
function bodyStart(cursor: RecordCursor): number {
  let position = cursor.recordStart;
  // Every byte of a varint except the last has its high bit set.
  while ((cursor.buffer[position] as number) > 0x7f) position++;
  return position + 1;
}
