import { unsignedVarintSize, writeUnsignedVarint } from '../base/varint.ts';
import { fitsInString, MAX_STRING_BYTES, SAFE_STRING_LENGTH } from './decoding.ts';
import { ProtocolError } from './protocol-error.ts';
import type { RecordsInput, RecordsRange, UnknownTaggedField } from './schema.ts';

/**
 * Runtime helpers for generated encoders, which refer to these exports by name. The size pass runs first and
 * validates nulls, lengths and tags. The write pass then checks numeric ranges and fills a buffer of exactly
 * that size.
 */

/** Up to this length, writing character by character is faster than calling the UTF-8 encoder. */
const ASCII_WRITE_LENGTH = 48;

/**
 * Records smaller than this are always copied into the message, which is cheaper than sending an extra part.
 */
const EXTERNAL_RECORDS_BYTES = 1024;

/** Bytes or a file range to insert at `position` in the message buffer. */
export interface ExternalPart {
  readonly position: number;
  readonly part: Buffer | RecordsRange;
}

/**
 * Collects the records that are sent as separate parts instead of being copied into the message buffer. Only
 * one message is encoded at a time.
 */
class ExternalRecords {
  /** False when encoding into a single buffer. */
  enabled = false;
  /** Total size of the external parts, computed by the size pass. */
  lengthBytes = 0;
  #parts: ExternalPart[] = [];

  /** Resets the state for a new message. */
  begin(enabled: boolean): void {
    this.enabled = enabled;
    this.lengthBytes = 0;
    if (this.#parts.length > 0) this.#parts = [];
  }

  /** Adds a part to insert at `position` in the message buffer. */
  add(position: number, part: Buffer | RecordsRange): void {
    // There is usually only one part, and pushing to an empty array would overallocate.
    if (this.#parts.length === 0) this.#parts = [{ position, part }];
    else this.#parts.push({ position, part });
  }

  /** Removes and returns the parts in write order. */
  take(): ExternalPart[] {
    const parts = this.#parts;
    if (parts.length > 0) this.#parts = [];
    return parts;
  }

  /** Whether the part is sent separately instead of being copied. */
  accepts(part: Buffer | RecordsRange): boolean {
    return this.enabled && (!(part instanceof Uint8Array) || part.length >= EXTERNAL_RECORDS_BYTES);
  }
}

export const external: ExternalRecords = new ExternalRecords();

/** Encoders set the flag when they write an error code other than NONE, at any level. Readers reset it. */
export const written = { hasErrorCode: false };

/**
 * Returns the UTF-8 size of `text`.
 * @throws ProtocolError if it exceeds `MAX_STRING_BYTES`.
 */
export function stringSize(text: string, path: string): number {
  let size = text.length;
  if (size > ASCII_WRITE_LENGTH) size = Buffer.byteLength(text);
  else {
    for (let i = 0; i < text.length; i++) {
      if (text.charCodeAt(i) < 0x80) continue;
      size = Buffer.byteLength(text);
      break;
    }
  }
  if (size > MAX_STRING_BYTES) {
    throw new ProtocolError('length', `${path}: ${size} bytes exceeds the maximum string length`);
  }
  return size;
}

/** Truncates an error message or status detail that is too long, for example because it quotes a name. */
export function truncateErrorMessage(text: string): string {
  return fitsInString(text) ? text : text.slice(0, SAFE_STRING_LENGTH);
}

/** Undeclared `Buffer` method that encodes without parsing options. */
interface WriteBuffer extends Buffer {
  utf8Write(text: string, position: number): number;
}

/** Fast path for short ASCII strings. Returns false for other strings, possibly after a partial write. */
function writeAscii(buffer: Buffer, position: number, text: string): boolean {
  if (text.length > ASCII_WRITE_LENGTH) return false;
  let allBits = 0;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    allBits |= code;
    buffer[position + i] = code;
  }
  return allBits < 0x80;
}

/** Writes a string with an int16 length prefix and returns the new position. */
export function writeString(buffer: Buffer, position: number, text: string): number {
  const start = position + 2;
  const size = writeAscii(buffer, start, text) ? text.length : (buffer as WriteBuffer).utf8Write(text, start);
  buffer[position] = size >> 8;
  buffer[position + 1] = size;
  return start + size;
}

/** Writes a string with a varint prefix of length + 1 and returns the new position. */
export function writeCompactString(buffer: Buffer, position: number, text: string): number {
  // The prefix, length + 1, fits in a single varint byte.
  if (text.length < 127 && writeAscii(buffer, position + 1, text)) {
    buffer[position] = text.length + 1;
    return position + 1 + text.length;
  }
  const start = writeUnsignedVarint(buffer, position, Buffer.byteLength(text) + 1);
  return start + (buffer as WriteBuffer).utf8Write(text, start);
}

/** Writes raw bytes and returns the new position. */
export function writeBytes(buffer: Buffer, position: number, bytes: Uint8Array): number {
  buffer.set(bytes, position);
  return position + bytes.length;
}

/**
 * Writes a full-range int64 and returns the new position.
 * @throws ProtocolError if the value is out of range.
 */
export function writeWideInt64(
  buffer: Buffer,
  position: number,
  value: bigint | number,
  path: string,
): number {
  if (typeof value === 'number' && !Number.isSafeInteger(value)) throw badValue(path, value);
  const wide = BigInt(value);
  if (BigInt.asIntN(64, wide) !== wide) throw badValue(path, value);
  return buffer.writeBigInt64BE(wide, position);
}

function partLength(part: Buffer | RecordsRange): number {
  return part instanceof Uint8Array ? part.length : part.lengthBytes;
}

/**
 * Returns the size of a records field without its prefix, and adds external parts to `external.lengthBytes`.
 * @throws ProtocolError if the field holds a file range while encoding into a single buffer.
 */
export function recordsSize(records: RecordsInput, path: string): number {
  if (!Array.isArray(records)) return recordsPartSize(records as Buffer | RecordsRange, path);
  let size = 0;
  for (const part of records as readonly (Buffer | RecordsRange)[]) size += recordsPartSize(part, path);
  return size;
}

function recordsPartSize(part: Buffer | RecordsRange, path: string): number {
  const size = partLength(part);
  if (external.accepts(part)) external.lengthBytes += size;
  else if (!(part instanceof Uint8Array)) {
    throw new ProtocolError('value', `${path}: cannot encode a file range into a single buffer`);
  }
  return size;
}

/** Like `recordsSize`, but without side effects. Used by the write pass. */
export function recordsLength(records: RecordsInput): number {
  if (!Array.isArray(records)) return partLength(records as Buffer | RecordsRange);
  let size = 0;
  for (const part of records as readonly (Buffer | RecordsRange)[]) size += partLength(part);
  return size;
}

/** Writes the records or adds them as external parts, and returns the new position. */
export function writeRecords(buffer: Buffer, position: number, records: RecordsInput): number {
  if (!Array.isArray(records)) return writeRecordsPart(buffer, position, records as Buffer | RecordsRange);
  for (const part of records as readonly (Buffer | RecordsRange)[]) {
    position = writeRecordsPart(buffer, position, part);
  }
  return position;
}

function writeRecordsPart(buffer: Buffer, position: number, part: Buffer | RecordsRange): number {
  if (!external.accepts(part)) return writeBytes(buffer, position, part as Buffer);
  external.add(position, part);
  return position;
}

/**
 * Returns the size of a struct's unknown tagged fields, excluding the count. `known` lists the tags that this
 * version defines.
 * @throws ProtocolError if the tags are not ascending or one of them is known.
 */
export function unknownTagsSize(
  fields: readonly UnknownTaggedField[],
  known: readonly number[],
  path: string,
): number {
  let size = 0;
  let last = -1;
  for (const { tag, data } of fields) {
    if (tag <= last || known.includes(tag)) {
      throw new ProtocolError(
        'tag',
        `${path}: tag ${tag} must be greater than ${last} and must not be a known tag`,
      );
    }
    last = tag;
    size += unsignedVarintSize(tag) + unsignedVarintSize(data.length) + data.length;
  }
  return size;
}

/** Writes the unknown tagged fields with tags in `[from, to)` and returns the new position. */
export function writeUnknownTags(
  buffer: Buffer,
  position: number,
  fields: readonly UnknownTaggedField[],
  from: number,
  to: number,
): number {
  for (const { tag, data } of fields) {
    if (tag < from || tag >= to) continue;
    position = writeUnsignedVarint(buffer, position, tag);
    position = writeUnsignedVarint(buffer, position, data.length);
    position = writeBytes(buffer, position, data);
  }
  return position;
}

export function badValue(path: string, value: unknown): ProtocolError {
  return new ProtocolError('value', `${path}: invalid value ${String(value)}`);
}

export function nullNotAllowed(path: string): ProtocolError {
  return new ProtocolError('null', `${path}: must not be null in this version`);
}

/** Creates the error for a non-default value in a field that this version lacks and that is not ignorable. */
export function unsupportedField(path: string): ProtocolError {
  return new ProtocolError(
    'version',
    `${path}: this version does not have the field, but a non-default value is set`,
  );
}
