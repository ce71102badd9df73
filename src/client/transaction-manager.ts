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
import { ErrorCode } from '../base/errors.ts';
import { INIT_PRODUCER_ID, PRODUCE } from './apis.ts';
import { brokerAnswer, ClientError } from './client-error.ts';
import type { Cluster } from './cluster.ts';
import { Coordinators, errorCodeAmong } from './coordinators.ts';
import type { GroupMetadata, OffsetToCommit } from './group-member.ts';
import type { ProducerIdentity } from './producer-identity.ts';
import { ADD_OFFSETS_TO_TXN, ADD_PARTITIONS_TO_TXN, END_TXN, TXN_OFFSET_COMMIT } from './transaction-apis.ts';

export interface TransactionSettings {
  readonly transactionalId: string;
  /** The coordinator aborts transactions that stay open longer than this. */
  readonly transactionTimeoutMs: number;
  /** How long a coordinator request is retried. */
  readonly timeoutMs: number;
}

/** The transaction manager's callbacks into the producer. */
export interface TransactionOwner {
  /** Called when batches have become sendable or must be dropped. */
  wake(): void;
  /** Resolves once every record has been acknowledged or has failed. */
  flushed(): Promise<void>;
  /** Called when the producer ID or epoch changes. Nothing is in flight at that point. */
  restartSequences(): void;
}

const FEATURE = 'transaction.version';
const LEVEL_WITH_EPOCHS = 2;
/** The first API versions that use transaction protocol V2. */
const PRODUCE_WITH_EPOCHS = 12;
const END_WITH_EPOCHS = 5;
const OFFSETS_WITH_EPOCHS = 5;
/** Later versions are for inter-broker use only. */
const ADD_PARTITIONS_OF_CLIENTS = 3;

/** Errors that fail the current transaction but leave the producer usable. */
const ABORTABLE: ReadonlySet<ErrorCode> = new Set([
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
  readonly #owner: TransactionOwner;
  readonly #coordinators: Coordinators;
  readonly #groups: Coordinators;
  #state: State = 'idle';
  /** If set, the open transaction can only be aborted. */
  #failure: ClientError | null = null;
  /** If set, the producer cannot start another transaction. */
  #end: ClientError | null = null;
  #isAborting = false;
  #hasEpochs = false;
  /** Whether the next transaction must first obtain a new producer ID or epoch. */
  #needsIdentity = true;
  /** Whether the coordinator may have started the open transaction. */
  #mayBeKnown = false;
  /** Whether the coordinator has confirmed that it started the transaction. */
  #isKnown = false;
  /** The `topic-partition` keys already added to the transaction. Used only with protocol V1. */
  readonly #partitions = new Set<string>();
  readonly #toAdd = new Map<string, { readonly topic: string; readonly partition: number }>();
  #isAdding = false;
  /** Requests that must complete before the transaction can end. */
  readonly #requests = new Set<Promise<unknown>>();

  constructor(
    cluster: Cluster,
    identity: ProducerIdentity,
    settings: TransactionSettings,
    owner: TransactionOwner,
  ) {
    this.transactionalId = settings.transactionalId;
    this.#settings = settings;
    this.#cluster = cluster;
    this.#identity = identity;
    this.#owner = owner;
    this.#coordinators = new Coordinators(cluster, settings.timeoutMs, 'transactional id');
    this.#groups = new Coordinators(cluster, settings.timeoutMs);
  }

  /** The highest Produce version allowed by the transaction protocol in use. */
  get maxProduceVersion(): number {
    return this.#hasEpochs ? Number.POSITIVE_INFINITY : PRODUCE_WITH_EPOCHS - 1;
  }

  /** The error with which to fail unsent records, or null if they may be sent. */
  get dropReason(): ClientError | null {
    if (this.#end !== null) return this.#end;
    if (this.#failure !== null) return this.#failure;
    return this.#isAborting
      ? new ClientError('TRANSACTION_FAILED', `the transaction of ${this.transactionalId} was aborted`)
      : null;
  }

  /** The error with which to reject new records, or null if they are accepted. */
  get refusal(): ClientError | null {
    if (this.#end !== null || this.#failure !== null) return this.dropReason;
    return this.#state === 'open' ? null : this.#misuse('no transaction is open; call begin first');
  }

  /**
   * Begins a transaction. The first call fences any previous producer with the same transactional ID and
   * completes its open transaction.
   * @throws ClientError
   */
  async begin(): Promise<void> {
    if (this.#end !== null) throw this.#end;
    if (this.#state !== 'idle')
      throw this.#misuse('the previous transaction is still in progress; commit or abort it first');
    this.#state = 'beginning';
    try {
      if (this.#needsIdentity) await this.#renewIdentity();
      const hasEpochs = this.#supportsEpochs();
      // The brokers' producer state belongs to the other protocol version, so switching needs a new epoch.
      if (hasEpochs !== this.#hasEpochs && !this.#needsIdentity) await this.#renewIdentity();
      this.#hasEpochs = hasEpochs;
      this.#needsIdentity = false;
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
    const { refusal } = this;
    if (refusal !== null) throw refusal;
    if (offsets.length > 0) await this.#awaited(this.#sendOffsets(offsets, group));
  }

  /**
   * Commits the transaction once all its records are acknowledged. After a `retriable` error the outcome is
   * unknown, and `commit` may be called again.
   * @throws ClientError
   */
  async commit(): Promise<void> {
    if (this.#end !== null) throw this.#end;
    if (this.#state !== 'undecided') {
      if (this.#state !== 'open') throw this.#misuse('there is no open transaction to commit');
      this.#state = 'ending';
      await this.#settled();
      this.#checkFailure();
    }
    this.#state = 'ending';
    await this.#finish(true);
  }

  /**
   * Aborts the transaction and drops its unsent records.
   * @throws ClientError
   */
  async abort(): Promise<void> {
    if (this.#end !== null) throw this.#end;
    if (this.#state === 'undecided')
      throw this.#misuse('the outcome of the commit is unknown; call commit again');
    if (this.#state !== 'open') throw this.#misuse('there is no open transaction to abort');
    this.#state = 'ending';
    this.#isAborting = true;
    try {
      this.#owner.wake();
      await this.#settled();
      await this.#finish(false);
    } finally {
      this.#isAborting = false;
    }
  }

  /**
   * Returns whether records may be sent to the partition now. If not, starts adding it to the transaction.
   */
  admits(topic: string, partition: number): boolean {
    if (this.#hasEpochs) {
      this.#mayBeKnown = true;
      return true;
    }
    const key = `${topic}-${partition}`;
    if (this.#partitions.has(key)) return true;
    this.#toAdd.set(key, { topic, partition });
    if (!this.#isAdding) {
      this.#isAdding = true;
      // Defer the request so that it covers all partitions found in this event loop iteration.
      const added = new Promise<void>((resolve) => {
        this.#cluster.ports.clock.defer(() => {
          void this.#addPartitions().finally(resolve);
        });
      });
      void this.#awaited(added);
    }
    return false;
  }

  /**
   * Called when a record fails or its outcome is unknown. The transaction can then no longer be committed.
   */
  recordFailed(error: ClientError): void {
    // The failure may leave a sequence gap, which only an epoch bump can close.
    if (!this.#hasEpochs) this.#needsIdentity = true;
    if (!this.#isAborting) this.#fail(error);
  }

  /** Registers a request that must complete before the transaction ends. */
  async #awaited(request: Promise<void>): Promise<void> {
    this.#requests.add(request);
    try {
      await request;
    } finally {
      this.#requests.delete(request);
    }
  }

  async #settled(): Promise<void> {
    await this.#owner.flushed();
    await Promise.allSettled(this.#requests);
  }

  #supportsEpochs(): boolean {
    const { features } = this.#cluster;
    return (
      features.level(FEATURE) >= LEVEL_WITH_EPOCHS &&
      features.allSpeak(PRODUCE.key, PRODUCE_WITH_EPOCHS) &&
      features.allSpeak(END_TXN.key, END_WITH_EPOCHS)
    );
  }

  async #renewIdentity(): Promise<void> {
    const { transactionalId, transactionTimeoutMs } = this.#settings;
    const { producerId, producerEpoch } = this.#identity;
    // Sending the current ID makes the coordinator reject this producer if it was fenced, instead of fencing
    // its successor.
    const own = producerId >= 0 ? { producerId, producerEpoch } : {};
    const answer = await this.#coordinators.send(transactionalId, {
      call: INIT_PRODUCER_ID,
      prepare: (version) => ({ transactionalId, transactionTimeoutMs, ...(version >= 3 ? own : {}) }),
      errorCodeOf: ({ errorCode }) => errorCode,
    });
    const { errorCode } = answer;
    if (errorCode === ErrorCode.NONE) return this.#take(answer);
    if (isFenced(errorCode)) throw this.#fenced();
    const detail =
      errorCode === ErrorCode.INVALID_TRANSACTION_TIMEOUT
        ? `${transactionTimeoutMs} ms exceeds the broker's transaction.max.timeout.ms`
        : null;
    throw brokerAnswer(`begin a transaction for ${transactionalId}`, errorCode, detail);
  }

  #take({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }): void {
    this.#identity.take(producerId, producerEpoch);
    this.#owner.restartSequences();
  }

  async #addPartitions(): Promise<void> {
    const partitions = [...this.#toAdd];
    this.#toAdd.clear();
    this.#mayBeKnown = true;
    const topics = Map.groupBy(partitions, ([, { topic }]) => topic);
    const { producerId, producerEpoch } = this.#identity;
    try {
      const answer = await this.#coordinators.send(this.transactionalId, {
        call: ADD_PARTITIONS_TO_TXN,
        prepare: () => ({
          v3AndBelowTransactionalId: this.transactionalId,
          v3AndBelowProducerId: producerId,
          v3AndBelowProducerEpoch: producerEpoch,
          v3AndBelowTopics: [...topics].map(([name, added]) => ({
            name,
            partitions: added.map(([, { partition }]) => partition),
          })),
        }),
        errorCodeOf: ({ resultsByTopicV3AndBelow }) => errorCodeAmong(resultsByTopicV3AndBelow.map(asTopic)),
        maxVersion: ADD_PARTITIONS_OF_CLIENTS,
        // A newly created topic may not have reached every broker yet.
        passing: [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      });
      this.#check('add partitions to', errorCodeAmong(answer.resultsByTopicV3AndBelow.map(asTopic)));
      this.#isKnown = true;
      for (const [key] of partitions) this.#partitions.add(key);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#fail(error);
    } finally {
      this.#isAdding = false;
      this.#owner.wake();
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
    this.#mayBeKnown = true;
    try {
      if (!this.#hasEpochs) {
        const added = await this.#coordinators.send(transactionalId, {
          call: ADD_OFFSETS_TO_TXN,
          prepare: () => producer,
          errorCodeOf: ({ errorCode }) => errorCode,
        });
        this.#check(`add group ${groupId} to`, added.errorCode);
        this.#isKnown = true;
      }
      const member = { generationId, memberId, groupInstanceId };
      const answer = await this.#groups.send(groupId, {
        call: TXN_OFFSET_COMMIT,
        prepare: (version) => ({ ...producer, ...(version >= 3 ? member : {}), topics }),
        errorCodeOf: (committed) => errorCodeAmong(committed.topics),
        maxVersion: this.#hasEpochs ? OFFSETS_WITH_EPOCHS : OFFSETS_WITH_EPOCHS - 1,
        passing: [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      });
      this.#check(`commit offsets of group ${groupId} in`, errorCodeAmong(answer.topics));
    } catch (error) {
      if (error instanceof ClientError) this.#fail(error);
      throw error;
    }
  }

  async #finish(committed: boolean): Promise<void> {
    if (this.#mayBeKnown) {
      const { transactionalId } = this;
      const { producerId, producerEpoch } = this.#identity;
      try {
        const answer = await this.#coordinators.send(transactionalId, {
          call: END_TXN,
          prepare: () => ({ transactionalId, producerId, producerEpoch, committed }),
          errorCodeOf: ({ errorCode }) => errorCode,
          maxVersion: this.#hasEpochs ? END_WITH_EPOCHS : END_WITH_EPOCHS - 1,
        });
        if (committed || !this.#isGone(answer.errorCode))
          this.#check(committed ? 'commit' : 'abort', answer.errorCode);
        if (this.#hasEpochs && answer.producerId >= 0) this.#take(answer);
      } catch (error) {
        const isUndecided = committed && error instanceof ClientError && error.retriable;
        this.#state = isUndecided ? 'undecided' : 'open';
        if (!isUndecided && error instanceof ClientError) this.#fail(error);
        throw error;
      }
    }
    this.#state = 'idle';
    this.#failure = null;
    this.#mayBeKnown = false;
    this.#isKnown = false;
    this.#partitions.clear();
    this.#toAdd.clear();
  }

  /** Whether the error in response to an abort means that there is no transaction to abort. */
  #isGone(errorCode: ErrorCode): boolean {
    const isForgotten =
      errorCode === ErrorCode.INVALID_PRODUCER_ID_MAPPING || errorCode === ErrorCode.UNKNOWN_PRODUCER_ID;
    if (isForgotten) {
      this.#identity.take(-1, -1);
      this.#needsIdentity = true;
    }
    const isUnknown = !this.#hasEpochs && !this.#isKnown;
    return isForgotten || (errorCode === ErrorCode.INVALID_TXN_STATE && isUnknown);
  }

  /** Throws a `ClientError` for a coordinator error, and records it as fatal unless it is abortable. */
  #check(action: string, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE) return;
    if (isFenced(errorCode)) throw this.#fenced();
    const error = brokerAnswer(`${action} the transaction of ${this.transactionalId}`, errorCode);
    if (!ABORTABLE.has(errorCode)) this.#end = error;
    throw error;
  }

  #fail(error: ClientError): void {
    if (this.#state === 'idle') return;
    if (error.errorCode === ErrorCode.PRODUCER_FENCED) this.#fenced();
    const text = `the transaction of ${this.transactionalId} must be aborted: ${error.message}`;
    this.#failure ??= new ClientError('TRANSACTION_FAILED', text, { cause: error });
    this.#owner.wake();
  }

  /** @throws ClientError if the transaction being committed has failed. */
  #checkFailure(): void {
    if (this.#end !== null) throw this.#end;
    if (this.#failure === null) return;
    this.#state = 'open';
    throw this.#failure;
  }

  #fenced(): ClientError {
    const { transactionalId, transactionTimeoutMs } = this.#settings;
    this.#end ??= new ClientError(
      'PRODUCER_FENCED',
      `another producer has taken over transactional id ${transactionalId}, or a transaction was open ` +
        `for more than ${transactionTimeoutMs} ms; the open transaction was aborted`,
      { errorCode: ErrorCode.PRODUCER_FENCED },
    );
    return this.#end;
  }

  #misuse(text: string): ClientError {
    return new ClientError('TRANSACTION_STATE', text);
  }
}

/** Older brokers report a fenced producer with INVALID_PRODUCER_EPOCH. */
function isFenced(errorCode: ErrorCode): boolean {
  return errorCode === ErrorCode.PRODUCER_FENCED || errorCode === ErrorCode.INVALID_PRODUCER_EPOCH;
}

function asTopic(topic: {
  readonly resultsByPartition: readonly { readonly partitionErrorCode: ErrorCode }[];
}): { readonly partitions: readonly { readonly errorCode: ErrorCode }[] } {
  const partitions = topic.resultsByPartition.map(({ partitionErrorCode }) => ({
    errorCode: partitionErrorCode,
  }));
  return { partitions };
}
