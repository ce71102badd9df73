import type { Session } from '../session.ts';
import { sleep } from '../../io/sleep.ts';

const POLL_INTERVAL_MS = 500;

export function pollDelay({ ports: { clock } }: Session): Promise<void> {
  return sleep(clock, POLL_INTERVAL_MS);
}
