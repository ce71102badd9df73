import type { Coordinator } from '../../coordinator/runtime/coordinator.ts';
import type { RecordTypes } from '../../coordinator/runtime/coordinator-record.ts';
import type { Shard } from '../../coordinator/runtime/shard.ts';
import type { Compute } from '../../io/compute.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { Steps } from '../../base/steps.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import { BatchView } from '../../records/batch.ts';
import { decodeControlRecord } from '../../records/control-records.ts';
import {
  openBlock,
  readBlock,
  type RecordBlock,
  RecordFormatError,
  type RecordView,
} from '../../records/reader.ts';
import { damagedLog, ShardLogReader } from './shard-log-reader.ts';

/** Number of records replayed before yielding to the event loop. */
const RECORDS_A_STEP = 128;

export interface ShardLoad<C extends Coordinator> {
  readonly shard: Shard<C>;
  readonly log: PartitionLog;
  readonly types: RecordTypes;
  readonly compute: Compute;
  /** Bytes per read, e.g. `offsets.load.buffer.size`. */
  readonly readBytes: number;
}

export interface LoadProgress {
  records: number;
  /** Records that were skipped because this version does not know their type. */
  unknownRecords: number;
}

/**
 * Replays a partition's log into a shard in steps and returns the offset reached. Stops early if the shard is
 * closed.
 * @throws BrokerError if the log cannot be read or contains a record that this version cannot apply
 */
export function* loadShard<C extends Coordinator>(load: ShardLoad<C>, progress: LoadProgress): Steps<number> {
  const { shard, log, compute, readBytes } = load;
  const reader = new ShardLogReader(log, compute, readBytes);
  while (shard.state === 'loading' && reader.next()) {
    yield* loadBatch(load, progress, reader);
    yield;
  }
  return reader.offset;
}

function* loadBatch<C extends Coordinator>(
  { shard, types, compute }: ShardLoad<C>,
  progress: LoadProgress,
  { buffer, position, file }: ShardLogReader,
): Steps<void> {
  const view = new BatchView().at(buffer, position);
  const block = yield* open(file, compute, buffer, position);
  const producerId = view.isTransactional ? view.producerId : -1;
  let count = 0;
  for (const record of attempt(file, () => readBlock(view, block.buffer, block.start, block.end))) {
    if (shard.state !== 'loading') return;
    progress.records++;
    if (view.isControl) replayMarker(shard, file, view.producerId, record);
    else if (record.key !== null) {
      const { key, value, offset } = record;
      const decoded = attempt(file, () => types.decode(key, value));
      if (decoded === null) progress.unknownRecords++;
      else replay(file, () => shard.replay(decoded, offset, producerId));
    }
    if (++count % RECORDS_A_STEP === 0) yield;
  }
}

/**
 * Treats a record that the coordinator cannot apply as corruption. No coordinator writes such a record, but
 * an administrator can produce to the topic.
 */
function replay(file: string, run: () => void): void {
  try {
    run();
  } catch (cause) {
    throw damagedLog(file, cause as Error);
  }
}

function replayMarker<C extends Coordinator>(
  shard: Shard<C>,
  file: string,
  producerId: number,
  { key, value }: RecordView,
): void {
  const { type } = attempt(file, () => decodeControlRecord(key, value));
  if (type === 'COMMIT' || type === 'ABORT') shard.replayTransactionEnd(producerId, type === 'COMMIT');
}

function* open(file: string, compute: Compute, buffer: Buffer, at: number): Steps<RecordBlock> {
  let problem: Error | null = null;
  let opened: RecordBlock | null = null;
  yield (resume) =>
    openBlock(buffer, at, compute, (error, block) => {
      problem = error;
      opened = block;
      resume();
    });
  if (opened === null) throw damagedLog(file, problem);
  return opened;
}

/** Converts decoding errors into log corruption errors. */
function attempt<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof RecordFormatError || cause instanceof ProtocolError) throw damagedLog(file, cause);
    throw cause;
  }
}
