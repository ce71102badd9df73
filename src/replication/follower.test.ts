import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../base/errors.ts';
import { LogHarness, readAll, readBatches } from '../log/testing/log-harness.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField, computeBatchCrc } from '../records/batch.ts';
import type { FetchedRecords } from './fetched-records.ts';
import { Follower } from './follower.ts';
import { Partition } from './partition.ts';
import type { PartitionRead, PartitionReadOptions } from './partition-read.ts';
import { ProgressLink } from './progress-watcher.ts';
import { contentOf, FETCH_OPTIONS, LEADER_EPOCH, ReplicaPair } from './testing/replica-pair.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

test("a follower converges on the leader's log from any divergent history", async () => {
  const sizes = fc.constantFrom(80, 690, 700, 710, 30_000, 70_000);
  const writes = fc.array(fc.tuple(fc.nat(2), sizes), { maxLength: 6 });
  await fc.assert(
    fc.property(
      writes,
      writes,
      writes,
      fc.boolean(),
      (shared, leaderWrites, followerWrites, wasLastLeader) => {
        const pair = new ReplicaPair();
        let epoch = 1;
        for (const [epochIncrement, size] of shared) pair.write('both', (epoch += epochIncrement), size);
        let nextEpoch = epoch;
        for (const [epochIncrement, size] of leaderWrites)
          pair.write('leader', (nextEpoch += epochIncrement), size);
        nextEpoch = epoch;
        // Use distinct epochs, because each epoch has only one leader.
        for (const [epochIncrement, size] of followerWrites)
          pair.write('follower', (nextEpoch += epochIncrement + 20), size);
        // The follower was the last leader but wrote no records.
        if (wasLastLeader) pair.followerLog.assignEpoch(nextEpoch + 20, pair.followerLog.logEndOffset);
        pair.catchUp(pair.becomeLeader());
        assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
        assert.equal(pair.followerLog.logEndOffset, pair.leaderLog.logEndOffset);
      },
    ),
    { numRuns: 60 },
  );
});

test('a repair truncates a diverged log first only if a diverged batch is corrupt', async () => {
  const writes = fc.array(fc.tuple(fc.constantFrom('leader', 'follower'), fc.nat(3)), { maxLength: 8 });
  await fc.assert(
    fc.property(writes, fc.nat(), (history, choice) => {
      const pair = new ReplicaPair();
      for (const epoch of [1, 1, 2]) pair.write('both', epoch, 300);
      // The first leader continues the shared epoch, and a later one may write nothing.
      for (const [i, [to, batches]] of history.entries()) {
        const log = to === 'leader' ? pair.leaderLog : pair.followerLog;
        if (i > 0) log.assignEpoch(2 + i, log.logEndOffset);
        for (let j = 0; j < batches; j++) pair.write(to, 2 + i, 300);
      }
      const { logEndOffset } = pair.followerLog;
      const corruptOffset = choice % logEndOffset;
      assert.equal(pair.startRepair(corruptOffset).log.logEndOffset, corruptOffset < 3 ? logEndOffset : 3);
    }),
    { numRuns: 60 },
  );
});

test('a last batch with a corrupt epoch does not hide a divergence from a repair', () => {
  const pair = new ReplicaPair();
  pair.write('both', 1, 300);
  pair.write('leader', 2, 300);
  for (const epoch of [1, LEADER_EPOCH + 1]) pair.write('follower', epoch, 300);
  assert.equal(pair.startRepair(1).log.logEndOffset, 1);
});

test("a repair adopts the leader's offsets up to the divergence, since a fetch session sends them once", () => {
  const pair = new ReplicaPair();
  for (let i = 0; i < 3; i++) pair.write('both', 1, 300);
  pair.write('leader', 2, 300);
  pair.write('follower', 1, 300);
  const leader = pair.becomeLeader();
  const follower = pair.startRepair(1);
  const options = { maxBytes: 1000, upperBoundOffset: 4, minOneBatch: true };
  const records = Buffer.concat(readBatches(pair.leaderLog, 1, options));
  let outcome: ErrorCode | null = null;
  const response = { records, highWatermark: 4, logStartOffset: 1, divergingEpoch: null };
  follower.processResponse(response, 0, (errorCode) => (outcome = errorCode));
  assert.ok(pair.harness.clock.runUntilTrue(() => outcome !== null));
  assert.deepEqual([follower.needsTailCheck, follower.log.highWatermark], [true, 0]);
  pair.checkTail(leader, follower);
  const { highWatermark, logStartOffset } = follower.log;
  assert.deepEqual(
    [outcome, follower.isRepairing, highWatermark, logStartOffset],
    [ErrorCode.NONE, false, 3, 1],
  );
});

test("an empty follower adopts the leader's epoch start offsets instead of its own", () => {
  const pair = new ReplicaPair();
  for (const epoch of [0, 0, 1, 2]) pair.write('leader', epoch, 700);
  pair.followerLog.assignEpoch(1, 0);
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
});

test("a follower drops a diverging transaction that ends at the leader's log start offset", () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  pair.write('both', 0, 700);
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true };
  const batch = harness.batch([{ key: null, value: null, timestampMs: 1 }], producer);
  harness.produce(followerLog, batch, { leaderEpoch: 0, origin: 'coordinator' });
  for (let i = 0; i < 3; i++) pair.write('leader', 1, 700);
  // An unclean election can discard committed records.
  followerLog.highWatermark = followerLog.logEndOffset;
  leaderLog.advanceLogStart(followerLog.logEndOffset);
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual(contentOf(followerLog), contentOf(leaderLog));
  assert.equal(followerLog.lastStableOffset, leaderLog.logEndOffset);
});

test("a follower forgets a diverging idempotent batch that ends at the leader's log start offset", () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  pair.write('both', 0, 700);
  const batch = harness.batch(1, { producerId: 7, producerEpoch: 0, baseSequence: 0 });
  harness.produce(followerLog, batch, { leaderEpoch: 0 });
  for (let i = 0; i < 3; i++) pair.write('leader', 1, 700);
  leaderLog.advanceLogStart(followerLog.logEndOffset);
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual([...followerLog.producers()], []);
});

test('a follower does not truncate matching records above its high watermark', () => {
  const pair = new ReplicaPair();
  for (let i = 0; i < 20; i++) pair.write('both', 1, 300);
  assert.equal(pair.followerLog.highWatermark, 0);
  let minLogEndOffset = 20;
  pair.followerLog.setListener({
    onAppended: () => {
      minLogEndOffset = Math.min(minLogEndOffset, pair.followerLog.logEndOffset);
    },
  });
  assert.equal(pair.catchUp(pair.becomeLeader()), 1);
  assert.equal(minLogEndOffset, 20);
  assert.equal(pair.followerLog.highWatermark, 20);
});

test("an empty follower starts at the leader's log start offset, even inside a batch", () => {
  const pair = new ReplicaPair();
  for (let i = 0; i < 4; i++)
    pair.harness.produce(pair.leaderLog, pair.harness.batch(10), { leaderEpoch: 3 });
  pair.leaderLog.highWatermark = 40;
  pair.leaderLog.advanceLogStart(15);
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual([pair.followerLog.logStartOffset, pair.followerLog.logEndOffset], [15, 40]);
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

test('a follower checkpoints its log start offset again after restarting inside a batch', () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  harness.produce(leaderLog, harness.batch(10), { leaderEpoch: 3 });
  leaderLog.highWatermark = 10;
  leaderLog.advanceLogStart(5);
  followerLog.truncateFullyAndStartAt(5, assert.ifError);
  followerLog.saveLogStart(assert.ifError);
  harness.clock.runFor(1000);
  pair.catchUp(pair.becomeLeader());
  harness.crash('process');
  assert.equal(harness.open().log('follower').logStartOffset, 5);
});

test("ending a follower waits for its in-flight append and ignores the response's high watermark", () => {
  const pair = new ReplicaPair();
  const follower = new Follower(pair.followerLog, {
    leaderId: 1,
    leaderEpoch: LEADER_EPOCH,
    beganInSync: false,
  });
  const records = pair.harness.batchOf(5_000);
  const fetched = { highWatermark: 1, logStartOffset: 0, divergingEpoch: null, records };
  const order: string[] = [];
  follower.processResponse(fetched, 0, () => order.push('appended'));
  follower.end(() => order.push('ended'));
  assert.equal(follower.ended, true);
  assert.deepEqual(order, []);
  assert.ok(pair.harness.clock.runUntilTrue(() => order.length === 2));
  assert.deepEqual(order, ['appended', 'ended']);
  assert.equal(pair.followerLog.highWatermark, 0, "the old leader's high watermark is ignored");
});

test('a leader rejects fetches from unknown replicas, with wrong broker or leader epochs, or beyond its log end', () => {
  const pair = new ReplicaPair();
  pair.write('both', 1, 300);
  const leader = pair.becomeLeader();
  const result = {} as PartitionRead;
  const fetchErrorName = (
    replicaState: { replicaId?: number; brokerEpoch?: number; fetchOffset?: number },
    epoch: number,
  ) => {
    const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset: 1, logStartOffset: 0, ...replicaState };
    const options = {
      ...FETCH_OPTIONS,
      maxBytes: 1,
      lastFetchedEpoch: -1,
      follower,
      currentLeaderEpoch: epoch,
    };
    leader.read(follower.fetchOffset, options, result);
    result.range?.release();
    return errorName(result.errorCode);
  };
  assert.equal(fetchErrorName({ replicaId: 3 }, LEADER_EPOCH), 'UNKNOWN_LEADER_EPOCH');
  assert.equal(fetchErrorName({ replicaId: 3 }, -1), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(fetchErrorName({ brokerEpoch: 11 }, LEADER_EPOCH), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(fetchErrorName({}, LEADER_EPOCH - 1), 'FENCED_LEADER_EPOCH');
  assert.equal(fetchErrorName({}, LEADER_EPOCH + 1), 'UNKNOWN_LEADER_EPOCH');
  assert.equal(fetchErrorName({ fetchOffset: 2 }, LEADER_EPOCH), 'OFFSET_OUT_OF_RANGE');
  assert.equal(pair.host.proposals.length, 0);
  assert.equal(fetchErrorName({}, LEADER_EPOCH), 'NONE');
  assert.deepEqual(
    pair.host.proposals.map(({ isr }) => isr.map(({ brokerId }) => brokerId)),
    [[1, 2]],
  );
});

test('a follower with a full disk stays online and resumes once there is space', () => {
  expectErrors('log.append_failed');
  const pair = new ReplicaPair();
  for (let i = 0; i < 5; i++) pair.write('leader', 1, 30_000);
  const { disk } = pair.harness;
  const leader = pair.becomeLeader();
  disk.capacityBytes = 0;
  assert.throws(() => pair.catchUp(leader), /KAFKA_STORAGE_ERROR/);
  pair.followerLog.checkInvariants();
  assert.deepEqual([pair.followerLog.logEndOffset, pair.followerLog.offline], [0, false]);
  disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  pair.catchUp(leader);
  assert.deepEqual(contentOf(pair.followerLog), contentOf(pair.leaderLog));
});

test('a follower serves consumers up to its own high watermark and wakes them when it advances', () => {
  const pair = new ReplicaPair();
  const partition = new Partition({
    topic: 'follower',
    partition: 0,
    topicId: pair.followerLog.topicId,
    localId: 2,
    minInsyncReplicas: 1,
    host: pair.host,
  });
  partition.attach(pair.followerLog);
  partition.assign({ leaderId: 1, leaderEpoch: 7, partitionEpoch: 0, replicas: [1, 2], isr: [1, 2] });
  const [follower] = pair.host.followers;
  assert.ok(follower !== undefined);
  let notifications = 0;
  partition.watch(new ProgressLink({ onProgress: () => notifications++ }, 0));
  const respond = (fetched: Partial<FetchedRecords>): void => {
    const before = notifications;
    let isDone = false;
    const emptyResponse = {
      highWatermark: 0,
      logStartOffset: 0,
      divergingEpoch: null,
      records: Buffer.alloc(0),
    };
    follower.processResponse({ ...emptyResponse, ...fetched }, 0, () => {
      isDone = true;
    });
    assert.ok(pair.harness.clock.runUntilTrue(() => isDone));
    assert.ok(notifications > before, 'watchers are notified');
  };
  const read = (fetchOffset: number, fields: Partial<PartitionReadOptions> = {}): string | number => {
    const result = {} as PartitionRead;
    const options = { ...FETCH_OPTIONS, currentLeaderEpoch: -1, lastFetchedEpoch: -1, maxBytes: 1_000_000 };
    partition.read(
      fetchOffset,
      { ...options, isolation: 'high-watermark', anyReplica: true, ...fields },
      result,
    );
    result.range?.release();
    return result.errorCode === ErrorCode.NONE ? result.lengthBytes : errorName(result.errorCode);
  };

  const batches = [300, 70_000, 900_000].map((size, i) => {
    const batch = pair.harness.batchOf(size);
    batch.writeBigInt64BE(BigInt(i));
    return batch;
  });
  respond({ records: Buffer.concat(batches), highWatermark: 1 });
  assert.equal(read(0), batches[0]?.length);
  assert.equal(read(1), 0, 'uncommitted records are not visible');
  assert.equal(read(4), 'OFFSET_NOT_AVAILABLE');
  assert.equal(read(0, { anyReplica: false }), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(read(0, { currentLeaderEpoch: 6 }), 'FENCED_LEADER_EPOCH');
  assert.equal(read(0, { currentLeaderEpoch: 8 }), 'UNKNOWN_LEADER_EPOCH');
  respond({ highWatermark: 2 });
  assert.equal(read(1), batches[1]?.length);
  respond({ highWatermark: 2, logStartOffset: 1 });
  assert.equal(read(0), 'OFFSET_OUT_OF_RANGE');
  respond({ divergingEpoch: { epoch: 0, endOffset: 2 } });
  assert.equal(read(2), 0);
  assert.equal(read(3), 'OFFSET_NOT_AVAILABLE');
});

test('an empty batch at the end of a segment is replicated, and skipped for consumers', () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  pair.write('leader', 0, 70_000);
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
  const header = harness.batch(1, { ...producer, baseOffset: 1 }).subarray(0, BATCH_HEADER_BYTES);
  header.writeInt32BE(BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
  header.writeInt32BE(0, BatchField.recordCount);
  header.writeUInt32BE(computeBatchCrc(harness.compute, header, 0, header.length), BatchField.crc);
  harness.produce(leaderLog, header, { origin: 'replica' });
  pair.write('leader', 0, 30_000);
  const leader = pair.becomeLeader();
  pair.catchUp(leader);
  assert.equal(followerLog.sizeBytes, leaderLog.sizeBytes);
  const next = harness.append(followerLog, harness.batch(1, producer), { leaderEpoch: LEADER_EPOCH });
  assert.deepEqual([next.duplicate, next.baseOffset], [true, 1]);
  const result = {} as PartitionRead;
  leader.read(
    1,
    {
      ...FETCH_OPTIONS,
      isolation: 'high-watermark',
      skipsEmptyBatches: true,
      maxBytes: 700,
      lastFetchedEpoch: -1,
    },
    result,
  );
  assert.equal(result.lengthBytes, 30_000);
  result.range?.release();
});

test('an out-of-range response that requires no truncation returns an error, so that the fetcher backs off', () => {
  const log = new LogHarness().open().log();
  const results: string[] = [];
  const follower = new Follower(log, { leaderId: 1, leaderEpoch: 0, beganInSync: true });
  follower.handleOffsetOutOfRange({ startOffset: 0, startEpoch: -1, endOffset: 5 }, (errorCode) =>
    results.push(errorName(errorCode)),
  );
  assert.deepEqual(results, ['OFFSET_OUT_OF_RANGE']);
});

test('the end of an epoch waits for neither a running nor a queued segment copy', () => {
  for (const index of [0, 1]) {
    const latency = { ...SSD_LATENCY, appendMs: [200, 200], inlineAppends: 0 } as const;
    const harness = new LogHarness({ disk: { latency } }).open();
    const logs = [harness.log('t', 0), harness.log('t', 1)];
    for (const log of logs) {
      for (let i = 0; i < 10; i++) harness.produce(log, harness.batchOf(500_000));
      log.highWatermark = 10;
      readAll(log);
    }
    const divergingEpoch = { epoch: 0, endOffset: 9 };
    const fetched = { highWatermark: 9, logStartOffset: 0, divergingEpoch, records: Buffer.alloc(0) };
    const followers = logs.map((log) => {
      const follower = new Follower(log, { leaderId: 1, leaderEpoch: 1, beganInSync: false });
      follower.processResponse(fetched, 0, () => {});
      harness.clock.runFor(50);
      return follower;
    });
    const endOffsets = () => logs.map((log) => log.logEndOffset);
    let hasEnded = false;
    followers[index]?.end(() => (hasEnded = true));
    harness.clock.runUntilTrue(() => hasEnded);
    assert.deepEqual(endOffsets(), [10, 10]);

    for (const log of logs) harness.waitUntilIdle(log);
    assert.deepEqual(endOffsets(), [9, 9].with(index, 10));
    assert.ok(logs.every((log) => !harness.disk.exists(`${log.segments[0]?.file.path}.tmp`)));
    for (const log of logs) log.truncateTo(8, assert.ifError);
    harness.clock.runFor(10_000);
    assert.deepEqual(endOffsets(), [8, 8]);
  }
});

test('a follower that may replace another replica does not fetch until a flush has succeeded', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  const replica = { mayReplaceReplicas: true, notifyWatchers: (): void => undefined };
  const follower = new Follower(log, { leaderId: 1, leaderEpoch: 1, beganInSync: false }, replica);
  harness.disk.faults.add({ operation: 'flushDirectory', code: 'EMFILE', times: 1 });
  for (const expected of [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NONE]) {
    assert.equal(follower.isReady, false);
    let outcome: ErrorCode | null = null;
    follower.prepare((errorCode) => (outcome = errorCode));
    harness.clock.runUntilTrue(() => outcome !== null);
    assert.equal(outcome, expected);
  }
  assert.equal(follower.isReady, true);
});

test('a repair does not start until a due flush has succeeded', () => {
  const harness = new LogHarness({ config: { flushMessages: 1 } }).open();
  const log = harness.log();
  const matches = (path: string) => path.includes('leader-epoch');
  harness.disk.faults.add({ operation: 'open', code: 'ENOSPC', matches });
  harness.produce(log, harness.batch(1));
  const follower = new Follower(log, { leaderId: 1, leaderEpoch: 1, beganInSync: false });
  follower.setRepairTask({
    verifiedOffset: 0,
    isComplete: false,
    mayLackRecords: false,
    replacedBatches: 0,
    unrecoverableRanges: new Map(),
    onComplete: () => undefined,
  });
  for (let attempt = 0; attempt < 2; attempt++) {
    let outcome: ErrorCode | null = null;
    follower.prepare((errorCode) => (outcome = errorCode));
    harness.clock.runUntilTrue(() => outcome !== null);
    assert.deepEqual([outcome, follower.isReady], [ErrorCode.KAFKA_STORAGE_ERROR, false]);
  }
});
