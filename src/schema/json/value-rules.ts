/** The compatibility rules for limits, numbers, strings, `enum` and `const`. */
import type { Budget } from '../budget.ts';
import type { JsonNumber } from '../json-tree.ts';
import { COMPATIBLE, type Differences, difference, setChange } from './difference.ts';
import { compareNumbers, isMultipleOf } from './numbers.ts';
import type { Limit, Subschema } from './subschema.ts';

type Limits = Partial<Record<Limit, JsonNumber | undefined>>;

/** A bound may be relaxed or removed. */
export function compareBounds(writer: Limits, reader: Limits, keywords: readonly Limit[]): Differences {
  return keywords.flatMap((keyword) => {
    const [before, after] = [writer[keyword], reader[keyword]];
    if (after === undefined) return COMPATIBLE;
    if (before === undefined) return added(keyword);
    const isUpperBound = /max/i.test(keyword);
    const order = compareNumbers(after, before);
    if (isUpperBound ? order >= 0 : order <= 0) return COMPATIBLE;
    const type = `${typePrefix(keyword)}_${isUpperBound ? 'DECREASED' : 'INCREASED'}`;
    return difference(type, `/${keyword}`, `${keyword} changed from ${before.literal} to ${after.literal}`);
  });
}

export function compareNumberKeywords(writer: Subschema, reader: Subschema): Differences {
  const bounds = ['maximum', 'minimum', 'exclusiveMaximum', 'exclusiveMinimum'] as const;
  return [...compareBounds(writer.limits, reader.limits, bounds), ...compareMultipleOf(writer, reader)];
}

export function compareStringKeywords(writer: Subschema, reader: Subschema): Differences {
  const bounds = compareBounds(writer.limits, reader.limits, ['maxLength', 'minLength']);
  if (reader.pattern === undefined || reader.pattern.source === writer.pattern?.source) return bounds;
  if (writer.pattern === undefined) return [...bounds, ...added('pattern')];
  return [...bounds, ...difference('PATTERN_CHANGED', '/pattern', 'The schemas have different patterns')];
}

export function compareEnums(writer: Subschema, reader: Subschema, budget: Budget): Differences {
  const change = setChange(writer.enum ?? new Set(), reader.enum ?? new Set(), budget);
  if (change === null || change === 'EXTENDED') return COMPATIBLE;
  return difference(`ENUM_ARRAY_${change}`, '/enum', "The reader's enum lacks values of the writer's");
}

export function compareConstants(writer: Subschema, reader: Subschema): Differences {
  if (writer.const === reader.const) return COMPATIBLE;
  return difference('ENUM_ARRAY_CHANGED', '/const', 'The schemas have different constants');
}

/** The difference for a constraint that only the reader has. */
export function added(keyword: string): Differences {
  return difference(`${typePrefix(keyword)}_ADDED`, `/${keyword}`, `Only the reader schema has ${keyword}`);
}

/** Turns `maxLength` into `MAX_LENGTH`. */
export function typePrefix(keyword: string): string {
  return keyword.replace(/[A-Z]/g, '_$&').toUpperCase();
}

function compareMultipleOf(writer: Subschema, reader: Subschema): Differences {
  const [before, after] = [writer.limits.multipleOf, reader.limits.multipleOf];
  if (after === undefined) return COMPATIBLE;
  if (before === undefined) return added('multipleOf');
  if (isMultipleOf(before, after)) return COMPATIBLE;
  const type = isMultipleOf(after, before) ? 'MULTIPLE_OF_EXPANDED' : 'MULTIPLE_OF_CHANGED';
  return difference(type, '/multipleOf', `multipleOf changed from ${before.literal} to ${after.literal}`);
}
