import { ErrorCode } from '../../../base/errors.ts';
import { filterUntracked, findHangingTransactions } from '../../../client/admin/hanging-transactions.ts';
import { type PartitionProducer, TransactionAdmin } from '../../../client/admin/transaction-admin.ts';
import { responseError } from '../../../client/client-error.ts';
import type { TopicInfo } from '../../../client/metadata-cache.ts';
import { type Caller, CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { Empty } from '../common.ts';
import { TopicParams } from '../topics/model.ts';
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
        producerIds: producerId.map(parseProducerId),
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
    description: 'Requires Write on the transactional ID. The application must create a new producer.',
    body: AbortRequest,
    response: Empty,
    async handle({ caller, body: { transactionalId } }) {
      const transactions = caller.shared(createTransactionAdmin);
      const { state, timeoutMs } = await transactions.describe(transactionalId);
      if (state !== 'Ongoing') {
        const message = `${transactionalId} has no ongoing transaction; its state is ${state}`;
        throw kafkaError(ErrorCode.INVALID_TXN_STATE, message);
      }
      await transactions.fence(transactionalId, timeoutMs);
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
  const transactions = caller.shared(createTransactionAdmin);
  const findOpen = async (): Promise<PartitionProducer> => {
    const open = (await transactions.producers([{ topic, partition }])).find(
      (producer) =>
        String(producer.producerId) === producerId && String(producer.transactionStart) === startOffset,
    );
    if (open !== undefined) return open;
    const message = `Producer ${producerId} has no open transaction at offset ${startOffset} of ${topic}:${partition}`;
    throw new ApiError(404, 'TRANSACTION_NOT_FOUND', message);
  };
  // Aborting one partition of a transaction that its coordinator later commits would break atomicity.
  const untracked = await filterUntracked(caller.admin, transactions, [await findOpen()]);
  if (untracked.length === 0) {
    const message = 'The transaction is not hanging: its coordinator will commit or abort it';
    throw kafkaError(ErrorCode.INVALID_TXN_STATE, message);
  }
  // Look again, because the transaction may instead have completed and the producer may be in its next one.
  await transactions.abort(await findOpen());
  return {};
}

/** @throws ClientError if a topic does not exist or the caller may not describe it */
async function existingTopics(caller: Caller, names: readonly string[]): Promise<TopicInfo[]> {
  const topics = await caller.admin.describeTopics([...new Set(names)]);
  for (const { name, errorCode } of topics)
    if (errorCode !== ErrorCode.NONE) throw responseError(`topic ${name}`, errorCode);
  return topics;
}

function parseProducerId(text: string): number {
  if (Number.isSafeInteger(Number(text))) return Number(text);
  throw new ApiError(400, 'INVALID_REQUEST', `producerId must not exceed ${Number.MAX_SAFE_INTEGER}`);
}

function withInt64ProducerId<T extends { readonly producerId: number }>(
  value: T,
): Omit<T, 'producerId'> & { producerId: string } {
  return { ...value, producerId: String(value.producerId) };
}
