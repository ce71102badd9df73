import { nextBackoffMs } from '../../base/backoff.ts';
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  isSameAddress,
  type PeerAddress,
  type PeerConnections,
} from '../../client/connection/peer-connections.ts';
import { ADD_PARTITIONS_TO_TXN } from '../../client/transaction-apis.ts';
import type { ProducerIdentity } from '../../coordinator/transaction/transaction-shard.ts';
import type { Clock } from '../../io/clock.ts';
import { TRANSACTION_STATE_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from '../../protocol/messages/add-partitions-to-txn.ts';
import type { MessageOf } from '../../protocol/schema.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';

/** The first AddPartitionsToTxn version that brokers use, and that supports `verifyOnly`. */
const MIN_INTER_BROKER_VERSION = 4;
/**
 * Initial retry backoff, doubled after each attempt. It is short because the markers of the previous
 * transaction are usually written within a few milliseconds.
 */
const INITIAL_BACKOFF_MS = 1;
/**
 * Upper bound on the timeout of one request. It is short because a verification blocks its producer's
 * connection and is safe to repeat.
 */
const MAX_TIMEOUT_MS = 5_000;
/** A request takes no further transactions once it has reached this size. */
const FULL_REQUEST_BYTES = 65_536;
/** Upper bound for the fixed fields of a transaction or a topic in a request. */
const ENTRY_OVERHEAD_BYTES = 20;
/** Errors that leave the state of the transaction unknown, so the client should retry. */
const INCONCLUSIVE_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.NOT_COORDINATOR,
  // The coordinator's metadata lacks this partition or another partition in the request.
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.OPERATION_NOT_ATTEMPTED,
  // Older Odradek versions return their log's append errors untranslated.
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

export interface VerificationRequest {
  readonly transactionalId: string;
  readonly producer: ProducerIdentity;
  readonly topics: ReadonlyMap<string, readonly number[]>;
  /** True to add the partitions to the transaction, false to only verify that they are in it. */
  readonly addsPartitions: boolean;
}

export interface TransactionVerifierOptions {
  readonly metadataCache: MetadataCache;
  /**
   * Returns the `__transaction_state` partition that owns a transactional id, or -1 if the topic does not
   * exist.
   */
  readonly partitionFor: (transactionalId: string) => number;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  /** Connections used only for verification. */
  readonly peerConnections: PeerConnections;
  /** `request.timeout.ms`. */
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  /** Maximum backoff between retries (`add.partitions.to.txn.retry.backoff.ms`). */
  readonly maxBackoffMs: number;
  /** Maximum total time spent retrying (`add.partitions.to.txn.retry.backoff.max.ms`). */
  readonly maxRetryMs: number;
}

/**
 * The coordinator's result for a partition: `NONE` if it is in the transaction, `COORDINATOR_NOT_AVAILABLE`
 * if that is unknown, or another error if the write must be rejected. After `NONE`, the transaction may still
 * end before the append; see `VerificationGuard`.
 */
export type VerificationCodes = (topic: string, partition: number) => ErrorCode;

type Response = MessageOf<typeof AddPartitionsToTxnResponse>;
type TopicResults = Response['resultsByTransaction'][number]['topicResults'];
type RequestEntry = AddPartitionsToTxnRequest['transactions'][number];

const UNAVAILABLE: VerificationCodes = () => ErrorCode.COORDINATOR_NOT_AVAILABLE;

/** Backoff and deadline for retries while the producer's previous transaction is still completing. */
interface RetryState {
  readonly backoffMs: number;
  readonly deadlineMs: number;
}

interface Attempt {
  /** When to give up if it has not been sent. Its client may have disconnected and retried. */
  readonly expiryMs: number;
  readonly verification: VerificationRequest;
  readonly retry: RetryState;
  readonly done: (codes: VerificationCodes) => void;
}

/**
 * The attempts for one coordinator. It processes a connection's requests one at a time, and each may wait for
 * a replicated write, so attempts that arrive meanwhile share the next request.
 */
interface CoordinatorQueue {
  readonly address: PeerAddress;
  readonly pending: Attempt[];
  /** By transactional id, which must be unique within a request. */
  readonly inFlight: Map<string, Attempt>;
}

/**
 * Verifies with the coordinator that a partition is part of a transaction before the producer's first write
 * to it (KIP-890). Records appended after the marker would otherwise start a hanging transaction.
 */
export class TransactionVerifier {
  readonly #options: TransactionVerifierOptions;
  /** Only coordinators with a request in flight have a queue. */
  readonly #queues = new Set<CoordinatorQueue>();

  constructor(options: TransactionVerifierOptions) {
    this.#options = options;
    // Runs after every metadata update; returning false keeps the callback registered.
    options.metadataCache.wait(() => {
      this.#resendToNewCoordinators();
      return false;
    });
  }

  /** `done` is called once, in a later event loop iteration, and must not throw. */
  verify(verification: VerificationRequest, done: (codes: VerificationCodes) => void): void {
    const { clock, maxRetryMs } = this.#options;
    const retry = { backoffMs: 0, deadlineMs: clock.monotonicMs() + maxRetryMs };
    return this.#enqueue({ verification, retry, done, expiryMs: clock.monotonicMs() + MAX_TIMEOUT_MS });
  }

  #coordinatorOf({ transactionalId }: VerificationRequest): PeerAddress | null {
    const { metadataCache, partitionFor, addressOf } = this.#options;
    const { leaderId } = metadataCache.leader(TRANSACTION_STATE_TOPIC, partitionFor(transactionalId));
    return leaderId < 0 ? null : addressOf(leaderId);
  }

  #enqueue(attempt: Attempt): void {
    const address = this.#coordinatorOf(attempt.verification);
    if (address === null) return this.#options.clock.defer(() => attempt.done(UNAVAILABLE));
    for (const queue of this.#queues)
      if (isSameAddress(queue.address, address)) return void queue.pending.push(attempt);
    return this.#send(address, [attempt]);
  }

  #send(address: PeerAddress, attempts: readonly Attempt[]): void {
    const { peerConnections, requestTimeoutMs } = this.#options;
    const queue: CoordinatorQueue = { address, pending: [], inFlight: new Map() };
    let sizeBytes = 0;
    for (const attempt of attempts) {
      const { transactionalId } = attempt.verification;
      if (queue.inFlight.has(transactionalId) || sizeBytes >= FULL_REQUEST_BYTES) queue.pending.push(attempt);
      else {
        queue.inFlight.set(transactionalId, attempt);
        sizeBytes += estimatedBytes(attempt.verification);
      }
    }
    const request = {
      transactions: Array.from(queue.inFlight.values(), ({ verification }) => toRequestEntry(verification)),
      v3AndBelowTransactionalId: '',
      v3AndBelowProducerId: 0,
      v3AndBelowProducerEpoch: 0,
      v3AndBelowTopics: [],
    };
    this.#queues.add(queue);
    peerConnections.send(
      address,
      { ...ADD_PARTITIONS_TO_TXN, minVersion: MIN_INTER_BROKER_VERSION },
      request,
      { timeoutMs: Math.min(requestTimeoutMs, MAX_TIMEOUT_MS) },
      (outcome) => this.#onOutcome(queue, outcome),
    );
  }

  #onOutcome(queue: CoordinatorQueue, outcome: Response | ClientError): void {
    // The request was abandoned and resent in the meantime.
    if (!this.#queues.delete(queue)) return;
    if (outcome instanceof ClientError) {
      for (const { done } of attemptsOf(queue)) done(UNAVAILABLE);
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    const { waiting, expired = [] } = Object.groupBy(queue.pending, ({ expiryMs }) =>
      nowMs < expiryMs ? 'waiting' : 'expired',
    );
    if (waiting !== undefined) this.#send(queue.address, waiting);
    for (const { done } of expired) done(UNAVAILABLE);
    const results = new Map(
      outcome.resultsByTransaction.map((result) => [result.transactionalId, result.topicResults]),
    );
    for (const [transactionalId, attempt] of queue.inFlight)
      this.#onResult(attempt, results.get(transactionalId) ?? [], outcome.errorCode);
  }

  #onResult(attempt: Attempt, topics: TopicResults, requestError: number): void {
    const { retry, done } = attempt;
    const { clock, maxBackoffMs } = this.#options;
    const codes = errorCodesByPartition(topics);
    const { deadlineMs } = retry;
    const backoffMs = nextBackoffMs(retry.backoffMs, INITIAL_BACKOFF_MS, maxBackoffMs);
    const nextMs = clock.monotonicMs() + backoffMs;
    // The markers of the previous transaction are still being written.
    if (nextMs < deadlineMs && [...codes.values()].includes(ErrorCode.CONCURRENT_TRANSACTIONS)) {
      clock.schedule(nextMs, () => this.#enqueue({ ...attempt, retry: { backoffMs, deadlineMs } }));
      return;
    }
    const defaultCode = requestError === ErrorCode.NONE ? ErrorCode.COORDINATOR_NOT_AVAILABLE : requestError;
    done((topic, partition) => toClientError(codes.get(partitionKey(topic, partition)) ?? defaultCode));
  }

  /** Resends the requests whose coordinator has changed, since the previous coordinator may never respond. */
  #resendToNewCoordinators(): void {
    const staleQueues = [...this.#queues].filter((queue) =>
      attemptsOf(queue).some(
        ({ verification }) => !isSameAddress(queue.address, this.#coordinatorOf(verification)),
      ),
    );
    for (const queue of staleQueues) {
      this.#queues.delete(queue);
      // Responses arrive in order, so the next request would wait behind the abandoned one.
      this.#options.peerConnections.disconnect(queue.address);
    }
    for (const attempt of staleQueues.flatMap(attemptsOf)) this.#enqueue(attempt);
  }
}

function attemptsOf({ inFlight, pending }: CoordinatorQueue): Attempt[] {
  return [...inFlight.values(), ...pending];
}

function estimatedBytes({ transactionalId, topics }: VerificationRequest): number {
  let sizeBytes = ENTRY_OVERHEAD_BYTES + Buffer.byteLength(transactionalId);
  for (const [name, partitions] of topics)
    sizeBytes += ENTRY_OVERHEAD_BYTES + name.length + partitions.length * Int32Array.BYTES_PER_ELEMENT;
  return sizeBytes;
}

function toRequestEntry({
  transactionalId,
  producer,
  topics,
  addsPartitions,
}: VerificationRequest): RequestEntry {
  return {
    transactionalId,
    ...producer,
    verifyOnly: !addsPartitions,
    topics: [...topics].map(([name, partitions]) => ({ name, partitions: [...partitions] })),
  };
}

function toClientError(code: number): ErrorCode {
  // Produce and TxnOffsetCommit report a fenced producer as INVALID_PRODUCER_EPOCH.
  if (code === ErrorCode.PRODUCER_FENCED) return ErrorCode.INVALID_PRODUCER_EPOCH;
  // The authorization failure concerns this broker, not the client.
  if (code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return ErrorCode.INVALID_TXN_STATE;
  return INCONCLUSIVE_ERRORS.has(code) ? ErrorCode.COORDINATOR_NOT_AVAILABLE : (code as ErrorCode);
}

function errorCodesByPartition(topicResults: TopicResults): Map<string, number> {
  const codes = new Map<string, number>();
  for (const { name, resultsByPartition } of topicResults)
    for (const { partitionIndex, partitionErrorCode } of resultsByPartition)
      codes.set(partitionKey(name, partitionIndex), partitionErrorCode);
  return codes;
}
