/** The request and response of `POST /api/v1/topics/{topic}/records`. */
import { z } from 'zod';
import { PLAIN_FORMATS } from '../../../../topic-data/codec/format-names.ts';
import { Int64 } from '../../common.ts';
import { MAX_INT32, NonNegativeInt64, Problem } from '../model.ts';

export const MAX_PRODUCE_RECORDS = 10_000;
export const MAX_PRODUCE_HEADERS = 1000;

export const PlainInput = z.strictObject({
  encoding: z.enum(PLAIN_FORMATS).describe('`json` is validated and sent unchanged'),
  data: z.string(),
});

const SchemaInput = z.strictObject({
  encoding: z.literal('schema'),
  data: z.string().describe('JSON text'),
  schemaId: z.int().min(0).max(MAX_INT32).optional().describe('An alternative to `subject` and `version`'),
  subject: z.string().min(1).optional().describe('Defaults to `TOPIC-key` or `TOPIC-value`'),
  version: z.int().min(1).max(MAX_INT32).optional().describe('Defaults to the latest'),
  messageName: z.string().min(1).optional().describe('The Protobuf message. Defaults to the first.'),
  schemaContext: z.string().min(1).optional().describe('The context of `schemaId` or `subject`'),
  logicalTypes: z
    .boolean()
    .optional()
    .describe(
      'Whether a string for an Avro decimal holds the number (true) or its bytes (false). If omitted, it is rejected.',
    ),
});

export const PayloadInput = z
  .union([z.string(), PlainInput, SchemaInput])
  .nullable()
  .describe('A string is UTF-8 text');
export type PayloadInput = z.infer<typeof PayloadInput>;

const NestedJson = z
  .union([z.looseObject({ encoding: z.never().optional() }), z.array(z.unknown())])
  .describe('An array, or an object without an `encoding` property, is sent as compact JSON');

const KeyOrValue = z.union([PayloadInput, NestedJson], {
  error: 'expected a string, null, an array or an object; send JSON that has its own "encoding" as a string',
});

export const ProduceRecord = z.strictObject({
  key: KeyOrValue.optional(),
  value: KeyOrValue.describe(
    'A string is UTF-8 text, an array or an object without `encoding` is JSON, and null is a tombstone',
  ),
  headers: z
    .array(z.strictObject({ key: z.string(), value: z.union([z.string(), PlainInput]).nullable() }))
    .max(MAX_PRODUCE_HEADERS)
    .optional(),
  partition: z.int().min(0).max(MAX_INT32).optional().describe("Defaults to the Java client's partitioner"),
  timestamp: NonNegativeInt64.optional().describe('Milliseconds since the epoch. Defaults to now.'),
});
export type ProduceRecord = z.infer<typeof ProduceRecord>;

export const ProduceRequest = z.strictObject({
  records: z.array(ProduceRecord).min(1).max(MAX_PRODUCE_RECORDS),
  compression: z.enum(['none', 'gzip', 'snappy', 'lz4', 'zstd']).optional(),
  timestamps: z
    .enum(['keep', 'now'])
    .optional()
    .describe('If omitted, timestamps are kept, but a record that retention would delete at once is refused'),
  allowInternal: z
    .boolean()
    .optional()
    .describe("Allows writing to an internal topic, such as the schema registry's"),
  force: z
    .boolean()
    .optional()
    .describe("Writes a key or value even if it does not use one of the topic's schemas"),
});
export type ProduceRequest = z.infer<typeof ProduceRequest>;

export const ProduceResult = z.object({
  partition: z.int().nullable(),
  offset: Int64.nullable(),
  timestamp: Int64.nullable(),
  error: Problem.nullable().describe('If set, the fields above are null'),
  mayHaveBeenWritten: z.boolean().describe('Whether the record may be in the log despite its error'),
});
export type ProduceResult = z.infer<typeof ProduceResult>;

export const ProduceResponse = z.object({
  results: z.array(ProduceResult).describe('In request order'),
  failed: z.int().describe('The number of results with an error. If all records fail, so does the request.'),
});
export type ProduceResponse = z.infer<typeof ProduceResponse>;
