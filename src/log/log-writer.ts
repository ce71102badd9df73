import { assert } from '../base/assert.ts';
import { DiskError } from '../io/disk.ts';
import { type BatchView, CURRENT_MAGIC } from '../records/batch.ts';
import { highHalf, lowHalf } from '../records/int64.ts';
import { legacyEntryAt } from '../records/legacy.ts';
import { markerOf } from '../records/transaction-marker.ts';
import type { ProduceRules } from '../records/validate.ts';
import type { LaneHost } from './append-lane.ts';
import type { LaneEntry } from './lane-entry.ts';
import type { LogCore } from './log-core.ts';
import type { LogFlushing } from './log-flushing.ts';
import { type Incoming, MAX_RELATIVE, mustRoll } from './roll.ts';
import { createSegment, type Segment } from './segment.ts';
import { isReadOnly, isShortage } from './shortage.ts';

/**
 * Performs the log operations of the `AppendPipeline`: choosing and rolling segments, and publishing written
 * batches.
 */
export class LogWriter implements LaneHost {
  readonly #core: LogCore;
  readonly #flushing: LogFlushing;
  readonly #breakDown: (cause: Error) => void;
  /** Called after each publish. */
  onAppended: (() => void) | null = null;

  constructor(core: LogCore, flushing: LogFlushing, breakDown: (cause: Error) => void) {
    this.#core = core;
    this.#flushing = flushing;
    this.#breakDown = breakDown;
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

  segmentFor(entry: LaneEntry): Segment {
    const { segments, config, scanner, offsets } = this.#core;
    if (!mustRoll(segments.active, incomingOf(entry), config, scanner)) return segments.active;
    // Start the new segment at the log end offset if possible, so that recovery can distinguish a lost tail
    // from compaction.
    const isNear = entry.endOffset - 1 - offsets.end <= MAX_RELATIVE;
    return this.roll(isNear ? offsets.end : entry.baseOffset, entry.request.nowMs);
  }

  hasRoom(segment: Segment, pendingBytes: number, entry: LaneEntry): boolean {
    const { config, scanner } = this.#core;
    const limitBytes = Math.min(config.segmentBytes, MAX_RELATIVE);
    if (segment.sizeBytes + pendingBytes + entry.sizeBytes > limitBytes) return false;
    return !mustRoll(segment, incomingOf(entry), config, scanner);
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
      segment = createSegment(disk, core.place.path, baseOffset, nowMs);
    } catch (error) {
      if (error instanceof DiskError && !isShortage(error)) core.directory.fail(error);
      throw error;
    }
    this.setRollJitter(segment);
    this.preallocate(segment);
    sealed.seal();
    segments.push(segment);
    core.adopt(segment);
    core.tail.clear();
    core.directoryDirty = true;
    background.run((done) => sealed.indexes.persist(true, done), this.#besideFailed);
    background.run((done) => snapshots.write(baseOffset, producers, clock, done), this.#besideFailed);
    // Flush the sealed segment early to shorten recovery after a crash.
    this.#flushing.flushNow();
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
    const { config, logger } = this.#core;
    if (!config.preallocate) return;
    try {
      segment.preallocate(Math.min(config.segmentBytes, MAX_RELATIVE));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn('Failed to preallocate segment; it will grow on demand', {
        event: 'log.preallocation_failed',
        error,
      });
    }
  }

  /** Not fatal: the next flush writes the indexes from memory, and recovery works without a snapshot. */
  readonly #besideFailed = (error: DiskError): void => {
    this.#core.logger.warn('Failed to write an index or producer state snapshot; no records are lost', {
      event: 'log.auxiliary_write_failed',
      error,
    });
  };

  publishBatch(segment: Segment, batch: BatchView, reserved: boolean): void {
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
    this.#core.places.appended(segment, baseOffset, position, sizeBytes);
    if (batch.partitionLeaderEpoch !== epochs.latestEpoch)
      epochs.assign(batch.partitionLeaderEpoch, baseOffset);
    if (batch.hasProducerId) this.#publishProducer(segment, batch, reserved);
    if (baseOffset > offsets.end && !config.cleanupPolicy.includes('compact'))
      this.#core.irregularities.add('offset-gap');
    offsets.end = endOffset;
  }

  /** Publishes a replicated magic 0 or 1 entry, which has no base offset, leader epoch or producer. */
  #publishLegacy(segment: Segment, { buffer, start }: BatchView): void {
    const { offsets, config, tail } = this.#core;
    const { lastOffset, sizeBytes, maxTimestampMs } = legacyEntryAt(buffer, start);
    assert(lastOffset >= offsets.end, 'a batch must be published at or above the log end offset');
    const position = segment.sizeBytes;
    const times = { maxTimestampHigh: highHalf(maxTimestampMs), maxTimestampLow: lowHalf(maxTimestampMs) };
    segment.add({ lastOffset, position, sizeBytes, ...times }, config.indexIntervalBytes);
    tail.push(offsets.end, lastOffset + 1, position);
    offsets.end = lastOffset + 1;
  }

  #publishProducer(segment: Segment, batch: BatchView, reserved: boolean): void {
    const { producers } = this.#core;
    const marker = markerOf(batch);
    const aborted = reserved ? producers.publish(batch, marker) : producers.apply(batch, marker);
    if (aborted !== null) segment.addAborted(aborted);
  }

  published(): void {
    this.onAppended?.();
    this.#flushing.published();
  }

  broken(error: Error): void {
    this.#breakDown(error);
  }

  writeFailed(error: DiskError): void {
    // A read-only file system fails the whole directory, so that the controller moves its leaderships.
    if (isReadOnly(error)) this.#core.directory.fail(error);
    else if (error.code === 'ECUT') this.#breakDown(error);
    else {
      this.#core.failures.error('Failed to append to log; the write was rolled back', {
        event: 'log.append_failed',
        error,
      });
      this.#core.reportFailure(error);
    }
  }
}

function incomingOf(entry: LaneEntry): Incoming {
  return {
    sizeBytes: entry.sizeBytes,
    lastOffset: entry.endOffset - 1,
    maxTimestampMs: entry.maxTimestampMs,
    nowMs: entry.request.nowMs,
  };
}
