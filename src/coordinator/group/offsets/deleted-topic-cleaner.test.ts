import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { GroupHarness } from '../testing/group-harness.ts';

const GROUPS = 30;
const PARTITIONS = 100;

function commit(harness: GroupHarness, groupId: string, name: string, partitions: readonly number[]): void {
  const request = {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [
      {
        name,
        topicId: ZERO_UUID,
        partitions: partitions.map((partitionIndex) => ({
          partitionIndex,
          committedOffset: 7,
          committedLeaderEpoch: -1,
          committedMetadata: '',
        })),
      },
    ],
  };
  harness.write(
    (shard) => shard.commitOffsets(request, 9),
    (errorCode) => assert.equal(errorCode, ErrorCode.NONE),
  );
}

function harnessWithOffsets(): GroupHarness {
  // Long group ids make the tombstones exceed one batch.
  const harness = new GroupHarness({ offsetsRetentionCheckIntervalMs: 86_400_000 });
  const allPartitions = Array.from({ length: PARTITIONS }, (_, i) => i);
  for (let i = 0; i < GROUPS; i++) {
    commit(harness, `${'long name '.repeat(500)}${i}`, 'gone', allPartitions);
    commit(harness, `${'long name '.repeat(500)}${i}`, 'stays', [0]);
  }
  return harness;
}

test('the offsets of a deleted topic are removed in steps when their tombstones exceed one batch', () => {
  const harness = harnessWithOffsets();
  const { offsets } = harness.shard.coordinator.state;
  assert.equal(offsets.size, GROUPS * (PARTITIONS + 1));
  harness.write(
    (shard) => shard.onTopicsDeleted(['gone']),
    (errorCode) => assert.equal(errorCode, ErrorCode.NONE),
  );
  assert.ok(offsets.size > GROUPS, 'the cleanup must take more than one step');
  harness.advance(10);
  assert.equal(offsets.size, GROUPS);
  harness.restart();
  assert.equal(harness.shard.coordinator.state.offsets.size, GROUPS);
});

test('offsets committed for a recreated topic survive the cleanup of the deleted topic', () => {
  const harness = harnessWithOffsets();
  harness.write(
    (shard) => shard.onTopicsDeleted(['gone']),
    () => {},
  );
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
