// Interrupts a repair at every step of its swap, and of the truncation that removes its diverged tail.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { readAll } from '../log/testing/log-harness.ts';
import { ScriptedFollower } from '../log/testing/scripted-follower.ts';
import { assignOffsetAndEpoch, BatchField } from '../records/batch.ts';
import type { FollowerCallback } from './fetched-records.ts';
import { FollowerRepair, type RepairTask } from './follower-repair.ts';

const MAX_STEPS = 200;
/** Constant latencies give every seed the same sequence of steps. */
const DISK = {
  latency: { inlineAppends: 0, appendMs: [1, 1], flushMs: [1, 1], flushDirectoryMs: [1, 1] },
} as const;

const newTask = (): RepairTask => ({
  verifiedOffset: 0,
  isComplete: false,
  mayLackRecords: false,
  replacedBatches: 0,
  unrecoverableRanges: new Map(),
  onComplete: () => undefined,
});

/** Returns false if the operation is still running after `maxSteps` steps of the clock. */
function runStep(
  { harness }: ScriptedFollower,
  start: (done: FollowerCallback) => void,
  maxSteps = Infinity,
) {
  let isDone = false;
  let steps = 0;
  start(() => (isDone = true));
  harness.clock.runUntilTrue(() => isDone || steps++ >= maxSteps);
  return isDone;
}

/** Repairs the log up to the divergence, so that the next `advance` truncates it. */
function repairUpTo(follower: ScriptedFollower, divergingOffset: number) {
  const { harness, batches } = follower;
  const task = newTask();
  const repair = new FollowerRepair(harness.log(), task, 0);
  const advance = (maxSteps = Infinity): boolean =>
    runStep(follower, (done) => repair.advance(done), maxSteps);
  const fetchAll = (leader: 'healthy' | 'corrupt'): void => {
    for (let fetches = 0; repair.position !== null; fetches++) {
      assert.ok(fetches < MAX_STEPS);
      const { fetchOffset } = repair.position;
      const fetched = [...batches].flatMap(([offset, batch]) => (offset >= fetchOffset ? [batch] : []));
      if (leader === 'corrupt') runStep(follower, (done) => repair.processCorruptLeader(done));
      else
        runStep(follower, (done) =>
          repair.processResponse({ records: Buffer.concat(fetched.slice(0, 2)) }, done),
        );
    }
  };
  repair.divergingOffset = divergingOffset;
  advance();
  fetchAll('healthy');
  return { repair, task, advance, fetchAll };
}

/** Calls `attempt` with more and more steps until it returns true. */
function forEachStep(attempt: (steps: number) => boolean): void {
  let steps = 0;
  while (!attempt(steps)) assert.ok(++steps < MAX_STEPS);
  assert.ok(steps > 10, 'the operation has too few steps to interrupt');
}

function transactionalBatch({ harness }: ScriptedFollower, offset: number): Buffer {
  const batch = harness.batch(1, { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true });
  assignOffsetAndEpoch(batch, 0, offset, 0);
  return batch;
}

/** A task whose batch at `offset` is corrupt on the leader too. */
const taskWithout = (offset: number): RepairTask => ({
  ...newTask(),
  unrecoverableRanges: new Map([[offset, offset + 1]]),
});

function repairRanges(follower: ScriptedFollower, task: RepairTask, ...responses: Buffer[][]): void {
  const log = follower.harness.log();
  const repair = new FollowerRepair(log, task, 0);
  repair.divergingOffset = log.logEndOffset;
  runStep(follower, (done) => repair.advance(done));
  for (const batches of responses)
    runStep(follower, (done) => repair.processResponse({ records: Buffer.concat(batches) }, done));
  assert.ok(repair.isDone);
}

function failDisk({ harness }: ScriptedFollower, fault: Parameters<typeof harness.disk.faults.add>[0]): void {
  expectErrors(/EIO|ENOSPC/);
  const heal = harness.disk.faults.add(fault);
  harness.clock.runFor(5000);
  heal();
  harness.clock.runFor(5000);
}

const INTERRUPTIONS: Record<string, (follower: ScriptedFollower, repair: FollowerRepair) => unknown> = {
  'a crash': (follower) => follower.run('process'),
  'a power loss': (follower) => follower.run('power'),
  'an election': (follower, repair) => {
    repair.stop();
    follower.harness.clock.runFor(1000);
    repair.release();
    assert.equal(follower.harness.log().offline, false);
  },
  'a read error': (follower) => failDisk(follower, { operation: 'read' }),
  'a failed rename': (follower) => failDisk(follower, { operation: 'rename', times: 1 }),
  'a full disk': (follower) => failDisk(follower, { operation: ['append', 'write'], code: 'ENOSPC' }),
};

for (const [name, interrupt] of Object.entries(INTERRUPTIONS))
  test(`${name} while a repair drops its diverged tail leaves a prefix of the log`, () => {
    forEachStep((steps) => {
      const follower = new ScriptedFollower(steps, DISK);
      const { harness } = follower;
      for (const offset of [0, 3, 6, 9, 12, 15]) {
        follower.replicate(offset, harness.batch(harness.records(3, 2000)));
        if (offset === 9 || offset === 12) follower.run('roll');
      }
      const log = harness.log();
      const records = readAll(log);
      follower.run('restart');
      // The segment is intact, so every record that the log keeps must be readable afterwards.
      const heal = harness.disk.faults.add({ operation: 'read', matches: (path) => path.endsWith('00.log') });
      const { repair, task, advance } = repairUpTo(follower, 9);
      heal();
      const restarted = harness.log();
      const isDone = advance(steps);
      assert.ok(task.mayLackRecords);
      if (isDone) assert.equal(restarted.logEndOffset, 9);
      interrupt(follower, repair);
      if (restarted.offline) follower.run('process');
      const { logEndOffset } = harness.log();
      assert.ok(logEndOffset >= 9, `step ${steps}`);
      assert.deepEqual(readAll(harness.log()), records.slice(0, logEndOffset), `step ${steps}`);
      // A new leader's appends must survive too.
      follower.run(logEndOffset, 'process');
      assert.equal(readAll(harness.log()).length, logEndOffset + 1, `step ${steps}`);
      return isDone;
    });
  });

for (const crash of ['process', 'power'] as const)
  test(`a moved batch stays unreadable after a ${crash} failure while a repair drops its diverged tail`, () => {
    expectErrors('log.records_missing_in_segment');
    forEachStep((steps) => {
      const follower = new ScriptedFollower(steps, DISK).run(1, 4, 5, 6, 7, 'roll', 8).move(1, 2);
      const isDone = repairUpTo(follower, 7).advance(steps);
      const fetched = follower.run(crash).fetch(1);
      assert.ok(fetched?.batch.equals(follower.batches.get(1) ?? assert.fail()) ?? true, `step ${steps}`);
      return isDone;
    });
  });

test('a crash while a repair drops its diverged tail keeps the batches after a corrupt length', () => {
  expectErrors('log.records_missing_between_segments');
  forEachStep((steps) => {
    const follower = new ScriptedFollower(steps, DISK).run(0, 1, 2, 3, 4, 5);
    follower.harness.flush(follower.harness.log());
    const isDone = repairUpTo(follower.corrupt(1, BatchField.batchLength + 2, 0x70), 4).advance(steps);
    assert.ok(follower.run('process').canRead(3), `step ${steps}`);
    return isDone;
  });
});

test('a gap in the diverged tail does not make the repair fetch the valid batches before it', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 3, 6, 7).corrupt(3, BatchField.crc, 0xee);
  const { task, advance } = repairUpTo(follower, 3);
  advance();
  assert.deepEqual([task.isComplete, readAll(follower.harness.log()).length], [true, 3]);
});

test('batches that a corrupt diverged tail cannot confirm stay readable while they are fetched again', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 3, 6, 7).corrupt(3, BatchField.batchLength + 2, 0x70);
  const { repair, task, advance, fetchAll } = repairUpTo(follower, 3);
  advance();
  assert.deepEqual([repair.position?.fetchOffset, follower.canRead(0)], [0, true]);
  fetchAll('healthy');
  advance();
  assert.deepEqual([task.isComplete, readAll(follower.harness.log()).length], [true, 3]);
});

for (const when of ['before', 'after'])
  test(`a batch that moves ${when} a repair drops a diverged tail is detected without the leader`, () => {
    expectErrors('log.records_missing_in_segment');
    const follower = new ScriptedFollower().run(1, 4, 5, 6, 7).corrupt(7, BatchField.crc, 0xee);
    if (when === 'before') follower.move(1, 2);
    const { repair, advance, fetchAll } = repairUpTo(follower, 7);
    advance();
    fetchAll('corrupt');
    if (!repair.isDone) advance();
    assert.deepEqual([repair.isDone, follower.harness.log().logEndOffset], [true, 7]);
    follower.batches.delete(7);
    if (when === 'after') follower.move(1, 2);
    assert.equal(follower.canRead(2), false);
    follower.repair().assertIntact();
  });

test('a gap that the leader has compacted below the divergence is not taken for a loss', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 3, 4).corrupt(2, BatchField.batchLength + 2, 0x70);
  follower.batches.delete(2);
  const { task, advance } = repairUpTo(follower, 3);
  advance();
  assert.ok(task.isComplete);
  follower.run('restart').catchUp().assertIntact();
});

test('an election after the leader has confirmed a gap leaves no transaction undecided', () => {
  expectErrors('log.records_missing_in_segment');
  const follower = new ScriptedFollower(1, DISK);
  const { harness, batches } = follower;
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true };
  follower.replicate(0, harness.batch(1, producer)).run(1, 2, 3).move(2, 90).run('truncate 3');
  follower.replicate(3, follower.marker('COMMIT'));
  assert.equal(follower.fetch(0)?.aborted, null);
  const repair = harness.log().corruption.repairFrom(0, new Map());
  repair.advance(() => {
    repair.applyLeaderBatches(batches.get(3) ?? assert.fail(), () => {});
    repair.stop();
  });
  harness.clock.runFor(1000);
  assert.ok(repairUpTo(follower, 4).task.isComplete);
  assert.deepEqual([harness.log().corruption.repairCount, follower.fetch(0)?.aborted], [0, []]);
});

for (const name of ['a crash', 'a power loss', 'an election'])
  test(`${name} while a repair restores a commit marker does not make the transaction read as aborted`, () => {
    expectErrors('log.records_missing_in_segment');
    forEachStep((steps) => {
      const follower = new ScriptedFollower(steps, DISK);
      const { harness, batches } = follower;
      const batch = (baseSequence: number): Buffer =>
        harness.batch(1, { producerId: 1, producerEpoch: 0, baseSequence, transactional: true });
      follower.replicate(0, batch(0)).replicate(1, follower.marker('COMMIT')).run(2).replicate(3, batch(1));
      // The truncation's replay misses the commit, so the abort's index entry covers both transactions.
      follower.corrupt(1, BatchField.crc, 0xee).run('truncate 3');
      follower.replicate(3, batch(1)).replicate(4, follower.marker('ABORT')).run('roll', 5, 'restart');
      const isAborted = () => follower.fetch(0)?.aborted?.some(({ firstOffset }) => firstOffset === 0);
      const repair = new FollowerRepair(harness.log(), newTask(), 0);
      repair.divergingOffset = 6;
      runStep(follower, (done) => repair.advance(done));
      const records = batches.get(1) ?? assert.fail();
      const isDone = runStep(follower, (done) => repair.processResponse({ records }, done), steps);
      INTERRUPTIONS[name]?.(follower, repair);
      assert.notEqual(isAborted(), true, `step ${steps}`);
      // Only another repair decides the transaction, so a restart must ask for one.
      if (isAborted() === undefined && name !== 'an election')
        assert.equal(harness.log().corruption.takeMissingOffset(), 1, `step ${steps}`);
      follower.repair().run('restart');
      assert.equal(isAborted(), false, `step ${steps}`);
      assert.equal(harness.log().corruption.takeMissingOffset(), null, `step ${steps}`);
      return isDone;
    });
  });

for (const name of ['a crash', 'a power loss', 'an election'])
  test(`${name} after a repair has restored compacted records does not make their abort read as a commit`, () => {
    expectErrors('log.records_missing_in_segment');
    forEachStep((steps) => {
      const follower = new ScriptedFollower(steps, DISK);
      const { harness, batches } = follower;
      // Only the leader has the record at offset 2, so the abort has no index entry here.
      follower.run(0, 1, 3, 'roll').replicate(4, follower.marker('ABORT')).run('roll', 5, 'restart');
      follower.corrupt(1, BatchField.crc, 0xee);
      const aborted = transactionalBatch(follower, 2);
      const records = Buffer.concat([batches.get(1) ?? assert.fail(), aborted]);
      const repair = new FollowerRepair(harness.log(), newTask(), 0);
      repair.divergingOffset = 6;
      runStep(follower, (done) => repair.advance(done));
      const isDone = runStep(follower, (done) => repair.processResponse({ records }, done), steps);
      INTERRUPTIONS[name]?.(follower, repair);
      const fetched = follower.fetch(2);
      const outcome = fetched?.batch.equals(aborted) ? fetched.aborted?.length : undefined;
      if (isDone) assert.equal(outcome, 1);
      else assert.notEqual(outcome, 0, `step ${steps}`);
      return isDone;
    });
  });

for (const [name, corruptOffset] of [
  ['the same', 0],
  ['a later', 7],
] as const)
  test(`restored records stay undecided while ${name} segment has a batch that no replica has`, () => {
    const follower = new ScriptedFollower(1, DISK);
    follower.run(0, 1, 2, 4, 'roll').replicate(5, follower.marker('ABORT')).run(6, 'roll', 7, 'roll', 8);
    follower.harness.log().highWatermark = 9;
    follower.run('restart');
    follower.corrupt(corruptOffset, BatchField.crc, 0xee).corrupt(2, BatchField.crc, 0xee);
    const restored = transactionalBatch(follower, 3);
    repairRanges(follower, taskWithout(corruptOffset), [follower.batches.get(2) ?? assert.fail(), restored]);
    for (const steps of [[], ['restart']] as const)
      assert.deepEqual(follower.run(...steps).fetch(3), { batch: restored, aborted: null });
    const task = { ...newTask(), verifiedOffset: corruptOffset };
    repairRanges(follower, task, [follower.batches.get(corruptOffset) ?? assert.fail()]);
    assert.equal(follower.fetch(3)?.aborted?.length, 1);
  });

/** The replay cannot start at the second segment, where the leader has a committed record at offset 4. */
function withTwoCorruptSegments() {
  const follower = new ScriptedFollower(1, DISK);
  follower.run(0, 1).replicate(2, transactionalBatch(follower, 2)).run('roll', 3);
  follower.replicate(5, follower.marker('COMMIT')).run('roll', 6).harness.log().highWatermark = 7;
  follower.run('restart').corrupt(0, BatchField.crc, 0xee).corrupt(3, BatchField.crc, 0xee);
  const [first = assert.fail(), ...second] = [0, 3].map(
    (offset) => follower.batches.get(offset) ?? assert.fail(),
  );
  return { follower, first, second: [...second, transactionalBatch(follower, 4)] };
}

test('a repair looks for earlier corruption if its transactions stay undecided', () => {
  const { follower, first, second } = withTwoCorruptSegments();
  repairRanges(follower, { ...newTask(), verifiedOffset: 3 }, second, [first]);
  assert.deepEqual(follower.fetch(4)?.aborted, []);
});

test('deleting an unrecoverable batch resumes the cleaner and asks for a repair of undecided transactions', () => {
  const { follower, second } = withTwoCorruptSegments();
  const { harness } = follower;
  repairRanges(follower, taskWithout(0), second);
  assert.equal(follower.fetch(4)?.aborted, null);
  harness.log().tasks.quarantine('compaction', new Error('corrupt'));
  const reported: number[] = [];
  harness.manager?.onCorruption(({ offset }) => reported.push(offset));
  harness.log().advanceLogStart(3);
  harness.clock.runFor(1000);
  assert.deepEqual([reported, harness.log().tasks.isQuarantined('compaction')], [[4], false]);
  repairRanges(follower, { ...newTask(), verifiedOffset: 4 });
  assert.deepEqual(follower.fetch(4)?.aborted, []);
});

test('an abort that a repair derives past an unrecoverable batch does not abort a committed transaction', () => {
  const follower = new ScriptedFollower(1, DISK);
  // The cleaner has removed the aborted record at offset 2, and with it the index entry.
  follower.replicate(0, transactionalBatch(follower, 0)).replicate(1, follower.marker('COMMIT'));
  follower.replicate(3, follower.marker('ABORT')).run('roll', 4, 'restart');
  follower.corrupt(1, BatchField.crc, 0xee).corrupt(3, BatchField.crc, 0xee);
  repairRanges(follower, taskWithout(1), [follower.batches.get(3) ?? assert.fail()]);
  assert.equal(follower.fetch(0)?.aborted, null);
  follower.run('restart').repair();
  assert.deepEqual(follower.fetch(0)?.aborted, []);
});

test('a transactional batch that only replaces its corrupt copy is never undecided', () => {
  const follower = new ScriptedFollower(1, DISK);
  const batch = transactionalBatch(follower, 2);
  follower.run(0, 1).replicate(2, batch).replicate(3, follower.marker('COMMIT')).run(5, 'roll', 6, 'restart');
  follower.corrupt(0, BatchField.crc, 0xee).corrupt(2, BatchField.crc, 0xee);
  repairRanges(follower, taskWithout(0), [batch]);
  assert.deepEqual(follower.fetch(2), { batch, aborted: [] });
});

test('a truncation forgets the unrecoverable ranges that it removes', () => {
  const follower = new ScriptedFollower().run(0, 1, 2, 3, 4, 5).corrupt(5, BatchField.crc, 0xee);
  const { task, advance } = repairUpTo(follower, 3);
  task.unrecoverableRanges.set(0, 1).set(2, 4).set(4, 5);
  advance();
  assert.deepEqual(Object.fromEntries(task.unrecoverableRanges), { 0: 1, 2: 3 });
  follower.harness.log().truncateFullyAndStartAt(0, assert.ifError);
  follower.harness.clock.runFor(1000);
  assert.equal(task.unrecoverableRanges.size, 0);
});

test('a restored record is undecided even if it is as large as the corrupt batch that it replaces', () => {
  const follower = new ScriptedFollower(1, DISK);
  const restored = transactionalBatch(follower, 2);
  follower.batchBytes = restored.length;
  // The leader has compacted offset 1, and this replica offset 2.
  follower.run(0, 1).replicate(3, follower.marker('ABORT')).run(4, 5, 'roll', 6, 'restart');
  follower.corrupt(1, BatchField.crc, 0xee).corrupt(4, BatchField.crc, 0xee);
  repairRanges(follower, taskWithout(4), [restored]);
  assert.deepEqual(follower.fetch(2), { batch: restored, aborted: null });
});

test('a restored record is undecided if recovery missed the start of its transaction', () => {
  expectErrors('log.records_missing_between_segments');
  const follower = new ScriptedFollower(1, DISK);
  const restored = transactionalBatch(follower, 1);
  follower.run(0).replicate(1, restored).run(2, 3, 4, 5);
  follower.harness.log().highWatermark = 6;
  follower.harness.clock.runFor(6000);
  follower.corrupt(1, BatchField.batchLength + 2, 0x70).run('process');
  repairRanges(follower.corrupt(4, BatchField.crc, 0xee), taskWithout(4), [restored]);
  follower.replicate(6, follower.marker('ABORT'));
  assert.deepEqual(follower.fetch(1), { batch: restored, aborted: null });
});
