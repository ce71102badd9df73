/**
 * AddPartitionsToTxn, versions 0–5. Versions 0–3 are sent by clients and add either all partitions or none.
 * Versions 4–5 are sent by partition leaders to add a partition on its first write, or to verify that it is
 * part of the transaction (KIP-890).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from '../../../protocol/messages/add-partitions-to-txn.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { TransactionPartitions } from '../../../coordinator/transaction/transaction.ts';
import type { ProducerIdentity } from '../../../coordinator/transaction/transaction-shard.ts';
import { isInternalTopic } from '../../../metadata/topics/internal-topics.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';
import type { TransactionCoordinator } from '../../coordinators/transaction-coordinator.ts';
import type { Services } from '../services.ts';
import { downgradeFencedError } from './fenced-error.ts';

const FIRST_VERSION_WITH_FENCED = 2;
const FIRST_BROKER_VERSION = 4;
/** Leaders add partitions, rather than verify them, only for producers that use transaction version 2. */
const TRANSACTION_V2 = 2;

type Topics = AddPartitionsToTxnRequest['v3AndBelowTopics'];
type Response = InputOf<typeof AddPartitionsToTxnResponse>;
type TopicResults = Response['resultsByTopicV3AndBelow'];
type Context = RequestContext<Response>;
type PartitionErrorLookup = (topic: string, partition: number) => ErrorCode;

export function addPartitionsToTxnApi(services: Services, transactions: TransactionCoordinator): ApiHandler {
  return api({
    apiKey: ApiKey.ADD_PARTITIONS_TO_TXN,
    minVersion: 0,
    maxVersion: 5,
    request: AddPartitionsToTxnRequest,
    response: AddPartitionsToTxnResponse,
    handle(context, request) {
      if (context.apiVersion >= FIRST_BROKER_VERSION) addForBroker(services, transactions, context, request);
      else addForClient(services, transactions, context, request);
    },
  });
}

function addForClient(
  services: Services,
  transactions: TransactionCoordinator,
  context: Context,
  request: AddPartitionsToTxnRequest,
): void {
  const transactionalId = request.v3AndBelowTransactionalId;
  const topics = request.v3AndBelowTopics;
  const respond = (errorFor: PartitionErrorLookup): void => {
    if (!context.cancelled)
      context.respond({
        throttleTimeMs: 0,
        resultsByTransaction: [],
        resultsByTopicV3AndBelow: buildTopicResults(topics, errorFor),
      });
  };
  const { authorizer, metadataCache } = services;
  if (!authorizer.authorize(context, AclOperation.WRITE, ResourceType.TRANSACTIONAL_ID, transactionalId))
    return respond(() => ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  if (transactionalId === '') return respond(() => ErrorCode.INVALID_REQUEST);
  const checkPartition: PartitionErrorLookup = (topic, partition) => {
    const canWrite =
      !isInternalTopic(topic) && authorizer.authorize(context, AclOperation.WRITE, ResourceType.TOPIC, topic);
    if (!canWrite) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    return checkPartitionExists(metadataCache, topic, partition);
  };
  const rejection = validatePartitions(topics, checkPartition);
  if (rejection !== null) return respond(rejection);
  const producer = {
    producerId: request.v3AndBelowProducerId,
    producerEpoch: request.v3AndBelowProducerEpoch,
  };
  return transactions.addPartitions(
    transactionalId,
    producer,
    toTransactionPartitions(topics),
    (errorCode, result) =>
      respond(() =>
        downgradeFencedError(result ?? errorCode, context.apiVersion >= FIRST_VERSION_WITH_FENCED),
      ),
  );
}

function addForBroker(
  { authorizer, metadataCache }: Services,
  transactions: TransactionCoordinator,
  context: Context,
  { transactions: requested }: AddPartitionsToTxnRequest,
): void {
  if (!authorizer.authorize(context, AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_RESOURCE))
    return context.respond({
      throttleTimeMs: 0,
      errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
      resultsByTransaction: [],
      resultsByTopicV3AndBelow: [],
    });
  const results: NonNullable<Response['resultsByTransaction']>[number][] = [];
  // The extra count keeps synchronous completions from sending the response before the loop ends.
  let pending = requested.length + 1;
  const finish = (): void => {
    if (--pending === 0 && !context.cancelled)
      context.respond({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        resultsByTransaction: results,
        resultsByTopicV3AndBelow: [],
      });
  };
  for (const { transactionalId, topics, verifyOnly, ...producer } of requested) {
    const done = (errorFor: PartitionErrorLookup): void => {
      results.push({ transactionalId, topicResults: buildTopicResults(topics, errorFor) });
      finish();
    };
    const rejection = validatePartitions(topics, (topic, partition) =>
      checkPartitionExists(metadataCache, topic, partition),
    );
    if (rejection !== null) done(rejection);
    else if (transactionalId === '') done(() => ErrorCode.INVALID_REQUEST);
    else if (verifyOnly) verify(transactions, transactionalId, producer, topics, done);
    else
      transactions.write(
        transactionalId,
        (shard) =>
          shard.addPartitions(transactionalId, producer, toTransactionPartitions(topics), TRANSACTION_V2),
        (errorCode, result) => done(() => result ?? errorCode),
      );
  }
  return finish();
}

/**
 * A partition that is missing from the coordinator's metadata must be rejected, because the coordinator would
 * treat it as deleted and write no marker to it.
 */
function checkPartitionExists(metadataCache: MetadataCache, topic: string, partition: number): ErrorCode {
  return metadataCache.hasPartition(topic, partition) ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
}

/**
 * Returns per-partition error codes if any partition is invalid, in which case none is added. Returns null if
 * all are valid.
 */
function validatePartitions(
  topics: Topics,
  checkPartition: PartitionErrorLookup,
): PartitionErrorLookup | null {
  const isRejected = topics.some(({ name, partitions }) =>
    partitions.some((partition) => checkPartition(name, partition) !== ErrorCode.NONE),
  );
  if (!isRejected) return null;
  return (topic, partition) => {
    const errorCode = checkPartition(topic, partition);
    return errorCode === ErrorCode.NONE ? ErrorCode.OPERATION_NOT_ATTEMPTED : errorCode;
  };
}

function verify(
  transactions: TransactionCoordinator,
  transactionalId: string,
  producer: ProducerIdentity,
  topics: Topics,
  done: (errorFor: PartitionErrorLookup) => void,
): void {
  transactions.write(
    transactionalId,
    (shard) => shard.verifyPartitions(transactionalId, producer, toTransactionPartitions(topics)),
    (errorCode, verified) =>
      done((topic, partition) => {
        if (verified === null || verified.errorCode !== ErrorCode.NONE)
          return verified?.errorCode ?? errorCode;
        const isInTransaction = verified.partitions.get(topic)?.has(partition) === true;
        return isInTransaction ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE;
      }),
  );
}

/** Merges duplicate topics. */
function toTransactionPartitions(topics: Topics): TransactionPartitions {
  const byTopic = new Map<string, Set<number>>();
  for (const { name, partitions } of topics)
    for (const partition of partitions)
      byTopic.set(name, (byTopic.get(name) ?? new Set<number>()).add(partition));
  return byTopic;
}

function buildTopicResults(topics: Topics, errorFor: PartitionErrorLookup): TopicResults {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: errorFor(name, partitionIndex),
    })),
  }));
}
