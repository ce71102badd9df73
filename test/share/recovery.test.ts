// Share partition state across leader changes, coordinator failures, resets and pruning.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../../src/protocol/messages/alter-partition-reassignments.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import {
  ReadShareGroupStateRequest,
  ReadShareGroupStateResponse,
} from '../../src/protocol/messages/read-share-group-state.ts';
import { ListOffsets } from '../broker/helpers/apis.ts';
import { ShareCluster, STATE_TOPIC } from './share-cluster.ts';

const ReadState = { request: ReadShareGroupStateRequest, response: ReadShareGroupStateResponse };
const Reassign = {
  request: AlterPartitionReassignmentsRequest,
  response: AlterPartitionReassignmentsResponse,
};
const DeleteGroups = { request: DeleteGroupsRequest, response: DeleteGroupsResponse };

const cluster = await ShareCluster.start({
  'share.coordinator.snapshot.update.records.per.snapshot': '3',
  'share.coordinator.state.topic.prune.interval.ms': '10000',
  'share.coordinator.cold.partition.snapshot.interval.ms': '20000',
});
const { brokers } = cluster;

const coordinatorOf = (name: string) => brokers.partition(STATE_TOPIC, cluster.statePartition(name)).leader;

async function readState(name: string, leaderEpoch: number) {
  const topics = [{ topicId: cluster.topicId(name), partitions: [{ partition: 0, leaderEpoch }] }];
  return (await cluster.call(coordinatorOf(name), ReadState, 0, { groupId: name, topics })).results[0]
    ?.partitions[0];
}

async function restart(id: number): Promise<void> {
  await brokers.stopNode(id);
  await brokers.startNode(id);
  await brokers.runFor(3000);
}

test('a member is assigned its partition and reads it', async () => {
  await brokers.createTopic('joined', [[2, 3, 1]]);
  const member = { groupId: 'joined', memberId: 'a' };
  const { memberEpoch } = await cluster.heartbeat({
    ...member,
    memberEpoch: 0,
    subscribedTopicNames: ['joined'],
  });
  await brokers.runFor(2000);
  const { assignment } = await cluster.heartbeat({ ...member, memberEpoch });
  assert.deepEqual(assignment?.topicPartitions, [{ topicId: cluster.topicId('joined'), partitions: [0] }]);
  assert.equal(await cluster.alterOffset('joined', 0), ErrorCode.NON_EMPTY_GROUP);
  const a = await cluster.member('joined');
  assert.equal(await a.fetch(), '');
  await cluster.produce('joined', 2);
  assert.equal(await a.fetch(), '0-1');
});

test('a new leader continues inside a batch, fills the gaps and keeps the delivery counts', async () => {
  await cluster.createQueue('failover');
  await cluster.produce('failover', 10);
  const a = await cluster.member('failover');
  assert.equal(await a.fetch(), '0-9');
  assert.equal(await a.acknowledge('accept 0-1, accept 4-5, release 7, reject 9'), 'NONE');
  await a.fetch({ shareSessionEpoch: 0, maxRecords: 0 });
  await restart(1);
  assert.equal(await (await cluster.member('failover', 'b')).fetch(), '2-3 6 7#2 8');
});

test('a leader that has been replaced without knowing it delivers nothing', async () => {
  await cluster.createQueue('stale');
  await cluster.produce('stale', 3, 3);
  const a = await cluster.member('stale');
  assert.equal(await a.fetch({ maxRecords: 3 }), '0-2');
  // This is what its successor does before delivering anything.
  assert.equal((await readState('stale', 1))?.errorCode, ErrorCode.NONE);
  assert.equal(await a.fetch(), 'NOT_LEADER_OR_FOLLOWER');
});

test('a write that completed before a long wait does not permit a delivery', async () => {
  await cluster.createQueue('waited');
  await cluster.produce('waited', 3, 3);
  const a = await cluster.member('waited');
  assert.equal(await a.fetch({ maxRecords: 3 }), '0-2');
  const fetched = a.session.fetch({ acknowledge: 'accept 0-2', minBytes: 100_000, maxWaitMs: 5000 });
  await brokers.runFor(1000);
  await readState('waited', 1);
  assert.equal(await brokers.wait(fetched), 'NOT_LEADER_OR_FOLLOWER');
});

test('locks survive a new leader epoch of the same leader', async () => {
  await cluster.createQueue('shrunk');
  await cluster.produce('shrunk', 4);
  const a = await cluster.member('shrunk');
  assert.equal(await a.fetch(), '0-3');
  const topics = [{ name: 'shrunk', partitions: [{ partitionIndex: 0, replicas: [1, 2] }] }];
  await cluster.call(1, Reassign, 0, { timeoutMs: 5000, topics });
  await brokers.runFor(1000);
  assert.equal(brokers.partition('shrunk').leaderEpoch, 1);
  assert.equal(await (await cluster.member('shrunk', 'b')).fetch(), '');
  assert.equal(await a.acknowledge('accept 0-3'), 'NONE');
});

test('without a coordinator nothing is confirmed or delivered, and no delivery is used up', async () => {
  await cluster.createQueue('outage', { replicas: [1, 2] });
  await cluster.produce('outage', 3, 3);
  const a = await cluster.member('outage');
  assert.equal(await a.fetch({ maxRecords: 3 }), '0-2');
  await brokers.stopNode(2);
  await brokers.stopNode(3);
  assert.equal(await a.fetch({ acknowledge: 'accept 0-2' }), 'COORDINATOR_NOT_AVAILABLE');
  await brokers.startNode(2);
  await brokers.startNode(3);
  assert.equal(await a.fetch({ acknowledge: '' }), '3-5');
  assert.deepEqual(await cluster.offsets('outage'), [[3, 3]]);
});

test('an offset reset takes effect although a dead member still has a session', async () => {
  await cluster.createQueue('replay', { replicas: [3] });
  await cluster.produce('replay', 4);
  const a = await cluster.member('replay');
  await a.fetch();
  assert.equal(await a.acknowledge('accept 0-3'), 'NONE');
  assert.equal(await cluster.alterOffset('replay', 1), ErrorCode.NONE);
  const b = await cluster.member('replay', 'b');
  assert.deepEqual([await b.fetch(), await b.fetch()], ['NOT_LEADER_OR_FOLLOWER', '1-3']);
});

test('an idle session notices an offset reset', async () => {
  await cluster.createQueue('idle');
  await cluster.produce('idle', 4);
  const a = await cluster.member('idle');
  await a.fetch();
  await a.acknowledge('accept 0-3');
  assert.equal(await cluster.alterOffset('idle', 0), ErrorCode.NONE);
  await brokers.runFor(1000);
  assert.deepEqual([await a.fetch(), await a.fetch()], ['NOT_LEADER_OR_FOLLOWER', '0-3']);
});

for (const accepted of ['0-3', '2-3'])
  test(`a recreated group does not inherit offsets ${accepted} through a dead member's session`, async () => {
    const name = `recreated-${accepted}`;
    await cluster.createQueue(name);
    await cluster.produce(name, 4);
    const a = await cluster.member(name);
    await a.fetch();
    assert.equal(await a.acknowledge(`accept ${accepted}`), 'NONE');
    await cluster.call(cluster.groupCoordinator, DeleteGroups, 3, { groupsNames: [name] });
    assert.equal(await cluster.alterOffset(name, 0), ErrorCode.NONE);
    const b = await cluster.member(name, 'b');
    assert.deepEqual([await b.fetch(), await b.fetch()], ['NOT_LEADER_OR_FOLLOWER', '0-3']);
  });

test('an open session gets no records that an offset reset has skipped', async () => {
  await cluster.createQueue('skipped', { replicas: [3] });
  await cluster.produce('skipped', 3, 3, 3);
  const a = await cluster.member('skipped');
  await a.fetch({ maxRecords: 3 });
  await a.acknowledge('accept 0-2');
  assert.equal(await cluster.alterOffset('skipped', 6), ErrorCode.NONE);
  assert.deepEqual([await a.fetch(), await a.fetch()], ['NOT_LEADER_OR_FOLLOWER', '6-8']);
});

for (const laterDeletions of [0, 100])
  test(`an open session cannot write to a group that is recreated after ${laterDeletions} other deletions`, async () => {
    const name = `reopened-${laterDeletions}`;
    const others = Array.from({ length: laterDeletions }, (_, i) => `other-${i}`);
    for (const groupId of others)
      for (const memberEpoch of [0, -1])
        await cluster.heartbeat({ groupId, memberId: 'a', memberEpoch, subscribedTopicNames: ['none'] });
    await cluster.createQueue(name);
    await cluster.produce(name, 4);
    const a = await cluster.member(name);
    await a.fetch();
    await cluster.call(cluster.groupCoordinator, DeleteGroups, 3, { groupsNames: [name, ...others] });
    assert.equal(await cluster.alterOffset(name, 0), ErrorCode.NONE);
    assert.equal(await a.acknowledge('accept 0-3'), 'NOT_LEADER_OR_FOLLOWER');
    assert.equal(await a.fetch(), '0-3');
  });

for (const { name, accepted, newRecords, expected, offsets } of [
  { name: 'shorter', accepted: '0-109', newRecords: 60, expected: '10-69', offsets: [10, 60] },
  { name: 'longer', accepted: '5-109', newRecords: 200, expected: '0-4#2 10-209', offsets: [0, 205] },
])
  test(`after an unclean election, the new records of a ${name} log are delivered`, async () => {
    await cluster.createQueue(name, { replicas: [1, 2] });
    await cluster.produce(name, 10);
    await brokers.stopNode(2);
    await cluster.produce(name, 100);
    const a = await cluster.member(name);
    assert.equal(await a.fetch({ maxWaitMs: 5000 }), '0-109');
    assert.equal(await a.acknowledge(`accept ${accepted}`), 'NONE');
    await a.close();
    await brokers.runFor(100);
    await brokers.stopNode(1);
    await brokers.startNode(2);
    await brokers.wait(electLeaders(brokers.admin, 'unclean', [{ topic: name, partition: 0 }]));
    await brokers.waitUntil('broker 2 leads', () => brokers.partition(name).leader === 2);
    await brokers.startNode(1);
    await cluster.produceBatch(
      name,
      Array.from({ length: newRecords }, () => ({ value: 'new' })),
      brokers.producer(),
    );
    const b = await cluster.member(name, 'b');
    assert.equal(await b.fetch({ maxWaitMs: 5000 }), expected);
    assert.deepEqual(await cluster.offsets(name), [offsets]);
    assert.equal(await b.acknowledge(expected.replaceAll(/\S+/g, 'accept $&')), 'NONE');
    await brokers.runFor(3000);
    await restart(2);
    assert.equal(await (await cluster.member(name, 'c')).fetch(), '');
  });

/** Moves the leadership of a queue on brokers 1 and 2 to the one that is stopped, and stops the other. */
async function electUncleanly(name: string, leader: 1 | 2): Promise<void> {
  await brokers.stopNode(3 - leader);
  await brokers.startNode(leader);
  await brokers.wait(electLeaders(brokers.admin, 'unclean', [{ topic: name, partition: 0 }]));
  await brokers.waitUntil(`broker ${leader} leads`, () => brokers.partition(name).leader === leader);
  await brokers.runFor(3000);
}

test('an offset reset into records that an unclean election loses skips no new records', async () => {
  await cluster.createQueue('reset', { replicas: [1, 2] });
  await cluster.produce('reset', 10);
  await brokers.stopNode(2);
  await cluster.produce('reset', 100);
  assert.equal(await cluster.alterOffset('reset', 110), ErrorCode.NONE);
  await electUncleanly('reset', 2);
  await brokers.startNode(1);
  await cluster.produceBatch('reset', [{ value: 'new' }], brokers.producer());
  assert.equal(await (await cluster.member('reset')).fetch({ maxWaitMs: 5000 }), '10');
});

test('records are not skipped when unclean elections alternate between diverged logs', async () => {
  await cluster.createQueue('diverged', { replicas: [1, 2] });
  await cluster.produce('diverged', 10);
  await brokers.stopNode(2);
  await cluster.produce('diverged', 100);
  await electUncleanly('diverged', 2);
  await cluster.produceBatch('diverged', [{ value: 'new' }], brokers.producer());
  await electUncleanly('diverged', 1);
  const a = await cluster.member('diverged');
  assert.equal(await a.fetch({ maxWaitMs: 5000 }), '0-109');
  assert.equal(await a.acknowledge('accept 0-109'), 'NONE');
  await electUncleanly('diverged', 2);
  await brokers.startNode(1);
  assert.equal(await (await cluster.member('diverged', 'b')).fetch({ maxWaitMs: 5000 }), '10');
});

for (const rounds of [1, 3])
  test(`records are not skipped when a log returns that diverged for ${rounds} epochs`, async () => {
    const name = `returned-${rounds}`;
    const produce = () => cluster.produceBatch(name, [{ value: 'new' }], brokers.producer());
    await cluster.createQueue(name, { replicas: [1, 2] });
    await cluster.produce(name, 10);
    await brokers.stopNode(2);
    for (let round = 0; round < rounds; round++) {
      if (round > 0) await electUncleanly(name, 1);
      await produce();
      await electUncleanly(name, 2);
      await produce();
    }
    const a = await cluster.member(name);
    assert.equal(await a.fetch({ maxWaitMs: 5000 }), `0-${9 + rounds}`);
    assert.equal(await a.acknowledge(`accept 0-${9 + rounds}`), 'NONE');
    await electUncleanly(name, 1);
    await brokers.startNode(2);
    await produce();
    assert.equal(await (await cluster.member(name, 'b')).fetch({ maxWaitMs: 5000 }), `10-${10 + rounds}`);
  });

test('an offset reset past the end of the last writer epoch is not mistaken for a truncation', async () => {
  await cluster.createQueue('forward');
  await cluster.produce('forward', 3);
  await (await cluster.member('forward')).fetch();
  await restart(1);
  await cluster.produce('forward', 3, 3);
  assert.equal(await cluster.alterOffset('forward', 6), ErrorCode.NONE);
  assert.equal(await (await cluster.member('forward', 'b')).fetch(), '6-8');
});

test('deleting a topic deletes its state', async () => {
  await cluster.createQueue('dropped');
  const statePartition = cluster.statePartition('dropped');
  const topics = [{ topicId: cluster.topicId('dropped'), partitions: [{ partition: 0, leaderEpoch: 0 }] }];
  await brokers.wait(brokers.admin.deleteTopics(['dropped']));
  await brokers.runFor(1000);
  const { results } = await cluster.call(
    brokers.partition(STATE_TOPIC, statePartition).leader,
    ReadState,
    0,
    { groupId: 'dropped', topics },
  );
  assert.match(results[0]?.partitions[0]?.errorMessage ?? '', /has not been initialized/);
});

test('deleting a group deletes its state', async () => {
  await cluster.createQueue('deleted');
  const { results } = await cluster.call(cluster.groupCoordinator, DeleteGroups, 3, {
    groupsNames: ['deleted'],
  });
  assert.equal(results[0]?.errorCode, ErrorCode.NONE);
  assert.equal((await readState('deleted', 0))?.errorCode, ErrorCode.INVALID_REQUEST);
  assert.deepEqual(await cluster.offsets('deleted'), []);
});

test('the state topic is pruned past idle partitions, and loses nothing', async () => {
  await cluster.createQueue('pruned');
  await cluster.produce('pruned', 30);
  const a = await cluster.member('pruned');
  await a.fetch();
  for (let offset = 1; offset < 30; offset += 2) await a.acknowledge(`accept ${offset}`);
  await a.close();
  const partitionIndex = cluster.statePartition('pruned');
  const offsetAt = async (timestamp: bigint) => {
    const topics = [{ name: STATE_TOPIC, partitions: [{ partitionIndex, timestamp }] }];
    return (
      (await cluster.call(coordinatorOf('pruned'), ListOffsets, 7, { replicaId: -1, topics })).topics[0]
        ?.partitions[0]?.offset ?? -1
    );
  };
  const endOffset = await offsetAt(-1n);
  await brokers.runFor(55_000);
  assert.ok((await offsetAt(-2n)) >= endOffset);
  await restart(coordinatorOf('pruned'));
  const expected = Array.from({ length: 15 }, (_, i) => `${2 * i}#2`).join(' ');
  assert.equal(await (await cluster.member('pruned', 'b')).fetch(), expected);
});

test('an unavailable coordinator does not hold back the other partitions of a fetch', async () => {
  const fragile = await ShareCluster.start({
    'share.coordinator.state.topic.replication.factor': '1',
    'share.coordinator.state.topic.min.isr': '1',
  });
  const { brokers } = fragile;
  const indexes = Array.from({ length: 16 }, (_, i) => i);
  await brokers.createTopic(
    'wide',
    indexes.map(() => [1, 2]),
  );
  await fragile.alterOffset('wide', 0, indexes);
  const topicId = fragile.topicId('wide');
  const isOnBroker3 = (i: number) =>
    brokers.partition(STATE_TOPIC, partitionFor(`wide:${topicId}:${i}`, 3)).leader === 3;
  const [stalled, healthy] = [indexes.findIndex(isOnBroker3), indexes.findIndex((i) => !isOnBroker3(i))];
  const { session } = await fragile.member('wide');
  const topics = [
    {
      topicId,
      partitions: [stalled, healthy].map((partitionIndex) => ({
        partitionIndex,
        acknowledgementBatches: [],
      })),
    },
  ];
  await brokers.wait(session.fetchResponse({ topics }));
  await brokers.stopNode(3);
  const producer = brokers.producer();
  await brokers.wait(producer.send({ topic: 'wide', partition: stalled, value: 'x' }));
  for (const maxMs of [1100, 100]) {
    await brokers.wait(producer.send({ topic: 'wide', partition: healthy, value: 'x' }));
    const startMs = brokers.clock.monotonicMs();
    const { responses } = await brokers.wait(session.fetchResponse({ topics }));
    assert.ok(brokers.clock.monotonicMs() - startMs < maxMs);
    const delivered = responses[0]?.partitions.filter(({ acquiredRecords }) => acquiredRecords.length > 0);
    assert.deepEqual(
      delivered?.map(({ partitionIndex }) => partitionIndex),
      [healthy],
    );
  }
});
