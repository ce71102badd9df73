import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WakeQueue } from './wake-queue.ts';

function createOperations(count: number, onWake: (index: number) => void) {
  return Array.from({ length: count }, (_, index) => ({ wakePending: false, onWake: () => onWake(index) }));
}

test('wake-ups outside an iteration schedule a single iteration', () => {
  let scheduled = 0;
  const queue = new WakeQueue(
    () => scheduled++,
    () => false,
  );
  const woken: number[] = [];
  const [first, second] = createOperations(2, (index) => woken.push(index));
  assert.ok(first !== undefined && second !== undefined);
  queue.wake(first);
  queue.wake(second);
  queue.wake(first);
  assert.equal(scheduled, 1);
  queue.startIteration();
  queue.run();
  assert.deepEqual(woken, [0, 1]);
  queue.wake(first);
  assert.equal(scheduled, 2);
});

test('a large backlog runs in FIFO order over several iterations, each operation once', () => {
  let scheduled = 0;
  const queue = new WakeQueue(
    () => scheduled++,
    () => true,
  );
  const woken: number[] = [];
  const operations = createOperations(1000, (index) => woken.push(index));
  for (const operation of operations) queue.wake(operation);
  queue.run();
  queue.run();
  const inFirstIteration = woken.length;
  assert.ok(
    inFirstIteration > 0 && inFirstIteration < 200,
    `${inFirstIteration} operations ran in one iteration`,
  );
  assert.equal(scheduled, 1);
  queue.wake(operations[0] as (typeof operations)[0]);
  for (let iterations = 1; woken.length < 1001; iterations++) {
    assert.equal(scheduled, iterations, 'each iteration schedules the next');
    queue.startIteration();
    queue.run();
  }
  assert.deepEqual(woken, [...operations.keys(), 0]);
});

test('an operation woken by another operation runs in the same iteration', () => {
  const queue = new WakeQueue(
    () => assert.fail('no iteration should be scheduled'),
    () => true,
  );
  const woken: number[] = [];
  const pair = createOperations(2, (index) => {
    woken.push(index);
    if (index === 0) queue.wake(pair[1] as (typeof pair)[0]);
  });
  queue.wake(pair[0] as (typeof pair)[0]);
  queue.run();
  assert.deepEqual(woken, [0, 1]);
});
