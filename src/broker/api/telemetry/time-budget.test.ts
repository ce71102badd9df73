import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimeBudget } from './time-budget.ts';

test('continuous work gets a fifth of the time, and idle time earns only a bounded burst', () => {
  let nowMs = 0;
  const budget = new TimeBudget({ monotonicMs: () => nowMs });
  const work = () => budget.run(() => (nowMs += 100)) !== null;
  nowMs = 3_600_000;
  let burst = 0;
  while (burst < 100 && work()) burst++;
  assert.equal(burst, 7);
  let admitted = 0;
  for (const endMs = nowMs + 100_000; nowMs < endMs; nowMs++) if (work()) admitted++;
  assert.ok(Math.abs(admitted - 200) <= 1, String(admitted));
});
