import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { type BatchView, NONE } from '../../records/batch.ts';
import type { TransactionMarker } from '../../records/transaction-marker.ts';
import { FailedWrites } from './failed-writes.ts';
import { PendingBatches } from './pending-batches.ts';
import {
  ACCEPTED,
  checkGuard,
  checkNextSequence,
  type EffectiveState,
  outOfOrder,
  type ProducerCheckResult,
  rejected,
} from './producer-checks.ts';
import {
  type EntryFilter,
  firstSequenceOf,
  isLaterSequence,
  type ProducerBatch,
  ProducerEntry,
} from './producer-entry.ts';
import type { Steps } from '../../base/steps.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { UnstableTransactions } from './unstable-transactions.ts';
import type { VerificationGuard } from './verification-guard.ts';
import { ProducerAccount, type ProducerMemory } from './producer-memory.ts';

/**
 * A batch or marker that is reserved (accepted for writing) but not yet published (written and visible to
 * reads), with the producer's state after it. `ticket` is the caller's handle for the append.
 */
interface PendingBatch<Ticket> extends EffectiveState {
  /** -1 for a marker. */
  readonly firstSequence: number;
  readonly ticket: Ticket;
}

/** Shared placeholder for an empty map. Never modified. */
const NO_ENTRIES = new Map<number, never>();
/** Both Java and librdkafka retry this error, and know that the batch was not written. */
const MEMORY_FULL = rejected(ErrorCode.NOT_ENOUGH_REPLICAS, "The broker's memory for producer state is full");
const UNKNOWN_PRODUCER: EffectiveState = {
  epoch: NONE,
  lastSequence: NONE,
  coordinatorEpoch: NONE,
  hasOpenTransaction: false,
  lastMarkerOffset: NONE,
};
/** The first `transaction.version` in which markers bump the producer epoch (KIP-890). */
const FIRST_EPOCH_BUMP_VERSION = 2;
/** Producers checked for expiration between yields. */
const EXPIRATION_CHECKS_PER_STEP = 512;
/** Snapshot entries loaded between yields. */
const ENTRIES_LOADED_PER_STEP = 2_048;
/** Maximum number of producers tracked in `#expectedSequences`. */
const MAX_EXPECTED = 10_000;

/** `producer.id.expiration.ms`, which may change while logs are open. */
export interface ProducerExpiration {
  afterMs: number;
}

/**
 * Tracks the producers of one log: sequences and epochs for idempotence, and open transactions. A batch is
 * reserved when it is accepted and published once it is written. Reserved batches are tracked separately, so
 * that a failed write can roll them back.
 */
export class ProducerStateManager<Ticket> {
  /** The maps are allocated lazily, because most logs on a large broker are idle. */
  #entries: Map<number, ProducerEntry> = NO_ENTRIES;
  /** The element of `#entries` that was last modified. A partition often has only one active producer. */
  #lastEntry: ProducerEntry | null = null;
  readonly #pending = new PendingBatches<PendingBatch<Ticket>>();
  /**
   * For producers without an entry, the first sequence of a batch that failed. Their later batches must not
   * overtake it.
   */
  #expectedSequences: Map<number, { readonly epoch: number; readonly sequence: number }> = NO_ENTRIES;
  /** Created lazily. */
  #failedWrites: FailedWrites | null = null;
  /** The total number of `freeze` calls, and the number not yet matched by `unfreeze`. */
  #generation = 0;
  #activeFreezes = 0;
  /** The transactions that limit the last stable offset. */
  readonly transactions = new UnstableTransactions();
  readonly #expiration: ProducerExpiration;
  /** Null unless the log is open. */
  #account: ProducerAccount | null = null;

  constructor(expiration: ProducerExpiration) {
    this.#expiration = expiration;
  }

  /** Charges the entries to `memory` once the log is loaded. Null releases them. */
  attach(memory: ProducerMemory | null): void {
    this.#account?.close();
    this.#account = memory === null ? null : new ProducerAccount(memory, this.size);
  }

  /** Whether recovery needs a newer snapshot, because it would rebuild too many expired entries. */
  get needsSnapshot(): boolean {
    return this.#account?.needsSnapshot === true;
  }

  /** Whether a new instance would behave the same. */
  get isBlank(): boolean {
    const hasFailures = this.#expectedSequences.size > 0 || this.#failedWrites !== null;
    const isInUse = this.#activeFreezes > 0 || !this.#pending.isEmpty || this.#account?.isBlank === false;
    return this.size === 0 && this.transactions.firstUnstableOffset === NONE && !hasFailures && !isInUse;
  }

  /** Number of producers with published batches. */
  get size(): number {
    return this.#entries.size;
  }

  /** Returns null if the producer has no published batches. */
  get(producerId: number): ProducerEntry | null {
    if (this.#lastEntry?.producerId === producerId) return this.#lastEntry;
    return this.#entries.get(producerId) ?? null;
  }

  entries(): IterableIterator<ProducerEntry> {
    return this.#entries.values();
  }

  /**
   * Returns a stable view of the entries, for a snapshot that is written in steps. Entries are copied on
   * write until the matching `unfreeze`, which must be called exactly once.
   */
  freeze(): readonly ProducerEntry[] {
    this.#account?.onSnapshot();
    this.copyOnWrite();
    return [...this.#entries.values()];
  }

  /** Leaves the existing entry objects unchanged until the matching `unfreeze`. */
  copyOnWrite(): void {
    this.#activeFreezes++;
    this.#generation++;
  }

  /** Releases the view returned by one `freeze` call. */
  unfreeze(): void {
    assert(this.#activeFreezes > 0, 'unfreeze requires a matching freeze');
    this.#activeFreezes--;
  }

  /**
   * Validates a data batch with a producer ID as the next append.
   * @param checkSequence whether to check sequences and detect duplicates; set for client batches
   * @param guard if set, the batch must also belong to the transaction that was verified with the coordinator
   */
  check(batch: BatchView, checkSequence: boolean, guard?: VerificationGuard): ProducerCheckResult<Ticket> {
    const result = this.#validate(batch, checkSequence, guard);
    // A gap caused by a failed write gets a retriable error instead; see `FailedWrites`.
    const isOutOfOrder =
      result.kind === 'rejected' && result.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER;
    if (
      !isOutOfOrder ||
      this.#failedWrites?.explainsOutOfOrder(batch.producerId, batch.producerEpoch) !== true
    )
      return result;
    return rejected(
      ErrorCode.KAFKA_STORAGE_ERROR,
      `An earlier batch of producer ${batch.producerId} could not be written`,
    );
  }

  #validate(
    batch: BatchView,
    checkSequence: boolean,
    guard?: VerificationGuard,
  ): ProducerCheckResult<Ticket> {
    const { producerId, producerEpoch: epoch } = batch;
    const state = this.#effectiveState(producerId);
    if (checkSequence && state.epoch === epoch) {
      const duplicate = this.#findDuplicate(batch);
      if (duplicate !== null) return duplicate;
    }
    if (epoch < state.epoch) {
      return rejected(
        ErrorCode.INVALID_PRODUCER_EPOCH,
        `Epoch of producer ${producerId} is ${epoch}, which is smaller than the last seen epoch ${state.epoch}`,
      );
    }
    if (guard !== undefined) {
      const result = checkGuard(batch, state, guard);
      if (result !== ACCEPTED) return result;
    }
    if (checkSequence) {
      const result = this.#checkSequence(batch, state);
      if (result !== ACCEPTED) return result;
    }
    if (!state.hasOpenTransaction || batch.isTransactional) return ACCEPTED;
    return rejected(
      ErrorCode.INVALID_TXN_STATE,
      `Producer ${producerId} sent a non-transactional batch while it has an open transaction`,
    );
  }

  /**
   * Validates a marker as the next append. From transaction version 2 on, a marker's epoch must exceed that
   * of the open transaction. A retried marker may have the same epoch, since the transaction is then closed.
   */
  checkMarker(
    batch: BatchView,
    marker: TransactionMarker,
    transactionVersion: number,
  ): ProducerCheckResult<Ticket> {
    const { producerId, producerEpoch: epoch } = batch;
    const { epoch: knownEpoch, coordinatorEpoch, hasOpenTransaction } = this.#effectiveState(producerId);
    const bumpsEpoch = transactionVersion >= FIRST_EPOCH_BUMP_VERSION;
    const isFenced = bumpsEpoch && hasOpenTransaction ? epoch <= knownEpoch : epoch < knownEpoch;
    if (isFenced) {
      return rejected(
        ErrorCode.INVALID_PRODUCER_EPOCH,
        `Marker for producer ${producerId} has stale epoch ${epoch}; the last seen epoch is ${knownEpoch}`,
      );
    }
    if (marker.coordinatorEpoch >= coordinatorEpoch) return ACCEPTED;
    return rejected(
      ErrorCode.TRANSACTION_COORDINATOR_FENCED,
      `Marker for producer ${producerId} has stale coordinator epoch ${marker.coordinatorEpoch}; the ` +
        `last seen coordinator epoch is ${coordinatorEpoch}`,
    );
  }

  /** Returns the producer's state including its reserved batches. */
  #effectiveState(producerId: number): EffectiveState {
    return this.#pending.of(producerId).at(-1) ?? this.get(producerId) ?? UNKNOWN_PRODUCER;
  }

  /** Looks for a pending or published batch that this one duplicates. Returns null if there is none. */
  #findDuplicate(batch: BatchView): ProducerCheckResult<Ticket> | null {
    const { producerId, producerEpoch: epoch, baseSequence, lastSequence } = batch;
    const original = this.#pending
      .of(producerId)
      .find(
        (candidate) => candidate.epoch === epoch && hasSequenceRange(candidate, baseSequence, lastSequence),
      );
    if (original !== undefined) return { kind: 'pending', ticket: original.ticket };
    const published = this.get(producerId)?.find(epoch, baseSequence, lastSequence) ?? null;
    return published === null ? null : { kind: 'duplicate', batch: published };
  }

  #checkSequence(batch: BatchView, state: EffectiveState): ProducerCheckResult<Ticket> {
    const { producerId, producerEpoch: epoch, baseSequence } = batch;
    if (state.epoch !== NONE) return checkNextSequence(batch, state.epoch, state.lastSequence);
    if (!this.#admitProducer(batch)) return MEMORY_FULL;
    // An unknown producer may start at any sequence, since its state may have expired. The exception is a
    // producer whose earlier batch failed.
    const expected = this.#expectedSequences.get(producerId);
    // Accept lower sequences: an earlier batch may arrive late because it was first sent to the previous
    // leader.
    if (expected?.epoch !== epoch || !isLaterSequence(baseSequence, expected.sequence)) return ACCEPTED;
    return outOfOrder(batch, `the batch with sequence ${expected.sequence} has not been written`);
  }

  #admitProducer(batch: BatchView): boolean {
    const admission = this.#account?.admit(batch.baseSequence) ?? 'admitted';
    if (admission === 'held') this.onAppendRejected(batch);
    return admission === 'admitted';
  }

  /** Records a reserved batch or marker. `check` takes it into account until `publish` or `dropPending`. */
  reserve(batch: BatchView, marker: TransactionMarker | null, ticket: Ticket): void {
    assert(
      marker !== null || !batch.isControl,
      'a control batch with a producer ID must be a transaction marker',
    );
    const { producerId, producerEpoch: epoch } = batch;
    const previous = this.#effectiveState(producerId);
    if (marker === null && this.#expectedSequences !== NO_ENTRIES) this.#expectedSequences.delete(producerId);
    this.#failedWrites?.delete(producerId);
    const pending =
      marker === null
        ? {
            epoch,
            firstSequence: batch.baseSequence,
            lastSequence: batch.lastSequence,
            coordinatorEpoch: previous.coordinatorEpoch,
            hasOpenTransaction: previous.hasOpenTransaction || batch.isTransactional,
            lastMarkerOffset: previous.lastMarkerOffset,
            ticket,
          }
        : {
            epoch,
            firstSequence: NONE,
            lastSequence: epoch === previous.epoch ? previous.lastSequence : NONE,
            coordinatorEpoch: marker.coordinatorEpoch,
            hasOpenTransaction: false,
            lastMarkerOffset: batch.baseOffset,
            ticket,
          };
    this.#pending.push(producerId, pending);
  }

  /** Applies a reserved batch after it has been written. Returns the transaction that it aborts, if any. */
  publish(batch: BatchView, marker: TransactionMarker | null): AbortedTransaction | null {
    const first = this.#pending.shift(batch.producerId);
    assert(
      first !== undefined && (marker !== null || first.firstSequence === batch.baseSequence),
      'batches must be published in reservation order',
    );
    return this.apply(batch, marker);
  }

  /** Rolls back all reservations after a failed write. */
  dropPending(): void {
    for (const [producerId, pending] of this.#pending.drain()) {
      const first = pending.find(({ firstSequence }) => firstSequence !== NONE);
      if (first === undefined) continue;
      this.#expectSequence(producerId, first.epoch, first.firstSequence);
      (this.#failedWrites ??= new FailedWrites()).add(producerId, first.epoch);
    }
  }

  /**
   * Records a batch that was rejected before validation, so that the producer's later batches cannot overtake
   * it.
   */
  onAppendRejected(batch: BatchView): void {
    const { producerId, producerEpoch: epoch } = batch;
    const expected = this.#expectedSequences.get(producerId);
    const isFirst = expected?.epoch !== epoch || isLaterSequence(expected.sequence, batch.baseSequence);
    if (isFirst && !this.#pending.has(producerId))
      this.#expectSequence(producerId, epoch, batch.baseSequence);
  }

  /** Like `onAppendRejected`, for a batch that failed with KAFKA_STORAGE_ERROR. */
  onAppendFailed(batch: BatchView): void {
    this.onAppendRejected(batch);
    (this.#failedWrites ??= new FailedWrites()).add(batch.producerId, batch.producerEpoch);
  }

  /**
   * Records the sequence that the producer's later batches must not overtake. Skips producers that have an
   * entry, because their last sequence already enforces the order.
   */
  #expectSequence(producerId: number, epoch: number, sequence: number): void {
    if (this.#entries.has(producerId)) return;
    if (this.#expectedSequences === NO_ENTRIES || this.#expectedSequences.size >= MAX_EXPECTED)
      this.#expectedSequences = new Map();
    this.#expectedSequences.set(producerId, { epoch, sequence });
  }

  get hasNoPendingBatches(): boolean {
    return this.#pending.isEmpty;
  }

  /**
   * Applies a published, replicated or replayed batch. Batches without a producer ID are ignored.
   * @returns the transaction that it aborts, if any
   */
  apply(batch: BatchView, marker: TransactionMarker | null): AbortedTransaction | null {
    if (!batch.hasProducerId || (marker === null && batch.isControl)) return null;
    const { producerId, baseOffset, lastOffset } = batch;
    const entry = this.#mutableEntry(producerId);
    if (marker !== null) return this.#endTransaction(entry, batch, marker);
    entry.addBatch(batch.producerEpoch, {
      lastSequence: batch.lastSequence,
      lastOffset,
      offsetDelta: lastOffset - baseOffset,
      timestampMs: batch.maxTimestamp,
    });
    if (batch.isTransactional && !entry.hasOpenTransaction) {
      entry.currentTxnFirstOffset = baseOffset;
      this.transactions.begin(producerId, baseOffset);
    }
    return null;
  }

  /** Replaces or removes a producer's entry, if it has one. Its transaction must stay the same. */
  substitute(producerId: number, filter: EntryFilter): void {
    assert(this.#account === null, 'only a replay may substitute entries');
    const entry = this.get(producerId);
    if (entry === null) return;
    this.#lastEntry = filter(entry);
    if (this.#lastEntry === null) this.#entries.delete(producerId);
    else this.#entries.set(producerId, this.#lastEntry);
  }

  #mutableEntry(producerId: number): ProducerEntry {
    let entry = this.get(producerId);
    if (entry === null) {
      entry = new ProducerEntry(producerId, this.#generation);
      this.#account?.charge(1);
      this.#expectedSequences.delete(producerId);
      if (this.#entries === NO_ENTRIES) this.#entries = new Map();
      this.#entries.set(producerId, entry);
    } else if (this.#activeFreezes > 0 && entry.generation < this.#generation) {
      entry = entry.copy(this.#generation);
      this.#entries.set(producerId, entry);
    }
    this.#lastEntry = entry;
    return entry;
  }

  #endTransaction(
    entry: ProducerEntry,
    batch: BatchView,
    marker: TransactionMarker,
  ): AbortedTransaction | null {
    const { producerId, currentTxnFirstOffset: firstOffset } = entry;
    const lastOffset = batch.baseOffset;
    entry.endTransaction(batch.producerEpoch, marker.coordinatorEpoch, batch.maxTimestamp);
    entry.lastMarkerOffset = lastOffset;
    // The transaction wrote nothing to this log, or the marker is a retry.
    if (firstOffset === NONE) return null;
    const lastStableOffset = this.transactions.complete(firstOffset, lastOffset);
    return marker.type === 'ABORT' ? { producerId, firstOffset, lastOffset, lastStableOffset } : null;
  }

  /**
   * Replaces the state with a snapshot's unexpired entries. The state must not be used until this completes.
   */
  *load(entries: readonly ProducerEntry[], nowMs: number): Steps<void> {
    assert(this.#account === null, 'state must be loaded before it is attached');
    this.clear();
    const open: ProducerEntry[] = [];
    if (entries.length > 0) this.#entries = new Map();
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i] as ProducerEntry;
      if (!this.isExpired(entry, nowMs)) this.#entries.set(entry.producerId, entry);
      if (entry.hasOpenTransaction) open.push(entry);
      if (i % ENTRIES_LOADED_PER_STEP === ENTRIES_LOADED_PER_STEP - 1) yield;
    }
    // Transactions must begin in the order of their first offsets.
    open.sort((a, b) => a.currentTxnFirstOffset - b.currentTxnFirstOffset);
    for (const { producerId, currentTxnFirstOffset } of open)
      this.transactions.begin(producerId, currentTxnFirstOffset);
  }

  /** Takes over the published state of `other`, which must not be used afterwards. */
  replaceWith(other: ProducerStateManager<never>): void {
    assert(this.hasNoPendingBatches, 'no batch may be reserved when the producer state is replaced');
    this.#account?.charge(other.size - this.size);
    this.#entries = other.#entries;
    this.#generation = Math.max(this.#generation, other.#generation);
    this.#lastEntry = null;
    this.transactions.replaceWith(other.transactions);
  }

  clear(): void {
    assert(this.hasNoPendingBatches, 'no batch may be reserved when the producer state is cleared');
    this.#account?.charge(-this.size);
    this.#entries.clear();
    this.#lastEntry = null;
    this.transactions.clear();
  }

  /**
   * Removes producers that have been idle for `producer.id.expiration.ms` and have no open transaction.
   * Appends may run between steps.
   * @returns the time of the oldest last write among the producers that can still expire, or Infinity
   */
  expire(nowMs: number): Steps<number> {
    return this.removeIf((entry) => this.isExpired(entry, nowMs));
  }

  /** Like `expire`, with any condition. */
  *removeIf(shouldRemove: (entry: ProducerEntry) => boolean): Steps<number> {
    const entries = this.#entries;
    let oldestWriteMs = Number.POSITIVE_INFINITY;
    let checked = 0;
    for (const entry of entries.values()) {
      if (!this.#pending.has(entry.producerId) && shouldRemove(entry)) {
        this.#account?.onExpired();
        entries.delete(entry.producerId);
        this.#lastEntry = null;
      } else if (!entry.hasOpenTransaction) oldestWriteMs = Math.min(oldestWriteMs, entry.lastTimestampMs);
      if (++checked % EXPIRATION_CHECKS_PER_STEP > 0) continue;
      yield;
      // The state was reloaded, so its producers are unknown.
      if (this.#entries !== entries) return Number.NEGATIVE_INFINITY;
    }
    return oldestWriteMs;
  }

  isExpired(entry: ProducerEntry, nowMs: number): boolean {
    return !entry.hasOpenTransaction && nowMs - entry.lastTimestampMs >= this.#expiration.afterMs;
  }

  /**
   * Whether truncating to `offset` may remove a batch or marker that the state reflects, so that it must be
   * rebuilt. Marker offsets are not always known, so this is true if any producer has had a marker.
   */
  needsRebuildAfterTruncation(offset: number): boolean {
    if (this.transactions.hasMarkerAtOrAbove(offset)) return true;
    for (const entry of this.#entries.values()) {
      const last = entry.lastBatch;
      if (last === null || last.lastOffset >= offset || entry.coordinatorEpoch !== NONE) return true;
    }
    return false;
  }

  checkInvariants(logEndOffset: number): void {
    assert(
      this.#lastEntry === null || this.#entries.get(this.#lastEntry.producerId) === this.#lastEntry,
      'the last entry must be current',
    );
    let open = 0;
    for (const entry of this.#entries.values()) {
      let previous: ProducerBatch | null = null;
      for (const batch of entry.batches) {
        assert(batch.lastOffset < logEndOffset, 'retained batches must be below the log end offset');
        assert(
          previous === null || batch.lastOffset > previous.lastOffset,
          'retained batches must be in offset order',
        );
        assert(
          batch.offsetDelta >= 0 && firstSequenceOf(batch) >= 0,
          'retained batches must have valid sequences',
        );
        previous = batch;
      }
      assert(
        entry.currentTxnFirstOffset < logEndOffset,
        'an open transaction must start below the log end offset',
      );
      if (entry.hasOpenTransaction) open++;
    }
    assert(open === this.transactions.openCount, 'the open transactions must match the producer entries');
    this.transactions.checkInvariants(logEndOffset);
  }
}

function hasSequenceRange(
  batch: PendingBatch<unknown>,
  firstSequence: number,
  lastSequence: number,
): boolean {
  return batch.firstSequence === firstSequence && batch.lastSequence === lastSequence;
}
