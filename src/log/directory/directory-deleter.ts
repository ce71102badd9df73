import { Fifo } from '../../base/fifo.ts';
import { DiskError } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { afterDeletionDelay } from '../volume/deletion-delay.ts';
import type { LogEnvironment } from '../log-environment.ts';
import { runSteps, type Steps } from '../../base/steps.ts';

/**
 * Removes the directories of deleted logs after a delay. Those still present at shutdown are recognized by
 * their suffix at the next startup.
 */
export class DirectoryDeleter {
  readonly #environment: LogEnvironment;
  readonly #cancelDelays = new Set<() => void>();
  readonly #due = new Fifo<string>();
  #isRemoving = false;
  #closed = false;

  constructor(environment: LogEnvironment) {
    this.#environment = environment;
  }

  /** Removes the directory after `delayMs`, unless the broker shuts down first. */
  schedule(path: string, delayMs: number): void {
    if (this.#closed) return;
    const cancel = afterDeletionDelay(this.#environment, path, delayMs, () => {
      this.#cancelDelays.delete(cancel);
      this.#due.push(path);
      if (this.#isRemoving) return;
      this.#isRemoving = true;
      runSteps(this.#environment.clock, this.#removeDue(), (error) => {
        this.#isRemoving = false;
        if (error !== null) throw error;
      });
    });
    this.#cancelDelays.add(cancel);
  }

  *#removeDue(): Steps<void> {
    for (let path = this.#due.shift(); path !== undefined && !this.#closed; path = this.#due.shift()) {
      try {
        yield* this.#remove(path);
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        this.#environment.logger.warn(
          'Failed to delete partition directory; will retry at the next startup',
          {
            event: 'log.directory_delete_failed',
            path,
            error,
          },
        );
      }
    }
  }

  /** Removes one file at a time, so that neither a shutdown nor other disk work waits for all of them. */
  *#remove(path: string): Steps<void> {
    const { disk } = this.#environment;
    const entries = disk.exists(path) ? disk.list(path) : [];
    for (const target of [...entries.map(({ name }) => `${path}/${name}`), path]) {
      if (this.#closed) return;
      yield* completeDisk((done) => disk.removeAsync(target, done));
      yield;
    }
  }

  /** Cancels all pending removals. */
  close(): void {
    this.#closed = true;
    for (const cancel of this.#cancelDelays) cancel();
    this.#cancelDelays.clear();
  }
}
