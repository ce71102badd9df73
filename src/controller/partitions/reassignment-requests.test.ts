import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { alterIsr, ControllerHarness } from '../testing/controller-harness.ts';

/** Five brokers, of which the first three host a two-partition topic. */
function cluster(configs: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness({ 'auto.leader.rebalance.enable': 'false', ...configs });
  for (const id of [1, 2, 3, 4, 5]) harness.startBroker(id);
  harness.createTopic('a', [
    [1, 2, 3],
    [2, 3, 1],
  ]);
  return harness;
}

/** Starts reassignments, or cancels them if `replicas` is null, and returns the error for each partition. */
function reassign(
  harness: ControllerHarness,
  requested: readonly (readonly [topic: string, partition: number, replicas: number[] | null])[],
  allowReplicationFactorChange = true,
): string[] {
  const topics = requested.map(([name, partitionIndex, replicas]) => ({
    name,
    partitions: [{ partitionIndex, replicas }],
  }));
  const { response } = harness.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, {
    timeoutMs: 1000,
    allowReplicationFactorChange,
    topics,
  });
  assert.equal(response.errorCode, ErrorCode.NONE);
  return response.responses.flatMap(({ partitions }) =>
    partitions.map(
      ({ errorCode, errorMessage }) => `${errorName(errorCode)}${errorMessage ? `: ${errorMessage}` : ''}`,
    ),
  );
}

/** Formats a partition as `<replicas> +<adding> -<removing> isr <isr> leader <id> e<leaderEpoch>`. */
function describeAssignment(harness: ControllerHarness, name: string, partitionId: number): string {
  const partition = harness.controller.image.topics.byName(name)?.partition(partitionId);
  assert.ok(partition !== undefined);
  const { replicas, addingReplicas, removingReplicas, isr, leader, leaderEpoch } = partition;
  return `${replicas.join()} +${addingReplicas.join()} -${removingReplicas.join()} isr ${isr.join()} leader ${leader} e${leaderEpoch}`;
}

function listOngoing(harness: ControllerHarness, names: readonly string[] | null = null): string[] {
  const topics = names && names.map((name) => ({ name, partitionIndexes: [0, 1, 9] }));
  const { records, response } = harness.send(ApiKey.LIST_PARTITION_REASSIGNMENTS, {
    timeoutMs: 1000,
    topics,
  });
  assert.deepEqual(records, []);
  return (response.topics ?? []).flatMap(({ name, partitions }) =>
    partitions.map(
      ({ partitionIndex, replicas, addingReplicas, removingReplicas }) =>
        `${name}-${partitionIndex} ${replicas.join()} +${addingReplicas.join()} -${removingReplicas.join()}`,
    ),
  );
}

suite('AlterPartitionReassignments', () => {
  test('keeps both old and new replicas until the new ones are in sync', () => {
    const harness = cluster();
    assert.deepEqual(reassign(harness, [['a', 0, [4, 5, 3]]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '4,5,3,1,2 +4,5 -1,2 isr 1,2,3 leader 1 e0');
    assert.deepEqual(listOngoing(harness), ['a-0 4,5,3,1,2 +4,5 -1,2']);
    assert.deepEqual(listOngoing(harness, ['a', 'nowhere']), ['a-0 4,5,3,1,2 +4,5 -1,2']);
    alterIsr(harness, [['a', 0]], [1, 2, 3, 4]);
    assert.equal(describeAssignment(harness, 'a', 0), '4,5,3,1,2 +4,5 -1,2 isr 1,2,3,4 leader 1 e0');
    alterIsr(harness, [['a', 0]], [1, 2, 3, 4, 5], ErrorCode.NEW_LEADER_ELECTED);
    assert.equal(describeAssignment(harness, 'a', 0), '4,5,3 + - isr 3,4,5 leader 4 e1');
    assert.deepEqual(listOngoing(harness), []);
  });

  test('does not wait for a dead replica that it does not move', () => {
    const harness = cluster();
    harness.heartbeat(3, { wantFence: true });
    reassign(harness, [['a', 0, [1, 5, 3]]]);
    reassign(harness, [['a', 0, [1, 4, 3]]]);
    assert.equal(describeAssignment(harness, 'a', 0), '1,4,3,2,5 +4,5 -2,5 isr 1,2 leader 1 e0');
    alterIsr(harness, [['a', 0]], [1, 2, 4]);
    assert.equal(describeAssignment(harness, 'a', 0), '1,4,3 + - isr 1,4 leader 1 e1');
  });

  test('waits for all remaining replicas if it lowers the replication factor', () => {
    const harness = cluster();
    harness.heartbeat(3, { wantFence: true });
    reassign(harness, [['a', 0, [4, 3]]]);
    alterIsr(harness, [['a', 0]], [1, 2, 4]);
    assert.equal(describeAssignment(harness, 'a', 0), '4,3,1,2 +4 -1,2 isr 1,2,4 leader 1 e0');
  });

  test('completes immediately if no data has to be copied', () => {
    const harness = cluster();
    assert.deepEqual(reassign(harness, [['a', 0, [3, 2, 1]]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '3,2,1 + - isr 1,2,3 leader 1 e0');
    assert.deepEqual(reassign(harness, [['a', 0, [3]]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '3 + - isr 3 leader 3 e1');
    assert.deepEqual(reassign(harness, [['a', 0, [3]]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '3 + - isr 3 leader 3 e1', 'nothing changes');
  });

  test('can be redirected to a new target or cancelled', () => {
    const harness = cluster();
    reassign(harness, [
      ['a', 0, [4, 2, 3]],
      ['a', 1, [5]],
    ]);
    assert.equal(describeAssignment(harness, 'a', 0), '4,2,3,1 +4 -1 isr 1,2,3 leader 1 e0');
    assert.deepEqual(reassign(harness, [['a', 0, [5, 2, 3]]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '5,2,3,1,4 +4,5 -1,4 isr 1,2,3 leader 1 e0');
    assert.deepEqual(
      reassign(harness, [
        ['a', 0, null],
        ['a', 1, null],
        ['a', 1, null],
      ]),
      ['NONE', 'NONE', 'INVALID_REQUEST: Partition a:1 is listed more than once.'],
    );
    assert.equal(describeAssignment(harness, 'a', 0), '2,3,1 + - isr 1,2,3 leader 1 e1');
    assert.equal(describeAssignment(harness, 'a', 1), '1,2,3 + - isr 2,3,1 leader 2 e1');
  });

  test('rejects a cancellation that would require an unclean election', () => {
    const harness = cluster();
    reassign(harness, [['a', 0, [4, 5]]]);
    alterIsr(harness, [['a', 0]], [1, 4]);
    harness.heartbeat(1, { wantFence: true });
    assert.equal(describeAssignment(harness, 'a', 0), '4,5,1,2,3 +4,5 -1,2,3 isr 4 leader 4 e1');
    const message =
      'Unable to revert partition assignment for a:0 because it would require an unclean leader election.';
    assert.deepEqual(reassign(harness, [['a', 0, null]]), [`INVALID_REPLICA_ASSIGNMENT: ${message}`]);
  });

  test('keeps the new replicas after a cancellation while too few original replicas are in sync', () => {
    const harness = cluster({ 'min.insync.replicas': '2' });
    reassign(harness, [['a', 0, [3, 4, 5]]]);
    alterIsr(harness, [['a', 0]], [1, 4]);
    assert.deepEqual(reassign(harness, [['a', 0, null]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '3,1,2,4,5 +4,5 -4,5 isr 1,4 leader 1 e0');
    assert.deepEqual(reassign(harness, [['a', 0, null]]), ['NONE'], 'a repeated cancellation succeeds');
    alterIsr(harness, [['a', 0]], [1, 2, 3, 4]);
    assert.equal(describeAssignment(harness, 'a', 0), '3,1,2 + - isr 1,2,3 leader 1 e1');
  });

  test('loses no data on cancellation when only new replicas are in sync and unclean election is enabled', () => {
    const harness = cluster({ 'unclean.leader.election.enable': 'true' });
    reassign(harness, [['a', 0, [4, 5]]]);
    alterIsr(harness, [['a', 0]], [1, 4]);
    harness.heartbeat(1, { wantFence: true });
    assert.deepEqual(reassign(harness, [['a', 0, null]]), ['NONE']);
    assert.equal(describeAssignment(harness, 'a', 0), '1,2,3,4,5 +4,5 -4,5 isr 4 leader 4 e1');
  });

  test('rejects invalid reassignments', () => {
    const harness = cluster();
    const cases: readonly (readonly [string, number, number[] | null, string])[] = [
      ['nowhere', 0, [1], 'UNKNOWN_TOPIC_OR_PARTITION: Unable to find a topic named nowhere.'],
      ['a', 2, [1], 'UNKNOWN_TOPIC_OR_PARTITION: Unable to find partition a:2.'],
      ['a', 0, null, 'NO_REASSIGNMENT_IN_PROGRESS'],
      [
        'a',
        0,
        [],
        'INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes an empty replica list.',
      ],
      [
        'a',
        0,
        [1, 9],
        'INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes broker 9, but no such broker is registered.',
      ],
      [
        'a',
        0,
        [1, 1],
        'INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes the broker 1 more than once.',
      ],
    ];
    for (const [name, partition, replicas, expectedError] of cases)
      assert.deepEqual(reassign(harness, [[name, partition, replicas]]), [expectedError]);
    assert.deepEqual(reassign(harness, [['a', 0, [1, 2]]], false), [
      'INVALID_REPLICATION_FACTOR: The replication factor is changed from 3 to 2',
    ]);
  });
});
