import type { Clock } from '../../../io/clock.ts';
import { registryError } from '../errors.ts';

/** Waits that end early when the registry is closed. */
export class Lifetime {
  readonly clock: Clock;
  readonly #sleepers = new Set<() => void>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** @throws RegistryError if the registry is closed */
  requireOpen(): void {
    if (this.#isClosed) throw registryError('STORE_ERROR', 'The schema registry is shutting down');
  }

  async sleep(durationMs: number): Promise<void> {
    await this.within(durationMs, new Promise<never>(() => undefined));
  }

  /** Settles like `promise`, or resolves with undefined once the time is up or the registry is closed. */
  within<T>(durationMs: number, promise: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const release = (): void => {
        this.clock.cancel(timer);
        this.#sleepers.delete(wake);
      };
      const wake = (): void => {
        release();
        resolve(undefined);
      };
      const timer = this.clock.schedule(this.clock.monotonicMs() + durationMs, wake);
      this.#sleepers.add(wake);
      promise.finally(release).then(resolve, reject);
      if (this.#isClosed) wake();
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const wake of this.#sleepers) wake();
  }
}
