/**
 * Example requests, one per API. Each entry creates the resources its request needs and returns the field
 * values. An API without an entry gets a topic and its schema defaults; every-version.test.ts fails if that
 * is not enough. A key starting with `#` sets every field of that entity type (see `Values`).
 */
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { PatternType } from '../../src/metadata/acls/acl-index.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { ADVERTISED_FEATURES } from '../../src/metadata/features/supported-features.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { encodeAddress, encodePrincipal } from '../../src/protocol/principal-bytes.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { DeleteTopics } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import { PermissionType, UpgradeType } from '../broker/helpers/protocol-constants.ts';
import type { ClusterFixture } from './cluster-fixture.ts';
import { type Values, valuesIn } from './schema-values.ts';
import { SHARE_GROUPS } from './share-examples.ts';
import { BROKER_NODE, CONTROLLER_NODE, LOG_DIRECTORIES } from './acl-cluster.ts';

type Example = (fixture: ClusterFixture) => Values | Promise<Values>;

const METADATA_LOG = { '#topicName': '__cluster_metadata' };
/** A valid UUID that identifies no topic, directory or process. */
export const ARBITRARY_UUID = 'YXJiaXRyYXJ5LXV1aWQtMQ';
const UNUSED_NODE_ID = 9;
const SCRAM_SHA_256 = 1;
const SIZE_PREFIX_BYTES = 4;
const SCRAM = {
  mechanism: SCRAM_SHA_256,
  iterations: 4096,
  salt: Buffer.from('salt'),
  saltedPassword: Buffer.alloc(32, 1),
};

const RECORDS: Readonly<Record<string, Example>> = {
  Produce: async (fixture) => ({ ...(await fixture.topic()), acks: -1, records: batchOf(['x']) }),
  Fetch: async (fixture) => ({
    ...(await fixture.topic()),
    partitionMaxBytes: 1 << 20,
    forgottenTopicsData: [],
  }),
  ListOffsets: async (fixture) => ({ ...(await fixture.topic()), replicaId: -1, timestamp: -1n }),
  DeleteRecords: async (fixture) => ({ ...(await fixture.topic()), offset: 1 }),
  DescribeLogDirs: async (fixture) => withPartitionIndexes(await fixture.topic()),
  async AlterReplicaLogDirs(fixture) {
    const topic = await fixture.topic();
    const current = fixture.cluster.directoryOf(fixture.nodeId, `${String(topic['#topicName'])}-0`);
    return { ...withPartitionIndexes(topic), path: LOG_DIRECTORIES.find((path) => path !== current) };
  },
};

const GROUPS: Readonly<Record<string, Example>> = {
  FindCoordinator: () => ({ key: 'group', coordinatorKeys: 'group' }),
  OffsetCommit: async (fixture) => ({ ...(await fixture.committedOffset()), committedOffset: 2 }),
  OffsetFetch: (fixture) => fixture.committedOffset(),
  OffsetDelete: (fixture) => fixture.committedOffset(),
  DeleteGroups: (fixture) => fixture.committedOffset(),
  JoinGroup: (fixture) => ({
    '#groupId': fixture.newName('group'),
    groupInstanceId: 'static',
    protocolType: 'test',
    name: 'range',
  }),
  SyncGroup: (fixture) => fixture.joinedMember(),
  Heartbeat: (fixture) => fixture.stableMember(),
  LeaveGroup: (fixture) => fixture.stableMember(),
  DescribeGroups: (fixture) => fixture.stableMember(),
  ConsumerGroupHeartbeat: consumerMember,
  async ConsumerGroupDescribe(fixture) {
    const values = await consumerMember(fixture);
    await fixture.send('ConsumerGroupHeartbeat', values);
    return values;
  },
  StreamsGroupHeartbeat: streamsMember,
  StreamsGroupDescribe: async (fixture) =>
    sendAndReturn(fixture, 'StreamsGroupHeartbeat', await streamsMember(fixture)),
  StreamsGroupTopologyDescriptionUpdate: streamsMember,
};

const TRANSACTIONS: Readonly<Record<string, Example>> = {
  InitProducerId: (fixture) => ({ '#transactionalId': fixture.newName('transaction') }),
  AddPartitionsToTxn: async (fixture) => withPartitionIndexes(await fixture.producer()),
  AddOffsetsToTxn: (fixture) => fixture.producer(),
  async TxnOffsetCommit(fixture) {
    const values = await fixture.producer();
    await fixture.send('AddOffsetsToTxn', values);
    return values;
  },
  EndTxn: async (fixture) => ({ ...(await fixture.transaction()), committed: true }),
  WriteTxnMarkers: (fixture) => fixture.transaction(),
  DescribeTransactions: (fixture) => fixture.transaction(),
  DescribeProducers: (fixture) => fixture.transaction(),
};

const TOPICS: Readonly<Record<string, Example>> = {
  Metadata: async (fixture) => ({ ...(await fixture.topic()), topicId: ZERO_UUID }),
  DescribeTopicPartitions: async (fixture) => ({ ...(await fixture.topic()), cursor: null }),
  CreateTopics: (fixture) => ({
    '#topicName': fixture.newTopicName(),
    numPartitions: -1,
    replicationFactor: -1,
    configs: [{ name: 'retention.ms', value: '3600000' }],
  }),
  DeleteTopics: async (fixture) => ({ ...(await fixture.topic()), topicId: ZERO_UUID }),
  CreatePartitions: async (fixture) => ({ ...(await fixture.topic()), count: 2 }),
  DescribeConfigs: async (fixture) => ({ ...(await topicConfig(fixture)), configurationKeys: null }),
  AlterConfigs: topicConfig,
  IncrementalAlterConfigs: topicConfig,
  AlterPartitionReassignments: async (fixture) => ({
    ...(await fixture.topic()),
    replicas: fixture.otherNodeId,
  }),
  async ElectLeaders(fixture) {
    const topic = await fixture.topic([fixture.nodeId, fixture.otherNodeId]);
    await fixture.send('AlterPartitionReassignments', {
      ...topic,
      replicas: [fixture.otherNodeId, fixture.nodeId],
    });
    return withPartitionIndexes(topic);
  },
};

const SECURITY: Readonly<Record<string, Example>> = {
  SaslHandshake: () => ({ mechanism: 'PLAIN' }),
  CreateAcls: acl,
  DescribeAcls: (fixture) => sendAndReturn(fixture, 'CreateAcls', acl(fixture)),
  DeleteAcls: (fixture) => sendAndReturn(fixture, 'CreateAcls', acl(fixture)),
  AlterClientQuotas: quota,
  DescribeClientQuotas: (fixture) => sendAndReturn(fixture, 'AlterClientQuotas', quota(fixture)),
  AlterUserScramCredentials: credential,
  DescribeUserScramCredentials: (fixture) =>
    sendAndReturn(fixture, 'AlterUserScramCredentials', credential(fixture)),
  CreateDelegationToken: tokenOwner,
  RenewDelegationToken: async (fixture) => ({ ...(await createToken(fixture)), renewPeriodMs: 3_600_000 }),
  ExpireDelegationToken: async (fixture) => ({ ...(await createToken(fixture)), expiryTimePeriodMs: -1 }),
  DescribeDelegationToken: createToken,
};

const CLUSTER: Readonly<Record<string, Example>> = {
  ApiVersions: () => ({
    clientSoftwareName: 'test',
    clientSoftwareVersion: '1',
    clusterId: null,
    nodeId: -1,
  }),
  DescribeQuorum: () => METADATA_LOG,
  AddRaftVoter: () => ({
    ...controllerEndpoint(),
    voterId: CONTROLLER_NODE,
    voterDirectoryId: ARBITRARY_UUID,
  }),
  RemoveRaftVoter: () => ({ voterId: UNUSED_NODE_ID, voterDirectoryId: ARBITRARY_UUID }),
  UpdateFeatures({ cluster }) {
    // Toggle the feature, so that every request changes it.
    const feature = 'share.version';
    const isEnabled = cluster.image.features.level(feature) > 1;
    return {
      feature,
      maxVersionLevel: isEnabled ? 1 : 2,
      allowDowngrade: isEnabled,
      upgradeType: isEnabled ? UpgradeType.SAFE_DOWNGRADE : UpgradeType.UPGRADE,
    };
  },
  async UnregisterController(fixture) {
    const controller = await fixture.cluster.connectAs(CONTROLLER_NODE, 'admin', 'ADMIN');
    const values = { ...registration(), controllerId: UNUSED_NODE_ID };
    await fixture.send('ControllerRegistration', values, undefined, controller);
    return values;
  },
  async UnregisterBroker(fixture) {
    const controller = await fixture.cluster.connectAs(CONTROLLER_NODE, 'admin', 'ADMIN');
    await fixture.send('BrokerRegistration', registration(), undefined, controller);
    return registration();
  },
};

/** Served only on controller listeners. */
const NODE_REQUESTS: Readonly<Record<string, Example>> = {
  BrokerRegistration: registration,
  ControllerRegistration: () => ({ ...registration(), controllerId: UNUSED_NODE_ID }),
  BrokerHeartbeat: (fixture) => ({ ...asBroker(fixture), wantFence: true }),
  AllocateProducerIds: asBroker,
  AlterPartition: async (fixture) => ({
    ...(await fixture.topic([fixture.nodeId, fixture.otherNodeId])),
    ...asBroker(fixture),
  }),
  async AssignReplicasToDirs(fixture) {
    const id = fixture.cluster.image.cluster.broker(fixture.nodeId)?.logDirs[0];
    return { ...(await fixture.topic()), ...asBroker(fixture), id };
  },
  async Envelope(fixture) {
    const topicNames = [String((await fixture.topic())['#topicName'])];
    return envelope(encodeRequest(DeleteTopics, 5, 1, 'test', { topicNames, timeoutMs: 5_000 }));
  },
  Vote: raftPeer,
  BeginQuorumEpoch: raftPeer,
  EndQuorumEpoch: raftPeer,
  FetchSnapshot: raftPeer,
  UpdateRaftVoter: raftPeer,
};

const EXAMPLES = {
  ...RECORDS,
  ...GROUPS,
  ...SHARE_GROUPS,
  ...TRANSACTIONS,
  ...TOPICS,
  ...SECURITY,
  ...CLUSTER,
  ...NODE_REQUESTS,
};

/** Creates the resources that a request of the API needs and returns its field values. */
export async function exampleValues(fixture: ClusterFixture, apiName: string): Promise<Values> {
  const example: Example = EXAMPLES[apiName] ?? (() => fixture.topic());
  return { ...fixture.defaults, ...(await example(fixture)) };
}

/** Returns the fields of an Envelope that forwards an encoded request as the super user. */
export function envelope(parts: readonly unknown[]): Values & { readonly requestData: Buffer } {
  return {
    requestData: Buffer.concat(parts as Buffer[]).subarray(SIZE_PREFIX_BYTES),
    requestPrincipal: encodePrincipal('User:admin'),
    clientHostAddress: encodeAddress('10.0.0.1'),
  };
}

/** For the APIs in which `partitions` is an array of partition indexes. */
function withPartitionIndexes(values: Values): Values {
  return { ...values, partitions: 0 };
}

async function sendAndReturn(fixture: ClusterFixture, apiName: string, values: Values): Promise<Values> {
  await fixture.send(apiName, values);
  return values;
}

async function consumerMember(fixture: ClusterFixture): Promise<Values> {
  const member = { memberId: 'member', topicPartitions: [] };
  return { ...(await fixture.topic()), '#groupId': fixture.newName('group'), ...member };
}

async function streamsMember(fixture: ClusterFixture): Promise<Values> {
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const topology = { repartitionSinkTopics: [], repartitionSourceTopics: [], stateChangelogTopics: [] };
  const member = { memberId: 'member', subtopologyId: '0', copartitionGroups: [], ...tasks, ...topology };
  return { ...(await fixture.topic()), '#groupId': fixture.newName('group'), ...member };
}

async function topicConfig(fixture: ClusterFixture): Promise<Values> {
  const resourceName = (await fixture.topic())['#topicName'];
  return { resourceType: ConfigResourceType.TOPIC, resourceName, name: 'retention.ms', value: '3600000' };
}

function acl(fixture: ClusterFixture): Values {
  const name = fixture.newName('resource');
  return {
    resourceType: ResourceType.TOPIC,
    resourceName: name,
    resourcePatternType: PatternType.LITERAL,
    principal: 'User:other',
    resourceTypeFilter: ResourceType.TOPIC,
    resourceNameFilter: name,
    principalFilter: null,
    hostFilter: null,
    host: '*',
    operation: AclOperation.READ,
    permissionType: PermissionType.ALLOW,
  };
}

function quota(fixture: ClusterFixture): Values {
  const name = fixture.newName('user');
  return { entityType: 'user', entityName: name, match: name, key: 'producer_byte_rate', value: 1e6 };
}

function credential(fixture: ClusterFixture): Values {
  return { ...SCRAM, name: fixture.newName('user'), deletions: [] };
}

function tokenOwner(fixture: ClusterFixture): Values {
  const renewer = { principalType: 'User', principalName: fixture.newName('user') };
  return { ...renewer, ownerPrincipalType: null, ownerPrincipalName: null };
}

async function createToken(fixture: ClusterFixture): Promise<Values> {
  const owner = tokenOwner(fixture);
  const [hmac] = valuesIn(await fixture.send('CreateDelegationToken', owner), /^hmac$/);
  return { ...owner, hmac };
}

function controllerEndpoint(): Values {
  return { name: 'CONTROLLER', host: `n${UNUSED_NODE_ID}`, port: 9093 };
}

function registration(): Values {
  const features = ADVERTISED_FEATURES.map(({ name, minLevel, maxLevel }) => ({
    name,
    minSupportedVersion: minLevel,
    maxSupportedVersion: maxLevel,
  }));
  return {
    ...controllerEndpoint(),
    brokerId: UNUSED_NODE_ID,
    incarnationId: ARBITRARY_UUID,
    logDirs: ARBITRARY_UUID,
    features,
  };
}

/** Returns the field values that identify the node under test as a registered broker. */
function asBroker({ cluster, nodeId }: ClusterFixture): Values {
  return { '#brokerId': nodeId, brokerEpoch: cluster.image.cluster.broker(nodeId)?.epoch };
}

function raftPeer(): Values {
  return { ...METADATA_LOG, ...controllerEndpoint(), '#brokerId': BROKER_NODE, voterId: CONTROLLER_NODE };
}
