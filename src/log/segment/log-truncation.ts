import { type DiskCallback, DiskError, type DiskFile } from '../../io/disk.ts';
import { awaitDisk, completeDisk } from '../../io/disk-steps.ts';
import type { AppendPipeline } from '../append/append-pipeline.ts';
import { isOutOfDescriptors } from '../disk-errors.ts';
import { flushPartitionDirectory, retryWhileExhausted } from '../flush/required-steps.ts';
import type { LogCore } from '../log-core.ts';
import type { PendingTruncation } from '../log-offsets.ts';
import { newScanner } from '../log-resources.ts';
import { replayProducers } from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { undecidedInLastSegment } from '../recovery/undecided-transactions.ts';
import type { UnrecoverableRanges } from '../repair/corruption-report.ts';
import type { LogPrefix } from '../tier/log-prefix.ts';
import { markMovedBeforeCut, truncateWithDigest } from './active-digest.ts';
import { removeGapEvidence } from './gap-marker.ts';
import { protectQueuedPages } from './queued-pages.ts';
import { createSegment, type Segment } from './segment.ts';
import type { SegmentDeleter } from './segment-deleter.ts';
import { inspectCut } from './truncation-cut.ts';
import { finishSteps, runSteps, type Steps } from '../../base/steps.ts';

/** The components of the log that a truncation needs. */
export interface TruncationHost {
  /** Paused during a truncation, so that concurrent appends are applied after it. */
  readonly pipeline: () => AppendPipeline;
  readonly deleter: SegmentDeleter;
  /** See `PartitionLog.whenIdle`. */
  readonly whenIdle: (done: () => void) => void;
  /** Lowers any checkpointed offsets that are ahead of the log. */
  readonly resetCheckpoints: (done: DiskCallback) => void;
  readonly takeOffline: (cause: Error) => void;
}

interface TruncationHooks {
  /** See `PartitionLog.truncateTo`. */
  readonly isCanceled?: (() => boolean) | undefined;
  /** Runs once the checkpoints are lowered. If it fails, the log is not truncated. */
  readonly beforeCut?: (done: DiskCallback) => void;
}

/** Old entries beyond this many are released before a rebuild, because two copies may not fit the heap. */
const MAX_RETAINED_PRODUCERS = 1000;

/**
 * Truncates a log, partially or fully. It waits until the log is idle, lowers the checkpointed offsets, and
 * then truncates the files. If the producer state depended on the removed batches, it is rebuilt from the
 * snapshots and the remaining batches.
 */
export class LogTruncation {
  readonly #core: LogCore;
  readonly #host: TruncationHost;
  #isRebuilding = false;
  #runningCount = 0;

  constructor(core: LogCore, host: TruncationHost) {
    this.#core = core;
    this.#host = host;
  }

  /** Whether the producer state is being rebuilt, and may still reflect truncated batches. */
  get isRebuilding(): boolean {
    return this.#isRebuilding;
  }

  get isInProgress(): boolean {
    return this.#runningCount > 0;
  }

  /** See `PartitionLog.truncateTo`. */
  truncateTo(offset: number, done: DiskCallback, hooks: TruncationHooks = {}): void {
    const { offsets, segments, producers, epochs } = this.#core;
    this.#host.whenIdle(() => {
      if (offset >= offsets.end) {
        // No records are removed, but drop any epoch that has no records yet, because the leader may not know
        // it.
        epochs.truncateFromEnd(offset);
        return done(null);
      }
      // Restarting at a remote offset would raise the log start offset, and with it delete remote records.
      if (offset < segments.first.baseOffset)
        return this.truncateFullyAndStartAt(Math.min(offset, offsets.start), done);
      const next: DiskCallback = (error) => (error === null ? this.#dropUncommittedGap(done) : done(error));
      return this.#truncate({ offset, isFull: false, ...hooks }, next, (prefix) => {
        this.#core.logger.info('Truncating log', {
          event: 'log.truncating',
          offset,
          logEndOffset: offsets.end,
          highWatermark: offsets.highWatermark,
        });
        this.#core.minTruncationOffset = Math.min(this.#core.minTruncationOffset ?? offset, offset);
        truncateRanges(this.#core.unrecoverableRanges, offset);
        this.#isRebuilding = this.#truncateFiles(offset, prefix);
        offsets.truncateTo(offset);
        producers.transactions.setHighWatermark(offsets.highWatermark);
        epochs.truncateFromEnd(offset);
      });
    });
  }

  /**
   * Like `truncateTo`, but first runs `swap`, which replaces the segment that contains `offset` with one that
   * lacks its tail. If the swap succeeds, the truncation completes or the log goes offline.
   * @throws DiskError, or what `swap` throws
   */
  *swapAndTruncateTo(offset: number, swap: Steps<void>): Steps<void> {
    const { resources, location } = this.#core;
    let swapError = null as Error | null;
    const beforeCut = (done: DiskCallback): void =>
      runSteps(resources.environment.clock, swap, (thrown) => {
        swapError = thrown as Error | null;
        done(thrown === null ? null : new DiskError('ECANCELED', location.path, 'truncate'));
      });
    const error = yield* awaitDisk((done) => this.truncateTo(offset, done, { beforeCut }));
    if (error !== null) throw swapError ?? error;
  }

  /** No follower could reach the end of a log that ends in a gap, which only a mirror has yet to commit. */
  #dropUncommittedGap(done: DiskCallback): void {
    const { config, offsets, gaps } = this.#core;
    if (config.mirror === null) return done(null);
    const offset = Math.max(gaps.tailGapStart(offsets.end), offsets.highWatermark, offsets.localStart);
    return offset < offsets.end ? this.truncateTo(offset, done) : done(null);
  }

  /**
   * See `PartitionLog.truncateFullyAndStartAt`.
   * @param prefix ends at `offset`, and has only its own epochs. Its producer snapshot must be the only one.
   */
  truncateFullyAndStartAt(offset: number, done: DiskCallback, prefix?: LogPrefix): void {
    const { offsets, segments, producers, epochs } = this.#core;
    this.#host.whenIdle(() => {
      const truncation = { offset: Math.min(offset, offsets.start), isFull: true };
      this.#truncate(truncation, done, () => {
        this.#core.minTruncationOffset = 0;
        this.#deleteAllSegments(offset);
        this.#core.snapshots.removeAbove(prefix?.endOffset ?? -1);
        this.#core.attachSegment(segments.active);
        offsets.restartAt(offset);
        // Until the directory is flushed, a power loss may bring back the old segments.
        offsets.setPendingTruncation(truncation);
        producers.transactions.setHighWatermark(offset);
        epochs.replace(prefix?.epochs ?? []);
        if (prefix === undefined) return;
        offsets.start = prefix.startOffset;
        this.#isRebuilding = true;
      });
    });
  }

  #truncate(
    truncation: PendingTruncation & TruncationHooks,
    done: DiskCallback,
    action: (prefix: DiskFile | null) => void,
  ): void {
    const core = this.#core;
    const host = this.#host;
    core.offsets.setPendingTruncation(truncation);
    host.pipeline().pause();
    this.#runningCount++;
    const finish = (failure: DiskError | null): void => {
      this.#runningCount--;
      // An offline log may be partly truncated, so its checkpoints must stay low.
      if (!core.offline) core.offsets.setPendingTruncation(null);
      if (failure !== null && failure.code !== 'ECANCELED' && !core.offline) core.reportFailure(failure);
      host.pipeline().resume();
      done(failure);
    };
    const apply = (prefix: DiskFile | null): void => {
      if (core.offline) return finish(new DiskError('EIO', core.location.path, 'truncate'));
      const failure = this.#applyToFiles(() => action(prefix));
      const flush: DiskCallback = (cause) =>
        cause === null ? this.#flush(truncation, finish) : finish(cause);
      return this.#isRebuilding ? this.#rebuildProducers(flush) : flush(failure);
    };
    const { offset, isFull, isCanceled = () => false } = truncation;
    const onCanceled = (): void => finish(new DiskError('ECANCELED', core.location.path, 'truncate'));
    this.#prepare(truncation, (error) => {
      if (error !== null) return finish(error);
      return core.background.whenIdle(() =>
        isFull ? apply(null) : protectQueuedPages(core, { offset, truncate: apply, isCanceled, onCanceled }),
      );
    });
  }

  /** A full truncation also deletes the queued segments, which the gap evidence must then no longer list. */
  #prepare({ isFull, offset, beforeCut }: PendingTruncation & TruncationHooks, done: DiskCallback): void {
    const saveEvidence: DiskCallback = (error) => {
      if (error === null && isFull && !this.#host.deleter.isQueueEmpty) this.#core.saveGaps(done);
      else if (error === null && !isFull && this.#markMovedBatch(offset))
        this.#core.saveGaps(() => done(null));
      else done(error);
    };
    this.#host.resetCheckpoints((error) =>
      error === null && beforeCut !== undefined ? beforeCut(saveEvidence) : saveEvidence(error),
    );
  }

  #markMovedBatch(offset: number): boolean {
    try {
      return !this.#core.offline && markMovedBeforeCut(this.#core, offset);
    } catch (error) {
      // The truncation repeats the read and handles its failure.
      if (!(error instanceof DiskError)) throw error;
      return false;
    }
  }

  /** Otherwise a power loss may mix truncated batches with newer ones, which hides the divergence. */
  #flush({ isFull }: PendingTruncation, done: DiskCallback): void {
    const core = this.#core;
    if (core.offline) return done(new DiskError('EIO', core.location.path, 'truncate'));
    function* flush(): Steps<void> {
      if (!isFull) yield* completeDisk((flushed) => core.segments.active.file.flush(flushed));
      yield* retryWhileExhausted(core, () => flushPartitionDirectory(core));
      yield* retryWhileExhausted(core, () => replaceGapEvidence(core));
    }
    core.background.begin();
    runSteps(core.resources.environment.clock, flush(), (error) => {
      if (error !== null && !(error instanceof DiskError)) throw error;
      if (error !== null) this.#host.takeOffline(error);
      core.background.end();
      done(error);
    });
  }

  #applyToFiles(action: () => void): DiskError | null {
    const core = this.#core;
    const { pipeline, takeOffline } = this.#host;
    core.tail.clear();
    core.truncationCount++;
    core.directoryDirty = true;
    try {
      action();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // After a partial truncation, the files and the in-memory state may differ.
      takeOffline(error);
      return error;
    }
    // A compacted segment may have become the active one.
    core.trustGapsBelow(Math.max(core.offsets.flushedEnd, core.offsets.cleaned));
    core.headers.hasUnflushedTruncation = true;
    core.headers.unconfirmedOffset = null;
    core.resetHeaderEvidence();
    core.resources.quarantine.release(core);
    pipeline().reset();
    core.listener?.onReadableRangeChanged?.();
    return null;
  }

  /**
   * Removes every batch that ends above `offset`, which must be within the log. Segments are deleted newest
   * first, so that a crash cannot leave a gap.
   * @returns whether the producer state must be rebuilt
   * @throws DiskError, leaving the log partially truncated
   */
  #truncateFiles(offset: number, prefix: DiskFile | null): boolean {
    const { segments, producers, snapshots, scanner, gaps } = this.#core;
    const index = segments.floor(offset);
    const active = segments.at(index) as Segment;
    const cut = inspectCut(this.#core, active, offset);
    const { position, endOffset, corruptOffset } = cut;
    const isIntact = truncateWithDigest(this.#core, active, cut, () => {
      if (active !== segments.active) for (const segment of segments.removeFrom(index + 1)) segment.discard();
      active.indexes.loadLastEntries();
      active.truncate(position, endOffset, scanner, prefix);
    });
    if (!isIntact && position > 0) this.#reportMissingRecords(active, endOffset - 1);
    gaps.truncateFromEnd(endOffset);
    // A moved batch may belong in the gap below `offset`.
    active.lostOffset = corruptOffset ?? (endOffset < offset && !isIntact ? endOffset : null);
    snapshots.removeAbove(offset);
    if (active.lostOffset === null) {
      if (endOffset < offset) this.#recordGap(endOffset, offset);
      return producers.needsRebuildAfterTruncation(offset);
    }
    this.#reportMissingRecords(active, active.lostOffset);
    // Any transaction may have lost its marker. The rebuild finds those that are open at the loss.
    gaps.addUndecided(0, active.lostOffset);
    return true;
  }

  /** Deferred, because the listener may read the log. */
  #reportMissingRecords(segment: Segment, offset: number): void {
    this.#core.resources.environment.clock.defer(() => {
      if (!this.#core.offline) this.#core.onRecordsMissing(segment, offset);
    });
  }

  /** Truncating inside a batch or a legal gap leaves the log end offset past the last batch. */
  #recordGap(start: number, end: number): void {
    const core = this.#core;
    core.gaps.allowTailGap(start, end);
    if (!core.expectsGaps) core.irregularities.add('offset-gap');
    // Tells the next append where its gap starts.
    core.gaps.setActiveDigest(core.segments.active, start);
    // Evidence that lacks this gap would report it as a loss, so it must be rewritten or removed.
    core.gaps.hasStaleDigests = true;
    core.saveGaps(() => {});
  }

  /**
   * Deletes all segments and creates an empty one at `offset`.
   * @throws DiskError, leaving the log partially truncated
   */
  #deleteAllSegments(offset: number): void {
    const { resources, location, segments, producers } = this.#core;
    const { disk, clock } = resources.environment;
    // The new segments may reuse the names of those queued for deletion.
    finishSteps(this.#host.deleter.renameQueued());
    for (const segment of segments.all().toReversed()) segment.discard();
    segments.replaceAll(createSegment(disk, location.path, offset, clock.wallMs()));
    this.#core.gaps.clearActiveDigest();
    this.#core.gaps.truncateFromEnd(0);
    this.#core.gaps.isDirty = true;
    this.#core.unrecoverableRanges?.clear();
    producers.clear();
  }

  /** Appends, rolls and other users of the producer state wait until the rebuild completes. */
  #rebuildProducers(done: DiskCallback): void {
    const { background, resources } = this.#core;
    background.begin();
    runSteps(resources.environment.clock, this.#replayProducers(), (thrown) => {
      this.#isRebuilding = false;
      // Aborts a cleaning pass that started meanwhile and saw incomplete producer state.
      this.#core.truncationCount++;
      const { location, tasks } = this.#core;
      const error =
        thrown === null || thrown instanceof DiskError
          ? thrown
          : new DiskError('EIO', location.path, 'read', { cause: tasks.contain('producer-replay', thrown) });
      if (error !== null) this.#host.takeOffline(error);
      background.end();
      done(error);
    });
  }

  /**
   * Keeps the old transactions during the replay, so that the last stable offset cannot advance too far.
   * @throws DiskError
   */
  *#replayProducers(): Steps<void> {
    const { resources, segments, snapshots, offsets, producers } = this.#core;
    yield* producers.removeIf(
      (entry) => producers.size > MAX_RETAINED_PRODUCERS && !entry.hasOpenTransaction,
    );
    const rebuilt = new ProducerStateManager<never>(resources.producerExpiration);
    const source = {
      producers: rebuilt,
      snapshots,
      scanner: newScanner(),
      compute: this.#core.compute,
      nowMs: resources.environment.clock.wallMs(),
      highWatermark: offsets.highWatermark,
    };
    // Copy the list: segments below the log start may be removed meanwhile, although their files outlive the
    // replay.
    const corruptOffset = yield* replayProducers(source, [...segments.all()], offsets.end);
    const lostOffset = corruptOffset ?? segments.active.lostOffset;
    if (lostOffset !== null) yield* this.#findUndecided(lostOffset);
    producers.replaceWith(rebuilt);
    if (corruptOffset === null) return;
    const offset = Math.max(corruptOffset, offsets.localStart);
    this.#reportMissingRecords(segments.at(segments.floor(offset)) as Segment, offset);
  }

  /**
   * A replay that missed a marker merges two transactions of a producer, and so misjudges the first.
   * @throws DiskError
   */
  *#findUndecided(lostOffset: number): Steps<void> {
    const { resources, snapshots, gaps, offsets, localStartOffset } = this.#core;
    const source = { resources, snapshots, gaps, localStartOffset, scanner: newScanner() };
    const segments = [...this.#core.segments.all()];
    for (const [i, { baseOffset }] of segments.entries()) {
      const endOffset = segments[i + 1]?.baseOffset ?? offsets.end;
      if (endOffset <= lostOffset) continue;
      const { undecided, skipped } = yield* undecidedInLastSegment(
        source,
        segments.slice(0, i + 1),
        endOffset,
      );
      gaps.dropUndecided((offset) => offset >= baseOffset && offset < endOffset);
      for (const range of [...undecided, ...skipped]) gaps.addUndecided(...range);
      // Salvaging or a repair may reveal the skipped batches, but their aborts will have no index entry.
      if (skipped.length > 0) gaps.keepUndecided();
    }
  }
}

function truncateRanges(ranges: UnrecoverableRanges | null, offset: number): void {
  if (ranges === null) return;
  for (const [start, end] of ranges) {
    if (start >= offset) ranges.delete(start);
    else if (end > offset) ranges.set(start, offset);
  }
}

/** The next flush retries a failed write, but stale digests must be gone before the next append. */
function* replaceGapEvidence(core: LogCore): Steps<void> {
  const { gaps, segments } = core;
  const saveError = yield* awaitDisk((saved) => core.saveGaps(saved));
  if (saveError !== null && gaps.hasStaleDigests && !core.offline) {
    gaps.isDirty = true;
    // A full disk may last, but descriptors are worth waiting for.
    if (isOutOfDescriptors(saveError)) throw saveError;
    const error = yield* removeGapEvidence(core, segments.all());
    if (error !== null) throw error;
  }
  gaps.hasStaleDigests = false;
}
