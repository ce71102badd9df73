import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { GroupBench } from '../group-harness.test.ts';

/** Commits an offset for partition 0, transactionally if `producerId` is set. */
function commit(bench: GroupBench, committedOffset: number, producerId: number | null): void {
  const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' };
  const member = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, retentionTimeMs: -1 };
  const request = {
    groupId: 'g',
    ...member,
    topics: [{ name: 't', topicId: ZERO_UUID, partitions: [partition] }],
  };
  const producer = producerId === null ? null : { producerId, producerEpoch: 0 };
  bench.write(
    (shard) => shard.commitOffsets(request, 8, producer),
    (errorCode) => assert.equal(errorName(errorCode), 'NONE'),
  );
}

function end(bench: GroupBench, producerId: number, isCommitted: boolean): void {
  let outcome: ErrorCode | null = null;
  const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 1, isCommitted, version: 0 };
  bench.shard.endTransaction(marker, bench.now, (errorCode) => {
    outcome = errorCode;
  });
  bench.settle();
  assert.equal(outcome, ErrorCode.NONE);
}

function offsetOf(bench: GroupBench): number | undefined {
  const key = { groupId: 'g', topic: 't', partition: 0 };
  return bench.shard.coordinator.state.offsets.get(key)?.committedOffset;
}

test('a transactional offset takes effect when its transaction commits, even across a restart', () => {
  const bench = new GroupBench();
  commit(bench, 1, null);
  commit(bench, 2, 7);
  assert.equal(offsetOf(bench), 1);
  bench.restart();
  assert.equal(offsetOf(bench), 1);
  end(bench, 7, true);
  assert.equal(offsetOf(bench), 2);
  bench.restart();
  assert.equal(offsetOf(bench), 2);
});

test('transactions of different producers end independently, and an abort keeps the previous offset', () => {
  const bench = new GroupBench();
  commit(bench, 1, null);
  commit(bench, 2, 7);
  commit(bench, 3, 8);
  commit(bench, 4, null);
  assert.equal(offsetOf(bench), 4);
  end(bench, 7, false);
  assert.equal(offsetOf(bench), 4);
  end(bench, 8, true);
  assert.equal(offsetOf(bench), 4, 'the later commit wins');
  commit(bench, 5, 8);
  end(bench, 8, true);
  bench.restart();
  assert.equal(offsetOf(bench), 5);
});
