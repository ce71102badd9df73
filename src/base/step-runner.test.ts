import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StepRunner } from './step-runner.ts';
import { MAX_STEPS_PER_SLICE, type Steps } from './steps.ts';

test('a limited runner completes all tasks and holds few partial results', () => {
  const deferred: (() => void)[] = [];
  const runner = new StepRunner({ monotonicMs: () => 0, defer: (run) => void deferred.push(run) }, 2);
  let started = 0;
  let completed = 0;
  let peak = 0;
  function* work(isFirstPhase: boolean): Steps<void> {
    if (isFirstPhase) peak = Math.max(peak, ++started - completed);
    for (let i = 0; i < MAX_STEPS_PER_SLICE; i++) yield;
  }
  for (let i = 0; i < 10; i++)
    runner.run(work(true), () =>
      runner.run(work(false), () => {
        completed++;
      }),
    );
  for (const run of deferred) run();
  assert.deepEqual({ completed, peak }, { completed: 10, peak: 2 });
});
