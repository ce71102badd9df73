import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Steps } from '../base/steps.ts';
import type { Compute } from '../io/compute.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataProvenance } from '../metadata/metadata-image.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import { decodeRecord, type MetadataRecord } from '../metadata/metadata-record.ts';
import { MAX_KRAFT_VERSION } from '../raft/quorum.ts';
import type { MetadataSnapshots } from './snapshots/metadata-snapshots.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../records/batch.ts';
import { decodeControlRecord } from '../records/control-records.ts';
import { readRecords, RecordFormatError, iterateRecords } from '../records/reader.ts';

const READ_CHUNK_BYTES = 256 * 1024;
/** Number of records to replay before yielding to the event loop. */
const RECORDS_PER_STEP = 64;

/** A state machine that the metadata log is replayed into. It can roll back to an earlier batch boundary. */
export interface MetadataReplayer {
  /** Offset of the next record to replay. */
  readonly nextOffset: number;
  replay(record: MetadataRecord, offset: number): void;
  /** Discards all records after `offset`. */
  rollbackTo(offset: number): void;
  /**
   * Completes the batches replayed since the last call and returns the update to publish once they are
   * committed.
   */
  completeBatchInSteps(provenance: MetadataProvenance): Steps<MetadataPublication>;
}

interface ReplayOptions {
  readonly compute: Compute;
  readonly onBatchReplayed: (sizeBytes: number) => void;
}

/**
 * Loads the latest snapshot into an empty `target`. Returns the update to publish together with the following
 * records, or null if there is no snapshot and the log is complete. On error, the caller must roll `target`
 * back.
 * @param isStartup see `MetadataSnapshots.load`
 * @throws BrokerError, DiskError as for `MetadataSnapshots.load`
 */
export function* replaySnapshot(
  log: PartitionLog,
  snapshots: MetadataSnapshots,
  target: MetadataReplayer,
  isStartup = false,
): Steps<MetadataPublication | null> {
  const initialOffset = target.nextOffset - 1;
  const reader = {
    accept: (record: MetadataRecord, offset: number) => target.replay(record, offset),
    reset: () => target.rollbackTo(initialOffset),
  };
  const loaded = yield* snapshots.load(reader, isStartup);
  if (loaded === null) return null;
  const { id, preamble } = loaded;
  if (preamble.kraftVersion > MAX_KRAFT_VERSION)
    throw unsupportedVersionError(log, preamble.kraftVersion, id.endOffset);
  return yield* target.completeBatchInSteps({
    offset: id.endOffset - 1,
    epoch: id.epoch,
    timestampMs: preamble.lastContainedLogTimestampMs,
  });
}

/**
 * Merges a loaded snapshot and the records replayed after it into a single delta from the empty image. If
 * either is null, returns the other unchanged.
 */
export function* mergePublications(
  loaded: MetadataPublication | null,
  replayed: MetadataPublication | null,
): Steps<MetadataPublication | null> {
  if (loaded === null || replayed === null) return loaded ?? replayed;
  const delta = yield* MetadataDelta.fromEmptyInSteps(replayed.image);
  delta.apply(replayed.image.provenance);
  return { ...replayed, delta };
}

/**
 * Replays the log from `target.nextOffset` up to `endOffset`, which must be a batch boundary. Returns the
 * update to publish once it is committed, or null if there was nothing to replay. On error, the caller must
 * roll `target` back.
 * @throws BrokerError if the log cannot be read or contains records that this version cannot apply
 */
export function* replayLog(
  log: PartitionLog,
  target: MetadataReplayer,
  { compute, onBatchReplayed }: ReplayOptions,
  endOffset = log.logEndOffset,
): Steps<MetadataPublication | null> {
  let offset = target.nextOffset;
  if (offset < log.logStartOffset) {
    throw new BrokerError(
      'METADATA_UNREADABLE',
      `Cannot replay ${log.path} from offset ${offset}: the log starts at offset ${log.logStartOffset}`,
    );
  }
  let last: MetadataProvenance | null = null;
  const view = new BatchView();
  while (offset < endOffset) {
    const buffer = readChunk(log, offset, endOffset);
    for (let position = 0; position < buffer.length; position += view.sizeBytes) {
      // An incomplete batch at the end of the chunk is read again as part of the next chunk.
      if (buffer.length - position < BATCH_HEADER_BYTES) break;
      view.moveTo(buffer, position);
      if (position + view.sizeBytes > buffer.length) break;
      if (view.sizeBytes < BATCH_HEADER_BYTES || !isCrcValid(compute, buffer, position, view.sizeBytes))
        throw corruptLogError(log, `the batch at offset ${view.baseOffset} has an invalid CRC`);
      if (view.lastOffset < offset) continue;
      last = { offset: view.lastOffset, epoch: view.partitionLeaderEpoch, timestampMs: view.maxTimestamp };
      offset = view.endOffset;
      onBatchReplayed(view.sizeBytes);
      if (view.isControl) checkControlBatch(log, buffer, position);
      else yield* replayBatch(log, target, buffer, position);
      yield;
    }
  }
  return last === null ? null : yield* target.completeBatchInSteps(last);
}

function* replayBatch(
  log: PartitionLog,
  target: MetadataReplayer,
  buffer: Buffer,
  position: number,
): Steps<void> {
  let count = 0;
  const records = iterateRecords(buffer, position);
  for (;;) {
    const record = readOrThrowCorrupt(log, () => records.next());
    if (record.done === true) return;
    const { offset, value } = record.value;
    if (value === null) throw corruptLogError(log, `the record at offset ${offset} has no value`);
    target.replay(decodeRecord(value, offset), offset);
    if (++count % RECORDS_PER_STEP === 0) yield;
  }
}

/** Reads batches starting with the one that contains `offset`. The last batch may be incomplete. */
export function readChunk(log: PartitionLog, offset: number, endOffset: number): Buffer {
  const { errorCode, range, lengthBytes } = log.read(offset, {
    maxBytes: READ_CHUNK_BYTES,
    upperBoundOffset: endOffset,
    minOneBatch: true,
  });
  if (errorCode !== ErrorCode.NONE || range === null) {
    const hint = errorCode === ErrorCode.KAFKA_STORAGE_ERROR ? '; check the disk' : '';
    throw new BrokerError('METADATA_UNREADABLE', `Cannot read ${log.path} at offset ${offset}${hint}`);
  }
  try {
    const buffer = Buffer.allocUnsafe(lengthBytes);
    range.read(buffer, 0, 0, lengthBytes);
    return buffer;
  } finally {
    range.release();
  }
}

/**
 * Checks that any kraft.version in a control batch is supported, since this node cannot participate in a
 * quorum with a newer one. Control batches are otherwise handled by the Raft machine and do not change
 * metadata.
 */
function checkControlBatch(log: PartitionLog, buffer: Buffer, position: number): void {
  for (const { key, value, offset } of readOrThrowCorrupt(log, () => readRecords(buffer, position))) {
    const record = decodeControlRecord(key, value);
    if (record.type === 'KRAFT_VERSION' && record.kraftVersion > MAX_KRAFT_VERSION) {
      throw unsupportedVersionError(log, record.kraftVersion, offset);
    }
  }
}

function unsupportedVersionError(log: PartitionLog, kraftVersion: number, offset: number): BrokerError {
  return new BrokerError(
    'METADATA_UNSUPPORTED',
    `${log.path} has unsupported kraft.version ${kraftVersion} at offset ${offset}`,
  );
}

/** Calls `read`, converting record format errors to `METADATA_CORRUPT`. */
function readOrThrowCorrupt<T>(log: PartitionLog, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof RecordFormatError) throw corruptLogError(log, cause.message);
    throw cause;
  }
}

function corruptLogError(log: PartitionLog, detail: string): BrokerError {
  return new BrokerError('METADATA_CORRUPT', `${log.path} is corrupt: ${detail}`);
}
