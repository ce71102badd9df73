import { z } from 'zod';
import { ErrorBody } from '../common.ts';

const Name = z.string().max(1024);

export const TrafficQuery = z.object({
  groupBy: z
    .array(z.enum(['principal', 'clientId', 'topic']))
    .min(1)
    .max(3)
    .default(['principal', 'clientId']),
  sort: z.enum(['bytes', 'bytesIn', 'bytesOut', 'requests', 'errors', 'throttleMs']).default('bytes'),
  limit: z.coerce.number().int().min(1).max(10_000).default(1_000),
  windowMs: z.coerce.number().int().min(1_000).max(60_000).optional().describe('Defaults to 15 seconds'),
  includeReplication: z.enum(['true', 'false']).default('false'),
  principal: Name.optional().describe('For example, User:anna'),
  clientId: Name.optional(),
  topic: Name.optional(),
});

export const TrafficCounts = z.object({
  bytesIn: z.number(),
  bytesOut: z.number(),
  requests: z.number(),
  errors: z.number().describe("Requests with at least one error, except the console's own"),
  throttleMs: z.number(),
});
export type TrafficCounts = z.infer<typeof TrafficCounts>;

const TrafficAmounts = z.object({ counts: TrafficCounts, perSecond: TrafficCounts });

export const TrafficRow = TrafficAmounts.extend({
  kind: z.enum(['application', 'replication', 'console', 'unauthenticated']),
  principal: z.string().nullable().optional().describe('Null for the sum of evicted principals'),
  clientId: z.string().nullable().optional().describe('Null for the sum of evicted client IDs'),
  topic: z.string().optional().describe('A topic name, or one of (evicted), (hidden) and (invalid)'),
  busiestTopics: z.array(z.string()),
  topicCount: z.int(),
});
export type TrafficRow = z.infer<typeof TrafficRow>;

export const ClientTraffic = z.object({
  rows: z.array(TrafficRow).describe('Busiest first'),
  omittedRows: z.int().describe('Rows beyond the limit, which the total includes'),
  total: TrafficAmounts,
  brokers: z.array(
    z.object({
      nodeId: z.int(),
      windowMs: z.int().nullable().describe("The period counted, or null if the broker's traffic is missing"),
    }),
  ),
  warnings: z.array(z.object({ code: z.string(), nodeId: z.int(), message: z.string() })),
});
export type ClientTraffic = z.infer<typeof ClientTraffic>;

export const TopicActivity = z.object({
  name: z.string(),
  recordsInPerSecond: z.number().nullable().describe('Includes transaction markers'),
  bytesInPerSecond: z.number().nullable().describe("Bytes appended to the leaders' logs"),
  bytesOutPerSecond: z.number().nullable().describe('Excludes replication. Null with Apache Kafka.'),
  growthBytesPerSecond: z
    .number()
    .nullable()
    .describe('The net change in size, before replication, over `growthWindowMs`'),
  growthWindowMs: z.number(),
  lastWriteMs: z
    .number()
    .nullable()
    .describe('When an end offset was last seen to advance, or else the largest record timestamp'),
  isLastWriteObserved: z
    .boolean()
    .describe('False for a record timestamp, which the producer may have chosen'),
  isEmpty: z.boolean().describe('Whether the topic is known to have no records'),
});
export type TopicActivity = z.infer<typeof TopicActivity>;

export const TopicActivityList = z.object({
  topics: z.array(TopicActivity).describe('A null value is unknown'),
  pendingPartitions: z.int().describe('Partitions whose last write a later request will look up'),
  warnings: z.array(ErrorBody.shape.error),
});
export type TopicActivityList = z.infer<typeof TopicActivityList>;
