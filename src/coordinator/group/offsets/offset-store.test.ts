import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { finishSteps } from '../../../base/steps.ts';
import { Timeline } from '../../../base/timeline/timeline.ts';
import { offsetCommitRecord, offsetTombstone } from '../group-records.ts';
import { GroupHarness } from '../testing/group-harness.ts';
import type { OffsetAndMetadata } from './offset-and-metadata.ts';
import { OffsetStore } from './offset-store.ts';

const KEY = { groupId: 'g', topic: 't', partition: 0 };
const OTHER_KEY = { groupId: 'g', topic: 't', partition: 1 };

function offset(committedOffset: number, recordOffset = 0): OffsetAndMetadata {
  return {
    recordOffset,
    committedOffset,
    leaderEpoch: -1,
    metadata: '',
    commitTimestampMs: 0,
    expireTimestampMs: -1,
    topicId: ZERO_UUID,
  };
}

function createStore(): OffsetStore {
  return new OffsetStore(new Timeline());
}

test('a transactional offset takes effect on commit and is discarded on abort', () => {
  const offsets = createStore();
  offsets.putPending(7, KEY, offset(5, 1));
  offsets.putPending(8, OTHER_KEY, offset(6, 2));
  assert.equal(offsets.get(KEY), undefined);
  assert.ok(offsets.hasPending(KEY));
  offsets.endTransaction(7, true);
  offsets.endTransaction(8, false);
  assert.equal(offsets.get(KEY)?.committedOffset, 5);
  assert.equal(offsets.get(OTHER_KEY), undefined);
  assert.ok(!offsets.hasPending(KEY) && !offsets.hasPendingOffsets('g'));
  assert.equal(offsets.size, 1);
  offsets.checkInvariants();
});

test('a later offset commit is not overwritten when an earlier transaction commits', () => {
  const offsets = createStore();
  offsets.putPending(7, KEY, offset(5, 10));
  offsets.put(KEY, offset(9, 11));
  offsets.endTransaction(7, true);
  assert.equal(offsets.get(KEY)?.committedOffset, 9);
});

test('an offset with two pending transactions is unstable until both have ended', () => {
  const offsets = createStore();
  offsets.putPending(7, KEY, offset(5, 1));
  offsets.putPending(8, KEY, offset(6, 2));
  offsets.endTransaction(8, true);
  assert.ok(offsets.hasPending(KEY));
  offsets.endTransaction(7, true);
  assert.ok(!offsets.hasPending(KEY));
  assert.equal(offsets.get(KEY)?.committedOffset, 6, 'the later record wins');
});

test('a tombstone also removes pending offsets', () => {
  const offsets = createStore();
  offsets.put(KEY, offset(1));
  offsets.putPending(7, KEY, offset(5, 1));
  offsets.remove(KEY);
  offsets.endTransaction(7, true);
  assert.equal(offsets.get(KEY), undefined);
  assert.equal(offsets.size, 0);
  offsets.checkInvariants();
});

test('a rollback restores committed and pending offsets', () => {
  const timeline = new Timeline();
  const offsets = new OffsetStore(timeline);
  offsets.put(KEY, offset(1));
  offsets.putPending(7, OTHER_KEY, offset(2, 5));
  timeline.snapshot(1);
  offsets.put(KEY, offset(3));
  offsets.endTransaction(7, true);
  offsets.remove(KEY);
  timeline.rollbackTo(1);
  assert.equal(offsets.get(KEY)?.committedOffset, 1);
  assert.ok(offsets.hasPending(OTHER_KEY));
  assert.equal(offsets.size, 1);
  offsets.checkInvariants();
});

test('loading applies commit and abort markers, and reports the offset of an open transaction as unstable', () => {
  const harness = new GroupHarness();
  const { shard } = harness;
  const loading = harness.createLoadingShard();
  loading.replay(offsetCommitRecord(KEY, offset(5)), 0, 7);
  loading.replay(offsetCommitRecord(OTHER_KEY, offset(6)), 1, 8);
  loading.replayTransactionEnd(7, true);
  loading.replayTransactionEnd(8, false);
  loading.replay(offsetCommitRecord({ ...KEY, partition: 2 }, offset(9)), 4, 9);
  loading.replay(offsetTombstone({ ...KEY, partition: 3 }), 5, -1);
  loading.loaded(6, 6, harness.now);
  const request = {
    groupId: 'g',
    memberId: null,
    memberEpoch: -1,
    topics: [{ name: 't', topicId: offset(0).topicId, partitionIndexes: [0, 1, 2] }],
  };
  const results: string[] = [];
  loading.write(
    (groups) => groups.fetchStableOffsets(request),
    harness.now,
    (_, response) => {
      assert.ok(response !== null);
      for (const { committedOffset, errorCode } of finishSteps(response).topics?.[0]?.partitions ?? [])
        results.push(`${committedOffset}/${errorCode}`);
    },
  );
  assert.deepEqual(
    results,
    ['5/0', '-1/0', `-1/${ErrorCode.UNSTABLE_OFFSET_COMMIT}`],
    'an offset in an open transaction is unstable',
  );
  shard.close(ErrorCode.NOT_COORDINATOR);
});

test('stable offsets are read in steps from a snapshot taken at request time', () => {
  const count = 5_000;
  const harness = new GroupHarness();
  const { coordinator } = harness.shard;
  for (let partition = 0; partition < count; partition++)
    coordinator.replay(offsetCommitRecord({ ...KEY, partition }, offset(5)), partition, -1);
  const partitionIndexes = Array.from({ length: count }, (_, partition) => partition);
  const requestedTopics = [{ name: 't', topicId: offset(0).topicId, partitionIndexes }];
  for (const topics of [null, requestedTopics]) {
    const request = { groupId: 'g', memberId: null, memberEpoch: -1, topics };
    const steps = coordinator.fetchStableOffsets(request).response ?? assert.fail('expected a response');
    assert.equal(steps.next().done, false, 'expected more than one step');
    for (let partition = 0; partition < count; partition++) {
      const key = { ...KEY, partition };
      coordinator.replay(offsetCommitRecord(key, offset(6)), count, 7);
      if (partition % 2 === 0) coordinator.replay(offsetTombstone(key), count, -1);
    }
    const results = finishSteps(steps).topics?.[0]?.partitions ?? [];
    assert.equal(results.length, count);
    assert.ok(
      results.every(
        ({ committedOffset, errorCode }) => committedOffset === 5 && errorCode === ErrorCode.NONE,
      ),
    );
    coordinator.replayTransactionEnd(7, false);
    for (let partition = 0; partition < count; partition++)
      coordinator.replay(offsetCommitRecord({ ...KEY, partition }, offset(5)), count, -1);
  }
});
