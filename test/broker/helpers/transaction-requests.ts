/**
 * Helpers that each send one transaction request and return error names. They neither retry nor advance time.
 */
import { errorName } from '../../../src/base/errors.ts';
import {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../../src/protocol/messages/txn-offset-commit.ts';
import {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '../../../src/protocol/messages/write-txn-markers.ts';
import type { InputOf } from '../../../src/protocol/schema.ts';
import {
  AddPartitionsToTxn,
  DescribeProducers,
  DescribeTransactions,
  EndTxn,
  InitProducerId,
  Produce,
} from './apis.ts';
import { batchOf } from './broker-harness.ts';
import type { TestClient } from './test-client.ts';

const TxnOffsetCommit = { request: TxnOffsetCommitRequest, response: TxnOffsetCommitResponse };
const WriteTxnMarkers = { request: WriteTxnMarkersRequest, response: WriteTxnMarkersResponse };

/** The identity of a transactional producer in requests. */
export interface Producer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** One batch of a Produce request, for partition 0 of a topic. */
export interface Write {
  readonly topic: string;
  readonly sequence: number;
  /** Overrides the producer of the request. */
  readonly producer?: Producer;
}

/** Sends InitProducerId for a new producer instance. */
export async function initProducer(
  client: TestClient,
  transactionalId: string,
): Promise<Producer & { readonly error: string }> {
  const request = { transactionalId, transactionTimeoutMs: 60_000 };
  const { errorCode, producerId, producerEpoch } = await client.call(InitProducerId, 5, request);
  return { transactionalId, producerId, producerEpoch, error: errorName(errorCode) };
}

/**
 * Sends the client form (v3) of AddPartitionsToTxn, with one topic entry per element of `partitions`. Returns
 * the error of the first partition only.
 */
export async function addPartitions(
  client: TestClient,
  producer: Producer,
  partitions: readonly (readonly [string, number])[],
): Promise<string> {
  const response = await client.call(AddPartitionsToTxn, 3, {
    v3AndBelowTransactionalId: producer.transactionalId,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: partitions.map(([name, partition]) => ({ name, partitions: [partition] })),
  });
  return errorName(response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1);
}

/** Sends Produce and returns the error of each write, separated by spaces. */
export async function produce(
  client: TestClient,
  version: number,
  producer: Producer,
  writes: readonly Write[],
): Promise<string> {
  const topicData = writes.map(({ topic, sequence, producer: { producerId, producerEpoch } = producer }) => {
    const records = batchOf(['x'], {
      producerId,
      producerEpoch,
      baseSequence: sequence,
      transactional: true,
    });
    return { name: topic, partitionData: [{ index: 0, records }] };
  });
  const { transactionalId } = producer;
  const { responses } = await client.call(Produce, version, {
    transactionalId,
    acks: -1,
    timeoutMs: 30_000,
    topicData,
  });
  return responses
    .map(({ partitionResponses }) => errorName(partitionResponses[0]?.errorCode ?? -1))
    .join(' ');
}

export async function endTxn(
  client: TestClient,
  version: number,
  producer: Producer,
  committed: boolean,
): Promise<string> {
  return errorName((await client.call(EndTxn, version, { ...producer, committed })).errorCode);
}

/**
 * Sends TxnOffsetCommit for partition 0 of each topic in group `g`. Returns the errors, separated by spaces.
 */
export async function commitOffsets(
  client: TestClient,
  version: number,
  request: Producer & Partial<Omit<InputOf<typeof TxnOffsetCommitRequest>, 'topics'>>,
  topics: readonly string[],
): Promise<string> {
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
  const body = { groupId: 'g', ...request, topics: topics.map((name) => ({ name, partitions })) };
  const response = await client.call(TxnOffsetCommit, version, body);
  return response.topics.map((topic) => errorName(topic.partitions[0]?.errorCode ?? -1)).join(' ');
}

/** Sends WriteTxnMarkers with an abort marker for partition 0 of a topic. */
export async function writeAbortMarker(
  client: TestClient,
  producer: Producer,
  topic: string,
): Promise<string> {
  const topics = [{ name: topic, partitionIndexes: [0] }];
  const markers = [{ ...producer, transactionResult: false, topics, coordinatorEpoch: 0 }];
  const response = await client.call(WriteTxnMarkers, 1, { markers });
  return errorName(response.markers[0]?.topics[0]?.partitions[0]?.errorCode ?? -1);
}

/** Returns the transaction's state and partitions, such as `Ongoing a-0 a-1`. */
export async function stateOf(client: TestClient, { transactionalId }: Producer): Promise<string> {
  const response = await client.call(DescribeTransactions, 0, { transactionalIds: [transactionalId] });
  const { transactionState, topics = [] } = response.transactionStates[0] ?? {};
  const names = topics.flatMap(({ topic, partitions }) => partitions.map((index) => `${topic}-${index}`));
  return [transactionState, ...names].join(' ');
}

/** Counts the open transactions in partition 0 of a topic. */
export async function countOpenTransactions(client: TestClient, topic: string): Promise<number> {
  const response = await client.call(DescribeProducers, 0, {
    topics: [{ name: topic, partitionIndexes: [0] }],
  });
  const producers = response.topics[0]?.partitions[0]?.activeProducers ?? [];
  return producers.filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0).length;
}
