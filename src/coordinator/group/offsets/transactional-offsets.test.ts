import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { GroupHarness } from '../testing/group-harness.ts';

/** Commits an offset for partition 0, transactionally if `producerId` is set. */
function commit(harness: GroupHarness, committedOffset: number, producerId: number | null): void {
  const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' };
  const member = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, retentionTimeMs: -1 };
  const request = {
    groupId: 'g',
    ...member,
    topics: [{ name: 't', topicId: ZERO_UUID, partitions: [partition] }],
  };
  const producer = producerId === null ? null : { producerId, producerEpoch: 0 };
  harness.write(
    (shard) => shard.commitOffsets(request, 8, producer),
    (errorCode) => assert.equal(errorName(errorCode), 'NONE'),
  );
}

function endTransaction(harness: GroupHarness, producerId: number, isCommitted: boolean): void {
  let outcome: ErrorCode | null = null;
  const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 1, isCommitted, version: 0 };
  harness.shard.endTransaction(marker, harness.now, (errorCode) => {
    outcome = errorCode;
  });
  harness.settle();
  assert.equal(outcome, ErrorCode.NONE);
}

function offsetOf(harness: GroupHarness): number | undefined {
  const key = { groupId: 'g', topic: 't', partition: 0 };
  return harness.shard.coordinator.state.offsets.get(key)?.committedOffset;
}

test('a transactional offset takes effect when its transaction commits, even across a restart', () => {
  const harness = new GroupHarness();
  commit(harness, 1, null);
  commit(harness, 2, 7);
  assert.equal(offsetOf(harness), 1);
  harness.restart();
  assert.equal(offsetOf(harness), 1);
  endTransaction(harness, 7, true);
  assert.equal(offsetOf(harness), 2);
  harness.restart();
  assert.equal(offsetOf(harness), 2);
});

test('transactions of different producers end independently, and an abort keeps the previous offset', () => {
  const harness = new GroupHarness();
  commit(harness, 1, null);
  commit(harness, 2, 7);
  commit(harness, 3, 8);
  commit(harness, 4, null);
  assert.equal(offsetOf(harness), 4);
  endTransaction(harness, 7, false);
  assert.equal(offsetOf(harness), 4);
  endTransaction(harness, 8, true);
  assert.equal(offsetOf(harness), 4, 'the later commit wins');
  commit(harness, 5, 8);
  endTransaction(harness, 8, true);
  harness.restart();
  assert.equal(offsetOf(harness), 5);
});
