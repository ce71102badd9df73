import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { nullLogger } from '../../base/logger.ts';
import type { DiskCallback } from '../../io/disk.ts';
import { DiskWatchdog } from './disk-watchdog.ts';

const A = { directory: '/a', isMetadata: false };
const B = { directory: '/b', isMetadata: false };
const HOUR_MS = 3_600_000;

/** Submits all flushes at once. Returns the directories that failed, and after how many seconds. */
function failuresOf(
  flushes: { lane: typeof A; durationMs: number; sizeBytes?: number; kind?: 'write' | 'read' }[],
  timeoutMs = 30_000,
) {
  const clock = new VirtualClock();
  const startMs = clock.monotonicMs();
  const failures: [string, number][] = [];
  const watchdog = new DiskWatchdog({
    clock,
    logger: nullLogger,
    timeoutMs,
    onHung: (directory) => void failures.push([directory, (clock.monotonicMs() - startMs) / 1000]),
    onStuck: () => assert.fail('a flush can be abandoned'),
  });
  let callbackCount = 0;
  for (const { lane, durationMs, sizeBytes = 0, kind } of flushes) {
    const start = (done: DiskCallback): void => void clock.schedule(startMs + durationMs, () => done(null));
    watchdog.run(lane, { kind: kind ?? 'flush', path: lane.directory, sizeBytes, start }, () => {
      callbackCount++;
    });
  }
  clock.runUntilTrue(() => false, 2 * HOUR_MS);
  assert.equal(callbackCount, flushes.length);
  return failures;
}

const slowQueue = (lane: typeof A) =>
  Array.from({ length: 20 }, (_, i) => ({ lane, durationMs: (i + 1) * 25_000 }));

test('time in a moving queue does not count, even behind another directory', () => {
  assert.deepEqual(failuresOf([...slowQueue(A), { lane: B, durationMs: 510_000 }]), []);
});

test('a write may wait for the descriptors that earlier flushes hold', () => {
  assert.deepEqual(failuresOf([...slowQueue(A), { lane: A, durationMs: 510_000, kind: 'write' }]), []);
});

test('a large flush gets time to write its bytes', () => {
  assert.deepEqual(failuresOf([{ lane: A, durationMs: 150_000, sizeBytes: 2 ** 30 }]), []);
});

test('progress in another directory does not extend the deadline', () => {
  assert.deepEqual(failuresOf([{ lane: A, durationMs: HOUR_MS }, ...slowQueue(B)]), [['/a', 31]]);
});

test('a single hung call on a responsive disk times out after four times the deadline', () => {
  assert.deepEqual(failuresOf([{ lane: A, durationMs: HOUR_MS }, ...slowQueue(A)]), [['/a', 121]]);
});

test('a timeout of 0 disables the deadline', () => {
  assert.deepEqual(failuresOf([{ lane: A, durationMs: HOUR_MS }], 0), []);
});

test('small calls may wait for a large flush, whichever started first', () => {
  const large = { lane: A, durationMs: 150_000, sizeBytes: 2 ** 30 };
  for (const other of [
    { lane: A },
    { lane: B, kind: 'write' },
    { lane: { ...A, isMetadata: true } },
  ] as const) {
    const small = { ...other, durationMs: 155_000 };
    assert.deepEqual([...failuresOf([large, small]), ...failuresOf([small, large])], []);
  }
});

test('concurrent large flushes share the bandwidth, but a hung read still fails their directory', () => {
  const flushes = Array.from({ length: 4 }, () => ({ lane: A, durationMs: 500_000, sizeBytes: 2 ** 30 }));
  assert.deepEqual(failuresOf(flushes), []);
  assert.deepEqual(failuresOf([...flushes, { lane: A, durationMs: HOUR_MS, kind: 'read' }]), [['/a', 162]]);
});

test('a large flush extends the deadline of another call only while it runs', () => {
  const large = { lane: B, durationMs: 5500, sizeBytes: 2 ** 30 };
  assert.deepEqual(failuresOf([{ lane: A, durationMs: HOUR_MS }, large]), [['/a', 35]]);
});
