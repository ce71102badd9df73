import { assert } from '../../base/assert.ts';
import { runSteps } from '../../base/steps.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { type BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { highHalf, lowHalf } from '../../records/int64.ts';
import { readLegacyEntry } from '../../records/legacy.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import type { ProduceRules } from '../../records/validate.ts';
import type { AppendHost } from './append-pipeline.ts';
import { type AppendRequest, hasAssignedOffsets } from './append-request.ts';
import type { PendingAppend } from './pending-append.ts';
import type { LogCore } from '../log-core.ts';
import { recordGap } from '../segment/gap-digests.ts';
import type { LogFlusher } from '../flush/log-flusher.ts';
import { type RollParams, MAX_INDEX_VALUE, shouldRoll } from '../segment/roll-policy.ts';
import { createSegment, type Segment } from '../segment/segment.ts';
import { isReadOnly, isResourceExhausted } from '../disk-errors.ts';
import type { DiskHeadroom, WriteClass } from '../volume/disk-headroom.ts';

/** Until the digest of a copied gap is flushed, only the leader can verify that gap after a crash. */
const GAP_FLUSH_MS = 1000;

/**
 * Performs the log operations of the `AppendPipeline`: choosing and rolling segments, and publishing written
 * batches.
 */
export class LogWriter implements AppendHost {
  readonly #core: LogCore;
  readonly #flusher: LogFlusher;
  readonly #headroom: DiskHeadroom | undefined;
  #hasNewGap = false;

  constructor(core: LogCore, flusher: LogFlusher) {
    this.#core = core;
    this.#flusher = flusher;
    this.#headroom = core.resources.environment.headroomOf?.(core.location.path);
  }

  get offline(): boolean {
    return this.#core.offline;
  }

  get logStartOffset(): number {
    return this.#core.offsets.start;
  }

  get logEndOffset(): number {
    return this.#core.offsets.end;
  }

  get latestEpoch(): number {
    return this.#core.epochs.latestEpoch;
  }

  get rules(): ProduceRules {
    return this.#core.rules;
  }

  segmentFor(entry: PendingAppend): Segment {
    const { segments, offsets } = this.#core;
    if (this.#headroom?.hasCredit(entry.sizeBytes) === false) {
      const error = this.#headroom.admit(this.#writeClassOf(entry), entry.sizeBytes);
      if (error !== null) throw error;
    }
    if (entry.hasGaps) {
      // Written ahead, so that recovery notices a last batch whose corrupt base offset hides its gap.
      this.#core.trustGapsBelow(entry.endOffset);
      this.#core.saveHeaderEvidence();
    }
    if (!this.#needsRoll(segments.active, entry)) return segments.active;
    // Start the new segment at the log end offset rather than at the batch's base offset, so that recovery
    // can distinguish a lost tail from a compaction gap. That is impossible if the gap is too large for the
    // index's relative offsets.
    const fitsIndex = entry.endOffset - 1 - offsets.end <= MAX_INDEX_VALUE;
    return this.roll(fitsIndex ? offsets.end : entry.baseOffset, entry.request.nowMs);
  }

  #writeClassOf({ request: { origin } }: PendingAppend): WriteClass {
    if (origin === 'mirror') return 'produce';
    // Uploads free space, so they must be recorded even when the disk is full.
    if (origin === 'client') return this.#core.topic === '__remote_log_metadata' ? 'internal' : 'produce';
    if (this.#core.location.path.endsWith('-future')) return 'move';
    return origin === 'replica' && !this.#core.topic.startsWith('__') ? 'replication' : 'internal';
  }

  hasRoom(segment: Segment, pendingBytes: number, entry: PendingAppend): boolean {
    const limitBytes = Math.min(this.#core.config.segmentBytes, MAX_INDEX_VALUE);
    if (segment.sizeBytes + pendingBytes + entry.sizeBytes > limitBytes) return false;
    // Close to the headroom, each append is admitted separately.
    if (this.#headroom?.hasCredit(pendingBytes + entry.sizeBytes) === false) return false;
    return !this.#needsRoll(segment, entry);
  }

  #needsRoll(segment: Segment, entry: PendingAppend): boolean {
    // An append would turn the loss into an inner gap, which any later gap of the leader makes legal.
    if (segment.lostOffset !== null) return true;
    if (entry.hasGaps && segment.gapDigest === null && segment.sizeBytes > 0) return true;
    return shouldRoll(segment, rollParamsOf(entry), this.#core.config, this.#core.scanner);
  }

  /**
   * Starts a new segment at `baseOffset`, which must be at or above the log end offset.
   * @throws DiskError if the files cannot be created; the log is then unchanged
   */
  roll(baseOffset: number, nowMs: number): Segment {
    const core = this.#core;
    const { segments, background, snapshots, producers } = core;
    const { clock, disk } = core.resources.environment;
    const sealed = segments.active;
    let segment: Segment;
    try {
      // Trim first: once a later segment exists, a zero-filled tail would look like lost records.
      sealed.trim();
      segment = createSegment(disk, core.location.path, baseOffset, nowMs);
    } catch (error) {
      if (error instanceof DiskError && !isResourceExhausted(error)) core.directory.fail(error);
      throw error;
    }
    this.setRollJitter(segment);
    this.preallocate(segment);
    sealed.seal();
    segments.push(segment);
    core.gaps.allowTailGap(core.offsets.end, baseOffset);
    core.gaps.onRolled(sealed, baseOffset);
    core.attachSegment(segment);
    core.tail.clear();
    core.directoryDirty = true;
    background.run(
      (done) => sealed.persistIndexes(done),
      (error) => this.#onIndexWriteFailed(error),
    );
    background.run(
      (done) => snapshots.write(baseOffset, producers, clock, done),
      (error) => this.#onSnapshotWriteFailed(error),
    );
    // Flush the sealed segment early to shorten recovery after a crash.
    this.#flusher.flushNow();
    return segment;
  }

  /**
   * Randomizes the roll time, so that segments created together, such as at startup, do not all roll at once.
   */
  setRollJitter(segment: Segment): void {
    const { config, resources } = this.#core;
    const jitterMs = Math.min(config.segmentJitterMs, config.segmentMs);
    if (jitterMs > 0) segment.rollJitterMs = resources.environment.random.below(Math.min(jitterMs, 2 ** 32));
  }

  /** Extends an empty segment's file to its maximum size if the topic enables `preallocate`. */
  preallocate(segment: Segment): void {
    const { config } = this.#core;
    if (!config.preallocate) return;
    try {
      segment.preallocate(Math.min(config.segmentBytes, MAX_INDEX_VALUE));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#core.logger.warn('Failed to preallocate segment; it will grow on demand', {
        event: 'log.preallocation_failed',
        error,
      });
    }
  }

  /** Not fatal: the next flush writes the indexes from memory. */
  #onIndexWriteFailed(error: DiskError): void {
    this.#core.logger.warn('Failed to write index file; record data is not affected', {
      event: 'index.write_failed',
      error,
    });
  }

  #onSnapshotWriteFailed(error: DiskError): void {
    this.#core.logger.warn('Failed to write producer state snapshot; the state can be rebuilt from the log', {
      event: 'log.producer_snapshot_write_failed',
      error,
    });
  }

  /** Checkpoints the epochs before the write, because recovery cannot tell which ones start in a gap. */
  writeWithSourceEpochs(entry: PendingAppend, write: (done: DiskCallback) => void, done: DiskCallback): void {
    const { epochs, offsets, resources } = this.#core;
    const known = epochs.entries.filter(({ startOffset }) => startOffset < offsets.end);
    const latestEpoch = known.at(-1)?.epoch ?? -1;
    const upcoming = (entry.request.sourceEpochs?.entries ?? []).filter(
      ({ epoch, startOffset }) =>
        epoch > latestEpoch && startOffset >= offsets.end && startOffset < entry.endOffset,
    );
    const writeIfOnline = completeDisk((onWritten) => (this.offline ? onWritten(null) : write(onWritten)));
    const steps = this.#flusher.withSavedEpochs([...known, ...upcoming], writeIfOnline);
    return runSteps(resources.environment.clock, steps, (error) => {
      if (error !== null && !(error instanceof DiskError)) throw error;
      // Deleting the log renames its directory, which fails the checkpoint.
      done(this.offline ? null : error);
    });
  }

  publishBatch(segment: Segment, batch: BatchView, request: AppendRequest): void {
    if (batch.magic !== CURRENT_MAGIC) return this.#publishLegacy(segment, batch);
    const { offsets, config, tail, epochs } = this.#core;
    const { baseOffset, endOffset, sizeBytes } = batch;
    assert(baseOffset >= offsets.end, 'a batch must be published at or above the log end offset');
    const position = segment.sizeBytes;
    segment.add(
      {
        lastOffset: endOffset - 1,
        position,
        sizeBytes,
        maxTimestampHigh: batch.maxTimestampHigh,
        maxTimestampLow: batch.maxTimestampLow,
      },
      config.indexIntervalBytes,
    );
    tail.push(baseOffset, endOffset, position);
    this.#core.positionCache.onAppended(segment, baseOffset, position, sizeBytes);
    const epoch = batch.partitionLeaderEpoch;
    if (epoch !== epochs.latestEpoch) this.#beginEpoch(epoch, baseOffset, request);
    if (epoch !== this.#core.headers.appendedEpoch || baseOffset > offsets.end)
      this.#recordHeader(segment, batch);
    // Replicated batches have no producer state reservation.
    if (batch.hasProducerId) this.#publishProducer(segment, batch, !hasAssignedOffsets(request.origin));
    if (baseOffset > offsets.end) this.#recordLeaderGap(segment, baseOffset);
    offsets.end = endOffset;
  }

  #beginEpoch(epoch: number, baseOffset: number, { sourceEpochs }: AppendRequest): void {
    const { epochs, offsets } = this.#core;
    if (sourceEpochs === undefined) epochs.assign(epoch, baseOffset);
    else epochs.recover(epoch, baseOffset, offsets.end, sourceEpochs);
  }

  #recordHeader(
    segment: Segment,
    { partitionLeaderEpoch, baseOffset, endOffset, sizeBytes }: BatchView,
  ): void {
    const core = this.#core;
    core.headers.onAppended(partitionLeaderEpoch, baseOffset);
    // A truncation may have left the log end offset past the last batch.
    if (baseOffset === core.offsets.end && !core.gaps.explainsTailGap(baseOffset - 1, baseOffset)) return;
    core.trustGapsBelow(endOffset);
    const position = segment.sizeBytes - sizeBytes;
    const gapStart =
      core.gaps.digestedOffsetAt(segment, position) ?? Math.max(core.offsets.end, segment.baseOffset);
    if (gapStart === baseOffset) return;
    recordGap(segment, position, gapStart, baseOffset);
    core.gaps.setActiveDigest(segment, endOffset);
    this.#hasNewGap = true;
  }

  /** Records a gap that the leader has confirmed; see `confirmedBatches`. */
  #recordLeaderGap(segment: Segment, nextBaseOffset: number): void {
    const core = this.#core;
    core.gaps.allowInnerGapsBelow(nextBaseOffset);
    if (core.expectsGaps) return;
    core.irregularities.add('offset-gap');
    core.logger.warn('Replicated an offset gap although the topic is not compacted', {
      event: 'log.offset_gap',
      segment: segment.file.path,
      missingOffset: core.offsets.end,
      nextBaseOffset,
    });
  }

  /** Publishes a replicated magic 0 or 1 entry, which has no base offset, leader epoch or producer. */
  #publishLegacy(segment: Segment, { buffer, start }: BatchView): void {
    const { offsets, config, tail } = this.#core;
    const { lastOffset, sizeBytes, maxTimestampMs } = readLegacyEntry(buffer, start);
    assert(lastOffset >= offsets.end, 'a batch must be published at or above the log end offset');
    const position = segment.sizeBytes;
    const timestamps = {
      maxTimestampHigh: highHalf(maxTimestampMs),
      maxTimestampLow: lowHalf(maxTimestampMs),
    };
    segment.add({ lastOffset, position, sizeBytes, ...timestamps }, config.indexIntervalBytes);
    tail.push(offsets.end, lastOffset + 1, position);
    offsets.end = lastOffset + 1;
  }

  #publishProducer(segment: Segment, batch: BatchView, hasReservation: boolean): void {
    const { producers } = this.#core;
    const marker = readTransactionMarker(batch);
    const aborted = hasReservation ? producers.publish(batch, marker) : producers.apply(batch, marker);
    if (aborted === null) return;
    segment.addAborted(aborted);
    this.#core.offsets.abortedEnd = batch.endOffset;
  }

  onPublished(): void {
    const core = this.#core;
    const isFirstEvidence = !core.headers.exists;
    core.saveHeaderEvidence();
    core.listener?.onAppended?.();
    if (isFirstEvidence) core.syncHeaderEvidence();
    if (this.#hasNewGap && !core.offline) core.resources.flushTimer.schedule(this.#flusher, GAP_FLUSH_MS);
    this.#flusher.onPublished();
    this.#hasNewGap = false;
  }

  takeOffline(error: Error): void {
    this.#core.takeOffline(error);
  }

  onWriteFailed(error: DiskError): void {
    // A read-only file system fails the whole directory, so that the controller moves its leaderships.
    if (isReadOnly(error)) this.#core.directory.fail(error);
    // The partial write could not be truncated, so the file no longer matches the log.
    else if (error.code === 'ECUT') this.takeOffline(error);
    else {
      this.#core.failureLogger.error('Failed to append to log; the write was rolled back', {
        event: 'log.append_failed',
        error,
      });
      this.#core.reportFailure(error);
    }
  }
}

function rollParamsOf(entry: PendingAppend): RollParams {
  return {
    sizeBytes: entry.sizeBytes,
    lastOffset: entry.endOffset - 1,
    maxTimestampMs: entry.maxTimestampMs,
    nowMs: entry.request.nowMs,
  };
}
