import { assert } from '../base/assert.ts';
import type { Uuid } from '../base/uuid.ts';
import { type DiskCallback, DiskError } from '../io/disk.ts';
import type { AppendCallback, AppendRequest } from './append/append-request.ts';
import { CleaningPass, type CleaningContext } from './cleaner/cleaning-pass.ts';
import { type CleaningRange, cleaningRange } from './cleaner/cleaning-range.ts';
import type { LogConfig } from './log-config.ts';
import { LogCore, type LogListener, type LogParts } from './log-core.ts';
import { LogFlusher } from './flush/log-flusher.ts';
import { LeaderEpochCache } from './index/leader-epoch-cache.ts';
import { LogLifecycle } from './log-lifecycle.ts';
import type { LogResources } from './log-resources.ts';
import type { LogTasks } from './log-tasks.ts';
import { LogStartDeletion } from './segment/log-start-deletion.ts';
import { LogTruncation } from './segment/log-truncation.ts';
import { LogWriter } from './append/log-writer.ts';
import { ReadableLog } from './read/readable-log.ts';
import type { ProducerBatch, ProducerEntry } from './producer/producer-entry.ts';
import { adoptUnconfirmedBatch } from './recovery/unconfirmed-batch.ts';
import { UnverifiedGaps } from './recovery/unverified-gaps.ts';
import { LogCorruption } from './repair/log-corruption.ts';
import { verifyDeletableSegments, countDeletableSegments, retentionDeadlineMs } from './segment/retention.ts';
import { BatchView } from '../records/batch.ts';
import type { Segment } from './segment/segment.ts';
import { type CheckpointReset, TopicIdBarrier } from './append/topic-id-barrier.ts';
import { runSteps, type Steps } from '../base/steps.ts';
import { completeDisk } from '../io/disk-steps.ts';
import { LocalTier } from './tier/local-tier.ts';
import type { LogPrefix } from './tier/log-prefix.ts';

/** The checkpoint files of a log's directory. */
export interface LogCheckpoints {
  /** Lowers any checkpointed offsets that are ahead of `log`. */
  reset(log: PartitionLog, done: DiskCallback): void;
  /** Durably writes the log start offsets. */
  saveLogStarts(done: DiskCallback): void;
}

/**
 * The log of one partition. It is used only from the main thread and is consistent between calls. Records
 * become visible to readers when they are published, after they have been written to the file.
 */
export class PartitionLog extends ReadableLog {
  readonly #core: LogCore;
  readonly #topicIdBarrier: TopicIdBarrier;
  readonly #lifecycle: LogLifecycle;
  /** Created lazily. */
  #truncation: LogTruncation | null = null;
  /** Created lazily. */
  #logStartDeletion: LogStartDeletion | null = null;
  /** Set by `LogRegistry`. Null for a log that no checkpoint lists. */
  checkpoints: LogCheckpoints | null = null;

  /** Use `loadLog` or `LogFactory` to obtain a log. */
  constructor(resources: LogResources, parts: LogParts) {
    const core = new LogCore(resources, parts);
    super(core);
    this.#core = core;
    const flusher = new LogFlusher(core, {
      epochs: parts.epochsDirty,
      txnChecksums: parts.txnChecksumsDirty,
      metadata: parts.needsMetadataWrite,
    });
    this.#lifecycle = new LogLifecycle(core, flusher);
    this.#topicIdBarrier = new TopicIdBarrier(core, this.#lifecycle, parts.needsMetadataWrite);
    this.#newWriter().setRollJitter(core.segments.active);
  }

  /** For rolls outside the append pipeline. A writer keeps no state between appends. */
  #newWriter(): LogWriter {
    return new LogWriter(this.#core, this.#lifecycle.flusher);
  }

  /**
   * Sets the topic ID of a log without `partition.metadata`. Either an old version created the log, or the
   * process exited before writing the file, in which case no records were flushed.
   * Also corrects a corrupt ID.
   */
  adoptTopicId(topicId: Uuid): void {
    this.#topicIdBarrier.assignTopicId(topicId);
  }

  /** Whether the write of `partition.metadata` is still deferred, because the log has had no append. */
  get hasUnsavedTopicId(): boolean {
    return this.#topicIdBarrier.needsMetadataWrite;
  }

  /** See `TopicIdBarrier.saveInBackground`. */
  saveTopicId(): Steps<void> {
    return this.#topicIdBarrier.saveInBackground();
  }

  /** Blocks all writes until stale checkpoint entries are reset. Call at most once, before any append. */
  awaitCheckpointReset(reset: CheckpointReset): void {
    this.#topicIdBarrier.awaitCheckpointReset(reset);
  }

  /**
   * Initialized from the checkpoint and then set by the log's owner. The log stores the high watermark so
   * that it can be checkpointed.
   */
  get highWatermark(): number {
    return this.#core.offsets.highWatermark;
  }

  set highWatermark(offset: number) {
    assert(
      offset >= 0 && offset <= this.logEndOffset,
      'the high watermark must be between 0 and the log end offset',
    );
    this.#core.offsets.highWatermark = offset;
    this.#core.producersIfAny?.transactions.setHighWatermark(offset);
  }

  /**
   * Records a batch that was rejected before it reached the log, so that the producer's later batches cannot
   * overtake it.
   */
  onAppendRejected(records: Buffer): void {
    this.#core.producers.onAppendRejected(new BatchView().moveTo(records, 0));
  }

  /** Returns the published batch that `batch` duplicates, or null. Reads only the header. */
  findOriginal(batch: BatchView): ProducerBatch | null {
    const entry = batch.hasProducerId ? this.#core.producers.get(batch.producerId) : null;
    return entry?.find(batch.producerEpoch, batch.baseSequence, batch.lastSequence) ?? null;
  }

  /**
   * Appends batches through the `AppendPipeline`. Appends that write records complete in order. One that
   * writes nothing, such as a rejected or duplicate batch, may complete before earlier appends.
   */
  append(request: AppendRequest, done: AppendCallback): void {
    this.#topicIdBarrier.beforeAppend();
    this.#lifecycle.pipeline.append(request, done);
  }

  /**
   * Records that `epoch` starts at `startOffset`, usually the log end offset on becoming leader. The entry is
   * persisted by a flush once the epoch has records.
   */
  assignEpoch(epoch: number, startOffset: number): void {
    this.unverifiedGaps?.accept();
    this.#core.gaps.unverifiedOffset = null;
    if (this.unconfirmedOffset !== null) adoptUnconfirmedBatch(this.#core, this.unconfirmedOffset, epoch);
    this.#core.epochs.assign(epoch, startOffset);
  }

  /** See `HeaderEvidence.unconfirmedOffset`. A leader adopts that batch, and a follower fetches it again. */
  get unconfirmedOffset(): number | null {
    const { headers, offsets } = this.#core;
    if (headers.unconfirmedOffset === null || offsets.localStart === offsets.end) return null;
    return Math.max(headers.unconfirmedOffset, offsets.localStart);
  }

  /** Non-null until a follower has compared these gaps with its leader's, or a leader has accepted them. */
  get unverifiedGaps(): UnverifiedGaps | null {
    return UnverifiedGaps.of(this.#core, this);
  }

  /** The first unverified or unconfirmed offset, or null. */
  get refetchOffset(): number | null {
    return this.unverifiedGaps?.offset ?? this.unconfirmedOffset;
  }

  /** See `HeaderEvidence.expectedEpoch`. */
  get expectedEpoch(): number {
    return this.unconfirmedOffset === null ? -1 : this.#core.headers.expectedEpoch;
  }

  /** Also true for a log that was truncated to offset 0, which a power loss can undo until it is flushed. */
  get wasEverWritten(): boolean {
    const { offsets, headers } = this.#core;
    return offsets.end > 0 || headers.exists || headers.hasUnflushedTruncation;
  }

  /** Makes everything published before the call durable. Calls made while a flush runs share the next one. */
  flush(done: DiskCallback): void {
    if (this.#core.closed) done(new DiskError('ECANCELED', this.path, 'flush'));
    else this.#lifecycle.flusher.flush(done);
  }

  setListener(listener: LogListener | null): void {
    this.#core.listener = listener;
  }

  /** Whether the cleaner or a repair is replacing segments. `whenIdle` waits for any retries. */
  get isSwappingSegments(): boolean {
    return this.#core.isSwappingSegments;
  }

  /** Calls `done`, possibly synchronously, once no append or background write is queued or in flight. */
  whenIdle(done: () => void): void {
    this.#lifecycle.whenIdle(done);
  }

  /** Calls `done`, possibly synchronously, once no append is queued or in flight. */
  whenAppendsDrained(done: () => void): void {
    this.#lifecycle.whenAppendsDrained(done);
  }

  /**
   * Applies a new config. Validation rules take effect from the next append, and a changed flush policy also
   * applies to records that are not flushed yet.
   */
  updateConfig(config: LogConfig): void {
    this.#core.config = config;
    if (config.tiering === null) this.advanceLogStart(this.localStartOffset);
    this.#lifecycle.flusher.onConfigChanged();
  }

  /**
   * Removes all records at or above `offset` and revokes the leases that extend past it. First waits until
   * the log is idle, so the caller must stop appending, and then until the checkpoints are lowered to
   * `offset`. Appends made during the truncation are applied after it. In a mirror topic, the log end
   * offset also moves below an uncommitted gap.
   *
   * A failure before the files are modified changes nothing. A later failure takes the log offline.
   * @param isCanceled stops a segment copy (ADR 6) and fails with `ECANCELED`. Once true, it must stay true.
   */
  truncateTo(offset: number, done: DiskCallback, isCanceled?: () => boolean): void {
    assert(offset >= 0, 'the truncation offset must not be negative');
    this.#getTruncation().truncateTo(offset, done, { isCanceled });
  }

  /**
   * Removes all records and restarts the log at `offset`, for a follower that fell far behind or after
   * loading a snapshot. Otherwise behaves like `truncateTo`.
   */
  truncateFullyAndStartAt(offset: number, done: DiskCallback): void {
    this.#getTruncation().truncateFullyAndStartAt(offset, done);
  }

  /** Like `truncateFullyAndStartAt`, but the log continues after records that are in remote storage. */
  restartAfter(prefix: LogPrefix, done: DiskCallback): void {
    runSteps(this.#core.resources.environment.clock, this.#restartAfter(prefix), (error) => {
      if (error !== null && !(error instanceof DiskError)) throw error;
      done(error);
    });
  }

  /** No crash may leave the new segment without its epochs and its producer snapshot. */
  *#restartAfter(prefix: LogPrefix): Steps<void> {
    const cache = new LeaderEpochCache();
    cache.replace(prefix.epochs);
    cache.truncateFromStart(prefix.startOffset);
    cache.truncateFromEnd(prefix.endOffset);
    const epochs = cache.entries;
    yield* this.#whileOnline((done) => this.truncateFullyAndStartAt(prefix.startOffset, done));
    yield* this.#whileOnline((done) => this.flush(done));
    yield* this.#whileOnline((done) => this.saveLogStart(done));
    if (this.offline) throw new DiskError('EIO', this.path, 'truncate');
    yield* this.#lifecycle.flusher.withSavedEpochs(epochs, this.#startAfter({ ...prefix, epochs }));
    // Tiering may have been disabled meanwhile.
    this.updateConfig(this.config);
    yield* this.#whileOnline((done) => this.flush(done));
  }

  *#startAfter(prefix: LogPrefix): Steps<void> {
    const { endOffset, producerSnapshot } = prefix;
    try {
      yield* this.tier.secureProducerState(endOffset, producerSnapshot);
      yield* this.#whileOnline((done) =>
        this.#getTruncation().truncateFullyAndStartAt(endOffset, done, prefix),
      );
    } finally {
      if (!this.offline) this.#core.snapshots.removeAbove(this.logEndOffset);
    }
  }

  *#whileOnline(start: (done: DiskCallback) => void): Steps<void> {
    if (this.offline) throw new DiskError('EIO', this.path, 'truncate');
    yield* completeDisk(start);
  }

  get tier(): LocalTier {
    return new LocalTier(this.#core);
  }

  get isTruncating(): boolean {
    return this.#truncation?.isInProgress === true;
  }

  /**
   * Returns the lowest offset that the log was truncated to since the last call, or Infinity. Used while
   * copying the log.
   */
  takeTruncationOffset(): number {
    const { minTruncationOffset } = this.#core;
    this.#core.minTruncationOffset = null;
    return minTruncationOffset ?? Number.POSITIVE_INFINITY;
  }

  #getTruncation(): LogTruncation {
    this.#truncation ??= new LogTruncation(this.#core, {
      pipeline: () => this.#lifecycle.pipeline,
      deleter: this.#core.deleter,
      whenIdle: (done) => this.whenIdle(done),
      resetCheckpoints: (done) => this.#resetCheckpoints(done),
      takeOffline: (cause) => this.takeOffline(cause),
    });
    return this.#truncation;
  }

  #resetCheckpoints(done: DiskCallback): void {
    if (this.checkpoints === null) done(null);
    else this.checkpoints.reset(this, done);
  }

  /** Preallocates the empty active segment if the topic enables `preallocate`. */
  preallocate(): void {
    this.#newWriter().preallocate(this.#core.segments.active);
  }

  /**
   * Raises the log start offset, which must not exceed the log end offset. Segments entirely below the new
   * offset are deleted once that offset is checkpointed. Does nothing if the log is offline or already starts
   * at or above `offset`.
   */
  advanceLogStart(offset: number): void {
    const { offsets, epochs } = this.#core;
    assert(offset <= offsets.end, 'the log start offset must not exceed the log end offset');
    if (offset <= offsets.start || this.offline) return;
    offsets.start = offset;
    epochs.truncateFromStart(offset);
    if (offset > offsets.localStart) this.advanceLocalStart(offset);
    else this.#core.listener?.onReadableRangeChanged?.();
  }

  /** Like `advanceLogStart`, but keeps the log start offset, so that reads go to remote storage. */
  advanceLocalStart(offset: number): void {
    const { offsets, segments } = this.#core;
    assert(offset <= offsets.end, 'the local start offset must not exceed the log end offset');
    const hasChange =
      offset > offsets.localStart || (offset === offsets.localStart && segments.floor(offset) > 0);
    if (!hasChange || this.offline) return;
    const { corruption } = this;
    const hadUnrecoverableBatches = corruption.hasUnrecoverableBatches;
    offsets.localStart = offset;
    if (hadUnrecoverableBatches && !corruption.hasUnrecoverableBatches)
      corruption.onUnrecoverableBatchesDeleted();
    if (offsets.start < offset) this.#core.gaps.dropUndecided((lostOffset) => lostOffset < offset);
    this.#logStartDeletion ??= new LogStartDeletion(this.#core, this.#core.deleter, (done) =>
      this.#prepareSegmentDeletion(done),
    );
    this.#logStartDeletion.add(segments.removeFirst(Math.max(segments.floor(offset), 0)));
    this.#core.listener?.onReadableRangeChanged?.();
  }

  /** Deleted segments would look lost after a crash if the gap evidence still listed them. */
  #prepareSegmentDeletion(done: DiskCallback): void {
    this.#core.gaps.isDirty = true;
    this.#core.saveGaps((gapError) => this.saveLogStart((error) => done(error ?? gapError)));
  }

  /** Durably writes the log start offset checkpoint. */
  saveLogStart(done: DiskCallback): void {
    if (this.checkpoints === null) done(null);
    else this.checkpoints.saveLogStarts(done);
  }

  /** Whether segments below the log start offset may still exist on disk under their original names. */
  get isDeletingSegments(): boolean {
    return this.#logStartDeletion?.isInProgress === true;
  }

  /**
   * Deletes the segments that are past retention (see `countDeletable`). If that includes the active segment,
   * the log is rolled first; while an append is pending, that segment is left for the next call.
   * @throws DiskError if the new segment cannot be created
   */
  applyRetention(nowMs: number): void {
    // The high watermark does not protect the segment that a truncation is about to cut.
    if (this.offline || this.isTruncating) return;
    this.#logStartDeletion?.retry();
    const { segments } = this.#core;
    const count = countDeletableSegments(this.#core, nowMs);
    if (count < segments.count) {
      if (count > 0) this.advanceLogStart((segments.at(count) as Segment).baseOffset);
      return;
    }
    // Pending appends go to the active segment, so it cannot be deleted yet.
    if (this.#lifecycle.hasPendingAppends) return this.advanceLogStart(segments.active.baseOffset);
    this.#newWriter().roll(this.logEndOffset, nowMs);
    this.advanceLogStart(this.logEndOffset);
  }

  /**
   * Runs `applyRetention` after verifying the segment timestamps without blocking. Does nothing if a
   * truncation or close is requested meanwhile.
   * @throws DiskError
   */
  *applyRetentionInSteps(nowMs: number): Steps<void> {
    if (yield* verifyDeletableSegments(this.#core, nowMs)) this.applyRetention(nowMs);
  }

  /**
   * Returns the wall-clock time from which `applyRetention` may have work even if the log does not change.
   * @throws DiskError
   */
  retentionDeadlineMs(nowMs: number): number {
    if (this.offline) return Number.POSITIVE_INFINITY;
    // A deletion in progress may have to be retried.
    return this.isDeletingSegments ? Number.NEGATIVE_INFINITY : retentionDeadlineMs(this.#core, nowMs);
  }

  /** See `ProducerStateManager.expire`. */
  expireProducers(nowMs: number): Steps<number> {
    return this.#core.producers.expire(nowMs);
  }

  /** See `ProducerStateManager.removeIf`. */
  removeProducersIf(shouldRemove: (entry: ProducerEntry) => boolean): Steps<number> {
    return this.#core.producers.removeIf(shouldRemove);
  }

  /** Changes whenever offsets may have been reused. */
  get truncationCount(): number {
    return this.#core.truncationCount;
  }

  /**
   * Rolls the log if recovery would rebuild too many expired producers from the active segment.
   * @throws DiskError
   */
  *sealExpiredProducers(): Steps<void> {
    const core = this.#core;
    if (!core.producers.needsSnapshot || core.closed) return;
    yield (resume) => this.#lifecycle.whenAppendsDrained(resume);
    if (!core.closed && core.background.isIdle) yield* this.sealActive();
  }

  /**
   * Drains in-flight work, flushes and closes the files. `done` receives the first error, and the log is
   * closed regardless. The caller must first wait for its own truncation or repair step.
   */
  close(done: DiskCallback): void {
    this.#lifecycle.close(done);
  }

  /**
   * Waits until no append is pending, then rolls a new segment so that the records of the active segment can
   * be rewritten. Does not roll if that segment is empty or the log is offline.
   * @throws DiskError
   */
  *sealActive(): Steps<void> {
    yield (resume) => this.#lifecycle.whenAppendsDrained(resume);
    // A roll snapshots the producer state.
    while (this.#truncation?.isRebuilding === true && !this.offline)
      yield (resume) => this.#lifecycle.whenIdle(resume);
    const isEmpty = this.#core.segments.active.baseOffset === this.logEndOffset;
    if (!this.offline && !isEmpty)
      this.#newWriter().roll(this.logEndOffset, this.#core.resources.environment.clock.wallMs());
  }

  /** @throws DiskError */
  cleaningRange(nowMs: number): CleaningRange {
    return cleaningRange(this.#core, nowMs);
  }

  /**
   * Compacts a range of the log while reads and appends continue (see `CleaningPass`).
   * @returns the new first dirty offset
   */
  *clean(range: CleaningRange, context: CleaningContext): Steps<number> {
    const endOffset = yield* new CleaningPass(this.#core, this.#core.deleter, range, context).run();
    this.#lifecycle.flusher.saveTxnChecksums();
    return endOffset;
  }

  /** Operations to report, verify and repair corrupt batches. */
  get corruption(): LogCorruption {
    return new LogCorruption(this.#core, {
      seal: () => this.sealActive(),
      truncation: () => this.#getTruncation(),
      resetCheckpoints: (done) => this.#resetCheckpoints(done),
      checkpointEpochs: () => this.#lifecycle.flusher.checkpointEpochs(),
      flush: (done) => this.flush(done),
      markedOffset: () => this.corruption.markedOffset,
    });
  }

  get tasks(): LogTasks {
    return this.#core.tasks;
  }

  /** Updates the paths after the partition directory has been renamed. */
  onDirectoryRenamed(path: string): void {
    this.#core.location.path = path;
    for (const segment of this.segments) segment.onDirectoryRenamed(path);
    this.#core.pendingSegment?.onDirectoryRenamed(path);
    this.#core.deleter.onDirectoryRenamed(path);
  }

  /**
   * Stops all writes and closes the files without flushing, once nothing is in flight. Used when deleting the
   * log.
   */
  abandon(done: () => void): void {
    this.#lifecycle.closeFiles(null, done);
  }

  /** Takes the log offline if its directory has disappeared, since writes to unlinked files would be lost. */
  checkDirectoryExists(): void {
    if (this.#core.hasLostDirectory()) this.takeOffline(new DiskError('ENOENT', this.path, 'access'));
  }

  /** Takes only this log offline, not its log directory. */
  takeOffline(cause: Error): void {
    this.#core.takeOffline(cause);
  }

  checkInvariants(): void {
    const { segments, epochs, producersIfAny, offsets } = this.#core;
    segments.checkInvariants();
    epochs.checkInvariants();
    offsets.checkInvariants();
    this.#lifecycle.checkInvariants();
    // The producer state may still reflect truncated batches during a rebuild, or after its failure.
    if (this.#truncation?.isRebuilding !== true && !this.offline)
      producersIfAny?.checkInvariants(offsets.end);
    assert(
      segments.active.baseOffset <= offsets.end,
      'the active segment must not start above the log end offset',
    );
    if (!this.offline) segments.checkFiles();
  }
}
