/** Request builders for the admin comparison cases. */
import {
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_CONFIGS,
  FETCH,
  PRODUCE,
  defineCall,
} from '../../../src/client/apis.ts';
import { AlterConfigsRequest, AlterConfigsResponse } from '../../../src/protocol/messages/alter-configs.ts';
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../../../src/protocol/messages/alter-replica-log-dirs.ts';
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../../src/protocol/messages/create-partitions.ts';
import {
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
} from '../../../src/protocol/messages/describe-log-dirs.ts';
import { ElectLeadersRequest, ElectLeadersResponse } from '../../../src/protocol/messages/elect-leaders.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../../src/protocol/messages/incremental-alter-configs.ts';
import {
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from '../../../src/protocol/messages/list-config-resources.ts';
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../../src/protocol/messages/offset-for-leader-epoch.ts';
import {
  UpdateFeaturesRequest,
  UpdateFeaturesResponse,
} from '../../../src/protocol/messages/update-features.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import type { AnyCall, Fields } from './table-member.ts';

export const ALTER_CONFIGS = defineCall(AlterConfigsRequest, AlterConfigsResponse);
export const INCREMENTAL_ALTER_CONFIGS = defineCall(
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
);
export const CREATE_PARTITIONS = defineCall(CreatePartitionsRequest, CreatePartitionsResponse);
export const ELECT_LEADERS = defineCall(ElectLeadersRequest, ElectLeadersResponse);
export const ALTER_REPLICA_LOG_DIRS = defineCall(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse);
export const DESCRIBE_LOG_DIRS = defineCall(DescribeLogDirsRequest, DescribeLogDirsResponse);
export const LIST_CONFIG_RESOURCES = defineCall(ListConfigResourcesRequest, ListConfigResourcesResponse);
export const OFFSET_FOR_LEADER_EPOCH = defineCall(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse);
export const UPDATE_FEATURES = defineCall(UpdateFeaturesRequest, UpdateFeaturesResponse);

/** Config resource type of a topic. */
export const TOPIC = 2;
/** Config resource type of a broker. An empty name selects the cluster-wide defaults. */
export const BROKER = 4;
/** Config resource type of a client metrics subscription. */
export const CLIENT_METRICS = 16;
/** Config resource type of a group. */
export const GROUP = 32;

/** The IncrementalAlterConfigs operations are `SET`, `DELETE`, `APPEND` and `SUBTRACT`. */
export const SET = 0;
export const DELETE = 1;
export const APPEND = 2;
export const SUBTRACT = 3;

/** One request of a case. */
export type Step = readonly [call: AnyCall, version: number, body: Fields];

/**
 * Resources available to a case: two dedicated topics with two partitions each, their IDs, and a log
 * directory.
 */
export interface CaseResources {
  readonly a: string;
  readonly b: string;
  readonly idOf: (topic: string) => string;
  readonly dir: string;
}

/** Returns the requests of a case, which are sent sequentially. */
export type AdminCase = (names: CaseResources) => Step[];

const COMPUTE = new PortableCompute();

/** The zero UUID, which means "no topic ID". */
export const NO_ID = 'AAAAAAAAAAAAAAAAAAAAAA';

/** A CreateTopics entry with one partition, unless `fields` overrides it. */
export function newTopic(name: string, fields: Fields = {}): Fields {
  return { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [], ...fields };
}

export function createTopics(topics: readonly Fields[], validateOnly = false): Step {
  return [CREATE_TOPICS, 7, { topics, timeoutMs: 10_000, validateOnly }];
}

export function deleteTopics(topics: readonly Fields[]): Step {
  return [DELETE_TOPICS, 6, { topics, topicNames: [], timeoutMs: 10_000 }];
}

export function createPartitions(topics: readonly Fields[], validateOnly = false): Step {
  return [CREATE_PARTITIONS, 3, { topics, timeoutMs: 10_000, validateOnly }];
}

/** A change to one config. The operation defaults to `SET`. */
export type Operation = readonly [name: string, value: string | null, operation?: number];

/** IncrementalAlterConfigs for one resource. */
export function alter(resourceType: number, resourceName: string, ...operations: readonly Operation[]): Step {
  return alterAll([resourceType, resourceName, operations]);
}

/** IncrementalAlterConfigs for several resources, each given as `[type, name, changes]`. */
export function alterAll(...resources: readonly (readonly [number, string, readonly Operation[]])[]): Step {
  return [
    INCREMENTAL_ALTER_CONFIGS,
    1,
    {
      validateOnly: false,
      resources: resources.map(([resourceType, resourceName, operations]) => ({
        resourceType,
        resourceName,
        configs: operations.map(([name, value, configOperation = SET]) => ({ name, configOperation, value })),
      })),
    },
  ];
}

/** AlterConfigs for several resources, each given as `[type, name, configs]`. */
export function replace(...resources: readonly (readonly [number, string, readonly Operation[]])[]): Step {
  return [
    ALTER_CONFIGS,
    2,
    {
      validateOnly: false,
      resources: resources.map(([resourceType, resourceName, operations]) => ({
        resourceType,
        resourceName,
        configs: operations.map(([name, value]) => ({ name, value })),
      })),
    },
  ];
}

/** DescribeConfigs for one resource. Null `keys` selects all configs. */
export function describe(
  resourceType: number,
  resourceName: string,
  keys: readonly string[] | null = null,
): Step {
  const resources = [{ resourceType, resourceName, configurationKeys: keys }];
  return [DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: true, includeDocumentation: false }];
}

/** Returns the request with `validateOnly` set. */
export function dryRun([call, version, body]: Step): Step {
  return [call, version, { ...body, validateOnly: true }];
}

/** Returns a throttled replica list of exactly `length` characters. */
export function throttledReplicas(length: number): string {
  let text = '0:1';
  for (let partition = 1; text.length + 20 < length; partition++) text += `,${partition}:1`;
  // Pad the last broker ID with leading zeros to reach the exact length.
  return `${text},7:${'0'.repeat(length - text.length - 4)}1`;
}

export function produce(topicData: readonly Fields[]): Step {
  return [PRODUCE, 9, { acks: -1, timeoutMs: 1_000, topicData }];
}

/** A Produce partition entry with `count` records. */
export function batch(index: number, count: number): Fields {
  const record = { key: null, value: Buffer.from('v'), timestampMs: 1_700_000_000_000 };
  return { index, records: buildBatch({ records: Array.from({ length: count }, () => record) }, COMPUTE) };
}

/** A sessionless Fetch. */
export function fetchRequest(topics: readonly Fields[]): Step {
  const session = { sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [], rackId: '' };
  return [
    FETCH,
    13,
    { maxWaitMs: 100, minBytes: 0, maxBytes: 1_000_000, isolationLevel: 0, ...session, topics },
  ];
}

export function fetchPartition(partition: number, fetchOffset: number): Fields {
  return {
    partition,
    currentLeaderEpoch: -1,
    fetchOffset,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1_000_000,
  };
}

/** A ListOffsets partition entry that requests the latest offset. */
export function listOffsetsPartition(partitionIndex: number): Fields {
  return { partitionIndex, currentLeaderEpoch: -1, timestamp: -1 };
}

/** An OffsetForLeaderEpoch partition entry for epoch 0. */
export function epochPartition(partition: number): Fields {
  return { partition, currentLeaderEpoch: -1, leaderEpoch: 0 };
}

export function commitPartition(partitionIndex: number, committedOffset: number): Fields {
  return { partitionIndex, committedOffset, committedLeaderEpoch: -1, committedMetadata: null };
}
