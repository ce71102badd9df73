import type { Session } from '../session.ts';
import { sleep } from '../../io/sleep.ts';

const POLL_INTERVAL_MS = 100;

/** Waits until `count` brokers are live or the timeout elapses, and returns the number of live brokers. */
export async function waitForBrokers(
  { admin, ports: { clock } }: Session,
  count: number,
  timeoutMs: number,
): Promise<number> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const live = (await admin.describeCluster()).brokers.length;
    if (live >= count || clock.monotonicMs() >= deadlineMs) return live;
    await sleep(clock, POLL_INTERVAL_MS);
  }
}
