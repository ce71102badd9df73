import { z } from 'zod';
import { Int64 } from '../common.ts';
import { MAX_PARTITIONS, TopicName } from '../topics/model.ts';

const TimeMs = z.number().nullable();
const Loss = z.object({
  cause: z.string().max(100),
  startOffset: Int64,
  endOffset: Int64.describe('Exclusive'),
});

export const MirrorParams = z.object({ mirror: z.string().min(1).max(249) });

export const MirrorState = z
  .enum([
    'stopped',
    'retrying',
    'unknown',
    'paused',
    'failing-over',
    'promoting',
    'starting',
    'mirroring',
    'failed-over',
    'promoted',
  ])
  .describe("A partition's state. It is `unknown` if the leader did not respond");
export type MirrorState = z.infer<typeof MirrorState>;

const Lag = z.object({
  lagRecords: Int64.nullable().describe(
    "Offsets up to the source's last known end. Null if any are unknown, or if nothing is mirrored",
  ),
  lagMs: TimeMs.describe('The time since everything was last copied, or since the initial copy began'),
});

export const MirrorTotals = Lag.extend({
  partitionCount: z.int(),
  states: z.array(z.object({ state: MirrorState, partitionCount: z.int() })).describe('Most severe first'),
});
export type MirrorTotals = z.infer<typeof MirrorTotals>;

export const MirrorProblem = z.object({
  code: z.string(),
  severity: z.enum(['blocker', 'warning']),
  topic: z.string().nullable(),
  message: z.string().describe('Names the cause and the options'),
});
export type MirrorProblem = z.infer<typeof MirrorProblem>;

export const MirrorSummary = MirrorTotals.extend({
  name: z.string(),
  sourceKind: z.enum(['cluster', 'bucket']),
  source: z.string(),
  isPaused: z.boolean(),
  topicCount: z.int(),
  problemCount: z.int(),
});
export type MirrorSummary = z.infer<typeof MirrorSummary>;

export const MirrorList = z.object({ mirrors: z.array(MirrorSummary) });
export type MirrorList = z.infer<typeof MirrorList>;

export const MirrorTopic = MirrorTotals.extend({
  name: z.string(),
  isWritable: z.boolean(),
  isPaused: z.boolean(),
  newestRecordMs: TimeMs.describe('The timestamp of the newest record in a bucket'),
});
export type MirrorTopic = z.infer<typeof MirrorTopic>;

export const MirrorDetail = MirrorSummary.extend({
  sourceClusterId: z.string(),
  settings: z.record(z.string(), z.string()).describe('Sensitive values are hidden'),
  groupsSyncedMs: TimeMs.describe('When the group offsets were last copied. Null if unknown'),
  groupCount: z.int().nullable(),
  backupMs: TimeMs.describe("When a bucket's configs and group offsets were saved"),
  topics: z.array(MirrorTopic),
  problems: z
    .array(MirrorProblem)
    .describe("Blockers first. A topic's partitions with the same cause share an entry"),
});
export type MirrorDetail = z.infer<typeof MirrorDetail>;

export const MirrorPartition = Lag.extend({
  topic: z.string(),
  partition: z.int(),
  state: MirrorState,
  endOffset: Int64.nullable().describe('The high watermark or, after a cutover, where copying ended'),
  sourceEndOffset: Int64.nullable().describe("The source's last known high watermark"),
  syncedMs: TimeMs.describe('Everything that the source had at this time was copied or skipped'),
  problem: z.string().nullable(),
  loss: Loss.nullable().describe('The offsets that a stopped partition must give up on to continue'),
  skippedOffsets: Int64.describe('How many offsets were given up on'),
  failover: z
    .object({
      missingOffsets: Int64.nullable().describe('A lower bound. Null if the end of the source is unknown'),
      abortedTransactionCount: z.int(),
      abortedTransactions: z
        .array(z.object({ sourceProducerId: Int64, firstOffset: Int64 }))
        .describe('The first 200. The source may have committed them'),
    })
    .nullable(),
});
export type MirrorPartition = z.infer<typeof MirrorPartition>;

export const MirrorPartitionsQuery = z.object({
  topic: TopicName.optional(),
  state: MirrorState.optional(),
  offset: z.coerce.number().int().min(0).default(0),
  limit: z.coerce.number().int().min(1).max(MAX_PARTITIONS).default(MAX_PARTITIONS),
});

export const MirrorPartitions = z.object({ partitions: z.array(MirrorPartition), total: z.int() });
export type MirrorPartitions = z.infer<typeof MirrorPartitions>;

export const MirrorSelection = z.strictObject({
  topics: z.array(TopicName).min(1).max(MAX_PARTITIONS).optional().describe('Defaults to the entire mirror'),
});

export const ResumeMirrorRequest = MirrorSelection.extend({
  acceptedLosses: z
    .array(Loss.extend({ topic: TopicName, partition: z.int32().min(0) }))
    .max(MAX_PARTITIONS)
    .default([])
    .describe('Continues only the partitions that still have exactly this `loss`'),
});

export const CutoverRequest = MirrorSelection.extend({ mode: z.enum(['promote', 'failover']) });
export type CutoverRequest = z.infer<typeof CutoverRequest>;

export const Cutover = z.object({ topics: z.array(z.string()), problems: z.array(MirrorProblem) });
export type Cutover = z.infer<typeof Cutover>;

export const CutoverStart = CutoverRequest.extend({
  previewed: z
    .object({
      topics: z.array(TopicName).max(MAX_PARTITIONS),
      problems: z.array(MirrorProblem.pick({ code: true, topic: true })).max(MAX_PARTITIONS),
    })
    .optional()
    .describe('The response of the preview'),
});
export type CutoverStart = z.infer<typeof CutoverStart>;
