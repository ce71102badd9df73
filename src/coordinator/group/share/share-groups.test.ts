import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import type { CoordinatorResult } from '../../runtime/coordinator-result.ts';
import type { GroupShard } from '../group-shard.ts';
import { Rejection } from '../modern/rejection.ts';
import { brokerConfigWith, GroupHarness } from '../testing/group-harness.ts';
import { metadataOf, topicIdOf } from '../testing/metadata-fixtures.ts';
import type { HeartbeatOutcome } from './share-heartbeat.ts';
import type { StateChange } from './state-changes.ts';

const DELETED = new Map([[topicIdOf('jobs'), { name: 'jobs' }]]);

function setUp(configs: Parameters<typeof brokerConfigWith>[0] = {}) {
  const harness = new GroupHarness({ broker: brokerConfigWith(configs) });
  harness.metadata = metadataOf({ jobs: 2 });
  const run = <R>(operation: (shard: GroupShard) => CoordinatorResult<R>): R => {
    let result: R | null = null;
    harness.write(operation, (_errorCode, response) => (result = response));
    return result ?? assert.fail('the operation has failed');
  };
  const send = (memberId: string, memberEpoch: number) =>
    run(({ share }) =>
      share.heartbeat(
        { clientId: 'c', clientHost: 'h' },
        {
          groupId: 'g',
          memberId,
          memberEpoch,
          rackId: null,
          subscribedTopicNames: memberEpoch === 0 ? ['jobs'] : null,
        },
      ),
    );
  const heartbeat = (memberId: string, memberEpoch: number) => {
    const { response, change } = send(memberId, memberEpoch) as HeartbeatOutcome;
    return {
      epoch: response.memberEpoch,
      partitions: response.assignment?.topicPartitions.flatMap(({ partitions }) => partitions),
      change: change as StateChange,
    };
  };
  const complete = (change: StateChange, succeeds = true) =>
    run(({ share }) =>
      share.changes.complete(change, new Set(succeeds ? change.topics.map(({ topicId }) => topicId) : [])),
    );
  const errorOf = (memberId: string, memberEpoch: number) =>
    (send(memberId, memberEpoch) as Rejection).errorCode;
  const memberIds = () =>
    [...harness.shard.coordinator.share.all()].flatMap(({ members }) => [...members.keys()]);
  return { harness, run, heartbeat, complete, errorOf, memberIds };
}

test('partitions are assigned once they are initialized, and added ones start at offset 0', () => {
  const { harness, heartbeat, complete } = setUp();
  const joined = heartbeat('a', 0);
  assert.deepEqual(
    [joined.epoch, joined.partitions, joined.change.topics[0]?.startOffsets],
    [2, [], [-1, -1]],
  );
  assert.deepEqual(heartbeat('a', 2), { epoch: 2, partitions: undefined, change: null });
  complete(joined.change);
  harness.restart();
  assert.deepEqual(heartbeat('a', 2), { epoch: 3, partitions: [0, 1], change: null });
  assert.equal(heartbeat('a', 3).epoch, 3);
  harness.metadata = metadataOf({ jobs: 3 });
  harness.shard.coordinator.onTopicsChanged(null);
  const [topic] = heartbeat('a', 3).change.topics;
  assert.deepEqual([topic?.partitions, topic?.startOffsets], [[2], [0]]);
});

test('each initialization attempt has a higher state epoch, and a superseded one is ignored', () => {
  const { harness, heartbeat, complete } = setUp();
  const first = heartbeat('a', 0);
  complete(first.change, false);
  const second = heartbeat('a', first.epoch);
  harness.advance(30_000);
  const third = heartbeat('a', second.epoch);
  harness.restart();
  const fourth = heartbeat('a', third.epoch);
  assert.deepEqual(
    [first, second, third, fourth].map(({ change }) => change.stateEpoch),
    [2, 3, 4, 5],
  );
  assert.deepEqual(fourth.change.topics[0]?.startOffsets, [-1, -1]);
  assert.deepEqual([complete(third.change), complete(fourth.change)], [false, true]);
});

test('stale epochs, unknown members and a full group are rejected without a record', () => {
  const { harness, heartbeat, complete, errorOf } = setUp({ 'group.share.max.size': 2 });
  complete(heartbeat('a', 0).change);
  heartbeat('a', 2);
  heartbeat('b', 0);
  assert.equal(heartbeat('a', 3).epoch, 4);
  const { endOffset } = harness;
  assert.deepEqual(
    [errorOf('a', 2), errorOf('a', 5), errorOf('c', 4), errorOf('c', 0)],
    [
      ErrorCode.FENCED_MEMBER_EPOCH,
      ErrorCode.FENCED_MEMBER_EPOCH,
      ErrorCode.UNKNOWN_MEMBER_ID,
      ErrorCode.GROUP_MAX_SIZE_REACHED,
    ],
  );
  assert.equal(harness.endOffset, endOffset);
  assert.equal(
    heartbeat('a', 3).partitions?.length,
    1,
    'a member that missed a response gets its assignment again',
  );
});

test('a silent member expires even after a reload, but an empty group never does', () => {
  const { harness, heartbeat, complete, memberIds } = setUp();
  complete(heartbeat('a', 0).change);
  harness.restart();
  harness.advance(44_000);
  assert.deepEqual(memberIds(), ['a']);
  harness.advance(8 * 86_400_000);
  assert.deepEqual(memberIds(), []);
  assert.equal(harness.shard.coordinator.share.initializedTopics('g').length, 1);
});

test('a member that joins during a deletion does not race it with an initialization', () => {
  const { run, heartbeat, complete } = setUp();
  complete(heartbeat('a', 0).change);
  const deleteOffsets = () => run(({ share }) => share.deleteOffsets('g', null));
  assert.ok(deleteOffsets() instanceof Rejection);
  heartbeat('a', -1);
  const deletion = deleteOffsets() as StateChange;
  const joined = heartbeat('b', 0);
  assert.deepEqual([joined.change, joined.partitions], [null, []]);
  complete(deletion);
  assert.equal(heartbeat('b', joined.epoch).change.kind, 'initialize');
});

test('a group is deleted only after its state, and an interrupted deletion can be repeated', () => {
  const { harness, run, heartbeat, complete } = setUp();
  complete(heartbeat('a', 0).change);
  heartbeat('a', -1);
  const deleteGroup = () => run((shard) => shard.delete(['g'])).results[0]?.errorCode;
  run(({ share }) => share.deleteOffsets('g', null));
  harness.restart();
  assert.equal(deleteGroup(), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  const retry = run(({ share }) => share.deleteOffsets('g', null)) as StateChange;
  assert.deepEqual(retry.topics[0]?.partitions, [0, 1]);
  complete(retry);
  assert.equal(deleteGroup(), ErrorCode.NONE);
  harness.restart();
  assert.equal(harness.shard.coordinator.state.groups.size, 0);
});

test('a topic that is deleted during its initialization is not recorded', () => {
  const { harness, heartbeat, complete } = setUp();
  const { change } = heartbeat('a', 0);
  harness.shard.notify((shard) => shard.onTopicsDeleted(DELETED), harness.now);
  complete(change);
  assert.deepEqual(harness.shard.coordinator.share.initializedTopics('g'), []);
});

test('a topic that is deleted while the shard loads is dropped from its groups', () => {
  const { harness, heartbeat, complete } = setUp();
  complete(heartbeat('a', 0).change);
  harness.onLoading = (shard) => shard.notify((groups) => groups.onTopicsDeleted(DELETED), harness.now);
  harness.restart();
  assert.deepEqual(harness.shard.coordinator.share.initializedTopics('g'), []);
});
