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
import type { AddPartitionsToTxnResponse } from '../../protocol/messages/add-partitions-to-txn.ts';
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

const UNAVAILABLE: VerificationCodes = () => ErrorCode.COORDINATOR_NOT_AVAILABLE;

/** Backoff and deadline for retries while the producer's previous transaction is still completing. */
interface RetryState {
  readonly backoffMs: number;
  readonly deadlineMs: number;
}

/** An in-flight request to a coordinator. */
interface Attempt {
  readonly verification: VerificationRequest;
  readonly retry: RetryState;
  readonly done: (codes: VerificationCodes) => void;
  readonly address: PeerAddress;
}

/**
 * Verifies with the coordinator that a partition is part of a transaction before the producer's first write
 * to it (KIP-890). Records appended after the marker would otherwise start a hanging transaction.
 */
export class TransactionVerifier {
  readonly #options: TransactionVerifierOptions;
  readonly #inFlight = new Set<Attempt>();

  constructor(options: TransactionVerifierOptions) {
    this.#options = options;
    // Runs after every metadata update; returning false keeps the callback registered.
    options.metadataCache.wait(() => {
      this.#resendToNewCoordinators();
      return false;
    });
  }

  /** `done` is called once, in a later event loop iteration. */
  verify(verification: VerificationRequest, done: (codes: VerificationCodes) => void): void {
    const { clock, maxRetryMs } = this.#options;
    this.#send(verification, { backoffMs: 0, deadlineMs: clock.monotonicMs() + maxRetryMs }, done);
  }

  #coordinatorOf({ transactionalId }: VerificationRequest): PeerAddress | null {
    const { metadataCache, partitionFor, addressOf } = this.#options;
    const { leaderId } = metadataCache.leader(TRANSACTION_STATE_TOPIC, partitionFor(transactionalId));
    return leaderId < 0 ? null : addressOf(leaderId);
  }

  #send(verification: VerificationRequest, retry: RetryState, done: Attempt['done']): void {
    const { peerConnections, clock, requestTimeoutMs } = this.#options;
    const { transactionalId, producer, topics, addsPartitions } = verification;
    const address = this.#coordinatorOf(verification);
    if (address === null) return clock.defer(() => done(UNAVAILABLE));
    const transaction = {
      transactionalId,
      ...producer,
      verifyOnly: !addsPartitions,
      topics: [...topics].map(([name, partitions]) => ({ name, partitions: [...partitions] })),
    };
    const request = {
      transactions: [transaction],
      v3AndBelowTransactionalId: '',
      v3AndBelowProducerId: 0,
      v3AndBelowProducerEpoch: 0,
      v3AndBelowTopics: [],
    };
    const attempt: Attempt = { verification, retry, done, address };
    this.#inFlight.add(attempt);
    return peerConnections.send(
      address,
      { ...ADD_PARTITIONS_TO_TXN, minVersion: MIN_INTER_BROKER_VERSION },
      request,
      { timeoutMs: Math.min(requestTimeoutMs, MAX_TIMEOUT_MS) },
      (outcome) => {
        // The attempt was abandoned and resent in the meantime.
        if (!this.#inFlight.delete(attempt)) return;
        if (outcome instanceof ClientError) done(UNAVAILABLE);
        else this.#onResponse(attempt, outcome);
      },
    );
  }

  #onResponse({ verification, retry, done }: Attempt, response: Response): void {
    const { clock, maxBackoffMs } = this.#options;
    const codes = errorCodesByPartition(response);
    const { deadlineMs } = retry;
    const backoffMs = nextBackoffMs(retry.backoffMs, INITIAL_BACKOFF_MS, maxBackoffMs);
    const nextMs = clock.monotonicMs() + backoffMs;
    // The markers of the previous transaction are still being written.
    if (nextMs < deadlineMs && [...codes.values()].includes(ErrorCode.CONCURRENT_TRANSACTIONS)) {
      clock.schedule(nextMs, () => this.#send(verification, { backoffMs, deadlineMs }, done));
      return;
    }
    const defaultCode =
      response.errorCode === ErrorCode.NONE ? ErrorCode.COORDINATOR_NOT_AVAILABLE : response.errorCode;
    done((topic, partition) => toClientError(codes.get(partitionKey(topic, partition)) ?? defaultCode));
  }

  /** Resends the requests whose coordinator has changed, since the previous coordinator may never respond. */
  #resendToNewCoordinators(): void {
    const staleAddresses = [...this.#inFlight]
      .filter(({ verification, address }) => !isSameAddress(address, this.#coordinatorOf(verification)))
      .map(({ address }) => address);
    // Also resend the other requests on those connections. Responses arrive in order, so they would wait
    // behind the abandoned request.
    const attemptsToResend = [...this.#inFlight].filter(({ address }) =>
      staleAddresses.some((staleAddress) => isSameAddress(staleAddress, address)),
    );
    for (const attempt of attemptsToResend) this.#inFlight.delete(attempt);
    for (const address of staleAddresses) this.#options.peerConnections.disconnect(address);
    for (const { verification, retry, done } of attemptsToResend) this.#send(verification, retry, done);
  }
}

function toClientError(code: number): ErrorCode {
  // Produce and TxnOffsetCommit report a fenced producer as INVALID_PRODUCER_EPOCH.
  if (code === ErrorCode.PRODUCER_FENCED) return ErrorCode.INVALID_PRODUCER_EPOCH;
  // The authorization failure concerns this broker, not the client.
  if (code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return ErrorCode.INVALID_TXN_STATE;
  return INCONCLUSIVE_ERRORS.has(code) ? ErrorCode.COORDINATOR_NOT_AVAILABLE : (code as ErrorCode);
}

function errorCodesByPartition({ resultsByTransaction }: Response): Map<string, number> {
  const codes = new Map<string, number>();
  for (const { topicResults } of resultsByTransaction)
    for (const { name, resultsByPartition } of topicResults)
      for (const { partitionIndex, partitionErrorCode } of resultsByPartition)
        codes.set(partitionKey(name, partitionIndex), partitionErrorCode);
  return codes;
}
