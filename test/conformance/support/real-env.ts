import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { NodeClock } from '../../../src/io/node/clock.ts';
import type { ConformanceEnv } from './conformance-env.ts';

/** Returns an environment that runs in real time. */
export function createRealEnv(): ConformanceEnv {
  const clock = new NodeClock();
  return {
    clock,
    waitUntil: async (condition, description) => {
      const endMs = clock.monotonicMs() + 10_000;
      while (!condition()) {
        assert.ok(clock.monotonicMs() < endMs, `timed out waiting for ${description}`);
        await sleep(1);
      }
    },
    advance: async (durationMs) => {
      await sleep(durationMs);
    },
  };
}
