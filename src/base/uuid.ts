import { AssertionFailure } from './assert.ts';
import type { Random } from './random.ts';

/**
 * Kafka UUIDs, used as topic, directory and incarnation IDs. They are 16 bytes on the wire. In memory they
 * are 22-character strings in unpadded URL-safe base64. Source: `common/Uuid.java`.
 */

/** A UUID in Kafka's string form. */
export type Uuid = string;

/** The all-zero UUID, which means unset. */
export const ZERO_UUID: Uuid = 'AAAAAAAAAAAAAAAAAAAAAA';
/** The topic ID of `__cluster_metadata`. */
export const METADATA_TOPIC_ID: Uuid = 'AAAAAAAAAAAAAAAAAAAAAQ';

/** Directory IDs below this value are reserved for special meanings such as "lost" (KIP-858). */
const RESERVED_DIRECTORY_IDS = 100;

export const UUID_BYTES = 16;
const TEXT_LENGTH = 22;

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
/** Maps an ASCII code to its base64 digit value, or to 0xff if it is not in the alphabet. */
const DIGITS = new Uint8Array(128).fill(0xff);
for (let i = 0; i < 64; i++) DIGITS[ALPHABET.charCodeAt(i)] = i;

/**
 * Size of a direct-mapped cache of recently decoded UUIDs. The same few topic IDs appear in every request,
 * and a hit avoids both the conversion and the string allocation.
 */
const CACHE_SLOTS = 1024;
const cacheWords = new Int32Array(CACHE_SLOTS * 4);
const cacheStrings: Uuid[] = Array.from({ length: CACHE_SLOTS }, () => ZERO_UUID);

/** Decodes the UUID at `position`. The caller must ensure that 16 bytes are available. */
export function uuidFromBytes(buffer: Buffer, position: number): Uuid {
  const a = readWord(buffer, position);
  const b = readWord(buffer, position + 4);
  const c = readWord(buffer, position + 8);
  const d = readWord(buffer, position + 12);
  if ((a | b | c | d) === 0) return ZERO_UUID;
  const slot = slotOf(a, b, c, d);
  const wordIndex = slot * 4;
  if (
    cacheWords[wordIndex] === a &&
    cacheWords[wordIndex + 1] === b &&
    cacheWords[wordIndex + 2] === c &&
    cacheWords[wordIndex + 3] === d
  ) {
    return cacheStrings[slot] as Uuid;
  }
  const text = buffer.toString('base64url', position, position + UUID_BYTES);
  cacheWords[wordIndex] = a;
  cacheWords[wordIndex + 1] = b;
  cacheWords[wordIndex + 2] = c;
  cacheWords[wordIndex + 3] = d;
  cacheStrings[slot] = text;
  return text;
}

function readWord(buffer: Buffer, position: number): number {
  return (
    ((buffer[position] as number) << 24) |
    ((buffer[position + 1] as number) << 16) |
    ((buffer[position + 2] as number) << 8) |
    (buffer[position + 3] as number)
  );
}

function slotOf(a: number, b: number, c: number, d: number): number {
  const mixed = Math.imul(a ^ Math.imul(b, 31) ^ Math.imul(c, 961) ^ Math.imul(d, 29791), 0x9e3779b1);
  // The top 10 bits select one of the 1024 slots.
  return mixed >>> 22;
}

/**
 * Writes the UUID at `position` and returns the position after it.
 * @throws AssertionFailure if `text` is not a UUID, so validate user input with `isValidUuid` first
 */
export function writeUuid(buffer: Buffer, position: number, text: Uuid): number {
  if (text.length !== TEXT_LENGTH) throw invalidUuidError(text);
  let bits = 0;
  let digitUnion = 0;
  // Five groups of four digits yield 15 bytes. The last two digits hold one byte and four padding bits.
  for (let i = 0; i < 20; i += 4) {
    const w = digit(text, i);
    const x = digit(text, i + 1);
    const y = digit(text, i + 2);
    const z = digit(text, i + 3);
    digitUnion |= w | x | y | z;
    bits = (w << 18) | (x << 12) | (y << 6) | z;
    buffer[position++] = bits >>> 16;
    buffer[position++] = bits >>> 8;
    buffer[position++] = bits;
  }
  const y = digit(text, 20);
  const z = digit(text, 21);
  digitUnion |= y | z;
  // An invalid character maps to 0xff, which sets the high bits of the union.
  if (digitUnion > 63 || (z & 0x0f) !== 0) throw invalidUuidError(text);
  buffer[position++] = (y << 2) | (z >>> 4);
  return position;
}

function invalidUuidError(text: string): AssertionFailure {
  return new AssertionFailure(`invalid UUID: ${JSON.stringify(text)}`);
}

function digit(text: string, index: number): number {
  const code = text.charCodeAt(index);
  return code < 128 ? (DIGITS[code] as number) : 0xff;
}

/** Whether `text` is a UUID in Kafka's string form: 22 base64url characters with zero padding bits. */
export function isValidUuid(text: string): boolean {
  if (text.length !== TEXT_LENGTH) return false;
  for (let i = 0; i < TEXT_LENGTH; i++) if (digit(text, i) > 63) return false;
  return (digit(text, TEXT_LENGTH - 1) & 0x0f) === 0;
}

/** Whether the UUID, read as a 128-bit integer, is below `RESERVED_DIRECTORY_IDS`. */
export function isReservedDirectoryId(text: Uuid): boolean {
  const bytes = Buffer.from(text, 'base64url');
  return (
    bytes.subarray(0, UUID_BYTES - 1).every((byte) => byte === 0) &&
    (bytes[UUID_BYTES - 1] as number) < RESERVED_DIRECTORY_IDS
  );
}

/**
 * Generates a version 4 UUID. As in Kafka, the string never starts with `-`, which would be parsed as a
 * command-line option. The version bits rule out the reserved values, whose high half is zero.
 */
export function randomUuid(random: Random): Uuid {
  for (;;) {
    const bytes = random.bytes(UUID_BYTES);
    bytes[6] = ((bytes[6] as number) & 0x0f) | 0x40;
    bytes[8] = ((bytes[8] as number) & 0x3f) | 0x80;
    const text = bytes.toString('base64url');
    if (!text.startsWith('-')) return text;
  }
}
