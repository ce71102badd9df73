// Preloaded into a broker with `--import`. Monitors event loop delay and reports it over the IPC channel.
// Plain JavaScript, so that the TypeScript stripper does not add to the broker's memory.
import { monitorEventLoopDelay } from 'node:perf_hooks';

const RESOLUTION_MS = 5;

const delays = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
delays.enable();
process.on('message', () => {
  // The histogram records the whole timer interval, so subtract the expected part.
  const late = (nanoseconds) => Math.max(0, nanoseconds / 1e6 - RESOLUTION_MS);
  process.send?.({ longestStallMs: late(delays.max), p99StallMs: late(delays.percentile(99)) });
  delays.reset();
});
process.channel?.unref();
