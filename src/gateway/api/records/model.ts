/**
 * The records API. Paths are relative to `/api/v1/topics/{topic}`.
 *
 *     GET  /records                           PageQuery     → RecordPage
 *     POST /records/query                     PageQuery     → RecordPage (for cursors too long for a URL)
 *     GET  /records/{partition}/{offset}      RecordQuery   → TopicRecord, not truncated
 *     GET  /records/{partition}/{offset}/raw  RawQuery      → the bytes of the key or value
 *     GET  /records/tail                      TailQuery     → server-sent events of TailEvent
 *     GET  /records/search                    SearchQuery   → JSON Lines of SearchEvent
 *     POST /records/search                    SearchQuery   → JSON Lines of SearchEvent
 *     GET  /records/export                    ExportQuery   → JSON Lines of ExportedRecord
 *     POST /records                           ProduceRequest → ProduceResponse
 *
 * In a query string, an array is a repeated parameter (`partition=0&partition=2`).
 */
import { z } from 'zod';
import { Int64 } from '../common.ts';

export const MAX_PAGE_RECORDS = 1000;
export const MAX_SEARCH_MATCHES = 10_000;
export const MAX_PATTERN_LENGTH = 1000;
export const MAX_PRODUCE_RECORDS = 10_000;
export const MAX_PRODUCE_HEADERS = 1000;
/** Maximum number of partitions that one request reads. */
export const MAX_READ_PARTITIONS = 10_000;
const MAX_CURSOR_LENGTH = 256 * 1024;
const MAX_INT32 = 2_147_483_647;

/** An integer from a query string or a JSON body. */
function integer(min: number, max: number): z.ZodCoercedNumber<string | number> {
  return z.coerce.number<string | number>().int().min(min).max(max);
}

const NonNegativeInt64 = z
  .string()
  .regex(/^\d{1,19}$/, 'expected a non-negative integer as a decimal string');
const Cursor = z.string().min(1).max(MAX_CURSOR_LENGTH);
const Problem = z.object({ code: z.string(), message: z.string() });

// Records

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

export const RecordHeader = z.object({ key: z.string(), value: Payload.nullable() });
export type RecordHeader = z.infer<typeof RecordHeader>;

export const TopicRecord = z.object({
  partition: z.int(),
  offset: Int64,
  timestamp: Int64.describe('Milliseconds since the epoch, or -1 if the record has no timestamp'),
  timestampType: z.enum(['CreateTime', 'LogAppendTime']),
  key: Payload.nullable(),
  value: Payload.nullable().describe('Null for a tombstone'),
  headers: z.array(RecordHeader).describe('In their original order. Keys may repeat.'),
  areHeadersTruncated: z.boolean().describe('Whether some headers were omitted'),
  compression: z.enum(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
  isTransactional: z.boolean(),
  producerId: Int64.nullable(),
});
export type TopicRecord = z.infer<typeof TopicRecord>;

export const PartitionError = Problem.extend({ partition: z.int() });
export type PartitionError = z.infer<typeof PartitionError>;

// Query fields that several routes share

export const TopicParams = z.object({ topic: z.string().min(1).max(249) });
export const RecordParams = TopicParams.extend({
  partition: integer(0, MAX_INT32),
  offset: NonNegativeInt64,
});

const isolation = z.enum(['read_committed', 'read_uncommitted']).default('read_committed');
const formats = { keyFormat: Format.default('auto'), valueFormat: Format.default('auto') };

const start = {
  partition: z.array(integer(0, MAX_INT32)).max(MAX_READ_PARTITIONS).optional().describe('Defaults to all'),
  from: z
    .enum(['beginning', 'end', 'offset', 'timestamp'])
    .optional()
    .describe(
      'Implied by `offset`, `timestamp` and `last`. Defaults to `end` for a tail or a backward page.',
    ),
  offset: NonNegativeInt64.optional().describe(
    'The first offset to read in each partition. A backward page ends before it.',
  ),
  timestamp: NonNegativeInt64.optional().describe(
    'Starts each partition at its first record at or after this time, in milliseconds since the epoch',
  ),
  last: integer(0, Number.MAX_SAFE_INTEGER)
    .optional()
    .describe('Starts this many offsets before the end of each partition'),
  cursor: Cursor.optional().describe(
    'From a response. Overrides `partition`, `from`, `offset`, `timestamp`, `last` and `direction`; ' +
      'send the other parameters again.',
  ),
  isolation,
};

const end = {
  endOffset: NonNegativeInt64.optional().describe('Stops each partition before this offset'),
  endTimestamp: NonNegativeInt64.optional().describe(
    'Stops each partition before its first record with this time or a later one',
  ),
};

const pattern = z.string().min(1).max(MAX_PATTERN_LENGTH);
const filter = {
  q: pattern.optional().describe('Includes only the records that match'),
  match: z
    .enum(['substring', 'case-insensitive', 'regex'])
    .default('substring')
    .describe('A regex has RE2 syntax; start it with `(?i)` to ignore case'),
  in: z
    .array(z.enum(['key', 'value', 'headers']))
    .optional()
    .describe('Where to look for `q`. Defaults to all three.'),
};

// Pages and single records

export const PageQuery = z.object({
  ...start,
  direction: z
    .enum(['forward', 'backward'])
    .optional()
    .describe('`backward` lists the newest record first. It is the default for `from=end` without `last`.'),
  limit: integer(1, MAX_PAGE_RECORDS).default(50),
  ...formats,
});
export type PageQuery = z.infer<typeof PageQuery>;

export const RecordPage = z.object({
  records: z.array(TopicRecord).describe('In offset order within a partition, and merged by timestamp'),
  direction: z.enum(['forward', 'backward']),
  next: z.string().describe('The cursor of the following page. It remains usable when `hasNext` is false.'),
  previous: z.string().describe('The cursor of the preceding page, which is listed in the same direction'),
  hasNext: z.boolean().describe('If true, the page may still be short or empty because of a size limit'),
  hasPrevious: z.boolean(),
  partitions: z.array(
    z.object({
      partition: z.int(),
      startOffset: Int64.describe('The log start offset'),
      endOffset: Int64.describe('The last stable offset, or the high watermark with `read_uncommitted`'),
    }),
  ),
  errors: z
    .array(PartitionError)
    .describe('Partitions that could not be read. The cursors keep their positions, so nothing is skipped.'),
});
export type RecordPage = z.infer<typeof RecordPage>;

export const RecordQuery = z.object({ isolation, ...formats });
export type RecordQuery = z.infer<typeof RecordQuery>;

export const RawQuery = z.object({ isolation, part: z.enum(['key', 'value']).default('value') });
export type RawQuery = z.infer<typeof RawQuery>;

// Live tail

export const TailQuery = z.object({ ...start, ...filter, ...formats });
export type TailQuery = z.infer<typeof TailQuery>;

/** The event's name is its `type`. Its ID is a cursor, which `Last-Event-ID` or `cursor` resumes from. */
export const TailEvent = z.discriminatedUnion('type', [
  z.object({ type: z.literal('records'), records: z.array(TopicRecord) }),
  z
    .object({
      type: z.literal('status'),
      partitions: z.int().describe('The number of partitions being followed'),
      scannedRecords: z.int().describe('Includes the records that the filter excluded'),
      lag: Int64.describe('The number of offsets that the tail has yet to read'),
      errors: z.array(PartitionError).describe('Unavailable partitions, which the tail keeps retrying'),
    })
    .describe('The first event, which is repeated as a heartbeat and when `partitions` or `errors` changes'),
  z
    .object({ type: z.literal('end'), error: Problem })
    .describe('The last event if the topic can no longer be read. Signing out just closes the connection.'),
]);
export type TailEvent = z.infer<typeof TailEvent>;

// Search and export

export const SearchQuery = z.object({
  ...start,
  ...end,
  ...filter,
  q: pattern,
  limit: integer(1, MAX_SEARCH_MATCHES).default(100).describe('Stops after this many matches'),
  maxScanBytes: integer(1, Number.MAX_SAFE_INTEGER).optional().describe('Lowers the scan limit'),
  ...formats,
});
export type SearchQuery = z.infer<typeof SearchQuery>;

const progress = {
  scannedRecords: z.int(),
  scannedBytes: z.int().describe('After decompression'),
  scannedOffsets: Int64.describe('Reaches `totalOffsets` when the search is complete'),
  totalOffsets: Int64,
  matches: z.int(),
  undecodedRecords: z
    .int()
    .describe('Records whose schema could not be applied, so that only their bytes were searched'),
  cursor: z.string().nullable().describe('Continues the search from here. Null if it is complete.'),
};

export const SearchEvent = z.discriminatedUnion('type', [
  z.object({ type: z.literal('progress'), ...progress }),
  z.object({ type: z.literal('match'), record: TopicRecord }),
  z
    .object({
      type: z.literal('end'),
      reason: z.enum(['complete', 'match-limit', 'scan-limit', 'error']),
      ...progress,
      error: Problem.nullable(),
      errors: z.array(PartitionError).describe('Partitions that could not be searched to the end'),
    })
    .describe('The last line. A response without it was interrupted.'),
]);
export type SearchEvent = z.infer<typeof SearchEvent>;

export const ExportQuery = z.object({
  ...start,
  ...end,
  ...filter,
  limit: integer(1, Number.MAX_SAFE_INTEGER).optional().describe('Defaults to every record in the range'),
});
export type ExportQuery = z.infer<typeof ExportQuery>;

const exportedValue = { value: z.string().nullable().optional(), valueBase64: z.string().optional() };

export const ExportedRecord = z
  .object({
    topic: z.string(),
    partition: z.int(),
    offset: z.int(),
    timestampMs: z.number(),
    key: z.string().nullable().optional(),
    keyBase64: z.string().optional(),
    ...exportedValue,
    headers: z.array(z.object({ key: z.string(), ...exportedValue })),
  })
  .describe('The format that `odradek consume --json` prints and `odradek produce --json` reads');
export type ExportedRecord = z.infer<typeof ExportedRecord>;

// Produce

const PlainInput = z.strictObject({
  encoding: z.enum(['text', 'json', 'hex', 'base64']).describe('`json` is validated and sent unchanged'),
  data: z.string(),
});

const SchemaInput = z.strictObject({
  encoding: z.literal('schema'),
  data: z.string().describe('JSON text'),
  schemaId: z.int().min(0).max(MAX_INT32).optional().describe('An alternative to `subject` and `version`'),
  subject: z.string().min(1).optional().describe('Defaults to `TOPIC-key` or `TOPIC-value`'),
  version: z.int().min(1).max(MAX_INT32).optional().describe('Defaults to the latest'),
  messageName: z.string().min(1).optional().describe('The Protobuf message. Defaults to the first.'),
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
});
export type ProduceRequest = z.infer<typeof ProduceRequest>;

export const ProduceResult = z.object({
  partition: z.int().nullable(),
  offset: Int64.nullable(),
  timestamp: Int64.nullable(),
  error: Problem.nullable().describe('If set, the other fields are null'),
});
export type ProduceResult = z.infer<typeof ProduceResult>;

export const ProduceResponse = z.object({
  results: z.array(ProduceResult).describe('In request order'),
  failed: z.int().describe('The number of results with an error. If all records fail, so does the request.'),
});
export type ProduceResponse = z.infer<typeof ProduceResponse>;
