import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selectReplicaInRack, type ReadReplica } from './replica-selector.ts';

const RACKS = new Map([
  [1, 'a'],
  [2, 'b'],
  [3, 'b'],
  [4, 'b'],
]);

/** Selects a replica with broker 1 as the leader. Each follower is `[brokerId, endOffset, lagMs]`. */
function selectReplica(rack: string, followers: readonly (readonly [number, number, number])[]): number {
  const replicas: ReadReplica[] = followers.map(([brokerId, endOffset, lagMs]) => {
    return { brokerId, endOffset, lagMs };
  });
  return selectReplicaInRack(rack, 1, replicas, (id) => RACKS.get(id) ?? null);
}

test('the leader is selected if it is in the rack, the consumer has no rack, or no follower is in the rack', () => {
  const followers = [[2, 10, 0]] as const;
  for (const rack of ['a', '', 'z']) assert.equal(selectReplica(rack, followers), -1, rack);
  assert.equal(selectReplica('b', []), -1);
  assert.equal(selectReplica('b', followers), 2);
  assert.equal(selectReplica('b', [[9, 10, 0]]), -1, 'a broker without a rack');
});

test('followers in a rack are ranked by end offset, then by lag, then by broker ID', () => {
  assert.equal(
    selectReplica('b', [
      [2, 10, 0],
      [3, 11, 500],
      [4, 9, 0],
    ]),
    3,
  );
  assert.equal(
    selectReplica('b', [
      [2, 10, 5],
      [3, 10, 0],
      [4, 10, 7],
    ]),
    3,
  );
  assert.equal(
    selectReplica('b', [
      [4, 10, 0],
      [2, 10, 0],
    ]),
    4,
  );
});
