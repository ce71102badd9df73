import { readUnsignedVarint } from '../base/varint.ts';
import { ProtocolError } from './protocol-error.ts';

/**
 * Runtime helpers for generated decoders, which refer to these exports by name. Errors are constructed here
 * to keep the generated code small. `path` identifies the message, version and field.
 */

/** Maximum string length in bytes, for both compact and classic encodings. */
export const MAX_STRING_BYTES = 32767;

/** A string of up to this many UTF-16 code units is within the limit, because each takes at most 3 bytes. */
export const SAFE_STRING_LENGTH: number = Math.floor(MAX_STRING_BYTES / 3);

/**
 * Maximum number of heap objects per message, counting array elements (structs, strings, bytes) and unknown
 * tagged fields. A struct can be a hundred times larger in memory than on the wire, so the frame size limit
 * alone is not enough.
 */
export const MAX_OBJECTS = 4_000_000;

/** Up to this length, scanning for ASCII is faster than calling the UTF-8 decoder. */
const ASCII_SCAN_BYTES = 48;

/** Shared empty buffer. */
export const EMPTY_BYTES: Buffer = Buffer.alloc(0);

/** Undeclared `Buffer` methods that decode without parsing options. */
interface SliceBuffer extends Buffer {
  latin1Slice(start: number, end: number): string;
  utf8Slice(start: number, end: number): string;
}

/**
 * Size of a direct-mapped cache of short strings, indexed by a hash of their bytes. The same client IDs and
 * names recur in every request, and a hit saves a native call and an allocation.
 */
const STRING_CACHE_SIZE = 512;
const stringCache: string[] = Array.from({ length: STRING_CACHE_SIZE }, () => '');

/**
 * Decodes the UTF-8 string in `[start, end)`. Invalid bytes become U+FFFD, as in Kafka, which triples their
 * size. Unlike Kafka, this rejects a string that grows past the limit: once stored, it would fail every
 * response that includes it.
 * @throws ProtocolError if the string cannot be encoded again.
 */
export function readString(buffer: Buffer, start: number, end: number, path: string): string {
  if (end - start <= ASCII_SCAN_BYTES) {
    let allBits = 0;
    let hash = 0;
    for (let i = start; i < end; i++) {
      const byte = buffer[i] as number;
      allBits |= byte;
      hash = (Math.imul(hash, 31) + byte) | 0;
    }
    // Only ASCII is cached. Fold the higher hash bits into the 9 bits that select the slot.
    if (allBits < 0x80) return readAscii(buffer, start, end, (hash ^ (hash >>> 9)) & (STRING_CACHE_SIZE - 1));
  }
  const text = (buffer as SliceBuffer).utf8Slice(start, end);
  if (!fitsInString(text))
    throw new ProtocolError('length', `${path}: invalid UTF-8 expands past the maximum string length`);
  return text;
}

/** Whether `text` can be encoded as a protocol string. */
export function fitsInString(text: string): boolean {
  return text.length <= SAFE_STRING_LENGTH || Buffer.byteLength(text) <= MAX_STRING_BYTES;
}

function readAscii(buffer: Buffer, start: number, end: number, slot: number): string {
  const cached = stringCache[slot] as string;
  if (cached.length === end - start) {
    let i = start;
    while (i < end && cached.charCodeAt(i - start) === buffer[i]) i++;
    if (i === end) return cached;
  }
  const text = (buffer as SliceBuffer).latin1Slice(start, end);
  stringCache[slot] = text;
  return text;
}

/**
 * Reads an unsigned varint. `varintEnd()` then returns the position after it.
 * @throws ProtocolError if the varint is truncated or too long.
 */
export function readLength(buffer: Buffer, position: number, end: number, path: string): number {
  const value = readUnsignedVarint(buffer, position, end);
  if (Number.isNaN(value)) {
    // A 32-bit varint takes at most 5 bytes. With fewer available, the input must have ended early.
    throw end - position < 5 ? truncated(path) : new ProtocolError('varint', `${path}: varint too long`);
  }
  return value;
}

/**
 * Copies `[start, end)` into an unpooled buffer, so that a long-lived copy does not pin a larger allocation.
 */
export function copyBytes(buffer: Buffer, start: number, end: number): Buffer {
  if (start === end) return EMPTY_BYTES;
  const copy = Buffer.allocUnsafeSlow(end - start);
  buffer.copy(copy, 0, start, end);
  return copy;
}

export function truncated(path: string): ProtocolError {
  return new ProtocolError('truncated', `${path}: unexpected end of input`);
}

export function badLength(path: string, length: number): ProtocolError {
  return new ProtocolError('length', `${path}: length ${length} exceeds the limit or the remaining bytes`);
}

export function tooManyObjects(path: string): ProtocolError {
  return new ProtocolError('length', `${path}: more than ${MAX_OBJECTS} elements`);
}

export function unexpectedNull(path: string): ProtocolError {
  return new ProtocolError('null', `${path}: must not be null`);
}

/** Creates the error for an int64 outside the safe integer range. */
export function int64OutOfRange(path: string, buffer: Buffer, position: number): ProtocolError {
  return new ProtocolError(
    'int64',
    `${path}: ${buffer.readBigInt64BE(position)} is outside the safe integer range`,
  );
}

export function badTagSize(path: string, tag: number): ProtocolError {
  return new ProtocolError('tag', `${path}: tagged field ${tag} does not match its declared size`);
}
