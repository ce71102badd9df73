import { AssertionError } from 'node:assert';

/**
 * Timeouts in tests assume an idle machine and are multiplied by this factor, so that a slow or busy machine
 * does not cause failures. Tests with latency requirements measure the time themselves.
 */
export const TIMEOUT_FACTOR = 4;

/** Thrown when a wait times out. */
export class DeadlineError extends Error {
  readonly code = 'ERR_DEADLINE';
}

export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, delayMs);
  });
}

export interface WaitOptions {
  /** Scaled by `TIMEOUT_FACTOR`. */
  readonly timeoutMs: number;
  readonly intervalMs?: number;
}

/**
 * Polls `probe` until it returns a value other than null, undefined or false, and returns that value. Errors
 * are retried, except that a failed assertion indicates a wrong result and is rethrown immediately.
 * @throws DeadlineError on timeout, with the last error from `probe` as its cause.
 */
export async function eventually<T>(
  description: string,
  probe: () => T | Promise<T>,
  options: WaitOptions,
): Promise<NonNullable<T>> {
  const timeoutMs = options.timeoutMs * TIMEOUT_FACTOR;
  const deadlineMs = performance.now() + timeoutMs;
  let lastError: unknown;
  for (;;) {
    try {
      const value = await probe();
      if (value !== null && value !== undefined && value !== false) return value;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      lastError = error;
    }
    if (performance.now() > deadlineMs) {
      throw new DeadlineError(`timed out after ${timeoutMs} ms waiting until: ${description}`, {
        cause: lastError,
      });
    }
    await sleep(options.intervalMs ?? 50);
  }
}

/**
 * Retries `check` until it stops throwing and returns its result. Use it for assertions about state that
 * propagates asynchronously. On timeout, rethrows the last error.
 */
export async function retryUntilPasses<T>(
  check: () => T | Promise<T>,
  options: WaitOptions = { timeoutMs: 15_000, intervalMs: 100 },
): Promise<T> {
  const deadlineMs = performance.now() + options.timeoutMs * TIMEOUT_FACTOR;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
    }
    await sleep(options.intervalMs ?? 50);
  }
}
