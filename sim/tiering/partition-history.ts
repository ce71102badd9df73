/**
 * Every batch that a replica of a partition has ever had. The batches form a tree, because replicas diverge;
 * the path to a replica's last batch is its entire log, including what it has deleted or never copied.
 */
import type { Uuid } from '../../src/base/uuid.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../src/records/batch.ts';
import { ControlType } from '../../src/records/control-records.ts';
import type { RecordView } from '../../src/records/reader.ts';
import { decodeInline } from '../actors/parse-batches.ts';
import type { LogBatch } from '../replication/replication-events.ts';

/** The type follows the version in the key of a control record. */
const CONTROL_TYPE_POSITION = 2;

export class HistoryBatch implements LogBatch {
  readonly offset: number;
  readonly endOffset: number;
  readonly leaderEpoch: number;
  readonly crc: number;
  readonly bytes: Buffer;
  readonly header: BatchView;
  readonly previous: HistoryBatch | null;
  /** The first offset of each transaction that is open after this batch, by producer ID. */
  readonly openTransactions: ReadonlyMap<number, number>;
  /** Whether the batch has been below the last stable offset of a replica. */
  isStable = false;
  #records: readonly RecordView[] | null = null;

  constructor(bytes: Buffer, previous: HistoryBatch | null) {
    const header = (this.header = new BatchView().moveTo(bytes, 0));
    this.offset = header.baseOffset;
    this.endOffset = header.endOffset;
    this.leaderEpoch = header.partitionLeaderEpoch;
    this.crc = header.crc;
    this.bytes = bytes;
    this.previous = previous;
    const open = new Map(previous?.openTransactions);
    if (header.isControl) open.delete(header.producerId);
    else if (header.isTransactional && !open.has(header.producerId)) open.set(header.producerId, this.offset);
    this.openTransactions = open;
  }

  get records(): readonly RecordView[] {
    const records = this.#records ?? decodeInline(this.bytes, 0);
    if (records instanceof Error) throw records;
    return (this.#records = records);
  }

  get isAbortMarker(): boolean {
    return (
      this.header.isControl && this.records[0]?.key?.readInt16BE(CONTROL_TYPE_POSITION) === ControlType.ABORT
    );
  }
}

export class PartitionHistory {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly name: string;
  /** The highest batch that has been below a high watermark. */
  committed: HistoryBatch | null = null;
  /** The highest log start offset that a replica has had. */
  maxStartOffset = 0;
  readonly #byEndOffset = new Map<number, HistoryBatch[]>();
  readonly #view = new BatchView();

  constructor(topic: string, topicId: Uuid, partition: number) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
    this.name = `${topic}-${partition}`;
  }

  /** Finds a batch by its header, so the records in `bytes` may be corrupt. */
  find(bytes: Buffer): HistoryBatch | null {
    const { endOffset, partitionLeaderEpoch, crc } = this.#view.moveTo(bytes, 0);
    const candidates = this.#byEndOffset.get(endOffset);
    return (
      candidates?.find((batch) => batch.crc === crc && batch.leaderEpoch === partitionLeaderEpoch) ?? null
    );
  }

  /** Returns the batch of `leaderEpoch` that ends at `endOffset`. */
  endingAt(endOffset: number, leaderEpoch: number): HistoryBatch | null {
    return this.#byEndOffset.get(endOffset)?.findLast((batch) => batch.leaderEpoch === leaderEpoch) ?? null;
  }

  add(bytes: Buffer, previous: HistoryBatch | null): HistoryBatch {
    const batch = new HistoryBatch(Buffer.from(bytes), previous);
    this.#byEndOffset.set(batch.endOffset, [...(this.#byEndOffset.get(batch.endOffset) ?? []), batch]);
    return batch;
  }
}

/** Returns, in offset order, the batches up to `last` that have an offset at or above `offset`. */
export function lineageOf(last: HistoryBatch | null, offset = 0): HistoryBatch[] {
  const batches: HistoryBatch[] = [];
  for (let batch = last; batch !== null && batch.endOffset > offset; batch = batch.previous)
    batches.push(batch);
  return batches.reverse();
}

/** Returns the last batch up to `last` that is entirely below `offset`. */
export function lastBelow(last: HistoryBatch | null, offset: number): HistoryBatch | null {
  let batch = last;
  while (batch !== null && batch.endOffset > offset) batch = batch.previous;
  return batch;
}

/** Splits bytes into batches without validating them, and drops a partial batch at the end. */
export function splitBatches(bytes: Buffer): Buffer[] {
  const batches: Buffer[] = [];
  const view = new BatchView();
  for (let position = 0; position + BATCH_HEADER_BYTES <= bytes.length; position += view.sizeBytes) {
    const { sizeBytes } = view.moveTo(bytes, position);
    if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > bytes.length) break;
    batches.push(bytes.subarray(position, position + sizeBytes));
  }
  return batches;
}
