import { ErrorCode } from '../base/errors.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  CURRENT_MAGIC,
  HEADER_BYTES_TO_MAGIC,
  MIN_LEGACY_LENGTH,
} from './batch.ts';

/** Describes why a partition's data in a Produce request is not exactly one valid batch. */
export interface FramingError {
  readonly code: ErrorCode;
  readonly message: string;
}

const NO_BATCH = framingError(
  ErrorCode.INVALID_RECORD,
  'There must be one record batch per partition, found none',
);
// Kafka treats a truncated batch like a missing one, so the error code is the same.
const TRUNCATED = framingError(ErrorCode.INVALID_RECORD, 'The record batch is truncated');
const BAD_LENGTH = framingError(ErrorCode.CORRUPT_MESSAGE, 'The record batch has an invalid length');
const BAD_MAGIC = framingError(ErrorCode.CORRUPT_MESSAGE, 'The record batch has an unknown magic value');
const UNSUPPORTED_MAGIC = framingError(
  ErrorCode.INVALID_RECORD,
  'Only record batches with magic 2 can be produced',
);
const MULTIPLE_BATCHES = framingError(
  ErrorCode.INVALID_RECORD,
  'There must be one record batch per partition, found several',
);

function framingError(code: ErrorCode, message: string): FramingError {
  return { code, message };
}

/**
 * Returns null if `[start, end)` holds exactly one complete batch with magic 2. A trailing partial batch is
 * allowed, because log readers ignore one too. The error codes and their precedence match Apache Kafka 4.2.1
 * (see `test/interop/protocol/produce-differences.test.ts`).
 */
export function checkFraming(buffer: Buffer, start: number, end: number): FramingError | null {
  const available = end - start;
  if (available === 0) return NO_BATCH;
  if (available < BATCH_OVERHEAD_BYTES) return TRUNCATED;
  const length = buffer.readInt32BE(start + BatchField.batchLength);
  if (length < MIN_LEGACY_LENGTH) return BAD_LENGTH;
  if (available < HEADER_BYTES_TO_MAGIC) return TRUNCATED;
  const magic = buffer.readInt8(start + BatchField.magic);
  if (magic < 0 || magic > CURRENT_MAGIC) return BAD_MAGIC;
  if (magic !== CURRENT_MAGIC) return UNSUPPORTED_MAGIC;
  if (length < BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES) return BAD_LENGTH;
  if (length + BATCH_OVERHEAD_BYTES > available) return TRUNCATED;
  return checkTrailingBytes(buffer, start + length + BATCH_OVERHEAD_BYTES, end);
}

/** Checks the bytes after the first batch. Only a partial batch with a plausible header is allowed. */
function checkTrailingBytes(buffer: Buffer, start: number, end: number): FramingError | null {
  const available = end - start;
  if (available < BATCH_OVERHEAD_BYTES) return null;
  const length = buffer.readInt32BE(start + BatchField.batchLength);
  if (length < MIN_LEGACY_LENGTH) return BAD_LENGTH;
  if (available < HEADER_BYTES_TO_MAGIC) return null;
  const magic = buffer.readInt8(start + BatchField.magic);
  if (magic < 0 || magic > CURRENT_MAGIC) return BAD_MAGIC;
  return length + BATCH_OVERHEAD_BYTES > available ? null : MULTIPLE_BATCHES;
}
