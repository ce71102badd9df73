/**
 * The producer's queue of batches for one partition, including their sequence numbers. It has no clock or
 * I/O.
 *
 * A batch is open, then queued, then in flight, and finally acknowledged or failed. Batches are sent in
 * creation order. A batch to be retried returns to its original position, and nothing is sent until all
 * in-flight batches have completed (`#draining`). This keeps a later sequence from succeeding before an
 * earlier one.
 *
 * Two kinds of batch block further sends while they are in flight:
 * - A batch that the broker may already have. The broker detects duplicates only among a producer's last five
 *   batches, and later batches could evict it from that window.
 * - The first batch of a producer ID. A broker with no state for the ID accepts any sequence, so it could
 *   accept the second batch after rejecting the first.
 *
 * A batch gets its sequence on the first send and keeps it across retries. Only when a batch is permanently
 * rejected are the later ones renumbered, which is safe because the broker cannot have appended past the gap.
 */
import { assert } from '../../base/assert.ts';
import { addToSequence } from '../../records/batch.ts';
import type { RecordInput } from '../../records/builder.ts';

/** Called once per record. `offset` is -1 if the broker did not report it (acks=0, or an old duplicate). */
export type RecordCallback<E> = (error: E | null, offset: number, timestampMs: number) => void;

/** Records that are sent as one record batch. */
export class ProducerBatch<E> {
  /** The index of the batch's first record among all records queued for the partition. */
  readonly ordinal: number;
  /** When the first record was added, on the monotonic clock. */
  readonly createdMs: number;
  records: RecordInput[] = [];
  callbacks: RecordCallback<E>[] = [];
  /** Upper bound on the encoded size, maintained while the batch is open. */
  sizeBytes = 0;
  /** The encoded batch, or null if it needs to be built or rebuilt. */
  bytes: Buffer | null = null;
  /** -1 until a sequence is assigned. */
  baseSequence = -1;
  attempts = 0;
  /** End of the retry backoff, on the monotonic clock. */
  retryAtMs = 0;
  /** Whether an earlier attempt may have been appended by the broker. */
  outcomeUnknown = false;

  constructor(ordinal: number, createdMs: number) {
    this.ordinal = ordinal;
    this.createdMs = createdMs;
  }

  /** Returns a batch of the records in `[start, end)`, which keep their sequences and delivery deadline. */
  slice(start: number, end: number): ProducerBatch<E> {
    const part = new ProducerBatch<E>(this.ordinal + start, this.createdMs);
    part.records = this.records.slice(start, end);
    part.callbacks = this.callbacks.slice(start, end);
    part.baseSequence = this.baseSequence < 0 ? -1 : addToSequence(this.baseSequence, start);
    part.outcomeUnknown = this.outcomeUnknown;
    return part;
  }
}

export interface QueueLimits {
  /** A batch is closed when the next record would make it exceed this size. */
  readonly batchBytes: number;
  /** How long an open batch waits for more records. */
  readonly lingerMs: number;
  /** Maximum number of batches in flight. */
  readonly maxInFlight: number;
}

export class PartitionQueue<E> {
  readonly topic: string;
  readonly partition: number;
  /** Why the latest attempt failed, for the error of a batch that expires. Null after a success. */
  lastFailure: string | null = null;
  readonly #limits: QueueLimits;
  /** In creation order. Only the last batch may be open. */
  #queued: ProducerBatch<E>[] = [];
  /** In send order, which is also creation order. */
  #inFlight: ProducerBatch<E>[] = [];
  #openBatch: ProducerBatch<E> | null = null;
  #nextOrdinal = 0;
  #nextSequence = 0;
  #draining = false;
  /** The earliest batch that was permanently rejected since the last drain. */
  #rejected: { readonly ordinal: number; readonly baseSequence: number } | null = null;

  constructor(topic: string, partition: number, limits: QueueLimits) {
    this.topic = topic;
    this.partition = partition;
    this.#limits = limits;
  }

  /** The number of queued and in-flight batches. */
  get size(): number {
    return this.#queued.length + this.#inFlight.length;
  }

  /** The oldest batch that is not in flight. */
  get head(): ProducerBatch<E> | undefined {
    return this.#queued[0];
  }

  /**
   * Appends a record of at most `sizeBytes` to the open batch, starting a new batch if necessary.
   * @returns whether the previous batch was closed to make room.
   */
  append(record: RecordInput, sizeBytes: number, nowMs: number, done: RecordCallback<E>): boolean {
    let batch = this.#openBatch;
    const isFull = batch !== null && batch.sizeBytes + sizeBytes > this.#limits.batchBytes;
    if (batch === null || isFull) {
      batch = new ProducerBatch(this.#nextOrdinal, nowMs);
      this.#openBatch = batch;
      this.#queued.push(batch);
    }
    this.#nextOrdinal++;
    batch.records.push(record);
    batch.callbacks.push(done);
    batch.sizeBytes += sizeBytes;
    return isFull;
  }

  /**
   * Returns the head batch without removing it if it can be sent now, otherwise null.
   * @param flushing whether to ignore `lingerMs`.
   */
  peekSendable(nowMs: number, flushing: boolean): ProducerBatch<E> | null {
    const batch = this.#queued[0];
    if (batch === undefined || this.#draining || this.#inFlight.length >= this.#limits.maxInFlight)
      return null;
    // See the top of the file for why these two kinds of batch block further sends.
    if (this.#inFlight.some((sent) => sent.outcomeUnknown || sent.baseSequence === 0)) return null;
    return this.readyAtMs(batch, flushing) <= nowMs ? batch : null;
  }

  /** Returns the earliest monotonic time at which a queued batch may be sent. */
  readyAtMs(batch: ProducerBatch<E>, flushing: boolean): number {
    const isLingering = batch === this.#openBatch && !flushing && batch.sizeBytes < this.#limits.batchBytes;
    return Math.max(batch.retryAtMs, isLingering ? batch.createdMs + this.#limits.lingerMs : 0);
  }

  /**
   * Closes the head batch and, for an idempotent producer, assigns its sequence. Must be called before
   * building it.
   */
  prepareHead(batch: ProducerBatch<E>, withSequence: boolean): void {
    assert(batch === this.#queued[0], 'batches must be sent in order');
    if (this.#openBatch === batch) this.#openBatch = null;
    if (!withSequence || batch.baseSequence >= 0) return;
    batch.baseSequence = this.#nextSequence;
    this.#nextSequence = addToSequence(this.#nextSequence, batch.records.length);
  }

  /** Moves the head batch, which must be prepared and built, to the in-flight list. */
  takeHead(): ProducerBatch<E> {
    const batch = this.#queued.shift();
    assert(batch !== undefined && batch.bytes !== null, 'a batch must be built before it is sent');
    batch.attempts++;
    this.#inFlight.push(batch);
    return batch;
  }

  /** Removes an acknowledged batch. */
  complete(batch: ProducerBatch<E>): void {
    this.#removeInFlight(batch);
    this.#maybeFinishDraining();
  }

  /** Requeues an in-flight batch for a retry no earlier than `retryAtMs`. */
  requeue(batch: ProducerBatch<E>, retryAtMs: number, outcomeUnknown: boolean): void {
    batch.retryAtMs = retryAtMs;
    batch.outcomeUnknown ||= outcomeUnknown;
    this.#requeueAs(batch, [batch]);
  }

  /** Requeues an in-flight batch of at least two records as two halves (KIP-126). */
  split(batch: ProducerBatch<E>): void {
    const count = batch.records.length;
    this.#requeueAs(batch, [batch.slice(0, count >> 1), batch.slice(count >> 1, count)]);
  }

  /**
   * Removes a queued or in-flight batch that will not be retried. Its sequence is reused unless
   * `outcomeUnknown` is set.
   */
  drop(batch: ProducerBatch<E>): void {
    if (this.#inFlight.includes(batch)) this.#removeInFlight(batch);
    else this.#queued = this.#queued.filter((other) => other !== batch);
    if (this.#openBatch === batch) this.#openBatch = null;
    if (batch.baseSequence >= 0 && !batch.outcomeUnknown) {
      if (this.#rejected === null || batch.ordinal < this.#rejected.ordinal) this.#rejected = batch;
      this.#draining = true;
    }
    this.#maybeFinishDraining();
  }

  /**
   * Whether an earlier batch is still pending or was just rejected, which explains a sequence gap at the
   * broker.
   */
  hasGapBefore(batch: ProducerBatch<E>): boolean {
    const isEarlier = (other: { readonly ordinal: number }) => other.ordinal < batch.ordinal;
    if (this.#rejected !== null && isEarlier(this.#rejected)) return true;
    return this.#inFlight.some(isEarlier) || this.#queued.some(isEarlier);
  }

  isInFlight(batch: ProducerBatch<E>): boolean {
    return this.#inFlight.includes(batch);
  }

  /** Returns the queued batches that the broker may already have appended. */
  batchesWithUnknownOutcome(): ProducerBatch<E>[] {
    return this.#queued.filter((batch) => batch.outcomeUnknown);
  }

  /** Returns all batches, starting with those in flight. */
  all(): ProducerBatch<E>[] {
    return [...this.#inFlight, ...this.#queued];
  }

  /** Resets the sequence to 0 for a new producer ID. No batch may be in flight. */
  resetSequences(): void {
    assert(this.#inFlight.length === 0, 'cannot reset sequences while batches are in flight');
    for (const batch of this.#queued) {
      batch.baseSequence = -1;
      batch.bytes = null;
    }
    this.#nextSequence = 0;
    this.#rejected = null;
    this.#draining = false;
  }

  #requeueAs(batch: ProducerBatch<E>, replacements: readonly ProducerBatch<E>[]): void {
    this.#removeInFlight(batch);
    const index = this.#queued.findIndex((other) => other.ordinal > batch.ordinal);
    this.#queued.splice(index < 0 ? this.#queued.length : index, 0, ...replacements);
    this.#draining = true;
    this.#maybeFinishDraining();
  }

  #removeInFlight(batch: ProducerBatch<E>): void {
    const index = this.#inFlight.indexOf(batch);
    assert(index >= 0, 'batch is not in flight');
    this.#inFlight.splice(index, 1);
  }

  /**
   * Ends draining once nothing is in flight, and renumbers the batches after a rejected one to close the gap.
   */
  #maybeFinishDraining(): void {
    if (!this.#draining || this.#inFlight.length > 0) return;
    this.#draining = false;
    const rejected = this.#rejected;
    if (rejected === null) return;
    this.#rejected = null;
    let sequence = rejected.baseSequence;
    for (const batch of this.#queued) {
      // Sequences are assigned in order, so no later batch has one either.
      if (batch.baseSequence < 0) break;
      if (batch.ordinal > rejected.ordinal) {
        batch.baseSequence = sequence;
        batch.bytes = null;
        sequence = addToSequence(sequence, batch.records.length);
      }
    }
    this.#nextSequence = sequence;
  }
}
