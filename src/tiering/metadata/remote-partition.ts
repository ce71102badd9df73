import type { Uuid } from '../../base/uuid.ts';
import { type RemoteSegment, SegmentState, type TopicIdPartition } from './remote-segment.ts';

/** A segment that is being uploaded or deleted. */
export interface PendingSegment {
  readonly segment: RemoteSegment;
  readonly state: typeof SegmentState.COPY_STARTED | typeof SegmentState.DELETE_STARTED;
  /** If not, its objects may still be in flight. */
  readonly wasFinished: boolean;
}

/**
 * The remote segments of one partition, of all epoch lineages, as replayed from `__remote_log_metadata`.
 *
 *     COPY_STARTED ──▶ COPY_FINISHED ──▶ DELETE_STARTED ──▶ DELETE_FINISHED
 *           └──────────────────────────────────▲
 *
 * Other transitions come from retries and former leaders, and are ignored.
 */
export class RemotePartition implements TopicIdPartition {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  /** The highest end offset of a finished segment that has since been deleted without a replacement. */
  deletedEndOffset = 0;
  /** Whether this broker's cluster metadata has ever contained the topic. */
  wasTopicKnown = false;
  /** Set once a broker has reported the topic as deleted: the last one that did, and when. */
  deletion: { readonly brokerId: number; readonly timestampMs: number } | null = null;
  readonly #finished: RemoteSegment[] = [];
  readonly #pending = new Map<Uuid, PendingSegment>();
  #shadowing: readonly RemoteSegment[] = [];
  #finishedBytes = 0;
  /** No segment has had more offsets. */
  #maxSpan = 0;

  constructor({ topic, topicId, partition }: TopicIdPartition) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
  }

  /** The readable segments, ascending by end offset. They may overlap. */
  get finished(): readonly RemoteSegment[] {
    return this.#finished;
  }

  /**
   * The segments that finished inside a longer one, because two leaders raced. Kafka finds only the segment
   * that starts last, so it cannot read the rest of the longer one until that is uploaded again.
   */
  get shadowing(): readonly RemoteSegment[] {
    return this.#shadowing;
  }

  get finishedBytes(): number {
    return this.#finishedBytes;
  }

  get pending(): ReadonlyMap<Uuid, PendingSegment> {
    return this.#pending;
  }

  get isEmpty(): boolean {
    return this.#finished.length === 0 && this.#pending.size === 0;
  }

  /** Returns the index of the first finished segment that has an offset at or above `offset`. */
  indexAbove(offset: number): number {
    let low = 0;
    let high = this.#finished.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#finished[middle] as RemoteSegment).endOffset > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** The finished segments that contain `offset`, ascending by end offset. */
  *containing(offset: number): IterableIterator<RemoteSegment> {
    for (let i = this.indexAbove(offset); i < this.#finished.length; i++) {
      const segment = this.#finished[i] as RemoteSegment;
      if (segment.endOffset - this.#maxSpan > offset) return;
      if (segment.startOffset <= offset) yield segment;
    }
  }

  isFinished({ id, endOffset }: RemoteSegment): boolean {
    for (let i = this.indexAbove(endOffset - 1); this.#finished[i]?.endOffset === endOffset; i++)
      if (this.#finished[i]?.id === id) return true;
    return false;
  }

  onCopyStarted(segment: RemoteSegment): void {
    if (this.#pending.has(segment.id) || this.isFinished(segment)) return;
    this.#pending.set(segment.id, { segment, state: SegmentState.COPY_STARTED, wasFinished: false });
  }

  onCopyFinished(id: Uuid, customMetadata: string | null): void {
    const pending = this.#pending.get(id);
    if (pending?.state !== SegmentState.COPY_STARTED) return;
    const { segment } = pending;
    segment.customMetadata = customMetadata;
    this.#pending.delete(id);
    this.#updateShadowing(segment);
    this.#finished.splice(this.indexAbove(segment.endOffset), 0, segment);
    this.#finishedBytes += segment.sizeBytes;
    this.#maxSpan = Math.max(this.#maxSpan, segment.endOffset - segment.startOffset);
  }

  #updateShadowing(segment: RemoteSegment): void {
    const { startOffset, endOffset } = segment;
    const following = [...this.containing(endOffset)];
    const isNested = following.length > 0 && following.every((other) => other.startOffset <= startOffset);
    if (!isNested && this.#shadowing.length === 0) return;
    this.#shadowing = this.#shadowing
      .filter(
        (other) => this.isFinished(other) && (other.endOffset < startOffset || other.endOffset >= endOffset),
      )
      .concat(isNested ? segment : []);
  }

  onDeleteStarted(id: Uuid): void {
    const state = SegmentState.DELETE_STARTED;
    const pending = this.#pending.get(id);
    if (pending !== undefined) return void this.#pending.set(id, { ...pending, state });
    // Retention deletes from the front, so an index by ID would not be worth its memory.
    const index = this.#finished.findIndex((segment) => segment.id === id);
    if (index < 0) return;
    const [segment] = this.#finished.splice(index, 1) as [RemoteSegment];
    this.#finishedBytes -= segment.sizeBytes;
    const isReplaced = this.#finished[index]?.endOffset === segment.endOffset;
    if (!isReplaced) this.deletedEndOffset = Math.max(this.deletedEndOffset, segment.endOffset);
    this.#pending.set(id, { segment, state, wasFinished: true });
  }

  onDeleteFinished(id: Uuid): void {
    if (this.#pending.get(id)?.state === SegmentState.DELETE_STARTED) this.#pending.delete(id);
  }
}
