/**
 * Kafka's variable-length integers: 7 bits per byte, least significant group first, with the high bit set on
 * every byte but the last. Flexible messages use unsigned varints for lengths and tags; record batches use
 * zigzag varints and varlongs.
 *
 * To avoid allocation, readers return only the value and expose the end position through `varintEnd()`. They
 * return NaN for a truncated or overlong encoding, so that each caller can raise its own error.
 */

export const MAX_VARINT_BYTES = 5;
export const MAX_VARLONG_BYTES = 10;

let endPosition = 0;

/** Returns the position just after the last value read. Not meaningful after a failed read. */
export function varintEnd(): number {
  return endPosition;
}

/** Reads an unsigned 32-bit varint. Returns NaN if it is truncated or longer than 5 bytes. */
export function readUnsignedVarint(buffer: Uint8Array, position: number, end: number): number {
  let value = 0;
  for (let shift = 0; shift < 35; shift += 7) {
    if (position >= end) return Number.NaN;
    const byte = buffer[position++] as number;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) {
      endPosition = position;
      return value >>> 0;
    }
  }
  return Number.NaN;
}

/** Reads a zigzag-encoded int32. Returns NaN if it is truncated or too long. */
export function readVarint(buffer: Uint8Array, position: number, end: number): number {
  const raw = readUnsignedVarint(buffer, position, end);
  return Number.isNaN(raw) ? raw : (raw >>> 1) ^ -(raw & 1);
}

/**
 * Reads a zigzag varlong as a number. Returns NaN if it is truncated, too long, or not a safe integer; use
 * `readVarlongWide` for the full range.
 */
export function readVarlong(buffer: Uint8Array, position: number, end: number): number {
  // Accumulate in two 28-bit halves, because JavaScript's bit operators are limited to 32 bits.
  let low = 0;
  let high = 0;
  for (let shift = 0; shift < 70; shift += 7) {
    if (position >= end) return Number.NaN;
    const byte = buffer[position++] as number;
    const bits = byte & 0x7f;
    if (shift < 28) low += bits * 2 ** shift;
    else if (shift < 56) high += bits * 2 ** (shift - 28);
    else if (bits !== 0) return Number.NaN;
    if (byte < 0x80) {
      endPosition = position;
      return unzigzag(high, low);
    }
  }
  return Number.NaN;
}

/** Zigzag-decodes the 56-bit value `high * 2^28 + low`. Returns NaN if the result is not a safe integer. */
function unzigzag(high: number, low: number): number {
  const negative = (low & 1) === 1;
  const magnitude = high * 0x8000000 + (low - (low & 1)) / 2;
  const value = negative ? -magnitude - 1 : magnitude;
  return Number.isSafeInteger(value) ? value : Number.NaN;
}

/** Reads a full 64-bit zigzag varlong. Returns null if it is truncated or longer than 10 bytes. */
export function readVarlongWide(buffer: Uint8Array, position: number, end: number): bigint | null {
  let raw = 0n;
  for (let shift = 0n; shift < 70n; shift += 7n) {
    if (position >= end) return null;
    const byte = buffer[position++] as number;
    raw |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) {
      endPosition = position;
      raw = BigInt.asUintN(64, raw);
      return BigInt.asIntN(64, (raw >> 1n) ^ -(raw & 1n));
    }
  }
  return null;
}

/** Returns the encoded size in bytes of a uint32. */
export function unsignedVarintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  return value < 0x10000000 ? 4 : 5;
}

/** Returns the encoded size in bytes of an int32. */
export function varintSize(value: number): number {
  return unsignedVarintSize(((value << 1) ^ (value >> 31)) >>> 0);
}

/** Returns the encoded size in bytes of a safe integer. */
export function varlongSize(value: number): number {
  let remaining = value < 0 ? -(value + 1) : value;
  let size = 1;
  // The first byte holds the sign and six bits; every further byte holds seven.
  for (remaining = Math.floor(remaining / 64); remaining > 0; remaining = Math.floor(remaining / 128)) size++;
  return size;
}

/** Writes a uint32 and returns the position after it. The caller must ensure that the buffer has space. */
export function writeUnsignedVarint(buffer: Uint8Array, position: number, value: number): number {
  while (value > 0x7f) {
    buffer[position++] = (value & 0x7f) | 0x80;
    value >>>= 7;
  }
  buffer[position++] = value;
  return position;
}

/** Writes a zigzag-encoded int32 and returns the position after it. */
export function writeVarint(buffer: Uint8Array, position: number, value: number): number {
  return writeUnsignedVarint(buffer, position, ((value << 1) ^ (value >> 31)) >>> 0);
}

/** Writes a zigzag-encoded safe integer and returns the position after it. */
export function writeVarlong(buffer: Uint8Array, position: number, value: number): number {
  const negative = value < 0;
  const magnitude = negative ? -(value + 1) : value;
  // Encode the sign and the low six bits separately, so that every intermediate value is a safe integer.
  let rest = Math.floor(magnitude / 64);
  const first = (magnitude % 64) * 2 + (negative ? 1 : 0);
  buffer[position++] = rest > 0 ? first | 0x80 : first;
  while (rest > 0) {
    const group = rest % 128;
    rest = Math.floor(rest / 128);
    buffer[position++] = rest > 0 ? group | 0x80 : group;
  }
  return position;
}

/** Writes a zigzag-encoded int64 and returns the position after it. */
export function writeVarlongWide(buffer: Uint8Array, position: number, value: bigint): number {
  let raw = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n));
  while (raw > 0x7fn) {
    buffer[position++] = Number(raw & 0x7fn) | 0x80;
    raw >>= 7n;
  }
  buffer[position++] = Number(raw);
  return position;
}
