import { runSteps, type Steps } from '../../base/steps.ts';
import type { TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogCore } from '../log-core.ts';
import { hasDigestedGaps } from './gap-digests.ts';

/** Limits the number of segments that a follower creates while it copies a compacted log. */
export const SEAL_DELAY_MS = 10_000;

/** Rolls an active segment that has gaps, because only sealed segments are checked against a gap digest. */
export class GapSealer {
  readonly #core: LogCore;
  readonly #whenRollable: () => Steps<void>;
  readonly #roll: () => void;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(core: LogCore, whenRollable: () => Steps<void>, roll: () => void) {
    this.#core = core;
    this.#whenRollable = whenRollable;
    this.#roll = roll;
  }

  schedule(): void {
    if (this.#timer !== null || !this.#isNeeded) return;
    const { clock } = this.#core.resources.environment;
    this.#timer = clock.schedule(clock.monotonicMs() + SEAL_DELAY_MS, () => {
      this.#timer = null;
      runSteps(clock, this.#run(), (error) => {
        if (error !== null) throw error;
      });
    });
  }

  /** Call once the log is idle and about to close. */
  close(): void {
    this.#seal();
    this.#isStopped = true;
    if (this.#timer !== null) this.#core.resources.environment.clock.cancel(this.#timer);
    this.#timer = null;
  }

  get #isNeeded(): boolean {
    return !this.#isStopped && !this.#core.offline && hasDigestedGaps(this.#core.segments.active);
  }

  *#run(): Steps<void> {
    yield* this.#whenRollable();
    if (!this.#core.isRepairing) this.#seal();
    this.schedule();
  }

  #seal(): void {
    if (!this.#isNeeded || this.#core.headers.unconfirmedOffset !== null) return;
    try {
      this.#roll();
    } catch (error) {
      // The roll has failed the directory, unless it only ran out of space or file descriptors.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}
