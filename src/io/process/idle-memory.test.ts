import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IdleDetector } from './idle-memory.ts';

test('reports idleness once after startup and once after each busy period', () => {
  const detector = new IdleDetector();
  const periods = [0.9, 0.2, 0.01, 0, 0.02, 0.4, 0.01, 0];
  assert.deepEqual(
    periods.map((utilization) => detector.becameIdle(utilization)),
    [false, false, true, false, false, false, true, false],
  );
  assert.equal(new IdleDetector().becameIdle(0), true);
});
