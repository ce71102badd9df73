import type { Session } from '../session.ts';

const POLL_INTERVAL_MS = 100;

/**
 * Waits until `count` brokers are live or the timeout elapses, and returns the number of live brokers.
 * @throws ClientError
 */
export async function waitForBrokers(session: Session, count: number, timeoutMs: number): Promise<number> {
  const { clock } = session.ports;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const { brokers } = await session.admin.describeCluster();
    if (brokers.length >= count || clock.monotonicMs() >= deadlineMs) return brokers.length;
    await new Promise<void>((resolve) => clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resolve));
  }
}
