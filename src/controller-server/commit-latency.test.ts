import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitLatency } from './commit-latency.ts';

test('commit latency covers roughly the last minute', () => {
  let nowMs = 1000;
  const latency = new CommitLatency(() => nowMs);
  assert.deepEqual([latency.averageMs, latency.maxMs], [0, 0]);
  latency.appended(10);
  nowMs += 4;
  latency.appended(20);
  latency.appended(30);
  nowMs += 6;
  latency.committed(20);
  assert.deepEqual([latency.averageMs, latency.maxMs], [8, 10]);
  nowMs += 31_000;
  latency.abandon();
  latency.committed(30);
  latency.appended(40);
  nowMs += 2;
  latency.committed(40);
  assert.deepEqual([latency.averageMs, latency.maxMs], [6, 10]);
  nowMs += 59_000;
  assert.deepEqual([latency.averageMs, latency.maxMs], [2, 2]);
  nowMs += 60_000;
  assert.deepEqual([latency.averageMs, latency.maxMs], [0, 0]);
});
