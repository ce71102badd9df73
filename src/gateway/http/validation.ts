/** Validation that stops at the first errors. By default zod collects them all, at hundreds of bytes each. */
import { z } from 'zod';
import { pluralize } from '../../base/units.ts';

const STOP_EARLY: z.core.ParseContextInternal<z.core.$ZodIssue> = {
  abortEarly: true,
  error: describeExpectation,
};
const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'an array',
  object: 'an object',
  record: 'an object',
};
const preparedRoots = new WeakSet<z.core.$ZodType>();
const preparedElements = new WeakSet<z.core.$ZodType>();

/** Like `schema.safeParse`, but reports at most one element of each array. */
export function safeParseBounded<T>(schema: z.ZodType<T>, input: unknown): z.ZodSafeParseResult<T> {
  if (!preparedRoots.has(schema)) {
    preparedRoots.add(schema);
    // The conversion serves only to visit every nested schema.
    z.toJSONSchema(schema, {
      io: 'input',
      unrepresentable: 'any',
      override({ zodSchema }) {
        if (zodSchema instanceof z.core.$ZodArray) abortOnAnyIssue(zodSchema._zod.def.element);
      },
    });
  }
  return schema.safeParse(input, STOP_EARLY);
}

/** Replaces zod's default messages, which are written for programmers. A schema's own are kept. */
function describeExpectation(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case 'invalid_type':
      return issue.input === undefined
        ? 'a value is required'
        : `expected ${TYPE_NAMES[issue.expected] ?? 'another value'}`;
    case 'too_small':
      if (issue.origin === 'string' && issue.minimum === 1) return 'a value is required';
      return `expected ${issue.inclusive === false ? 'more than' : 'at least'} ${quantity(issue.minimum, issue.origin)}`;
    case 'too_big':
      return `expected ${issue.inclusive === false ? 'less than' : 'at most'} ${quantity(issue.maximum, issue.origin)}`;
    case 'invalid_value':
      return `expected ${alternatives(issue.values)}`;
    case 'invalid_union':
      return Array.isArray(issue['options'])
        ? `expected ${alternatives(issue['options'])}`
        : 'the value has none of the accepted forms';
    case 'unrecognized_keys':
      return `there is no field named ${alternatives(issue.keys)}`;
    case 'invalid_format':
      return issue.format === 'regex' ? 'the format is invalid' : `expected valid ${issue.format}`;
    default:
      return 'the value is invalid';
  }
}

function quantity(limit: number | bigint, origin: string): string {
  if (origin === 'string') return pluralize(Number(limit), 'character');
  return origin === 'array' ? pluralize(Number(limit), 'item') : String(limit);
}

function alternatives(values: readonly unknown[]): string {
  return new Intl.ListFormat('en', { type: 'disjunction' }).format(
    values.map((value) => `"${String(value)}"`),
  );
}

/** `abortEarly` alone stops at a wrong type, but continues after a failed check such as `min`. */
function abortOnAnyIssue(element: z.core.$ZodType): void {
  if (preparedElements.has(element)) return;
  preparedElements.add(element);
  const run = element._zod.run.bind(element._zod);
  element._zod.run = (payload, context) => {
    const result = run(payload, context);
    if (context.abortEarly === true && 'issues' in result)
      for (const issue of result.issues) Object.assign(issue, { continue: false });
    return result;
  };
}
