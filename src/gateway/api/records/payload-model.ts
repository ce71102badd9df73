/** How keys and values are requested and represented. */
import { z } from 'zod';
import { ENCODINGS, FORMATS } from '../../../topic-data/codec/format-names.ts';

export const Format = z
  .enum(FORMATS)
  .describe('`auto` tries the schema registry, JSON and text, in that order, and falls back to base64');
export type Format = z.infer<typeof Format>;

export const Payload = z.object({
  encoding: z
    .enum(ENCODINGS)
    .describe('How `data` represents the bytes. With `json` and the schema formats, it is JSON text.'),
  data: z.string().describe('JSON is carried as text, so that large integers stay exact'),
  sizeBytes: z.int().describe('The size of the complete payload in the log'),
  isTruncated: z.boolean().describe('Whether `data` is only a prefix. Get the single record for all of it.'),
  schemaId: z.int().nullable(),
  schemaContext: z
    .string()
    .optional()
    .describe('The context of `schemaId`, unless it is the default context'),
  schemaGuid: z.string().optional().describe('Present if a header names the schema by its GUID'),
  messageName: z.string().optional().describe("The Protobuf message, unless it is the schema's first"),
  error: z
    .string()
    .nullable()
    .describe('Why the requested format could not be applied. `data` then holds a fallback encoding.'),
  warning: z.string().optional().describe('Why the decoded `data` may be wrong or incomplete'),
});
export type Payload = z.infer<typeof Payload>;

const name = z.string().min(1).max(1000).optional();
const subject = name.describe('Uses only the versions of this subject');
const message = name.describe('The Protobuf message to assume where message indexes are ambiguous');

export const FormatsQuery = z.object({
  schemaContext: name.describe('Resolves schema IDs only in this context. `.` is the default context.'),
  keySubject: subject,
  valueSubject: subject,
});
export type FormatsQuery = z.infer<typeof FormatsQuery>;

/** The query fields of every route that decodes records. */
export const formats = {
  keyFormat: Format.default('auto'),
  valueFormat: Format.default('auto'),
  logicalTypes: z
    .preprocess((input) => z.stringbool().safeParse(input).data ?? input, z.boolean())
    .optional()
    .describe("False selects Avro's JSON encoding, in which a decimal is bytes, and omits Protobuf defaults"),
  ...FormatsQuery.shape,
  keyMessage: message,
  valueMessage: message,
};

const sample = z
  .string()
  .nullable()
  .describe('JSON in the logical view to fill in. Null if it is too large.');

export const PartFormat = z.object({
  format: z.enum(['schema', 'auto']).describe('`auto` if the topic has no subject for this part'),
  subjects: z.array(z.string()).describe('The subjects that are named after the topic, the likeliest first'),
  schema: z
    .object({
      subject: z.string(),
      version: z.int(),
      schemaId: z.int(),
      schemaType: z.enum(['AVRO', 'PROTOBUF', 'JSON']),
      sample,
      messages: z.array(z.object({ name: z.string(), sample })).describe('Empty except for Protobuf'),
    })
    .nullable()
    .describe('The latest version of the requested subject, or else of the likeliest'),
});
export type PartFormat = z.infer<typeof PartFormat>;

export const TopicFormats = z.object({
  contexts: z.array(z.string()).describe('All schema contexts. Empty if no schema registry is configured.'),
  key: PartFormat,
  value: PartFormat,
});
export type TopicFormats = z.infer<typeof TopicFormats>;
