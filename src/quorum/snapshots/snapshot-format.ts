import { assert } from '../../base/assert.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { Compute } from '../../io/compute.ts';
import type { Steps } from '../../base/steps.ts';
import { type MetadataRecord, decodeRecord } from '../../metadata/metadata-record.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../../records/batch.ts';
import {
  buildControlBatch,
  type ControlRecord,
  decodeControlRecord,
  type VoterEntry,
} from '../../records/control-records.ts';
import { RecordFormatError, iterateRecords } from '../../records/reader.ts';
import {
  MAX_METADATA_BATCH_BYTES,
  MAX_RECORDS_PER_BATCH,
  MetadataBatchBuilder,
} from '../metadata-batches.ts';

/**
 * The format of metadata snapshots and `bootstrap.checkpoint`: uncompressed magic 2 batches, with offsets
 * starting at 0 in each file. See formats.md §11.
 *
 *     control batch   SNAPSHOT_HEADER; with kraft.version >= 1 also KRAFT_VERSION and, if known, KRAFT_VOTERS
 *     data batches    metadata records that rebuild the state from an empty image
 *     control batch   SNAPSHOT_FOOTER
 */

/** The contents of a snapshot's leading control batch. */
export interface SnapshotPreamble {
  /** Timestamp of the last log record included in the snapshot, or 0 in a bootstrap file. */
  readonly lastContainedLogTimestampMs: number;
  /** 0 if the snapshot has no KRAFT_VERSION record. */
  readonly kraftVersion: number;
  /** Null if the snapshot has no voter set (kraft.version 0). */
  readonly voters: readonly VoterEntry[] | null;
}

/** Header fields shared by all batches in a snapshot. */
export interface SnapshotBatchFields {
  /** Epoch of the last record included in the snapshot, or 0 in a bootstrap file. */
  readonly epoch: number;
  /** Wall-clock time. */
  readonly nowMs: number;
}

/** Number of records to read before yielding to the event loop. */
const RECORDS_PER_STEP = 64;
const READ_CHUNK_BYTES = 256 * 1024;
/**
 * A larger batch indicates corruption. Kafka splits snapshot batches at 8 MiB; the factor of 2 is a safety
 * margin.
 */
const MAX_BATCH_BYTES = 2 * MAX_METADATA_BATCH_BYTES;

/** Encodes a snapshot lazily, holding at most one batch in memory. The caller owns each yielded buffer. */
export function* encodeSnapshotBatches(
  preamble: SnapshotPreamble,
  records: Iterable<MetadataRecord>,
  batchFields: SnapshotBatchFields,
  compute: Compute,
): IterableIterator<Buffer> {
  const header = headerRecords(preamble);
  yield controlBatch(header, 0, batchFields, compute);
  let offset = header.length;
  const builder = new MetadataBatchBuilder(compute);
  const finishBatch = (): Buffer => {
    const { recordCount } = builder;
    const batch = builder.build({
      baseOffset: offset,
      epoch: batchFields.epoch,
      timestampMs: batchFields.nowMs,
    });
    offset += recordCount;
    return batch;
  };
  for (const record of records) {
    if (builder.recordCount < MAX_RECORDS_PER_BATCH && builder.add(record)) continue;
    if (builder.recordCount > 0) yield finishBatch();
    assert(builder.add(record), 'a record from the log must fit in a snapshot batch');
  }
  if (builder.recordCount > 0) yield finishBatch();
  yield controlBatch([{ type: 'SNAPSHOT_FOOTER' }], offset, batchFields, compute);
}

type WritableControl = Exclude<ControlRecord, { type: 'UNKNOWN' }>;

function headerRecords(preamble: SnapshotPreamble): WritableControl[] {
  const { lastContainedLogTimestampMs, kraftVersion, voters } = preamble;
  const records: WritableControl[] = [{ type: 'SNAPSHOT_HEADER', lastContainedLogTimestampMs }];
  if (kraftVersion > 0) records.push({ type: 'KRAFT_VERSION', kraftVersion });
  if (kraftVersion > 0 && voters !== null) records.push({ type: 'KRAFT_VOTERS', voters });
  return records;
}

function controlBatch(
  records: readonly WritableControl[],
  baseOffset: number,
  batchFields: SnapshotBatchFields,
  compute: Compute,
): Buffer {
  return buildControlBatch(
    { records, timestampMs: batchFields.nowMs, baseOffset, partitionLeaderEpoch: batchFields.epoch },
    compute,
  );
}

export interface SnapshotSource {
  /** Used in error messages. */
  readonly path: string;
  readonly sizeBytes: number;
  /**
   * Reads up to `lengthBytes` at `position` into `target`. Returns the number of bytes read, or 0 at end of
   * file.
   * @throws DiskError
   */
  read(position: number, target: Buffer, lengthBytes: number): number;
}

/**
 * Reads a snapshot incrementally and validates its CRCs, record format, offset continuity, header and footer.
 * `onRecord` receives the metadata records in order, with their offsets in the file.
 * @throws BrokerError `METADATA_CORRUPT` or `METADATA_UNSUPPORTED`, naming the file
 * @throws DiskError
 */
export function* readSnapshot(
  source: SnapshotSource,
  compute: Compute,
  onRecord: (record: MetadataRecord, offset: number) => void,
): Steps<SnapshotPreamble> {
  const batches = new SnapshotBatchReader(source, compute);
  let preamble: SnapshotPreamble | null = null;
  let sawFooter = false;
  while (batches.next()) {
    if (sawFooter) throw batches.corruptionError('unexpected data after the footer');
    if (preamble === null) {
      preamble = batches.isControl ? readPreamble(batches.controlRecords()) : null;
      if (preamble === null) throw batches.corruptionError(NO_HEADER);
    } else if (batches.isControl) {
      sawFooter = batches.controlRecords().some(({ type }) => type === 'SNAPSHOT_FOOTER');
    } else {
      const records = batches.records();
      let count = 0;
      for (;;) {
        const record = batches.withFileContext(() => records.next());
        if (record.done === true) break;
        const { offset, value } = record.value;
        if (value === null) throw batches.corruptionError(`the record at offset ${offset} has no value`);
        onRecord(
          batches.withFileContext(() => decodeRecord(value, offset)),
          offset,
        );
        if (++count % RECORDS_PER_STEP === 0) yield;
      }
    }
    yield;
  }
  if (preamble === null || !sawFooter) throw batches.corruptionError('the file ends before the footer');
  return preamble;
}

/**
 * Reads only the leading control batch of a snapshot.
 * @throws BrokerError, DiskError as for `readSnapshot`
 */
export function readSnapshotPreamble(source: SnapshotSource, compute: Compute): SnapshotPreamble {
  const batches = new SnapshotBatchReader(source, compute);
  const preamble = batches.next() && batches.isControl ? readPreamble(batches.controlRecords()) : null;
  if (preamble === null) throw batches.corruptionError(NO_HEADER);
  return preamble;
}

const NO_HEADER = 'the snapshot header is missing';

function readPreamble(controlRecords: readonly ControlRecord[]): SnapshotPreamble | null {
  const [first] = controlRecords;
  if (first?.type !== 'SNAPSHOT_HEADER') return null;
  const version = controlRecords.find((record) => record.type === 'KRAFT_VERSION');
  const voters = controlRecords.find((record) => record.type === 'KRAFT_VOTERS');
  return {
    lastContainedLogTimestampMs: first.lastContainedLogTimestampMs,
    kraftVersion: version?.kraftVersion ?? 0,
    voters: voters?.voters ?? null,
  };
}

/** Iterates over the batches of a snapshot, validating each one. */
class SnapshotBatchReader {
  readonly #source: SnapshotSource;
  readonly #compute: Compute;
  readonly #view = new BatchView();
  #buffer = Buffer.allocUnsafe(READ_CHUNK_BYTES);
  // The start of the next batch. It moves past a batch as soon as `next` has accepted that batch.
  #position = 0;
  #nextOffset = 0;

  constructor(source: SnapshotSource, compute: Compute) {
    this.#source = source;
    this.#compute = compute;
  }

  /**
   * Advances to the next batch, or returns false at end of file.
   * @throws BrokerError, DiskError
   */
  next(): boolean {
    if (this.#position === this.#source.sizeBytes) return false;
    if (!this.#fill(BATCH_HEADER_BYTES)) throw this.corruptionError('truncated batch');
    const view = this.#view.moveTo(this.#buffer, 0);
    const { sizeBytes } = view;
    if (view.magic !== 2 || sizeBytes < BATCH_HEADER_BYTES || sizeBytes > MAX_BATCH_BYTES) {
      throw this.corruptionError('invalid batch header');
    }
    if (!this.#fill(sizeBytes)) throw this.corruptionError('truncated batch');
    // `#fill` may have replaced the buffer.
    this.#view.moveTo(this.#buffer, 0);
    if (!isCrcValid(this.#compute, this.#buffer, 0, sizeBytes)) throw this.corruptionError('CRC mismatch');
    if (view.baseOffset !== this.#nextOffset || view.recordCount !== view.lastOffsetDelta + 1) {
      throw this.corruptionError('offsets are not contiguous');
    }
    this.#nextOffset = view.endOffset;
    this.#position += sizeBytes;
    return true;
  }

  get isControl(): boolean {
    return this.#view.isControl;
  }

  /** Iterates over a copy of the current batch. Advance the iterator inside `withFileContext`. */
  records(): ReturnType<typeof iterateRecords> {
    const bytes = Buffer.from(this.#buffer.subarray(0, this.#view.sizeBytes));
    return iterateRecords(bytes, 0);
  }

  controlRecords(): ControlRecord[] {
    const records = this.withFileContext(() => [...this.records()]);
    return records.map(({ key, value }) => this.withFileContext(() => decodeControlRecord(key, value)));
  }

  /** Calls `read` and adds the file name to any format error that it throws. */
  withFileContext<T>(read: () => T): T {
    try {
      return read();
    } catch (cause) {
      if (cause instanceof RecordFormatError) throw this.corruptionError(cause.message);
      if (cause instanceof BrokerError)
        throw new BrokerError(cause.code, `${this.#source.path}: ${cause.message}`);
      throw cause;
    }
  }

  corruptionError(detail: string): BrokerError {
    return new BrokerError(
      'METADATA_CORRUPT',
      `${this.#source.path} is corrupt (read up to byte ${this.#position}): ${detail}; if the node ` +
        'cannot start, restore the file from a backup',
    );
  }

  /** Reads the next `lengthBytes` into the start of the buffer. Returns false if the file is too short. */
  #fill(lengthBytes: number): boolean {
    if (this.#position + lengthBytes > this.#source.sizeBytes) return false;
    if (lengthBytes > this.#buffer.length) this.#buffer = Buffer.allocUnsafe(lengthBytes);
    let filled = 0;
    while (filled < lengthBytes) {
      const target = this.#buffer.subarray(filled, lengthBytes);
      const read = this.#source.read(this.#position + filled, target, target.length);
      if (read === 0) return false;
      filled += read;
    }
    return true;
  }
}
