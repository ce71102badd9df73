/** Exact comparison and arithmetic across the ways in which a record or a filter can spell a number. */
import { UnsignedInt } from '@marcbachmann/cel-js/evaluator';
import Big from 'big.js';
import { JsonNumber } from '../../schema/json-tree.ts';

/** The bounds keep arithmetic cheap. */
const DECIMAL = /^-?\d{1,400}(?:\.\d{1,400})?(?:[eE][+-]?\d{1,3})?$/;

export function isNumber(value: unknown): value is number | bigint | JsonNumber | UnsignedInt {
  return (
    typeof value === 'number' ||
    typeof value === 'bigint' ||
    value instanceof JsonNumber ||
    value instanceof UnsignedInt
  );
}

/**
 * A double stands for its shortest decimal, which is what was written. Strings are accepted because JSON
 * commonly quotes 64-bit integers and decimals. Returns null for anything else.
 */
export function decimalOf(value: unknown): Big | null {
  if (typeof value !== 'string' && !isNumber(value)) return null;
  const text = value instanceof JsonNumber ? value.literal : value.toString();
  return DECIMAL.test(text) ? new Big(text) : null;
}

/** Returns the sign of `a - b`, or null unless both are numeric. */
export function compareNumbers(a: unknown, b: unknown): number | null {
  if (isNativelyComparable(a) && isNativelyComparable(b)) return a < b ? -1 : a > b ? 1 : 0;
  const left = decimalOf(a);
  const right = left && decimalOf(b);
  return left && right && left.cmp(right);
}

function isNativelyComparable(value: unknown): value is number | bigint {
  return (
    typeof value === 'bigint' || (typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER)
  );
}
