import type { LogEnvironment } from '../log-environment.ts';

/**
 * Calls `remove` in a later event loop iteration: after `delayMs`, or as soon as the log directory of `path`
 * is full. Leases keep unlinked files readable, so no reader depends on the delay.
 * @returns a function that cancels the call
 */
export function afterDeletionDelay(
  { clock, headroomOf }: LogEnvironment,
  path: string,
  delayMs: number,
  remove: () => void,
): () => void {
  const headroom = headroomOf?.(path);
  const fire = (): void => {
    unsubscribe?.();
    remove();
  };
  let timer = clock.schedule(clock.monotonicMs() + (headroom?.isFull === true ? 0 : delayMs), fire);
  const unsubscribe = headroom?.onFull(() => {
    clock.cancel(timer);
    timer = clock.schedule(clock.monotonicMs(), fire);
  });
  return () => {
    unsubscribe?.();
    clock.cancel(timer);
  };
}
