/** The compatibility rules for limits, numbers, strings, `enum` and `const`. */
import type { Budget } from '../budget.ts';
import type { JsonNumber } from '../json-tree.ts';
import { COMPATIBLE, type Differences, difference, setChange } from './difference.ts';
import { compareNumbers, isMultipleOf } from './numbers.ts';
import { valuesOf } from './shape.ts';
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
  return [
    ...compareBounds(writer.limits, reader.limits, ['maxLength', 'minLength']),
    ...compareOpaque('pattern', writer.pattern?.source, reader.pattern?.source),
    ...compareFormats(writer, reader),
  ];
}

/** Even where `format` is only an annotation, the code that is generated from it rejects other text. */
function compareFormats(writer: Subschema, reader: Subschema): Differences {
  const differences = compareOpaque('format', writer.format, reader.format);
  if (differences.length > 0 || reader.format === undefined || !reader.scope.assertsFormats)
    return differences;
  // Draft 7 has added IDNA's rules to `hostname`.
  const isStricter = reader.format === 'hostname' && writer.scope.draft < 7 && reader.scope.draft >= 7;
  if (writer.scope.assertsFormats && !isStricter) return COMPATIBLE;
  return difference('FORMAT_CHANGED', '/format', "The reader's draft checks the format more strictly");
}

export function compareEnums(writer: Subschema, reader: Subschema, budget: Budget): Differences {
  const change = setChange(valuesOf(writer), valuesOf(reader), budget);
  if (change === null || change === 'EXTENDED') return COMPATIBLE;
  const keyword = reader.const === undefined ? 'enum' : 'const';
  return difference(
    `ENUM_ARRAY_${change}`,
    `/${keyword}`,
    `The reader's ${keyword} lacks values of the writer's`,
  );
}

/** A keyword whose values cannot be compared may only be kept or removed. */
function compareOpaque(keyword: string, before: string | undefined, after: string | undefined): Differences {
  if (after === undefined || after === before) return COMPATIBLE;
  return before === undefined ? added(keyword) : changed(keyword);
}

export function changed(keyword: string): Differences {
  return difference(`${typePrefix(keyword)}_CHANGED`, `/${keyword}`, `The schemas differ in ${keyword}`);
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
