/** Validation that stops at the first errors. By default zod collects them all, at hundreds of bytes each. */
import { z } from 'zod';

const STOP_EARLY: z.core.ParseContextInternal<z.core.$ZodIssue> = { abortEarly: true };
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
