import { ErrorCode } from '../../../base/errors.ts';
import { abortHangingTransaction, abortTransaction } from '../../../client/admin/abort-transaction.ts';
import { findHangingTransactions } from '../../../client/admin/hanging-transactions.ts';
import { type PartitionProducer, TransactionAdmin } from '../../../client/admin/transaction-admin.ts';
import { responseError } from '../../../client/client-error.ts';
import type { TopicInfo } from '../../../client/metadata-cache.ts';
import { type Caller, CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import { kafkaError, throwAsConflict } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { Empty } from '../common.ts';
import { TopicParams } from '../topics/model.ts';
import { parseInt64 } from '../topics/partial-results.ts';
import {
  AbortHangingRequest,
  AbortRequest,
  HangingQuery,
  type HangingTransaction,
  HangingTransactions,
  OpenTransactions,
  Transaction,
  TransactionList,
  TransactionQuery,
  TransactionsQuery,
} from './model.ts';

const tag = 'Transactions';

export const TRANSACTION_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listTransactions',
    method: 'GET',
    path: '/transactions',
    tag,
    summary: 'List transactional IDs',
    query: TransactionsQuery,
    response: TransactionList,
    async handle({ caller, query }) {
      const { search = '', state = [], producerId = [], olderThanMs, limit } = query;
      const listed = await caller.shared(createTransactionAdmin).list({
        states: state,
        producerIds: producerId.map((id) => parseInt64('producerId', id)),
        ...(olderThanMs === undefined ? {} : { olderThanMs }),
      });
      const part = search.toLowerCase();
      const matches = listed.filter(({ transactionalId }) => transactionalId.toLowerCase().includes(part));
      return { transactions: matches.slice(0, limit).map(withInt64ProducerId), total: matches.length };
    },
  }),
  jsonRoute({
    id: 'describeTransaction',
    method: 'GET',
    path: '/transactions/describe',
    tag,
    summary: 'Describe a transactional ID and its open transaction',
    query: TransactionQuery,
    response: Transaction,
    async handle({ caller, query }) {
      const described = await caller.shared(createTransactionAdmin).describe(query.transactionalId);
      return { ...withInt64ProducerId(described), partitions: [...described.partitions] };
    },
  }),
  jsonRoute({
    id: 'abortTransaction',
    method: 'POST',
    path: '/transactions/abort',
    tag,
    summary: 'Abort an ongoing transaction by fencing its producer',
    description:
      'Requires Write on the transactional ID. The application must create a new producer. With the fields ' +
      'of a description, fails with 409 and PREVIEW_CHANGED if that transaction has ended. After ' +
      'ABORT_UNCONFIRMED, describe the transaction again.',
    body: AbortRequest,
    response: Empty,
    async handle({ caller, body: { producerId, ...previewed } }) {
      await abortTransaction(caller.shared(createTransactionAdmin), {
        ...previewed,
        producerId: producerId === undefined ? undefined : parseInt64('producerId', producerId),
      }).catch(throwAsConflict);
      return {};
    },
  }),
  jsonRoute({
    id: 'findHangingTransactions',
    method: 'GET',
    path: '/transactions/hanging',
    tag,
    summary: 'Find open transactions that are unknown to their coordinator',
    description:
      'Requires Read on the searched topics. Fails with 403 or 503 if a transaction may only appear to ' +
      'hang, because an ACL hides its transactional ID or its coordinator is offline. After 15 idle ' +
      'minutes, a missing ACL only causes a warning.',
    query: HangingQuery,
    response: HangingTransactions,
    handle: ({ caller, query }) => findHanging(caller, query.topic ?? [], query.olderThanMs),
  }),
  jsonRoute({
    id: 'abortHangingTransaction',
    method: 'POST',
    path: '/transactions/hanging/abort',
    tag,
    summary: 'Abort a hanging transaction on one partition',
    description:
      'Fails with 409 if a coordinator tracks the transaction, and with 503 if a coordinator is offline. ' +
      'Requires Alter on the cluster, Read on the topic, and Describe on all transactional IDs and on ' +
      '`__transaction_state`.',
    body: AbortHangingRequest,
    response: Empty,
    handle: ({ caller, body }) => abortHanging(caller, body),
  }),
  jsonRoute({
    id: 'listOpenTransactions',
    method: 'GET',
    path: '/topics/{topic}/transactions',
    tag,
    summary: 'List the open transactions in a topic',
    description: 'Requires Read on the topic.',
    params: TopicParams,
    response: OpenTransactions,
    handle: ({ caller, params }) => listOpen(caller, params.topic),
  }),
];

function createTransactionAdmin({ ports, clientOptions }: Caller): TransactionAdmin {
  const timeouts = { timeoutMs: CLUSTER_TIMEOUT_MS, requestTimeoutMs: CLUSTER_TIMEOUT_MS };
  return new TransactionAdmin(ports, { ...clientOptions, ...timeouts });
}

async function findHanging(
  caller: Caller,
  names: readonly string[],
  olderThanMs: number,
): Promise<HangingTransactions> {
  const topics =
    names.length === 0 ? await caller.admin.describeTopics(null) : await existingTopics(caller, names);
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partition, leader }) => ({ topic: name, partition, leader })),
  );
  const online = all.filter(({ leader }) => leader >= 0);
  const { hanging, warning } = await findHangingTransactions(
    caller.admin,
    caller.shared(createTransactionAdmin),
    online,
    { nowMs: caller.ports.clock.wallMs(), olderThanMs },
  );
  return {
    transactions: hanging.map(toPartitionTransaction),
    searchedPartitions: online.length,
    offlinePartitions: all.length - online.length,
    warning,
  };
}

async function listOpen(caller: Caller, topic: string): Promise<OpenTransactions> {
  const all = (await existingTopics(caller, [topic])).flatMap(({ partitions }) => partitions);
  const online = all.filter(({ leader }) => leader >= 0).map(({ partition }) => ({ topic, partition }));
  const admin = caller.shared(createTransactionAdmin);
  const open = (await admin.producers(online)).filter(({ transactionStart }) => transactionStart !== null);
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))];
  const states = ['Ongoing', 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence'];
  const listed = open.length === 0 ? [] : await admin.list({ producerIds, states });
  const ids = new Map(listed.map(({ producerId, transactionalId }) => [producerId, transactionalId]));
  return {
    transactions: open.map((producer) => ({
      ...toPartitionTransaction(producer),
      transactionalId: ids.get(producer.producerId) ?? null,
    })),
    offlinePartitions: all.length - online.length,
  };
}

function toPartitionTransaction(producer: PartitionProducer): HangingTransaction {
  return {
    topic: producer.topic,
    partition: producer.partition,
    producerId: String(producer.producerId),
    producerEpoch: producer.producerEpoch,
    startOffset: String(producer.transactionStart),
    lastWriteTimeMs: producer.lastTimeMs,
  };
}

async function abortHanging(caller: Caller, request: AbortHangingRequest): Promise<Empty> {
  const { topic, partition, producerId, startOffset } = request;
  const [info] = await existingTopics(caller, [topic]);
  if (info?.partitions[partition] === undefined)
    throw kafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Topic ${topic} has no partition ${partition}`);
  await abortHangingTransaction(caller.admin, caller.shared(createTransactionAdmin), {
    topic,
    partition,
    producerId: parseInt64('producerId', producerId),
    startOffset: parseInt64('startOffset', startOffset),
  }).catch(throwAsConflict);
  return {};
}

/** @throws ClientError if a topic does not exist or the caller may not describe it */
async function existingTopics(caller: Caller, names: readonly string[]): Promise<TopicInfo[]> {
  const topics = await caller.admin.describeTopics([...new Set(names)]);
  for (const { name, errorCode } of topics)
    if (errorCode !== ErrorCode.NONE) throw responseError(`topic ${name}`, errorCode);
  return topics;
}

function withInt64ProducerId<T extends { readonly producerId: number }>(
  value: T,
): Omit<T, 'producerId'> & { producerId: string } {
  return { ...value, producerId: String(value.producerId) };
}
