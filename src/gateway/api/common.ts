/** Field types that several areas of the API share. Like every `model.ts`, this file imports only zod. */
import { z } from 'zod';

/** A 64-bit integer is a decimal string, because JSON parsers round numbers above 2^53. */
export const Int64 = z
  .string()
  .regex(/^-?\d{1,19}$/, 'expected a 64-bit integer as a decimal string')
  .describe('A 64-bit integer as a decimal string');

/** The response of a request that returns nothing. */
export const Empty = z.object({});
export type Empty = z.infer<typeof Empty>;

export const ForceQuery = z.object({
  force: z
    .stringbool()
    .default(false)
    .describe('Applies a change that would be refused with status 409 and the code UNSAFE_CHANGE'),
});
export type ForceQuery = z.infer<typeof ForceQuery>;

export const ErrorBody = z.object({ error: z.object({ code: z.string(), message: z.string() }) });
export type ErrorBody = z.infer<typeof ErrorBody>;
