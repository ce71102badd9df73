/** `decimal` and `big-decimal`, which are printed as exact JSON numbers and never rounded. */
import avsc from 'avsc';
import { type Json, JsonNumber } from '../../json-tree.ts';
import type { Conversion } from './conversion.ts';

/** Bounds BigInt arithmetic, and keeps a printed decimal within the JSON parser's limit on numbers. */
const MAX_DIGITS = 960;
const MAX_UNSCALED_BYTES = 400;

const DECIMAL_TEXT = /^-?\d{1,1000}(?:\.\d{1,1000})?(?:e[+-]?\d{1,9})?$/i;

/** `unscaled × 10^-scale`. */
interface Decimal {
  readonly unscaled: bigint;
  readonly scale: number;
}

/** @param sizeBytes the size of a `fixed`, or null for `bytes` */
export function decimalConversion(precision: number, scale: number, sizeBytes: number | null): Conversion {
  const limit = 10n ** BigInt(Math.min(precision, MAX_DIGITS));
  const fits = (unscaled: bigint | null): unscaled is bigint =>
    unscaled !== null && -limit < unscaled && unscaled < limit;
  return {
    expected: `a decimal with at most ${precision - scale} digits before the point and ${scale} after it`,
    sample: printDecimal({ unscaled: 0n, scale }),
    print(value) {
      const unscaled = readUnscaled(value as Buffer);
      return unscaled === null ? null : printDecimal({ unscaled, scale });
    },
    parse(json) {
      const decimal = parseDecimal(json);
      const unscaled = decimal && rescale(decimal, scale);
      return fits(unscaled) && (sizeBytes ?? 0) <= MAX_UNSCALED_BYTES
        ? writeUnscaled(unscaled, sizeBytes)
        : undefined;
    },
    isValidDecimal: (bytes) => precision > MAX_DIGITS || bytes.length === 0 || fits(readUnscaled(bytes)),
  };
}

let contentType: avsc.Type | undefined;

/** The content of a `big-decimal`, as Avro's Java library writes it. */
function bigDecimalContent(): avsc.Type {
  return (contentType ??= avsc.Type.forSchema({
    type: 'record',
    name: 'BigDecimal',
    fields: [
      { name: 'bytes', type: 'bytes' },
      { name: 'scale', type: 'int' },
    ],
  }));
}

export const BIG_DECIMAL: Conversion = {
  expected: 'a decimal',
  sample: '0',
  print(value) {
    const decimal = readBigDecimal(value as Buffer);
    return decimal && printDecimal(decimal);
  },
  parse(json) {
    const decimal = parseDecimal(json);
    if (decimal === null) return undefined;
    return bigDecimalContent().toBuffer({
      bytes: writeUnscaled(decimal.unscaled, null),
      scale: decimal.scale,
    });
  },
  isValidDecimal: (bytes) => bytes.length > MAX_UNSCALED_BYTES || readBigDecimal(bytes) !== null,
};

function readBigDecimal(content: Buffer): Decimal | null {
  try {
    const { bytes, scale } = bigDecimalContent().fromBuffer(content) as { bytes: Buffer; scale: number };
    const unscaled = readUnscaled(bytes);
    return unscaled === null || (scale | 0) !== scale ? null : { unscaled, scale };
  } catch {
    // avsc reports malformed input with plain errors.
    return null;
  }
}

function parseDecimal(json: Json): Decimal | null {
  const text = json instanceof JsonNumber ? json.literal : json;
  if (typeof text !== 'string' || !DECIMAL_TEXT.test(text)) return null;
  const { isNegative, digits, exponent } = new JsonNumber(text).decimal();
  if (digits.length > MAX_DIGITS) return null;
  return { unscaled: isNegative ? -BigInt(digits) : BigInt(digits), scale: -exponent };
}

function printDecimal({ unscaled, scale }: Decimal): string {
  if (scale === 0) return String(unscaled);
  if (scale < 0 || scale > MAX_DIGITS) return `${unscaled}e${-scale}`;
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0');
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

/** Returns the unscaled value at another scale, or null if that needs rounding or too many digits. */
function rescale({ unscaled, scale }: Decimal, target: number): bigint | null {
  if (unscaled === 0n) return 0n;
  if (Math.abs(target - scale) > MAX_DIGITS) return null;
  const factor = 10n ** BigInt(Math.abs(target - scale));
  if (target >= scale) return unscaled * factor;
  return unscaled % factor === 0n ? unscaled / factor : null;
}

/** The bytes are in big-endian two's complement. */
function readUnscaled(bytes: Buffer): bigint | null {
  if (bytes.length === 0 || bytes.length > MAX_UNSCALED_BYTES) return null;
  return BigInt.asIntN(8 * bytes.length, BigInt(`0x${bytes.toString('hex')}`));
}

function writeUnscaled(unscaled: bigint, sizeBytes: number | null): Buffer {
  const length = sizeBytes ?? Math.floor((unscaled < 0n ? ~unscaled : unscaled).toString(2).length / 8) + 1;
  const hex = BigInt.asUintN(8 * length, unscaled).toString(16);
  return Buffer.from(hex.padStart(2 * length, '0'), 'hex');
}
