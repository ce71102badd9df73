/** Requests that go to one chosen node, without a client's retries. */
import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { CreateTopics, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import type { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

/** The body of a DescribeQuorum request for the metadata log. */
export const DESCRIBE_QUORUM_REQUEST = {
  topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
};

/** Creates a single-partition topic by sending the request to its first replica. */
export async function createTopic(
  cluster: VirtualBrokers,
  name: string,
  replicas: readonly number[],
): Promise<void> {
  const client = await cluster.connect(replicas[0] ?? -1);
  const { topics } = await cluster.wait(client.call(CreateTopics, 7, createTopicsRequest(name, replicas)));
  client.close();
  assert.equal(topics[0]?.errorCode, ErrorCode.NONE);
}

/** Builds a CreateTopics request for a single-partition topic. */
export function createTopicsRequest(name: string, replicas: readonly number[], timeoutMs = 30_000) {
  const assignments = [{ partitionIndex: 0, brokerIds: [...replicas] }];
  return {
    topics: [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }],
    timeoutMs,
  };
}

/** Produces one record to partition 0 and returns the error code, or NETWORK_EXCEPTION on a disconnect. */
export async function produce(client: TestClient, topic: string, acks = -1): Promise<number> {
  const topicData = [{ name: topic, partitionData: [{ index: 0, records: batchOf(['value']) }] }];
  const response = await client.call(Produce, 12, { acks, timeoutMs: 30_000, topicData }).catch(() => null);
  return response?.responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.NETWORK_EXCEPTION;
}
