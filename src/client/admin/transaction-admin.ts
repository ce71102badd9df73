import { ErrorCode } from '../../base/errors.ts';
import {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from '../../protocol/messages/describe-producers.ts';
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from '../../protocol/messages/describe-transactions.ts';
import {
  ListTransactionsRequest,
  ListTransactionsResponse,
} from '../../protocol/messages/list-transactions.ts';
import { sleep } from '../../io/sleep.ts';
import type { AdminOptions } from './admin.ts';
import { defineCall, INIT_PRODUCER_ID } from '../apis.ts';
import type { Call } from '../call.ts';
import { responseError, ClientError, type Done } from '../client-error.ts';
import { type ClientPorts, Cluster } from '../cluster.ts';
import { compareTopicPartitions, type TopicPartition } from '../consumer-protocol.ts';
import { CoordinatorClient } from '../coordinator-client.ts';
import { groupPartitionsByTopic } from './elections.ts';
import { withRetries } from '../retry.ts';
import { WRITE_TXN_MARKERS } from '../transaction-apis.ts';

const LIST_TRANSACTIONS = defineCall(ListTransactionsRequest, ListTransactionsResponse);
export const DESCRIBE_TRANSACTIONS = defineCall(DescribeTransactionsRequest, DescribeTransactionsResponse);
const DESCRIBE_PRODUCERS = defineCall(DescribeProducersRequest, DescribeProducersResponse);

/** The first ListTransactions version that filters by transactional ID pattern (KIP-1152). */
const PATTERN_FILTER_MIN_VERSION = 2;
/** The first ListTransactions version that filters by duration (KIP-994). */
const DURATION_FILTER_MIN_VERSION = 1;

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

export interface TransactionStatus extends Omit<TransactionDescription, 'coordinator' | 'startTimeMs'> {
  /** Identifies the latest transaction, also after it has ended. -1 if the producer has begun none. */
  readonly startTimeMs: number;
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
  readonly #coordinators: CoordinatorClient;

  constructor(ports: ClientPorts, options: AdminOptions) {
    this.#cluster = new Cluster(ports, options);
    this.#timeoutMs = options.timeoutMs ?? 60_000;
    this.#coordinators = new CoordinatorClient(this.#cluster, this.#timeoutMs, 'transactional id');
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
    const minVersion =
      pattern !== null ? PATTERN_FILTER_MIN_VERSION : olderThanMs >= 0 ? DURATION_FILTER_MIN_VERSION : 0;
    const call = { ...LIST_TRANSACTIONS, minVersion };
    const listings: TransactionListing[] = [];
    for (const [coordinator, { transactionStates }] of await this.#coordinators.sendToAll(call, request))
      for (const { transactionalId, producerId, transactionState } of transactionStates)
        listings.push({ transactionalId, producerId, state: transactionState, coordinator });
    return listings.sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1));
  }

  /** @throws ClientError */
  async describe(transactionalId: string): Promise<TransactionDescription> {
    const { startTimeMs, partitions, ...status } = await this.status(transactionalId);
    return {
      ...status,
      coordinator: await this.#coordinators.find(transactionalId),
      startTimeMs: startTimeMs < 0 || partitions.length === 0 ? null : startTimeMs,
      partitions,
    };
  }

  /** @throws ClientError */
  async status(transactionalId: string): Promise<TransactionStatus> {
    const { transactionStates } = await this.#coordinators.send(transactionalId, {
      call: DESCRIBE_TRANSACTIONS,
      buildRequest: () => ({ transactionalIds: [transactionalId] }),
      errorCodeOf: (response) => response.transactionStates[0]?.errorCode ?? ErrorCode.NONE,
    });
    const [state] = transactionStates;
    const errorCode = state?.errorCode ?? ErrorCode.TRANSACTIONAL_ID_NOT_FOUND;
    if (state === undefined || errorCode !== ErrorCode.NONE)
      throw responseError(`transactional id ${transactionalId}`, errorCode);
    return {
      transactionalId,
      state: state.transactionState,
      producerId: state.producerId,
      producerEpoch: state.producerEpoch,
      timeoutMs: state.transactionTimeoutMs,
      startTimeMs: Number(state.transactionStartTimeMs),
      partitions: state.topics
        .flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
        .sort(compareTopicPartitions),
    };
  }

  /**
   * Returns the active producers of the partitions, sorted by partition and producer ID.
   * @throws ClientError
   */
  async producers(partitions: readonly TopicPartition[]): Promise<PartitionProducer[]> {
    const result: PartitionProducer[] = [];
    const responses = await this.#sendToLeaders(partitions, {
      call: DESCRIBE_PRODUCERS,
      buildRequest: (topics) => ({ topics }),
      resultsOf: ({ topics }) =>
        topics.flatMap(({ name, partitions: partitionResponses }) =>
          toPartitionResults(name, partitionResponses),
        ),
    });
    for (const response of responses)
      for (const { name: topic, partitions: partitionResponses } of response.topics)
        for (const { partitionIndex: partition, activeProducers } of partitionResponses)
          for (const { currentTxnStartOffset, lastTimestamp, ...producer } of activeProducers)
            result.push({
              topic,
              partition,
              producerId: producer.producerId,
              producerEpoch: producer.producerEpoch,
              coordinatorEpoch: producer.coordinatorEpoch,
              lastSequence: producer.lastSequence,
              lastTimeMs: Number(lastTimestamp),
              transactionStart: currentTxnStartOffset < 0 ? null : currentTxnStartOffset,
            });
    return result.sort((a, b) => compareTopicPartitions(a, b) || a.producerId - b.producerId);
  }

  /**
   * Writes an abort marker directly to one partition, bypassing the coordinator. Does not retry.
   * @throws ClientError
   */
  async abort({ topic, partition, ...producer }: PartitionProducer): Promise<void> {
    const marker = {
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      transactionResult: false,
      // Without an earlier marker the epoch is -1. Like Kafka's tool, use 0, which cannot fence a real
      // coordinator.
      coordinatorEpoch: Math.max(0, producer.coordinatorEpoch),
    };
    await this.#sendToLeaders([{ topic, partition }], {
      call: WRITE_TXN_MARKERS,
      retryMs: 0,
      buildRequest: (topics) => ({ markers: [{ ...marker, topics }] }),
      resultsOf: ({ markers }) =>
        markers.flatMap(({ topics }) =>
          topics.flatMap(({ name, partitions }) => toPartitionResults(name, partitions)),
        ),
    });
  }

  /**
   * Bumps the producer's epoch, which makes the coordinator abort whichever transaction is open. Does not
   * retry, and has no effect if another producer has taken over and is between transactions.
   * @throws ClientError, with CONCURRENT_TRANSACTIONS if an abort or commit is now in progress
   */
  async fence({ transactionalId, timeoutMs, producerId, producerEpoch }: TransactionStatus): Promise<void> {
    const { errorCode } = await this.#coordinators.send(transactionalId, {
      call: INIT_PRODUCER_ID,
      retryMs: 0,
      buildRequest: () => ({ transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch }),
      errorCodeOf: (response) => response.errorCode,
    });
    if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.PRODUCER_FENCED)
      throw responseError(`fence the producer of ${transactionalId}`, errorCode);
  }

  /** Waits for the client's retry backoff. */
  backOff(): Promise<void> {
    return sleep(this.#cluster.ports.clock, this.#cluster.retryBackoffMs);
  }

  /** Closes the client immediately. Requests in flight fail. */
  close(): void {
    this.#cluster.close();
  }

  /**
   * Sends a request to each partition leader, and starts over if any of them has lost leadership or is
   * unreachable.
   */
  #sendToLeaders<Request, Response>(
    partitions: readonly TopicPartition[],
    request: LeaderRequest<Request, Response>,
  ): Promise<Response[]> {
    const cluster = this.#cluster;
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    return withRetries(cluster, request.retryMs ?? this.#timeoutMs, (done: Done<Response[]>) =>
      cluster.refresh(topics, false, (error) => {
        if (error !== null) return done(error);
        const leaders = Map.groupBy(partitions, ({ topic, partition }) =>
          cluster.metadata.leader(topic, partition),
        );
        const [leaderless] = leaders.get(-1) ?? [];
        if (leaderless === undefined) return this.#sendSequentially([...leaders], request, [], done);
        const errorCode =
          cluster.metadata.topic(leaderless.topic)?.errorCode || ErrorCode.LEADER_NOT_AVAILABLE;
        return done(
          responseError(`find the leader of ${leaderless.topic}:${leaderless.partition}`, errorCode),
        );
      }),
    );
  }

  #sendSequentially<Request, Response>(
    [next, ...remaining]: readonly (readonly [number, readonly TopicPartition[]])[],
    request: LeaderRequest<Request, Response>,
    responses: readonly Response[],
    done: Done<Response[]>,
  ): void {
    if (next === undefined) return done([...responses]);
    const { call, buildRequest, resultsOf } = request;
    const topics = [...groupPartitionsByTopic(next[1])].map(([name, partitionIndexes]) => ({
      name,
      partitionIndexes,
    }));
    const options = { timeoutMs: this.#timeoutMs };
    return this.#cluster.send(
      next[0],
      call,
      () => buildRequest(topics),
      options,
      (response) => {
        if (response instanceof ClientError) return done(response);
        const failed = resultsOf(response).find(({ errorCode }) => errorCode !== ErrorCode.NONE);
        if (failed === undefined)
          return this.#sendSequentially(remaining, request, [...responses, response], done);
        return done(responseError(`${call.name} for ${failed.partitionName}`, failed.errorCode));
      },
    );
  }
}

/** Describes how to build a per-leader request and how to extract the partition results from its response. */
interface LeaderRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  /** 0 allows a single attempt. Defaults to the client's timeout. */
  readonly retryMs?: number;
  readonly buildRequest: (
    topics: { readonly name: string; readonly partitionIndexes: readonly number[] }[],
  ) => Request;
  readonly resultsOf: (response: Response) => readonly PartitionResult[];
}

interface PartitionResult {
  /** Formatted as `topic:partition`. */
  readonly partitionName: string;
  readonly errorCode: ErrorCode;
}

function toPartitionResults(
  topic: string,
  partitions: readonly { readonly partitionIndex: number; readonly errorCode: ErrorCode }[],
): PartitionResult[] {
  return partitions.map(({ partitionIndex, errorCode }) => ({
    partitionName: `${topic}:${partitionIndex}`,
    errorCode,
  }));
}
