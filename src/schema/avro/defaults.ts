/** Checks field defaults. */
import type { Budget } from '../budget.ts';
import { MAX_SCHEMA_DEPTH } from '../format.ts';
import { type Json, JsonNumber } from '../json-tree.ts';
import type { AvroType } from './types.ts';

/**
 * Applies the Java library's rules, which are looser than the specification's: a default may match any branch
 * of a union, and any string is accepted for an enum or a fixed.
 */
export function isValidDefault(type: AvroType, json: Json | undefined, budget: Budget, depth = 0): boolean {
  budget.spend();
  // A recursive record whose default omits the recursive field expands forever.
  if (json === undefined || depth > 2 * MAX_SCHEMA_DEPTH) return false;
  const isValid = (child: AvroType, value: Json | undefined): boolean =>
    isValidDefault(child, value, budget, depth + 1);
  switch (type.kind) {
    case 'null':
      return json === null;
    case 'boolean':
      return typeof json === 'boolean';
    case 'int':
    case 'long':
      return json instanceof JsonNumber && json.fitsInteger(type.kind === 'int' ? 32 : 64);
    case 'float':
    case 'double':
      return json instanceof JsonNumber;
    case 'array':
      return Array.isArray(json) && json.every((item) => isValid(type.items, item));
    case 'map':
      return json instanceof Map && [...json.values()].every((value) => isValid(type.values, value));
    case 'union':
      return type.branches.some((branch) => isValid(branch, json));
    case 'record':
      if (!(json instanceof Map)) return false;
      for (const field of type.fields.values()) {
        if (!isValid(field.type, json.has(field.name) ? json.get(field.name) : field.default)) return false;
      }
      return true;
    default:
      return typeof json === 'string';
  }
}

/** Converts the quoted default of a float or double field, such as "NaN". Returns null if it is no number. */
export function parseQuotedNumber(text: string): JsonNumber | null {
  const match = /^([+-]?(?:NaN|Infinity))$|^([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)[fFdD]?$/.exec(
    text.trim(),
  );
  return match === null ? null : doubleLiteral(Number(match[1] ?? match[2]));
}

/** A number that prints as a double even if it is integral. Its literal is not JSON if it is not finite. */
export function doubleLiteral(value: number): JsonNumber {
  return new JsonNumber(Object.is(value, -0) ? '-0.0' : value.toExponential());
}
