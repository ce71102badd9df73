import type { EpochEntry } from '../../log/directory/checkpoint-file.ts';
import type { OffsetRange } from '../../protocol/mirrors/mirror-state.ts';
import type { COPY, DocumentOf, OFFSETS, RowOf } from './backup-documents.ts';
import { findEpoch, lineageEnd, type StoredSegment } from './segment-lineage.ts';

export interface Extent {
  readonly segment: StoredSegment;
  /** The segment's batches from this offset on are not part of the log. */
  readonly endOffset: number;
}

export interface BadObject {
  /** Where its records start, or -1 if no records depend on it. */
  readonly startOffset: number;
  readonly message: string;
}

export interface LogObjects {
  /** By start offset. */
  readonly segments: readonly StoredSegment[];
  readonly history: readonly EpochEntry[];
  readonly badObjects: readonly BadObject[];
  readonly copy: DocumentOf<typeof COPY>['header'] | null;
}

/** What a bucket has of one partition. */
export class StoredLog {
  readonly objects: LogObjects;
  /** The partition's offsets at the last backup. */
  readonly saved: RowOf<typeof OFFSETS> | null;
  /** They may overlap. */
  readonly extents: Extent[] = [];
  readonly holes: OffsetRange[] = [];
  /** The source is known to have deleted the records below this offset. */
  readonly deletedOffset: number;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The first offset at which an unclean election has replaced uploaded records, or Infinity. */
  readonly divergedOffset: number = Infinity;
  readonly newestRecordMs: number = -1;
  readonly uploadedMs: number = -1;

  constructor(objects: LogObjects, saved: RowOf<typeof OFFSETS> | null) {
    const { segments, history, badObjects, copy } = objects;
    this.objects = objects;
    this.saved = saved;
    const firstOffset = badObjects.reduce(
      (first, { startOffset }) => (startOffset < 0 ? first : Math.min(first, startOffset)),
      segments[0]?.startOffset ?? Infinity,
    );
    const hasObjects = firstOffset < Infinity;
    const savedStart = saved !== null && (saved.isUploaded || hasObjects) ? saved.logStartOffset : 0;
    // A copy may still have first segments that the log has lost.
    this.deletedOffset = Math.max(copy !== null && hasObjects ? 0 : savedStart, copy?.startOffset ?? 0);
    this.startOffset = Math.max(this.deletedOffset, hasObjects ? firstOffset : 0);
    this.endOffset = this.startOffset;
    for (const segment of segments) {
      this.uploadedMs = Math.max(this.uploadedMs, segment.uploadedMs);
      if (segment.endOffset <= this.startOffset) continue;
      const endOffset = copy === null ? lineageEnd(segment, history) : segment.endOffset;
      if (endOffset < segment.endOffset) this.divergedOffset = Math.min(this.divergedOffset, endOffset);
      else this.newestRecordMs = Math.max(this.newestRecordMs, segment.maxTimestampMs);
      if (endOffset <= segment.startOffset) continue;
      if (segment.startOffset > this.endOffset)
        this.holes.push({ startOffset: this.endOffset, endOffset: segment.startOffset });
      this.extents.push({ segment, endOffset });
      this.endOffset = Math.max(this.endOffset, endOffset);
    }
  }

  /** An unreadable object that may continue the log. */
  get badTail(): BadObject | undefined {
    return this.objects.badObjects.find(
      ({ startOffset }) => startOffset >= (this.extents.length > 0 ? this.endOffset : 0),
    );
  }

  /** The latest upload comes first, because an earlier one may have been abandoned. */
  containing(offset: number): Extent[] {
    return this.extents
      .filter(({ segment, endOffset }) => segment.startOffset <= offset && offset < endOffset)
      .sort((a, b) => b.segment.uploadedMs - a.segment.uploadedMs);
  }

  /** Whether the record before `endOffset` is known to have another epoch in this log. */
  contradicts(endOffset: number, epoch: number): boolean {
    const { history, copy } = this.objects;
    if (epoch < 0 || endOffset <= (history[0]?.startOffset ?? Infinity)) return false;
    const found = findEpoch(history, epoch);
    // A replica does not know the epochs whose records were compacted before it fetched them.
    return found.endOffset < endOffset || (!found.exists && copy === null);
  }
}
