import { BatchDecision } from '../../io/compaction.ts';
import { DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import { seekBatch } from '../read/checked-lookup.ts';
import { addGap, EMPTY_GAP_DIGEST, gapDigestOf } from '../segment/gap-digests.ts';
import type { Segment } from '../segment/segment.ts';
import type { SegmentDeleter } from '../segment/segment-deleter.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { deleteHorizonOf, emptyBatch } from './batch-filter.ts';
import { ChunkReader } from './chunk-reader.ts';
import { CleanedSegment } from './cleaned-segment.ts';
import { CleanedTransactions } from './cleaned-transactions.ts';
import { CleaningAbortedError, UncleanableLogError } from './cleaning-error.ts';
import type { CleaningRange } from './cleaning-range.ts';
import type { CleaningStats } from './cleaning-stats.ts';
import { checkCrc } from './compaction-job.ts';
import type { IoThrottle } from './io-throttle.ts';
import { type BatchRun, JobRunner } from './job-runner.ts';
import { convertLegacy } from './legacy-batches.ts';
import { OffsetMap, SLOT_BYTES } from './offset-map.ts';
import { advanceRemovalLimits, KEEP_ALL, type RemovalLimits } from './removal-limits.ts';
import { canShareOutput, groupSegments } from './segment-groups.ts';
import { swapSegments } from './segment-swap.ts';

const MIN_MAP_BYTES = 64 * SLOT_BYTES;
/** Bounds the step in which the batches of a run are examined. */
const MAX_RUN_BATCHES = 1024;

export interface CleaningContext {
  /** Maximum size of the offset map. */
  readonly mapBytes: number;
  /** Fraction of the offset map's slots that may be used. */
  readonly loadFactor: number;
  /** Size of the read buffer. */
  readonly bufferBytes: number;
  /** See `CompactionJob`. */
  readonly maxBlockBytes: number;
  readonly throttle: IoThrottle;
  readonly stats: CleaningStats;
  /** Returns the offset below which all other replicas are compacted. Omit to disregard them. */
  readonly lowestPeerCleanedOffset?: ((done: (offset: number) => void) => void) | undefined;
  /** Whether the pass must abort, because the broker is shutting down or the log may no longer be cleaned. */
  readonly isStopped: () => boolean;
}

/**
 * Compacts one log with Kafka's algorithm (KIP-58, KIP-354, KIP-534). It first maps each key in the dirty
 * section to its latest offset, until the map is full. It then rewrites the segments up to that point,
 * dropping superseded records, aborted records, and tombstones and markers past their delete horizon. Offsets
 * are preserved. Each output segment is swapped in as soon as it is written.
 *
 * The pass decides from batch headers and markers, and leaves the records to `JobRunner`.
 */
export class CleaningPass {
  readonly #core: LogCore;
  readonly #deleter: SegmentDeleter;
  readonly #range: CleaningRange;
  readonly #context: CleaningContext;
  readonly #nowMs: number;
  readonly #truncationCount: number;
  readonly #map: OffsetMap;
  readonly #reader: ChunkReader;
  /** The current batch. */
  readonly #view = new BatchView();
  readonly #jobs: JobRunner;
  /** Transaction index entries of the current run. They are valid only once its CRCs are verified. */
  readonly #retainedAborts: AbortedTransaction[] = [];
  /** The next batch must lie within `[#nextOffset, #endOffset)`. */
  #nextOffset = 0;
  #endOffset = 0;
  /** The segment being read. */
  #source: Segment | null = null;
  /** The segments that the current output replaces. */
  #sources: readonly Segment[] = [];
  /** The header of the last batch that ends a group of `#sources`. */
  #lastHeader: BatchView | null = null;
  /** Null until the pass has reached an expired batch. */
  #limits: RemovalLimits | null = null;

  constructor(core: LogCore, deleter: SegmentDeleter, range: CleaningRange, context: CleaningContext) {
    const { disk, clock, random, compute } = core.resources.environment;
    this.#core = core;
    this.#deleter = deleter;
    this.#range = range;
    this.#context = context;
    this.#nowMs = clock.wallMs();
    this.#truncationCount = core.truncationCount;
    // Each dirty offset has at most one key, so a small range needs only a small map.
    const maxKeys = range.firstUncleanableOffset - range.firstDirtyOffset;
    const requiredBytes = Math.max(Math.ceil((maxKeys + 1) / context.loadFactor) * SLOT_BYTES, MIN_MAP_BYTES);
    this.#map = new OffsetMap(
      Math.min(requiredBytes, context.mapBytes),
      context.loadFactor,
      random.bytes(16),
    );
    this.#reader = new ChunkReader(disk, context.bufferBytes, () => this.#checkNotAborted());
    const horizonMs = Math.trunc(this.#nowMs + core.config.deleteRetentionMs);
    this.#jobs = new JobRunner(compute, {
      ...context,
      table: this.#map,
      firstDirtyOffset: range.firstDirtyOffset,
      newHorizonMs: Math.min(horizonMs, Number.MAX_SAFE_INTEGER),
      checkNotAborted: () => this.#checkNotAborted(),
    });
  }

  /**
   * Returns the new first dirty offset.
   * @throws DiskError, CleaningAbortedError, UncleanableLogError
   */
  *run(): Steps<number> {
    if (this.#core.isRepairing) throw new CleaningAbortedError('the log is being repaired');
    this.#core.isBeingCleaned = true;
    try {
      return yield* this.#clean();
    } finally {
      this.#core.isBeingCleaned = false;
    }
  }

  *#clean(): Steps<number> {
    const { stats } = this.#context;
    const { segments, config } = this.#core;
    yield* this.#buildMap();
    const endOffset = this.#map.latestOffset + 1;
    stats.onMapCompleted(this.#map.utilization, this.#core.resources.environment.clock.monotonicMs());
    // Rewrite every segment that starts below the end of the map, but never the active segment.
    const count = segments.floor(endOffset - 1) + 1;
    const toClean = segments.all().slice(0, Math.min(count, segments.count - 1));
    const groups = groupSegments(toClean, {
      segmentBytes: config.segmentBytes,
      indexBytes: config.indexSizeMaxBytes,
      endOffset: segments.at(toClean.length)?.baseOffset ?? endOffset,
    });
    const transactions = new CleanedTransactions((aborted) => this.#retainedAborts.push(aborted));
    const { active } = segments;
    while (groups.length > 0) {
      this.#checkNotAborted();
      const output = new CleanedSegment(this.#core, groups[0] as [Segment, ...Segment[]]);
      try {
        // A swap takes more fsyncs than a roll, so one swap per group would fall behind a rolling log.
        do yield* this.#cleanGroup(groups.shift() as Segment[], output, transactions);
        while (segments.active !== active && this.#canAdd(groups[0], output));
        yield* this.#swapIn(output);
      } catch (error) {
        this.#discard(output);
        throw error;
      }
    }
    this.#core.offsets.cleaned = endOffset;
    return endOffset;
  }

  // Phase 1: build the offset map.

  *#buildMap(): Steps<void> {
    const { firstDirtyOffset, firstUncleanableOffset } = this.#range;
    const { segments, scanner } = this.#core;
    const transactions = new CleanedTransactions(() => undefined);
    const dirty = segments
      .all()
      .slice(Math.max(segments.floor(firstDirtyOffset), 0))
      .filter(({ baseOffset }) => baseOffset < firstUncleanableOffset);
    for (const [i, segment] of dirty.entries()) {
      this.#source = segment;
      this.#checkNotAborted();
      const end = dirty[i + 1]?.baseOffset ?? firstUncleanableOffset;
      transactions.enterSegment(this.#abortedIn(Math.max(firstDirtyOffset, segment.baseOffset), end));
      const outcome = seekBatch(this.#core, segment, firstDirtyOffset);
      if (outcome === 'corrupt')
        throw new UncleanableLogError(`Records are missing from ${segment.file.path}`);
      this.#startReading(segment, outcome === 'found' ? scanner.position : segment.sizeBytes, end);
      while (yield* this.#reader.fill()) {
        const { filledBytes } = this.#reader;
        yield* this.#context.throttle.acquire(filledBytes);
        this.#context.stats.addMapBytesRead(filledBytes);
        while (this.#reader.next()) {
          const run = yield* this.#readRun(() => this.#decideMapping(transactions));
          if (yield* this.#jobs.map(run)) continue;
          this.#source = null;
          return;
        }
      }
      // The map covers the whole segment, including any offset gap at its end.
      this.#map.latestOffset = Math.max(this.#map.latestOffset, end - 1);
    }
    this.#source = null;
  }

  /**
   * Reads the current log entry and the magic 2 batches that follow it in the chunk, and calls `decide` with
   * the view on each batch. A legacy entry is converted to magic 2 batches and forms its own run.
   * @throws UncleanableLogError
   */
  *#readRun(decide: (isConverted: boolean) => number): Steps<BatchRun> {
    const { magic, buffer, start } = this.#reader;
    const isConverted = magic !== CURRENT_MAGIC;
    const batches = isConverted
      ? Buffer.concat(yield* convertLegacy(buffer, start, this.#core.resources.environment.compute))
      : this.#reader.takeBatches(MAX_RUN_BATCHES);
    const decisions: number[] = [];
    const view = this.#view.moveTo(batches, 0);
    for (; view.start < batches.length; view.start += view.sizeBytes) {
      if (this.#limits === null && this.#isPastHorizon()) this.#limits = yield* this.#findRemovalLimits();
      decisions.push(decide(isConverted));
      this.#advanceOffset();
    }
    return { batches, decisions: new Uint8Array(decisions), isConverted };
  }

  /** @throws UncleanableLogError if the current batch is out of order */
  #advanceOffset(): void {
    const { baseOffset, endOffset } = this.#view;
    if (baseOffset < this.#nextOffset || endOffset > this.#endOffset || endOffset <= baseOffset) {
      this.#checkPrecedingCrcs();
      throw new UncleanableLogError(
        `Batch at offset ${baseOffset} has invalid offsets; they must be in the range ` +
          `[${this.#nextOffset}, ${this.#endOffset})`,
      );
    }
    this.#nextOffset = endOffset;
  }

  /**
   * The CRCs of a run are verified only by its job. A corrupt header earlier in the run must not be reported
   * as a problem with the current batch.
   * @throws UncleanableLogError
   */
  #checkPrecedingCrcs(): void {
    const { buffer, start } = this.#view;
    for (const batch = new BatchView().moveTo(buffer, 0); batch.start < start; batch.start += batch.sizeBytes)
      checkCrc(batch, this.#core.compute);
  }

  #startReading(segment: Segment, position: number, endOffset: number): void {
    this.#nextOffset = segment.baseOffset;
    this.#endOffset = endOffset;
    this.#reader.startReading(segment.file, position, segment.sizeBytes);
  }

  #decideMapping(transactions: CleanedTransactions): number {
    const view = this.#view;
    this.#context.stats.addMapRecordsRead(view.recordCount);
    // Markers and aborted records are not mapped. `isObsoleteMarker` is called only to end the marker's
    // transaction.
    if (view.isControl) transactions.isObsoleteMarker(view);
    else if (!transactions.isAborted(view)) return 0;
    return BatchDecision.discardRecords;
  }

  /**
   * Returns the aborted transactions that overlap `[start, end)`.
   * @throws DiskError
   */
  #abortedIn(start: number, end: number): AbortedTransaction[] {
    const { segments } = this.#core;
    const found: AbortedTransaction[] = [];
    for (let i = Math.max(segments.floor(start), 0); i < segments.count; i++) {
      if ((segments.at(i) as Segment).txnIndex.collectAbortedTransactions(start, end, found)) break;
    }
    return found;
  }

  // Phase 2: rewrite the segments.

  *#cleanGroup(
    group: readonly Segment[],
    output: CleanedSegment,
    transactions: CleanedTransactions,
  ): Steps<void> {
    const { gaps } = this.#core;
    const { stats, throttle } = this.#context;
    this.#sources = [...this.#sources, ...group];
    const groupEndOffset = this.#endOffsetOf(group);
    output.segment.createdMs = (group.at(-1) as Segment).createdMs;
    for (const [i, segment] of group.entries()) {
      this.#source = segment;
      this.#checkNotAborted();
      const end = group[i + 1]?.baseOffset ?? groupEndOffset;
      transactions.enterSegment(this.#abortedIn(segment.baseOffset, end));
      this.#startReading(segment, 0, end);
      let digest = EMPTY_GAP_DIGEST;
      const decide = (isConverted: boolean): number => {
        const { buffer, start, baseOffset, endOffset, recordCount } = this.#view;
        if (!isConverted && !gaps.explainsInnerGap(this.#expectedOffset, baseOffset)) {
          this.#checkPrecedingCrcs();
          throw this.#reportMissingRecords(segment);
        }
        if (!isConverted) digest = addGap(digest, this.#nextOffset, baseOffset);
        stats.addRecordsRead(recordCount);
        if (endOffset === groupEndOffset)
          this.#lastHeader = new BatchView().moveTo(
            Buffer.copyBytesFrom(buffer, start, BATCH_HEADER_BYTES),
            0,
          );
        return this.#decideRetention(transactions);
      };
      while (yield* this.#reader.fill()) {
        const { filledBytes } = this.#reader;
        yield* throttle.acquire(filledBytes);
        stats.addBytesRead(filledBytes);
        while (this.#reader.next()) {
          yield* this.#jobs.filter(yield* this.#readRun(decide), output);
          for (const aborted of this.#retainedAborts.splice(0)) output.segment.addAborted(aborted);
        }
      }
      if (!gaps.explainsTailGap(this.#expectedOffset, end)) throw this.#reportMissingRecords(segment);
      if (gaps.contradicts(gapDigestOf(segment, end, digest)))
        throw new UncleanableLogError(`A batch in ${segment.file.path} has a corrupt base offset`);
    }
  }

  #endOffsetOf(group: readonly Segment[]): number {
    const { segments } = this.#core;
    return (segments.at(segments.all().indexOf(group.at(-1) as Segment) + 1) as Segment).baseOffset;
  }

  #canAdd(group: readonly Segment[] | undefined, output: CleanedSegment): boolean {
    if (group === undefined) return false;
    this.#checkNotAborted();
    const limits = { segmentBytes: this.#core.config.segmentBytes, endOffset: this.#endOffsetOf(group) };
    return canShareOutput([...this.#sources, ...group], output.segment, limits);
  }

  *#swapIn(output: CleanedSegment): Steps<void> {
    const { gaps, compute } = this.#core;
    // Keep at least the header of the last batch, so that the output still ends where the next segment
    // begins.
    if (this.#lastHeader !== null && output.endOffset < this.#lastHeader.endOffset)
      output.addBatches(emptyBatch(this.#lastHeader, compute));
    this.#lastHeader = null;
    yield* this.#jobs.write(output);
    yield* output.finish();
    this.#checkNotAborted();
    const endOffset = this.#endOffsetOf(this.#sources);
    gaps.allowInnerGapsBelow(endOffset);
    gaps.allowTailGap(output.endOffset, endOffset);
    yield* swapSegments(this.#core, this.#deleter, {
      sources: this.#sources,
      output,
      endOffset,
      check: () => this.#checkNotAborted(),
    });
    this.#sources = [];
    this.#source = null;
  }

  get #expectedOffset(): number {
    return Math.max(this.#nextOffset, this.#core.offsets.localStart);
  }

  /** Cleaning would make the loss indistinguishable from compaction. */
  #reportMissingRecords(segment: Segment): UncleanableLogError {
    this.#checkNotAborted();
    this.#core.onRecordsMissing(segment, this.#expectedOffset);
    return new UncleanableLogError(`Records are missing from ${segment.file.path}`);
  }

  #decideRetention(transactions: CleanedTransactions): number {
    const view = this.#view;
    const isObsoleteMarker = view.isControl && transactions.isObsoleteMarker(view);
    const hasExpired = this.#hasExpired();
    const discardRecords = view.isControl ? isObsoleteMarker && hasExpired : transactions.isAborted(view);
    return (
      (discardRecords ? BatchDecision.discardRecords : 0) |
      (this.#isLastBatchOfProducer() ? BatchDecision.retainIfEmpty : 0) |
      (isObsoleteMarker ? BatchDecision.obsoleteMarker : 0) |
      (hasExpired ? BatchDecision.removeTombstones : 0)
    );
  }

  /**
   * Whether the producer state depends on the current batch: it is an active producer's last data batch, or a
   * marker with the current epoch of a producer that has no data batches.
   */
  #isLastBatchOfProducer(): boolean {
    const view = this.#view;
    if (!view.hasProducerId) return false;
    const entry = this.#core.producers.get(view.producerId);
    if (entry === null) return false;
    const last = entry.lastBatch;
    return last === null
      ? view.isControl && view.producerEpoch === entry.epoch
      : view.lastOffset === last.lastOffset;
  }

  /** Whether the tombstones or the marker of the current batch may be removed. */
  #hasExpired(): boolean {
    const { tombstoneReader } = this.#core;
    if (tombstoneReader !== null && this.#view.endOffset > tombstoneReader.offset) return false;
    if (!this.#isPastHorizon()) return false;
    const isNeeded = this.#isNeededByReplicas();
    if (isNeeded) this.#context.stats.batchesKeptForReplicas++;
    return !isNeeded;
  }

  #isPastHorizon(): boolean {
    return (deleteHorizonOf(this.#view) ?? Infinity) <= this.#nowMs;
  }

  #isNeededByReplicas(): boolean {
    const view = this.#view;
    const { endOffset, markerHorizonMs } = this.#limits ?? KEEP_ALL;
    if (view.endOffset > endOffset || !this.#isFullyReplicated()) return true;
    if (!view.isControl || endOffset === Infinity) return false;
    // A dirty marker has its horizon from another replica, and it is unknown how far that one had compacted.
    if (view.endOffset > this.#range.firstDirtyOffset) return true;
    return (deleteHorizonOf(view) ?? Infinity) > markerHorizonMs;
  }

  #isFullyReplicated(): boolean {
    const { resources, topic, partition } = this.#core;
    return resources.isFullyReplicated(topic, partition);
  }

  *#findRemovalLimits(): Steps<RemovalLimits> {
    const askPeers = this.#context.lowestPeerCleanedOffset;
    if (!this.#isFullyReplicated()) return KEEP_ALL;
    const peerOffset = askPeers === undefined ? Infinity : yield* awaitResult(askPeers);
    this.#checkNotAborted();
    return advanceRemovalLimits(this.#core, peerOffset, this.#nowMs);
  }

  /** @throws CleaningAbortedError if the pass was stopped or the log has changed since it started */
  #checkNotAborted(): void {
    const core = this.#core;
    const isRemoved = (segment: Segment): boolean =>
      core.segments.at(core.segments.floor(segment.baseOffset)) !== segment;
    if (this.#context.isStopped() || core.offline)
      throw new CleaningAbortedError('the cleaner was stopped, or the log is offline or being moved');
    if (core.truncationCount !== this.#truncationCount)
      throw new CleaningAbortedError('the log was truncated');
    if (core.isRepairing) throw new CleaningAbortedError('the log is being repaired');
    if (!core.config.cleanupPolicy.includes('compact'))
      throw new CleaningAbortedError('the topic is no longer compacted');
    if (this.#source !== null && isRemoved(this.#source))
      throw new CleaningAbortedError('segments were deleted');
    if (this.#sources.some(isRemoved)) throw new CleaningAbortedError('segments were deleted');
  }

  /**
   * Deletes an output segment unless it was swapped in. Files that cannot be deleted are cleaned up at the
   * next startup.
   */
  #discard(output: CleanedSegment): void {
    try {
      output.discard();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      if (!this.#core.offline)
        this.#core.logger.warn('Failed to delete temporary log cleaner files', {
          event: 'cleaner.temp_file_delete_failed',
          error,
        });
    }
  }
}
