import type { Clock, TimerHandle } from '../io/clock.ts';
import type { Disk, DiskError } from '../io/disk.ts';
import { isResourceExhausted } from '../log/disk-errors.ts';
import type { ElectionState } from '../raft/election-state.ts';
import { formatQuorumState } from './quorum-state-file.ts';

const RETRY_DELAY_MS = 1000;

/**
 * Serializes writes to `quorum-state` so that the latest state is written last. Retries if the disk is full.
 */
export class QuorumStateWriter {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #path: string;
  readonly #onPersisted: (ticket: number) => void;
  readonly #onError: (error: DiskError, isTransient: boolean) => void;
  #next: { readonly state: ElectionState; readonly ticket: number } | null = null;
  #isWriting = false;
  #retryTimer: TimerHandle | null = null;
  #closed = false;

  /** `onError` is called for every failure. Only transient failures, such as a full disk, are retried. */
  constructor(options: {
    readonly disk: Disk;
    readonly clock: Clock;
    readonly path: string;
    readonly onPersisted: (ticket: number) => void;
    readonly onError: (error: DiskError, isTransient: boolean) => void;
  }) {
    this.#disk = options.disk;
    this.#clock = options.clock;
    this.#path = options.path;
    this.#onPersisted = options.onPersisted;
    this.#onError = options.onError;
  }

  /**
   * Queues a write, replacing any state that is still waiting to be written. `ticket` is passed to
   * `onPersisted` once the state is durable; the ticket of a replaced state is never reported.
   */
  write(state: ElectionState, ticket: number): void {
    this.#next = { state, ticket };
    this.#writeNext();
  }

  close(): void {
    this.#closed = true;
    if (this.#retryTimer !== null) this.#clock.cancel(this.#retryTimer);
  }

  #writeNext(): void {
    const next = this.#next;
    if (next === null || this.#isWriting || this.#retryTimer !== null || this.#closed) return;
    this.#next = null;
    this.#isWriting = true;
    const content = Buffer.from(formatQuorumState(next.state));
    this.#disk.replaceFile(this.#path, content, (error) => {
      this.#isWriting = false;
      if (this.#closed) return;
      if (error === null) {
        this.#onPersisted(next.ticket);
        return this.#writeNext();
      }
      // Keep the failed state for a retry unless a newer one has replaced it.
      this.#next ??= next;
      const isTransient = isResourceExhausted(error);
      if (isTransient) {
        this.#retryTimer = this.#clock.schedule(this.#clock.monotonicMs() + RETRY_DELAY_MS, () => {
          this.#retryTimer = null;
          this.#writeNext();
        });
      }
      this.#onError(error, isTransient);
    });
  }
}
