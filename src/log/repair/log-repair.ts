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

/** Bytes that are read at once. */
const CHUNK_BYTES = 256 * 1024;
/** How often it is looked whether a cleaner has left the log. */
const CLEANING_MS = 5;

/** What a repair is given beside the log. */
export interface RepairTools {
  readonly deleter: SegmentDeleter;
  /** See `PartitionLog.sealActive`. */
  readonly seal: () => Steps<void>;
}

/** Ranges of damaged batches that no replica has, which are left as they are: ends (exclusive) by starts. */
export type GivenUp = Map<number, number>;

/** Why a step did not succeed, `NONE` if it did. */
export type RepairCallback = (errorCode: ErrorCode, errorMessage: string | null) => void;

/** A segment that is written again. */
interface Rewrite {
  readonly source: Segment;
  readonly into: CleanedSegment;
  /** Where the next segment begins. */
  readonly endOffset: number;
  /** How far the source has been gone through. */
  position: number;
  /** Where the last batch that was taken ends. */
  nextOffset: number;
  /** Where the damage began that is being mended. */
  damagedOffset: number;
  /** Where the log's own batches go on, while those of the leader are wanted; else null. */
  resume: SoundPlace | null;
}

/**
 * Replaces the damaged batches of a log by those of its leader. All that is sound stays, so that the log
 * never has less than before, whenever the repair ends. A segment with damage is written again beside the
 * log, as a cleaner does, and swapped in when it is whole.
 *
 * ```
 * check segments ──damage──▶ copy sound batches ──damage──▶ wanted ──take──▶ copy … ──▶ swap ──▶ check …
 *        └──────────── no damage up to the log end ────────────▶ whole
 * ```
 *
 * One call at a time. Nothing may be appended to the log meanwhile.
 */
export class LogRepair {
  /** Everything below is sound; a later repair may begin there. */
  soundOffset: number;
  /** Where the leader's batches are wanted from, -1 while none are. */
  wantedOffset = -1;
  /** Batches that were replaced. */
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

  /** True once no damage is left. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /** Goes on until batches of the leader are wanted or the log is whole; `done` in any case. */
  advance(done: RepairCallback): void {
    this.#run(this.#advance(), done);
  }

  /**
   * Takes what the leader has from `wantedOffset` on, and goes on as `advance`. `CORRUPT_MESSAGE` if the
   * leader's bytes are damaged, too. @param records belong to the repair until `done`
   */
  take(records: Buffer, done: RepairCallback): void {
    this.#run(this.#take(records), done);
  }

  /** No replica has the batch that is wanted: it stays as it is. Goes on as `advance`. */
  giveUp(done: RepairCallback): void {
    this.#run(this.#keepWanted(), done);
  }

  /** Ends what is under way soon, and removes what is half written. The log is as it was or better. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Removes what is half written; nothing may be under way. */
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
      // The log was cut or closed, or the repair was stopped: it begins again with what there is.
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

  /** The first segment with a damaged batch, from `soundOffset` on. */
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
   * Passes the sound batches from `position` on to `take`, each under the view. @returns false at the first
   * damaged one, true at the end of a segment that lacks nothing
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

  /** @returns true at the end of the segment; else batches of the leader are wanted, or it is to go on */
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
    // What was deleted needs no repair, and no leader may have it.
    if (resume.offset <= this.#core.offsets.start || this.givenUp.has(nextOffset)) yield* this.#keep(rewrite);
    else this.wantedOffset = Math.max(nextOffset, this.#core.offsets.start);
    return false;
  }

  *#keepWanted(): Steps<void> {
    const rewrite = this.#rewrite;
    if (rewrite !== null && rewrite.resume !== null) {
      const { nextOffset, damagedOffset, resume } = rewrite;
      const own = this.#ownBatch(rewrite);
      // Of bytes that are no batch nobody can tell which the leader's batches have replaced.
      const isMixed = own === null && nextOffset > damagedOffset;
      this.givenUp.set(isMixed ? damagedOffset : nextOffset, own?.offset ?? resume.offset);
      if (isMixed) this.discard();
      else yield* this.#keep(rewrite);
      this.#core.isRepairing = true;
    }
    yield* this.#advance();
  }

  /** Takes over damaged bytes as they are: one batch, or all that is none. */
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
   * The damaged batch of the log itself at `nextOffset`, as far as its header can be believed: where it
   * begins and what follows. Null if there is none.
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
      // Only what follows a whole batch may be cut short.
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
    // Also before an error: the records are the caller's again then.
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

  /** @throws CleaningAborted if the log is not what it was, or the repair must end */
  #check(): void {
    const { segments, offline, cuts } = this.#core;
    const source = this.#rewrite?.source;
    if (this.#isStopped || offline) throw new CleaningAborted('the repair is stopped');
    if (cuts !== this.#cuts) throw new CleaningAborted('the log was cut');
    if (source !== undefined && !segments.all().includes(source))
      throw new CleaningAborted('the segment was deleted');
  }
}

/** `ChunkReader.fill`, for which unreadable bytes are corrupt. @throws UncleanableLog, DiskError */
function* fill(reader: ChunkReader): Steps<boolean> {
  try {
    return yield* reader.fill();
  } catch (error) {
    if (!(error instanceof DiskError) || isShortage(error)) throw error;
    throw new UncleanableLog(error.message, { cause: error });
  }
}

/** The batch that is wanted is damaged at the leader, too. */
class CorruptLeader extends Error {
  constructor(offset: number) {
    super(`The leader's batch at offset ${offset} is damaged`);
  }
}

/** A segment with batches of an old format. */
class OldFormat extends Error {
  constructor(path: string) {
    super(`${path} has batches of an old format and cannot be repaired`);
  }
}

/** True if the offsets of a sound segment may end before the next one begins. */
function mayLackItsEnd(core: LogCore, segment: Segment): boolean {
  const { config, offsets, segments, scanner } = core;
  if (config.cleanupPolicy.includes('compact') || offsets.cleaned > segment.baseOffset) return true;
  const next = segments.at(segments.floor(segment.baseOffset) + 1);
  return next === undefined ? segment.mayEndEarly : !hasLostEnd(segment, scanner);
}

/** Offset after a batch of any format. */
function endOf(view: BatchView): number {
  return view.magic === CURRENT_MAGIC
    ? view.endOffset
    : legacyEntryAt(view.buffer, view.start).lastOffset + 1;
}

function* nothing(): Steps<void> {
  // Without anything to write there is nothing to wait for.
}
