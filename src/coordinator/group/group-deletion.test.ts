import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { GroupHarness } from './testing/group-harness.ts';

function commit(harness: GroupHarness, groupId: string, partitions: readonly number[]): ErrorCode {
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
  harness.write(
    (shard) => shard.commitOffsets(request, 9),
    (errorCode) => {
      outcome = errorCode;
    },
  );
  return outcome;
}

function join(harness: GroupHarness, groupId: string): ErrorCode | undefined {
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
  const clientInfo = { clientId: 'c', clientHost: 'h', apiVersion: 9 };
  let outcome: ErrorCode | undefined;
  harness.write(
    (shard) =>
      shard.join(clientInfo, request, (response) => {
        outcome = response.errorCode as ErrorCode;
      }),
    () => {},
  );
  return outcome;
}

test('a group with many offsets is deleted in steps, and rejects commits and joins in the meantime', () => {
  const harness = new GroupHarness();
  const groupId = `${'long name '.repeat(500)}0`;
  for (let from = 0; from < 1_200; from += 100) {
    const partitions = Array.from({ length: 100 }, (_, i) => from + i);
    assert.equal(commit(harness, groupId, partitions), ErrorCode.NONE);
  }
  const outcomes: (ErrorCode | undefined)[] = [];
  for (let remaining: readonly string[] = [groupId], steps = 0; remaining.length > 0; steps++) {
    assert.ok(steps < 10);
    harness.write(
      (shard) => shard.delete(remaining),
      (errorCode, progress) => {
        assert.equal(errorCode, ErrorCode.NONE);
        remaining = progress?.remaining ?? [];
        outcomes.push(...(progress?.results ?? []).map((result) => result.errorCode));
      },
    );
    if (remaining.length === 0) break;
    assert.equal(commit(harness, groupId, [0]), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    assert.equal(join(harness, groupId), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  }
  assert.deepEqual(outcomes, [ErrorCode.NONE]);
  assert.equal(commit(harness, groupId, [0]), ErrorCode.NONE, 'the group can be recreated');
  harness.write(
    (shard) => shard.delete([groupId]),
    () => {},
  );
  harness.restart();
  const { groups, offsets } = harness.shard.coordinator.state;
  assert.equal(groups.has(groupId), false);
  assert.equal(offsets.groupOffsets(groupId), undefined);
});

test('a partially deleted group is unlocked if the deletion is not resumed', () => {
  const harness = new GroupHarness();
  const partitions = Array.from({ length: 1_200 }, (_, i) => i);
  assert.equal(commit(harness, 'g', partitions), ErrorCode.NONE);
  harness.write(
    (shard) => shard.delete(['g']),
    () => {},
  );
  assert.equal(commit(harness, 'g', [0]), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  harness.advance(10_100);
  assert.equal(commit(harness, 'g', [0]), ErrorCode.NONE);
});
