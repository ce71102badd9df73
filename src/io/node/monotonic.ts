/**
 * Cached because `process` is a getter on the global object and `monotonicMs` runs hundreds of thousands of
 * times per second.
 */
const hrtime = process.hrtime;

/**
 * Monotonic time in milliseconds from an arbitrary origin. Avoids `performance`, whose lazy loading slows
 * startup.
 */
export function monotonicMs(): number {
  const [seconds, nanoseconds] = hrtime();
  return seconds * 1000 + nanoseconds / 1e6;
}
