import { DiskError } from '../../io/disk.ts';
import type { LogCore } from '../log-core.ts';
import { removeGapEvidence } from './gap-marker.ts';
import type { Segment } from './segment.ts';
import type { SegmentDeleter } from './segment-deleter.ts';
import { isResourceExhausted, isOutOfDescriptors } from '../disk-errors.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

/**
 * Deletes the segments below the log start offset once that offset is checkpointed. Otherwise a crash could
 * persist the deletions out of order, leaving what looks like a gap in the log.
 */
export class LogStartDeletion {
  readonly #core: LogCore;
  readonly #deleter: SegmentDeleter;
  /** Writes the log start offset checkpoint. */
  readonly #saveLogStart: (done: (error: DiskError | null) => void) => void;
  /** Whether the last checkpoint write or deletion failed. */
  #needsRetry = false;
  #isFreeingSpace = false;
  /** Number of deletions since the renames were last known to be durable. */
  #unsyncedDeletions = 0;

  constructor(
    core: LogCore,
    deleter: SegmentDeleter,
    saveLogStart: (done: (error: DiskError | null) => void) => void,
  ) {
    this.#core = core;
    this.#deleter = deleter;
    this.#saveLogStart = saveLogStart;
  }

  /** Whether segments below the log start offset may still exist on disk under their original names. */
  get isInProgress(): boolean {
    return this.#unsyncedDeletions > 0;
  }

  /** Schedules the deletion of segments that have been removed from the log. */
  add(segments: readonly Segment[]): void {
    this.#deleter.enqueue(segments);
    if (this.#deleter.isQueueEmpty) return;
    this.#unsyncedDeletions++;
    this.#checkpointThenDelete();
  }

  /** Retries a deletion that failed or whose checkpoint could not be written. */
  retry(): void {
    if (!this.#needsRetry) return;
    this.#needsRetry = false;
    this.#checkpointThenDelete();
  }

  #checkpointThenDelete(): void {
    // Segments that are queued later are not covered by this checkpoint.
    const endOffset = this.#core.segments.first.baseOffset;
    this.#saveLogStart((error) => {
      if (error === null) this.#core.background.beginExclusive(() => this.#startDeletion(endOffset));
      else if (isResourceExhausted(error) && !isOutOfDescriptors(error)) this.#freeSpace();
      else this.#needsRetry = true;
    });
  }

  /**
   * Deletes one segment without waiting for the checkpoint, because the disk is too full to write it, and
   * then retries.
   */
  #freeSpace(): void {
    const { background, resources } = this.#core;
    this.#needsRetry = true;
    if (this.#isFreeingSpace || this.#deleter.isQueueEmpty) return;
    this.#isFreeingSpace = true;
    background.beginExclusive(() => {
      runSteps(resources.environment.clock, this.#unlinkOldest(), (error, isUnlinked) => {
        if (error !== null) this.#onDeletionFailed(error);
        this.#isFreeingSpace = false;
        background.end();
        if (isUnlinked === true) this.retry();
      });
    });
  }

  /**
   * Unlinks the oldest queued segment. Earlier deletions are made durable first, so that a power loss cannot
   * leave a gap between segments.
   * @returns false if the directory flush failed or the log is offline
   */
  *#unlinkOldest(): Steps<boolean> {
    if (this.#core.offline) return false;
    // Both kinds of evidence may still cover the segment. The retry writes the gap evidence again.
    this.#core.resetHeaderEvidence();
    const error = yield* removeGapEvidence(this.#core, this.#core.segments.all());
    if (error !== null || this.#core.offline) return false;
    yield* this.#deleter.unlinkOldest();
    return true;
  }

  /**
   * Renames the segments to `.deleted`. The checkpoint must keep the log start offset until the renames are
   * durable. Producer snapshots are deleted last, because a surviving segment needs the snapshot at its base
   * offset.
   */
  #startDeletion(endOffset: number): void {
    const { background, resources } = this.#core;
    runSteps(resources.environment.clock, this.#deleteSegments(endOffset), (error) => {
      if (error !== null) this.#onDeletionFailed(error);
      background.end();
    });
  }

  #onDeletionFailed(error: unknown): void {
    if (!(error instanceof DiskError)) return void this.#core.tasks.contain('segment-deletion', error);
    this.#needsRetry = true;
    this.#core.logger.warn('Failed to delete segment file', { event: 'log.segment_delete_failed', error });
  }

  *#deleteSegments(endOffset: number): Steps<void> {
    const { location, resources, segments, snapshots, logger } = this.#core;
    this.#core.gaps.truncateFromStart(Math.min(endOffset, segments.first.baseOffset));
    const deletionCount = this.#unsyncedDeletions;
    yield* this.#deleter.renameQueued({ isDue: ({ baseOffset }) => baseOffset < endOffset });
    if (this.#core.offline) return;
    try {
      yield* snapshots.removeBelow(Math.min(endOffset, segments.first.baseOffset));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn('Failed to delete old producer state snapshot', {
        event: 'log.producer_snapshot_delete_failed',
        error,
      });
    }
    const { disk } = resources.environment;
    const error = yield* awaitDisk((done) => disk.flushDirectory(location.path, done));
    // Deletions added in the meantime may not be covered by this flush.
    if (error !== null || this.#unsyncedDeletions !== deletionCount || !this.#deleter.isQueueEmpty) return;
    this.#unsyncedDeletions = 0;
    // The checkpoint may now omit the log start offset.
    this.#core.offsets.markChanged();
  }
}
