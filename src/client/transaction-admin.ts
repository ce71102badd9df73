import { ErrorCode } from '../base/errors.ts';
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from '../protocol/messages/describe-producers.ts';
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from '../protocol/messages/describe-transactions.ts';
import { ListTransactionsRequest, ListTransactionsResponse } from '../protocol/messages/list-transactions.ts';
import type { AdminOptions } from './admin.ts';
import { callOf } from './apis.ts';
import type { Call } from './call.ts';
import { brokerAnswer, ClientError, type Done } from './client-error.ts';
import { type ClientPorts, Cluster } from './cluster.ts';
import { byPartition, type TopicPartition } from './consumer-protocol.ts';
import { Coordinators } from './coordinators.ts';
import { byTopic } from './elections.ts';
import { retrying } from './retrying.ts';
import { WRITE_TXN_MARKERS } from './transaction-apis.ts';

const LIST_TRANSACTIONS = callOf(ListTransactionsRequest, ListTransactionsResponse);
const DESCRIBE_TRANSACTIONS = callOf(DescribeTransactionsRequest, DescribeTransactionsResponse);
const DESCRIBE_PRODUCERS = callOf(DescribeProducersRequest, DescribeProducersResponse);

/** The first ListTransactions version that filters by transactional ID pattern (KIP-1152). */
const LIST_WITH_PATTERN = 2;
/** The first ListTransactions version that filters by duration (KIP-994). */
const LIST_WITH_DURATION = 1;

export interface TransactionListing {
  readonly transactionalId: string;
  readonly producerId: number;
  /** For example `Ongoing` or `CompleteCommit`. */
  readonly state: string;
  readonly coordinator: number;
}

/** Selects transactions. An omitted field matches all. */
export interface TransactionFilter {
  readonly states?: readonly string[];
  readonly producerIds?: readonly number[];
  /** Matches transactions that have been open longer than this. */
  readonly olderThanMs?: number;
  /** An RE2 regular expression that must match the entire transactional ID. */
  readonly pattern?: string;
}

/** The coordinator's state for a transactional ID. */
export interface TransactionDescription {
  readonly transactionalId: string;
  readonly coordinator: number;
  readonly state: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timeoutMs: number;
  /** Null if no transaction is open. */
  readonly startTimeMs: number | null;
  readonly partitions: readonly TopicPartition[];
}

/** The state that a partition leader keeps for a producer. */
export interface PartitionProducer extends TopicPartition {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 until the producer's first transaction marker is written to this partition. */
  readonly coordinatorEpoch: number;
  readonly lastSequence: number;
  readonly lastTimeMs: number;
  /** The first offset of the producer's open transaction, or null if there is none. */
  readonly transactionStart: number | null;
}

/**
 * Admin client for inspecting and aborting transactions. Methods retry on retriable errors until the timeout.
 */
export class TransactionAdmin {
  readonly #cluster: Cluster;
  readonly #timeoutMs: number;
  readonly #coordinators: Coordinators;

  constructor(ports: ClientPorts, options: AdminOptions) {
    this.#cluster = new Cluster(ports, options);
    this.#timeoutMs = options.timeoutMs ?? 60_000;
    this.#coordinators = new Coordinators(this.#cluster, this.#timeoutMs, 'transactional id');
  }

  /**
   * Lists the transactions of all coordinators, sorted by transactional ID.
   * @throws ClientError if any broker does not respond.
   */
  async list(filter: TransactionFilter = {}): Promise<TransactionListing[]> {
    const { states = [], producerIds = [], olderThanMs = -1, pattern = null } = filter;
    const request = {
      stateFilters: states,
      producerIdFilters: producerIds,
      durationFilter: olderThanMs,
      transactionalIdPattern: pattern,
    };
    const needed = pattern !== null ? LIST_WITH_PATTERN : olderThanMs >= 0 ? LIST_WITH_DURATION : 0;
    const call = { ...LIST_TRANSACTIONS, minVersion: needed };
    const listed: TransactionListing[] = [];
    for (const [coordinator, { transactionStates }] of await this.#coordinators.askAll(call, request))
      for (const { transactionalId, producerId, transactionState } of transactionStates)
        listed.push({ transactionalId, producerId, state: transactionState, coordinator });
    return listed.sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
  }

  /** @throws ClientError */
  async describe(transactionalId: string): Promise<TransactionDescription> {
    const { transactionStates } = await this.#coordinators.send(transactionalId, {
      call: DESCRIBE_TRANSACTIONS,
      prepare: () => ({ transactionalIds: [transactionalId] }),
      errorCodeOf: (answer) => answer.transactionStates[0]?.errorCode ?? ErrorCode.NONE,
    });
    const [found] = transactionStates;
    const errorCode = found?.errorCode ?? ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
    if (found === undefined || errorCode !== ErrorCode.NONE)
      throw brokerAnswer(`transactional id ${transactionalId}`, errorCode);
    const startMs = Number(found.transactionStartTimeMs);
    return {
      transactionalId,
      coordinator: await this.#coordinators.find(transactionalId),
      state: found.transactionState,
      producerId: found.producerId,
      producerEpoch: found.producerEpoch,
      timeoutMs: found.transactionTimeoutMs,
      startTimeMs: startMs < 0 || found.topics.length === 0 ? null : startMs,
      partitions: found.topics
        .flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
        .sort(byPartition),
    };
  }

  /**
   * Returns the active producers of the partitions, sorted by partition and producer ID.
   * @throws ClientError
   */
  async producers(partitions: readonly TopicPartition[]): Promise<PartitionProducer[]> {
    const found: PartitionProducer[] = [];
    const answers = await this.#askLeaders(partitions, {
      call: DESCRIBE_PRODUCERS,
      requestOf: (topics) => ({ topics }),
      outcomesOf: ({ topics }) =>
        topics.flatMap(({ name, partitions: answered }) => outcomes(name, answered)),
    });
    for (const answer of answers)
      for (const { name: topic, partitions: answered } of answer.topics)
        for (const { partitionIndex: partition, activeProducers } of answered)
          for (const { currentTxnStartOffset, lastTimestamp, ...producer } of activeProducers)
            found.push({
              topic,
              partition,
              producerId: producer.producerId,
              producerEpoch: producer.producerEpoch,
              coordinatorEpoch: producer.coordinatorEpoch,
              lastSequence: producer.lastSequence,
              lastTimeMs: Number(lastTimestamp),
              transactionStart: currentTxnStartOffset < 0 ? null : currentTxnStartOffset,
            });
    return found.sort((a, b) => byPartition(a, b) || a.producerId - b.producerId);
  }

  /**
   * Aborts a hanging transaction by writing an abort marker directly to one partition, bypassing the
   * coordinator.
   * @throws ClientError
   */
  async abort({ topic, partition, ...producer }: PartitionProducer): Promise<void> {
    const marker = {
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      transactionResult: false,
      coordinatorEpoch: Math.max(0, producer.coordinatorEpoch),
    };
    await this.#askLeaders([{ topic, partition }], {
      call: WRITE_TXN_MARKERS,
      requestOf: (topics) => ({ markers: [{ ...marker, topics }] }),
      outcomesOf: ({ markers }) =>
        markers.flatMap(({ topics }) => topics.flatMap(({ name, partitions }) => outcomes(name, partitions))),
    });
  }

  /** Closes the client immediately. Requests in flight fail. */
  close(): void {
    this.#cluster.close();
  }

  /**
   * Sends a request to each partition leader, and starts over if any of them has lost leadership or is
   * unreachable.
   */
  #askLeaders<Request, Response>(
    partitions: readonly TopicPartition[],
    question: LeaderQuestion<Request, Response>,
  ): Promise<Response[]> {
    const cluster = this.#cluster;
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    return retrying(cluster, this.#timeoutMs, (done: Done<Response[]>) =>
      cluster.refresh(topics, false, (error) => {
        if (error !== null) return done(error);
        const leaders = Map.groupBy(partitions, ({ topic, partition }) =>
          cluster.metadata.leader(topic, partition),
        );
        const [lost] = leaders.get(-1) ?? [];
        if (lost === undefined) return this.#askEach([...leaders], question, [], done);
        const errorCode = cluster.metadata.topic(lost.topic)?.errorCode || ErrorCode.LEADER_NOT_AVAILABLE;
        return done(brokerAnswer(`find the leader of ${lost.topic}:${lost.partition}`, errorCode));
      }),
    );
  }

  #askEach<Request, Response>(
    [next, ...later]: readonly (readonly [number, readonly TopicPartition[]])[],
    question: LeaderQuestion<Request, Response>,
    answers: readonly Response[],
    done: Done<Response[]>,
  ): void {
    if (next === undefined) return done([...answers]);
    const { call, requestOf, outcomesOf } = question;
    const topics = [...byTopic(next[1])].map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
    const options = { timeoutMs: this.#timeoutMs };
    return this.#cluster.send(
      next[0],
      call,
      () => requestOf(topics),
      options,
      (answer) => {
        if (answer instanceof ClientError) return done(answer);
        const failed = outcomesOf(answer).find(({ errorCode }) => errorCode !== ErrorCode.NONE);
        if (failed === undefined) return this.#askEach(later, question, [...answers, answer], done);
        return done(brokerAnswer(`${call.name} for ${failed.place}`, failed.errorCode));
      },
    );
  }
}

/** Describes how to build a per-leader request and how to extract the partition results from its response. */
interface LeaderQuestion<Request, Response> {
  readonly call: Call<Request, Response>;
  readonly requestOf: (
    topics: { readonly name: string; readonly partitionIndexes: readonly number[] }[],
  ) => Request;
  readonly outcomesOf: (answer: Response) => readonly Outcome[];
}

interface Outcome {
  /** Formatted as `topic:partition`. */
  readonly place: string;
  readonly errorCode: ErrorCode;
}

function outcomes(
  topic: string,
  partitions: readonly { readonly partitionIndex: number; readonly errorCode: ErrorCode }[],
): Outcome[] {
  return partitions.map(({ partitionIndex, errorCode }) => ({
    place: `${topic}:${partitionIndex}`,
    errorCode,
  }));
}
