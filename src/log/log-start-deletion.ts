import { DiskError } from '../io/disk.ts';
import type { LogCore } from './log-core.ts';
import type { Segment } from './segment.ts';
import type { SegmentDeleter } from './segment-deleter.ts';
import { isShortage, lacksDescriptors } from './shortage.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { runSteps, type Steps } from '../base/steps.ts';

/**
 * What happens to segments below the log start: they are deleted once the checkpoint of log starts says so,
 * else a crash could keep a later one of them and lose an earlier, which would look like a hole.
 */
export class LogStartDeletion {
  readonly #core: LogCore;
  readonly #deleter: SegmentDeleter;
  /** Has the checkpoint written that they wait for. */
  readonly #saveLogStart: (done: (error: DiskError | null) => void) => void;
  /** It could not be written. */
  #isDue = false;
  #isFreeingSpace = false;
  /** Grows with each deletion of segments whose renaming is not durable yet; 0 without any. */
  #burials = 0;

  constructor(
    core: LogCore,
    deleter: SegmentDeleter,
    saveLogStart: (done: (error: DiskError | null) => void) => void,
  ) {
    this.#core = core;
    this.#deleter = deleter;
    this.#saveLogStart = saveLogStart;
  }

  /** True while files of segments below the log start may be found where they stood. */
  get isUnderWay(): boolean {
    return this.#burials > 0;
  }

  /** Takes segments that are no longer part of the log. */
  add(segments: readonly Segment[]): void {
    this.#deleter.bury(segments);
    if (this.#deleter.isEmpty) return;
    this.#burials++;
    this.#saveThenBury();
  }

  /** Tries again what could not be done because the checkpoint was not written. */
  tryAgain(): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    this.#saveThenBury();
  }

  #saveThenBury(): void {
    this.#saveLogStart((error) => {
      if (error === null) this.#core.background.whenQuiet(() => this.#bury());
      else if (isShortage(error) && !lacksDescriptors(error)) this.#freeSpace();
      else this.#isDue = true;
    });
  }

  /** The disk is too full for the checkpoint: deletes one segment without it, then tries again. */
  #freeSpace(): void {
    const { background, resources } = this.#core;
    this.#isDue = true;
    if (this.#isFreeingSpace || this.#deleter.isEmpty) return;
    this.#isFreeingSpace = true;
    background.whenQuiet(() => {
      background.begin();
      runSteps(resources.environment.clock, this.#unlinkOldest(), (error, isUnlinked) => {
        if (error !== null) throw error;
        this.#isFreeingSpace = false;
        background.end();
        if (isUnlinked === true) this.tryAgain();
      });
    });
  }

  /** Earlier deletions are made durable first, so that a power loss cannot leave a gap between segments. */
  *#unlinkOldest(): Steps<boolean> {
    const { place, resources } = this.#core;
    const error = yield* awaitDisk((done) => resources.environment.disk.flushDirectory(place.path, done));
    if (error !== null || this.#core.offline) return false;
    yield* this.#deleter.unlinkOldest();
    return true;
  }

  /**
   * Moves deleted segments out of the way; the checkpoint of the log start must stand until that is durable.
   * Producer snapshots go last: a segment that stays needs the one at its start.
   */
  #bury(): void {
    const { background, resources } = this.#core;
    background.begin();
    runSteps(resources.environment.clock, this.#deletion(), (error) => {
      if (error !== null) throw error;
      background.end();
    });
  }

  *#deletion(): Steps<void> {
    const { place, resources, segments, snapshots, logger } = this.#core;
    const burials = this.#burials;
    yield* this.#deleter.work();
    if (this.#core.offline) return;
    try {
      yield* snapshots.removeBelow(segments.first.baseOffset);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      logger.warn('Failed to delete old producer state snapshot', {
        event: 'log.producer_snapshot_delete_failed',
        error,
      });
    }
    const { disk } = resources.environment;
    const error = yield* awaitDisk((done) => disk.flushDirectory(place.path, done));
    if (error === null && this.#burials === burials) this.#burials = 0;
  }
}
