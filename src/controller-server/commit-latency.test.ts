import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommitLatency } from './commit-latency.ts';

test('commit latency covers roughly the last minute', () => {
  let nowMs = 1000;
  const latency = new CommitLatency(() => nowMs);
  assert.deepEqual([latency.averageMs, latency.maxMs], [0, 0]);
  latency.onAppend(10);
  nowMs += 4;
  latency.onAppend(20);
  latency.onAppend(30);
  nowMs += 6;
  latency.onCommit(20);
  assert.deepEqual([latency.averageMs, latency.maxMs], [8, 10]);
  nowMs += 31_000;
  latency.abandon();
  latency.onCommit(30);
  latency.onAppend(40);
  nowMs += 2;
  latency.onCommit(40);
  assert.deepEqual([latency.averageMs, latency.maxMs], [6, 10]);
  nowMs += 59_000;
  assert.deepEqual([latency.averageMs, latency.maxMs], [2, 2]);
  nowMs += 60_000;
  assert.deepEqual([latency.averageMs, latency.maxMs], [0, 0]);
});
