/**
 * The transaction coordinator for one partition of `__transaction_state` (KIP-98, KIP-360, KIP-890;
 * docs/formats.md §28). A transaction ends in two phases: a PrepareCommit or PrepareAbort record decides the
 * outcome, markers are written once that record is committed, and the transaction completes when all markers
 * are written.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { TimelineMap } from '../../base/timeline.ts';
import type { TransactionLogValue } from '../../protocol/records/transaction-log.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import { answered, type CoordinatorResult, NOTHING, written } from '../runtime/coordinator-result.ts';
import type { Coordinator, ShardContext } from '../runtime/coordinator.ts';
import { verdictOnEnd, verdictOnEndWithNewEpoch } from './end-verdict.ts';
import {
  fromValue,
  hasAll,
  isEnding,
  isExhausted,
  NO_PARTITIONS,
  NONE,
  type Transaction,
  type TransactionPartitions,
  TransactionState,
  union,
  VERSION_WITH_NEW_EPOCHS,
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
  /** See `Transaction.version`. */
  readonly version: number;
}

/** The producer id and epoch sent in a request. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** A producer id and epoch, or an error. */
export interface ProducerAnswer extends ProducerIdentity {
  readonly errorCode: ErrorCode;
}

export interface InitRequest {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** The client's current producer id and epoch; null for a new producer. */
  readonly expected: ProducerIdentity | null;
  /** An unused producer id. Null unless a previous attempt returned `NEEDS_PRODUCER_ID`. */
  readonly newProducerId: number | null;
}

/** Tells the caller to allocate a producer id and retry the operation. */
export const NEEDS_PRODUCER_ID: ProducerAnswer = {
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
  /** Transactional ids with an open transaction. */
  readonly #ongoing: TimelineMap<string, true>;
  /**
   * Carries `lastProducerEpoch`, which is not stored in the log, from an operation to the replay of its
   * record. Keyed by the record's value.
   */
  readonly #lastEpochs = new WeakMap<object, number>();
  /** The transaction state for which each set of markers was requested. */
  readonly #decisions = new WeakMap<EndedTransaction, Transaction>();
  readonly #abortTimer = new CallbackTimer(() => this.#abortTimedOut());
  readonly #expiryTimer = new CallbackTimer(() => this.#expire());

  constructor(context: ShardContext, config: TransactionConfig, host: TransactionHost) {
    this.#context = context;
    this.#config = config;
    this.#host = host;
    this.#transactions = context.timeline.createMap<string, Transaction>();
    this.#ongoing = context.timeline.createMap<string, true>();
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
  committed(): Iterable<readonly [string, Transaction]> {
    return this.#context.committed(this.#transactions);
  }

  /** Returns the committed state of a transactional id, or undefined if it is unknown. */
  committedOf(transactionalId: string): Transaction | undefined {
    return this.#context.committed(this.#transactions).get(transactionalId);
  }

  // Operations.

  /**
   * Assigns a producer id and epoch, fencing earlier producers with the same transactional id. If a
   * transaction is still open, it is aborted first and the client must retry.
   */
  initProducerId(request: InitRequest): CoordinatorResult<ProducerAnswer> {
    const { transactionalId, timeoutMs, expected, newProducerId } = request;
    const known = this.#transactions.get(transactionalId);
    if (known === undefined) {
      if (newProducerId === null) return answered(NEEDS_PRODUCER_ID);
      return this.#initialized(transactionalId, { ...this.#blank(timeoutMs), producerId: newProducerId });
    }
    if (isEnding(known)) return this.#failed(ErrorCode.CONCURRENT_TRANSACTIONS);
    if (expected !== null && !isSuccessor(known, expected)) return this.#failed(ErrorCode.PRODUCER_FENCED);
    if (known.state === TransactionState.ONGOING)
      return this.#fence(transactionalId, known, ErrorCode.CONCURRENT_TRANSACTIONS);
    const begun = { ...this.#blank(timeoutMs), producerId: known.producerId, version: known.version };
    const { producerEpoch } = known;
    const isCurrent = expected === null || expected.producerEpoch === producerEpoch;
    const wasTimedOut = producerEpoch === MAX_EPOCH && expected?.producerEpoch === known.lastProducerEpoch;
    if (isExhausted(producerEpoch) && (isCurrent || wasTimedOut)) {
      if (newProducerId === null) return answered(NEEDS_PRODUCER_ID);
      const lastProducerEpoch = expected?.producerEpoch ?? NONE;
      const previousProducerId = known.producerId;
      return this.#initialized(transactionalId, {
        ...begun,
        producerId: newProducerId,
        previousProducerId,
        lastProducerEpoch,
      });
    }
    if (expected === null || expected.producerEpoch === producerEpoch)
      return this.#initialized(transactionalId, {
        ...begun,
        previousProducerId: known.producerId,
        producerEpoch: producerEpoch + 1,
        lastProducerEpoch: expected === null ? NONE : producerEpoch,
      });
    // A retry after the response to the first attempt was lost.
    if (expected.producerEpoch === known.lastProducerEpoch)
      return this.#initialized(transactionalId, {
        ...begun,
        previousProducerId: known.producerId,
        producerEpoch,
        lastProducerEpoch: known.lastProducerEpoch,
      });
    return this.#failed(ErrorCode.PRODUCER_FENCED);
  }

  /** Adds partitions to the producer's transaction, starting a new one if none is open. */
  addPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TransactionPartitions,
    version: number,
  ): CoordinatorResult<ErrorCode> {
    const known = this.#transactions.get(transactionalId);
    const problem = problemOf(known, producer);
    if (known === undefined || problem !== ErrorCode.NONE) return this.#rejected(problem, problem);
    const isOngoing = known.state === TransactionState.ONGOING;
    if (!isOngoing && known.producerEpoch === MAX_EPOCH) return this.#confirmed(ErrorCode.PRODUCER_FENCED);
    if (isOngoing && hasAll(known.partitions, partitions)) return answered(ErrorCode.NONE);
    const { wallMs } = this.#context;
    const changed: Transaction = {
      ...known,
      previousProducerId: known.producerId,
      state: TransactionState.ONGOING,
      partitions: isOngoing ? union(known.partitions, partitions) : partitions,
      startMs: isOngoing ? known.startMs : wallMs,
      updatedMs: wallMs,
      version,
    };
    return written([this.#record(transactionalId, changed)], ErrorCode.NONE);
  }

  /** Returns the partitions of the producer's open transaction, or an error if the producer is not valid. */
  verifyPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    wanted: TransactionPartitions,
  ): CoordinatorResult<{ readonly errorCode: ErrorCode; readonly partitions: TransactionPartitions }> {
    const known = this.#transactions.get(transactionalId);
    const errorCode = problemOf(known, producer);
    const partitions = known?.state === TransactionState.ONGOING ? known.partitions : NO_PARTITIONS;
    const found = { errorCode, partitions };
    if (errorCode !== ErrorCode.NONE) return this.#rejected(errorCode, found);
    return hasAll(partitions, wanted) ? answered(found) : this.#confirmed(found);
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
  ): CoordinatorResult<ProducerAnswer> {
    const known = this.#transactions.get(transactionalId);
    if (known === undefined) return this.#failed(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
    const bumps = version >= VERSION_WITH_NEW_EPOCHS;
    const verdict = bumps
      ? verdictOnEndWithNewEpoch(known, producer, isCommitted)
      : verdictOnEnd(known, producer, isCommitted);
    if (verdict === 'done' && bumps && known.producerEpoch === MAX_EPOCH)
      return this.#rotate(transactionalId, known, newProducerId);
    if (verdict === 'done') {
      const { producerId, producerEpoch } = bumps ? known : { producerId: NONE, producerEpoch: NONE };
      return this.#confirmed({ errorCode: ErrorCode.NONE, producerId, producerEpoch });
    }
    if (verdict !== 'end') return this.#failed(verdict);
    const needsId = bumps && isExhausted(known.producerEpoch);
    if (needsId && newProducerId === null) return answered(NEEDS_PRODUCER_ID);
    const nextProducerId = needsId ? (newProducerId as number) : NONE;
    const ended = this.#ended(known, isCommitted, { version, nextProducerId, bumps });
    const next = completed(ended);
    const answer = bumps ? next : { producerId: NONE, producerEpoch: NONE };
    return this.#end(transactionalId, ended, {
      errorCode: ErrorCode.NONE,
      producerId: answer.producerId,
      producerEpoch: answer.producerEpoch,
    });
  }

  /**
   * Completes a transaction once all its markers are written. A late or duplicate call must not complete the
   * next transaction, which may have the same producer id and epoch.
   * @param ended the object that was passed to `writeMarkers`
   */
  markersWritten(ended: EndedTransaction): CoordinatorResult<null> {
    const { transactionalId } = ended;
    const known = this.#transactions.get(transactionalId);
    if (known === undefined || known !== this.#decisions.get(ended)) return answered(null);
    const done = { ...completed(known), updatedMs: this.#context.wallMs };
    return written([this.#record(transactionalId, done)], null);
  }

  // Responses that do not change state.

  /**
   * Delays a fatal error or a repeated EndTxn response until a no-op record is committed. A deposed
   * coordinator cannot commit one, so it never sends such a response from stale state.
   */
  #confirmed<R>(response: R): CoordinatorResult<R> {
    return this.#host.hasOtherReplicas()
      ? written([this.#record(UNUSED_ID, null)], response)
      : answered(response);
  }

  #rejected<R>(errorCode: ErrorCode, response: R): CoordinatorResult<R> {
    return errorCode === ErrorCode.CONCURRENT_TRANSACTIONS ? answered(response) : this.#confirmed(response);
  }

  #failed(errorCode: ErrorCode): CoordinatorResult<ProducerAnswer> {
    return this.#rejected(errorCode, { errorCode, producerId: NONE, producerEpoch: NONE });
  }

  // Ending transactions.

  /** Aborts the producer's open transaction and bumps the epoch to fence the producer. */
  #fence(
    transactionalId: string,
    known: Transaction,
    errorCode: ErrorCode,
  ): CoordinatorResult<ProducerAnswer> {
    const version = this.#host.version();
    const fenced = this.#ended(known, false, { version, nextProducerId: NONE, bumps: true });
    const ended = version < VERSION_WITH_NEW_EPOCHS ? { ...fenced, lastProducerEpoch: NONE } : fenced;
    return this.#end(transactionalId, ended, { errorCode, producerId: NONE, producerEpoch: NONE });
  }

  /**
   * Assigns a new producer id after a timed-out transaction exhausted the epochs. The timeout handler does
   * not rotate the id itself, so that it never has to wait for the controller.
   */
  #rotate(
    transactionalId: string,
    known: Transaction,
    producerId: number | null,
  ): CoordinatorResult<ProducerAnswer> {
    if (producerId === null) return answered(NEEDS_PRODUCER_ID);
    return this.#initialized(transactionalId, {
      ...known,
      producerId,
      previousProducerId: known.producerId,
      producerEpoch: 0,
      updatedMs: this.#context.wallMs,
    });
  }

  #ended(
    known: Transaction,
    isCommitted: boolean,
    { version, nextProducerId, bumps }: { version: number; nextProducerId: number; bumps: boolean },
  ): Transaction {
    const { wallMs } = this.#context;
    const isOngoing = known.state === TransactionState.ONGOING;
    return {
      ...known,
      previousProducerId: known.producerId,
      nextProducerId,
      producerEpoch: Math.min(known.producerEpoch + (bumps ? 1 : 0), MAX_EPOCH),
      lastProducerEpoch: bumps ? known.producerEpoch : known.lastProducerEpoch,
      state: isCommitted ? TransactionState.PREPARE_COMMIT : TransactionState.PREPARE_ABORT,
      partitions: isOngoing ? known.partitions : NO_PARTITIONS,
      startMs: isOngoing ? known.startMs : wallMs,
      updatedMs: wallMs,
      version,
    };
  }

  #end(
    transactionalId: string,
    ended: Transaction,
    answer: ProducerAnswer,
  ): CoordinatorResult<ProducerAnswer> {
    return {
      ...written([this.#record(transactionalId, ended)], answer),
      onSettled: (errorCode) => this.#settled(transactionalId, ended, errorCode),
    };
  }

  /**
   * Writes the markers once the decision is committed. The client's request may time out first, but a
   * decision that reached the log is final, so keep waiting for it.
   */
  #settled(transactionalId: string, ended: Transaction, errorCode: ErrorCode): void {
    if (errorCode === ErrorCode.NONE) return this.#writeMarkers(transactionalId, ended);
    const known = this.#transactions.get(transactionalId);
    const isDecided =
      known !== undefined &&
      isEnding(known) &&
      known.producerId === ended.producerId &&
      known.producerEpoch === ended.producerEpoch;
    return isDecided ? this.#writeMarkersOnceCommitted(transactionalId, ended) : undefined;
  }

  #writeMarkersOnceCommitted(transactionalId: string, ended: Transaction): void {
    this.#context.perform(() => ({
      ...NOTHING,
      onSettled: (errorCode) => this.#settled(transactionalId, ended, errorCode),
    }));
  }

  #writeMarkers(transactionalId: string, ended: Transaction): void {
    const { producerId, producerEpoch, partitions } = ended;
    const isCommitted = ended.state === TransactionState.PREPARE_COMMIT;
    // A version 2 marker needs a higher epoch than its records, which may already be at the maximum.
    const version = producerEpoch === MAX_EPOCH ? Math.min(ended.version, 1) : ended.version;
    const markers = { transactionalId, producerId, producerEpoch, isCommitted, partitions, version };
    this.#decisions.set(markers, this.#transactions.get(transactionalId) ?? ended);
    this.#host.writeMarkers(markers);
  }

  // Records.

  #blank(timeoutMs: number): Transaction {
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

  #initialized(transactionalId: string, begun: Transaction): CoordinatorResult<ProducerAnswer> {
    const { producerId, producerEpoch } = begun;
    return written([this.#record(transactionalId, begun)], {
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
    if (value === null) {
      this.#transactions.delete(transactionalId);
      this.#ongoing.delete(transactionalId);
      return;
    }
    const lastProducerEpoch = this.#lastEpochs.get(value) ?? NONE;
    const transaction = { ...fromValue(value as TransactionLogValue), lastProducerEpoch };
    this.#transactions.set(transactionalId, transaction);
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
        const known = this.#transactions.get(transactionalId);
        const isOpen = known?.state === TransactionState.ONGOING;
        return isOpen ? this.#fence(transactionalId, known, ErrorCode.NONE) : NOTHING;
      });
    }
  }

  /** Deletes transactional ids that have been idle for `transactional.id.expiration.ms`. */
  #expire(): void {
    this.#context.schedule(this.#expiryTimer, this.#config.expiryIntervalMs);
    const { wallMs } = this.#context;
    for (const [transactionalId, transaction] of this.#transactions.view()) {
      const isIdle = transaction.state !== TransactionState.ONGOING && !isEnding(transaction);
      if (!isIdle || transaction.updatedMs + this.#config.idExpirationMs > wallMs) continue;
      this.#context.perform(() => written([this.#record(transactionalId, null)], null));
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
function completed(ended: Transaction): Transaction {
  const rotates = ended.version >= VERSION_WITH_NEW_EPOCHS && ended.nextProducerId !== NONE;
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
function isSuccessor(known: Transaction, { producerId, producerEpoch }: ProducerIdentity): boolean {
  return (
    producerId === known.producerId || (producerId === known.previousProducerId && isExhausted(producerEpoch))
  );
}

/**
 * The producer is checked only after the previous transaction has completed, because completion may rotate
 * the producer id.
 */
function problemOf(known: Transaction | undefined, producer: ProducerIdentity): ErrorCode {
  if (known === undefined) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  if (isEnding(known)) return ErrorCode.CONCURRENT_TRANSACTIONS;
  if (known.producerId !== producer.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  return known.producerEpoch === producer.producerEpoch ? ErrorCode.NONE : ErrorCode.PRODUCER_FENCED;
}
