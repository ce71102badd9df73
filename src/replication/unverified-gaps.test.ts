import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { ErrorCode } from '../base/errors.ts';
import { runSteps } from '../base/steps.ts';
import { LogHarness, readAll } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import { Follower } from './follower.ts';
import type { FollowerCallback } from './fetched-records.ts';

const BATCH_BYTES = 100;

/** A follower that copies a compacted log of single-record batches. */
class Copy {
  readonly harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  /** The leader's batches by offset. */
  readonly batches = new Map<number, Buffer>();

  get log() {
    return this.harness.log();
  }

  get offsets(): number[] {
    return readAll(this.log).map(({ offset }) => offset);
  }

  append(...offsets: number[]): this {
    for (const offset of offsets) {
      const batch = this.harness.batchOf(BATCH_BYTES, { key: String(offset) });
      assignOffsetAndEpoch(batch, 0, offset, 0);
      this.batches.set(offset, batch);
      this.harness.produce(this.log, batch, { origin: 'replica' });
    }
    return this;
  }

  awaitFlush(): this {
    this.harness.clock.runFor(1050);
    return this;
  }

  restart(): this {
    this.harness.close();
    this.harness.open();
    return this;
  }

  /** Simulates a power loss that keeps only the first `count` batches. */
  keepBatches(count: number): this {
    this.log.segments[0]?.file.truncate(count * BATCH_BYTES);
    return this;
  }

  /** Corrupts base offsets and makes the batches durable, but not their digest. */
  crash(kind: 'process' | 'power', moves: Record<number, number> = {}): this {
    const { file } = this.log.segments[0] ?? assert.fail();
    for (const [from, to] of Object.entries(moves))
      file.write([...this.batches.keys()].indexOf(Number(from)) * BATCH_BYTES + 7, Buffer.of(to));
    file.flush(assert.ifError);
    this.harness.disk.flushDirectory(this.log.path, assert.ifError);
    this.harness.clock.runFor(50);
    this.harness.crash(kind);
    this.harness.open();
    return this;
  }

  step(action: (follower: Follower, done: FollowerCallback) => void): this {
    let result: ErrorCode | null = null;
    const follower = new Follower(this.log, { leaderId: 1, leaderEpoch: 0, beganInSync: false });
    action(follower, (errorCode) => void (result = errorCode));
    assert.ok(this.harness.clock.runUntilTrue(() => result !== null));
    assert.equal(result, ErrorCode.NONE);
    return this;
  }

  get leaderEndOffset(): number {
    return Math.max(...this.batches.keys()) + 1;
  }

  fetch(maxBytes = 2.5 * BATCH_BYTES, highWatermark = this.leaderEndOffset): this {
    return this.step((follower, done) => {
      const rest = [...this.batches].filter(([offset]) => offset >= follower.fetchOffset);
      const records = Buffer.concat(rest.map(([, batch]) => batch)).subarray(0, maxBytes);
      follower.processResponse({ records, highWatermark, logStartOffset: 0, divergingEpoch: null }, 0, done);
    });
  }

  catchUp(): this {
    // A fetch session sends no response at the leader's log end offset.
    for (let i = 0; (this.log.refetchOffset ?? this.log.logEndOffset) < this.leaderEndOffset; i++) {
      assert.ok(i < this.batches.size + 3);
      this.fetch();
    }
    this.step((follower, done) => follower.processLeaderEndOffset(this.leaderEndOffset, done));
    assert.equal(this.log.highWatermark, this.leaderEndOffset);
    assert.equal(this.log.refetchOffset, null);
    return this;
  }
}

for (const kind of ['process', 'power'] as const) {
  test(`a batch that moves before its digest is flushed is fetched again (${kind})`, () => {
    for (const moves of [{ 8: 5 }, { 8: 4 }, { 8: 11 }, { 16: 13 }, { 16: 15 }, { 8: 9, 12: 14 }])
      for (const isFirstFlushed of [false, true]) {
        const copy = new Copy().append(3);
        if (isFirstFlushed) copy.awaitFlush();
        copy.append(8, 12, 16).crash(kind, moves);
        assert.deepEqual(copy.catchUp().offsets, [3, 8, 12, 16]);
      }
  });

  test(`a batch that moves to the start of the first gap is fetched again (${kind})`, () => {
    for (const later of [[], [9]]) {
      const copy = new Copy().append(0, 1, 8, ...later).crash(kind, { 8: 2 });
      assert.deepEqual(copy.crash(kind).catchUp().offsets, [0, 1, 8, ...later]);
    }
  });

  test(`gaps with a flushed digest need no verification (${kind})`, () => {
    const { log } = new Copy().append(3, 8).awaitFlush().append(9, 10).crash(kind);
    // After a power loss, the last batch may hide a gap.
    assert.equal(log.refetchOffset, kind === 'power' ? 10 : null);
  });
}

test('verification discards no intact batch, even if responses are empty or partial', () => {
  const copy = new Copy().append(3).awaitFlush().append(8, 12, 16, 17).crash('process');
  assert.equal(copy.fetch(0).fetch(70).log.refetchOffset, 4);
  assert.equal(copy.catchUp().log.takeTruncationOffset(), Infinity);
  assert.equal(copy.crash('process').log.refetchOffset, null);
});

test('verification resumes after a restart, and holds back the high watermark', () => {
  const copy = new Copy().append(3, 8, 12, 16).crash('process', { 12: 10 }).fetch();
  copy.log.highWatermark = 17;
  copy.restart();
  assert.deepEqual([copy.log.refetchOffset, copy.log.highWatermark], [4, 4]);
  assert.deepEqual(copy.catchUp().offsets, [3, 8, 12, 16]);
});

test('verification follows a leader that has compacted, truncated or deleted the batches since', () => {
  for (const removed of [[8], [12, 16]]) {
    const copy = new Copy().append(3, 8, 12, 16).crash('process');
    for (const offset of removed) copy.batches.delete(offset);
    assert.deepEqual(copy.catchUp().offsets, [...copy.batches.keys()]);
  }
  const copy = new Copy().append(3, 8, 12, 16).crash('process', { 12: 14 });
  copy.step((follower, done) =>
    follower.handleOffsetOutOfRange({ startOffset: 10, startEpoch: -1, endOffset: 17 }, done),
  );
  assert.deepEqual(copy.catchUp().offsets, [12, 16]);
});

test('unverified batches are kept if the leader is corrupt, or if the replica leads', () => {
  const actions: ((copy: Copy) => unknown)[] = [
    (copy) => copy.log.assignEpoch(1, copy.log.logEndOffset),
    (copy) => copy.step((follower, done) => follower.processCorruptLeader(done)),
    (copy) => copy.batches.get(8)?.fill(0, 70) && copy.catchUp(),
  ];
  for (const action of actions) {
    const copy = new Copy().append(3, 8, 12).crash('process');
    action(copy);
    assert.deepEqual([copy.log.refetchOffset, copy.offsets], [null, [3, 8, 12]]);
  }
});

test('an empty response discards nothing while the high watermark of a new leader lags', () => {
  const copy = new Copy().append(3, 8, 12).crash('process').fetch(0, 0);
  copy.step((follower, done) => follower.processLeaderEndOffset(13, done));
  assert.deepEqual(copy.offsets, [3, 8, 12]);
});

test('the high watermark advances only over verified batches', () => {
  assert.equal(new Copy().append(3, 8, 12, 16).crash('process', { 12: 10 }).fetch().log.highWatermark, 4);
});

test('a batch that hides its gap is fetched again if the crash preceded its publication', () => {
  const copy = new Copy().append(0, 1);
  const { file } = copy.log.segments[0] ?? assert.fail();
  const batch = copy.harness.batchOf(BATCH_BYTES, { key: '8' });
  assignOffsetAndEpoch(batch, 0, 8, 0);
  copy.batches.set(8, batch);
  const append = file.append.bind(file);
  file.append = (buffers) => append(buffers, assert.ifError);
  copy.log.append(copy.harness.request(batch, { origin: 'replica' }), () => assert.fail());
  copy.harness.clock.runFor(50);
  assert.deepEqual(copy.crash('process', { 8: 2 }).catchUp().offsets, [0, 1, 8]);
});

test('a flushed batch that moves past the recovery point is fetched again', () => {
  for (const to of [5, 7]) {
    const copy = new Copy().append(3, 4).restart().append(12).keepBatches(2).crash('power', { 4: to });
    assert.deepEqual(copy.catchUp().offsets, [3, 4, 12]);
  }
});

test('flushed batches are verified if their digest was replaced by that of lost batches', () => {
  const copy = new Copy().append(3, 8, 12).restart().append(16).awaitFlush().keepBatches(3);
  assert.deepEqual(copy.crash('power', { 8: 5 }).catchUp().offsets, [3, 8, 12, 16]);
});

test('a batch that hides its gap is fetched again if the crash interrupted the first roll', () => {
  const copy = new Copy().append(0, 1, 8);
  const { disk, clock } = copy.harness;
  const clearFault = disk.faults.add({
    matches: (path) => path.includes('gap-evidence.deleted.'),
    code: 'EMFILE',
  });
  runSteps(clock, copy.log.sealActive(), assert.ifError);
  clock.runFor(50);
  copy.append(9).crash('process', { 8: 2 });
  clearFault();
  assert.deepEqual(copy.catchUp().offsets, [0, 1, 8, 9]);
});

test('a sealed segment with a digest needs no verification', () => {
  const copy = new Copy().append(3, 8);
  runSteps(copy.harness.clock, copy.log.sealActive(), assert.ifError);
  assert.equal(copy.awaitFlush().crash('process').log.refetchOffset, null);
});

test('flushed gaps from another broker need no verification', () => {
  const copy = new Copy().append(3, 8).restart().append(9);
  copy.harness.removeEvidence();
  assert.equal(copy.crash('process').log.refetchOffset, null);
});

test('a corrupt flushed batch is left to a repair', () => {
  expectErrors('log.records_missing_between_segments');
  const copy = new Copy().append(3, 8, 12, 16).restart().crash('process', { 8: 0 });
  assert.equal(copy.log.refetchOffset, null);
});

test("a batch that moves past the leader's log end offset leaves no gap in its place", () => {
  const copy = new Copy().append(8).crash('process', { 8: 20 });
  copy.step((follower, done) =>
    follower.handleOffsetOutOfRange({ startOffset: 5, startEpoch: -1, endOffset: 9 }, done),
  );
  assert.deepEqual(copy.catchUp().offsets, [8]);
});

test('batches that were fetched again need no verification', () => {
  assert.equal(new Copy().append(3, 8).crash('process', { 3: 5 }).fetch().fetch().log.refetchOffset, null);
});

test('a last batch that hides its gap is fetched again if a power loss undid the header evidence', () => {
  const copy = new Copy().append(0, 1);
  const { disk } = copy.harness;
  const evidence = () =>
    disk.list(copy.log.path).find(({ name }) => name.startsWith('header-evidence'))?.name;
  const before = evidence();
  copy.append(8);
  disk.rename(`${copy.log.path}/${evidence()}`, `${copy.log.path}/${before}`);
  assert.deepEqual(copy.crash('power', { 8: 2 }).catchUp().offsets, [0, 1, 8]);
});

test('a repair that fetches at the high watermark ends the verification of earlier batches', () => {
  for (const highWatermark of [9, 17]) {
    const copy = new Copy().append(3, 7, 8, 9, 16).crash('process');
    copy.log.segments[0]?.file.write(3 * BATCH_BYTES + 70, Buffer.alloc(20));
    copy.step((follower, done) => {
      const progress = { verifiedOffset: 0, isComplete: false, mayLackRecords: false, replacedBatches: 0 };
      follower.setRepairTask({ ...progress, unrecoverableRanges: new Map(), onComplete() {} });
      const records = copy.batches.get(9) ?? assert.fail();
      follower.prepare(() =>
        follower.processResponse(
          { records, highWatermark, logStartOffset: 0, divergingEpoch: null },
          0,
          done,
        ),
      );
    });
    assert.equal(copy.log.refetchOffset, highWatermark === 9 ? null : 0);
  }
});

test('a last batch that moves below the recovery point is fetched again', () => {
  expectErrors('log.records_missing_at_end');
  const copy = new Copy().append(3, 8).restart().append(16).awaitFlush().keepBatches(2);
  assert.deepEqual(copy.crash('power', { 8: 5 }).catchUp().offsets, [3, 8, 16]);
});

test('flushed batches are verified if a power loss shortens their segment after its roll', () => {
  const copy = new Copy().append(3, 8, 9).restart().append(16);
  runSteps(copy.harness.clock, copy.log.sealActive(), assert.ifError);
  copy.awaitFlush().keepBatches(3).crash('power', { 3: 1 });
  assert.deepEqual(copy.catchUp().offsets, [3, 8, 9, 16]);
});
