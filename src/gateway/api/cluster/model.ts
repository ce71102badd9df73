import { z } from 'zod';
import { Int64 } from '../common.ts';

export const BrokerSummary = z.object({
  nodeId: z.int(),
  host: z.string(),
  port: z.int(),
  rack: z.string().nullable(),
  machineId: z.int().optional().describe("The node ID of the machine's worker 0, if the cluster has workers"),
  workerIndex: z.int().optional(),
  isFenced: z.boolean(),
  isResponding: z.boolean().describe('Without a controller quorum, a dead broker is never fenced'),
  leaders: z.int().describe('The number of partitions that the broker leads'),
  replicas: z.int(),
});
export type BrokerSummary = z.infer<typeof BrokerSummary>;

export const ClusterSummary = z
  .object({
    clusterId: z.string().nullable(),
    brokers: z.array(BrokerSummary),
    topics: z.int(),
    internalTopics: z.int().describe('Not included in `topics`'),
    partitions: z.int(),
  })
  .describe('The counts cover the topics that the caller may describe');
export type ClusterSummary = z.infer<typeof ClusterSummary>;

export const ClusterHealth = z.object({
  status: z
    .enum(['healthy', 'warning', 'unhealthy', 'unknown'])
    .describe('`unknown` if no problem was found, but the cluster rejected some checks'),
  findings: z.array(
    z.object({
      severity: z.enum(['error', 'warning']),
      code: z.string().describe('The same codes as in `odradek cluster health --json`'),
      message: z.string(),
      action: z.string(),
      topics: z.array(z.string()).optional().describe('The affected topics'),
      brokers: z.array(z.int()).optional().describe('The brokers that cause the problem'),
    }),
  ),
  skippedChecks: z.array(z.string()).describe('Why checks did not run, such as a missing ACL'),
});
export type ClusterHealth = z.infer<typeof ClusterHealth>;

export const LogDir = z.object({
  nodeId: z.int(),
  machineId: z
    .int()
    .optional()
    .describe('If the cluster has workers. Those of one machine share its volumes.'),
  path: z.string(),
  state: z.enum(['online', 'cordoned', 'offline']),
  replicas: z.int(),
  sizeBytes: Int64.describe('The size of the replicas'),
  totalBytes: Int64.nullable().describe('The size of the volume'),
  usableBytes: Int64.nullable(),
});
export type LogDir = z.infer<typeof LogDir>;

export const LogDirList = z.object({
  logDirs: z.array(LogDir),
  unavailableBrokers: z.array(z.object({ nodeId: z.int(), message: z.string() })),
});
export type LogDirList = z.infer<typeof LogDirList>;

export const QuorumMember = z.object({
  nodeId: z.int(),
  directoryId: z.string(),
  role: z.enum(['leader', 'follower', 'observer']),
  logEndOffset: Int64.nullable().describe('Null until the node has fetched from the current leader'),
  lag: Int64.nullable().describe('Offsets behind the leader'),
  lastFetchAgeMs: z.number().nullable(),
  isFetching: z.boolean(),
});
export type QuorumMember = z.infer<typeof QuorumMember>;

export const Quorum = z.object({
  leaderId: z.int(),
  leaderEpoch: z.int(),
  highWatermark: Int64,
  members: z.array(QuorumMember),
});
export type Quorum = z.infer<typeof Quorum>;

export const ThroughputSample = z.object({
  timeMs: z.number(),
  recordsPerSecond: z
    .number()
    .nullable()
    .describe(
      'The growth of the end offsets, which includes transaction markers. Null if all are unavailable.',
    ),
  bytesPerSecond: z
    .number()
    .nullable()
    .describe(
      "The growth of the leaders' logs. Null if all are unavailable, or the caller may not describe log directories.",
    ),
  unavailablePartitions: z.int().describe('Partitions that are missing from this sample'),
});
export type ThroughputSample = z.infer<typeof ThroughputSample>;

export const Throughput = z.object({ samples: z.array(ThroughputSample).describe('Oldest first') });
export type Throughput = z.infer<typeof Throughput>;

export const BrokerConfig = z.object({
  name: z.string(),
  value: z.string().nullable().describe('Null if the config is unset or sensitive'),
  source: z.enum(['dynamic-broker', 'dynamic-cluster', 'static-broker', 'default', 'unknown']),
  isSensitive: z.boolean(),
  isReadOnly: z.boolean(),
});
export type BrokerConfig = z.infer<typeof BrokerConfig>;

export const BrokerConfigList = z.object({ configs: z.array(BrokerConfig) });
export type BrokerConfigList = z.infer<typeof BrokerConfigList>;
