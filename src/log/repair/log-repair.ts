import { ErrorCode } from '../../base/errors.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import { legacyEntryAt } from '../../records/legacy.ts';
import { ChunkReader } from '../cleaner/chunk-reader.ts';
import { CleanedSegment } from '../cleaner/cleaned-segment.ts';
import { CleaningAborted, UncleanableLog } from '../cleaner/cleaning-error.ts';
import { swapSegments } from '../cleaner/segment-swap.ts';
import type { LogCore } from '../log-core.ts';
import { newScanner } from '../log-resources.ts';
import { hasLostEnd } from '../offset-gaps.ts';
import type { Segment } from '../segment.ts';
import type { SegmentDeleter } from '../segment-deleter.ts';
import { isShortage } from '../shortage.ts';
import {
  findSoundAfter,
  fitsAfterGap,
  isSoundBatch,
  type OffsetBounds,
  type SoundPlace,
} from './sound-batches.ts';

const CHUNK_BYTES = 256 * 1024;
/** How often to check whether the cleaner has finished with the log. */
const CLEANING_MS = 5;

export interface RepairTools {
  readonly deleter: SegmentDeleter;
  /** See `PartitionLog.sealActive`. */
  readonly seal: () => Steps<void>;
}

/**
 * Corrupt offset ranges that no replica can supply and that are left in place. Maps start offset to exclusive
 * end offset.
 */
export type GivenUp = Map<number, number>;

/** Receives `NONE` if the step succeeded. */
export type RepairCallback = (errorCode: ErrorCode, errorMessage: string | null) => void;

/** The state of a segment that is being rewritten. */
interface Rewrite {
  readonly source: Segment;
  readonly into: CleanedSegment;
  /** Base offset of the next segment. */
  readonly endOffset: number;
  /** The current position in the source segment. */
  position: number;
  /** End offset of the last batch added to the output. */
  nextOffset: number;
  /** Start offset of the corrupt range being replaced. */
  damagedOffset: number;
  /** Where valid local batches resume. Null unless the repair is waiting for the leader's batches. */
  resume: SoundPlace | null;
}

/**
 * Replaces the corrupt batches of a log with the leader's copies. Valid batches are always kept, so an
 * interrupted repair never loses data. As in compaction, a corrupt segment is rewritten to temporary files
 * and swapped in when complete.
 *
 * ```
 * scan ──corrupt──▶ copy valid batches ──corrupt──▶ fetch from leader ──▶ copy … ──▶ swap ──▶ scan …
 *   └── no corruption up to the log end ──▶ complete
 * ```
 *
 * Calls must not overlap, and the log must receive no appends during the repair.
 */
export class LogRepair {
  /** Everything below this offset is valid, so a later repair may start here. */
  soundOffset: number;
  /** The offset to fetch from the leader, or -1 if no batches are needed. */
  wantedOffset = -1;
  replaced = 0;
  readonly #core: LogCore;
  readonly #tools: RepairTools;
  readonly givenUp: GivenUp;
  readonly #reader: ChunkReader;
  readonly #view = new BatchView();
  #cuts: number;
  #rewrite: Rewrite | null = null;
  #isStopped = false;
  #isWhole = false;

  constructor(core: LogCore, tools: RepairTools, soundOffset: number, givenUp: GivenUp) {
    this.#core = core;
    this.#tools = tools;
    this.givenUp = givenUp;
    this.#cuts = core.cuts;
    this.soundOffset = soundOffset;
    this.#reader = new ChunkReader(core.resources.environment.disk, CHUNK_BYTES, () => this.#check());
  }

  /** Whether the repair has reached the end of the log. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /** Runs until the repair needs batches from the leader or is complete. */
  advance(done: RepairCallback): void {
    this.#run(this.#advance(), done);
  }

  /**
   * Applies the leader's batches from `fetchOffset` on and continues like `advance`. Fails with
   * `CORRUPT_MESSAGE` if they are corrupt too.
   * @param records owned by the repair until `done` is called
   */
  take(records: Buffer, done: RepairCallback): void {
    this.#run(this.#take(records), done);
  }

  /** Leaves the corrupt batch in place because no replica has a valid copy, and continues like `advance`. */
  giveUp(done: RepairCallback): void {
    this.#run(this.#keepWanted(), done);
  }

  /**
   * Aborts the running step at its next check and deletes its partial output. Segments already repaired are
   * kept.
   */
  stop(): void {
    this.#isStopped = true;
  }

  /** Deletes the partial output. No step may be running. */
  discard(): void {
    const rewrite = this.#rewrite;
    this.#rewrite = null;
    this.wantedOffset = -1;
    this.#core.isRepairing = false;
    if (rewrite === null || this.#core.segments.all().includes(rewrite.into.segment)) return;
    try {
      rewrite.into.segment.moved(this.#core.place.path);
      rewrite.into.segment.removeFiles();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#core.logger.debug('Failed to delete temporary repair files; the next startup will delete them', {
        event: 'replica.repair_cleanup_failed',
        error,
      });
    }
  }

  #run(steps: Steps<void>, done: RepairCallback): void {
    this.#core.isRepairing = true;
    runSteps(this.#core.resources.environment.clock, steps, (error) => {
      if (error === null) return done(ErrorCode.NONE, null);
      if (error instanceof CorruptLeader) return done(ErrorCode.CORRUPT_MESSAGE, error.message);
      this.discard();
      // If the log was truncated or closed, or the repair was stopped, the next step starts from the current
      // state.
      this.#cuts = this.#core.cuts;
      if (error instanceof CleaningAborted) return done(ErrorCode.NONE, null);
      if (error instanceof DiskError || error instanceof OldFormat)
        return done(ErrorCode.KAFKA_STORAGE_ERROR, error.message);
      throw error;
    });
  }

  *#advance(): Steps<void> {
    const { clock } = this.#core.resources.environment;
    while (this.#core.isBeingCleaned)
      yield (resume) => void clock.schedule(clock.monotonicMs() + CLEANING_MS, resume);
    this.#check();
    while (this.wantedOffset < 0 && !this.#isWhole) {
      if (this.#rewrite === null) {
        const damaged = yield* this.#findDamaged();
        if (damaged !== null) yield* this.#begin(damaged);
        this.#isWhole = damaged === null;
      } else if (yield* this.#copySound(this.#rewrite)) {
        yield* this.#finish(this.#rewrite);
      }
    }
  }

  /** Returns the first segment from `verifiedOffset` on that has a corrupt batch. */
  *#findDamaged(): Steps<Segment | null> {
    const { segments, offsets } = this.#core;
    const from = Math.max(this.soundOffset, offsets.start);
    for (let i = Math.max(segments.floor(from), 0); i < segments.count; i++) {
      const segment = segments.at(i) as Segment;
      const endOffset = this.#endOf(segment);
      const bounds = { nextOffset: segment.baseOffset, endOffset };
      if (!(yield* this.#readSound(segment, 0, bounds, () => {}))) return segment;
      this.soundOffset = endOffset;
    }
    return null;
  }

  #endOf(segment: Segment): number {
    const { segments, offsets } = this.#core;
    return segments.at(segments.floor(segment.baseOffset) + 1)?.baseOffset ?? offsets.end;
  }

  /**
   * Points the view at each valid batch from `position` on and calls `visit`. Returns true if the rest of the
   * segment is valid and complete.
   */
  *#readSound(
    segment: Segment,
    position: number,
    bounds: OffsetBounds,
    take: (sizeBytes: number) => void,
    written: () => Steps<void> = nothing,
  ): Steps<boolean> {
    const reader = this.#reader;
    let { nextOffset } = bounds;
    let endPosition = position;
    try {
      reader.over(segment.file, position, segment.sizeBytes);
      while (yield* fill(reader)) {
        while (reader.next()) {
          const view = this.#view.at(reader.buffer, reader.start);
          const { endOffset } = bounds;
          if (!isSoundBatch(this.#core, view, reader.sizeBytes, { nextOffset, endOffset })) return false;
          const followsGap = view.magic === CURRENT_MAGIC && view.baseOffset > nextOffset;
          nextOffset = endOf(view);
          endPosition += reader.sizeBytes;
          if (followsGap && !fitsAfterGap(this.#core, segment, { endPosition, endOffset: nextOffset }))
            return false;
          take(reader.sizeBytes);
        }
        yield* written();
        yield;
      }
    } catch (error) {
      if (!(error instanceof UncleanableLog)) throw error;
      return false;
    } finally {
      this.#view.release();
    }
    return nextOffset === bounds.endOffset || mayLackItsEnd(this.#core, segment);
  }

  *#begin(damaged: Segment): Steps<void> {
    if (damaged === this.#core.segments.active) yield* this.#tools.seal();
    this.#check();
    this.#rewrite = {
      source: damaged,
      into: new CleanedSegment(this.#core, [damaged]),
      endOffset: this.#endOf(damaged),
      position: 0,
      nextOffset: damaged.baseOffset,
      damagedOffset: damaged.baseOffset,
      resume: null,
    };
  }

  /** Copies valid batches up to the next corrupt range. Returns true at the end of the segment. */
  *#copySound(rewrite: Rewrite): Steps<boolean> {
    const { source, into, endOffset } = rewrite;
    const take = (sizeBytes: number): void => {
      const { buffer, start, magic } = this.#view;
      if (magic !== CURRENT_MAGIC) throw new OldFormat(source.file.path);
      into.take(buffer, start, sizeBytes);
      rewrite.position += sizeBytes;
      rewrite.nextOffset = this.#view.endOffset;
    };
    const write = function* (): Steps<void> {
      yield* into.write();
    };
    const bounds = { nextOffset: rewrite.nextOffset, endOffset };
    const isEnd = yield* this.#readSound(source, rewrite.position, bounds, take, write);
    yield* into.write();
    if (isEnd) return true;
    const { position, nextOffset } = rewrite;
    const resume =
      position < source.sizeBytes
        ? findSoundAfter(this.#core, source, position, { nextOffset, endOffset })
        : { position, offset: endOffset };
    rewrite.resume = resume;
    rewrite.damagedOffset = nextOffset;
    // Records below the log start offset need no repair, and the leader may no longer have them.
    if (resume.offset <= this.#core.offsets.start || this.givenUp.has(nextOffset)) yield* this.#keep(rewrite);
    else this.wantedOffset = Math.max(nextOffset, this.#core.offsets.start);
    return false;
  }

  *#keepWanted(): Steps<void> {
    const rewrite = this.#rewrite;
    if (rewrite !== null && rewrite.resume !== null) {
      const { nextOffset, damagedOffset, resume } = rewrite;
      const own = this.#ownBatch(rewrite);
      // Without a readable header, it is unknown which corrupt bytes the leader's batches have already
      // replaced.
      const isMixed = own === null && nextOffset > damagedOffset;
      this.givenUp.set(isMixed ? damagedOffset : nextOffset, own?.offset ?? resume.offset);
      if (isMixed) this.discard();
      else yield* this.#keep(rewrite);
      this.#core.isRepairing = true;
    }
    yield* this.#advance();
  }

  /**
   * Copies corrupt bytes unchanged: one batch if its header is readable, and otherwise the whole corrupt
   * range.
   */
  *#keep(rewrite: Rewrite): Steps<void> {
    const { source, into } = rewrite;
    const own = this.#ownBatch(rewrite);
    const start = own?.start ?? rewrite.position;
    const end = own ?? (rewrite.resume as SoundPlace);
    const bytes = Buffer.allocUnsafe(end.position - start);
    source.file.read(start, bytes, 0, bytes.length);
    into.keep(bytes, end.offset - 1);
    yield* into.write();
    rewrite.resume = end;
    this.#goOn(rewrite, end.offset);
  }

  /**
   * Locates the corrupt local batch at `nextOffset` by its header. Returns its start, end position and end
   * offset, or null if there is no plausible header.
   */
  #ownBatch({ source, position, nextOffset, resume }: Rewrite): (SoundPlace & { start: number }) | null {
    const scanner = newScanner().over(source.file, position, (resume as SoundPlace).position);
    while (scanner.next() && scanner.baseOffset <= nextOffset) {
      const { baseOffset, lastOffset, position: start, endPosition } = scanner;
      if (baseOffset < nextOffset) continue;
      const isSane = lastOffset >= baseOffset && lastOffset < (resume as SoundPlace).offset;
      return isSane ? { start, position: endPosition, offset: lastOffset + 1 } : null;
    }
    return null;
  }

  #goOn(rewrite: Rewrite, nextOffset: number): void {
    rewrite.position = (rewrite.resume as SoundPlace).position;
    rewrite.nextOffset = nextOffset;
    rewrite.resume = null;
    this.wantedOffset = -1;
  }

  *#take(records: Buffer): Steps<void> {
    const rewrite = this.#rewrite;
    if (rewrite === null || rewrite.resume === null) return yield* this.#advance();
    this.#check();
    const until = rewrite.resume.offset;
    const { compute } = this.#core.resources.environment;
    const view = this.#view;
    const before = rewrite.nextOffset;
    let isComplete = false;
    let isCorrupt = false;
    for (let at = 0; !isComplete && at + BATCH_HEADER_BYTES <= records.length; ) {
      const { sizeBytes, baseOffset, endOffset, magic } = view.at(records, at);
      const isWhole = at + sizeBytes <= records.length;
      // A partial batch is legal only after a complete one.
      if (!isWhole && at > 0) break;
      const hasHeader = isWhole && sizeBytes >= BATCH_HEADER_BYTES && magic === CURRENT_MAGIC;
      isCorrupt = !hasHeader || !isCrcValid(compute, records, at, sizeBytes);
      if (isCorrupt) break;
      isComplete = baseOffset >= until;
      if (!isComplete && baseOffset >= rewrite.nextOffset) {
        rewrite.into.take(records, at, sizeBytes);
        rewrite.nextOffset = endOffset;
        this.replaced++;
        isComplete = endOffset >= until;
      }
      at += sizeBytes;
    }
    // Write before throwing, because the caller regains ownership of `records` when the step ends.
    yield* rewrite.into.write();
    if (isCorrupt && rewrite.nextOffset === before) throw new CorruptLeader(before);
    if (isComplete && rewrite.nextOffset < until && rewrite.resume.position === rewrite.source.sizeBytes) {
      // The leader has the same gap at the end of the segment.
      rewrite.source.mayEndEarly = true;
      rewrite.into.segment.mayEndEarly = true;
      this.#core.irregularities.add(`gap-after ${rewrite.source.baseOffset}`);
    }
    if (isComplete) this.#goOn(rewrite, rewrite.nextOffset);
    else this.wantedOffset = Math.max(rewrite.nextOffset, this.wantedOffset);
    return yield* this.#advance();
  }

  *#finish(rewrite: Rewrite): Steps<void> {
    const { source, into } = rewrite;
    for (let i = 0; i < source.txnIndex.count; i++) into.segment.addAborted(source.txnIndex.at(i));
    yield* into.finish();
    yield* swapSegments(this.#core, this.#tools.deleter, {
      sources: [source],
      cleaned: into.segment,
      check: () => this.#check(),
    });
    this.soundOffset = rewrite.endOffset;
    this.#core.repairs++;
    this.#rewrite = null;
  }

  /** @throws CleaningAbortedError if the repair was stopped or the log has changed */
  #check(): void {
    const { segments, offline, cuts } = this.#core;
    const source = this.#rewrite?.source;
    if (this.#isStopped || offline) throw new CleaningAborted('the repair was stopped');
    if (cuts !== this.#cuts) throw new CleaningAborted('the log was truncated');
    if (source !== undefined && !segments.all().includes(source))
      throw new CleaningAborted('the segment was deleted');
  }
}

/** Like `ChunkReader.fill`, but treats unreadable bytes as corrupt. @throws UncleanableLogError, DiskError */
function* fill(reader: ChunkReader): Steps<boolean> {
  try {
    return yield* reader.fill();
  } catch (error) {
    if (!(error instanceof DiskError) || isShortage(error)) throw error;
    throw new UncleanableLog(error.message, { cause: error });
  }
}

/** Thrown when the leader's copy of the batch is corrupt too. */
class CorruptLeader extends Error {
  constructor(offset: number) {
    super(`The leader's batch at offset ${offset} is corrupt`);
  }
}

/** Thrown for a segment with magic 0 or 1 entries. */
class OldFormat extends Error {
  constructor(path: string) {
    super(`${path} contains batches in a legacy format and cannot be repaired`);
  }
}

/** Whether a gap between the segment's last batch and the next segment is legal. */
function mayLackItsEnd(core: LogCore, segment: Segment): boolean {
  const { config, offsets, segments, scanner } = core;
  if (config.cleanupPolicy.includes('compact') || offsets.cleaned > segment.baseOffset) return true;
  const next = segments.at(segments.floor(segment.baseOffset) + 1);
  return next === undefined ? segment.mayEndEarly : !hasLostEnd(segment, scanner);
}

/** Returns the offset after a batch of any magic. */
function endOf(view: BatchView): number {
  return view.magic === CURRENT_MAGIC
    ? view.endOffset
    : legacyEntryAt(view.buffer, view.start).lastOffset + 1;
}

function* nothing(): Steps<void> {
  // Nothing to write.
}
