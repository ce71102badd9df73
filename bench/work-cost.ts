import { monitorEventLoopDelay, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';

/** Duration, event loop impact and heap growth of a piece of work. */
export interface WorkCost {
  readonly ms: number;
  /** Longest event loop delay, including GC pauses. */
  readonly longestStallMs: number;
  readonly longestPauseMs: number;
  /** Total GC pause time. */
  readonly pausesMs: number;
  readonly heapBytes: number;
}

export async function measureCost(work: () => Promise<void>): Promise<WorkCost> {
  globalThis.gc?.();
  const heapBefore = process.memoryUsage().heapUsed;
  let longestPauseMs = 0;
  let pausesMs = 0;
  const pauses = new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) {
      longestPauseMs = Math.max(longestPauseMs, duration);
      pausesMs += duration;
    }
  });
  pauses.observe({ entryTypes: ['gc'] });
  const delays = monitorEventLoopDelay({ resolution: 1 });
  delays.enable();
  // The monitor misses a stall before its first sample or after its last.
  await sleep(5);
  const started = performance.now();
  await work();
  const ms = performance.now() - started;
  // GC entries reach the observer asynchronously.
  await sleep(5);
  delays.disable();
  pauses.disconnect();
  globalThis.gc?.();
  const heapBytes = process.memoryUsage().heapUsed - heapBefore;
  return { ms, longestStallMs: delays.max / 1e6, longestPauseMs, pausesMs, heapBytes };
}
