import { z } from 'zod';
import { ErrorBody, Int64 } from '../common.ts';

/** The most partitions whose offsets one request can change. */
export const MAX_OFFSETS = 10_000;
const MAX_SKIP_WAIT_MS = 10_000;

const Index = z.int32().min(0);
const TopicName = z.string().regex(/^[\w.-]{1,249}$/, 'expected a topic name');
const Warnings = z.array(ErrorBody.shape.error).describe('The reasons why some groups or values are missing');
const TopicPartitions = z.object({ topic: z.string(), partitions: z.array(z.int()) });

export const GroupQuery = z.object({
  groupId: z.string().max(8_000).describe('A query parameter, because a group ID can contain any character'),
});

export const GroupListQuery = z.object({
  topic: TopicName.optional().describe('Lists only the groups that consume this topic, with their lag in it'),
});

export const GroupSummary = z.object({
  groupId: z.string(),
  type: z.string().describe('classic, consumer, share or streams'),
  protocolType: z.string().describe('Such as consumer or connect. Empty if the group only stores offsets'),
  state: z.string(),
  coordinator: z.int().nullable(),
  memberCount: z.int().nullable().describe('Null if the group could not be described'),
  topics: z.array(z.string()).describe('The topics that have an offset or are assigned to a member'),
  lag: Int64.nullable().describe('The sum over the partitions whose lag is known, or null if there are none'),
  maxLag: Int64.nullable().describe(
    'Also counts the entire log of each partition without an offset. Null if a partition is unavailable',
  ),
  isLagPartial: z
    .boolean()
    .describe('Whether some offsets are unavailable or not committed yet, so that the lag may be higher'),
});
export type GroupSummary = z.infer<typeof GroupSummary>;

export const GroupList = z.object({ groups: z.array(GroupSummary), warnings: Warnings });
export type GroupList = z.infer<typeof GroupList>;

export const GroupMember = z.object({
  memberId: z.string(),
  instanceId: z.string().nullable(),
  clientId: z.string(),
  host: z.string(),
  epoch: z.int().nullable(),
  assignment: z.array(TopicPartitions),
  targetAssignment: z.array(TopicPartitions).nullable().describe('Null in a classic or share group'),
  streams: z
    .object({
      processId: z.string(),
      endpoint: z.string().nullable(),
      activeTasks: z.array(z.string()),
      standbyTasks: z.array(z.string()),
      warmupTasks: z.array(z.string()),
    })
    .nullable(),
});
export type GroupMember = z.infer<typeof GroupMember>;

export const GroupOffset = z.object({
  topic: z.string(),
  partition: z.int(),
  committedOffset: Int64.nullable().describe("In a share group, the group's start offset"),
  startOffset: Int64.nullable().describe('The log start offset'),
  endOffset: Int64.nullable().describe('The high watermark'),
  lag: Int64.nullable().describe('Never negative'),
  memberId: z.string().nullable(),
});
export type GroupOffset = z.infer<typeof GroupOffset>;

export const LagSample = z.object({
  timeMs: z.int(),
  lag: Int64.nullable().describe('Null if the lag was unknown or partial'),
  maxLag: Int64.nullable(),
});
export type LagSample = z.infer<typeof LagSample>;

export const PartitionBacklog = z.object({
  topic: z.string(),
  partition: z.int(),
  status: z
    .enum(['caught-up', 'behind', 'possibly-stalled', 'stalled', 'no-commit'])
    .describe(
      'stalled: a record has been seen waiting for a minute. possibly-stalled: no progress has been seen, ' +
        'and the next record is over a minute old or unreadable. caught-up: the remaining offsets hold no record.',
    ),
  nextOffset: Int64.nullable().describe('The next record. With no-commit, the first record of the log'),
  isTransactionOpen: z.boolean().describe('Whether that record begins an open transaction'),
  isCommitPending: z
    .boolean()
    .describe('Whether consumers are waiting for an open transaction that commits this offset'),
  timeLagMs: z.int().nullable().describe('The age of that record, by its timestamp'),
  waitingSinceMs: z.int().describe('Since when the offset has been seen unchanged with this backlog'),
  isLowerBound: z.boolean().describe('Whether the wait may have begun before it was first observed'),
  error: ErrorBody.shape.error.nullable().describe('Why the next record is unknown'),
});
export type PartitionBacklog = z.infer<typeof PartitionBacklog>;

export const GroupDetail = GroupSummary.extend({
  assignor: z.string(),
  epoch: z.int().nullable(),
  members: z.array(GroupMember),
  offsets: z.array(GroupOffset),
  backlogs: z.array(PartitionBacklog).describe('The partitions whose offset is before the end of the log'),
  lagHistory: z
    .array(LagSample)
    .describe('Oldest first. Sampling starts when the user first describes the group'),
  warnings: Warnings,
});
export type GroupDetail = z.infer<typeof GroupDetail>;

export const TopicSelection = z.strictObject({
  topic: TopicName,
  partitions: z.array(Index).min(1).max(MAX_OFFSETS).optional().describe('Defaults to all partitions'),
});
export type TopicSelection = z.infer<typeof TopicSelection>;
const TopicSelections = z.array(TopicSelection).min(1).max(MAX_OFFSETS);

export const ResetTarget = z.discriminatedUnion('to', [
  z.strictObject({ to: z.literal('earliest') }),
  z.strictObject({ to: z.literal('latest') }),
  z.strictObject({
    to: z.literal('timestamp'),
    timestampMs: z
      .int()
      .min(0)
      .refine((ms) => ms === 0 || ms >= 1e10, 'expected milliseconds since the epoch, not seconds'),
  }),
  z.strictObject({ to: z.literal('offset'), offset: Int64 }),
  z.strictObject({ to: z.literal('shift'), by: Int64 }),
]);
export type ResetTarget = z.infer<typeof ResetTarget>;

export const ResetRequest = z.strictObject({
  target: ResetTarget,
  topics: TopicSelections.optional().describe('Defaults to the topics in which the group has an offset'),
  clamp: z.boolean().optional().describe('Selects the nearest end of the log if the target is outside it'),
});
export type ResetRequest = z.infer<typeof ResetRequest>;

export const PlannedOffset = z.object({
  topic: z.string(),
  topicId: z.string(),
  partition: z.int(),
  committedOffset: Int64.nullable(),
  offset: Int64.describe('The new offset'),
  startOffset: Int64,
  endOffset: Int64,
  isClamped: z.boolean().describe('Whether the target was outside the log, so that the nearest end is used'),
});
export type PlannedOffset = z.infer<typeof PlannedOffset>;

export const ResetPreview = z.object({
  offsets: z.array(PlannedOffset),
  isActive: z.boolean().describe('Whether the group has members, which must stop before the reset'),
});
export type ResetPreview = z.infer<typeof ResetPreview>;

export const NewOffsets = z.strictObject({
  offsets: z
    .array(
      z.object({
        topic: TopicName,
        partition: Index,
        offset: Int64,
        topicId: z.string().max(100).optional().describe('As previewed'),
        committedOffset: Int64.nullable().optional().describe('As previewed'),
      }),
    )
    .min(1)
    .max(MAX_OFFSETS)
    .refine(
      (all) => new Set(all.map(({ topic, partition }) => `${topic}-${partition}`)).size === all.length,
      'a partition is listed more than once',
    ),
});
export type NewOffsets = z.infer<typeof NewOffsets>;

export const OffsetDeletion = z.strictObject({ topics: TopicSelections });

export const OffsetResults = z.object({
  results: z
    .array(z.object({ topic: z.string(), partition: z.int(), error: ErrorBody.shape.error.nullable() }))
    .describe('If every partition fails, the response is the first error instead'),
});
export type OffsetResults = z.infer<typeof OffsetResults>;

export const SkipPartition = z.strictObject({ topic: TopicName, partition: Index });
export type SkipPartition = z.infer<typeof SkipPartition>;

export const SkipSelection = SkipPartition.extend({
  offset: Int64.optional().describe(
    "The record on which the consumer fails. Defaults to the group's next record",
  ),
});
export type SkipSelection = z.infer<typeof SkipSelection>;

export const Skip = SkipPartition.extend({
  topicId: z.string().max(100),
  committedOffset: Int64.nullable(),
  recordOffset: Int64.describe('The record to skip. The group continues at the following offset'),
  recordEpoch: z.int32().describe('The leader epoch in which the record was written'),
});
export type Skip = z.infer<typeof Skip>;

export const SkipPreview = z.object({
  skip: Skip,
  nextOffset: Int64.describe(
    "The group's next record. The skip also passes those from here to `recordOffset`",
  ),
  redeliveredRecords: Int64.nullable().describe(
    'How many completed records a share group may deliver again. Null if unknown',
  ),
});
export type SkipPreview = z.infer<typeof SkipPreview>;

export const SkipRequest = z.strictObject({
  skip: Skip,
  waitMs: z.int().min(0).max(MAX_SKIP_WAIT_MS).optional().describe('How long to wait for an empty group'),
});
export type SkipRequest = z.infer<typeof SkipRequest>;
