import type { Session } from '../session.ts';

const POLL_INTERVAL_MS = 500;

export function pollDelay({ ports: { clock } }: Session): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resolve);
  });
}
