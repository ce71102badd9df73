import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, registration } from '../testing/controller-harness.ts';

const DIRS = ['dirAxxxxxxxxxxxxxxxxxA', 'dirBxxxxxxxxxxxxxxxxxA'];

/** Broker 1 has two log directories and broker 2 has one. Both host a two-partition topic. */
function cluster(): ControllerHarness {
  const harness = new ControllerHarness();
  harness.send(ApiKey.BROKER_REGISTRATION, registration(1, { logDirs: DIRS }));
  harness.heartbeat(1);
  harness.startBroker(2);
  harness.createTopic('a', [
    [1, 2],
    [2, 1],
  ]);
  return harness;
}

/** Assigns broker 1's replicas of `partitions` to a directory and returns the error code for each. */
function assign(harness: ControllerHarness, id: string, partitions: number[], change: object = {}): number[] {
  const { image } = harness.controller;
  const topicId = image.topics.byName('a')?.id as string;
  const topics = [
    { topicId, partitions: partitions.map((partitionIndex) => ({ partitionIndex })), ...change },
  ];
  const brokerEpoch = image.cluster.broker(1)?.epoch as number;
  const { response } = harness.send(ApiKey.ASSIGN_REPLICAS_TO_DIRS, {
    brokerId: 1,
    brokerEpoch,
    directories: [{ id, topics }],
  });
  return response.directories?.[0]?.topics?.[0]?.partitions?.map(({ errorCode }) => errorCode ?? 0) ?? [];
}

test('a broker with several directories reports replica assignments without losing leadership', () => {
  const harness = cluster();
  assert.deepEqual(assign(harness, DIRS[0] as string, [0, 1]), [ErrorCode.NONE, ErrorCode.NONE]);
  const partition = harness.controller.image.topics.byName('a')?.partition(0);
  assert.equal(partition?.directories[0], DIRS[0]);
  assert.equal(harness.partition('a', 0), '1 e0 isr=[1,2] elr=[] last=[]');
});

test('assignments are rejected for an unknown topic or partition, a broker without a replica, or a stale broker epoch', () => {
  const harness = cluster();
  assert.deepEqual(assign(harness, DIRS[0] as string, [0], { topicId: 'nosuchnosuchnosuchnosA' }), [
    ErrorCode.UNKNOWN_TOPIC_ID,
  ]);
  // The topic has only partitions 0 and 1.
  assert.deepEqual(assign(harness, DIRS[0] as string, [7]), [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]);
  harness.createTopic('b', [[2]]);
  const topicId = harness.controller.image.topics.byName('b')?.id as string;
  assert.deepEqual(assign(harness, DIRS[0] as string, [0], { topicId }), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  const code = (brokerId: number, brokerEpoch: number) =>
    harness.send(ApiKey.ASSIGN_REPLICAS_TO_DIRS, { brokerId, brokerEpoch, directories: [] }).response
      .errorCode;
  assert.equal(code(1, 3), ErrorCode.STALE_BROKER_EPOCH);
  assert.equal(code(9, 3), ErrorCode.STALE_BROKER_EPOCH);
});

test('a replica assigned to a failed directory loses leadership and leaves the ISR, even if the assignment is unchanged', () => {
  const harness = cluster();
  assign(harness, DIRS[0] as string, [0]);
  // The same incarnation re-registers without the directory.
  harness.send(ApiKey.BROKER_REGISTRATION, registration(1, { logDirs: [DIRS[1] as string] }));
  assert.deepEqual(assign(harness, DIRS[0] as string, [0, 1]), [ErrorCode.NONE, ErrorCode.NONE]);
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2] elr=[] last=[]');
  assert.equal(harness.partition('a', 1), '2 e0 isr=[2] elr=[] last=[]');
});
