/** Exponential backoff. */

/** Keeps the product finite. */
const MAX_DOUBLINGS = 32;

/** Returns the delay after `previousMs`, which is 0 before the first retry. */
export function nextBackoffMs(previousMs: number, initialMs: number, maxMs: number): number {
  return Math.min(Math.max(2 * previousMs, initialMs), maxMs);
}

/** Returns the delay before a retry, counted from 0. */
export function backoffMsFor(retry: number, initialMs: number, maxMs: number): number {
  return nextBackoffMs(initialMs * 2 ** (Math.min(retry, MAX_DOUBLINGS) - 1), initialMs, maxMs);
}
