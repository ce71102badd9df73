import assert from 'node:assert/strict';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import type { ConformanceEnv } from './conformance-env.ts';

/** Returns an environment in virtual time, which advances only while the test waits. */
export function createVirtualEnv(): ConformanceEnv & { readonly clock: VirtualClock } {
  const clock = new VirtualClock();
  return {
    clock,
    waitUntil: async (condition, description) => {
      assert.ok(await clock.driveUntilTrue(condition, 60_000), `timed out waiting for ${description}`);
    },
    advance: async (durationMs) => {
      const endMs = clock.monotonicMs() + durationMs;
      await clock.driveUntilTrue(() => false, durationMs);
      clock.runUntil(endMs);
    },
  };
}
