/**
 * The controller acknowledges a change before the brokers apply it. Waiting for them lets a client read
 * its own write, whichever broker serves its next request.
 */
import { metadataRequest, type TopicMetadata } from '../../../client/admin/best-effort-admin.ts';
import { METADATA } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { Caller } from '../../auth/caller.ts';
import { createBestEffortAdmin } from './partial-results.ts';

const MAX_PROPAGATION_WAIT_MS = 3_000;
const POLL_INTERVAL_MS = 25;

/** Polls each live broker until `isApplied`. Never fails, because the change itself has succeeded. */
export async function waitForBrokers(
  caller: Caller,
  isApplied: (broker: number) => Promise<boolean>,
): Promise<void> {
  const { clock } = caller.ports;
  const deadlineMs = clock.monotonicMs() + MAX_PROPAGATION_WAIT_MS;
  const poll = async (broker: number): Promise<void> => {
    while (!(await isApplied(broker)) && clock.monotonicMs() < deadlineMs)
      await new Promise<void>((resolve) => {
        clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, resolve);
      });
  };
  try {
    const { brokers } = await caller.shared(createBestEffortAdmin).metadata([]);
    await Promise.all(brokers.map(({ nodeId }) => poll(nodeId)));
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
  }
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
