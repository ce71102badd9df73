import { type DiskCallback, DiskError } from '../io/disk.ts';
import type { AppendLane } from './append-lane.ts';
import type { LogCore } from './log-core.ts';
import { newScanner } from './log-resources.ts';
import { findOffset } from './offset-lookup.ts';
import { replayProducers } from './producer-replay.ts';
import { ProducerState } from './producer-state.ts';
import { createSegment } from './segment.ts';
import type { SegmentDeleter } from './segment-deleter.ts';
import { finishSteps, runSteps, type Steps } from '../base/steps.ts';

/** The components of the log that a truncation needs. */
export interface TruncationHost {
  /** Paused during a truncation, so that concurrent appends are applied after it. */
  readonly lane: AppendLane;
  readonly deleter: SegmentDeleter;
  /** See `PartitionLog.whenIdle`. */
  readonly whenIdle: (done: () => void) => void;
  /** Lowers any checkpointed offsets that are ahead of the log. */
  readonly settleCheckpoints: (done: DiskCallback) => void;
  readonly breakDown: (cause: Error) => void;
}

/**
 * Truncates a log, partially or fully. It waits until the log is idle, lowers the checkpoints to the new end
 * offset, and then truncates the files. If the producer state depended on the removed batches, it is rebuilt
 * from the snapshots and the remaining batches.
 */
export class LogTruncation {
  readonly #core: LogCore;
  readonly #host: TruncationHost;
  #isRebuilding = false;

  constructor(core: LogCore, host: TruncationHost) {
    this.#core = core;
    this.#host = host;
  }

  /** Whether the producer state is being rebuilt, and may still reflect truncated batches. */
  get isRebuilding(): boolean {
    return this.#isRebuilding;
  }

  /** See `PartitionLog.truncateTo`. */
  truncateTo(offset: number, done: DiskCallback): void {
    const { offsets, segments, producers, epochs } = this.#core;
    this.#host.whenIdle(() => {
      if (offset >= offsets.end) {
        // The leader may not know an epoch that has no records yet.
        epochs.truncateFromEnd(offset);
        return done(null);
      }
      if (offset < segments.first.baseOffset) return this.truncateFullyAndStartAt(offset, done);
      return this.#cut(offset, done, () => {
        this.#core.cutFrom = Math.min(this.#core.cutFrom, offset);
        this.#isRebuilding = this.#cutFiles(offset);
        offsets.cut(offset);
        producers.transactions.setHighWatermark(offsets.highWatermark);
        epochs.truncateFromEnd(offset);
      });
    });
  }

  /** See `PartitionLog.truncateFullyAndStartAt`. */
  truncateFullyAndStartAt(offset: number, done: DiskCallback): void {
    const { offsets, segments, producers, epochs } = this.#core;
    this.#host.whenIdle(() => {
      this.#cut(Math.min(offset, offsets.start), done, () => {
        this.#core.cutFrom = 0;
        this.#emptyFiles(offset);
        this.#core.adopt(segments.active);
        offsets.restartAt(offset);
        producers.transactions.setHighWatermark(offset);
        epochs.clear();
      });
    });
  }

  /** @param maxCheckpointOffset the highest offset that the checkpoints may hold from now on */
  #cut(promised: number, done: DiskCallback, act: () => void): void {
    const core = this.#core;
    const host = this.#host;
    core.offsets.cutAt = promised;
    host.lane.hold();
    const finish = (failure: DiskError | null): void => {
      core.offsets.cutAt = Number.POSITIVE_INFINITY;
      if (failure !== null && !core.offline) core.reportFailure(failure);
      host.lane.letGo();
      done(failure);
    };
    host.settleCheckpoints((error) => {
      if (error !== null) return finish(error);
      return core.background.whenQuiet(() => {
        if (core.offline) return finish(new DiskError('EIO', core.place.path, 'truncate'));
        const failure = this.#actOnFiles(act);
        return this.#isRebuilding ? this.#rebuildProducers(finish) : finish(failure);
      });
    });
  }

  #actOnFiles(act: () => void): DiskError | null {
    const core = this.#core;
    const { lane, deleter, breakDown } = this.#host;
    core.tail.clear();
    core.cuts++;
    core.directoryDirty = true;
    // Rename deleted segments first, so that their file names cannot collide with a new segment's.
    if (!deleter.isEmpty) finishSteps(deleter.work());
    try {
      act();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // After a partial truncation, the files and the in-memory state may differ.
      breakDown(error);
      return error;
    }
    lane.reset();
    return null;
  }

  /**
   * Removes every batch that ends above `offset`, which must be within the log. Segments are deleted newest
   * first, so that a crash cannot leave a gap.
   * @returns whether the producer state must be rebuilt
   * @throws DiskError, leaving the log partially truncated
   */
  #cutFiles(offset: number): boolean {
    const { segments, producers, snapshots, scanner } = this.#core;
    const holding = segments.floor(offset);
    if (holding + 1 < segments.count)
      for (const segment of segments.removeFrom(holding + 1)) segment.discard();
    const { active } = segments;
    active.indexes.holdLast();
    const position = findOffset(active, scanner, offset) ? scanner.position : active.sizeBytes;
    active.truncate(position, offset, scanner);
    this.#recordGapBelow(offset);
    snapshots.removeAbove(offset);
    return producers.dependsOn(offset);
  }

  /** Truncating into a gap or a batch leaves the log end offset beyond the last batch. @throws DiskError */
  #recordGapBelow(endOffset: number): void {
    const { config, irregularities, scanner } = this.#core;
    const { active } = this.#core.segments;
    if (config.cleanupPolicy.includes('compact') || endOffset === active.baseOffset) return;
    if (findOffset(active, scanner, endOffset - 1)) return;
    active.mayEndEarly = true;
    irregularities.add('offset-gap');
    irregularities.add(`gap-after ${active.baseOffset}`);
  }

  /**
   * Deletes all segments and creates an empty one at `offset`. @throws DiskError, leaving the log partially
   * truncated
   */
  #emptyFiles(offset: number): void {
    const { resources, place, segments, producers, snapshots } = this.#core;
    const { disk, clock } = resources.environment;
    for (const segment of segments.all().toReversed()) segment.discard();
    segments.replaceAll(createSegment(disk, place.path, offset, clock.wallMs()));
    snapshots.removeAbove(-1);
    producers.clear();
  }

  /** Appends, rolls and other users of the producer state wait until the rebuild completes. */
  #rebuildProducers(done: DiskCallback): void {
    const { background, resources } = this.#core;
    background.begin();
    runSteps(resources.environment.clock, this.#replayedProducers(), (error) => {
      this.#isRebuilding = false;
      if (error !== null && !(error instanceof DiskError)) throw error;
      if (error !== null) this.#host.breakDown(error);
      background.end();
      done(error);
    });
  }

  /**
   * Keeps the old state until the replay completes, so that the last stable offset cannot advance too far.
   * @throws DiskError
   */
  *#replayedProducers(): Steps<void> {
    const { resources, segments, snapshots, offsets, producers } = this.#core;
    const found = new ProducerState<never>(resources.producerExpiration);
    const source = {
      producers: found,
      snapshots,
      scanner: newScanner(),
      nowMs: resources.environment.clock.wallMs(),
      highWatermark: offsets.highWatermark,
    };
    // Copy the list: segments below the log start may be removed meanwhile, although their files outlive the
    // replay.
    yield* replayProducers(source, [...segments.all()], offsets.end);
    producers.replaceBy(found);
  }
}
