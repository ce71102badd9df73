import type { Session } from '../session.ts';

const POLL_INTERVAL_MS = 100;

/** Calls `read` until its result is accepted or the timeout elapses, and returns the last result. */
export async function pollUntil<T>(
  { ports: { clock } }: Session,
  read: () => Promise<T>,
  accepts: (result: T) => boolean,
  timeoutMs: number,
): Promise<T> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const result = await read();
    if (accepts(result) || clock.monotonicMs() >= deadlineMs) return result;
    await new Promise<void>((resolve) => clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resolve));
  }
}

/** Waits until `count` brokers are live or the timeout elapses, and returns the number of live brokers. */
export function waitForBrokers(session: Session, count: number, timeoutMs: number): Promise<number> {
  const countLive = async (): Promise<number> => (await session.admin.describeCluster()).brokers.length;
  return pollUntil(session, countLive, (live) => live >= count, timeoutMs);
}
