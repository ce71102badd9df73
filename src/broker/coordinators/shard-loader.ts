import type { Coordinator } from '../../coordinator/runtime/coordinator.ts';
import type { RecordTypes } from '../../coordinator/runtime/coordinator-record.ts';
import type { Shard } from '../../coordinator/runtime/shard.ts';
import type { Compute } from '../../io/compute.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Steps } from '../../base/steps.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import { BatchView } from '../../records/batch.ts';
import { decodeControlRecord } from '../../records/control-records.ts';
import { openRecords, RecordFormatError, type RecordView } from '../../records/reader.ts';
import { corruptLogError, ShardLogReader } from './shard-log-reader.ts';

/** Number of records replayed before yielding to the event loop. */
const RECORDS_PER_STEP = 128;
/** A check of the heap sums the usage of all shards, so it is not done for every small batch. */
const BYTES_PER_HEAP_CHECK = 32 * 1024;

export interface ShardLoadOptions<C extends Coordinator> {
  readonly shard: Shard<C>;
  readonly log: PartitionLog;
  readonly types: RecordTypes;
  readonly compute: Compute;
  /** Bytes per read, e.g. `offsets.load.buffer.size`. */
  readonly readBytes: number;
  readonly shouldDefer?: () => boolean;
}

export interface LoadProgress {
  records: number;
  /** Records that were skipped because this version does not know their type. */
  unknownRecords: number;
}

/**
 * Replays a partition's log into a shard in steps and returns the offset reached. Stops early if the shard is
 * closed. Returns null if the load is deferred.
 * @throws BrokerError if the log cannot be read or contains a record that this version cannot apply
 */
export function* loadShard<C extends Coordinator>(
  options: ShardLoadOptions<C>,
  progress: LoadProgress,
): Steps<number | null> {
  const { shard, log, compute, readBytes, shouldDefer } = options;
  const reader = new ShardLogReader(log, compute, readBytes);
  const view = new BatchView();
  let uncheckedBytes = 0;
  while (shard.state === 'loading' && reader.next()) {
    uncheckedBytes += view.moveTo(reader.buffer, reader.position).sizeBytes;
    if (uncheckedBytes >= BYTES_PER_HEAP_CHECK) {
      if (shouldDefer?.() === true) return null;
      uncheckedBytes = 0;
    }
    yield* loadBatch(options, progress, reader);
    yield;
  }
  return reader.offset;
}

function* loadBatch<C extends Coordinator>(
  { shard, types, compute }: ShardLoadOptions<C>,
  progress: LoadProgress,
  { buffer, position, file }: ShardLogReader,
): Steps<void> {
  const batchView = new BatchView().moveTo(buffer, position);
  const records = yield* readBatch(file, compute, buffer, position);
  const producerId = batchView.isTransactional ? batchView.producerId : -1;
  let count = 0;
  for (const record of records) {
    if (shard.state !== 'loading') return;
    progress.records++;
    if (batchView.isControl) replayMarker(shard, file, batchView.producerId, record);
    else if (record.key !== null) {
      const { key, value, offset } = record;
      const decoded = decodeOrThrow(file, () => types.decode(key, value));
      if (decoded === null) progress.unknownRecords++;
      else replayOrThrow(file, () => shard.replay(decoded, offset, producerId));
    }
    if (++count % RECORDS_PER_STEP === 0) yield;
  }
}

/**
 * Treats a record that the coordinator cannot apply as corruption. No coordinator writes such a record, but
 * an administrator can produce to the topic.
 */
function replayOrThrow(file: string, run: () => void): void {
  try {
    run();
  } catch (cause) {
    throw corruptLogError(file, cause as Error);
  }
}

function replayMarker<C extends Coordinator>(
  shard: Shard<C>,
  file: string,
  producerId: number,
  { key, value }: RecordView,
): void {
  const { type } = decodeOrThrow(file, () => decodeControlRecord(key, value));
  if (type === 'COMMIT' || type === 'ABORT') shard.replayTransactionEnd(producerId, type === 'COMMIT');
}

function* readBatch(file: string, compute: Compute, buffer: Buffer, position: number): Steps<RecordView[]> {
  let failure: Error | null = null;
  let opened: RecordView[] | null = null;
  yield (resume) =>
    openRecords(buffer, position, compute, (error, records) => {
      failure = error;
      opened = records;
      resume();
    });
  if (opened === null) throw corruptLogError(file, failure);
  return opened;
}

/** Converts decoding errors into log corruption errors. */
function decodeOrThrow<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof RecordFormatError || cause instanceof ProtocolError)
      throw corruptLogError(file, cause);
    throw cause;
  }
}
