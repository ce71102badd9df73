import type { Clock } from './clock.ts';

/** Resolves after `durationMs`, or as soon as `signal` is aborted. */
export function sleep(clock: Clock, durationMs: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      clock.cancel(timer);
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = clock.schedule(clock.monotonicMs() + durationMs, wake);
    signal?.addEventListener('abort', wake);
  });
}
