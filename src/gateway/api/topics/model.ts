import { z } from 'zod';
import { ErrorBody, Int64 } from '../common.ts';

/** The most partitions that one request can create or change. */
export const MAX_PARTITIONS = 10_000;
const MAX_CONFIGS = 200;
const MAX_BROKERS = 1_000;

const Index = z.int32().min(0);
const BrokerIds = z.array(z.int());
const Size = Int64.nullable().describe('In bytes. Null if unknown, as without Describe on the cluster');
const Warnings = z.array(ErrorBody.shape.error).describe('The reasons why some values are unknown');
const ConfigValues = z
  .record(z.string().min(1).max(200), z.string().max(32_000))
  .refine((configs) => Object.keys(configs).length <= MAX_CONFIGS, `at most ${MAX_CONFIGS} configs`);

export const TopicName = z
  .string()
  .regex(/^[\w.-]{1,249}$/, 'a topic name has 1 to 249 letters, digits, periods, underscores or hyphens');
export const TopicParams = z.object({ topic: TopicName });

export const TopicListQuery = z.object({
  broker: z.coerce
    .number()
    .int()
    .min(0)
    .optional()
    .describe('Covers only the partitions with a replica on this broker'),
});

export const TopicTiering = z.object({
  remoteBytes: Size.describe('Includes the segments that are also local. Null if unknown'),
  uploadLagBytes: Size.describe('The rolled segments that have not been uploaded. Null if unknown'),
  hasProblem: z.boolean().describe('Whether the health check has a finding about it'),
});
export type TopicTiering = z.infer<typeof TopicTiering>;

const TIERING = 'Present if an Odradek broker reports it as tiered. `sizeBytes` is then the local size';

export const TopicSummary = z.object({
  name: z.string(),
  isInternal: z.boolean(),
  partitionCount: z.int(),
  replicationFactor: z.int().describe('The largest of any partition, once its reassignment completes'),
  underReplicatedPartitions: z.int().describe('Ignores the replicas that a reassignment is adding'),
  offlinePartitions: z.int(),
  unconfirmedPartitions: z
    .int()
    .optional()
    .describe('Present if a broker that is listed as in sync does not respond'),
  reassigningPartitions: z.int(),
  sizeBytes: Size.describe('The size of one copy of the topic, or null if a partition reports no size'),
  tiering: TopicTiering.optional().describe(TIERING),
});
export type TopicSummary = z.infer<typeof TopicSummary>;

export const TopicList = z.object({ topics: z.array(TopicSummary), warnings: Warnings });
export type TopicList = z.infer<typeof TopicList>;

export const Reassignment = z.object({
  target: BrokerIds,
  adding: z.array(z.object({ broker: z.int(), isInSync: z.boolean(), sizeBytes: Size })),
  removing: BrokerIds,
});
export type Reassignment = z.infer<typeof Reassignment>;

export const Partition = z.object({
  partition: z.int(),
  leader: z.int().nullable().describe('Null if the partition is offline'),
  replicas: BrokerIds.describe('The preferred leader comes first'),
  isr: BrokerIds,
  offlineReplicas: BrokerIds,
  isUnderReplicated: z.boolean(),
  isUnconfirmed: z.literal(true).optional().describe('Present if a broker in `isr` does not respond'),
  startOffset: Int64.nullable(),
  endOffset: Int64.nullable().describe('The high watermark'),
  sizeBytes: Size.describe("The size of the leader's replica or, failing that, the largest one"),
  tiering: TopicTiering.extend({ localStartOffset: Int64 }).optional().describe(TIERING),
  reassignment: Reassignment.nullable(),
});
export type Partition = z.infer<typeof Partition>;

export const TopicDetail = TopicSummary.extend({
  topicId: z.string(),
  mirror: z.string().optional().describe('The mirror that makes the topic read-only. Needs DescribeConfigs'),
  partitions: z.array(Partition),
  brokers: z.array(z.object({ id: z.int(), rack: z.string().nullable() })).describe('The live brokers'),
  warnings: Warnings,
});
export type TopicDetail = z.infer<typeof TopicDetail>;

export const NewTopic = z.strictObject({
  name: TopicName,
  partitionCount: z.int().min(1).max(MAX_PARTITIONS).optional().describe('Defaults to num.partitions'),
  replicationFactor: z
    .int()
    .min(1)
    .max(MAX_BROKERS)
    .optional()
    .describe('Defaults to default.replication.factor'),
  configs: ConfigValues.optional(),
});
export type NewTopic = z.infer<typeof NewTopic>;

export const CreatedTopic = z.object({ name: z.string(), topicId: z.string() });
export type CreatedTopic = z.infer<typeof CreatedTopic>;

export const PartitionCount = z.strictObject({
  partitionCount: z.int().min(1).max(MAX_PARTITIONS).describe('The new total'),
});

export const TopicConfig = z.object({
  name: z.string(),
  value: z.string().nullable().describe('Null if the config is unset or sensitive'),
  source: z.enum(['topic', 'dynamic-broker', 'dynamic-cluster', 'static-broker', 'default', 'unknown']),
  defaultValue: z.string().nullable().describe('The value that applies without a topic override'),
  isSensitive: z.boolean(),
  isReadOnly: z.boolean(),
  documentation: z.string().nullable(),
});
export type TopicConfig = z.infer<typeof TopicConfig>;

export const TopicConfigs = z.object({ configs: z.array(TopicConfig) });
export type TopicConfigs = z.infer<typeof TopicConfigs>;

export const ConfigChanges = z.strictObject({
  set: ConfigValues.optional(),
  unset: z.array(z.string().min(1).max(200)).max(MAX_CONFIGS).optional(),
});
export type ConfigChanges = z.infer<typeof ConfigChanges>;

export const ConfigDefinitions = z.object({
  configs: z.array(z.object({ name: z.string(), documentation: z.string() })),
});
export type ConfigDefinitions = z.infer<typeof ConfigDefinitions>;

function partitionList<T extends z.ZodType<{ partition: number }>>(entry: T): z.ZodArray<T> {
  return z
    .array(entry)
    .min(1)
    .max(MAX_PARTITIONS)
    .refine(
      (entries) => new Set(entries.map(({ partition }) => partition)).size === entries.length,
      'a partition is listed more than once',
    );
}

export const RecordDeletions = z.strictObject({
  partitions: partitionList(
    z.strictObject({ partition: Index, beforeOffset: Int64.describe('-1 for the end of the log') }),
  ),
});
export type RecordDeletions = z.infer<typeof RecordDeletions>;

export const PartitionSelection = z.strictObject({
  partitions: z.array(Index).min(1).max(MAX_PARTITIONS).optional().describe('Defaults to all partitions'),
});

export const ReassignmentGoal = z.strictObject({
  brokers: z.array(Index).min(1).max(MAX_BROKERS).describe('The brokers that may host replicas'),
  replicationFactor: z.int().min(1).max(MAX_BROKERS).optional().describe('Defaults to the current one'),
});
export type ReassignmentGoal = z.infer<typeof ReassignmentGoal>;

export const ReassignmentPlan = z.object({
  partitions: z
    .array(z.object({ partition: z.int(), current: BrokerIds, replicas: BrokerIds }))
    .describe('Only the partitions that change'),
  warnings: z
    .array(z.string())
    .optional()
    .describe('Unmet goals, and selected brokers that receive no replicas'),
});
export type ReassignmentPlan = z.infer<typeof ReassignmentPlan>;

export const NewReassignment = z.strictObject({
  partitions: partitionList(
    z.object({
      partition: Index,
      replicas: z.array(Index).min(1).max(MAX_BROKERS),
      current: z
        .unknown()
        .optional()
        .describe(
          'From the plan. If it is as long as `replicas`, a change of the replication factor is rejected',
        ),
    }),
  ),
  warnings: z.unknown().optional().describe('Ignored, so that a plan can be submitted as it is'),
});
export type NewReassignment = z.infer<typeof NewReassignment>;

export const PartitionResults = z.object({
  results: z
    .array(z.object({ partition: z.int(), error: ErrorBody.shape.error.nullable() }))
    .describe('If every partition fails, the response is the first error instead'),
});
export type PartitionResults = z.infer<typeof PartitionResults>;

export const ProposedChange = ConfigChanges.extend({
  action: z.enum([
    'create-topic',
    'alter-configs',
    'reassign',
    'add-partitions',
    'delete-records',
    'delete-topic',
  ]),
  replicationFactor: NewTopic.shape.replicationFactor.describe('For create-topic, whose configs go in `set`'),
  partitions: NewReassignment.shape.partitions.optional().describe('For reassign'),
});
export type ProposedChange = z.infer<typeof ProposedChange>;

export const ChangeRisks = z.object({
  risks: z
    .array(
      ErrorBody.shape.error.extend({
        isBlocking: z
          .boolean()
          .describe('Whether the change is refused. `force` overrides every code except POLICY_VIOLATION'),
      }),
    )
    .describe('A check that could not run has the code CHECK_FAILED'),
});
export type ChangeRisks = z.infer<typeof ChangeRisks>;
