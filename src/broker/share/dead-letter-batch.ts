import type { Steps } from '../../base/steps.ts';
import type { DeadLetters } from '../../coordinator/share/share-partition.ts';
import type { Compute } from '../../io/compute.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { RecordInput } from '../../records/builder.ts';
import { openRecords, type RecordView } from '../../records/reader.ts';
import type { Partition } from '../../replication/partition.ts';
import { readVerifiedBatch } from './verified-batches.ts';

export interface DeadLetterSource {
  readonly groupId: string;
  readonly replica: Partition;
  /** False once the share partition has been closed. Its next leader repeats the work. */
  readonly isCurrent: () => boolean;
  /** Whether another replica may have an intact copy of a corrupt batch. */
  readonly isReplicated: () => boolean;
}

export interface DeadLetter {
  /** In the source partition. */
  readonly offset: number;
  readonly record: RecordInput;
  /** Why the record lacks the value that it should have copied. */
  readonly omission: string | null;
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
  readonly isCorrupt: boolean;
  readonly isUnavailable: boolean;
  readonly records: ReadonlyMap<number, RecordView>;
}

/**
 * Builds one batch for the dead-letter topic (KIP-1191) from a prefix of `letters`. It ends before a corrupt
 * original that another replica may have, or a remote one that is unavailable, so it can be empty.
 */
export function* buildDeadLetters(
  source: DeadLetterSource,
  letters: readonly DeadLetters[],
  options: DeadLetterOptions,
): Steps<DeadLetter[]> {
  const { maxBytes, copiesRecords, timestampMs, compute } = options;
  const batch: DeadLetter[] = [];
  let sizeBytes = BATCH_HEADER_BYTES;
  let originals: Originals = {
    endOffset: copiesRecords ? -1 : Infinity,
    isCorrupt: false,
    isUnavailable: false,
    records: new Map(),
  };
  for (const letter of letters) {
    for (let offset = letter.first; offset < letter.end; offset++) {
      if (offset >= originals.endOffset) originals = yield* readOriginals(source.replica, offset, compute);
      if (originals.isUnavailable || (originals.isCorrupt && source.isReplicated())) return batch;
      const { key = null, value = null } = originals.records.get(offset) ?? {};
      const headers = headersFor(source, letter, offset);
      let record: RecordInput = { key, value, timestampMs, headers };
      let omission: string | null = null;
      if (copiesRecords && !originals.records.has(offset))
        omission = `the original ${originals.isCorrupt ? 'is corrupt' : 'was deleted or cannot be decoded'}`;
      else if (copiesRecords && BATCH_HEADER_BYTES + sizeOf(record) > maxBytes) {
        omission = 'the copy exceeds max.message.bytes';
        // With its key, the record would be a tombstone for earlier dead letters in a compacted topic.
        record = { ...record, key: null, value: null };
      }
      if (record.key === null && record.value === null)
        record = { ...record, headers: [...headers, ...identityHeaders(source.replica, offset)] };
      sizeBytes += sizeOf(record);
      if (batch.length === MAX_RECORDS_PER_BATCH || (sizeBytes > maxBytes && batch.length > 0)) return batch;
      batch.push({ offset, record, omission });
    }
  }
  return batch;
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

function* readOriginals(replica: Partition, offset: number, compute: Compute): Steps<Originals> {
  const {
    buffer,
    endOffset,
    isCorrupt,
    isUnavailable = false,
  } = yield* readVerifiedBatch(replica, offset, compute);
  const records = new Map<number, RecordView>();
  if (buffer !== null)
    yield (resume) =>
      openRecords(buffer, 0, compute, (_error, opened) => {
        for (const record of opened ?? []) records.set(record.offset, record);
        resume();
      });
  // The batches after an unreadable one may be intact.
  return { endOffset: endOffset === Infinity ? offset + 1 : endOffset, isCorrupt, isUnavailable, records };
}

/** A name and an offset alone refer to another record once the topic is recreated or its log truncated. */
function identityHeaders({ topicId, log }: Partition, offset: number): { key: string; value: Buffer }[] {
  return [
    { key: '__dlq.errors.topic.id', value: Buffer.from(topicId) },
    { key: '__dlq.errors.leader.epoch', value: Buffer.from(String(log?.epochOfOffset(offset) ?? -1)) },
  ];
}
