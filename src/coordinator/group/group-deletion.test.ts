import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { GroupBench } from './group-harness.test.ts';

function commit(bench: GroupBench, groupId: string, partitions: readonly number[]): ErrorCode {
  const committed = partitions.map((partitionIndex) => ({
    partitionIndex,
    committedOffset: 7,
    committedLeaderEpoch: -1,
    committedMetadata: '',
  }));
  const request = {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [{ name: 't', topicId: ZERO_UUID, partitions: committed }],
  };
  let outcome: ErrorCode = ErrorCode.REQUEST_TIMED_OUT;
  bench.write(
    (shard) => shard.commitOffsets(request, 9),
    (errorCode) => {
      outcome = errorCode;
    },
  );
  return outcome;
}

function join(bench: GroupBench, groupId: string): ErrorCode | undefined {
  const request = {
    groupId,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    memberId: '',
    groupInstanceId: null,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
    reason: null,
  };
  const caller = { clientId: 'c', clientHost: 'h', apiVersion: 9 };
  let outcome: ErrorCode | undefined;
  bench.write(
    (shard) =>
      shard.join(caller, request, (answer) => {
        outcome = answer.errorCode as ErrorCode;
      }),
    () => {},
  );
  return outcome;
}

test('a group with many offsets is deleted in steps, and rejects commits and joins in the meantime', () => {
  const bench = new GroupBench();
  const groupId = `${'long name '.repeat(500)}0`;
  for (let from = 0; from < 1_200; from += 100) {
    const partitions = Array.from({ length: 100 }, (_, i) => from + i);
    assert.equal(commit(bench, groupId, partitions), ErrorCode.NONE);
  }
  const outcomes: (ErrorCode | undefined)[] = [];
  for (let left: readonly string[] = [groupId], steps = 0; left.length > 0; steps++) {
    assert.ok(steps < 10);
    bench.write(
      (shard) => shard.delete(left),
      (errorCode, progress) => {
        assert.equal(errorCode, ErrorCode.NONE);
        left = progress?.left ?? [];
        outcomes.push(...(progress?.results ?? []).map((result) => result.errorCode));
      },
    );
    if (left.length === 0) break;
    assert.equal(commit(bench, groupId, [0]), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    assert.equal(join(bench, groupId), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  }
  assert.deepEqual(outcomes, [ErrorCode.NONE]);
  assert.equal(commit(bench, groupId, [0]), ErrorCode.NONE, 'the group can be recreated');
  bench.write(
    (shard) => shard.delete([groupId]),
    () => {},
  );
  bench.restart();
  const { groups, offsets } = bench.shard.coordinator.state;
  assert.equal(groups.has(groupId), false);
  assert.equal(offsets.ofGroup(groupId), undefined);
});

test('a partially deleted group is unlocked if the deletion is not resumed', () => {
  const bench = new GroupBench();
  const partitions = Array.from({ length: 1_200 }, (_, i) => i);
  assert.equal(commit(bench, 'g', partitions), ErrorCode.NONE);
  bench.write(
    (shard) => shard.delete(['g']),
    () => {},
  );
  assert.equal(commit(bench, 'g', [0]), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  bench.advance(10_100);
  assert.equal(commit(bench, 'g', [0]), ErrorCode.NONE);
});
