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

/** What a cut asks of the log beside its state. */
export interface TruncationHost {
  /** Held during a cut: appends that are made meanwhile come after it. */
  readonly lane: AppendLane;
  readonly deleter: SegmentDeleter;
  /** See `PartitionLog.whenIdle`. */
  readonly whenIdle: (done: () => void) => void;
  /** Brings the checkpoints down to what is true of the log; `done` once they are, or could not be. */
  readonly settleCheckpoints: (done: DiskCallback) => void;
  /** Takes the log offline. */
  readonly breakDown: (cause: Error) => void;
}

/**
 * Cuts the end of a log off, or all of it. In this order: the log is idle, the checkpoints promise no more
 * than will be left, the files are cut, and if the producers depended on what is gone, they are found anew in
 * snapshots and batches.
 */
export class LogTruncation {
  readonly #core: LogCore;
  readonly #host: TruncationHost;
  /** The log was cut and its producers are still those from before. */
  #isRebuilding = false;

  constructor(core: LogCore, host: TruncationHost) {
    this.#core = core;
    this.#host = host;
  }

  /** True while what is known of producers may be more than the log has. */
  get isRebuilding(): boolean {
    return this.#isRebuilding;
  }

  /** See `PartitionLog.truncateTo`. */
  truncateTo(offset: number, done: DiskCallback): void {
    const { offsets, segments, producers, epochs } = this.#core;
    this.#host.whenIdle(() => {
      if (offset >= offsets.end) {
        // An epoch that has no record yet may be one that the leader does not know.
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

  /** @param promised the most that checkpoints may say from now on */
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
        if (core.offline) return finish(new DiskError('EIO', core.place.path, 'cut'));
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
    // Segments on their way out must not share a name with what is made now.
    if (!deleter.isEmpty) finishSteps(deleter.work());
    try {
      act();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // Half cut: what the files hold and what is known of them may differ from here on.
      breakDown(error);
      return error;
    }
    lane.reset();
    return null;
  }

  /**
   * Removes every batch that ends above `offset`, which lies in the log. Segments go from the last one back,
   * so that whatever a crash leaves is a log without a hole.
   * @returns true if the producers must be rebuilt: they know of what is gone
   * @throws DiskError with the log half cut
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
   * Removes everything; the log goes on with an empty segment at `offset`. @throws DiskError with the log
   * half cut
   */
  #emptyFiles(offset: number): void {
    const { resources, place, segments, producers, snapshots } = this.#core;
    const { disk, clock } = resources.environment;
    for (const segment of segments.all().toReversed()) segment.discard();
    segments.replaceAll(createSegment(disk, place.path, offset, clock.wallMs()));
    snapshots.removeAbove(-1);
    producers.clear();
  }

  /** Appends, rolls and what else looks at producers wait until they are those of the log that was cut. */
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
   * What is known of them until the end stays, so that the last stable offset is held back no less. @throws
   * DiskError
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
    // Segments may be taken out meanwhile, below the log start; their files stay until this has ended.
    yield* replayProducers(source, [...segments.all()], offsets.end);
    producers.replaceBy(found);
  }
}
