import { BrokerError } from '../../base/broker-error.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';

/** Error code of an aborted startup. */
export const START_ABANDONED = 'START_ABANDONED';

/** How long an aborted startup may still take to complete. */
const GRACE_PERIOD_MS = 3_000;

/**
 * Awaits a startup phase that needs a controller. Once `signal` aborts, waits only for a grace period,
 * because the controllers may have stopped too.
 * @throws BrokerError `START_ABANDONED`
 */
export async function unlessAborted(
  work: Promise<void>,
  clock: Clock,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (signal === undefined) return await work;
  let timer: TimerHandle | null = null;
  const aborted = Promise.withResolvers<never>();
  const onAbort = (): void => {
    timer = clock.schedule(clock.monotonicMs() + GRACE_PERIOD_MS, () =>
      aborted.reject(new BrokerError(START_ABANDONED, 'stopped while waiting for a controller')),
    );
  };
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  try {
    await Promise.race([work, aborted.promise]);
  } finally {
    signal.removeEventListener('abort', onAbort);
    if (timer !== null) clock.cancel(timer);
  }
}
