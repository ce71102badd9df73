import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineCall } from '../../../src/client/apis.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../src/protocol/messages/consumer-group-heartbeat.ts';
import type { VirtualBrokers } from '../../harness/cluster/virtual-brokers.ts';
import { leaderLog, produce, T0 } from '../mirror-fixture.ts';
import { codesOf, commit, committed, join, startMirroring, synchronize, withGroups } from './sync-helpers.ts';

test('offsets follow in both directions up to the high watermark, and are written only if changed', async () => {
  const pair = await startMirroring({}, { 'groups.exclude': 'x' });
  const { source, destination } = pair;
  await synchronize(pair);
  await commit(source, { t: 4, u: 0 });
  await commit(source, { t: 1 }, 'x');
  await synchronize(pair);
  assert.deepEqual(await committed(destination), { t: 3, u: 0 });
  assert.deepEqual(await committed(destination, 'x'), {});
  await produce(source, ['d', 'e']);
  await pair.catchUp();
  await synchronize(pair);
  const logEnds = () =>
    [0, 1].map((index) => leaderLog(destination, '__consumer_offsets', index).logEndOffset);
  const before = logEnds();
  await synchronize(pair);
  await withGroups(source, (groups) => groups.deleteGroup('g'));
  assert.deepEqual(await synchronize(pair), []);
  assert.deepEqual(logEnds(), before);
  assert.deepEqual(await committed(destination), { t: 4, u: 0 });
});

test('local commits are kept, and block a promotion while they would repeat or skip records', async () => {
  const pair = await startMirroring();
  const { destination } = pair;
  await commit(destination, { t: 0, u: 2 });
  const expected = ['(local-offsets-ahead u)', 'local-offsets-behind t'];
  assert.deepEqual(await synchronize(pair), expected);
  assert.deepEqual(codesOf(await pair.requestCutover('promote')), [
    'local-offsets-ahead u',
    'local-offsets-behind t',
  ]);
  await withGroups(destination, (groups) => groups.deleteOffsets('g', [T0]));
  await pair.cutOver('promote', ['t']);
  await pair.change({ type: 'alter', mirror: 'm', settings: { 'groups.exclude': 'g' } });
  await pair.catchUp('u');
  await pair.cutOver('promote');
  assert.deepEqual(await committed(destination), { t: 1, u: 2 });
});

async function joinWithConsumerProtocol(cluster: VirtualBrokers, topic: string) {
  const call = defineCall(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
  const member = { groupId: 'g', memberId: 'member', memberEpoch: 0, rebalanceTimeoutMs: 10_000 };
  const request = { ...member, subscribedTopicNames: [topic], topicPartitions: [] };
  assert.equal((await cluster.wait(cluster.admin.request(call, () => request))).errorCode, 0);
}

for (const [type, joinGroup] of [
  ['classic', join],
  ['consumer', joinWithConsumerProtocol],
] as const) {
  test(`a ${type} group that is active here gets only the offsets of the topics it does not consume`, async () => {
    const pair = await startMirroring();
    const { source, destination } = pair;
    await synchronize(pair);
    await joinGroup(destination, 't');
    await commit(source, { t: 2, u: 2 });
    assert.deepEqual(await synchronize(pair), ['group-active-here t']);
    await pair.cutOver('failover', ['t']);
    await commit(source, { t: 3, u: 3 });
    assert.deepEqual(await synchronize(pair), []);
    assert.deepEqual(await committed(destination), { t: 1, u: 3 });
    await joinGroup(source, 'u');
    assert.deepEqual(codesOf(await pair.requestCutover('promote')), ['group-active-on-source u']);
  });
}
