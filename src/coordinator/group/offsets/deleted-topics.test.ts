import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { GroupBench } from '../group-harness.test.ts';

const GROUPS = 30;
const PARTITIONS = 100;

function commit(bench: GroupBench, groupId: string, name: string, partitions: readonly number[]): void {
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
  bench.write(
    (shard) => shard.commitOffsets(request, 9),
    (errorCode) => assert.equal(errorCode, ErrorCode.NONE),
  );
}

function withOffsets(): GroupBench {
  const bench = new GroupBench({ offsetsRetentionCheckIntervalMs: 86_400_000 });
  const all = Array.from({ length: PARTITIONS }, (_, i) => i);
  for (let i = 0; i < GROUPS; i++) {
    commit(bench, `${'long name '.repeat(500)}${i}`, 'gone', all);
    commit(bench, `${'long name '.repeat(500)}${i}`, 'stays', [0]);
  }
  return bench;
}

test('the offsets of a deleted topic are removed in steps when their tombstones exceed one batch', () => {
  const bench = withOffsets();
  const { offsets } = bench.shard.coordinator.state;
  assert.equal(offsets.size, GROUPS * (PARTITIONS + 1));
  bench.write(
    (shard) => shard.topicsDeleted(['gone']),
    (errorCode) => assert.equal(errorCode, ErrorCode.NONE),
  );
  assert.ok(offsets.size > GROUPS, 'the cleanup must take more than one step');
  bench.advance(10);
  assert.equal(offsets.size, GROUPS);
  bench.restart();
  assert.equal(bench.shard.coordinator.state.offsets.size, GROUPS);
});

test('offsets committed for a recreated topic survive the cleanup of the deleted topic', () => {
  const bench = withOffsets();
  bench.write(
    (shard) => shard.topicsDeleted(['gone']),
    () => {},
  );
  for (let i = 0; i < GROUPS; i++) commit(bench, `${'long name '.repeat(500)}${i}`, 'gone', [3]);
  bench.advance(10);
  assert.equal(bench.shard.coordinator.state.offsets.size, 2 * GROUPS);
});

test('a large number of offsets expire in bounded steps and batches', () => {
  const bench = withOffsets();
  bench.advance(8 * 86_400_000);
  const { groups, offsets } = bench.shard.coordinator.state;
  assert.equal(offsets.size, 0);
  bench.advance(86_400_000);
  assert.equal(groups.size, 0);
  bench.restart();
  assert.equal(bench.shard.coordinator.state.groups.size, 0);
});
