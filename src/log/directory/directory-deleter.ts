import type { TimerHandle } from '../../io/clock.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogEnvironment } from '../log-environment.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

/**
 * Removes the directories of deleted logs after a delay. Those still present at shutdown are recognized by
 * their suffix at the next startup.
 */
export class DirectoryDeleter {
  readonly #environment: LogEnvironment;
  readonly #timers = new Set<TimerHandle>();
  #closed = false;

  constructor(environment: LogEnvironment) {
    this.#environment = environment;
  }

  /** Removes the directory after `delayMs`, unless the broker shuts down first. */
  schedule(path: string, delayMs: number): void {
    if (this.#closed) return;
    const { clock, logger } = this.#environment;
    const timer = clock.schedule(clock.monotonicMs() + delayMs, () => {
      this.#timers.delete(timer);
      runSteps(clock, this.#remove(path), (error) => {
        if (error === null) return;
        if (!(error instanceof DiskError)) throw error;
        logger.warn('Failed to delete partition directory; will retry at the next startup', {
          event: 'log.directory_delete_failed',
          path,
          error,
        });
      });
    });
    this.#timers.add(timer);
  }

  /** Yields after each file, because there may be many large ones. */
  *#remove(path: string): Steps<void> {
    const { disk } = this.#environment;
    const entries = disk.exists(path) ? disk.list(path) : [];
    for (const { name, kind } of entries) {
      if (this.#closed) return;
      if (kind === 'file') disk.remove(`${path}/${name}`);
      yield;
    }
    if (!this.#closed) disk.removeTree(path);
  }

  /** Cancels all pending removals. */
  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) this.#environment.clock.cancel(timer);
    this.#timers.clear();
  }
}
