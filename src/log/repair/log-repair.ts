import { ErrorCode } from '../../base/errors.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { CleaningAbortedError } from '../cleaner/cleaning-error.ts';
import { swapSegments } from '../cleaner/segment-swap.ts';
import { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { LogCore } from '../log-core.ts';
import { confirmedBatches } from '../append/confirmed-batches.ts';
import { segmentEndOffset } from '../read/checked-lookup.ts';
import type { LogTruncation } from '../segment/log-truncation.ts';
import type { Segment } from '../segment/segment.ts';
import type { UnrecoverableRanges } from './corruption-report.ts';
import { rebuildProducerState } from './producer-rebuild.ts';
import { resolveUndecidedTransactions, restoreAbortedTransactions } from './restored-transactions.ts';
import {
  addBatch,
  addLeaderBatch,
  findLocalBatch,
  newRewrite,
  restoreEpoch,
  type Rewrite,
  SegmentOverflowError,
  unconfirmedDigest,
} from './rewrite.ts';
import { ValidBatchReader } from './valid-batch-reader.ts';
import {
  findNextValidBatch,
  hasValidCrc,
  mayFollowGap,
  mayFollowMovedBatch,
  MIN_ENTRY_BYTES,
  offsetsOf,
  type ResumePoint,
  validBaseOffsetAt,
} from './valid-batches.ts';

/** How often to check whether the cleaner has finished with the log. */
const CLEANER_POLL_INTERVAL_MS = 5;

export interface RepairContext {
  /** Rolls a new segment once no append is pending, so that the former active segment can be rewritten. */
  readonly seal: () => Steps<void>;
  readonly truncation: () => LogTruncation;
  /** Lowers the checkpoints that are ahead of the log's offsets. */
  readonly resetCheckpoints: (done: DiskCallback) => void;
  readonly checkpointEpochs: () => Steps<void>;
  readonly flush: (done: DiskCallback) => void;
  /** See `LogCorruption.markedOffset`. */
  readonly markedOffset: () => number | null;
}

/**
 * Receives `NONE` if the step succeeded, and also if it was aborted because the repair was stopped or the log
 * changed.
 */
export type RepairCallback = (errorCode: ErrorCode, errorMessage: string | null) => void;

/**
 * Replaces the corrupt batches of a log with the leader's copies. As in compaction, a corrupt segment is
 * rewritten to temporary files and swapped in when complete, so an interrupted repair never loses data.
 *
 * ```
 * scan ──corrupt──▶ copy valid batches ──corrupt──▶ fetch from leader ──▶ copy … ──▶ swap ──▶ scan …
 *   │                                   └──corrupt and diverged──▶ swap and truncate ──▶ scan …
 *   └── no corruption up to the log end ──▶ rebuild producer state ──▶ complete
 * ```
 *
 * Calls must not overlap, and the log must receive no appends during the repair.
 */
export class LogRepair {
  /**
   * Everything below this offset has been checked and, where possible, repaired, so a later repair may start
   * here.
   */
  verifiedOffset: number;
  /** The offset to fetch from the leader, or -1 if no batches are needed. */
  fetchOffset = -1;
  /**
   * Where the log diverges from the leader's, or null if that is not known. The leader's later batches are
   * never taken, since the leader epochs and the transaction index would still describe the local ones.
   */
  divergingOffset: number | null = null;
  replacedBatches = 0;
  /** The leader's epochs from `fetchOffset` on. The caller adds them before it applies the batches. */
  readonly leaderEpochs = new LeaderEpochCache();
  readonly #core: LogCore;
  readonly #context: RepairContext;
  readonly unrecoverableRanges: UnrecoverableRanges;
  readonly #reader: ValidBatchReader;
  /** Where the first attempt began, before any leader change or restart. */
  #startOffset: number;
  #truncationCount: number;
  #rewrite: Rewrite | null = null;
  #isStopped = false;
  #isComplete = false;

  constructor(
    core: LogCore,
    context: RepairContext,
    verifiedOffset: number,
    unrecoverableRanges: UnrecoverableRanges,
  ) {
    this.#core = core;
    this.#context = context;
    this.unrecoverableRanges = unrecoverableRanges;
    core.unrecoverableRanges = unrecoverableRanges;
    this.#truncationCount = core.truncationCount;
    this.verifiedOffset = verifiedOffset;
    this.#startOffset = Math.min(verifiedOffset, context.markedOffset() ?? verifiedOffset);
    this.#reader = new ValidBatchReader(core, () => this.#checkNotAborted());
  }

  /** Whether the repair has reached the end of the log. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Runs until the repair needs batches from the leader (see `fetchOffset`), is complete, or is aborted. */
  advance(done: RepairCallback): void {
    this.#run(this.#advance(), done);
  }

  /**
   * Applies the leader's batches from `fetchOffset` on and continues like `advance`. Fails with
   * `CORRUPT_MESSAGE` if the first batch needed is corrupt too.
   * @param records owned by the repair until `done` is called
   */
  applyLeaderBatches(records: Buffer, done: RepairCallback): void {
    this.#run(this.#applyLeaderBatches(confirmedBatches(records, this.#core.expectsGaps)), done);
  }

  /** Leaves the corrupt batch in place because no replica has a valid copy, and continues like `advance`. */
  skipCorruptBatch(done: RepairCallback): void {
    this.#run(this.#skipCorruptBatch(), done);
  }

  /**
   * Truncates the log to `offset`, which must not be above `fetchOffset`, keeping the segment as rewritten so
   * far. Cutting the corrupt segment could fail, and would discard the batches that the leader has supplied.
   * The log is not truncated yet if the rewrite has to start over or is complete.
   */
  truncateTo(offset: number, done: RepairCallback): void {
    this.#run(this.#truncateTo(offset), done);
  }

  *#truncateTo(maxOffset: number): Steps<void> {
    this.#checkNotAborted();
    const rewrite = this.#rewrite;
    // The leader may have compacted the batches just below `maxOffset`. Replication then copies that gap.
    const offset = Math.min(
      maxOffset,
      Math.max(rewrite?.nextOffset ?? Infinity, this.#core.offsets.localStart),
    );
    const truncation = this.#context.truncation();
    const verifiedOffset = Math.min(this.verifiedOffset, offset);
    if (rewrite === null || offset < rewrite.source.baseOffset) {
      this.rewind(verifiedOffset);
      const isCanceled = (): boolean => this.#isStopped;
      return yield* completeDisk((done) => truncation.truncateTo(offset, done, { isCanceled }));
    }
    if (offset >= rewrite.endOffset) return yield* this.#finishRewrite(rewrite);
    const digest = yield* unconfirmedDigest(this.#core, rewrite, () => this.#checkNotAborted());
    if (digest !== null && this.#replaceAll(rewrite)) return;
    // The leader cannot supply the batches, so they stay unreadable until a later repair.
    if (digest !== null) rewrite.output.segment.gapDigest = digest;
    if (!(yield* this.#finishOutput(rewrite))) return;
    yield* truncation.swapAndTruncateTo(offset, this.#swapIn(rewrite, { endsLog: true }));
    this.rewind(verifiedOffset);
  }

  /**
   * Aborts the running step at its next check and deletes its partial output. Segments already repaired are
   * kept.
   */
  stop(): void {
    this.#isStopped = true;
  }

  /** Makes the next step check the log again from `offset` on. No step may be running. */
  rewind(offset: number): void {
    this.discard();
    this.verifiedOffset = offset;
    this.#startOffset = Math.min(this.#startOffset, offset);
    this.#isComplete = false;
  }

  /** Deletes the partial output. No step may be running. */
  discard(): void {
    this.#core.isRepairing = false;
    this.#endRewrite();
  }

  #endRewrite(): void {
    const rewrite = this.#rewrite;
    this.#rewrite = null;
    this.fetchOffset = -1;
    if (rewrite === null) return;
    // Even an aborted rewrite may have confirmed the gap at which a task failed.
    if (!this.#core.offline) this.#core.resources.quarantine.release(this.#core);
    try {
      rewrite.output.discard();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#core.logger.debug('Failed to delete temporary repair files; will retry at the next startup', {
        event: 'replica.repair_cleanup_failed',
        error,
      });
    }
  }

  #run(steps: Steps<void>, done: RepairCallback): void {
    this.#core.isRepairing = true;
    runSteps(this.#core.resources.environment.clock, steps, (error) => {
      if (error === null) return done(ErrorCode.NONE, null);
      // Keep the partial rewrite, so that the caller can retry or skip the batch.
      if (error instanceof CorruptLeaderBatchError) return done(ErrorCode.CORRUPT_MESSAGE, error.message);
      this.discard();
      // If the log was truncated or closed, or the repair was stopped, the next step starts from the current
      // state.
      this.#truncationCount = this.#core.truncationCount;
      if (error instanceof CleaningAbortedError) return done(ErrorCode.NONE, null);
      if (error instanceof DiskError || error instanceof SegmentOverflowError)
        return done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
      return done(ErrorCode.KAFKA_STORAGE_ERROR, this.#core.tasks.contain('repair', error).message);
    });
  }

  *#advance(): Steps<void> {
    const { clock } = this.#core.resources.environment;
    while (this.#core.isBeingCleaned || !this.#core.producers.hasNoPendingBatches)
      yield (resume) => void clock.schedule(clock.monotonicMs() + CLEANER_POLL_INTERVAL_MS, resume);
    this.#checkNotAborted();
    while (this.fetchOffset < 0 && !this.#isComplete) {
      if (this.#rewrite === null) {
        const corruptSegment = yield* this.#findCorruptSegment();
        if (corruptSegment !== null) yield* this.#startRewrite(corruptSegment);
        else yield* this.#complete();
      } else if (yield* this.#copyValidBatches(this.#rewrite)) {
        yield* this.#finishRewrite(this.#rewrite);
      }
    }
  }

  *#complete(): Steps<void> {
    const { gaps, offsets } = this.#core;
    // An earlier repair may have left transactions undecided because of a batch that this one has replaced.
    const offset = Math.min(this.#startOffset, gaps.firstUndecidedOffset(offsets.localStart));
    const rebuiltOffset = yield* rebuildProducerState(this.#core, offset, () => this.#checkNotAborted());
    yield* resolveUndecidedTransactions(this.#core, Math.max(rebuiltOffset, offsets.localStart));
    // The replay may have failed at a corrupt batch that precedes the scanned segments.
    if (this.#startOffset > offsets.localStart && gaps.firstUndecidedOffset(offsets.localStart) < Infinity)
      this.verifiedOffset = this.#startOffset = offsets.localStart;
    else this.#isComplete = true;
  }

  /**
   * Returns the first segment from `verifiedOffset` on that has a corrupt batch or has lost its tail, or null
   * if there is none.
   */
  *#findCorruptSegment(): Steps<Segment | null> {
    const { segments, offsets } = this.#core;
    for (let isLast = false; !isLast;) {
      // Retention may have deleted earlier segments, which changes the indexes.
      const i = Math.max(segments.floor(Math.max(this.verifiedOffset, offsets.localStart)), 0);
      const segment = segments.at(i) as Segment;
      const endOffset = segmentEndOffset(this.#core, segment);
      if (!(yield* this.#reader.isIntact(segment, endOffset))) return segment;
      this.verifiedOffset = endOffset;
      isLast = segment === segments.active;
    }
    return null;
  }

  *#startRewrite(corruptSegment: Segment): Steps<void> {
    if (corruptSegment === this.#core.segments.active) yield* this.#context.seal();
    this.#checkNotAborted();
    this.#rewrite = newRewrite(this.#core, corruptSegment, false);
  }

  #hasMisplacedBatch({ output, endOffset, replacesAll }: Rewrite): boolean {
    const digest = output.digest(endOffset);
    return !replacesAll && digest !== null && this.#core.gaps.contradicts(digest);
  }

  /** Restarts a rewrite without any local batches. Returns false if that has been tried already. */
  #replaceAll({ source, replacesAll }: Rewrite): boolean {
    if (replacesAll || this.unrecoverableRanges.has(source.baseOffset)) return false;
    this.#checkNotAborted();
    this.#endRewrite();
    this.#rewrite = newRewrite(this.#core, source, true);
    this.fetchOffset = Math.max(source.baseOffset, this.#core.offsets.localStart);
    return true;
  }

  /** Copies valid batches up to the next corrupt range. Returns true at the end of the segment. */
  *#copyValidBatches(rewrite: Rewrite): Steps<boolean> {
    const { source, endOffset } = rewrite;
    let endsWithLegacyEntry = false;
    const copyBatch = (view: BatchView): void => {
      endsWithLegacyEntry = view.magic !== CURRENT_MAGIC;
      addBatch(rewrite, view);
      rewrite.position += view.sizeBytes;
    };
    const write = (): Steps<void> => this.#write(rewrite);
    const bounds = { nextOffset: rewrite.nextOffset, endOffset };
    const isEnd = yield* this.#reader.read(source, rewrite.position, bounds, copyBatch, write);
    yield* write();
    if (isEnd) return true;
    const { position, nextOffset } = rewrite;
    // The corrupt offset may be that of a copied batch, which a fetch from here would then duplicate.
    const isMisplaced =
      this.#hasMisplacedBatch(rewrite) ||
      mayFollowMovedBatch(this.#core, source, position, { nextOffset, endOffset });
    // A legacy entry is accepted after any gap.
    if ((isMisplaced || endsWithLegacyEntry) && this.#replaceAll(rewrite)) return false;
    const resume =
      position < source.sizeBytes
        ? findNextValidBatch(this.#core, source, position, { nextOffset, endOffset })
        : { position, offset: endOffset };
    // The batch after an earlier corrupt range may have moved onto the offsets of this one.
    const isOverlapped =
      rewrite.replacedBytes > 0 &&
      resume.offset <= nextOffset &&
      validBaseOffsetAt(this.#core, source, position, resume) !== null;
    if (isOverlapped && this.#replaceAll(rewrite)) return false;
    const isBelowStart = resume.offset <= this.#core.offsets.localStart;
    // Kept in place, a corrupt header would fail the lookups that scan past it.
    if (isBelowStart && this.#replaceAll(rewrite)) return false;
    rewrite.resumePoint = resume;
    rewrite.corruptOffset = nextOffset;
    rewrite.replacedBytes = 0;
    if (isMisplaced) this.unrecoverableRanges.set(nextOffset, resume.offset);
    // Records below the log start offset need no repair, and the leader may no longer have them.
    if (isBelowStart || this.unrecoverableRanges.has(nextOffset)) yield* this.#copyCorruptBytes(rewrite);
    else this.fetchOffset = Math.max(nextOffset, this.#core.offsets.localStart);
    return false;
  }

  *#skipCorruptBatch(): Steps<void> {
    const rewrite = this.#rewrite;
    if (rewrite?.replacesAll === true) {
      // Fall back to the local batches, and keep reporting the segment as corrupt.
      const { baseOffset } = rewrite.source;
      this.unrecoverableRanges.set(baseOffset, Math.max(baseOffset, this.#core.offsets.localStart) + 1);
      this.#endRewrite();
    } else if (rewrite !== null && rewrite.resumePoint !== null) {
      this.#checkNotAborted();
      const { source, nextOffset, corruptOffset, resumePoint, replacedBytes } = rewrite;
      // A corrupt length hides the batches up to the next index entry, but the leader's copies locate them.
      const hidden = { position: rewrite.position + replacedBytes, offset: nextOffset };
      if (
        replacedBytes > 0 &&
        validBaseOffsetAt(this.#core, source, hidden.position, resumePoint) === nextOffset
      ) {
        rewrite.resumePoint = hidden;
        this.#resumeCopying(rewrite, nextOffset);
        return yield* this.#advance();
      }
      const localBatch = findLocalBatch(rewrite);
      // Without a readable header, it is unknown which corrupt bytes the leader's batches have already
      // replaced. In that case, mark the whole range as unrecoverable and restart the rewrite.
      const isPartlyReplaced = localBatch === null && nextOffset > corruptOffset;
      this.unrecoverableRanges.set(
        isPartlyReplaced ? corruptOffset : nextOffset,
        localBatch?.offset ?? resumePoint.offset,
      );
      if (isPartlyReplaced) this.#endRewrite();
      else yield* this.#copyCorruptBytes(rewrite);
    }
    return yield* this.#advance();
  }

  /**
   * Copies corrupt bytes unchanged: one batch if its header is readable, and otherwise the whole corrupt
   * range.
   */
  *#copyCorruptBytes(rewrite: Rewrite): Steps<void> {
    const { source, output } = rewrite;
    const localBatch = findLocalBatch(rewrite);
    const start = localBatch?.start ?? rewrite.position;
    const end = localBatch ?? (rewrite.resumePoint as ResumePoint);
    const bytes = Buffer.allocUnsafe(end.position - start);
    source.file.read(start, bytes, 0, bytes.length);
    output.addCorruptBytes(bytes, end.offset - 1);
    yield* this.#write(rewrite);
    rewrite.resumePoint = end;
    this.#resumeCopying(rewrite, end.offset);
  }

  #resumeCopying(rewrite: Rewrite, nextOffset: number): void {
    rewrite.position = (rewrite.resumePoint as ResumePoint).position;
    rewrite.nextOffset = nextOffset;
    rewrite.resumePoint = null;
    this.fetchOffset = -1;
  }

  *#applyLeaderBatches(records: Buffer): Steps<void> {
    const rewrite = this.#rewrite;
    if (rewrite === null || rewrite.resumePoint === null) return yield* this.#advance();
    this.#checkNotAborted();
    const resumeOffset = rewrite.resumePoint.offset;
    const { compute } = this.#core.resources.environment;
    const view = new BatchView();
    const startOffset = rewrite.nextOffset;
    let isRangeReplaced = false;
    let isCorrupt = false;
    for (let position = 0; !isRangeReplaced && position + MIN_ENTRY_BYTES <= records.length;) {
      const { sizeBytes } = view.moveTo(records, position);
      const isFullBatch = position + sizeBytes <= records.length;
      // A partial batch is legal only after a complete one.
      if (!isFullBatch && position > 0) break;
      isCorrupt = !isFullBatch || !hasValidCrc(compute, view, sizeBytes);
      if (isCorrupt) break;
      const { baseOffset, endOffset } = offsetsOf(view);
      // Replicas agree on batch boundaries, so a local batch that ends within this one is misplaced.
      const overlaps = baseOffset < rewrite.nextOffset && endOffset > rewrite.nextOffset;
      // A local batch must not outlive a marker that the leader has deleted.
      const skipsDeleted = rewrite.nextOffset < Math.min(baseOffset, this.#core.offsets.localStart);
      if ((overlaps || skipsDeleted) && this.#replaceAll(rewrite)) return;
      // The leader's batch is misplaced, or the logs diverge earlier, which the tail check may find.
      isCorrupt = overlaps || (rewrite.nextOffset > startOffset && baseOffset < rewrite.nextOffset);
      if (isCorrupt) break;
      const crossesEnd = baseOffset < resumeOffset && endOffset > rewrite.endOffset;
      if (crossesEnd && (baseOffset === rewrite.nextOffset || mayFollowGap(this.#core, view)))
        this.#divergeAt(baseOffset);
      const divergingOffset = this.divergingOffset ?? Infinity;
      if (Math.min(endOffset, resumeOffset) > divergingOffset) {
        this.fetchOffset = Math.max(this.fetchOffset, divergingOffset);
        break;
      }
      isCorrupt = crossesEnd;
      if (isCorrupt) break;
      if (baseOffset > rewrite.nextOffset) rewrite.sparseEndOffset = Math.min(baseOffset, resumeOffset);
      // Take only the batches in the corrupt range. The range is complete once the leader's batches reach its
      // end.
      isRangeReplaced = baseOffset >= resumeOffset;
      if (!isRangeReplaced && baseOffset >= rewrite.nextOffset) {
        addLeaderBatch(this.#core, rewrite, view);
        restoreEpoch(this.#core, this.leaderEpochs, view);
        this.replacedBatches++;
        isRangeReplaced = endOffset >= resumeOffset;
      }
      position += sizeBytes;
    }
    // Write before throwing, because the caller regains ownership of `records` when the step ends.
    yield* this.#write(rewrite);
    if (isCorrupt && rewrite.nextOffset === startOffset) throw new CorruptLeaderBatchError(startOffset);
    // The leader has confirmed any gap that is left at the end of the range.
    if (isRangeReplaced && resumeOffset === rewrite.endOffset)
      this.#core.gaps.allowTailGap(rewrite.nextOffset, resumeOffset);
    if (isRangeReplaced) this.#resumeCopying(rewrite, Math.max(rewrite.nextOffset, resumeOffset));
    else this.fetchOffset = Math.max(rewrite.nextOffset, this.fetchOffset);
    return yield* this.#advance();
  }

  /** A leader's batch that extends beyond the segment reveals a divergence that the epochs hide. */
  #divergeAt(offset: number): void {
    const { highWatermark, localStart } = this.#core.offsets;
    if (offset >= Math.max(highWatermark, localStart))
      this.divergingOffset = Math.min(this.divergingOffset ?? Infinity, offset);
  }

  *#finishRewrite(rewrite: Rewrite): Steps<void> {
    if (!(yield* this.#finishOutput(rewrite))) return;
    yield* this.#swapIn(rewrite, { endsLog: false });
    this.verifiedOffset = rewrite.endOffset;
  }

  /** Returns false if the rewrite has started over instead. */
  *#finishOutput(rewrite: Rewrite): Steps<boolean> {
    const { source, output, endOffset } = rewrite;
    if (this.#hasMisplacedBatch(rewrite)) {
      if (this.#replaceAll(rewrite)) return false;
      // Keep the recorded digest, so that a later repair can try again.
      output.segment.gapDigest = null;
    }
    // Like a new replica, start without producers: an earlier snapshot would miss the dropped batches.
    const { snapshots, offsets } = this.#core;
    if (rewrite.replacesAll && source.baseOffset < offsets.localStart)
      yield* snapshots.removeBelow(Math.min(offsets.localStart, endOffset));
    yield* restoreAbortedTransactions(
      this.#core,
      { source, output: output.segment },
      rewrite.hasNewMarkers,
      () => this.#checkNotAborted(),
    );
    yield* output.finish();
    // The leader may have supplied deleted records, which must be compacted before their tombstones expire.
    if (source.baseOffset < offsets.cleaned) offsets.cleaned = source.baseOffset;
    yield* completeDisk(this.#context.resetCheckpoints);
    // Recovery does not read a flushed segment, so it would miss the epochs that were restored in it.
    yield* this.#context.checkpointEpochs();
    return true;
  }

  *#swapIn(rewrite: Rewrite, { endsLog }: { readonly endsLog: boolean }): Steps<void> {
    const { source, output, endOffset } = rewrite;
    this.#core.gaps.allowInnerGapsBelow(rewrite.sparseEndOffset);
    // Only the final rebuild restores the index entries for these.
    for (const range of rewrite.restoredTransactions.values()) this.#core.gaps.addUndecided(...range);
    this.#core.gaps.keepUndecided();
    yield* swapSegments(this.#core, this.#core.deleter, {
      sources: [source],
      output,
      endOffset,
      endsLog,
      check: () => this.#checkNotAborted(),
    });
    this.#core.repairCount++;
    this.#endRewrite();
  }

  *#write({ output }: Rewrite): Steps<void> {
    yield* output.write();
    // The source segment may have been closed during the write.
    this.#checkNotAborted();
  }

  /** @throws CleaningAbortedError if the repair was stopped or the log has changed */
  #checkNotAborted(): void {
    const { segments, offline, truncationCount } = this.#core;
    const source = this.#rewrite?.source;
    if (this.#isStopped || offline)
      throw new CleaningAbortedError('the repair was stopped or the log is offline');
    if (truncationCount !== this.#truncationCount) throw new CleaningAbortedError('the log was truncated');
    if (source !== undefined && !segments.all().includes(source))
      throw new CleaningAbortedError('the segment was deleted');
  }
}

/** Thrown when the leader's copy of the batch is corrupt too. */
class CorruptLeaderBatchError extends Error {
  constructor(offset: number) {
    super(`The leader's batch at offset ${offset} is corrupt`);
  }
}
