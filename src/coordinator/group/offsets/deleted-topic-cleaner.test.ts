import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { GroupHarness } from '../testing/group-harness.ts';
import { metadataOf, topicIdOf } from '../testing/metadata-fixtures.ts';

const GROUPS = 30;
const PARTITIONS = 100;
const DELETED = new Map([[topicIdOf('gone'), { name: 'gone' }]]);
const PRODUCER = { producerId: 1, producerEpoch: 0 };
const KEY = { groupId: 'g', topic: 'gone', partition: 0 };

function commitRequest(groupId: string, name: string, partitions: readonly number[], topicId = ZERO_UUID) {
  return {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [
      {
        name,
        topicId,
        partitions: partitions.map((partitionIndex) => ({
          partitionIndex,
          committedOffset: 7,
          committedLeaderEpoch: -1,
          committedMetadata: '',
        })),
      },
    ],
  };
}

function commit(harness: GroupHarness, groupId: string, name: string, partitions: readonly number[]): void {
  harness.write(
    (shard) => shard.commitOffsets(commitRequest(groupId, name, partitions), 9),
    (errorCode) => assert.equal(errorCode, ErrorCode.NONE),
  );
}

function commitInTransaction(harness: GroupHarness, topicId = ZERO_UUID): number | undefined {
  let errorCode: number | undefined;
  harness.write(
    (shard) => shard.commitOffsets(commitRequest('g', 'gone', [0], topicId), 9, PRODUCER),
    (_, response) => (errorCode = response?.topics[0]?.partitions[0]?.errorCode),
  );
  return errorCode;
}

function endTransaction(harness: GroupHarness, isCommitted: boolean): void {
  harness.shard.endTransaction(
    { ...PRODUCER, coordinatorEpoch: 1, isCommitted, version: 0 },
    harness.now,
    () => {},
  );
  harness.settle();
}

function recreateTopic(harness: GroupHarness): void {
  harness.metadata = metadataOf({ gone: { id: topicIdOf('new'), partitions: PARTITIONS } });
}

function notifyDeletion(harness: GroupHarness): void {
  harness.shard.notify((shard) => shard.onTopicsDeleted(DELETED), harness.now);
  harness.settle();
}

function harnessWithOffsets(groupCount = GROUPS): GroupHarness {
  // Long group ids make the tombstones exceed one batch.
  const harness = new GroupHarness({ offsetsRetentionCheckIntervalMs: 86_400_000 });
  harness.metadata = metadataOf({ gone: PARTITIONS, stays: 1 });
  const allPartitions = Array.from({ length: PARTITIONS }, (_, i) => i);
  for (let i = 0; i < groupCount; i++) {
    commit(harness, `${'long name '.repeat(500)}${i}`, 'gone', allPartitions);
    commit(harness, `${'long name '.repeat(500)}${i}`, 'stays', [0]);
  }
  return harness;
}

test('the offsets of a deleted topic are removed in steps when their tombstones exceed one batch', () => {
  const harness = harnessWithOffsets();
  const { offsets } = harness.shard.coordinator.state;
  assert.equal(offsets.size, GROUPS * (PARTITIONS + 1));
  notifyDeletion(harness);
  assert.ok(offsets.size > GROUPS, 'the cleanup must take more than one step');
  harness.advance(10);
  assert.equal(offsets.size, GROUPS);
  harness.restart();
  assert.equal(harness.shard.coordinator.state.offsets.size, GROUPS);
});

test('offsets committed for a recreated topic survive the cleanup of the deleted topic', () => {
  const harness = harnessWithOffsets();
  notifyDeletion(harness);
  recreateTopic(harness);
  for (let i = 0; i < GROUPS; i++) commit(harness, `${'long name '.repeat(500)}${i}`, 'gone', [3]);
  harness.advance(10);
  assert.equal(harness.shard.coordinator.state.offsets.size, 2 * GROUPS);
});

test('offsets and their groups expire even if the tombstones exceed one batch', () => {
  const harness = harnessWithOffsets();
  harness.advance(8 * 86_400_000);
  const { groups, offsets } = harness.shard.coordinator.state;
  assert.equal(offsets.size, 0);
  harness.advance(86_400_000);
  assert.equal(groups.size, 0);
  harness.restart();
  assert.equal(harness.shard.coordinator.state.groups.size, 0);
});

test('an offset whose transaction commits during the cleanup is deleted', () => {
  const harness = harnessWithOffsets(11);
  commitInTransaction(harness);
  notifyDeletion(harness);
  endTransaction(harness, true);
  const { offsets } = harness.shard.coordinator.state;
  assert.notEqual(offsets.get(KEY), undefined, 'the cleanup must still be in progress');
  harness.advance(10);
  assert.equal(offsets.get(KEY), undefined);
});

test('the cleanup waits for a transaction that has an offset for the recreated topic', () => {
  for (const isCommitted of [true, false]) {
    const harness = harnessWithOffsets(0);
    commit(harness, 'g', 'gone', [0]);
    recreateTopic(harness);
    commitInTransaction(harness);
    notifyDeletion(harness);
    endTransaction(harness, isCommitted);
    harness.advance(2_000);
    assert.equal(
      harness.shard.coordinator.state.offsets.get(KEY)?.topicId,
      isCommitted ? topicIdOf('new') : undefined,
    );
  }
});

test('a commit that arrives after its topic was deleted is rejected', () => {
  const harness = harnessWithOffsets(0);
  recreateTopic(harness);
  assert.equal(commitInTransaction(harness, topicIdOf('gone')), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(harness.shard.coordinator.state.offsets.hasPending(KEY), false);
});

test('the cleanup is retried after a failed write', () => {
  const harness = harnessWithOffsets(1);
  harness.appendMode = 'fail';
  notifyDeletion(harness);
  harness.appendMode = 'commit';
  harness.advance(2_000);
  assert.equal(harness.shard.coordinator.state.offsets.size, 1);
});

test('a topic that is deleted while the shard loads loses its offsets, including those without a topic id', () => {
  const harness = harnessWithOffsets(1);
  harness.metadata = metadataOf({});
  commit(harness, 'g', 'gone', [0]);
  harness.onLoading = (shard) => shard.notify((groups) => groups.onTopicsDeleted(DELETED), harness.now);
  harness.restart();
  assert.equal(harness.shard.coordinator.state.offsets.size, 1);
});

test('an offset that missed the cleanup is not returned for a recreated topic', () => {
  const harness = harnessWithOffsets(0);
  const fetch = (byName: boolean): unknown[] => {
    const topics = byName ? [{ name: 'gone', topicId: ZERO_UUID, partitionIndexes: [0] }] : null;
    const request = { groupId: 'g', memberId: null, memberEpoch: -1, topics };
    const result = harness.shard.coordinator.fetchCommittedOffsets(request).response?.next();
    assert.ok(result?.done === true);
    return (result.value.topics ?? []).map(({ partitions }) => partitions?.[0]?.committedOffset);
  };
  commit(harness, 'g', 'gone', [0]);
  harness.metadata = metadataOf({});
  harness.restart();
  assert.deepEqual([fetch(true), fetch(false)], [[7], [7]], 'an unknown topic must keep its offsets');
  recreateTopic(harness);
  assert.deepEqual([fetch(true), fetch(false)], [[-1], []]);
  commit(harness, 'g', 'gone', [0]);
  assert.deepEqual([fetch(true), fetch(false)], [[7], [7]]);
});

function fetchOffset(harness: GroupHarness, groupId = 'g'): number | undefined {
  const topics = [{ name: 'gone', topicId: ZERO_UUID, partitionIndexes: [0] }];
  const request = { groupId, memberId: null, memberEpoch: -1, topics };
  const result = harness.shard.coordinator.fetchCommittedOffsets(request).response?.next();
  assert.ok(result?.done === true);
  return result.value.topics?.[0]?.partitions?.[0]?.committedOffset;
}

for (const { title, atCommit, atLoad, retentionTimeMs } of [
  { title: 'without a topic id', atCommit: {}, atLoad: { gone: 1 }, retentionTimeMs: -1 },
  { title: 'without a topic id or a topic', atCommit: {}, atLoad: {}, retentionTimeMs: -1 },
  { title: 'with a retention time', atCommit: { gone: 1 }, atLoad: { gone: 1 }, retentionTimeMs: 60_000 },
])
  test(`an offset ${title} does not pass to a topic that is created while it has no coordinator`, () => {
    const harness = harnessWithOffsets(0);
    harness.metadata = metadataOf(atCommit);
    harness.write(
      (shard) => shard.commitOffsets({ ...commitRequest('g', 'gone', [0]), retentionTimeMs }, 4),
      (errorCode) => assert.equal(errorCode, ErrorCode.NONE),
    );
    harness.metadata = metadataOf(atLoad);
    harness.restart();
    harness.advance(10);
    assert.equal(fetchOffset(harness), 7);
    recreateTopic(harness);
    harness.restart();
    harness.advance(10);
    assert.equal(fetchOffset(harness), -1);
  });

test('adding a topic id to an offset does not override a pending transactional commit', () => {
  const harness = harnessWithOffsets(0);
  harness.metadata = metadataOf({});
  commit(harness, 'g', 'gone', [0]);
  harness.advance(10);
  commitInTransaction(harness);
  const [, pending] = harness.shard.coordinator.state.offsets.committedAndPending(KEY);
  harness.metadata = metadataOf({ gone: 1 });
  harness.restart();
  harness.advance(10);
  endTransaction(harness, true);
  harness.advance(2_000);
  assert.partialDeepStrictEqual(harness.shard.coordinator.state.offsets.get(KEY), {
    commitTimestampMs: pending?.commitTimestampMs,
    topicId: topicIdOf('gone'),
  });
});

test('an offset without a topic id does not pass to a topic that is recreated while the shard loads', () => {
  const harness = harnessWithOffsets();
  harness.metadata = metadataOf({});
  const groupIds = 'abcdefghijklmnop'.split('');
  for (const groupId of groupIds) commit(harness, groupId, 'gone', [0]);
  recreateTopic(harness);
  harness.onLoading = (shard) => shard.notify((groups) => groups.onTopicsDeleted(DELETED), harness.now);
  harness.restart();
  for (const groupId of groupIds) assert.equal(fetchOffset(harness, groupId), -1);
  harness.advance(2_000);
  assert.equal(harness.shard.coordinator.state.offsets.get(KEY), undefined);
});
