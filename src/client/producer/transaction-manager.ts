/**
 * Manages a producer's transactions, one at a time.
 *
 * | state     | event                                             | next state                |
 * | --------- | ------------------------------------------------- | ------------------------- |
 * | idle      | `begin`                                           | beginning                 |
 * | beginning | a producer ID is available                        | open                      |
 * | open      | `commit` or `abort`                               | ending                    |
 * | ending    | EndTxn succeeds                                   | idle                      |
 * | ending    | the commit is rejected, or the abort times out    | open                      |
 * | ending    | the commit times out                              | undecided (`commit` only) |
 *
 * After any failure in an open transaction, such as a failed record, only `abort` is allowed. Fencing is
 * fatal.
 *
 * In transaction protocol V1, the producer adds each partition to the transaction before writing to it and
 * keeps its epoch. In V2 (KIP-890), the brokers add partitions implicitly and every transaction ends with an
 * epoch bump, which keeps delayed batches out of the next transaction.
 */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { INIT_PRODUCER_ID, PRODUCE } from '../apis.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { Cluster } from '../cluster.ts';
import { CoordinatorClient, primaryErrorCode } from '../coordinator-client.ts';
import type { GroupMetadata, OffsetToCommit } from '../consumer/group-member.ts';
import type { ProducerIdentity } from './producer-identity.ts';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  TXN_OFFSET_COMMIT,
} from '../transaction-apis.ts';

export interface TransactionSettings {
  readonly transactionalId: string;
  /** The coordinator aborts transactions that stay open longer than this. */
  readonly transactionTimeoutMs: number;
  /** How long a coordinator request is retried. */
  readonly timeoutMs: number;
}

/** The transaction manager's callbacks into the producer. */
export interface TransactionCallbacks {
  /** Called when batches have become sendable or must be dropped. */
  scheduleRun(): void;
  /** Resolves once every record has been acknowledged or has failed. */
  flushed(): Promise<void>;
  /** Called when the producer ID or epoch changes. Nothing is in flight at that point. */
  resetSequences(): void;
}

const TRANSACTION_VERSION_FEATURE = 'transaction.version';
const V2_FEATURE_LEVEL = 2;
/** The first API versions that use transaction protocol V2. */
const V2_PRODUCE_VERSION = 12;
const V2_END_TXN_VERSION = 5;
const V2_TXN_OFFSET_COMMIT_VERSION = 5;
/** Later versions are for inter-broker use only. */
const ADD_PARTITIONS_MAX_VERSION = 3;

/** Errors that fail the current transaction but leave the producer usable. */
const ABORTABLE_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.TRANSACTION_ABORTABLE,
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.OPERATION_NOT_ATTEMPTED,
  ErrorCode.OFFSET_METADATA_TOO_LARGE,
  ErrorCode.FENCED_INSTANCE_ID,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.REBALANCE_IN_PROGRESS,
]);

type State = 'idle' | 'beginning' | 'open' | 'ending' | 'undecided';

export class TransactionManager {
  readonly transactionalId: string;
  readonly #settings: TransactionSettings;
  readonly #cluster: Cluster;
  readonly #identity: ProducerIdentity;
  readonly #callbacks: TransactionCallbacks;
  readonly #coordinators: CoordinatorClient;
  readonly #groupCoordinators: CoordinatorClient;
  #state: State = 'idle';
  /** If set, the open transaction can only be aborted. */
  #abortableError: ClientError | null = null;
  /** If set, `begin`, `commit`, `abort` and all new records fail with this error. */
  #fatalError: ClientError | null = null;
  #isAborting = false;
  #isV2 = false;
  /** Whether the next transaction must first obtain a new producer ID or epoch. */
  #needsInitProducerId = true;
  /** Whether the coordinator may have started the open transaction. */
  #isPossiblyStarted = false;
  /** Whether the coordinator has confirmed that it started the transaction. */
  #isStarted = false;
  /** The `topic-partition` keys already added to the transaction. Used only with protocol V1. */
  readonly #partitions = new Set<string>();
  readonly #partitionsToAdd = new Map<string, { readonly topic: string; readonly partition: number }>();
  #isAddingPartitions = false;
  /** Requests that must complete before the transaction can end. */
  readonly #pendingRequests = new Set<Promise<unknown>>();

  constructor(
    cluster: Cluster,
    identity: ProducerIdentity,
    settings: TransactionSettings,
    callbacks: TransactionCallbacks,
  ) {
    this.transactionalId = settings.transactionalId;
    this.#settings = settings;
    this.#cluster = cluster;
    this.#identity = identity;
    this.#callbacks = callbacks;
    this.#coordinators = new CoordinatorClient(cluster, settings.timeoutMs, 'transactional id');
    this.#groupCoordinators = new CoordinatorClient(cluster, settings.timeoutMs);
  }

  /** The highest Produce version allowed by the transaction protocol in use. */
  get maxProduceVersion(): number {
    return this.#isV2 ? Number.POSITIVE_INFINITY : V2_PRODUCE_VERSION - 1;
  }

  /** The error with which to fail unsent records, or null if they may be sent. */
  get dropReason(): ClientError | null {
    if (this.#fatalError !== null) return this.#fatalError;
    if (this.#abortableError !== null) return this.#abortableError;
    return this.#isAborting
      ? new ClientError('TRANSACTION_FAILED', `the transaction of ${this.transactionalId} was aborted`)
      : null;
  }

  /** The error with which to reject new records, or null if they are accepted. */
  get rejection(): ClientError | null {
    if (this.#fatalError !== null || this.#abortableError !== null) return this.dropReason;
    return this.#state === 'open' ? null : this.#stateError('no transaction is open; call begin first');
  }

  /**
   * Begins a transaction. The first call fences any previous producer with the same transactional ID and
   * completes its open transaction.
   * @throws ClientError
   */
  async begin(): Promise<void> {
    if (this.#fatalError !== null) throw this.#fatalError;
    if (this.#state !== 'idle')
      throw this.#stateError('the previous transaction is still in progress; commit or abort it first');
    this.#state = 'beginning';
    try {
      if (this.#needsInitProducerId) await this.#initProducerId();
      const isV2 = this.#supportsV2();
      // The brokers' producer state was written under the other protocol version, so switching needs a new
      // epoch, unless one was just obtained above.
      if (isV2 !== this.#isV2 && !this.#needsInitProducerId) await this.#initProducerId();
      this.#isV2 = isV2;
      this.#needsInitProducerId = false;
      this.#state = 'open';
    } finally {
      if (this.#state === 'beginning') this.#state = 'idle';
    }
  }

  /**
   * Commits a group's offsets as part of the transaction.
   * @throws ClientError
   */
  async sendOffsets(offsets: readonly OffsetToCommit[], group: GroupMetadata): Promise<void> {
    const { rejection } = this;
    if (rejection !== null) throw rejection;
    if (offsets.length > 0) await this.#trackRequest(this.#sendOffsets(offsets, group));
  }

  /**
   * Commits the transaction once all its records are acknowledged. After a `retriable` error the outcome is
   * unknown, and `commit` may be called again.
   * @throws ClientError
   */
  async commit(): Promise<void> {
    if (this.#fatalError !== null) throw this.#fatalError;
    // A retried commit has already flushed its records and only needs to resend EndTxn.
    if (this.#state !== 'undecided') {
      if (this.#state !== 'open') throw this.#stateError('there is no open transaction to commit');
      this.#state = 'ending';
      await this.#awaitPending();
      this.#throwIfFailed();
    }
    this.#state = 'ending';
    await this.#endTransaction(true);
  }

  /**
   * Aborts the transaction and drops its unsent records.
   * @throws ClientError
   */
  async abort(): Promise<void> {
    if (this.#fatalError !== null) throw this.#fatalError;
    if (this.#state === 'undecided')
      throw this.#stateError('the outcome of the commit is unknown; call commit again');
    if (this.#state !== 'open') throw this.#stateError('there is no open transaction to abort');
    this.#state = 'ending';
    this.#isAborting = true;
    try {
      this.#callbacks.scheduleRun();
      await this.#awaitPending();
      await this.#endTransaction(false);
    } finally {
      this.#isAborting = false;
    }
  }

  /**
   * Returns whether records may be sent to the partition now. If not, starts adding it to the transaction. In
   * V2 this is always true, because the Produce request adds the partition.
   */
  ensurePartitionAdded(topic: string, partition: number): boolean {
    if (this.#isV2) {
      this.#isPossiblyStarted = true;
      return true;
    }
    const key = partitionKey(topic, partition);
    if (this.#partitions.has(key)) return true;
    this.#partitionsToAdd.set(key, { topic, partition });
    if (!this.#isAddingPartitions) {
      this.#isAddingPartitions = true;
      // Defer the request so that it covers all partitions found in this event loop iteration.
      const added = new Promise<void>((resolve) => {
        this.#cluster.ports.clock.defer(() => {
          void this.#addPartitions().finally(resolve);
        });
      });
      void this.#trackRequest(added);
    }
    return false;
  }

  /**
   * Called when a record fails or its outcome is unknown. The transaction can then no longer be committed.
   */
  onRecordFailed(error: ClientError): void {
    // The failure may leave a sequence gap, which only an epoch bump can close. V2 bumps the epoch at the end
    // of every transaction anyway.
    if (!this.#isV2) this.#needsInitProducerId = true;
    if (!this.#isAborting) this.#markAbortable(error);
  }

  /** Registers a request that must complete before the transaction ends. */
  async #trackRequest(request: Promise<void>): Promise<void> {
    this.#pendingRequests.add(request);
    try {
      await request;
    } finally {
      this.#pendingRequests.delete(request);
    }
  }

  async #awaitPending(): Promise<void> {
    await this.#callbacks.flushed();
    await Promise.allSettled(this.#pendingRequests);
  }

  #supportsV2(): boolean {
    const { features } = this.#cluster;
    return (
      features.level(TRANSACTION_VERSION_FEATURE) >= V2_FEATURE_LEVEL &&
      features.isSupportedByAll(PRODUCE.key, V2_PRODUCE_VERSION) &&
      features.isSupportedByAll(END_TXN.key, V2_END_TXN_VERSION)
    );
  }

  async #initProducerId(): Promise<void> {
    const { transactionalId, transactionTimeoutMs } = this.#settings;
    const { producerId, producerEpoch } = this.#identity;
    // Sending the current ID makes the coordinator reject this producer if it was fenced, instead of fencing
    // its successor.
    const currentIdentity = producerId >= 0 ? { producerId, producerEpoch } : {};
    const response = await this.#coordinators.send(transactionalId, {
      call: INIT_PRODUCER_ID,
      buildRequest: (version) => ({
        transactionalId,
        transactionTimeoutMs,
        // Version 3 added the current ID and epoch (KIP-360).
        ...(version >= 3 ? currentIdentity : {}),
      }),
      errorCodeOf: ({ errorCode }) => errorCode,
    });
    const { errorCode } = response;
    if (errorCode === ErrorCode.NONE) return this.#setIdentity(response);
    if (isFenced(errorCode)) throw this.#markFenced();
    const detail =
      errorCode === ErrorCode.INVALID_TRANSACTION_TIMEOUT
        ? `${transactionTimeoutMs} ms exceeds the broker's transaction.max.timeout.ms`
        : null;
    throw responseError(`begin a transaction for ${transactionalId}`, errorCode, detail);
  }

  #setIdentity({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }): void {
    this.#identity.assign(producerId, producerEpoch);
    this.#callbacks.resetSequences();
  }

  async #addPartitions(): Promise<void> {
    const partitions = [...this.#partitionsToAdd];
    this.#partitionsToAdd.clear();
    this.#isPossiblyStarted = true;
    const topics = Map.groupBy(partitions, ([, { topic }]) => topic);
    const { producerId, producerEpoch } = this.#identity;
    try {
      const response = await this.#coordinators.send(this.transactionalId, {
        call: ADD_PARTITIONS_TO_TXN,
        buildRequest: () => ({
          v3AndBelowTransactionalId: this.transactionalId,
          v3AndBelowProducerId: producerId,
          v3AndBelowProducerEpoch: producerEpoch,
          v3AndBelowTopics: [...topics].map(([name, added]) => ({
            name,
            partitions: added.map(([, { partition }]) => partition),
          })),
        }),
        errorCodeOf: ({ resultsByTopicV3AndBelow }) =>
          primaryErrorCode(resultsByTopicV3AndBelow.map(toTopicErrors)),
        maxVersion: ADD_PARTITIONS_MAX_VERSION,
        // A newly created topic may not have reached every broker yet.
        retriableErrors: [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      });
      this.#throwIfError(
        'add partitions to',
        primaryErrorCode(response.resultsByTopicV3AndBelow.map(toTopicErrors)),
      );
      this.#isStarted = true;
      for (const [key] of partitions) this.#partitions.add(key);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#markAbortable(error);
    } finally {
      this.#isAddingPartitions = false;
      this.#callbacks.scheduleRun();
    }
  }

  async #sendOffsets(offsets: readonly OffsetToCommit[], group: GroupMetadata): Promise<void> {
    const { groupId, generationId = -1, memberId = '', groupInstanceId = null } = group;
    const { transactionalId } = this;
    const { producerId, producerEpoch } = this.#identity;
    const producer = { transactionalId, producerId, producerEpoch, groupId };
    const topics = [...Map.groupBy(offsets, ({ topic }) => topic)].map(([name, partitions]) => ({
      name,
      partitions: partitions.map(({ partition, offset, leaderEpoch = -1 }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: '',
      })),
    }));
    this.#isPossiblyStarted = true;
    try {
      if (!this.#isV2) {
        const added = await this.#coordinators.send(transactionalId, {
          call: ADD_OFFSETS_TO_TXN,
          buildRequest: () => producer,
          errorCodeOf: ({ errorCode }) => errorCode,
        });
        this.#throwIfError(`add group ${groupId} to`, added.errorCode);
        this.#isStarted = true;
      }
      // Version 3 added these fields, which let the group coordinator fence a stale member (KIP-447).
      const member = { generationIdOrMemberEpoch: generationId, memberId, groupInstanceId };
      const response = await this.#groupCoordinators.send(groupId, {
        call: TXN_OFFSET_COMMIT,
        buildRequest: (version) => ({ ...producer, ...(version >= 3 ? member : {}), topics }),
        errorCodeOf: (commitResponse) => primaryErrorCode(commitResponse.topics),
        maxVersion: this.#isV2 ? V2_TXN_OFFSET_COMMIT_VERSION : V2_TXN_OFFSET_COMMIT_VERSION - 1,
        retriableErrors: [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      });
      this.#throwIfError(`commit offsets of group ${groupId} in`, primaryErrorCode(response.topics));
    } catch (error) {
      if (error instanceof ClientError) this.#markAbortable(error);
      throw error;
    }
  }

  async #endTransaction(committed: boolean): Promise<void> {
    // If nothing was sent, the coordinator does not know about the transaction and EndTxn is skipped.
    if (this.#isPossiblyStarted) {
      const { transactionalId } = this;
      const { producerId, producerEpoch } = this.#identity;
      try {
        const response = await this.#coordinators.send(transactionalId, {
          call: END_TXN,
          buildRequest: () => ({ transactionalId, producerId, producerEpoch, committed }),
          errorCodeOf: ({ errorCode }) => errorCode,
          maxVersion: this.#isV2 ? V2_END_TXN_VERSION : V2_END_TXN_VERSION - 1,
        });
        if (committed || !this.#handleNothingToAbort(response.errorCode))
          this.#throwIfError(committed ? 'commit' : 'abort', response.errorCode);
        // In V2, the response carries the bumped epoch for the next transaction.
        if (this.#isV2 && response.producerId >= 0) this.#setIdentity(response);
      } catch (error) {
        const isUndecided = committed && error instanceof ClientError && error.retriable;
        this.#state = isUndecided ? 'undecided' : 'open';
        if (!isUndecided && error instanceof ClientError) this.#markAbortable(error);
        throw error;
      }
    }
    this.#state = 'idle';
    this.#abortableError = null;
    this.#isPossiblyStarted = false;
    this.#isStarted = false;
    this.#partitions.clear();
    this.#partitionsToAdd.clear();
  }

  /**
   * Whether the error in response to an abort means that there is no transaction to abort. If the coordinator
   * does not know the producer ID, the ID is also cleared so that the next transaction requests a new one.
   */
  #handleNothingToAbort(errorCode: ErrorCode): boolean {
    const isProducerIdUnknown =
      errorCode === ErrorCode.INVALID_PRODUCER_ID_MAPPING || errorCode === ErrorCode.UNKNOWN_PRODUCER_ID;
    if (isProducerIdUnknown) {
      this.#identity.assign(-1, -1);
      this.#needsInitProducerId = true;
    }
    // In V1, the request that would have started the transaction may never have reached the coordinator.
    const isUnconfirmed = !this.#isV2 && !this.#isStarted;
    return isProducerIdUnknown || (errorCode === ErrorCode.INVALID_TXN_STATE && isUnconfirmed);
  }

  /** Throws a `ClientError` for a coordinator error, and records it as fatal unless it is abortable. */
  #throwIfError(action: string, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE) return;
    if (isFenced(errorCode)) throw this.#markFenced();
    const error = responseError(`${action} the transaction of ${this.transactionalId}`, errorCode);
    if (!ABORTABLE_ERRORS.has(errorCode)) this.#fatalError = error;
    throw error;
  }

  /** Marks the current transaction, if any, as failed, so that it can only be aborted. */
  #markAbortable(error: ClientError): void {
    if (this.#state === 'idle') return;
    if (error.errorCode === ErrorCode.PRODUCER_FENCED) this.#markFenced();
    const message = `the transaction of ${this.transactionalId} must be aborted: ${error.message}`;
    this.#abortableError ??= new ClientError('TRANSACTION_FAILED', message, { cause: error });
    this.#callbacks.scheduleRun();
  }

  /** @throws ClientError if the transaction being committed has failed. */
  #throwIfFailed(): void {
    if (this.#fatalError !== null) throw this.#fatalError;
    if (this.#abortableError === null) return;
    this.#state = 'open';
    throw this.#abortableError;
  }

  #markFenced(): ClientError {
    const { transactionalId, transactionTimeoutMs } = this.#settings;
    this.#fatalError ??= new ClientError(
      'PRODUCER_FENCED',
      `another producer has taken over transactional id ${transactionalId}, or a transaction was open ` +
        `for more than ${transactionTimeoutMs} ms; the open transaction was aborted`,
      { errorCode: ErrorCode.PRODUCER_FENCED },
    );
    return this.#fatalError;
  }

  #stateError(message: string): ClientError {
    return new ClientError('TRANSACTION_STATE', message);
  }
}

/** Older brokers report a fenced producer with INVALID_PRODUCER_EPOCH. */
function isFenced(errorCode: ErrorCode): boolean {
  return errorCode === ErrorCode.PRODUCER_FENCED || errorCode === ErrorCode.INVALID_PRODUCER_EPOCH;
}

/** Converts an AddPartitionsToTxn topic result to the shape that `primaryErrorCode` expects. */
function toTopicErrors(topic: {
  readonly resultsByPartition: readonly { readonly partitionErrorCode: ErrorCode }[];
}): { readonly partitions: readonly { readonly errorCode: ErrorCode }[] } {
  const partitions = topic.resultsByPartition.map(({ partitionErrorCode }) => ({
    errorCode: partitionErrorCode,
  }));
  return { partitions };
}
