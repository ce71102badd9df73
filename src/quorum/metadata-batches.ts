import type { Steps } from '../base/steps.ts';
import type { Compute } from '../io/compute.ts';
import { type MetadataRecord, encodeRecord } from '../metadata/metadata-record.ts';
import { BATCH_HEADER_BYTES } from '../records/batch.ts';
import { buildBatch } from '../records/builder.ts';

/** Maximum size of a metadata batch, which is also the follower fetch size. */
export const MAX_METADATA_BATCH_BYTES = 8_388_608;
/** Maximum records in a non-atomic batch. */
export const MAX_RECORDS_PER_BATCH = 1000;
/** Number of records to encode before yielding to the event loop. */
const RECORDS_PER_STEP = 32;
/** Upper bound on the size of a record, excluding its key and value. */
const RECORD_OVERHEAD_BYTES = 21;

/** An encoded batch and the records it contains. */
export interface MetadataBatch {
  /** The encoded batch, with its base offset already assigned. */
  readonly buffer: Buffer;
  readonly records: readonly MetadataRecord[];
  /** Shared by all records in the batch. */
  readonly timestampMs: number;
}

export interface BatchHeaderFields {
  readonly baseOffset: number;
  readonly epoch: number;
  /** Wall-clock time. */
  readonly timestampMs: number;
}

/** Accumulates metadata records into batches. Reusable after `build`. */
export class MetadataBatchBuilder {
  readonly #compute: Compute;
  #values: Buffer[] = [];
  #sizeBytes = BATCH_HEADER_BYTES;

  constructor(compute: Compute) {
    this.#compute = compute;
  }

  /** Records added since the last `build`. */
  get recordCount(): number {
    return this.#values.length;
  }

  /** Returns false without adding the record if the batch would exceed the maximum size. */
  add(record: MetadataRecord): boolean {
    const value = encodeRecord(record);
    const addedBytes = value.length + RECORD_OVERHEAD_BYTES;
    if (this.#sizeBytes + addedBytes > MAX_METADATA_BATCH_BYTES) return false;
    this.#values.push(value);
    this.#sizeBytes += addedBytes;
    return true;
  }

  /** Builds a batch from the added records and resets the builder. Requires at least one record. */
  build(header: BatchHeaderFields): Buffer {
    const { baseOffset, epoch, timestampMs } = header;
    const records = this.#values.map((value) => ({ key: null, value, timestampMs }));
    this.#values = [];
    this.#sizeBytes = BATCH_HEADER_BYTES;
    return buildBatch({ records, baseOffset, partitionLeaderEpoch: epoch }, this.#compute);
  }
}

/**
 * Encodes the records in order, as a single batch if `isAtomic` and otherwise as many batches as the limits
 * require. Returns null if an atomic operation or a single record does not fit in a batch.
 */
export function* buildMetadataBatches(
  records: readonly MetadataRecord[],
  isAtomic: boolean,
  header: BatchHeaderFields,
  compute: Compute,
): Steps<MetadataBatch[] | null> {
  const batches: MetadataBatch[] = [];
  const builder = new MetadataBatchBuilder(compute);
  let from = 0;
  const finishBatch = (to: number): void => {
    const buffer = builder.build({ ...header, baseOffset: header.baseOffset + from });
    batches.push({ buffer, records: records.slice(from, to), timestampMs: header.timestampMs });
    from = to;
  };
  for (const [i, record] of records.entries()) {
    if (!isAtomic && builder.recordCount === MAX_RECORDS_PER_BATCH) finishBatch(i);
    if (i > 0 && i % RECORDS_PER_STEP === 0) yield;
    if (builder.add(record)) continue;
    if (isAtomic || builder.recordCount === 0) return null;
    finishBatch(i);
    if (!builder.add(record)) return null;
  }
  if (builder.recordCount > 0) finishBatch(records.length);
  return batches;
}
