/** CEL's type conversions. The library's accept whatever JavaScript does, such as "" for 0. */
import { isUtf8 } from 'node:buffer';
import { EvaluationError } from '@marcbachmann/cel-js';
import { Duration, UnsignedInt } from '@marcbachmann/cel-js/evaluator';
import Big from 'big.js';
import { JsonNumber } from '../../schema/json-tree.ts';
import { decimalOf, isNumber } from './numbers.ts';
import { printValue, typeNameOf } from './values.ts';

const INTEGER = /^[+-]?\d{1,400}$/;
const DOUBLE = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(?:inity)?$/i;

export function toInt(value: unknown): bigint {
  const integer = value instanceof Date ? BigInt(Math.floor(value.getTime() / 1000)) : truncated(value);
  if (integer === null || BigInt.asIntN(64, integer) !== integer) throw cannotConvert(value, 'int');
  return integer;
}

export function toUint(value: unknown): UnsignedInt {
  const integer = truncated(value);
  if (integer === null || BigInt.asUintN(64, integer) !== integer) throw cannotConvert(value, 'uint');
  return new UnsignedInt(integer);
}

export function toDouble(value: unknown): number {
  if (typeof value === 'number') return value;
  const text = isNumber(value) ? printValue(value) : value;
  if (typeof text !== 'string') throw cannotConvert(value, 'double');
  if (text.toLowerCase() === 'nan') return Number.NaN;
  if (INFINITY.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
  if (!DOUBLE.test(text) || !Number.isFinite(Number(text))) throw cannotConvert(value, 'double');
  return Number(text);
}

/** Converts what the library's `string()` lacks or mangles, and leaves it the rest. */
export function printable(value: unknown): unknown {
  if (value instanceof Uint8Array && !isUtf8(value)) throw cannotConvert(value, 'string');
  if (value instanceof JsonNumber) return decimalOf(value)?.toFixed() ?? value.literal;
  if (!(value instanceof Date || value instanceof Duration)) return value;
  // CEL omits the trailing zeros of a fraction.
  return printValue(value)
    .slice(1, -1)
    .replace(/\.?0*Z$/, 'Z');
}

function truncated(value: unknown): bigint | null {
  if (typeof value === 'string') return INTEGER.test(value) ? BigInt(value) : null;
  const decimal = decimalOf(value);
  return decimal && BigInt(decimal.toFixed(0, Big.roundDown));
}

function cannotConvert(value: unknown, type: string): EvaluationError {
  return new EvaluationError(`Cannot convert this ${typeNameOf(value)} to ${type}`);
}
