import { ClientError } from '../../client/client-error.ts';
import type { Caller } from '../auth/caller.ts';

const POLL_INTERVAL_MS = 25;
const MAX_WAIT_MS = 2_000;

/**
 * Waits until a change can be read back. The controller acknowledges a change before the brokers have applied
 * it, so a page that reloads immediately would otherwise show the old state. The change has succeeded,
 * so this returns normally on a timeout and if the caller may no longer read the state.
 */
export async function awaitPropagation(caller: Caller, isVisible: () => Promise<boolean>): Promise<void> {
  const { clock } = caller.ports;
  const deadlineMs = clock.monotonicMs() + MAX_WAIT_MS;
  try {
    while (!(await isVisible()) && clock.monotonicMs() < deadlineMs)
      await new Promise<void>((resolve) => {
        clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resolve);
      });
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
  }
}
