/**
 * Helpers for 64-bit integers, split into a signed high half and an unsigned low half. Offsets and IDs are
 * safe integers and are read as plain numbers. Record timestamps can be any int64, so they are compared,
 * copied and written as halves.
 */

const TWO_POW_32 = 0x1_0000_0000;

/**
 * Reads an int64 as a number. Values beyond ±2^53 are rounded to the nearest double, so close values may
 * compare equal, but their order is never reversed.
 */
export function readInt64(buffer: Buffer, position: number): number {
  const high = buffer.readInt32BE(position);
  const low = buffer.readInt32BE(position + 4);
  // Floating-point arithmetic would make V8 box even a small result in the field that stores it.
  return high === 0 && low >= 0 ? low : high * TWO_POW_32 + (low >>> 0);
}

/** Writes an integer as an int64. Values of 2^63 or more are clamped to the maximum. */
export function writeInt64(buffer: Buffer, position: number, value: number): void {
  if (value >= 2 ** 63) {
    buffer.writeInt32BE(0x7fffffff, position);
    buffer.writeUInt32BE(0xffffffff, position + 4);
    return;
  }
  const high = Math.max(Math.floor(value / TWO_POW_32), -0x80000000);
  buffer.writeInt32BE(high, position);
  buffer.writeUInt32BE(value - high * TWO_POW_32, position + 4);
}

/** Converts a result of `readInt64` to a bigint. The largest values round to 2^63, which is out of range. */
export function toInt64(value: number): bigint {
  return value >= 2 ** 63 ? 2n ** 63n - 1n : BigInt(value);
}

/** Combines two halves into a number, rounding like `readInt64`. */
export function fromHalves(high: number, low: number): number {
  return high * TWO_POW_32 + low;
}

/** Returns the high half of an integer in the int64 range. */
export function highHalf(value: number): number {
  return Math.floor(value / TWO_POW_32);
}

/** Returns the low half of an integer in the int64 range. */
export function lowHalf(value: number): number {
  return value - Math.floor(value / TWO_POW_32) * TWO_POW_32;
}

/** Returns a negative number, zero or a positive number if `a` is less than, equal to or greater than `b`. */
export function compareHalves(aHigh: number, aLow: number, bHigh: number, bLow: number): number {
  return aHigh !== bHigh ? aHigh - bHigh : aLow - bLow;
}
