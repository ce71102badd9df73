/** Exact arithmetic on JSON numbers. With doubles, 19.99 is no multiple of 0.01 and 2^63 equals 2^63 - 1. */
import { type Json, type JsonNumber, printJson, sortKeys } from '../json-tree.ts';

/** `sign × digits × 10^exponent`. The digits have neither leading nor trailing zeros, so zero has none. */
interface Decimal {
  readonly sign: number;
  readonly digits: string;
  readonly exponent: number;
}

export function compareNumbers(first: JsonNumber, second: JsonNumber): number {
  if (first.value !== second.value) return first.value < second.value ? -1 : 1;
  const [a, b] = [reduce(first), reduce(second)];
  if (a.sign !== b.sign) return Math.sign(a.sign - b.sign);
  const magnitudeOrder = Math.sign(a.digits.length + a.exponent - (b.digits.length + b.exponent));
  if (magnitudeOrder !== 0) return a.sign * magnitudeOrder;
  if (a.digits === b.digits) return 0;
  return a.digits < b.digits ? -a.sign : a.sign;
}

export function isInteger(number: JsonNumber): boolean {
  return number.isIntegerLiteral || reduce(number).exponent >= 0;
}

/** @param divisor must not be zero */
export function isMultipleOf(number: JsonNumber, divisor: JsonNumber): boolean {
  const [a, b] = [reduce(number), reduce(divisor)];
  if (a.sign === 0) return true;
  if (a.exponent < b.exponent) return false;
  // Powers of ten contribute only factors of 2 and 5, and the divisor has fewer than 4 of those per digit.
  const shift = Math.min(a.exponent - b.exponent, 4 * b.digits.length);
  return (BigInt(a.digits) * 10n ** BigInt(shift)) % BigInt(b.digits) === 0n;
}

/** Two values are equal in JSON Schema's sense if their keys are: 1 equals 1.0, and key order is ignored. */
export function equalityKey(json: Json): string {
  return printJson(sortKeys(json), (number) => {
    const { sign, digits, exponent } = reduce(number);
    return `${sign < 0 ? '-' : ''}${digits}e${exponent}`;
  });
}

function reduce(number: JsonNumber): Decimal {
  const { isNegative, digits, exponent } = number.decimal();
  if (digits === '0') return { sign: 0, digits: '', exponent: 0 };
  let length = digits.length;
  while (digits[length - 1] === '0') length--;
  return {
    sign: isNegative ? -1 : 1,
    digits: digits.slice(0, length),
    exponent: exponent + digits.length - length,
  };
}
