/** Bounds the memory of the searches for next records, which run in the gateway's main process. */
import { BROKER_TIMEOUT_MS } from '../../../client/admin/best-effort-admin.ts';
import type { Clock } from '../../../io/clock.ts';
import { FairQueue } from '../../workers/fair-queue.ts';

const MAX_RUNNING = 2;
const MAX_WAITERS = 256;

interface Waiter {
  readonly user: string | null;
  readonly admit: () => void;
}

/** Runs one search per user at a time, so that a throttled user cannot hold up the others. */
export class SearchGate {
  readonly #clock: Clock;
  readonly #running = new Set<string | null>();
  readonly #waiters = new FairQueue<Waiter>(MAX_WAITERS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns null without searching if the wait is too long. */
  async run<T>(user: string | null, search: () => Promise<T>): Promise<T | null> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const waiter = { user, admit: () => resolve(true) };
    if (!this.#waiters.add(waiter)) return null;
    const timer = this.#clock.schedule(this.#clock.monotonicMs() + BROKER_TIMEOUT_MS, () => {
      if (this.#waiters.delete(waiter)) resolve(false);
    });
    this.#admitWaiters();
    if (!(await promise)) return null;
    this.#clock.cancel(timer);
    try {
      return await search();
    } finally {
      this.#running.delete(user);
      this.#admitWaiters();
    }
  }

  #admitWaiters(): void {
    const mayRun = ({ user }: Waiter): boolean =>
      this.#running.size < MAX_RUNNING && !this.#running.has(user);
    for (const { user, admit } of this.#waiters.takeAll(mayRun)) {
      this.#running.add(user);
      admit();
    }
  }
}
