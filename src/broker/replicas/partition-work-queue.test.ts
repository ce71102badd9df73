import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../io/clock.ts';
import type { Work } from './partition-work.ts';
import { PartitionWorkQueue } from './partition-work-queue.ts';

/** A queue in which every unit of work takes a millisecond. */
function createQueue() {
  let nowMs = 0;
  const deferred: (() => void)[] = [];
  const executed: Work[] = [];
  const clock = { monotonicMs: () => nowMs, defer: (callback: () => void) => void deferred.push(callback) };
  const queue = new PartitionWorkQueue(clock as Clock, {
    prepare: (_work, done) => done(),
    execute(work) {
      nowMs++;
      executed.push(work);
    },
    onPause() {},
  });
  /** Runs the next slice after other work has taken `otherMs`, and returns what it executed. */
  const iterate = (otherMs: number): Work[] => {
    executed.length = 0;
    nowMs += otherMs;
    deferred.shift()?.();
    return executed;
  };
  for (let i = 0; i < 1000; i++) queue.add(assignment(false));
  queue.start();
  return { queue, iterate };
}

function assignment(hasLog: boolean): Work {
  return { kind: 'assign', partition: { log: hasLog ? {} : null } } as Work;
}

test('the assignment of a replica that has its log does not wait for other logs to be opened', () => {
  const { queue, iterate } = createQueue();
  const roleChange = assignment(true);
  queue.add(roleChange);
  assert.equal(iterate(0)[0], roleChange);
  while (!queue.isDrained) iterate(0);
  queue.add(roleChange);
  assert.equal(queue.isDrained, false);
});

test('a slice lasts as long as the rest of the event loop iteration, within limits', () => {
  const { iterate } = createQueue();
  assert.deepEqual(
    [0, 20, 500, 1].map((otherMs) => iterate(otherMs).length),
    [4, 20, 50, 4],
  );
});
