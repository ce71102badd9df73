// A leader whose epochs start late accepts a diverged log, so a returning follower compares its records.
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { VirtualCompute } from '../../sim/virtual/compute.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { variants } from '../../test/harness/rounds.ts';
import { ErrorCode, errorName } from '../base/errors.ts';
import type { Compute } from '../io/compute.ts';
import { compressSync } from '../io/node/compression.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../log/cleaner/log-cleaner.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { LogHarness, readAll } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch, BATCH_HEADER_BYTES, BatchField } from '../records/batch.ts';
import { replaceBlock } from '../records/builder.ts';
import { legacyMessage } from '../records/testing/legacy-message.ts';
import { append, corruptLastByte, LARGE_BATCH } from './testing/replica-batches.ts';
import { createHarness, LEADER_EPOCH, ReplicaPair } from './testing/replica-pair.ts';

const FETCH_SIZES = [1, 700, 1 << 20];

const producer = (producerId: number) => ({ producerId, producerEpoch: 0, baseSequence: 0 });

for (const [difference, ours, theirs, overrides] of [
  ['another value', ['a=1', 'b=1'], ['a=1', 'b=2'], {}],
  ['another key', ['a=1', 'b=1'], ['a=1', 'c=1'], {}],
  ['a tombstone', ['a=1', 'b=1'], ['a=1', 'b='], {}],
  ['another timestamp', ['a=1@1'], ['a=1@2'], {}],
  ['another header', ['a=1@1#x'], ['a=1@1#y'], {}],
  ['a longer batch', ['a=1'], ['a=1', 'b=1'], {}],
  ['a shorter batch', ['a=1', 'b=1'], ['a=1'], {}],
  ['another producer', ['a=1'], ['a=1'], producer(7)],
] as const)
  test(`a follower truncates where a leader with a late epoch has ${difference}`, () => {
    for (const maxBytes of FETCH_SIZES)
      for (const [isLast, hasLaterEpoch] of [
        [true, false],
        [false, false],
        [false, true],
      ]) {
        const pair = new ReplicaPair();
        for (let offset = 0; offset < 20; offset++) append(pair, 'both', [offset, 1], [`k=${offset}`]);
        pair.followerLog.highWatermark = 3;
        append(pair, 'follower', [20, 1], [...ours]);
        if (hasLaterEpoch) append(pair, 'follower', [20 + ours.length, 3], ['y=1']);
        // Written in a later epoch, but copied with a corrupt header.
        append(pair, 'leader', [20, 1], [...theirs], overrides);
        if (!isLast) append(pair, 'leader', [20 + theirs.length, hasLaterEpoch ? 4 : 2], ['z=1']);
        pair.catchUp(pair.becomeLeader(), maxBytes);
        assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
        assert.equal(pair.followerLog.highWatermark, pair.leaderLog.logEndOffset);
      }
  });

test('a follower compares large batches across segments, from a cold disk', () => {
  for (const batchBytes of [16_000, 1 << 20]) {
    const pair = new ReplicaPair(createHarness({ segmentBytes: 3 << 20, maxMessageBytes: 2 << 20 }));
    for (let sizeBytes = 0; sizeBytes < 4 << 20; sizeBytes += batchBytes) pair.write('both', 1, batchBytes);
    for (const to of ['leader', 'follower'] as const) pair.write(to, 1, batchBytes);
    pair.followerLog.flush(assert.ifError);
    pair.harness.clock.runFor(1000);
    pair.harness.disk.evict();
    pair.catchUp(pair.becomeLeader(), 1 << 20);
    assert.ok(bytesOf(pair, 'followerLog').equals(bytesOf(pair, 'leaderLog')));
  }
});

test('a follower keeps the records that its leader has compacted, and finds a divergence after them', () => {
  for (const maxBytes of FETCH_SIZES)
    for (const hasDiverged of [false, true]) {
      const harness = new LogHarness({ config: { cleanupPolicy: ['compact'], segmentBytes: 1024 } });
      harness.managerOptions = { cleaner: DEFAULT_CLEANER_SETTINGS };
      const pair = new ReplicaPair(harness.open());
      const { leaderLog, followerLog } = pair;
      append(pair, 'both', [0, 1], ['a=1']);
      append(pair, 'both', [1, 1], ['a=2', 'b=1']);
      append(pair, 'both', [3, 1], ['c=']);
      append(pair, 'both', [4, 1], ['a=3'], producer(7));
      append(pair, 'follower', [5, 1], ['a=4', hasDiverged ? 'd=diverged' : 'd=1']);
      append(pair, 'leader', [5, 1], ['a=4', 'd=1']);
      const shared = readAll(followerLog).slice(0, 5);
      append(pair, 'leader', [7, 2], ['a=5']);
      pair.write('leader', 2, 1000);
      const leader = pair.becomeLeader();
      harness.clock.runFor(60_000);
      const compacted = readAll(leaderLog);
      assert.deepEqual(compacted.map(({ offset }) => offset).slice(0, 4), [2, 3, 6, 7]);
      const tail = hasDiverged ? [] : readAll(followerLog, 5, 7).slice(0, 1);
      pair.catchUp(leader, maxBytes);
      assert.deepEqual(readAll(followerLog), [...shared, ...tail, ...compacted.slice(2)]);
    }
});

test('a follower finds a divergence before a gap that covers its last batch', () => {
  for (const maxBytes of FETCH_SIZES) {
    const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
    append(pair, 'both', [0, 1], ['a=1']);
    for (const offset of [1, 2, 3]) append(pair, 'follower', [offset, 1], ['b=diverged']);
    append(pair, 'leader', [2, 1], ['c=1']);
    append(pair, 'leader', [5, 2], ['d=1']);
    pair.catchUp(pair.becomeLeader(), maxBytes);
    assert.deepEqual(readAll(pair.followerLog, 2), readAll(pair.leaderLog, 2));
  }
});

test("a follower finds a divergence if the leader's log starts within a batch", () => {
  for (const baseOffset of [1, 2]) {
    const pair = new ReplicaPair();
    append(pair, 'both', [0, 1], ['a=1']);
    if (baseOffset === 2) append(pair, 'follower', [1, 1], ['b=diverged']);
    append(
      pair,
      'follower',
      [baseOffset, 1],
      ['b=diverged', 'c=diverged', 'd=diverged'].slice(baseOffset - 1),
    );
    append(pair, 'leader', [1, 1], ['b=1', 'c=1', 'd=1']);
    const leader = pair.becomeLeader();
    pair.leaderLog.advanceLogStart(2);
    pair.catchUp(leader);
    assert.deepEqual(readAll(pair.followerLog, 2), readAll(pair.leaderLog));
  }
});

test('a follower that repairs its log finds a divergence before the records of the preceding epoch', () => {
  const pair = new ReplicaPair();
  pair.write('both', 1, 300);
  for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
  pair.write('follower', LEADER_EPOCH - 1, 300);
  pair.catchUp(pair.becomeLeader(), 300, pair.startRepair(0));
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

test('a follower repeats a check that ends at a corrupt magic byte or a throttle', () => {
  for (const isThrottled of [false, true]) {
    const pair = new ReplicaPair();
    for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
    const records = bytesOf(pair, 'leaderLog').subarray(0, isThrottled ? 0 : undefined);
    records[BatchField.magic] = 0;
    const batches = { errorCode: ErrorCode.NONE, records, logStartOffset: 0, highWatermark: 0 };
    const follower = pair.becomeFollower();
    const results: string[] = [];
    follower.checkTail(
      { epoch: 1, endOffset: 1 },
      (_offset, _maxBytes, done) => done(batches),
      (errorCode) => results.push(errorName(errorCode)),
    );
    pair.harness.clock.runFor(100);
    assert.deepEqual([results, follower.needsTailCheck], [['REPLICA_NOT_AVAILABLE'], true]);
  }
});

for (const shape of ['a legacy last entry', 'a legacy entry', 'an uncommitted gap'])
  test(`a follower does not repeat a check that ends at ${shape}`, () => {
    const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
    const { harness, leaderLog, followerLog } = pair;
    append(pair, 'both', [0, 1], ['a=1']);
    if (shape !== 'an uncommitted gap')
      for (const log of [leaderLog, followerLog])
        harness.produce(log, legacyMessage(1, 1), { origin: 'replica', leaderEpoch: -1 });
    if (shape !== 'a legacy last entry') append(pair, 'follower', [followerLog.logEndOffset, 1], ['b=1']);
    append(pair, 'leader', [followerLog.logEndOffset, 2], ['b=2']);
    const follower = pair.becomeFollower();
    pair.checkTail(pair.becomeLeader(2), follower, 1);
    assert.equal(follower.needsTailCheck, false);
  });

test('a follower stays online if a batch is too large to compare', () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  for (const log of [leaderLog, followerLog]) appendCompressed(harness, log);
  const compute: Compute = harness.compute;
  compute.decompress = (codec, buffer, start, end, _budget, done) =>
    new VirtualCompute(harness.clock).decompress(codec, buffer, start, end, 10, done);
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual([followerLog.offline, followerLog.logEndOffset], [false, 1]);
});

test("a follower keeps a batch whose bounds Kafka's cleaner has changed", (t) => {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  append(pair, 'follower', [0, 1], ['a=1', 'b=1']);
  append(pair, 'leader', [0, 1], ['a=1']);
  append(pair, 'follower', [2, 1], ['b=2']);
  append(pair, 'leader', [3, 2], ['b=3']);
  const truncateTo = t.mock.method(pair.followerLog, 'truncateTo');
  pair.catchUp(pair.becomeLeader());
  assert.equal(truncateTo.mock.callCount(), 0);
});

test('a follower finds a divergence in a compressed batch', () => {
  const pair = new ReplicaPair();
  const { harness, leaderLog, followerLog } = pair;
  for (const log of [leaderLog, followerLog]) appendCompressed(harness, log);
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
});

test("a follower keeps a batch that has moved within a gap of the leader's log", () => {
  const pair = new ReplicaPair(createHarness({ cleanupPolicy: ['compact'] }));
  append(pair, 'both', [0, 1], ['a=1']);
  append(pair, 'follower', [1, 1], ['b=1', 'c=1']);
  append(pair, 'leader', [2, 1], ['b=1', 'c=1']);
  pair.checkTail(pair.becomeLeader(), pair.becomeFollower());
  assert.equal(pair.followerLog.logEndOffset, 3);
});

test('a follower keeps a differing batch that is partly committed', () => {
  const pair = new ReplicaPair();
  append(pair, 'follower', [0, 1], ['a=committed', 'b=1']);
  append(pair, 'leader', [0, 1], ['a=1', 'b=2']);
  for (const to of ['leader', 'follower'] as const) append(pair, to, [2, 1], [`c=${to}`]);
  pair.followerLog.highWatermark = 1;
  pair.checkTail(pair.becomeLeader(), pair.becomeFollower());
  assert.equal(pair.followerLog.logEndOffset, 3);
});

test('a check that the leader cannot serve does not move its high watermark into a batch', () => {
  expectErrors(/log.read_failed/);
  const pair = new ReplicaPair();
  append(pair, 'both', [0, 1], ['a=1']);
  append(pair, 'both', [1, 1], ['b=1', 'c=1', 'd=1']);
  const leader = pair.becomeLeader(2, [1, 2]);
  pair.harness.disk.evict();
  pair.harness.disk.faults.add({ operation: 'read', pathPrefix: pair.leaderLog.path });
  pair.checkTail(leader, pair.becomeFollower());
  assert.equal(leader.highWatermark, 1);
});

/** Each log has another record at offset 1. The follower rebuilds its epochs from a corrupt header there. */
function divergeAndLoseEpochs(harness: LogHarness): ReplicaPair {
  const pair = new ReplicaPair(harness);
  append(pair, 'both', [0, LEADER_EPOCH - 2], ['a=1']);
  for (const to of ['leader', 'follower'] as const) append(pair, to, [1, LEADER_EPOCH - 1], [`b=${to}`]);
  harness.close();
  harness.disk.remove('/data/follower-0/leader-epoch-checkpoint');
  harness.removeEvidence('/data/follower-0');
  return new ReplicaPair(harness.open());
}

test('a follower that rebuilt its epochs repeats a check that a restart has interrupted', () => {
  const harness = createHarness();
  let pair = divergeAndLoseEpochs(harness);
  pair.becomeLeader();
  pair.lookUpEpochs(pair.becomeFollower());
  harness.clock.runFor(1000);
  harness.close();
  pair = new ReplicaPair(harness.open());
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
  harness.clock.runFor(1000);
  assert.equal(pair.followerLog.corruption.hasRebuiltEpochs, false);
});

test('a follower whose flush has failed checks its tail once it succeeds', () => {
  expectErrors(/flush/);
  const harness = createHarness({ flushMessages: 1 });
  const pair = divergeAndLoseEpochs(harness);
  const leader = pair.becomeLeader();
  const pathPrefix = pair.followerLog.path;
  const freeSpace = harness.disk.faults.add({ pathPrefix, operation: 'flushDirectory', code: 'ENOSPC' });
  for (const to of ['leader', 'follower'] as const) append(pair, to, [2, LEADER_EPOCH - 1], [`c=${to}`]);
  const follower = pair.becomeFollower();
  follower.prepare((errorCode) => assert.equal(errorCode, ErrorCode.KAFKA_STORAGE_ERROR));
  assert.ok(harness.clock.runUntilTrue(() => follower.isReady));
  freeSpace();
  pair.catchUp(leader, 700, follower);
  assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
});

for (const config of [{ mirror: 'm' }, { cleanupPolicy: ['compact'] }] as const)
  test(`a follower finds a divergence after an uncommitted gap: ${JSON.stringify(config)}`, () => {
    const pair = new ReplicaPair(createHarness(config));
    for (const offset of [0, 3]) append(pair, 'both', [offset, 1], ['a=1']);
    for (const to of ['leader', 'follower'] as const) append(pair, to, [4, 1], [`b=${to}`]);
    pair.followerLog.highWatermark = 1;
    pair.catchUp(pair.becomeLeader(2));
    assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
  });

test('a follower reports a corrupt batch that stops its check, and awaits the repair', () => {
  const pair = new ReplicaPair();
  const { harness, followerLog } = pair;
  for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
  followerLog.segments[0]?.file.write(BatchField.crc, Buffer.alloc(4));
  const offsets: number[] = [];
  harness.manager?.onCorruption(({ offset }) => offsets.push(offset));
  const follower = pair.becomeFollower();
  pair.checkTail(pair.becomeLeader(), follower);
  assert.deepEqual([offsets, follower.needsTailCheck], [[0], true]);
});

test('a follower finds a divergence before a last batch that it has repaired', () => {
  const pair = new ReplicaPair();
  pair.write('both', 1, 300);
  for (let i = 0; i < 2; i++) for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
  const leader = pair.becomeLeader();
  const follower = pair.startRepair(2);
  pair.catchUp(leader, 700, follower);
  assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
  pair.harness.clock.runFor(1000);
  assert.equal(pair.followerLog.corruption.hasRebuiltEpochs, false);
});

for (const epoch of [LEADER_EPOCH, LEADER_EPOCH + 1])
  test(`a repair below a last batch of the false epoch ${epoch} commits no diverged record`, () => {
    const pair = new ReplicaPair();
    pair.write('both', 1, 300);
    for (let i = 0; i < 2; i++) for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
    pair.write('follower', epoch, 300);
    pair.catchUp(pair.becomeLeader(), 700, pair.startRepair(2));
    assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
  });

test('a repair of stray bytes after the last batch does not admit a diverged follower to the ISR', () => {
  const harness = createHarness({ segmentBytes: 1024 });
  let pair = new ReplicaPair(harness);
  pair.write('both', 1, 300);
  for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
  // Recovery would truncate the bytes in the active segment.
  pair.write('follower', 1, 900);
  pair.followerLog.truncateTo(2, assert.ifError);
  harness.clock.runFor(100);
  const path = pair.followerLog.segments[0]?.file.path ?? assert.fail();
  harness.close();
  const file = harness.disk.open(path, 'read-write');
  file.truncate(700);
  file.close();
  pair = new ReplicaPair(harness.open());
  assert.equal(pair.followerLog.sizeBytes, 700);
  pair.fetch(pair.becomeLeader(), pair.startRepair());
  assert.deepEqual(pair.host.proposals, []);
  assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
});

test("a follower finds a divergence before a corrupt segment that starts within a leader's batch", () => {
  const pair = new ReplicaPair(createHarness({ segmentBytes: 1024 }));
  append(pair, 'both', [0, 1], ['a=1', 'b=1']);
  append(pair, 'leader', [2, 1], ['a=2', 'b=2', 'c=2']);
  append(pair, 'leader', [5, 1], ['a=3']);
  for (const offset of [2, 3]) append(pair, 'follower', [offset, 1], ['a=diverged']);
  append(pair, 'follower', [4, 1], LARGE_BATCH);
  corruptLastByte(pair.followerLog);
  pair.followerLog.highWatermark = 2;
  pair.allowsRejectedBatches = true;
  pair.catchUp(pair.becomeLeader(), 1 << 20, pair.startRepair());
  assert.deepEqual(readAll(pair.followerLog), readAll(pair.leaderLog));
});

test('a follower does not repeat its check for each step that verifies its gaps', (t) => {
  const harness = createHarness({ cleanupPolicy: ['compact'] });
  let pair = new ReplicaPair(harness);
  const write = (to: 'leader' | 'follower'): void => {
    for (let i = 0; i < 20; i++) append(pair, to, [2 * i + 1, 1], [`k=${i}`]);
  };
  write('leader');
  harness.clock.runFor(2000);
  write('follower');
  harness.crash('process');
  pair = new ReplicaPair(harness.open());
  assert.notEqual(pair.followerLog.unverifiedGaps, null);
  const checkTail = t.mock.method(pair, 'checkTail');
  assert.ok(pair.catchUp(pair.becomeLeader(), 1) > 10);
  assert.equal(checkTail.mock.callCount(), 2);
});

test('a follower finds a divergence before a last batch that it repaired before a restart', () => {
  const harness = createHarness();
  let pair = new ReplicaPair(harness);
  pair.write('both', 1, 300);
  for (let i = 0; i < 2; i++) for (const to of ['leader', 'follower'] as const) pair.write(to, 1, 300);
  const leader = pair.becomeLeader();
  const follower = pair.startRepair(2);
  while (follower.isRepairing) pair.fetch(leader, follower);
  harness.close();
  pair = new ReplicaPair(harness.open());
  assert.deepEqual(readAll(pair.followerLog, 2), readAll(pair.leaderLog, 2));
  pair.catchUp(pair.becomeLeader());
  assert.deepEqual(bytesOf(pair, 'followerLog'), bytesOf(pair, 'leaderLog'));
});

for (const [epoch, hasLostEpochs] of [
  [3, false],
  [LEADER_EPOCH + 1, false],
  [LEADER_EPOCH, true],
] as const)
  test(`a follower checks its tail before it fetches a last batch whose epoch is corrupted to ${epoch}`, () => {
    const harness = createHarness();
    let pair = new ReplicaPair(harness);
    pair.write('both', 1, 300);
    for (const to of ['leader', 'follower', 'follower'] as const) pair.write(to, 1, 300);
    const { path } = pair.followerLog;
    if (hasLostEpochs) harness.close();
    else harness.crash('process');
    const file = harness.disk.open(`${path}/${'0'.repeat(20)}.log`, 'read-write');
    file.write(600 + BatchField.partitionLeaderEpoch + 2, Buffer.of(epoch >> 8, epoch & 0xff));
    file.close();
    if (hasLostEpochs) {
      harness.disk.remove(`${path}/leader-epoch-checkpoint`);
      harness.removeEvidence(path);
    }
    pair = new ReplicaPair(harness.open());
    if (hasLostEpochs) assert.equal(pair.followerLog.latestEpoch, epoch);
    else assert.equal(pair.followerLog.unconfirmedOffset, 2);
    const { followerLog, leaderLog, host } = pair;
    // A fetch at offset 2 admits the follower to the ISR, because the leader cannot commit its new record.
    const leader = pair.becomeLeader(2);
    pair.write('leader', LEADER_EPOCH, 300);
    const truncateTo = followerLog.truncateTo.bind(followerLog);
    followerLog.truncateTo = (offset, ...rest) => {
      assert.ok(
        host.proposals.length === 0 || offset >= 2,
        'the follower was admitted with a diverged record',
      );
      truncateTo(offset, ...rest);
    };
    pair.catchUp(leader);
    assert.equal(host.proposals.length, 1);
    assert.deepEqual(readAll(followerLog), readAll(leaderLog));
  });

test('a follower rejoins a leader that keeps failing to read its tail', () => {
  expectErrors(/log.read_failed/);
  const pair = new ReplicaPair();
  pair.write('both', 1, 300);
  const leader = pair.becomeLeader();
  pair.harness.disk.evict();
  pair.harness.disk.faults.add({ operation: 'read', pathPrefix: pair.leaderLog.path });
  pair.catchUp(leader);
  assert.equal(pair.followerLog.highWatermark, 1);
});

for (const policy of ['delete', 'compact'] as const)
  for (const side of ['leaderLog', 'followerLog'] as const)
    test(`a corrupt byte in the ${side} truncates no record that both replicas have: ${policy}`, () => {
      expectErrors(/log.records_missing_in_segment/);
      const { baseOffset, crc, lastOffsetDelta, batchLength, magic, producerId } = BatchField;
      const corruptions = [crc, lastOffsetDelta + 3, batchLength + 3, magic, producerId, 66].map(
        (field): [number, number] => [field, 5],
      );
      for (let offset = 0; offset < 12; offset++) corruptions.push([baseOffset + 7, offset]);
      for (const [index, maxBytes] of [1, 170, 1 << 20].entries())
        for (const isCommitted of [true, false])
          for (const hasDiverged of [true, false])
            for (let batch = 0; batch < 5; batch++)
              for (const [field, value] of variants(corruptions, index + batch)) {
                const pair = new ReplicaPair(createHarness({ cleanupPolicy: [policy] }));
                for (const offset of [0, 2, 4, 6]) append(pair, 'both', [offset, 1], [`k=${offset}`, 'l=1']);
                append(pair, 'leader', [8, 1], ['k=8', 'l=1']);
                // A last batch that differs makes the check compare all of them.
                append(pair, 'follower', [8, 1], [hasDiverged ? 'k=9' : 'k=8', 'l=1']);
                pair.followerLog.highWatermark = 2;
                const leader = pair.becomeLeader(isCommitted ? 1 : 2);
                const { file, sizeBytes } = pair[side].segments[0] ?? assert.fail();
                file.write((batch * sizeBytes) / 5 + field, Buffer.of(value));
                pair.harness.disk.evict();
                const truncateTo = mock.method(pair.followerLog, 'truncateTo');
                pair.checkTail(leader, pair.becomeFollower(), maxBytes);
                const offset = truncateTo.mock.calls[0]?.arguments[0] ?? 10;
                // The tracker would keep every disk alive.
                mock.reset();
                const label = JSON.stringify({
                  batch,
                  field,
                  value,
                  maxBytes,
                  isCommitted,
                  hasDiverged,
                  offset,
                });
                assert.ok(offset >= (hasDiverged ? 8 : 10), label);
              }
    });

function appendCompressed(harness: LogHarness, log: PartitionLog): void {
  const batch = harness.batchOf(300);
  const block = compressSync(1, batch.subarray(BATCH_HEADER_BYTES), null);
  const compressed = replaceBlock(batch, 0, block, 1, harness.compute);
  assignOffsetAndEpoch(compressed, 0, 0, 1);
  harness.produce(log, compressed, { origin: 'replica', leaderEpoch: -1 });
}

function bytesOf(pair: ReplicaPair, side: 'leaderLog' | 'followerLog'): Buffer {
  return Buffer.concat(pair[side].segments.map(({ file }) => pair.harness.disk.readFile(file.path)));
}
