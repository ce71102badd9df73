import type { Uuid } from '../../../src/base/uuid.ts';
import { SegmentState } from '../../../src/tiering/metadata/remote-segment.ts';
import { type HistoryBatch, type PartitionHistory, splitBatches } from '../../tiering/partition-history.ts';
import { OBJECT_SUFFIXES, type SegmentRecord } from '../../tiering/remote-formats.ts';
import { Violation } from '../checker.ts';
import { describeBatch } from '../replication/replica-comparator.ts';

export const UPLOAD_ORDER = 'objects are uploaded between COPY_SEGMENT_STARTED and COPY_SEGMENT_FINISHED';
const UPLOAD_CONTENT = 'a finished segment has exactly the batches of its offsets';
const UPLOAD_STABILITY = 'only batches below the last stable offset are uploaded';

export interface LedgerSegment {
  readonly name: string;
  readonly startOffset: number;
  readonly endOffset: number;
  state: number;
  wasFinished: boolean;
  /** The suffixes of the objects that are in the store. */
  readonly objects: Set<string>;
  /** The contents of the `.log` object, up to the first batch that no replica has had. */
  batches: readonly HistoryBatch[];
}

/** The remote segments of a partition, according to the committed metadata records and the store. */
export class SegmentLedger {
  readonly segments = new Map<Uuid, LedgerSegment>();
  /** The highest end offset of a segment that was ever finished. */
  finishedEndOffset = 0;
  /** Once set, objects may be deleted at any time. */
  isTopicDeleted = false;
  readonly #history: PartitionHistory;
  /** The segments that were finished with each batch. */
  readonly #copies = new Map<HistoryBatch, LedgerSegment[]>();

  constructor(history: PartitionHistory) {
    this.#history = history;
  }

  /** Whether a finished segment with all its objects has the batch. */
  has(batch: HistoryBatch): boolean {
    return this.#copies.get(batch)?.some(isReadable) === true;
  }

  everHad(batch: HistoryBatch): boolean {
    return this.#copies.has(batch);
  }

  /**
   * @returns the segment if its state has changed
   * @throws Violation
   */
  onRecord(record: SegmentRecord): LedgerSegment | null {
    let segment = this.segments.get(record.id);
    if (record.kind === 'started') {
      if (segment !== undefined) return null;
      const { id, startOffset, endOffset } = record;
      const name = `segment ${id} (${this.#history.name}@${startOffset}..${endOffset - 1})`;
      const state = SegmentState.COPY_STARTED;
      segment = { name, startOffset, endOffset, state, wasFinished: false, objects: new Set(), batches: [] };
      this.segments.set(id, segment);
      return segment;
    }
    if (segment === undefined || record.state <= segment.state) return null;
    segment.state = record.state;
    if (record.state === SegmentState.COPY_FINISHED) this.#onFinished(segment);
    return segment;
  }

  /** @throws Violation */
  onPut(id: Uuid, suffix: string, bytes: Buffer): void {
    const segment = this.segments.get(id);
    if (segment === undefined)
      throw new Violation(UPLOAD_ORDER, `segment ${id} of ${this.#history.name} has no committed record`);
    segment.objects.add(suffix);
    if (suffix !== 'log') return;
    const batches: HistoryBatch[] = [];
    for (const uploaded of splitBatches(bytes)) {
      const batch = this.#history.find(uploaded);
      if (batch === null || !batch.bytes.equals(uploaded)) break;
      batches.push(batch);
    }
    segment.batches = batches;
  }

  #onFinished(segment: LedgerSegment): void {
    if (this.isTopicDeleted) return;
    const { name, objects, batches, startOffset, endOffset } = segment;
    if (!isReadable(segment))
      throw new Violation(UPLOAD_ORDER, `${name} was finished with only [${[...objects].join(', ')}]`);
    const isComplete =
      (batches[0]?.previous?.endOffset ?? 0) <= startOffset &&
      batches.at(-1)?.endOffset === endOffset &&
      batches.every((batch, i) => i === 0 || batch.offset === batches[i - 1]?.endOffset);
    if (!isComplete) {
      const offsets = batches.map(({ offset }) => offset).join(', ');
      throw new Violation(UPLOAD_CONTENT, `${name} has valid batches at [${offsets}]`);
    }
    for (const batch of batches) {
      if (!batch.isStable) throw new Violation(UPLOAD_STABILITY, `${name} has ${describeBatch(batch)}`);
      this.#copies.set(batch, [...(this.#copies.get(batch) ?? []), segment]);
    }
    segment.wasFinished = true;
    this.finishedEndOffset = Math.max(this.finishedEndOffset, endOffset);
  }
}

export function isReadable({ state, objects }: LedgerSegment): boolean {
  return state === SegmentState.COPY_FINISHED && objects.size === OBJECT_SUFFIXES.length;
}
