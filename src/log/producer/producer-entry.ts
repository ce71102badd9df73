import { addToSequence, NONE } from '../../records/batch.ts';

/** Batches retained per producer for duplicate detection. */
const RETAINED_BATCHES = 5;
/** Sequence numbers wrap around to 0 after the largest int32. */
const SEQUENCE_MODULUS = 0x8000_0000;

/** Metadata of one of a producer's most recent batches. */
export interface ProducerBatch {
  readonly lastSequence: number;
  readonly lastOffset: number;
  /** Last offset minus base offset. */
  readonly offsetDelta: number;
  /** The batch's max timestamp. */
  readonly timestampMs: number;
}

/** Limits the memory of a replay. Returns the entry, an equivalent one, or null if it is not needed. */
export type EntryFilter = (entry: ProducerEntry) => ProducerEntry | null;

export function firstSequenceOf(batch: ProducerBatch): number {
  return addToSequence(batch.lastSequence, SEQUENCE_MODULUS - batch.offsetDelta);
}

/** Array elements per packed batch, in the field order of `ProducerBatch`. */
const FIELDS_PER_BATCH = 4;

/**
 * The state of one producer ID in a log (formats.md §8). A log may have very many producers, so
 * batches are packed into a number array instead of objects.
 */
export class ProducerEntry {
  readonly producerId: number;
  epoch: number = NONE;
  /** Up to `RETAINED_BATCHES` batches of the current epoch, oldest first. */
  #packed: number[];
  /** The coordinator epoch of the last marker, or -1 if there is none. */
  coordinatorEpoch: number = NONE;
  /** First offset of the open transaction, or -1 if there is none. */
  currentTxnFirstOffset: number = NONE;
  /**
   * Offset of the last marker, or -1. Not stored in snapshots, since only in-flight verifications need it.
   */
  lastMarkerOffset: number = NONE;
  /** Timestamp of the last batch or marker, from which expiration is measured. */
  lastTimestampMs: number = NONE;
  /** The copy-on-write generation in which this entry was created. See `ProducerStateManager.freeze`. */
  readonly generation: number;

  constructor(producerId: number, generation = 0) {
    this.producerId = producerId;
    this.generation = generation;
    this.#packed = NO_BATCHES;
  }

  copy(generation: number): ProducerEntry {
    const copy = new ProducerEntry(this.producerId, generation);
    copy.epoch = this.epoch;
    copy.#packed = this.#packed.slice();
    copy.coordinatorEpoch = this.coordinatorEpoch;
    copy.currentTxnFirstOffset = this.currentTxnFirstOffset;
    copy.lastMarkerOffset = this.lastMarkerOffset;
    copy.lastTimestampMs = this.lastTimestampMs;
    return copy;
  }

  /**
   * Returns whether `other` would be stored identically in a snapshot. If so, this entry takes over any
   * earlier batches that it lacks, and `other` must not be used afterwards.
   */
  absorb(other: ProducerEntry): boolean {
    const isEquivalent =
      this.epoch === other.epoch &&
      this.coordinatorEpoch === other.coordinatorEpoch &&
      this.currentTxnFirstOffset === other.currentTxnFirstOffset &&
      this.lastTimestampMs === other.lastTimestampMs &&
      haveSameSuffix(this.#packed, other.#packed, FIELDS_PER_BATCH);
    if (!isEquivalent) return false;
    if (!haveSameSuffix(this.#packed, other.#packed, other.#packed.length)) this.#packed = other.#packed;
    return true;
  }

  /** The retained batches, oldest first. Allocates a new array on each call. */
  get batches(): ProducerBatch[] {
    const batches: ProducerBatch[] = [];
    for (let start = 0; start < this.#packed.length; start += FIELDS_PER_BATCH)
      batches.push(this.#batchAt(start));
    return batches;
  }

  get lastBatch(): ProducerBatch | null {
    return this.#packed.length === 0 ? null : this.#batchAt(this.#packed.length - FIELDS_PER_BATCH);
  }

  /** -1 if no batch is retained. */
  get lastSequence(): number {
    return this.#packed.length === 0
      ? NONE
      : (this.#packed[this.#packed.length - FIELDS_PER_BATCH] as number);
  }

  get hasOpenTransaction(): boolean {
    return this.currentTxnFirstOffset !== NONE;
  }

  /** Records a data batch. A new epoch discards the batches of the previous one. */
  addBatch(epoch: number, batch: ProducerBatch): void {
    this.#setEpoch(epoch);
    const { lastSequence, lastOffset, offsetDelta, timestampMs } = batch;
    const packed = this.#packed;
    this.lastTimestampMs = timestampMs;
    if (packed.length < RETAINED_BATCHES * FIELDS_PER_BATCH) {
      // `concat` allocates the exact length, whereas `push` would reserve several times as much.
      this.#packed = packed.concat([lastSequence, lastOffset, offsetDelta, timestampMs]);
      return;
    }
    const start = packed.length - FIELDS_PER_BATCH;
    for (let i = 0; i < start; i++) packed[i] = packed[i + FIELDS_PER_BATCH] as number;
    packed[start] = lastSequence;
    packed[start + 1] = lastOffset;
    packed[start + 2] = offsetDelta;
    packed[start + 3] = timestampMs;
  }

  /** Records a transaction marker. */
  endTransaction(epoch: number, coordinatorEpoch: number, timestampMs: number): void {
    this.#setEpoch(epoch);
    this.coordinatorEpoch = coordinatorEpoch;
    this.currentTxnFirstOffset = NONE;
    this.lastTimestampMs = timestampMs;
  }

  /** Returns the retained batch with exactly this epoch and sequence range, or null. */
  find(epoch: number, firstSequence: number, lastSequence: number): ProducerBatch | null {
    if (epoch !== this.epoch) return null;
    for (let start = 0; start < this.#packed.length; start += FIELDS_PER_BATCH) {
      if (this.#packed[start] !== lastSequence) continue;
      const batch = this.#batchAt(start);
      if (firstSequenceOf(batch) === firstSequence) return batch;
    }
    return null;
  }

  #batchAt(start: number): ProducerBatch {
    const packed = this.#packed;
    return {
      lastSequence: packed[start] as number,
      lastOffset: packed[start + 1] as number,
      offsetDelta: packed[start + 2] as number,
      timestampMs: packed[start + 3] as number,
    };
  }

  #setEpoch(epoch: number): void {
    if (epoch === this.epoch) return;
    this.epoch = epoch;
    this.#packed = NO_BATCHES;
  }
}

function haveSameSuffix(a: readonly number[], b: readonly number[], length: number): boolean {
  for (let i = 1; i <= length; i++) if (a.at(-i) !== b.at(-i)) return false;
  return true;
}

/** Whether `sequence` comes after `other`, allowing for wraparound. */
export function isLaterSequence(sequence: number, other: number): boolean {
  const distance = (sequence - other + SEQUENCE_MODULUS) % SEQUENCE_MODULUS;
  return distance > 0 && distance < SEQUENCE_MODULUS / 2;
}

/** Shared by all entries without batches. Never modified. */
const NO_BATCHES: number[] = [];

/** Whether `sequence` directly follows `lastSequence`, which is -1 if there is no previous batch. */
export function isNextSequence(lastSequence: number, sequence: number): boolean {
  return lastSequence === SEQUENCE_MODULUS - 1 ? sequence === 0 : sequence === lastSequence + 1;
}
