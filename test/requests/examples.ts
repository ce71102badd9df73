/**
 * An example for each API creates the resources that a successful request needs and returns the field values
 * that refer to them. An API without an entry gets a topic and its schema defaults, and the sweep fails if
 * that is not enough.
 */
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { ADVERTISED_FEATURES } from '../../src/metadata/supported-features.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { encodeAddress, encodePrincipal } from '../../src/protocol/principal-bytes.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { DeleteTopics } from '../broker/apis.ts';
import { batchOf } from '../broker/records.ts';
import type { Scene } from './scene.ts';
import { type Values, valuesIn } from './schema-values.ts';
import { BROKER_NODE, CLUSTER_ID, CONTROLLER_NODE, LOG_DIRECTORIES } from './virtual-cluster.ts';

type Example = (scene: Scene) => Values | Promise<Values>;

const METADATA_LOG = { '#topicName': '__cluster_metadata' };
const TOPIC_CONFIG = 2;
const SIZE_PREFIX_BYTES = 4;
const SCRAM = {
  mechanism: 1,
  iterations: 4096,
  salt: Buffer.from('salt'),
  saltedPassword: Buffer.alloc(32, 1),
};

const RECORDS: Readonly<Record<string, Example>> = {
  Produce: async (scene) => ({ ...(await scene.topic()), acks: -1, records: batchOf(['x']) }),
  Fetch: async (scene) => ({ ...(await scene.topic()), partitionMaxBytes: 1 << 20, forgottenTopicsData: [] }),
  ListOffsets: async (scene) => ({ ...(await scene.topic()), replicaId: -1, timestamp: -1n }),
  DeleteRecords: async (scene) => ({ ...(await scene.topic()), offset: 1 }),
  DescribeLogDirs: async (scene) => onPartitions(await scene.topic()),
  async AlterReplicaLogDirs(scene) {
    const topic = await scene.topic();
    const current = scene.cluster.directoryOf(scene.nodeId, `${String(topic['#topicName'])}-0`);
    return { ...onPartitions(topic), path: LOG_DIRECTORIES.find((path) => path !== current) };
  },
};

const GROUPS: Readonly<Record<string, Example>> = {
  FindCoordinator: () => ({ key: 'group', coordinatorKeys: 'group' }),
  OffsetCommit: async (scene) => ({ ...(await scene.committedOffset()), committedOffset: 2 }),
  OffsetFetch: (scene) => scene.committedOffset(),
  OffsetDelete: (scene) => scene.committedOffset(),
  DeleteGroups: (scene) => scene.committedOffset(),
  JoinGroup: (scene) => ({
    '#groupId': scene.newName('group'),
    groupInstanceId: 'static',
    protocolType: 'test',
    name: 'range',
  }),
  SyncGroup: (scene) => scene.joinedMember(),
  Heartbeat: (scene) => scene.stableMember(),
  LeaveGroup: (scene) => scene.stableMember(),
  DescribeGroups: (scene) => scene.stableMember(),
  ConsumerGroupHeartbeat: consumer,
  async ConsumerGroupDescribe(scene) {
    const values = await consumer(scene);
    await scene.send('ConsumerGroupHeartbeat', values);
    return values;
  },
};

const TRANSACTIONS: Readonly<Record<string, Example>> = {
  InitProducerId: (scene) => ({ '#transactionalId': scene.newName('transaction') }),
  AddPartitionsToTxn: async (scene) => onPartitions(await scene.producer()),
  AddOffsetsToTxn: (scene) => scene.producer(),
  async TxnOffsetCommit(scene) {
    const values = await scene.producer();
    await scene.send('AddOffsetsToTxn', values);
    return values;
  },
  EndTxn: async (scene) => ({ ...(await scene.transaction()), committed: true }),
  WriteTxnMarkers: (scene) => scene.transaction(),
  DescribeTransactions: (scene) => scene.transaction(),
  DescribeProducers: (scene) => scene.transaction(),
};

const TOPICS: Readonly<Record<string, Example>> = {
  Metadata: async (scene) => ({ ...(await scene.topic()), topicId: ZERO_UUID }),
  DescribeTopicPartitions: async (scene) => ({ ...(await scene.topic()), cursor: null }),
  CreateTopics: (scene) => ({
    '#topicName': scene.newTopicName(),
    numPartitions: -1,
    replicationFactor: -1,
    configs: [{ name: 'retention.ms', value: '3600000' }],
  }),
  DeleteTopics: async (scene) => ({ ...(await scene.topic()), topicId: ZERO_UUID }),
  CreatePartitions: async (scene) => ({ ...(await scene.topic()), count: 2 }),
  DescribeConfigs: async (scene) => ({ ...(await topicConfig(scene)), configurationKeys: null }),
  AlterConfigs: topicConfig,
  IncrementalAlterConfigs: topicConfig,
  AlterPartitionReassignments: async (scene) => ({ ...(await scene.topic()), replicas: scene.otherNodeId }),
  async ElectLeaders(scene) {
    const topic = await scene.topic([scene.nodeId, scene.otherNodeId]);
    await scene.send('AlterPartitionReassignments', {
      ...topic,
      replicas: [scene.otherNodeId, scene.nodeId],
    });
    return onPartitions(topic);
  },
};

const SECURITY: Readonly<Record<string, Example>> = {
  SaslHandshake: () => ({ mechanism: 'PLAIN' }),
  CreateAcls: acl,
  DescribeAcls: (scene) => created(scene, 'CreateAcls', acl(scene)),
  DeleteAcls: (scene) => created(scene, 'CreateAcls', acl(scene)),
  AlterClientQuotas: quota,
  DescribeClientQuotas: (scene) => created(scene, 'AlterClientQuotas', quota(scene)),
  AlterUserScramCredentials: credential,
  DescribeUserScramCredentials: (scene) => created(scene, 'AlterUserScramCredentials', credential(scene)),
  CreateDelegationToken: tokenOwner,
  RenewDelegationToken: async (scene) => ({ ...(await token(scene)), renewPeriodMs: 3_600_000 }),
  ExpireDelegationToken: async (scene) => ({ ...(await token(scene)), expiryTimePeriodMs: -1 }),
  DescribeDelegationToken: token,
};

const CLUSTER: Readonly<Record<string, Example>> = {
  ApiVersions: () => ({ clientSoftwareName: 'test', clientSoftwareVersion: '1' }),
  DescribeQuorum: () => METADATA_LOG,
  AddRaftVoter: () => ({ ...controllerEndpoint(), voterId: CONTROLLER_NODE, voterDirectoryId: CLUSTER_ID }),
  RemoveRaftVoter: () => ({ voterId: 9, voterDirectoryId: CLUSTER_ID }),
  UpdateFeatures({ cluster }) {
    const feature = 'share.version';
    const isOn = cluster.image().features.level(feature) > 0;
    return { feature, maxVersionLevel: isOn ? 0 : 1, allowDowngrade: isOn, upgradeType: isOn ? 2 : 1 };
  },
  async UnregisterBroker(scene) {
    const controller = await scene.cluster.connect(CONTROLLER_NODE, 'admin', 'ADMIN');
    await scene.send('BrokerRegistration', registration(), undefined, controller);
    return registration();
  },
};

/** Served only on controller listeners. */
const NODE_REQUESTS: Readonly<Record<string, Example>> = {
  BrokerRegistration: registration,
  ControllerRegistration: () => ({ ...registration(), controllerId: 9 }),
  BrokerHeartbeat: (scene) => ({ ...asBroker(scene), wantFence: true }),
  AllocateProducerIds: asBroker,
  AlterPartition: async (scene) => ({
    ...(await scene.topic([scene.nodeId, scene.otherNodeId])),
    ...asBroker(scene),
  }),
  async AssignReplicasToDirs(scene) {
    const id = scene.cluster.image().cluster.broker(scene.nodeId)?.logDirs[0];
    return { ...(await scene.topic()), ...asBroker(scene), id };
  },
  async Envelope(scene) {
    const topicNames = [String((await scene.topic())['#topicName'])];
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
  ...TRANSACTIONS,
  ...TOPICS,
  ...SECURITY,
  ...CLUSTER,
  ...NODE_REQUESTS,
};

/** Creates the resources that a request of the API needs and returns its field values. */
export async function exampleValues(scene: Scene, apiName: string): Promise<Values> {
  const example: Example = EXAMPLES[apiName] ?? (() => scene.topic());
  return { ...scene.defaults, ...(await example(scene)) };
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
function onPartitions(values: Values): Values {
  return { ...values, partitions: 0 };
}

async function created(scene: Scene, apiName: string, values: Values): Promise<Values> {
  await scene.send(apiName, values);
  return values;
}

async function consumer(scene: Scene): Promise<Values> {
  const member = { memberId: 'member', topicPartitions: [] };
  return { ...(await scene.topic()), '#groupId': scene.newName('group'), ...member };
}

async function topicConfig(scene: Scene): Promise<Values> {
  const resourceName = (await scene.topic())['#topicName'];
  return { resourceType: TOPIC_CONFIG, resourceName, name: 'retention.ms', value: '3600000' };
}

function acl(scene: Scene): Values {
  const [type, name, literal, allow] = [ResourceType.TOPIC, scene.newName('resource'), 3, 3];
  return {
    resourceType: type,
    resourceName: name,
    resourcePatternType: literal,
    principal: 'User:other',
    resourceTypeFilter: type,
    resourceNameFilter: name,
    principalFilter: null,
    hostFilter: null,
    host: '*',
    operation: AclOperation.READ,
    permissionType: allow,
  };
}

function quota(scene: Scene): Values {
  const name = scene.newName('user');
  return { entityType: 'user', entityName: name, match: name, key: 'producer_byte_rate', value: 1e6 };
}

function credential(scene: Scene): Values {
  return { ...SCRAM, name: scene.newName('user'), deletions: [] };
}

function tokenOwner(scene: Scene): Values {
  const renewer = { principalType: 'User', principalName: scene.newName('user') };
  return { ...renewer, ownerPrincipalType: null, ownerPrincipalName: null };
}

async function token(scene: Scene): Promise<Values> {
  const owner = tokenOwner(scene);
  const [hmac] = valuesIn(await scene.send('CreateDelegationToken', owner), /^hmac$/);
  return { ...owner, hmac };
}

function controllerEndpoint(): Values {
  return { name: 'CONTROLLER', host: 'n9', port: 9093 };
}

function registration(): Values {
  const features = ADVERTISED_FEATURES.map(({ name, minLevel, maxLevel }) => ({
    name,
    minSupportedVersion: minLevel,
    maxSupportedVersion: maxLevel,
  }));
  return { ...controllerEndpoint(), brokerId: 9, incarnationId: CLUSTER_ID, logDirs: CLUSTER_ID, features };
}

function asBroker({ cluster, nodeId }: Scene): Values {
  return { '#brokerId': nodeId, brokerEpoch: cluster.image().cluster.broker(nodeId)?.epoch };
}

function raftPeer(): Values {
  return { ...METADATA_LOG, ...controllerEndpoint(), '#brokerId': BROKER_NODE, voterId: CONTROLLER_NODE };
}
