/** Requests that add state to a broker. None is retried. */
import { InitProducerId, OffsetCommit, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';

export const TOPIC = 't';

export function initProducer(client: TestClient, transactionalId: string | null = null) {
  return client.call(InitProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 });
}

export function idempotentBatch(producerId: number, baseSequence: number, timestampMs?: number): Buffer {
  return batchOf(['v'], { producerId, producerEpoch: 0, baseSequence }, timestampMs);
}

export function produceRequest(records: Buffer, index = 0) {
  return { acks: -1, timeoutMs: 30_000, topicData: [{ name: TOPIC, partitionData: [{ index, records }] }] };
}

/** Returns the error code. */
export async function append(client: TestClient, records: Buffer, partition = 0): Promise<number> {
  const { responses } = await client.call(Produce, 11, produceRequest(records, partition));
  return responses[0]?.partitionResponses[0]?.errorCode ?? -1;
}

/** Commits an offset for the first `partitionCount` partitions and returns the error code. */
export async function commit(
  client: TestClient,
  groupId: string,
  partitionCount = 1,
  committedOffset = 0,
): Promise<number> {
  const partitions = Array.from({ length: partitionCount }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: '',
  }));
  const { topics } = await client.call(OffsetCommit, 8, {
    groupId,
    generationIdOrMemberEpoch: -1,
    memberId: '',
    topics: [{ name: TOPIC, partitions }],
  });
  return topics[0]?.partitions[0]?.errorCode ?? -1;
}
