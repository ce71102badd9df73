import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../base/errors.ts';
import { LogHarness, readAll } from '../log/log-harness.test.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField, computeBatchCrc } from '../records/batch.ts';
import type { FetchedRecords } from './fetched-records.ts';
import { Follower } from './follower.ts';
import { Partition } from './partition.ts';
import type { PartitionRead, PartitionReadOptions } from './partition-read.ts';
import { ProgressLink } from './progress.ts';
import { TestRules } from './replica-harness.test.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

const LEADER_EPOCH = 1000;
const FETCH = { minOneBatch: true, isolation: 'log-end', currentLeaderEpoch: LEADER_EPOCH } as const;

/** A leader log and a follower log that can be written independently. */
class Pair {
  readonly harness = new LogHarness({
    config: { segmentBytes: 71_000, indexIntervalBytes: 200 },
    disk: { latency: SSD_LATENCY },
  }).open();
  readonly leaderLog: PartitionLog = this.harness.log('leader');
  readonly followerLog: PartitionLog = this.harness.log('follower');
  readonly rules = new TestRules();

  write(to: 'both' | 'leader' | 'follower', leaderEpoch: number, sizeBytes: number): void {
    const batch = this.harness.batchOf(sizeBytes);
    if (to !== 'follower') this.harness.produce(this.leaderLog, Buffer.from(batch), { leaderEpoch });
    if (to !== 'leader') this.harness.produce(this.followerLog, Buffer.from(batch), { leaderEpoch });
  }

  lead(): Partition {
    const partition = new Partition({
      topic: 'leader',
      partition: 0,
      topicId: this.leaderLog.topicId,
      localId: 1,
      minInsyncReplicas: 1,
      host: this.rules,
    });
    partition.attach(this.leaderLog);
    const assignment = { leaderEpoch: LEADER_EPOCH, partitionEpoch: 0, replicas: [1, 2], isr: [1] };
    partition.assign({ leaderId: 1, ...assignment });
    return partition;
  }

  /** Fetches until the follower has caught up, and returns the number of fetches. */
  follow(leader: Partition, maxBytes = 700): number {
    const follower = new Follower(this.followerLog, {
      leaderId: 1,
      leaderEpoch: LEADER_EPOCH,
      beganInSync: false,
    });
    for (let fetches = 1; ; fetches++) {
      assert.ok(fetches < 500, 'the follower catches up');
      const { fetchOffset, lastFetchedEpoch, logStartOffset } = follower.position;
      const found = {} as PartitionRead;
      const said = { replicaId: 2, brokerEpoch: 12, fetchOffset, logStartOffset };
      leader.read(fetchOffset, { ...FETCH, maxBytes, lastFetchedEpoch, follower: said }, found);
      let outcome: ErrorCode | null = null;
      const done = (errorCode: ErrorCode): void => {
        outcome = errorCode;
      };
      if (found.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        const { logStartOffset: startOffset, logEndOffset: endOffset } = this.leaderLog;
        follower.restart({ startOffset, endOffset }, done);
      } else {
        assert.equal(errorName(found.errorCode), 'NONE');
        const records = Buffer.alloc(found.lengthBytes);
        found.range?.read(records, 0, 0, records.length);
        found.range?.release();
        const isEnd = records.length === 0 && found.divergingEpoch === null;
        follower.take({ ...found, records }, 0, done);
        if (isEnd) return fetches;
      }
      assert.ok(this.harness.clock.runUntilTrue(() => outcome !== null));
      assert.equal(errorName(outcome ?? ErrorCode.NONE), 'NONE');
      this.followerLog.checkInvariants();
    }
  }
}

/** Returns each record together with its epoch from the leader epoch cache. */
function contentOf(log: PartitionLog): unknown[] {
  return readAll(log).map((record, i) => [record, log.epochOfOffset(log.logStartOffset + i)]);
}

test("a follower converges on the leader's log from any divergent history", () => {
  const sizes = fc.constantFrom(80, 690, 700, 710, 30_000, 70_000);
  const writes = fc.array(fc.tuple(fc.nat(2), sizes), { maxLength: 6 });
  fc.assert(
    fc.property(writes, writes, writes, fc.boolean(), (shared, ofLeader, ofFollower, ledLast) => {
      const pair = new Pair();
      let epoch = 1;
      for (const [step, size] of shared) pair.write('both', (epoch += step), size);
      let own = epoch;
      for (const [step, size] of ofLeader) pair.write('leader', (own += step), size);
      own = epoch;
      // Use distinct epochs, because each epoch has only one leader.
      for (const [step, size] of ofFollower) pair.write('follower', (own += step + 20), size);
      // The follower was the last leader but wrote no records.
      if (ledLast) pair.followerLog.assignEpoch(own + 20, pair.followerLog.logEndOffset);
      pair.follow(pair.lead());
      assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
      assert.equal(pair.followerLog.logEndOffset, pair.leaderLog.logEndOffset);
    }),
    { numRuns: 60 },
  );
});

test("an empty follower adopts the leader's epoch start offsets instead of its own", () => {
  const pair = new Pair();
  for (const epoch of [0, 0, 1, 2]) pair.write('leader', epoch, 700);
  pair.followerLog.assignEpoch(1, 0);
  pair.follow(pair.lead());
  assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
});

test('a follower does not truncate matching records above its high watermark', () => {
  const pair = new Pair();
  for (let i = 0; i < 20; i++) pair.write('both', 1, 300);
  assert.equal(pair.followerLog.highWatermark, 0);
  let shortest = 20;
  pair.followerLog.onAppended(() => {
    shortest = Math.min(shortest, pair.followerLog.logEndOffset);
  });
  assert.equal(pair.follow(pair.lead()), 1);
  assert.equal(shortest, 20);
  assert.equal(pair.followerLog.highWatermark, 20);
});

test("an empty follower starts at the leader's log start offset, even inside a batch", () => {
  const pair = new Pair();
  for (let i = 0; i < 4; i++)
    pair.harness.produce(pair.leaderLog, pair.harness.batch(10), { leaderEpoch: 3 });
  pair.leaderLog.highWatermark = 40;
  pair.leaderLog.advanceLogStart(15);
  pair.follow(pair.lead());
  assert.deepEqual([pair.followerLog.logStartOffset, pair.followerLog.logEndOffset], [15, 40]);
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

test("ending a follower waits for its in-flight append and ignores the response's high watermark", () => {
  const pair = new Pair();
  const follower = new Follower(pair.followerLog, {
    leaderId: 1,
    leaderEpoch: LEADER_EPOCH,
    beganInSync: false,
  });
  const records = pair.harness.batchOf(5_000);
  const fetched = { highWatermark: 1, logStartOffset: 0, divergingEpoch: null, records };
  const order: string[] = [];
  follower.take(fetched, 0, () => order.push('appended'));
  follower.end(() => order.push('ended'));
  assert.equal(follower.ended, true);
  assert.deepEqual(order, []);
  assert.ok(pair.harness.clock.runUntilTrue(() => order.length === 2));
  assert.deepEqual(order, ['appended', 'ended']);
  assert.equal(pair.followerLog.highWatermark, 0, "the old leader's high watermark is ignored");
});

test('a leader rejects fetches from unknown replicas, with wrong broker or leader epochs, or beyond its log end', () => {
  const pair = new Pair();
  pair.write('both', 1, 300);
  const leader = pair.lead();
  const found = {} as PartitionRead;
  const fetch = (said: { replicaId?: number; brokerEpoch?: number; fetchOffset?: number }, epoch: number) => {
    const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset: 1, logStartOffset: 0, ...said };
    const options = { ...FETCH, maxBytes: 1, lastFetchedEpoch: -1, follower, currentLeaderEpoch: epoch };
    leader.read(follower.fetchOffset, options, found);
    found.range?.release();
    return errorName(found.errorCode);
  };
  assert.equal(fetch({ replicaId: 3 }, LEADER_EPOCH), 'UNKNOWN_LEADER_EPOCH');
  assert.equal(fetch({ replicaId: 3 }, -1), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(fetch({ brokerEpoch: 11 }, LEADER_EPOCH), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(fetch({}, LEADER_EPOCH - 1), 'FENCED_LEADER_EPOCH');
  assert.equal(fetch({}, LEADER_EPOCH + 1), 'UNKNOWN_LEADER_EPOCH');
  assert.equal(fetch({ fetchOffset: 2 }, LEADER_EPOCH), 'OFFSET_OUT_OF_RANGE');
  assert.equal(pair.rules.proposals.length, 0);
  assert.equal(fetch({}, LEADER_EPOCH), 'NONE');
  assert.deepEqual(
    pair.rules.proposals.map(({ isr }) => isr.map(({ brokerId }) => brokerId)),
    [[1, 2]],
  );
});

test('a follower with a full disk stays online and resumes once there is space', () => {
  expectErrors('log.append_failed');
  const pair = new Pair();
  for (let i = 0; i < 5; i++) pair.write('leader', 1, 30_000);
  const { disk } = pair.harness;
  const leader = pair.lead();
  disk.capacityBytes = 0;
  assert.throws(() => pair.follow(leader), /KAFKA_STORAGE_ERROR/);
  pair.followerLog.checkInvariants();
  assert.deepEqual([pair.followerLog.logEndOffset, pair.followerLog.offline], [0, false]);
  disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  pair.follow(leader);
  assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
});

test('a follower serves consumers up to its own high watermark and wakes them when it advances', () => {
  const pair = new Pair();
  const partition = new Partition({
    topic: 'follower',
    partition: 0,
    topicId: pair.followerLog.topicId,
    localId: 2,
    minInsyncReplicas: 1,
    host: pair.rules,
  });
  partition.attach(pair.followerLog);
  partition.assign({ leaderId: 1, leaderEpoch: 7, partitionEpoch: 0, replicas: [1, 2], isr: [1, 2] });
  const [follower] = pair.rules.followers;
  assert.ok(follower !== undefined);
  let woken = 0;
  partition.watch(new ProgressLink({ onProgress: () => woken++ }, 0));
  const take = (fetched: Partial<FetchedRecords>): void => {
    const before = woken;
    let isDone = false;
    const nothing = { highWatermark: 0, logStartOffset: 0, divergingEpoch: null, records: Buffer.alloc(0) };
    follower.take({ ...nothing, ...fetched }, 0, () => {
      isDone = true;
    });
    assert.ok(pair.harness.clock.runUntilTrue(() => isDone));
    assert.ok(woken > before, 'watchers are notified');
  };
  const read = (fetchOffset: number, fields: Partial<PartitionReadOptions> = {}): string | number => {
    const found = {} as PartitionRead;
    const options = { ...FETCH, currentLeaderEpoch: -1, lastFetchedEpoch: -1, maxBytes: 1_000_000 };
    partition.read(
      fetchOffset,
      { ...options, isolation: 'high-watermark', anyReplica: true, ...fields },
      found,
    );
    found.range?.release();
    return found.errorCode === ErrorCode.NONE ? found.lengthBytes : errorName(found.errorCode);
  };

  const batches = [300, 70_000, 900_000].map((size, i) => {
    const batch = pair.harness.batchOf(size);
    batch.writeBigInt64BE(BigInt(i));
    return batch;
  });
  take({ records: Buffer.concat(batches), highWatermark: 1 });
  assert.equal(read(0), batches[0]?.length);
  assert.equal(read(1), 0, 'uncommitted records are not visible');
  assert.equal(read(4), 'OFFSET_NOT_AVAILABLE');
  assert.equal(read(0, { anyReplica: false }), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(read(0, { currentLeaderEpoch: 6 }), 'FENCED_LEADER_EPOCH');
  assert.equal(read(0, { currentLeaderEpoch: 8 }), 'UNKNOWN_LEADER_EPOCH');
  take({ highWatermark: 2 });
  assert.equal(read(1), batches[1]?.length);
  take({ highWatermark: 2, logStartOffset: 1 });
  assert.equal(read(0), 'OFFSET_OUT_OF_RANGE');
  take({ divergingEpoch: { epoch: 0, endOffset: 2 } });
  assert.equal(read(2), 0);
  assert.equal(read(3), 'OFFSET_NOT_AVAILABLE');
});

test('an empty batch at the end of a segment is replicated, and skipped for consumers', () => {
  const pair = new Pair();
  const { harness, leaderLog, followerLog } = pair;
  pair.write('leader', 0, 70_000);
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
  const header = harness.batch(1, { ...producer, baseOffset: 1 }).subarray(0, BATCH_HEADER_BYTES);
  header.writeInt32BE(BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
  header.writeInt32BE(0, BatchField.recordCount);
  header.writeUInt32BE(computeBatchCrc(harness.compute, header, 0, header.length), BatchField.crc);
  harness.produce(leaderLog, header, { origin: 'replica' });
  pair.write('leader', 0, 30_000);
  const leader = pair.lead();
  pair.follow(leader);
  assert.equal(followerLog.sizeBytes, leaderLog.sizeBytes);
  const next = harness.append(followerLog, harness.batch(1, producer), { leaderEpoch: LEADER_EPOCH });
  assert.deepEqual([next.duplicate, next.baseOffset], [true, 1]);
  const found = {} as PartitionRead;
  leader.read(1, { ...FETCH, isolation: 'high-watermark', maxBytes: 700, lastFetchedEpoch: -1 }, found);
  assert.equal(found.lengthBytes, 30_000);
  found.range?.release();
});

test('an offset reset that changes nothing returns an error, so that the fetcher backs off', () => {
  const log = new LogHarness().open().log();
  const results: string[] = [];
  const follower = new Follower(log, { leaderId: 1, leaderEpoch: 0, beganInSync: true });
  follower.restart({ startOffset: 0, endOffset: 5 }, (errorCode) => results.push(errorName(errorCode)));
  assert.deepEqual(results, ['OFFSET_OUT_OF_RANGE']);
});
