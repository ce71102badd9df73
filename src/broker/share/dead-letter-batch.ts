import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import type { DeadLetters } from '../../coordinator/share/share-partition.ts';
import type { Compute } from '../../io/compute.ts';
import { ColdRead, DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import type { RecordInput } from '../../records/builder.ts';
import { openRecords, type RecordView } from '../../records/reader.ts';
import type { Partition } from '../../replication/partition.ts';
import { type Batch, readBatches } from './batch-reader.ts';

export interface DeadLetterSource {
  readonly groupId: string;
  readonly replica: Partition;
  /** False once the share partition has been closed. Its next leader repeats the work. */
  readonly isCurrent: () => boolean;
}

export interface DeadLetterOptions {
  /** The dead-letter topic's `max.message.bytes`. */
  readonly maxBytes: number;
  readonly copiesRecords: boolean;
  readonly timestampMs: number;
  readonly compute: Compute;
}

const MAX_RECORDS_PER_BATCH = 1000;
/** Bounds the encoded size of a record's fields and of a header's lengths. */
const RECORD_OVERHEAD_BYTES = 26;
const HEADER_OVERHEAD_BYTES = 6;

/** The original records of one batch in the log, by offset. */
interface Originals {
  readonly endOffset: number;
  readonly records: ReadonlyMap<number, RecordView>;
}

/**
 * Builds the records of one batch for the dead-letter topic (KIP-1191), and returns them with the source
 * offset up to which they cover `letters`. A record whose original is gone, corrupt or too large has only
 * headers.
 */
export function* buildDeadLetters(
  source: DeadLetterSource,
  letters: readonly DeadLetters[],
  options: DeadLetterOptions,
): Steps<{ readonly records: RecordInput[]; readonly endOffset: number }> {
  const { maxBytes, copiesRecords, timestampMs, compute } = options;
  const records: RecordInput[] = [];
  let sizeBytes = BATCH_HEADER_BYTES;
  let originals: Originals = { endOffset: copiesRecords ? -1 : Infinity, records: new Map() };
  for (const letter of letters) {
    for (let offset = letter.first; offset < letter.end; offset++) {
      if (offset >= originals.endOffset) originals = yield* readOriginals(source.replica, offset, compute);
      const { key = null, value = null } = originals.records.get(offset) ?? {};
      let record: RecordInput = { key, value, timestampMs, headers: headersFor(source, letter, offset) };
      if (BATCH_HEADER_BYTES + sizeOf(record) > maxBytes) record = { ...record, key: null, value: null };
      sizeBytes += sizeOf(record);
      if (records.length === MAX_RECORDS_PER_BATCH || (sizeBytes > maxBytes && records.length > 0))
        return { records, endOffset: offset };
      records.push(record);
    }
  }
  return { records, endOffset: Infinity };
}

function headersFor(
  { groupId, replica }: DeadLetterSource,
  { deliveryCount, isRejected }: DeadLetters,
  offset: number,
): NonNullable<RecordInput['headers']> {
  const fields = {
    topic: replica.topic,
    partition: replica.partition,
    offset,
    group: groupId,
    'delivery.count': deliveryCount,
    // Consumers of the topic may match on Kafka's wording.
    message: isRejected ? 'Offset rejected by client.' : 'Offset delivery count exceeded the threshold.',
  };
  return Object.entries(fields).map(([name, value]) => ({
    key: `__dlq.errors.${name}`,
    value: Buffer.from(String(value)),
  }));
}

function sizeOf({ key, value, headers = [] }: RecordInput): number {
  let sizeBytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers)
    sizeBytes += HEADER_OVERHEAD_BYTES + header.key.length + (header.value?.length ?? 0);
  return sizeBytes;
}

function* readOriginals(replica: Partition, fetchOffset: number, compute: Compute): Steps<Originals> {
  yield;
  let read = readBatch(replica, fetchOffset, true);
  if (read instanceof ColdRead) {
    const cold = read;
    yield (resume) => cold.warm(resume);
    read = readBatch(replica, fetchOffset, false);
  }
  const records = new Map<number, RecordView>();
  if (!Buffer.isBuffer(read)) return { endOffset: fetchOffset + 1, records };
  const buffer = read;
  const view = new BatchView().moveTo(buffer, 0);
  if (view.magic !== CURRENT_MAGIC || !isCrcValid(compute, buffer, 0, buffer.length))
    return { endOffset: fetchOffset + 1, records };
  yield (resume) =>
    openRecords(buffer, 0, compute, (_error, opened) => {
      for (const record of opened ?? []) records.set(record.offset, record);
      resume();
    });
  return { endOffset: view.endOffset, records };
}

function readBatch(
  replica: Partition,
  fetchOffset: number,
  nonBlocking: boolean,
): Buffer | ColdRead | ErrorCode {
  const read = readBatches(
    replica,
    { fetchOffset, maxBytes: 1, minOneBatch: true, isReadCommitted: false, nonBlocking },
    fetchOffset + 1,
  );
  if (typeof read === 'number' || read instanceof ColdRead) return read;
  const { range, batches } = read;
  try {
    const buffer = Buffer.allocUnsafe((batches[0] as Batch).sizeBytes);
    if (nonBlocking && range.readNonBlocking !== undefined)
      range.readNonBlocking(buffer, 0, 0, buffer.length);
    else range.read(buffer, 0, 0, buffer.length);
    return buffer;
  } catch (error) {
    if (error instanceof ColdRead) return error;
    if (!(error instanceof DiskError)) throw error;
    replica.log?.corruption.onReadFailed(fetchOffset, error);
    return ErrorCode.KAFKA_STORAGE_ERROR;
  } finally {
    range.release();
  }
}
