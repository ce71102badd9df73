/** How keys and values are requested and represented. */
import { z } from 'zod';

export const Format = z
  .enum(['auto', 'text', 'json', 'hex', 'base64', 'schema'])
  .describe('`auto` tries the schema registry, JSON and text, in that order, and falls back to base64');
export type Format = z.infer<typeof Format>;

export const Payload = z.object({
  encoding: z
    .enum(['text', 'json', 'hex', 'base64', 'avro', 'protobuf', 'json-schema'])
    .describe('How `data` represents the bytes. With `json` and the schema formats, it is JSON text.'),
  data: z.string().describe('JSON is carried as text, so that large integers stay exact'),
  sizeBytes: z.int().describe('The size of the complete payload in the log'),
  isTruncated: z.boolean().describe('Whether `data` is only a prefix. Get the single record for all of it.'),
  schemaId: z.int().nullable(),
  error: z
    .string()
    .nullable()
    .describe('Why the requested format could not be applied. `data` then holds a fallback encoding.'),
});
export type Payload = z.infer<typeof Payload>;

/** The query fields of every route that decodes records. */
export const formats = { keyFormat: Format.default('auto'), valueFormat: Format.default('auto') };
