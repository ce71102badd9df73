/** The replay API. A preview and a run take the same request. */
import { z } from 'zod';
import { MAX_LISTED_PROBLEMS, MAX_WRITTEN_RANGES } from '../../../topic-data/write/replay/limits.ts';
import { Int64 } from '../common.ts';
import { Omission, Problem, RecordParams, selection, TopicParams, TopicRecord } from '../records/model.ts';
import { MAX_PRODUCE_HEADERS, PayloadInput, PlainInput, ProduceRequest } from '../records/produce/model.ts';

/** In one request, as `file.base64`. */
export const MAX_INLINE_FILE_BYTES = 16_777_216;
export const MAX_UPLOAD_PART_BYTES = 2_097_152;
/** For each user. */
export const MAX_UPLOADS = 8;
export const UPLOAD_IDLE_MS = 30 * 60_000;
const MAX_CURSOR_LENGTH = 512 * 1024;

const { topic } = TopicParams.shape;
const uploadId = z.string().max(100);
const base64Of = (maxBytes: number): z.ZodString => z.string().max(4 * Math.ceil(maxBytes / 3));

export const UploadRequest = z.strictObject({ sizeBytes: z.int().min(0) });
export const Upload = z.object({ uploadId });
export type Upload = z.infer<typeof Upload>;

export const UploadPart = z.strictObject({
  position: z.int().min(0).describe('The number of bytes that were sent before'),
  base64: base64Of(MAX_UPLOAD_PART_BYTES),
});

export const ResendHeader = z.strictObject({
  index: z.int().min(0).optional().describe('An original header, which supplies the fields that are omitted'),
  key: z.string().optional(),
  value: PlainInput.nullable().optional(),
});
export type ResendHeader = z.infer<typeof ResendHeader>;

export const ResendSource = z
  .strictObject({
    ...RecordParams.shape,
    key: PayloadInput.optional(),
    value: PayloadInput.optional(),
    headers: z.array(ResendHeader).max(MAX_PRODUCE_HEADERS).optional(),
  })
  .describe('One record. An omitted `key`, `value` or `headers` keeps the original bytes.');
export type ResendSource = z.infer<typeof ResendSource>;

export const RangeSource = z
  .strictObject({
    topic,
    ...selection,
    sinceAgeMs: z
      .int()
      .min(0)
      .optional()
      .describe(
        'The age of `since`, which defaults to that long ago. It identifies the replay instead of the time.',
      ),
  })
  .omit({ cursor: true, isolation: true })
  .describe('The committed records that an export with these parameters contains');

export const FileSource = z.strictObject({
  base64: base64Of(MAX_INLINE_FILE_BYTES).optional().describe('The bytes of a JSON Lines or CSV file'),
  uploadId: uploadId.optional().describe('Replaces `base64` for a file of any size'),
  name: z
    .string()
    .max(1000)
    .optional()
    .describe('An unfinished import of other contents under the same name is a conflict'),
  encoding: z
    .string()
    .max(100)
    .optional()
    .describe('Such as `windows-1252`. Defaults to the byte order mark, or UTF-8.'),
  apostrophes: z
    .enum(['remove', 'keep'])
    .optional()
    .describe('For the apostrophe before a formula in CSV. Only a complete export has a default, `remove`.'),
  useLatestSchema: z
    .array(z.enum(['key', 'value']))
    .max(2)
    .optional()
    .describe("Encodes these parts with the destination's subject instead of the file's schema IDs"),
  logicalTypes: z.boolean().optional().describe('The view of the lines that do not state theirs'),
});
export type FileSource = z.infer<typeof FileSource>;

export const ReplayRequest = z
  .strictObject({
    record: ResendSource.optional(),
    range: RangeSource.optional(),
    deadLetters: RangeSource.optional(),
    file: FileSource.optional(),
    to: topic
      .optional()
      .describe("Required for a range or a file. Defaults to a dead letter's source, or the record's topic."),
    partitioning: z
      .enum(['keep', 'key'])
      .optional()
      .describe(
        'Defaults to `keep`, unless the key is edited or the partition counts differ. A file needs a choice ' +
          'if a key hashes to another partition.',
      ),
    timestamps: z
      .enum(['keep', 'now'])
      .optional()
      .describe(
        'Defaults to `now` for a record and for dead letters. A range or a file keeps its timestamps, but ' +
          'needs a choice if retention would delete a record at once.',
      ),
    allowInternal: z.boolean().optional().describe('Allows an internal topic as the destination'),
    force: z
      .boolean()
      .optional()
      .describe(
        "Writes an edit that loses data, a record that does not use the destination's schema, or a copy to a " +
          'compacted topic that would miss some records',
      ),
    again: z.boolean().optional().describe('Writes the records although an earlier replay has'),
    catchUp: z
      .boolean()
      .optional()
      .describe(
        'Continues from the last run, even with records that are older than `sinceAgeMs` or that another replay wrote',
      ),
    giveUp: z
      .boolean()
      .optional()
      .describe('Tries the records that earlier runs have left for the last time'),
    atLeastOnce: z
      .boolean()
      .optional()
      .describe('Writes without transactions, and neither reads nor stores a position'),
    compression: ProduceRequest.shape.compression,
    recordsPerSecond: z.int().min(1).optional().describe('Defaults to no limit'),
    cursor: z
      .string()
      .max(MAX_CURSOR_LENGTH)
      .optional()
      .describe('From a preview, a progress event or a report. Send the other fields again, unchanged.'),
  })
  .describe('Has exactly one of `record`, `range`, `deadLetters` and `file`');
export type ReplayRequest = z.infer<typeof ReplayRequest>;
export type ReplayRequestInput = z.input<typeof ReplayRequest>;

const range = { partition: z.int(), startOffset: Int64, endOffset: Int64.describe('Exclusive') };

export const ReplayProblem = z
  .object({ kind: z.enum(['failed', 'unknown', 'skipped']), ...range, message: z.string() })
  .describe('Consecutive source records. The offsets of a file are its line numbers.');
export type ReplayProblem = z.infer<typeof ReplayProblem>;

const unwritten = {
  failed: z.int().describe('Records that the destination rejects'),
  skipped: z.int().describe('Records that cannot be replayed, such as dead letters without a source'),
  problems: z
    .array(ReplayProblem)
    .describe(`Up to ${MAX_LISTED_PROBLEMS} of each kind. A report lists every failed record.`),
  omitted: z.array(Omission).describe('What the scan of the source left out'),
};

const position = {
  writtenEarlier: z.int().describe('Records that earlier runs have written, and that this one leaves out'),
  replayId: z
    .string()
    .nullable()
    .describe('The key of the position. Null for one record, and with `atLeastOnce`.'),
};

export const ReplayProgress = z.object({
  type: z.literal('progress'),
  records: z.int().describe('Found by a preview, or written by a run'),
  fractionRead: z.number(),
});
export type ReplayProgress = z.infer<typeof ReplayProgress>;

export const ReplaySample = TopicRecord.pick({
  key: true,
  value: true,
  headers: true,
  areHeadersTruncated: true,
}).extend({
  topic: z.string(),
  partition: z.int().nullable().describe('Null if the partitioner chooses'),
  sourcePartition: z.int(),
  sourceOffset: Int64,
});
export type ReplaySample = z.infer<typeof ReplaySample>;

export const ReplayPreview = z.object({
  type: z.literal('preview'),
  records: z.int().describe('The number of records that a run would write'),
  sizeBytes: z.int().describe('Of their keys and values'),
  destinations: z.array(z.object({ topic: z.string(), records: z.int() })),
  samples: z.array(ReplaySample).describe('The first records, as they would be written'),
  warnings: z.array(z.object({ message: z.string(), records: z.int() })),
  ...unwritten,
  ...position,
  cursor: z.string().describe('Limits a run to the previewed offsets'),
});
export type ReplayPreview = z.infer<typeof ReplayPreview>;

export const WrittenRange = z.object({
  topic: z.string(),
  ...range,
  records: z.int().describe(`After ${MAX_WRITTEN_RANGES} ranges, a range may span other producers' records`),
});
export type WrittenRange = z.infer<typeof WrittenRange>;

export const ReplayReport = z.object({
  type: z.literal('report'),
  outcome: z
    .enum(['complete', 'incomplete', 'canceled', 'failed'])
    .describe('`incomplete` if the run reached its end, but skipped or omitted records'),
  error: Problem.nullable().describe('The error that stopped the run'),
  written: z.int(),
  unknown: z
    .int()
    .describe(
      'Records that may have been written. With a `replayId`, the next run finds out; otherwise `cursor` excludes them.',
    ),
  ranges: z.array(WrittenRange),
  warnings: ReplayPreview.shape.warnings,
  ...unwritten,
  ...position,
  cursor: z
    .string()
    .nullable()
    .describe('Resumes with the failed and unread records. Null if there are none.'),
});
export type ReplayReport = z.infer<typeof ReplayReport>;

export const ReplayCheckpoint = ReplayReport.pick({
  failed: true,
  skipped: true,
  omitted: true,
  cursor: true,
})
  .extend({
    ...ReplayProgress.shape,
    ...position,
    ranges: z.array(WrittenRange).describe("One for each partition, which may span other producers' records"),
  })
  .describe(
    'Replaces a lost report. Without a `replayId`, resuming from it repeats the records written after it.',
  );
export type ReplayCheckpoint = z.infer<typeof ReplayCheckpoint>;

export const ReplayStarted = z.object({
  type: z.literal('started'),
  streamId: z.string().describe('`POST /streams/{id}/stop` cancels the run'),
});
export const ReplayPreviewError = z.object({ type: z.literal('error'), error: Problem });

export const ReplayPreviewEvent = z.discriminatedUnion('type', [
  ReplayProgress,
  ReplayPreview,
  ReplayPreviewError,
]);
export type ReplayPreviewEvent = z.infer<typeof ReplayPreviewEvent>;

export const ReplayEvent = z.discriminatedUnion('type', [ReplayStarted, ReplayCheckpoint, ReplayReport]);
export type ReplayEvent = z.infer<typeof ReplayEvent>;
