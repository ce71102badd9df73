// Quorum and feature APIs, called through a broker.
import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import {
  AddRaftVoter,
  ApiVersions,
  DescribeQuorum,
  RemoveRaftVoter,
  UpdateFeatures,
} from './helpers/apis.ts';
import { BrokerHarness } from './helpers/broker-harness.ts';
import { UpgradeType } from './helpers/protocol-constants.ts';
import { testInEnvs } from './helpers/test-env.ts';

const OTHER_DIRECTORY = 'AAAAAAAAAAAAAAAAAAAAZw';
const METADATA = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
const CONTROLLER = {
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
};

function describeQuorum(harness: BrokerHarness, version: number, topics = METADATA) {
  return harness.env.wait(harness.client.call(DescribeQuorum, version, { topics }));
}

function updateFeature(
  harness: BrokerHarness,
  feature: string,
  maxVersionLevel: number,
  upgradeType: number = UpgradeType.UPGRADE,
  validateOnly = false,
) {
  const featureUpdates = [{ feature, maxVersionLevel, allowDowngrade: false, upgradeType }];
  const body = { timeoutMs: 5000, featureUpdates, validateOnly };
  return harness.env.wait(harness.client.call(UpdateFeatures, 2, body));
}

async function finalizedLevel(harness: BrokerHarness, feature: string): Promise<number> {
  const body = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
  const { finalizedFeatures } = await harness.env.wait(harness.client.call(ApiVersions, 4, body));
  return finalizedFeatures?.find(({ name }) => name === feature)?.maxVersionLevel ?? 0;
}

testInEnvs('every DescribeQuorum version reports the leader and its offsets', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  for (const version of [0, 1, 2]) {
    const { errorCode, topics, nodes } = await describeQuorum(harness, version);
    assert.equal(errorCode, 0);
    assert.equal(topics[0]?.topicName, '__cluster_metadata');
    const [partition] = topics[0]?.partitions ?? [];
    assert.ok(partition);
    const { currentVoters, observers, ...rest } = partition;
    assert.equal(rest.errorCode, 0);
    assert.equal(rest.leaderId, 1);
    assert.ok(rest.leaderEpoch >= 1 && rest.highWatermark > 10);
    assert.deepEqual(observers, []);
    const [voter] = currentVoters;
    assert.equal(currentVoters.length, 1);
    assert.equal(voter?.replicaId, 1);
    assert.ok((voter?.logEndOffset ?? 0) >= rest.highWatermark);
    if (version >= 1) {
      assert.ok(Math.abs((voter?.lastFetchTimestamp ?? 0) - env.wallMs()) < 60_000);
      assert.equal(voter?.lastCaughtUpTimestamp, voter?.lastFetchTimestamp);
    }
    if (version >= 2)
      assert.deepEqual(
        nodes?.map(({ nodeId }) => nodeId),
        [1],
      );
  }
});

testInEnvs('DescribeQuorum rejects other topics and partitions', async (env) => {
  const harness = await BrokerHarness.open(env);
  for (const topics of [
    [{ topicName: 'other', partitions: [{ partitionIndex: 0 }] }],
    [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 1 }] }],
  ]) {
    const response = await describeQuorum(harness, 2, topics);
    assert.equal(response.errorCode, 0);
    assert.equal(response.topics[0]?.partitions[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  }
});

testInEnvs('upgrading kraft.version online enables voter changes and survives a restart', async (env) => {
  const harness = await BrokerHarness.open(env);
  const clusterId = harness.broker.clusterId;
  const remove = (voterId: number, voterDirectoryId: string) =>
    env.wait(harness.client.call(RemoveRaftVoter, 0, { clusterId, voterId, voterDirectoryId }));
  assert.equal((await remove(7, OTHER_DIRECTORY)).errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assert.equal((await updateFeature(harness, 'kraft.version', 1, UpgradeType.UPGRADE, true)).errorCode, 0);
  assert.equal(await finalizedLevel(harness, 'kraft.version'), 0);
  assert.equal(
    (await updateFeature(harness, 'kraft.version', 2)).errorCode,
    ErrorCode.INVALID_UPDATE_VERSION,
  );
  assert.equal((await updateFeature(harness, 'kraft.version', 1)).errorCode, 0);
  assert.equal(await finalizedLevel(harness, 'kraft.version'), 1);
  assert.equal((await updateFeature(harness, 'kraft.version', 1)).errorCode, 0);
  assert.equal(
    (await updateFeature(harness, 'kraft.version', 0, UpgradeType.SAFE_DOWNGRADE)).errorCode,
    ErrorCode.INVALID_UPDATE_VERSION,
  );
  await harness.createTopic('after');

  assert.equal((await remove(7, OTHER_DIRECTORY)).errorCode, ErrorCode.VOTER_NOT_FOUND);
  const directoryId =
    (await describeQuorum(harness, 2)).topics[0]?.partitions[0]?.currentVoters[0]?.replicaDirectoryId ?? '';
  const lastVoterRemoval = await remove(1, directoryId);
  assert.equal(lastVoterRemoval.errorCode, ErrorCode.INVALID_REQUEST, lastVoterRemoval.errorMessage ?? '');
  await harness.restart();
  assert.equal(await finalizedLevel(harness, 'kraft.version'), 1);
  const voterAfterRestart = (await describeQuorum(harness, 2)).topics[0]?.partitions[0]?.currentVoters[0];
  assert.equal(voterAfterRestart?.replicaDirectoryId, directoryId);
});

testInEnvs("AddRaftVoter fails with Kafka's error codes for invalid or unreachable voters", async (env) => {
  const harness = await BrokerHarness.open(env, CONTROLLER);
  const clusterId = harness.broker.clusterId;
  const add = (
    overrides: {
      clusterId?: string;
      voterId?: number;
      voterDirectoryId?: string;
      name?: string;
      host?: string;
    },
    version = 1,
  ) =>
    env.wait(
      harness.client.call(AddRaftVoter, version, {
        clusterId: overrides.clusterId ?? clusterId,
        timeoutMs: 1000,
        voterId: overrides.voterId ?? 7,
        voterDirectoryId: overrides.voterDirectoryId ?? OTHER_DIRECTORY,
        listeners: [{ name: overrides.name ?? 'CONTROLLER', host: overrides.host ?? '127.0.0.1', port: 1 }],
        ackWhenCommitted: true,
      }),
    );
  assert.equal((await add({}, 0)).errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assert.equal((await updateFeature(harness, 'kraft.version', 1)).errorCode, 0);
  assert.equal((await add({ clusterId: 'elsewhere' })).errorCode, ErrorCode.INCONSISTENT_CLUSTER_ID);
  assert.equal((await add({ voterId: -1 })).errorCode, ErrorCode.INVALID_REQUEST);
  assert.equal((await add({ name: 'OTHER' })).errorCode, ErrorCode.INVALID_REQUEST);
  assert.equal((await add({ host: 'h'.repeat(32_767) })).errorCode, ErrorCode.INVALID_REQUEST);
  assert.equal((await add({ voterId: 1 })).errorCode, ErrorCode.DUPLICATE_VOTER);
  assert.equal((await add({})).errorCode, ErrorCode.REQUEST_TIMED_OUT);
  await harness.createTopic('still-here');
});

testInEnvs(
  'features can be downgraded and upgraded online, but an unsafe downgrade is rejected',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const rejected = await updateFeature(harness, 'metadata.version', 29, UpgradeType.SAFE_DOWNGRADE);
    assert.equal(rejected.errorCode, ErrorCode.INVALID_UPDATE_VERSION);
    assert.match(rejected.errorMessage ?? '', /Refusing to perform the requested downgrade/);
    assert.equal(await finalizedLevel(harness, 'metadata.version'), 33);
    assert.equal((await updateFeature(harness, 'share.version', 0, UpgradeType.SAFE_DOWNGRADE)).errorCode, 0);
    assert.equal(await finalizedLevel(harness, 'share.version'), 0);
    assert.equal((await updateFeature(harness, 'share.version', 2)).errorCode, 0);
    assert.equal(await finalizedLevel(harness, 'share.version'), 2);
  },
);
