/**
 * The controller acknowledges a change before the brokers have applied it, so a page that reloads immediately
 * would show the old state. The change itself has succeeded, so these waits return normally on a timeout and
 * if the state cannot be read.
 */
import { metadataRequest, type TopicMetadata } from '../../client/admin/best-effort-admin.ts';
import { METADATA } from '../../client/apis.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Caller } from '../auth/caller.ts';
import { createBestEffortAdmin } from './topics/partial-results.ts';
import { sleep } from '../../io/sleep.ts';

const MAX_PROPAGATION_WAIT_MS = 3_000;
const POLL_INTERVAL_MS = 25;

/** Polls until a change can be read back. */
export async function awaitPropagation(caller: Caller, isVisible: () => Promise<boolean>): Promise<void> {
  const { clock } = caller.ports;
  const deadlineMs = clock.monotonicMs() + MAX_PROPAGATION_WAIT_MS;
  try {
    while (!(await isVisible()) && clock.monotonicMs() < deadlineMs) await sleep(clock, POLL_INTERVAL_MS);
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
  }
}

/** Polls each live broker, so that a client reads its own write whichever one serves its next request. */
export function waitForBrokers(
  caller: Caller,
  isApplied: (broker: number) => Promise<boolean>,
): Promise<void> {
  return awaitPropagation(caller, async () => {
    const { brokers } = await caller.shared(createBestEffortAdmin).metadata([]);
    return (await Promise.all(brokers.map(({ nodeId }) => isApplied(nodeId)))).every(Boolean);
  });
}

export function waitForTopic(
  caller: Caller,
  name: string,
  isApplied: (topic: TopicMetadata) => boolean,
): Promise<void> {
  const admin = caller.shared(createBestEffortAdmin);
  return waitForBrokers(caller, async (broker) => {
    const response = await admin.send(broker, METADATA, () => metadataRequest([name]));
    return response instanceof ClientError || response.topics.every(isApplied);
  });
}
