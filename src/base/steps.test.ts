import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk } from '../../sim/virtual/disk.ts';
import { Random } from './random.ts';
import type { DiskError } from '../io/disk.ts';
import { SmallFileWriter } from '../log/flush/small-file-writer.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { finishSteps, runSteps, runStepsDeferred, type Steps, stepsWhile } from './steps.ts';

function* count(to: number, seen: number[]): Steps<string> {
  for (let i = 0; i < to; i++) {
    seen.push(i);
    yield;
  }
  return 'done';
}

test('runSteps runs to completion and yields to the event loop in between', () => {
  const clock = new VirtualClock();
  const seen: number[] = [];
  const progressAtDefer: number[] = [];
  let value: string | undefined;
  runSteps(clock, count(1000, seen), (error, result) => {
    assert.equal(error, null);
    value = result;
  });
  clock.defer(() => progressAtDefer.push(seen.length));
  assert.ok(seen.length < 1000);
  clock.runUntilIdle();
  assert.equal(value, 'done');
  assert.equal(seen.length, 1000);
  assert.ok((progressAtDefer[0] ?? 1000) < 1000);
});

test('runSteps yields when its time slice is used up', () => {
  const clock = new VirtualClock();
  let nowMs = 0;
  clock.monotonicMs = () => nowMs;
  let steps = 0;
  function* work(): Steps<void> {
    for (; steps < 10; steps++) {
      nowMs += 3;
      yield;
    }
  }
  runSteps(clock, work(), () => {});
  assert.equal(steps, 1);
  clock.step();
  assert.equal(steps, 3);
});

test('waits that complete synchronously resume correctly without recursion', () => {
  const clock = new VirtualClock();
  const disk = new VirtualDisk({ clock });
  let errors = 0;
  function* work(): Steps<number> {
    for (let i = 0; i < 20_000; i++) {
      if ((yield* awaitDisk((done) => disk.flushDirectory(i % 2 === 0 ? '/' : '/none', done))) !== null)
        errors++;
    }
    return errors;
  }
  let result: number | undefined;
  runSteps(clock, work(), (error, value) => {
    assert.equal(error, null);
    result = value;
  });
  clock.runUntilIdle();
  assert.equal(result, 10_000);
});

test('an error thrown by the steps is passed to the callback', () => {
  const failure = new Error('broken');
  // oxlint-disable-next-line require-yield -- throws before the first yield
  function* work(): Steps<void> {
    throw failure;
  }
  let thrown: unknown;
  runSteps(new VirtualClock(), work(), (error) => {
    thrown = error;
  });
  assert.equal(thrown, failure);
});

test('SmallFileWriter persists the latest content and calls each waiter only after its content is saved', () => {
  for (let seed = 0; seed < 50; seed++) {
    const random = new Random(seed);
    const clock = new VirtualClock();
    const disk = new VirtualDisk({
      clock,
      random: random.fork(),
      latency: { ...SSD_LATENCY, inlineAppends: 0 },
    });
    let content = 0;
    const writer = new SmallFileWriter(
      disk,
      () => '/f',
      () => String(content),
    );
    const removeFault = disk.faults.add({ operation: 'append', code: 'ENOSPC', probability: 0.2 });
    let waiting = 0;
    for (let i = 1; i < 40; i++) {
      const roll = random.below(4);
      if (roll < 2) {
        content = i;
        writer.save();
      } else if (roll === 2) {
        const expected = content;
        waiting++;
        writer.whenSaved((error) => {
          waiting--;
          if (error === null && expected > 0) assert.ok(Number(disk.readFile('/f')) >= expected);
        });
      } else {
        clock.runFor(random.below(10));
      }
    }
    removeFault();
    clock.runUntilIdle();
    let failure: DiskError | null | undefined;
    writer.whenSaved((error) => {
      failure = error;
    });
    clock.runUntilIdle();
    assert.equal(failure, null);
    assert.equal(waiting, 0);
    assert.equal(disk.readFile('/f').toString(), String(content));
  }
});

test('runStepsDeferred runs one step per event loop iteration', () => {
  const deferred: (() => void)[] = [];
  const seen: number[] = [];
  const outcomes: unknown[] = [];
  const defer = (callback: () => void): void => void deferred.push(callback);
  runStepsDeferred(defer, count(2, seen), (error, value) => outcomes.push(error, value));
  assert.deepEqual(seen, [0]);
  deferred.shift()?.();
  assert.deepEqual([seen, outcomes], [[0, 1], []]);
  deferred.shift()?.();
  assert.deepEqual([outcomes, deferred], [[null, 'done'], []]);
});

test('stepsWhile abandons the steps once its condition is false', () => {
  const seen: number[] = [];
  assert.equal(finishSteps(stepsWhile(() => seen.length < 3, count(10, seen))), undefined);
  assert.deepEqual(seen, [0, 1, 2]);
  assert.equal(finishSteps(stepsWhile(() => true, count(10, []))), 'done');
});
