import { AssertionError } from 'node:assert';

/**
 * Deadlines are written for a machine at rest. A test fails only after so many times as long, because a busy
 * or slow machine is no error. What must be quick is measured by the test itself.
 */
export const PATIENCE = 4;

/** What a test waited for has not come in time. */
export class DeadlineError extends Error {
  readonly code = 'ERR_DEADLINE';
}

/** Resolves after `delayMs`. */
export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, delayMs);
  });
}

/** How long to wait, and how often to look. */
export interface WaitOptions {
  /** Multiplied by `PATIENCE`. */
  readonly timeoutMs: number;
  readonly intervalMs?: number;
}

/**
 * Asks `probe` every `intervalMs` until it gives something other than null, undefined or false, and returns
 * that. An error of `probe` is retried, but a failed assertion is a wrong result and is thrown immediately.
 * @throws DeadlineError naming `what` when the time has passed; the cause is what `probe` threw last.
 */
export async function eventually<T>(
  what: string,
  probe: () => T | Promise<T>,
  options: WaitOptions,
): Promise<NonNullable<T>> {
  const timeoutMs = options.timeoutMs * PATIENCE;
  const deadlineMs = performance.now() + timeoutMs;
  let last: unknown;
  for (;;) {
    try {
      const value = await probe();
      if (value !== null && value !== undefined && value !== false) return value;
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      last = error;
    }
    if (performance.now() > deadlineMs) {
      throw new DeadlineError(`${what}: not within ${timeoutMs} ms`, { cause: last });
    }
    await sleep(options.intervalMs ?? 50);
  }
}

/**
 * Repeats assertions until they hold, for state that other nodes or threads learn of a moment later.
 * @returns what `check` gives @throws what it threw last, when the time has passed
 */
export async function untilHolds<T>(
  check: () => T | Promise<T>,
  options: WaitOptions = { timeoutMs: 15_000, intervalMs: 100 },
): Promise<T> {
  const deadlineMs = performance.now() + options.timeoutMs * PATIENCE;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
    }
    await sleep(options.intervalMs ?? 50);
  }
}
