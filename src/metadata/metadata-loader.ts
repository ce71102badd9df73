import { BrokerError } from '../base/broker-error.ts';
import { finishSteps, type Steps } from '../base/steps.ts';
import { recordsBetween } from './image-diff.ts';
import { MetadataDelta } from './metadata-delta.ts';
import { MetadataImage, type MetadataProvenance } from './metadata-image.ts';
import type { MetadataRecord } from './metadata-record.ts';

/** Number of records to process before yielding to the event loop. */
const RECORDS_PER_STEP = 128;

/** A new image and the delta that produced it. */
export interface MetadataPublication {
  readonly delta: MetadataDelta;
  readonly image: MetadataImage;
  /**
   * Whether a metadata transaction is open at the image's offset. If so, the image excludes the transaction's
   * records and must not be written as a snapshot.
   */
  readonly inTransaction: boolean;
}

/** Node in a linked list of an open transaction's records, newest first. */
interface BufferedRecord {
  readonly record: MetadataRecord;
  readonly previous: BufferedRecord | null;
}

/** A transaction that has begun but has not yet ended or been aborted. */
interface OpenTransaction {
  readonly startOffset: number;
  readonly records: BufferedRecord | null;
}

/** Immutable loader state between two batches, used for rollback. */
export interface LoaderState {
  readonly image: MetadataImage;
  readonly transaction: OpenTransaction | null;
}

/**
 * Builds images from metadata records in log order. The records in a metadata transaction (KIP-868) are
 * buffered, then applied together on EndTransactionRecord or discarded on AbortTransactionRecord.
 */
export class MetadataLoader {
  #image = MetadataImage.EMPTY;
  #transaction: OpenTransaction | null = null;
  #delta: MetadataDelta | null = null;

  /** The image as of the last `complete` or `restore`. */
  get image(): MetadataImage {
    return this.#image;
  }

  /** Offset of the BeginTransactionRecord of the open transaction, or null. */
  get transactionStartOffset(): number | null {
    return this.#transaction?.startOffset ?? null;
  }

  /**
   * The state to pass to `restore`. Read it only after `complete`, because it omits records replayed since.
   */
  get state(): LoaderState {
    return { image: this.#image, transaction: this.#transaction };
  }

  /** @throws BrokerError if `MetadataDelta.replay` fails or the transaction records are unbalanced */
  replay(record: MetadataRecord, offset: number): void {
    switch (record.type) {
      case 'BeginTransactionRecord':
        if (this.#transaction !== null) throw unbalancedTransactionError(record.type, offset);
        this.#transaction = { startOffset: offset, records: null };
        return;
      case 'EndTransactionRecord': {
        if (this.#transaction === null) throw unbalancedTransactionError(record.type, offset);
        const buffered = this.#transaction.records;
        this.#transaction = null;
        for (const entry of inOrder(buffered)) this.#apply(entry.record);
        return;
      }
      case 'AbortTransactionRecord':
        if (this.#transaction === null) throw unbalancedTransactionError(record.type, offset);
        this.#transaction = null;
        return;
      default:
        if (this.#transaction === null) return this.#apply(record);
        this.#transaction = {
          startOffset: this.#transaction.startOffset,
          records: { record, previous: this.#transaction.records },
        };
    }
  }

  /** Builds the image at the end of one or more batches. */
  complete(provenance: MetadataProvenance): MetadataPublication {
    return finishSteps(this.completeInSteps(provenance));
  }

  /** Incremental version of `complete` for large deltas. The loader must not be used until it finishes. */
  *completeInSteps(provenance: MetadataProvenance): Steps<MetadataPublication> {
    const delta = this.#delta ?? new MetadataDelta(this.#image);
    this.#delta = null;
    this.#image = yield* delta.applyInSteps(provenance);
    return { delta, image: this.#image, inTransaction: this.#transaction !== null };
  }

  /**
   * Replays the difference between the current image and a snapshot's `image`. The caller must then call
   * `complete`. Any open transaction is discarded, since snapshots are never taken inside one.
   */
  *replaySnapshot(image: MetadataImage): Steps<void> {
    this.#transaction = null;
    let count = 0;
    for (const record of recordsBetween(this.#image, image)) {
      this.replay(record, image.provenance.offset);
      if (++count % RECORDS_PER_STEP === 0) yield;
    }
  }

  /** Restores an earlier state, discarding all records replayed since. */
  restore(state: LoaderState): void {
    this.#delta = null;
    this.#image = state.image;
    this.#transaction = state.transaction;
  }

  #apply(record: MetadataRecord): void {
    this.#delta ??= new MetadataDelta(this.#image);
    this.#delta.replay(record);
  }
}

function inOrder(last: BufferedRecord | null): BufferedRecord[] {
  const records: BufferedRecord[] = [];
  for (let entry = last; entry !== null; entry = entry.previous) records.push(entry);
  return records.reverse();
}

function unbalancedTransactionError(type: string, offset: number): BrokerError {
  return new BrokerError(
    'METADATA_INCONSISTENT',
    `unexpected ${type} at offset ${offset}: metadata transaction records are unbalanced`,
  );
}
