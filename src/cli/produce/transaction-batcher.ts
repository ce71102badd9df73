import { ClientError } from '../../client/client-error.ts';
import type { Producer } from '../../client/producer/producer.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';

/**
 * Groups input records into consecutive transactions. A transaction begins with its first record and is
 * committed after a fixed duration, even if the input is idle, or at the end of the input. After the first
 * error, no new transaction begins and `end` aborts the open one.
 */
export class TransactionBatcher {
  readonly #producer: Producer;
  readonly #clock: Clock;
  readonly #durationMs: number;
  readonly #onCommitted: () => void;
  readonly #failureController = new AbortController();
  /** Whether the current transaction still accepts records. */
  #isOpen = false;
  /** Whether the producer has a transaction that is neither committed nor aborted. */
  #isInTransaction = false;
  #error: Error | null = null;
  #timer: TimerHandle | null = null;
  /** The most recent commit started by the timer. */
  #pendingCommit: Promise<void> = Promise.resolve();

  /** @param onCommitted called when all records acknowledged so far have been committed */
  constructor(producer: Producer, clock: Clock, durationMs: number, onCommitted: () => void) {
    this.#producer = producer;
    this.#clock = clock;
    this.#durationMs = durationMs;
    this.#onCommitted = onCommitted;
  }

  /** Aborted on the first error, so that the caller stops reading input. */
  get failureSignal(): AbortSignal {
    return this.#failureController.signal;
  }

  /**
   * Whether records may be produced. The commit timer may reset this, so check it again after every `await`.
   */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Waits for any pending commit, then begins a new transaction. Returns false after an error. */
  async open(): Promise<boolean> {
    await this.#pendingCommit;
    if (this.#error !== null) return false;
    try {
      await this.#producer.begin();
    } catch (error) {
      this.fail(error);
      return false;
    }
    this.#isInTransaction = true;
    this.#isOpen = true;
    this.#timer = this.#clock.schedule(this.#clock.monotonicMs() + this.#durationMs, () => {
      this.#timer = null;
      this.#pendingCommit = this.#commitOpen();
    });
    return true;
  }

  /** Records a fatal error, such as a rejected record, and stops accepting records. */
  fail(error: unknown): void {
    if (!(error instanceof Error)) throw error;
    this.#error ??= error;
    this.#isOpen = false;
    this.#failureController.abort();
  }

  /**
   * Ends the open transaction, if any. It is committed if `shouldCommit` is set and no error has occurred,
   * and aborted otherwise.
   * @returns the first error that occurred, or null
   */
  async end(shouldCommit: boolean): Promise<Error | null> {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    await this.#pendingCommit;
    if (shouldCommit && this.#isInTransaction && this.#error === null) await this.#commitOpen();
    if (this.#isInTransaction) await this.#abortOpen();
    return this.#error;
  }

  async #commitOpen(): Promise<void> {
    this.#isOpen = false;
    try {
      await this.#producer.commit();
      this.#isInTransaction = false;
      this.#onCommitted();
    } catch (error) {
      // After a retriable error such as a timeout, the commit may still have succeeded, so do not try to
      // abort.
      const isOutcomeUnknown = error instanceof ClientError && error.retriable;
      if (isOutcomeUnknown) this.#isInTransaction = false;
      const text = 'the last transaction may or may not have been committed';
      this.fail(isOutcomeUnknown ? new ClientError(error.reason, `${text}: ${error.message}`) : error);
    }
  }

  async #abortOpen(): Promise<void> {
    this.#isOpen = false;
    this.#isInTransaction = false;
    try {
      await this.#producer.abort();
    } catch (error) {
      // A failed abort can be ignored, because the coordinator aborts the transaction when it times out.
      if (!(error instanceof ClientError)) throw error;
    }
  }
}
