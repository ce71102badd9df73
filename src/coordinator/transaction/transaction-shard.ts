/**
 * The transaction coordinator for one partition of `__transaction_state` (KIP-98, KIP-360, KIP-890). A
 * transaction ends in two phases: a PrepareCommit or PrepareAbort record decides the outcome, markers are
 * written once that record is committed, and the transaction completes when all markers are written.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { TimelineMap, TimelineValue } from '../../base/timeline/timeline.ts';
import type { TransactionLogValue } from '../../protocol/records/transaction-log.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import {
  responseResult,
  type CoordinatorResult,
  EMPTY_RESULT,
  writeResult,
} from '../runtime/coordinator-result.ts';
import type { Coordinator, ShardContext } from '../runtime/coordinator.ts';
import { validateEndTxn, validateEndTxnWithEpochBump } from './end-txn-validation.ts';
import {
  fromValue,
  containsAll,
  isEnding,
  isExhausted,
  NO_PARTITIONS,
  NONE,
  type Transaction,
  type TransactionPartitions,
  TransactionState,
  union,
  FIRST_VERSION_WITH_EPOCH_BUMP,
  transactionBytes,
} from './transaction.ts';
import { TRANSACTION_LOG, transactionRecord } from './transaction-records.ts';

export interface TransactionConfig {
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms`. */
  readonly abortIntervalMs: number;
  /** `transaction.remove.expired.transaction.cleanup.interval.ms`. */
  readonly expiryIntervalMs: number;
  /** `transactional.id.expiration.ms`. */
  readonly idExpirationMs: number;
}

/** The broker services that the coordinator depends on. */
export interface TransactionHost {
  /** The finalized `transaction.version`. */
  readonly version: () => number;
  /** True if another broker could be the coordinator. */
  readonly hasOtherReplicas: () => boolean;
  /**
   * Starts writing a transaction's markers. The host calls `onMarkersWritten` when all of them are written.
   */
  readonly writeMarkers: (ended: EndedTransaction) => void;
  /** Abandons pending markers; the next coordinator will write them. */
  readonly stopMarkers: () => void;
}

/** A transaction whose outcome has been decided. */
export interface EndedTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly isCommitted: boolean;
  readonly partitions: TransactionPartitions;
  /** The transaction version that the markers are written with. */
  readonly version: number;
}

/** The producer id and epoch sent in a request. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** A producer id and epoch, or an error. */
export interface ProducerIdResult extends ProducerIdentity {
  readonly errorCode: ErrorCode;
}

export interface InitProducerIdParams {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** The client's current producer id and epoch; null for a new producer. */
  readonly expected: ProducerIdentity | null;
  /** An unused producer id. Null unless a previous attempt returned `NEEDS_PRODUCER_ID`. */
  readonly newProducerId: number | null;
}

/** Tells the caller to allocate a producer id and retry the operation. */
export const NEEDS_PRODUCER_ID: ProducerIdResult = {
  errorCode: ErrorCode.UNKNOWN_PRODUCER_ID,
  producerId: NONE,
  producerEpoch: NONE,
};

/**
 * The maximum epoch, reserved for fencing: it is never given to a producer and no transaction starts in it.
 * Logs written by older versions or by Apache Kafka may still contain an open transaction with this epoch.
 */
const MAX_EPOCH = 0x7fff;

/** No producer can use this transactional id, so its tombstone is a no-op. */
const UNUSED_ID = '';

export class TransactionShard implements Coordinator {
  readonly #context: ShardContext;
  readonly #config: TransactionConfig;
  readonly #host: TransactionHost;
  readonly #transactions: TimelineMap<string, Transaction>;
  readonly #bytes: TimelineValue<number>;
  /** Transactional ids with an open transaction. */
  readonly #ongoing: TimelineMap<string, true>;
  /**
   * Carries `lastProducerEpoch`, which is not stored in the log, from an operation to the replay of its
   * record. Keyed by the record's value.
   */
  readonly #lastEpochs = new WeakMap<object, number>();
  /**
   * The prepared transaction that each `writeMarkers` call belongs to, so that `onMarkersWritten` can
   * recognize a stale call.
   */
  readonly #decisions = new WeakMap<EndedTransaction, Transaction>();
  readonly #abortTimer = new CallbackTimer(() => this.#abortTimedOut());
  readonly #expiryTimer = new CallbackTimer(() => this.#expireTransactionalIds());

  constructor(context: ShardContext, config: TransactionConfig, host: TransactionHost) {
    this.#context = context;
    this.#config = config;
    this.#host = host;
    this.#transactions = context.timeline.createMap<string, Transaction>();
    this.#ongoing = context.timeline.createMap<string, true>();
    this.#bytes = context.timeline.createValue(0);
  }

  get memoryBytes(): number {
    return this.#bytes.value;
  }

  /** Number of transactional ids. */
  get size(): number {
    return this.#transactions.size;
  }

  /** Number of open transactions. */
  get openCount(): number {
    return this.#ongoing.size;
  }

  /** Returns the committed state of all transactional ids. */
  committedTransactions(): Iterable<readonly [string, Transaction]> {
    return this.#context.committed(this.#transactions);
  }

  /** Returns the committed state of a transactional id, or undefined if it is unknown. */
  committedTransaction(transactionalId: string): Transaction | undefined {
    return this.#context.committed(this.#transactions).get(transactionalId);
  }

  // Operations.

  /**
   * Assigns a producer id and epoch, fencing earlier producers with the same transactional id. If a
   * transaction is still open, it is aborted first and the client must retry.
   */
  initProducerId(request: InitProducerIdParams): CoordinatorResult<ProducerIdResult> {
    const { transactionalId, timeoutMs, expected, newProducerId } = request;
    const current = this.#transactions.get(transactionalId);
    if (current === undefined) {
      if (!this.#context.memory.admitNew())
        return this.#producerError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      if (newProducerId === null) return responseResult(NEEDS_PRODUCER_ID);
      return this.#writeProducerState(transactionalId, {
        ...this.#emptyTransaction(timeoutMs),
        producerId: newProducerId,
      });
    }
    if (isEnding(current)) return this.#producerError(ErrorCode.CONCURRENT_TRANSACTIONS);
    if (expected !== null && !isValidProducerId(current, expected))
      return this.#producerError(ErrorCode.PRODUCER_FENCED);
    if (current.state === TransactionState.ONGOING)
      return this.#fence(transactionalId, current, ErrorCode.CONCURRENT_TRANSACTIONS);
    const initial = {
      ...this.#emptyTransaction(timeoutMs),
      producerId: current.producerId,
      version: current.version,
    };
    const { producerEpoch } = current;
    const isCurrent = expected === null || expected.producerEpoch === producerEpoch;
    // The transaction timed out in the producer's last epoch, which bumped the epoch to the maximum.
    const wasTimedOut = producerEpoch === MAX_EPOCH && expected?.producerEpoch === current.lastProducerEpoch;
    // The epoch cannot be bumped again, so rotate to a new producer id.
    if (isExhausted(producerEpoch) && (isCurrent || wasTimedOut)) {
      if (newProducerId === null) return responseResult(NEEDS_PRODUCER_ID);
      const lastProducerEpoch = expected?.producerEpoch ?? NONE;
      const previousProducerId = current.producerId;
      return this.#writeProducerState(transactionalId, {
        ...initial,
        producerId: newProducerId,
        previousProducerId,
        lastProducerEpoch,
      });
    }
    if (expected === null || expected.producerEpoch === producerEpoch)
      return this.#writeProducerState(transactionalId, {
        ...initial,
        previousProducerId: current.producerId,
        producerEpoch: producerEpoch + 1,
        lastProducerEpoch: expected === null ? NONE : producerEpoch,
      });
    // A retry after the response to the first attempt was lost.
    if (expected.producerEpoch === current.lastProducerEpoch)
      return this.#writeProducerState(transactionalId, {
        ...initial,
        previousProducerId: current.producerId,
        producerEpoch,
        lastProducerEpoch: current.lastProducerEpoch,
      });
    return this.#producerError(ErrorCode.PRODUCER_FENCED);
  }

  /**
   * Adds partitions to the producer's transaction, starting a new one if none is open.
   * @param version the client's transaction version
   */
  addPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TransactionPartitions,
    version: number,
  ): CoordinatorResult<ErrorCode> {
    const current = this.#transactions.get(transactionalId);
    const errorCode = validateProducer(current, producer);
    if (current === undefined || errorCode !== ErrorCode.NONE) return this.#reject(errorCode, errorCode);
    const isOngoing = current.state === TransactionState.ONGOING;
    if (!isOngoing && current.producerEpoch === MAX_EPOCH)
      return this.#respondAfterLeadershipCheck(ErrorCode.PRODUCER_FENCED);
    if (isOngoing && containsAll(current.partitions, partitions)) return responseResult(ErrorCode.NONE);
    const { wallMs } = this.#context;
    const updated: Transaction = {
      ...current,
      previousProducerId: current.producerId,
      state: TransactionState.ONGOING,
      partitions: isOngoing ? union(current.partitions, partitions) : partitions,
      startMs: isOngoing ? current.startMs : wallMs,
      updatedMs: wallMs,
      version,
    };
    return writeResult([this.#record(transactionalId, updated)], ErrorCode.NONE);
  }

  /**
   * Returns the partitions of the producer's open transaction, or an error if the producer is not valid or
   * its last transaction is still ending. A missing `requested` partition makes the caller reject a write, so
   * that response also needs the leadership check.
   */
  verifyPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    requested: TransactionPartitions,
  ): CoordinatorResult<{ readonly errorCode: ErrorCode; readonly partitions: TransactionPartitions }> {
    const current = this.#transactions.get(transactionalId);
    const errorCode = validateProducer(current, producer);
    const partitions = current?.state === TransactionState.ONGOING ? current.partitions : NO_PARTITIONS;
    const result = { errorCode, partitions };
    if (errorCode !== ErrorCode.NONE) return this.#reject(errorCode, result);
    return containsAll(partitions, requested)
      ? responseResult(result)
      : this.#respondAfterLeadershipCheck(result);
  }

  /**
   * Commits or aborts the producer's transaction. The response is sent once the decision is committed to the
   * log.
   * @param version the client's transaction version; from 2 on, the response carries a new epoch
   * @param newProducerId see `InitProducerIdParams`
   */
  endTransaction(
    transactionalId: string,
    producer: ProducerIdentity,
    isCommitted: boolean,
    version: number,
    newProducerId: number | null,
  ): CoordinatorResult<ProducerIdResult> {
    const current = this.#transactions.get(transactionalId);
    if (current === undefined) return this.#producerError(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
    const bumpsEpoch = version >= FIRST_VERSION_WITH_EPOCH_BUMP;
    const decision = bumpsEpoch
      ? validateEndTxnWithEpochBump(current, producer, isCommitted)
      : validateEndTxn(current, producer, isCommitted);
    // The response must carry a usable epoch, and the maximum epoch is reserved for fencing.
    if (decision === 'done' && bumpsEpoch && current.producerEpoch === MAX_EPOCH)
      return this.#rotateProducerId(transactionalId, current, newProducerId);
    if (decision === 'done') {
      const { producerId, producerEpoch } = bumpsEpoch ? current : { producerId: NONE, producerEpoch: NONE };
      return this.#respondAfterLeadershipCheck({ errorCode: ErrorCode.NONE, producerId, producerEpoch });
    }
    if (decision !== 'end') return this.#producerError(decision);
    const needsNewProducerId = bumpsEpoch && isExhausted(current.producerEpoch);
    if (needsNewProducerId && newProducerId === null) return responseResult(NEEDS_PRODUCER_ID);
    const nextProducerId = needsNewProducerId ? (newProducerId as number) : NONE;
    const ended = this.#prepareEnd(current, isCommitted, { version, nextProducerId, bumpsEpoch });
    const next = completeTransaction(ended);
    const response = bumpsEpoch ? next : { producerId: NONE, producerEpoch: NONE };
    return this.#writePrepareRecord(transactionalId, ended, {
      errorCode: ErrorCode.NONE,
      producerId: response.producerId,
      producerEpoch: response.producerEpoch,
    });
  }

  /**
   * Completes a transaction once all its markers are written. A late or duplicate call must not complete the
   * next transaction, which may have the same producer id and epoch.
   * @param ended the object that was passed to `writeMarkers`
   */
  onMarkersWritten(ended: EndedTransaction): CoordinatorResult<null> {
    const { transactionalId } = ended;
    const current = this.#transactions.get(transactionalId);
    if (current === undefined || current !== this.#decisions.get(ended)) return responseResult(null);
    const completedTransaction = { ...completeTransaction(current), updatedMs: this.#context.wallMs };
    return writeResult([this.#record(transactionalId, completedTransaction)], null);
  }

  // Responses that do not change state.

  /**
   * Delays a fatal error or a repeated EndTxn response until a no-op record is committed. A deposed
   * coordinator cannot commit one, so it never sends such a response from stale state.
   */
  #respondAfterLeadershipCheck<R>(response: R): CoordinatorResult<R> {
    return this.#host.hasOtherReplicas()
      ? writeResult([this.#record(UNUSED_ID, null)], response)
      : responseResult(response);
  }

  /** CONCURRENT_TRANSACTIONS is retriable, so only the other errors need the leadership check. */
  #reject<R>(errorCode: ErrorCode, response: R): CoordinatorResult<R> {
    return errorCode === ErrorCode.CONCURRENT_TRANSACTIONS
      ? responseResult(response)
      : this.#respondAfterLeadershipCheck(response);
  }

  #producerError(errorCode: ErrorCode): CoordinatorResult<ProducerIdResult> {
    return this.#reject(errorCode, { errorCode, producerId: NONE, producerEpoch: NONE });
  }

  // Ending transactions.

  /**
   * Aborts the producer's open transaction and bumps the epoch to fence the producer.
   * @param errorCode the error in the response, which is sent once the abort decision is committed
   */
  #fence(
    transactionalId: string,
    current: Transaction,
    errorCode: ErrorCode,
  ): CoordinatorResult<ProducerIdResult> {
    const version = this.#host.version();
    const fenced = this.#prepareEnd(current, false, { version, nextProducerId: NONE, bumpsEpoch: true });
    // Before version 2, a fenced producer must not be able to resume by retrying with its old epoch.
    const ended = version < FIRST_VERSION_WITH_EPOCH_BUMP ? { ...fenced, lastProducerEpoch: NONE } : fenced;
    return this.#writePrepareRecord(transactionalId, ended, {
      errorCode,
      producerId: NONE,
      producerEpoch: NONE,
    });
  }

  /**
   * Assigns a new producer id after a timed-out transaction exhausted the epochs. The timeout handler does
   * not rotate the id itself, so that it never has to wait for the controller.
   */
  #rotateProducerId(
    transactionalId: string,
    current: Transaction,
    producerId: number | null,
  ): CoordinatorResult<ProducerIdResult> {
    if (producerId === null) return responseResult(NEEDS_PRODUCER_ID);
    return this.#writeProducerState(transactionalId, {
      ...current,
      producerId,
      previousProducerId: current.producerId,
      producerEpoch: 0,
      updatedMs: this.#context.wallMs,
    });
  }

  #prepareEnd(
    current: Transaction,
    isCommitted: boolean,
    { version, nextProducerId, bumpsEpoch }: { version: number; nextProducerId: number; bumpsEpoch: boolean },
  ): Transaction {
    const { wallMs } = this.#context;
    const isOngoing = current.state === TransactionState.ONGOING;
    return {
      ...current,
      previousProducerId: current.producerId,
      nextProducerId,
      producerEpoch: Math.min(current.producerEpoch + (bumpsEpoch ? 1 : 0), MAX_EPOCH),
      lastProducerEpoch: bumpsEpoch ? current.producerEpoch : current.lastProducerEpoch,
      state: isCommitted ? TransactionState.PREPARE_COMMIT : TransactionState.PREPARE_ABORT,
      partitions: isOngoing ? current.partitions : NO_PARTITIONS,
      startMs: isOngoing ? current.startMs : wallMs,
      updatedMs: wallMs,
      version,
    };
  }

  #writePrepareRecord(
    transactionalId: string,
    ended: Transaction,
    response: ProducerIdResult,
  ): CoordinatorResult<ProducerIdResult> {
    return {
      ...writeResult([this.#record(transactionalId, ended)], response),
      onSettled: (errorCode) => this.#onPrepareSettled(transactionalId, ended, errorCode),
    };
  }

  /**
   * Writes the markers once the decision is committed. The client's request may time out first, but a
   * decision that reached the log is final, so keep waiting for it.
   */
  #onPrepareSettled(transactionalId: string, ended: Transaction, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE) return this.#writeMarkers(transactionalId, ended);
    const current = this.#transactions.get(transactionalId);
    const isDecided =
      current !== undefined &&
      isEnding(current) &&
      current.producerId === ended.producerId &&
      current.producerEpoch === ended.producerEpoch;
    return isDecided ? this.#writeMarkersOnceCommitted(transactionalId, ended) : undefined;
  }

  #writeMarkersOnceCommitted(transactionalId: string, ended: Transaction): void {
    this.#context.perform(() => ({
      ...EMPTY_RESULT,
      onSettled: (errorCode) => this.#onPrepareSettled(transactionalId, ended, errorCode),
    }));
  }

  #writeMarkers(transactionalId: string, ended: Transaction): void {
    const { producerId, producerEpoch, partitions } = ended;
    const isCommitted = ended.state === TransactionState.PREPARE_COMMIT;
    // A version 2 marker needs a higher epoch than the transaction's records. At the maximum epoch the
    // records may have the same epoch, so fall back to version 1.
    const version = producerEpoch === MAX_EPOCH ? Math.min(ended.version, 1) : ended.version;
    const markers = { transactionalId, producerId, producerEpoch, isCommitted, partitions, version };
    this.#decisions.set(markers, this.#transactions.get(transactionalId) ?? ended);
    this.#host.writeMarkers(markers);
  }

  // Records.

  #emptyTransaction(timeoutMs: number): Transaction {
    return {
      producerId: NONE,
      previousProducerId: NONE,
      nextProducerId: NONE,
      producerEpoch: 0,
      lastProducerEpoch: NONE,
      timeoutMs,
      state: TransactionState.EMPTY,
      partitions: NO_PARTITIONS,
      startMs: NONE,
      updatedMs: this.#context.wallMs,
      version: 0,
    };
  }

  #writeProducerState(transactionalId: string, initial: Transaction): CoordinatorResult<ProducerIdResult> {
    const { producerId, producerEpoch } = initial;
    return writeResult([this.#record(transactionalId, initial)], {
      errorCode: ErrorCode.NONE,
      producerId,
      producerEpoch,
    });
  }

  #record(transactionalId: string, transaction: Transaction | null): CoordinatorRecord {
    const record = transactionRecord(transactionalId, transaction, this.#host.version() >= 1 ? 1 : 0);
    if (transaction !== null) this.#lastEpochs.set(record.value as object, transaction.lastProducerEpoch);
    return record;
  }

  replay({ type, key, value }: CoordinatorRecord): void {
    assert(type === TRANSACTION_LOG, 'unexpected record type in the transaction log');
    const { transactionalId } = key as { readonly transactionalId: string };
    this.#bytes.value -= transactionBytes(transactionalId, this.#transactions.get(transactionalId));
    if (value === null) {
      this.#transactions.delete(transactionalId);
      this.#ongoing.delete(transactionalId);
      return;
    }
    const lastProducerEpoch = this.#lastEpochs.get(value) ?? NONE;
    const transaction = { ...fromValue(value as TransactionLogValue), lastProducerEpoch };
    this.#transactions.set(transactionalId, transaction);
    this.#bytes.value += transactionBytes(transactionalId, transaction);
    if (transaction.state === TransactionState.ONGOING) this.#ongoing.set(transactionalId, true);
    else this.#ongoing.delete(transactionalId);
  }

  /** The transaction log has no transactional records. */
  replayTransactionEnd(): void {}

  // Lifecycle and timeouts.

  onLoaded(): void {
    const { abortIntervalMs, expiryIntervalMs } = this.#config;
    this.#context.schedule(this.#abortTimer, abortIntervalMs);
    this.#context.schedule(this.#expiryTimer, expiryIntervalMs);
    for (const [transactionalId, transaction] of this.#transactions.view()) {
      if (isEnding(transaction)) this.#writeMarkersOnceCommitted(transactionalId, transaction);
    }
  }

  onUnloaded(): void {
    this.#host.stopMarkers();
  }

  /** Aborts transactions that have exceeded their timeout. */
  #abortTimedOut(): void {
    this.#context.schedule(this.#abortTimer, this.#config.abortIntervalMs);
    const { wallMs } = this.#context;
    for (const [transactionalId] of this.#ongoing.view()) {
      const { startMs, timeoutMs } = this.#transactions.get(transactionalId) as Transaction;
      if (startMs + timeoutMs >= wallMs) continue;
      this.#context.perform(() => {
        const current = this.#transactions.get(transactionalId);
        const isOpen = current?.state === TransactionState.ONGOING;
        return isOpen ? this.#fence(transactionalId, current, ErrorCode.NONE) : EMPTY_RESULT;
      });
    }
  }

  /** Deletes transactional ids that have been idle for `transactional.id.expiration.ms`. */
  #expireTransactionalIds(): void {
    this.#context.schedule(this.#expiryTimer, this.#config.expiryIntervalMs);
    const { wallMs } = this.#context;
    for (const [transactionalId, transaction] of this.#transactions.view()) {
      const isIdle = transaction.state !== TransactionState.ONGOING && !isEnding(transaction);
      if (!isIdle || transaction.updatedMs + this.#config.idExpirationMs > wallMs) continue;
      this.#context.perform(() => writeResult([this.#record(transactionalId, null)], null));
    }
  }

  checkInvariants(): void {
    for (const [transactionalId] of this.#ongoing.view())
      assert(
        this.#transactions.get(transactionalId)?.state === TransactionState.ONGOING,
        'ongoing index must contain only ongoing transactions',
      );
  }
}

/** Returns the transaction's state after all its markers are written. */
function completeTransaction(ended: Transaction): Transaction {
  const rotates = ended.version >= FIRST_VERSION_WITH_EPOCH_BUMP && ended.nextProducerId !== NONE;
  return {
    ...ended,
    producerId: rotates ? ended.nextProducerId : ended.producerId,
    previousProducerId: ended.producerId,
    nextProducerId: NONE,
    producerEpoch: rotates ? 0 : ended.producerEpoch,
    state:
      ended.state === TransactionState.PREPARE_COMMIT
        ? TransactionState.COMPLETE_COMMIT
        : TransactionState.COMPLETE_ABORT,
    partitions: NO_PARTITIONS,
  };
}

/**
 * True if the request has the current producer id, or is a retry with the id from before the last rotation.
 */
function isValidProducerId(current: Transaction, { producerId, producerEpoch }: ProducerIdentity): boolean {
  return (
    producerId === current.producerId ||
    (producerId === current.previousProducerId && isExhausted(producerEpoch))
  );
}

/**
 * Validates the producer id and epoch. A transaction that is still ending gets CONCURRENT_TRANSACTIONS before
 * either is checked, because its completion may rotate the producer id.
 */
function validateProducer(current: Transaction | undefined, producer: ProducerIdentity): ErrorCode {
  if (current === undefined) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (isEnding(current)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  if (current.producerId !== producer.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  return current.producerEpoch === producer.producerEpoch ? ErrorCode.NONE : ErrorCode.PRODUCER_FENCED;
}
