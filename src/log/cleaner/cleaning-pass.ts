import { DiskError } from '../../io/disk.ts';
import { BatchView, CURRENT_MAGIC } from '../../records/batch.ts';

import { RecordCursor } from '../../records/record-cursor.ts';
import type { LogCore } from '../log-core.ts';
import { findOffset } from '../offset-lookup.ts';
import type { Segment } from '../segment.ts';
import type { SegmentDeleter } from '../segment-deleter.ts';
import type { Steps } from '../../base/steps.ts';
import type { AbortedTransaction } from '../transaction-index.ts';
import { type BatchFate, deleteHorizonOf, filterBatch, type FilterRules, openBlock } from './batch-filter.ts';
import { ChunkReader } from './chunk-reader.ts';
import { CleanedSegment } from './cleaned-segment.ts';
import { CleanedTransactions } from './cleaned-transactions.ts';
import { CleaningAborted, UncleanableLog } from './cleaning-error.ts';
import type { CleaningRange } from './cleaning-range.ts';
import type { CleaningStats } from './cleaning-stats.ts';
import type { IoThrottle } from './io-throttle.ts';
import { convertLegacy } from './legacy-batches.ts';
import { OffsetMap, SLOT_BYTES } from './offset-map.ts';
import { groupSegments } from './segment-groups.ts';
import { swapSegments } from './segment-swap.ts';

const MIN_MAP_BYTES = 64 * SLOT_BYTES;
const RECORDS_PER_STEP = 64;

export interface CleaningTools {
  /** Maximum size of the offset map. */
  readonly mapBytes: number;
  /** Fraction of the offset map's slots that may be used. */
  readonly loadFactor: number;
  /** Size of the read buffer. */
  readonly bufferBytes: number;
  readonly throttle: IoThrottle;
  readonly stats: CleaningStats;
  /** Whether the pass must abort, because the broker is shutting down or the log may no longer be cleaned. */
  readonly isStopped: () => boolean;
}

/**
 * Compacts one log with Kafka's algorithm (KIP-58, KIP-354, KIP-534). It first maps each key in the dirty
 * section to its latest offset, until the map is full. It then rewrites the segments up to that point,
 * dropping superseded records, aborted records, and tombstones and markers past their delete horizon. Offsets
 * are preserved. Each group of segments is swapped in as soon as it is written.
 */
export class CleaningPass {
  readonly #core: LogCore;
  readonly #deleter: SegmentDeleter;
  readonly #range: CleaningRange;
  readonly #tools: CleaningTools;
  readonly #nowMs: number;
  readonly #cuts: number;
  readonly #map: OffsetMap;
  readonly #reader: ChunkReader;
  /** The current batch. */
  readonly #view = new BatchView();
  readonly #rules: FilterRules;
  /** The next batch must lie within `[#nextOffset, #endOffset)`. */
  #nextOffset = 0;
  #endOffset = 0;
  /** The segment being read. */
  #source: Segment | null = null;
  #sources: readonly Segment[] = [];

  constructor(core: LogCore, deleter: SegmentDeleter, range: CleaningRange, tools: CleaningTools) {
    const { disk, clock, random } = core.resources.environment;
    this.#core = core;
    this.#deleter = deleter;
    this.#range = range;
    this.#tools = tools;
    this.#nowMs = clock.wallMs();
    this.#cuts = core.cuts;
    const keys = range.firstUncleanableOffset - range.firstDirtyOffset;
    const wanted = Math.max(Math.ceil((keys + 1) / tools.loadFactor) * SLOT_BYTES, MIN_MAP_BYTES);
    this.#map = new OffsetMap(Math.min(wanted, tools.mapBytes), tools.loadFactor, random.bytes(16));
    this.#reader = new ChunkReader(disk, tools.bufferBytes, () => this.#check());
    this.#rules = {
      keeps: (cursor, offset, horizonMs) => this.#keeps(cursor, offset, horizonMs),
      newHorizonMs: this.#nowMs + core.config.deleteRetentionMs,
    };
  }

  /** Returns the new first dirty offset. @throws DiskError, CleaningAbortedError, UncleanableLogError */
  *run(): Steps<number> {
    if (this.#core.isRepairing) throw new CleaningAborted('the log is being repaired');
    this.#core.isBeingCleaned = true;
    try {
      return yield* this.#clean();
    } finally {
      this.#core.isBeingCleaned = false;
    }
  }

  *#clean(): Steps<number> {
    const { stats } = this.#tools;
    const { segments, config } = this.#core;
    yield* this.#buildMap();
    const endOffset = this.#map.latestOffset + 1;
    stats.mapped(this.#map.utilization, this.#core.resources.environment.clock.monotonicMs());
    const count = segments.floor(endOffset - 1) + 1;
    const cleaned = segments.all().slice(0, Math.min(count, segments.count - 1));
    const groups = groupSegments(cleaned, {
      segmentBytes: config.segmentBytes,
      indexBytes: config.indexSizeMaxBytes,
      endOffset: segments.at(cleaned.length)?.baseOffset ?? endOffset,
    });
    let transactions: CleanedSegment | null = null;
    const followed = new CleanedTransactions((aborted) => transactions?.segment.addAborted(aborted));
    for (const group of groups) {
      this.#check();
      transactions = new CleanedSegment(this.#core, group as [Segment, ...Segment[]]);
      try {
        yield* this.#cleanGroup(group, transactions, followed);
      } catch (error) {
        this.#discard(transactions.segment);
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
      this.#check();
      const end = dirty[i + 1]?.baseOffset ?? firstUncleanableOffset;
      transactions.enterSegment(this.#abortedIn(Math.max(firstDirtyOffset, segment.baseOffset), end));
      const isFound =
        segment.sizeBytes > 0 && findOffset(segment, scanner, Math.max(firstDirtyOffset, segment.baseOffset));
      this.#read(segment, isFound ? scanner.position : segment.sizeBytes, end);
      while (yield* this.#reader.fill()) {
        const { filledBytes } = this.#reader;
        yield* this.#tools.throttle.pass(filledBytes);
        this.#tools.stats.mapRead(filledBytes);
        while (this.#reader.next()) {
          if (yield* this.#eachBatch(() => this.#mapBatch(transactions))) continue;
          this.#source = null;
          return;
        }
      }
      this.#map.latestOffset = Math.max(this.#map.latestOffset, end - 1);
    }
    this.#source = null;
  }

  /**
   * Points the view at each batch of the current log entry and calls `visit`, until it returns false. A
   * legacy entry is first converted to magic 2 batches.
   */
  *#eachBatch(take: () => Steps<boolean>): Steps<boolean> {
    const { magic, buffer, start } = this.#reader;
    if (magic === CURRENT_MAGIC) {
      this.#moveTo(buffer, start);
      return yield* take();
    }
    for (const batch of yield* convertLegacy(buffer, start, this.#core.resources.environment.compute)) {
      this.#moveTo(batch, 0);
      if (!(yield* take())) return false;
    }
    return true;
  }

  /**
   * Moves the view to a batch and validates its offsets, which the CRC does not cover. @throws
   * UncleanableLogError
   */
  #moveTo(buffer: Buffer, start: number): void {
    const { baseOffset, endOffset } = this.#view.at(buffer, start);
    if (baseOffset < this.#nextOffset || endOffset > this.#endOffset || endOffset <= baseOffset)
      throw new UncleanableLog(
        `Batch at offset ${baseOffset} is outside the expected offset range ${this.#nextOffset} to ` +
          `${this.#endOffset}`,
      );
    this.#nextOffset = endOffset;
  }

  #read(segment: Segment, position: number, endOffset: number): void {
    this.#nextOffset = segment.baseOffset;
    this.#endOffset = endOffset;
    this.#reader.over(segment.file, position, segment.sizeBytes);
  }

  /** Returns false if the map is full. The map is then complete up to its `latestOffset`. */
  *#mapBatch(transactions: CleanedTransactions): Steps<boolean> {
    const view = this.#view;
    const { firstDirtyOffset } = this.#range;
    const map = this.#map;
    this.#tools.stats.mapRecords(view.recordCount);
    if (view.isControl) transactions.isMarkerOfNothing(view);
    else if (!transactions.isAborted(view) && view.recordCount > 0) {
      const { baseOffset } = view;
      const block = yield* openBlock(view, this.#core.resources.environment.compute);
      const cursor = new RecordCursor().over(block.buffer, block.start, block.end);
      for (let read = 1; cursor.next(); read++) {
        const offset = baseOffset + cursor.offsetDelta;
        if (cursor.keyStart >= 0 && offset >= firstDirtyOffset) {
          if (!map.put(block.buffer, cursor.keyStart, cursor.keyEnd, offset)) return false;
        }
        if (offset >= firstDirtyOffset) map.latestOffset = offset;
        if (read % RECORDS_PER_STEP === 0) yield;
      }
    }
    if (view.lastOffset >= firstDirtyOffset) map.latestOffset = view.lastOffset;
    return true;
  }

  /** Returns the aborted transactions that overlap `[start, end)`. @throws DiskError */
  #abortedIn(start: number, end: number): AbortedTransaction[] {
    const { segments } = this.#core;
    const found: AbortedTransaction[] = [];
    for (let i = Math.max(segments.floor(start), 0); i < segments.count; i++) {
      if ((segments.at(i) as Segment).txnIndex.collect(start, end, found)) break;
    }
    return found;
  }

  // Phase 2: rewrite the segments.

  *#cleanGroup(
    group: readonly Segment[],
    into: CleanedSegment,
    transactions: CleanedTransactions,
  ): Steps<void> {
    const { segments } = this.#core;
    const { stats, throttle } = this.#tools;
    this.#sources = group;
    const rest = segments.at(segments.all().indexOf(group.at(-1) as Segment) + 1) as Segment;
    for (const [i, segment] of group.entries()) {
      this.#source = segment;
      this.#check();
      const end = group[i + 1]?.baseOffset ?? rest.baseOffset;
      transactions.enterSegment(this.#abortedIn(segment.baseOffset, end));
      this.#read(segment, 0, end);
      while (yield* this.#reader.fill()) {
        const { filledBytes } = this.#reader;
        yield* throttle.pass(filledBytes);
        stats.read(filledBytes);
        const take = (): Steps<boolean> => this.#cleanBatch(into, transactions, rest.baseOffset);
        while (this.#reader.next()) yield* this.#eachBatch(take);
        const written = yield* into.write();
        stats.wrote(written);
        yield* throttle.pass(written);
      }
    }
    yield* into.finish();
    yield* swapSegments(this.#core, this.#deleter, {
      sources: group,
      cleaned: into.segment,
      check: () => this.#check(),
    });
    this.#sources = [];
    this.#source = null;
  }

  *#cleanBatch(into: CleanedSegment, transactions: CleanedTransactions, endOffset: number): Steps<boolean> {
    const view = this.#view;
    const { buffer, start, sizeBytes } = view;
    const fate = this.#fateOf(transactions, endOffset);
    const { compute } = this.#core.resources.environment;
    const filtered = yield* filterBatch(view, fate, this.#rules, compute);
    this.#tools.stats.filtered(filtered.recordsRead, filtered.recordsKept);
    if (filtered.kind === 'kept') into.take(buffer, start, sizeBytes);
    else if (filtered.kind === 'replaced') into.take(filtered.bytes, 0, filtered.bytes.length);
    return true;
  }

  #fateOf(transactions: CleanedTransactions, endOffset: number): BatchFate {
    const view = this.#view;
    const isMarkerOfNothing = view.isControl && transactions.isMarkerOfNothing(view);
    const horizonMs = deleteHorizonOf(view);
    const discards = view.isControl
      ? isMarkerOfNothing && this.#hasExpired(horizonMs)
      : transactions.isAborted(view);
    // Keep at least the header of the last batch, so that a cleaned segment still ends where the next one
    // begins.
    const staysEmpty = this.#isLastOfProducer() || view.endOffset === endOffset;
    return { discards, staysEmpty, isMarkerOfNothing };
  }

  /**
   * Whether the batch holds the last sequence of an active producer, or the epoch of a producer that has no
   * data batches.
   */
  #isLastOfProducer(): boolean {
    const view = this.#view;
    if (!view.hasProducerId) return false;
    const entry = this.#core.producers.get(view.producerId);
    if (entry === null) return false;
    const last = entry.lastBatch;
    return last === null
      ? view.isControl && view.producerEpoch === entry.epoch
      : view.lastOffset === last.lastOffset;
  }

  #keeps(cursor: RecordCursor, offset: number, horizonMs: number | null): boolean {
    if (this.#view.isControl || offset > this.#map.latestOffset) return true;
    if (cursor.keyStart < 0) {
      this.#tools.stats.invalidRecord();
      return false;
    }
    if (offset < this.#map.get(cursor.buffer, cursor.keyStart, cursor.keyEnd)) return false;
    return cursor.valueStart >= 0 || !this.#hasExpired(horizonMs);
  }

  /**
   * True if a tombstone or marker may be removed. A replica outside the ISR may have the records that it
   * deletes or aborts, and would serve them if it never received it.
   */
  #hasExpired(horizonMs: number | null): boolean {
    const { resources, topic, partition } = this.#core;
    return horizonMs !== null && horizonMs <= this.#nowMs && resources.isFullyReplicated(topic, partition);
  }

  /** @throws CleaningAbortedError if the pass was stopped or the log has changed since it started */
  #check(): void {
    const core = this.#core;
    const isGone = (segment: Segment): boolean =>
      core.segments.at(core.segments.floor(segment.baseOffset)) !== segment;
    if (this.#tools.isStopped() || core.offline) throw new CleaningAborted('the log is closed');
    if (core.cuts !== this.#cuts) throw new CleaningAborted('the log was truncated');
    if (core.isRepairing) throw new CleaningAborted('the log is being repaired');
    if (!core.config.cleanupPolicy.includes('compact'))
      throw new CleaningAborted('the topic is no longer compacted');
    if (this.#source !== null && isGone(this.#source)) throw new CleaningAborted('segments were deleted');
    if (this.#sources.some(isGone)) throw new CleaningAborted('segments were deleted');
  }

  /**
   * Deletes an output segment unless it was swapped in. Files that cannot be deleted are cleaned up at the
   * next startup.
   */
  #discard(segment: Segment): void {
    if (this.#core.segments.all().includes(segment)) return;
    try {
      segment.moved(this.#core.place.path);
      segment.removeFiles();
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
