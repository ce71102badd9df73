/** A distribution of record value sizes. */
export interface SizeMix {
  /** Size classes in ascending order of `maxBytes`. The shares sum to 1. */
  readonly classes: readonly { readonly maxBytes: number; readonly share: number }[];
}

/**
 * Typical log and event records: mostly small, occasionally a few kilobytes, and 1 in 10,000 up to 900 KB.
 */
export const MOSTLY_SMALL: SizeMix = {
  classes: [
    { maxBytes: 300, share: 0.99 },
    { maxBytes: 10_000, share: 0.0099 },
    { maxBytes: 900_000, share: 0.0001 },
  ],
};

/** Records of all sizes up to 1,000,000 bytes. */
export const MIXED: SizeMix = {
  classes: [
    { maxBytes: 1_000, share: 0.9 },
    { maxBytes: 20_000, share: 0.09 },
    { maxBytes: 280_000, share: 0.008 },
    { maxBytes: 1_000_000, share: 0.002 },
  ],
};

const DIGITS = 12;
const PREFIX_BYTES = DIGITS + 1;
/** A prime length, so that data displaced by a block size does not match the pattern. */
const PATTERN_BYTES = 8_191;
const PATTERN = createPattern();

/**
 * Returns a new buffer with the value of record `number`: twelve digits, a space and text without newlines.
 * The size and the text are derived from the number.
 */
export function sizedValue(number: number, mix: SizeMix): Buffer {
  const out = Buffer.allocUnsafe(sizeOf(number, mix));
  out.write(`${String(number).padStart(DIGITS, '0')} `, 0, 'latin1');
  // An arbitrary stride gives adjacent records different text.
  const from = (number * 37) % PATTERN_BYTES;
  let position = PREFIX_BYTES + PATTERN.copy(out, PREFIX_BYTES, from);
  while (position < out.length) position += PATTERN.copy(out, position);
  return out;
}

/** Returns the record's number, or null if `value` differs from the output of `sizedValue`. */
export function parseSizedValue(value: Buffer | null, mix: SizeMix): number | null {
  if (value === null || value.length < PREFIX_BYTES) return null;
  const number = Number(value.toString('latin1', 0, DIGITS));
  return Number.isSafeInteger(number) && sizedValue(number, mix).equals(value) ? number : null;
}

function sizeOf(number: number, { classes }: SizeMix): number {
  let share = mix32(number) / 2 ** 32;
  let minBytes = PREFIX_BYTES;
  for (const sizeClass of classes) {
    if (share < sizeClass.share)
      return minBytes + Math.floor((share / sizeClass.share) * (sizeClass.maxBytes - minBytes));
    share -= sizeClass.share;
    minBytes = sizeClass.maxBytes;
  }
  return minBytes;
}

/** Hashes consecutive numbers uniformly over 32 bits (the MurmurHash3 finalizer). */
function mix32(number: number): number {
  let hash = (number + 1) | 0;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function createPattern(): Buffer {
  const alphabet = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+/';
  const out = Buffer.alloc(PATTERN_BYTES);
  for (let i = 0; i < PATTERN_BYTES; i++) out[i] = alphabet.charCodeAt(mix32(i) & 63);
  return out;
}
