import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Lane, LANES } from '../workers/lanes.ts';
import { WorkerError, WorkerMemoryError, WorkerOverloadError } from '../workers/worker-error.ts';
import { type FailedRead, retryLane } from './retry-lane.ts';

const OWN_LIMIT = new WorkerMemoryError('MEMORY_LIMIT_EXCEEDED', '');
const SHARED_LIMIT = new WorkerMemoryError('WORKER_FAILED', '');
const CRASH = new WorkerError('WORKER_FAILED', '');

/** The names of the lanes that a read tries if it keeps failing. */
function retries(
  error: WorkerError,
  overrides: Partial<FailedRead> = {},
  failed: Lane = LANES.read,
): string[] {
  const read: FailedRead = { kind: 'json', readsRecords: true, mayHaveLargeRecords: true, ...overrides };
  const next = Object.entries(LANES).find(([, lane]) => lane === retryLane(read, failed, error));
  return next === undefined ? [] : [next[0], ...retries(error, overrides, next[1])];
}

test('a read of large records moves to a large worker', () => {
  assert.deepEqual(retries(OWN_LIMIT), ['oversized']);
  assert.deepEqual(retries(SHARED_LIMIT), ['isolated', 'oversized']);
  assert.deepEqual(retries(SHARED_LIMIT, { kind: 'pausable-stream' }), ['isolated', 'oversized']);
  assert.deepEqual(retries(SHARED_LIMIT, { kind: 'stream' }), ['isolatedStream', 'oversizedStream']);
});

test('a read is not moved to a large worker for the garbage of earlier tasks', () => {
  const read: FailedRead = { kind: 'json', readsRecords: true, mayHaveLargeRecords: true };
  const error = Object.assign(new WorkerMemoryError('WORKER_FAILED', ''), { wasWorkerReused: true });
  assert.equal(retryLane(read, LANES.isolated, error), LANES.isolated);
});

test('neither overload nor an expensive expression starts a large worker', () => {
  assert.deepEqual(retries(new WorkerOverloadError('WORKER_FAILED', '')), ['isolated']);
  assert.deepEqual(retries(OWN_LIMIT, { mayHaveLargeRecords: false }), []);
  assert.deepEqual(retries(new WorkerError('TIME_LIMIT_EXCEEDED', '')), []);
});

test('after a crash, a read is repeated once unless it is a stream', () => {
  assert.deepEqual(retries(CRASH), ['isolated']);
  assert.deepEqual(retries(CRASH, { kind: 'stream' }), []);
});
