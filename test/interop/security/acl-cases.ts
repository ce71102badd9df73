/**
 * At least one request per API, used to check how ACLs on topics, groups, transactional IDs and the cluster
 * affect the response.
 */
import { errorName } from '../../../src/base/errors.ts';
import { AclOperation, ResourceType } from '../../../src/security/authorizer.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import { ApiKey } from '../../../src/protocol/api-keys.ts';
import { ConfigOperation } from '../../../src/client/admin/configs.ts';
import { PatternType } from '../../../src/metadata/acls/acl-index.ts';
import { ConfigResourceType } from '../../../src/metadata/configs/configurations-image.ts';
import { MODERN_GROUP_CASES } from './modern-group-cases.ts';

/** The fields of a request or response. */
type Fields = Readonly<Record<string, unknown>>;

/** The resources that a request refers to. */
export interface ResourceNames {
  readonly topic: string;
  readonly topicId: string;
  readonly group: string;
  readonly transaction: string;
}

export type AclRequest = readonly [apiKey: number, version: number, body: Fields];

const COMPUTE = new PortableCompute();
const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA';
const TIMEOUT_MS = 10_000;
const PRODUCER = { producerId: 4711, producerEpoch: 0 };
const UNUSED_NODE_ID = 99;
/** The wildcard value of every enum field in an ACL filter. */
const ANY = 1;
const ALLOW = 3;
const KEY_TYPE_GROUP = 0;
const KEY_TYPE_TRANSACTION = 1;
const ENDPOINT_TYPE_BROKER = 1;
const UPGRADE = 1;
const PREFERRED_ELECTION = 0;

function batch(transactional: boolean): Buffer {
  const records = [{ key: null, value: Buffer.from('v'), headers: [], timestampMs: 1_750_000_000_000 }];
  const producer = transactional ? { ...PRODUCER, baseSequence: 0, transactional } : {};
  return buildBatch({ records, ...producer }, COMPUTE);
}

function produce(names: ResourceNames, transactional: boolean): AclRequest {
  const partitionData = [{ index: 0, records: batch(transactional) }];
  const transactionalId = transactional ? names.transaction : null;
  return [
    ApiKey.PRODUCE,
    11,
    { transactionalId, acks: 1, timeoutMs: 5_000, topicData: [{ name: names.topic, partitionData }] },
  ];
}

function fetch(version: number, names: ResourceNames, replicaId: number): AclRequest {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100 }];
  const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1_000 };
  const topics = [{ topic: names.topic, topicId: names.topicId, partitions }];
  const replica = version >= 15 ? { replicaState: { replicaId, replicaEpoch: -1 } } : { replicaId };
  return [ApiKey.FETCH, version, { ...limits, ...replica, topics, forgottenTopicsData: [] }];
}

function alterConfigs(resourceType: number, resourceName: string, name: string, value: string): AclRequest {
  const configs = [{ name, configOperation: ConfigOperation.SET, value }];
  return [
    ApiKey.INCREMENTAL_ALTER_CONFIGS,
    1,
    { resources: [{ resourceType, resourceName, configs }], validateOnly: true },
  ];
}

function describeConfigs(resourceType: number, resourceName: string): AclRequest {
  return [
    ApiKey.DESCRIBE_CONFIGS,
    4,
    { resources: [{ resourceType, resourceName, configurationKeys: null }] },
  ];
}

function topicsWithOffset(topic: Fields): Fields[] {
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
  return [{ ...topic, partitions }];
}

/** Requests that access records and log offsets. */
const RECORDS = {
  Produce: (names) => produce(names, false),
  'Produce in a transaction': (names) => produce(names, true),
  Fetch: (names) => fetch(12, names, -1),
  'Fetch by id': (names) => fetch(17, names, -1),
  'Fetch by a follower': (names) => fetch(12, names, 1),
  ListOffsets: ({ topic: name }) => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
    return [ApiKey.LIST_OFFSETS, 7, { replicaId: -1, isolationLevel: 0, topics }];
  },
  OffsetForLeaderEpoch: ({ topic }) => {
    const partitions = [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }];
    return [ApiKey.OFFSET_FOR_LEADER_EPOCH, 4, { replicaId: -1, topics: [{ topic, partitions }] }];
  },
  DescribeProducers: ({ topic: name }) => [
    ApiKey.DESCRIBE_PRODUCERS,
    0,
    { topics: [{ name, partitionIndexes: [0] }] },
  ],
  DeleteRecords: ({ topic: name }) => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 0 }] }];
    return [ApiKey.DELETE_RECORDS, 2, { topics, timeoutMs: TIMEOUT_MS }];
  },
} satisfies Cases;

/** Group coordinator requests. */
const GROUPS = {
  FindCoordinator: ({ group }) => [
    ApiKey.FIND_COORDINATOR,
    4,
    { keyType: KEY_TYPE_GROUP, coordinatorKeys: [group] },
  ],
  'FindCoordinator of a transaction': ({ transaction }) => [
    ApiKey.FIND_COORDINATOR,
    4,
    { keyType: KEY_TYPE_TRANSACTION, coordinatorKeys: [transaction] },
  ],
  OffsetCommit: ({ group: groupId, topic: name }) => [
    ApiKey.OFFSET_COMMIT,
    9,
    { groupId, memberId: '', topics: topicsWithOffset({ name }) },
  ],
  'OffsetCommit by id': ({ group: groupId, topicId }) => [
    ApiKey.OFFSET_COMMIT,
    10,
    { groupId, memberId: '', topics: topicsWithOffset({ topicId }) },
  ],
  OffsetFetch: ({ group: groupId, topic: name }) => [
    ApiKey.OFFSET_FETCH,
    9,
    { groups: [{ groupId, topics: [{ name, partitionIndexes: [0] }] }] },
  ],
  'OffsetFetch of all': ({ group: groupId }) => [
    ApiKey.OFFSET_FETCH,
    9,
    { groups: [{ groupId, topics: null }] },
  ],
  OffsetDelete: ({ group: groupId, topic: name }) => [
    ApiKey.OFFSET_DELETE,
    0,
    { groupId, topics: [{ name, partitions: [{ partitionIndex: 0 }] }] },
  ],
  JoinGroup: ({ group: groupId }) => {
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
    const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 };
    return [
      ApiKey.JOIN_GROUP,
      9,
      { groupId, ...timeouts, memberId: '', protocolType: 'consumer', protocols },
    ];
  },
  SyncGroup: ({ group: groupId }) => {
    const protocol = { protocolType: 'consumer', protocolName: 'range' };
    return [ApiKey.SYNC_GROUP, 5, { groupId, generationId: 1, memberId: 'm', ...protocol, assignments: [] }];
  },
  Heartbeat: ({ group: groupId }) => [ApiKey.HEARTBEAT, 4, { groupId, generationId: 1, memberId: 'm' }],
  LeaveGroup: ({ group: groupId }) => [ApiKey.LEAVE_GROUP, 5, { groupId, members: [{ memberId: 'm' }] }],
  ListGroups: () => [ApiKey.LIST_GROUPS, 4, { statesFilter: ['Dead'] }],
  DescribeGroups: ({ group }) => [
    ApiKey.DESCRIBE_GROUPS,
    6,
    { groups: [group], includeAuthorizedOperations: true },
  ],
  ConsumerGroupHeartbeat: ({ group: groupId, topic }) => {
    const member = { memberId: 'm', memberEpoch: 5, rebalanceTimeoutMs: 10_000 };
    return [
      ApiKey.CONSUMER_GROUP_HEARTBEAT,
      1,
      { groupId, ...member, subscribedTopicNames: [topic], topicPartitions: [] },
    ];
  },
  ConsumerGroupDescribe: ({ group }) => [
    ApiKey.CONSUMER_GROUP_DESCRIBE,
    1,
    { groupIds: [group], includeAuthorizedOperations: true },
  ],
  DeleteGroups: ({ group }) => [ApiKey.DELETE_GROUPS, 2, { groupsNames: [group] }],
} satisfies Cases;

/** Transaction requests from producers and brokers. */
const TRANSACTIONS = {
  'InitProducerId of an idempotent producer': () => [
    ApiKey.INIT_PRODUCER_ID,
    4,
    { transactionalId: null, transactionTimeoutMs: 1_000 },
  ],
  InitProducerId: ({ transaction: transactionalId }) => [
    ApiKey.INIT_PRODUCER_ID,
    4,
    { transactionalId, transactionTimeoutMs: 0 },
  ],
  AddPartitionsToTxn: ({ transaction, topic: name }) => {
    const producer = { v3AndBelowProducerId: PRODUCER.producerId, v3AndBelowProducerEpoch: 0 };
    const v3AndBelowTopics = [{ name, partitions: [0] }];
    return [
      ApiKey.ADD_PARTITIONS_TO_TXN,
      3,
      { v3AndBelowTransactionalId: transaction, ...producer, v3AndBelowTopics },
    ];
  },
  'AddPartitionsToTxn by a broker': ({ transaction: transactionalId, topic: name }) => {
    const topics = [{ name, partitions: [0] }];
    return [
      ApiKey.ADD_PARTITIONS_TO_TXN,
      4,
      { transactions: [{ transactionalId, ...PRODUCER, verifyOnly: true, topics }] },
    ];
  },
  AddOffsetsToTxn: ({ transaction: transactionalId, group: groupId }) => [
    ApiKey.ADD_OFFSETS_TO_TXN,
    3,
    { transactionalId, ...PRODUCER, groupId },
  ],
  TxnOffsetCommit: ({ transaction: transactionalId, group: groupId, topic: name }) => [
    ApiKey.TXN_OFFSET_COMMIT,
    4,
    { transactionalId, groupId, ...PRODUCER, topics: topicsWithOffset({ name }) },
  ],
  EndTxn: ({ transaction: transactionalId }) => [
    ApiKey.END_TXN,
    4,
    { transactionalId, ...PRODUCER, committed: true },
  ],
  DescribeTransactions: ({ transaction }) => [
    ApiKey.DESCRIBE_TRANSACTIONS,
    0,
    { transactionalIds: [transaction] },
  ],
  ListTransactions: () => [ApiKey.LIST_TRANSACTIONS, 0, { stateFilters: [], producerIdFilters: [] }],
  WriteTxnMarkers: ({ topic: name }) => {
    const topics = [{ name, partitionIndexes: [0] }];
    return [
      ApiKey.WRITE_TXN_MARKERS,
      1,
      { markers: [{ ...PRODUCER, transactionResult: false, topics, coordinatorEpoch: 0 }] },
    ];
  },
} satisfies Cases;

/** Topic and config requests. */
const TOPICS = {
  Metadata: ({ topic: name }) => [
    ApiKey.METADATA,
    9,
    { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true },
  ],
  'Metadata by id': ({ topicId }) => [
    ApiKey.METADATA,
    12,
    { topics: [{ name: null, topicId }], allowAutoTopicCreation: false },
  ],
  'Metadata of the cluster': () => [
    ApiKey.METADATA,
    9,
    { topics: [], includeClusterAuthorizedOperations: true },
  ],
  DescribeTopicPartitions: ({ topic: name }) => [
    ApiKey.DESCRIBE_TOPIC_PARTITIONS,
    0,
    { topics: [{ name }], responsePartitionLimit: 10 },
  ],
  CreateTopics: ({ topic }) => {
    const topicSpec = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    return [
      ApiKey.CREATE_TOPICS,
      7,
      { topics: [{ name: `${topic}-new`, ...topicSpec }], timeoutMs: TIMEOUT_MS, validateOnly: true },
    ];
  },
  CreatePartitions: ({ topic: name }) => {
    const topics = [{ name, count: 2, assignments: null }];
    return [ApiKey.CREATE_PARTITIONS, 3, { topics, timeoutMs: TIMEOUT_MS, validateOnly: true }];
  },
  DeleteTopics: ({ topic: name }) => [
    ApiKey.DELETE_TOPICS,
    6,
    { topics: [{ name, topicId: ZERO_UUID }], timeoutMs: TIMEOUT_MS },
  ],
  'DeleteTopics by id': ({ topicId }) => [
    ApiKey.DELETE_TOPICS,
    6,
    { topics: [{ name: null, topicId }], timeoutMs: TIMEOUT_MS },
  ],
  'DescribeConfigs of a topic': ({ topic }) => describeConfigs(ConfigResourceType.TOPIC, topic),
  'DescribeConfigs of a broker': () => describeConfigs(ConfigResourceType.BROKER, '1'),
  'DescribeConfigs of a group': ({ group }) => describeConfigs(ConfigResourceType.GROUP, group),
  'IncrementalAlterConfigs of a topic': ({ topic }) =>
    alterConfigs(ConfigResourceType.TOPIC, topic, 'retention.ms', '1000'),
  'IncrementalAlterConfigs of all brokers': () =>
    alterConfigs(ConfigResourceType.BROKER, '', 'message.max.bytes', '1000'),
  'IncrementalAlterConfigs of a group': ({ group }) =>
    alterConfigs(ConfigResourceType.GROUP, group, 'consumer.session.timeout.ms', '50000'),
  AlterConfigs: ({ topic: resourceName }) => [
    ApiKey.ALTER_CONFIGS,
    2,
    {
      resources: [{ resourceType: ConfigResourceType.TOPIC, resourceName, configs: [] }],
      validateOnly: true,
    },
  ],
  ListConfigResources: () => [
    ApiKey.LIST_CONFIG_RESOURCES,
    1,
    { resourceTypes: [ConfigResourceType.CLIENT_METRICS] },
  ],
} satisfies Cases;

/** Cluster-level requests. */
const CLUSTER = {
  DescribeCluster: () => [
    ApiKey.DESCRIBE_CLUSTER,
    1,
    { includeClusterAuthorizedOperations: true, endpointType: ENDPOINT_TYPE_BROKER },
  ],
  DescribeQuorum: () => [ApiKey.DESCRIBE_QUORUM, 1, { topics: [] }],
  UpdateFeatures: () => {
    const featureUpdates = [{ feature: 'metadata.version', maxVersionLevel: 1, upgradeType: UPGRADE }];
    return [ApiKey.UPDATE_FEATURES, 1, { featureUpdates, validateOnly: true }];
  },
  ElectLeaders: ({ topic }) => [
    ApiKey.ELECT_LEADERS,
    2,
    { electionType: PREFERRED_ELECTION, topicPartitions: [{ topic, partitions: [0] }] },
  ],
  AlterPartitionReassignments: ({ topic: name }) => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, replicas: null }] }];
    return [ApiKey.ALTER_PARTITION_REASSIGNMENTS, 0, { timeoutMs: TIMEOUT_MS, topics }];
  },
  ListPartitionReassignments: () => [
    ApiKey.LIST_PARTITION_REASSIGNMENTS,
    0,
    { timeoutMs: TIMEOUT_MS, topics: null },
  ],
  AlterReplicaLogDirs: ({ topic: name }) => {
    const dirs = [{ path: '/missing', topics: [{ name, partitions: [0] }] }];
    return [ApiKey.ALTER_REPLICA_LOG_DIRS, 2, { dirs }];
  },
  DescribeLogDirs: ({ topic }) => [ApiKey.DESCRIBE_LOG_DIRS, 4, { topics: [{ topic, partitions: [0] }] }],
  UnregisterBroker: () => [ApiKey.UNREGISTER_BROKER, 0, { brokerId: UNUSED_NODE_ID }],
  UnregisterController: () => [ApiKey.UNREGISTER_CONTROLLER, 0, { controllerId: UNUSED_NODE_ID }],
  RemoveRaftVoter: () => [
    ApiKey.REMOVE_RAFT_VOTER,
    0,
    { clusterId: 'other', voterId: UNUSED_NODE_ID, voterDirectoryId: ZERO_UUID },
  ],
  AddRaftVoter: () => {
    const listeners = [{ name: 'CONTROLLER', host: '127.0.0.1', port: 1 }];
    const voter = { voterId: UNUSED_NODE_ID, voterDirectoryId: ZERO_UUID, listeners };
    return [ApiKey.ADD_RAFT_VOTER, 0, { clusterId: 'other', timeoutMs: 1_000, ...voter }];
  },
  DescribeClientQuotas: () => [ApiKey.DESCRIBE_CLIENT_QUOTAS, 1, { components: [], strict: false }],
  AlterClientQuotas: () => [ApiKey.ALTER_CLIENT_QUOTAS, 1, { entries: [], validateOnly: true }],
  DescribeUserScramCredentials: () => [
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    0,
    { users: [{ name: 'nobody' }] },
  ],
  AlterUserScramCredentials: () => [
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
    0,
    { deletions: [], upsertions: [] },
  ],
  CreateDelegationToken: () => {
    const owner = { ownerPrincipalType: null, ownerPrincipalName: null };
    return [ApiKey.CREATE_DELEGATION_TOKEN, 3, { ...owner, renewers: [], maxLifetimeMs: -1 }];
  },
  RenewDelegationToken: () => [
    ApiKey.RENEW_DELEGATION_TOKEN,
    2,
    { hmac: Buffer.alloc(64), renewPeriodMs: -1 },
  ],
  ExpireDelegationToken: () => [
    ApiKey.EXPIRE_DELEGATION_TOKEN,
    2,
    { hmac: Buffer.alloc(64), expiryTimePeriodMs: -1 },
  ],
  DescribeDelegationToken: () => [ApiKey.DESCRIBE_DELEGATION_TOKEN, 2, { owners: [] }],
  DescribeAcls: () => [ApiKey.DESCRIBE_ACLS, 3, { ...ANY_ACL_FILTER, resourceNameFilter: 'none' }],
  CreateAcls: () => [ApiKey.CREATE_ACLS, 3, { creations: [] }],
  DeleteAcls: () => [ApiKey.DELETE_ACLS, 3, { filters: [{ ...ANY_ACL_FILTER, resourceNameFilter: 'none' }] }],
} satisfies Cases;

type Cases = Readonly<Record<string, (names: ResourceNames) => AclRequest>>;

export const ANY_ACL_FILTER = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};

/** Request builders by case name. */
export const ACL_CASES: Cases = {
  ...RECORDS,
  ...GROUPS,
  ...MODERN_GROUP_CASES,
  ...TRANSACTIONS,
  ...TOPICS,
  ...CLUSTER,
};

/** APIs that require no authorization because they are part of connection setup. */
export const PRE_AUTH_APIS: readonly number[] = [
  ApiKey.SASL_HANDSHAKE,
  ApiKey.API_VERSIONS,
  ApiKey.SASL_AUTHENTICATE,
];

/**
 * Builds a CreateAcls request that grants ALL to `allowedHost` and DESCRIBE to `describingHost`, on the
 * cluster and on every topic, group and transactional ID.
 */
export function createAclsRequest(allowedHost: string, describingHost: string): AclRequest {
  const { TOPIC, GROUP, TRANSACTIONAL_ID, CLUSTER: TYPE_CLUSTER } = ResourceType;
  const creations = [TOPIC, GROUP, TRANSACTIONAL_ID, TYPE_CLUSTER].flatMap((resourceType) =>
    [[allowedHost, AclOperation.ALL] as const, [describingHost, AclOperation.DESCRIBE] as const].map(
      ([host, operation]) => ({
        resourceType,
        resourceName: resourceType === TYPE_CLUSTER ? 'kafka-cluster' : '*',
        resourcePatternType: PatternType.LITERAL,
        principal: 'User:ANONYMOUS',
        host,
        operation,
        permissionType: ALLOW,
      }),
    ),
  );
  return [ApiKey.CREATE_ACLS, 3, { creations }];
}

/** Fields whose values differ between any two brokers. */
const BROKER_SPECIFIC_FIELDS = new Set(
  `errorMessage throttleTimeMs clusterId brokers nodeEndpoints controllerId host port producerId totalBytes
  usableBytes partitionSize memberId nodeId logDir leaderEpoch timestamp lastTimestamp leader currentLeader nodes
  logAppendTimeMs records`.split(/\s+/),
);

/**
 * Normalizes a response for comparison across brokers: drops broker-specific fields, replaces resource names
 * with placeholders and error codes with their names, sorts arrays, and reduces config lists to empty or
 * non-empty.
 */
export function normalizeResponse(
  response: object,
  { topic, topicId, group, transaction }: ResourceNames,
): string {
  return JSON.stringify(normalizeValue('', response))
    .replaceAll(topic, 'TOPIC')
    .replaceAll(topicId, 'TOPIC-ID')
    .replaceAll(/"topicId":"(?!A{22})[\w-]{22}"/g, '"topicId":"OTHER-ID"')
    .replaceAll(group, 'GROUP')
    .replaceAll(transaction, 'TRANSACTION');
}

function normalizeValue(key: string, value: unknown): unknown {
  if (/errorCode$/i.test(key)) return errorName(value as number);
  if (key === 'configs') return Array.isArray(value) && value.length > 0 ? 'non-empty' : 'empty';
  if (Array.isArray(value)) {
    const items = value.map((item) => normalizeValue('', item));
    return items.sort((x, y) => (JSON.stringify(x) < JSON.stringify(y) ? -1 : 1));
  }
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return value;
  const fields = Object.entries(value).filter(([name]) => !BROKER_SPECIFIC_FIELDS.has(name));
  return Object.fromEntries(fields.map(([name, field]) => [name, normalizeValue(name, field)]));
}
