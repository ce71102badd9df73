/**
 * The records API. Paths are relative to `/api/v1/topics/{topic}`.
 *
 *     GET  /records                           PageQuery     → RecordPage
 *     POST /records/query                     PageQuery     → RecordPage (for cursors too long for a URL)
 *     GET  /records/{partition}/{offset}      RecordQuery   → TopicRecord, not truncated
 *     GET  /records/{partition}/{offset}/raw  RawQuery      → the bytes of the key or value
 *     GET  /records/tail                      TailQuery     → server-sent events of TailEvent
 *     GET  /records/search                    SearchQuery   → JSON Lines of SearchEvent
 *     GET  /records/export                    ExportQuery   → JSON Lines of ExportedRecord
 *     GET  /records/latest                    LatestQuery   → LatestRecord
 *
 * Tail, search and export also accept their query as the body of a POST.
 * In a query string, an array is a repeated parameter (`partition=0&partition=2`).
 */
import { z } from 'zod';
import { InvalidTimeError, parseTimeMs } from '../../../base/time.ts';
import {
  MAX_EXPRESSION_LENGTH,
  MAX_FIELDS,
  MAX_KEY_LENGTH,
  MAX_PATTERN_LENGTH,
  MAX_READ_PARTITIONS,
} from '../../../topic-data/query-limits.ts';
import { OMISSION_REASONS } from '../../../topic-data/scan/omissions.ts';
import { Int64 } from '../common.ts';
import { formats, Payload } from './payload-model.ts';

export const MAX_PAGE_RECORDS = 1000;
export const MAX_SEARCH_MATCHES = 10_000;
const MAX_CURSOR_LENGTH = 256 * 1024;
const MAX_TIME_LENGTH = 100;
export const MAX_INT32 = 2_147_483_647;

/** An integer from a query string or a JSON body. Coercion would read an empty string or null as 0. */
function integer(min: number, max: number) {
  return z.preprocess(
    (input: string | number) => (typeof input === 'string' && /^-?\d+$/.test(input) ? Number(input) : input),
    z.int().min(min).max(max),
  );
}

/** The result is in milliseconds since the epoch. An age is rejected, because it would move between pages. */
function time(description: string) {
  return z
    .string()
    .max(MAX_TIME_LENGTH)
    .transform((text, context) => {
      try {
        return String(parseTimeMs('time', text));
      } catch (error) {
        if (!(error instanceof InvalidTimeError)) throw error;
        context.addIssue(error.expected);
        return z.NEVER;
      }
    })
    .optional()
    .describe(`${description}. ISO 8601, in UTC by default, or 13 digits of milliseconds since the epoch.`);
}

export const NonNegativeInt64 = z
  .string()
  .regex(/^\d{1,19}$/, 'expected a non-negative integer as a decimal string');
const Cursor = z.string().min(1).max(MAX_CURSOR_LENGTH);
export const Problem = z.object({ code: z.string(), message: z.string() });

// Records

export const RecordHeader = z.object({ key: z.string(), value: Payload.nullable() });
export type RecordHeader = z.infer<typeof RecordHeader>;

export const FieldValue = z.object({
  type: z.enum(['string', 'number', 'boolean', 'null', 'json', 'missing', 'error']),
  text: z.string().describe('Strings are unquoted and numbers exact. For `missing` and `error`, the cause.'),
  isTruncated: z.boolean(),
});
export type FieldValue = z.infer<typeof FieldValue>;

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
  fields: z.array(FieldValue).optional().describe('One for each `field` of the request, in its order'),
});
export type TopicRecord = z.infer<typeof TopicRecord>;

export const PartitionError = Problem.extend({ partition: z.int() });
export type PartitionError = z.infer<typeof PartitionError>;

export const Omission = z.object({
  reason: z.enum(OMISSION_REASONS),
  count: z.int().describe('Offsets for `open-transaction`, `deleted` and `truncated`, and otherwise records'),
  partition: z.int(),
  offset: Int64,
  message: z.string().describe('Like `partition` and `offset`, describes the first occurrence'),
});
export type Omission = z.infer<typeof Omission>;

const omitted = z
  .array(Omission)
  .describe('What this request has left out so far, with one entry per reason');

// Query fields that several routes share

export const TopicParams = z.object({ topic: z.string().min(1).max(249) });
export const RecordParams = TopicParams.extend({
  partition: integer(0, MAX_INT32),
  offset: NonNegativeInt64,
});

const flag = z.preprocess((input) => z.stringbool().safeParse(input).data ?? input, z.boolean()).optional();
const isolation = z.enum(['read_committed', 'read_uncommitted']).default('read_committed');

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
  timestamp: time('Starts each partition at its first record at or after this time'),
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
  endTimestamp: time('Stops each partition before its first record with this time or a later one'),
};

const pattern = z.string().min(1).max(MAX_PATTERN_LENGTH);
const expression = z.string().min(1).max(MAX_EXPRESSION_LENGTH);
const field = z
  .array(expression)
  .max(MAX_FIELDS)
  .optional()
  .describe('CEL expressions such as `value.customer.id`, evaluated on the complete record');
const key = z
  .string()
  .max(MAX_KEY_LENGTH)
  .describe('An entire key as `keyFormat` displays it. JSON is compared by value.');
const filter = {
  filter: expression
    .optional()
    .describe('A CEL condition on `key`, `value`, `headers`, `timestamp`, `partition` and `offset`'),
  key: key.optional(),
  since: time('Includes only the records with this timestamp or a later one'),
  until: time(
    'Includes only the records with an earlier timestamp, even if they follow later ones in the log',
  ),
  q: pattern.optional().describe('Includes only the records that contain this text'),
  match: z
    .enum(['substring', 'case-insensitive', 'regex'])
    .default('substring')
    .describe('A regex has RE2 syntax; start it with `(?i)` to ignore case'),
  in: z
    .array(z.enum(['key', 'value', 'headers']))
    .optional()
    .describe('Where to look for `q`. Defaults to all three.'),
};

const order = z
  .enum(['oldest-first', 'newest-first'])
  .default('oldest-first')
  .describe('Both orders cover the same range. Partitions are merged by timestamp.');

/** The query fields that select records for a search, an export or a copy. All conditions must hold. */
export const selection = { ...start, ...end, ...filter, ...formats };

// Pages and single records

export const PageQuery = z.strictObject({
  ...start,
  direction: z
    .enum(['forward', 'backward'])
    .optional()
    .describe('`backward` lists the newest record first. It is the default for `from=end` without `last`.'),
  limit: integer(1, MAX_PAGE_RECORDS).default(50),
  field,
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
  omitted,
});
export type RecordPage = z.infer<typeof RecordPage>;

export const RecordQuery = z.strictObject({ isolation, ...formats });
export type RecordQuery = z.infer<typeof RecordQuery>;

export const RawQuery = z.strictObject({ isolation, part: z.enum(['key', 'value']).default('value') });
export type RawQuery = z.infer<typeof RawQuery>;

export const LatestQuery = z.strictObject({ key, partition: start.partition, isolation, field, ...formats });
export type LatestQuery = z.infer<typeof LatestQuery>;

export const LatestRecord = z.object({
  record: TopicRecord.nullable().describe('Null if none was found. A tombstone has a null `value`.'),
  isComplete: z
    .boolean()
    .describe(
      'If false, a later record may exist: the time limit was reached, or see `errors` and `omitted`',
    ),
  scannedRecords: z.int(),
  errors: z.array(PartitionError),
  omitted,
});
export type LatestRecord = z.infer<typeof LatestRecord>;

// Live tail

export const TailQuery = z.strictObject({
  ...start,
  ...filter,
  field,
  ...formats,
  follow: flag.describe('If false, ends with a `status` event once it has caught up, or after a second'),
});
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
      omitted,
    })
    .describe('The first event, which is repeated as a heartbeat and when `partitions` or `errors` changes'),
  z
    .object({ type: z.literal('end'), error: Problem })
    .describe('The last event if the topic can no longer be read. Signing out just closes the connection.'),
]);
export type TailEvent = z.infer<typeof TailEvent>;

// Search and export

export const SearchQuery = z.strictObject({
  ...selection,
  order,
  field,
  limit: integer(1, MAX_SEARCH_MATCHES).default(100).describe('Stops after this many matches'),
  countOnly: flag.describe('Counts all matches, regardless of `limit`, and sends no `match` events'),
  maxScanBytes: integer(1, Number.MAX_SAFE_INTEGER).optional().describe('Lowers the scan limit'),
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
  omitted,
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

export const ExportQuery = z.strictObject({
  ...selection,
  order: z
    .enum(['oldest-first', 'newest-first', 'by-partition'])
    .default('oldest-first')
    .describe('`by-partition` is faster for hundreds of partitions with large batches'),
  events: flag.describe('Wraps the file in `ExportEvent` lines, the last of which says what was left out'),
  format: z
    .enum(['raw', 'jsonl', 'csv'])
    .default('raw')
    .describe('`raw` is JSON Lines with the original bytes. `jsonl` and `csv` are decoded.'),
  field,
  onError: z
    .enum(['fail', 'skip'])
    .default('fail')
    .describe('Applies if a filter or field fails on a record, or records are deleted during the export'),
  limit: integer(1, Number.MAX_SAFE_INTEGER).optional().describe('Defaults to every record in the range'),
});
export type ExportQuery = z.infer<typeof ExportQuery>;

export const ExportEvent = z.discriminatedUnion('type', [
  z.object({ type: z.literal('data'), text: z.string().describe('Complete lines of the file') }),
  z.object({ type: z.literal('end'), records: z.int(), error: Problem.nullable(), omitted }),
]);
export type ExportEvent = z.infer<typeof ExportEvent>;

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
    headers: z.array(
      z.object({ key: z.string().optional(), keyBase64: z.string().optional(), ...exportedValue }),
    ),
  })
  .describe('The format that `odradek consume --json` prints and `odradek produce --json` reads');
export type ExportedRecord = z.infer<typeof ExportedRecord>;
