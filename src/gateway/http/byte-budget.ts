/** One limit for the request and response bodies that the gateway holds, shared fairly among its users. */
import type { Clock, TimerHandle } from '../../io/clock.ts';
import { FairQueue } from '../workers/fair-queue.ts';
import { ApiError } from './api-error.ts';

const MIB = 1024 * 1024;
/** Requests wait while this much is held. */
const ADMISSION_BYTES = 56 * MIB;
/** The rest is for small requests, and for responses that are larger than their reservation. */
export const MAX_HELD_BYTES = 80 * MIB;
/** The part of each limit that one user may hold. */
const USER_SHARE = 2 / 3;
/** The connection limit bounds smaller bodies, so they are never delayed or rejected. */
const UNCOUNTED_BYTES = 16 * 1024;
const LARGE_BYTES = MIB;
const MAX_WAITERS = 1024;
export const MAX_WAIT_MS = 20_000;
/** How long a client may make no progress if it holds a large body or other requests lack memory. */
export const STALL_TIMEOUT_MS = 60_000;
/** Applies if both are true. */
export const CONTENDED_STALL_TIMEOUT_MS = 5_000;
const SWEEP_INTERVAL_MS = 1_000;

/** One HTTP request. */
export interface Holder {
  readonly user: string;
  /** For how long the gateway has been waiting for the client to send or read. */
  stalledMs(): number;
  disconnect(): void;
}

interface Waiter {
  readonly user: string;
  readonly holder: Holder;
  readonly sizeBytes: number;
  readonly deadlineMs: number;
  readonly admitted: PromiseWithResolvers<void>;
}

export class ByteBudget {
  readonly #clock: Clock;
  readonly #held = new Map<Holder, number>();
  readonly #waiters = new FairQueue<Waiter>(MAX_WAITERS);
  /** Whether a request found no room since the last sweep. */
  #isContended = false;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Waits for room. The holder must hold nothing yet, or two holders could wait for each other.
   * @throws ApiError 429, or the reason of the aborted signal
   */
  async reserve(holder: Holder, sizeBytes: number, signal: AbortSignal): Promise<void> {
    if (sizeBytes < LARGE_BYTES && this.tryResize(holder, sizeBytes)) return;
    signal.throwIfAborted();
    const admitted = Promise.withResolvers<void>();
    const deadlineMs = this.#clock.monotonicMs() + MAX_WAIT_MS;
    const waiter: Waiter = { user: holder.user, holder, sizeBytes, deadlineMs, admitted };
    if (!this.#waiters.add(waiter)) throw budgetExhausted();
    const cancel = (): void => {
      if (this.#waiters.delete(waiter)) admitted.reject(signal.reason);
    };
    signal.addEventListener('abort', cancel);
    this.#admitWaiters();
    await admitted.promise.finally(() => signal.removeEventListener('abort', cancel));
  }

  /** Returns false if there is no room. */
  tryResize(holder: Holder, sizeBytes: number): boolean {
    const hasRoom =
      sizeBytes <= (this.#held.get(holder) ?? UNCOUNTED_BYTES) ||
      this.#hasRoom(holder, sizeBytes, MAX_HELD_BYTES);
    if (hasRoom) this.resize(holder, sizeBytes);
    return hasRoom;
  }

  /** Counts bytes that cannot be rejected. A size of 0 releases the holder. */
  resize(holder: Holder, sizeBytes: number): void {
    if (sizeBytes > UNCOUNTED_BYTES) this.#held.set(holder, sizeBytes);
    else if (!this.#held.delete(holder)) return;
    this.#admitWaiters();
  }

  #hasRoom(holder: Holder, sizeBytes: number, limitBytes: number): boolean {
    let totalBytes = 0;
    let userBytes = 0;
    for (const [other, heldBytes] of this.#held) {
      if (other === holder) continue;
      totalBytes += heldBytes;
      if (other.user === holder.user) userBytes += heldBytes;
    }
    // A body that exceeds the limits by itself passes when it is nearly alone.
    if (totalBytes < LARGE_BYTES) return true;
    if (totalBytes + sizeBytes <= limitBytes && userBytes + sizeBytes <= limitBytes * USER_SHARE) return true;
    this.#isContended = true;
    return false;
  }

  #admitWaiters(): void {
    const fits = ({ holder, sizeBytes }: Waiter): boolean =>
      this.#hasRoom(holder, sizeBytes, ADMISSION_BYTES);
    for (const { holder, sizeBytes, admitted } of this.#waiters.takeAll(fits)) {
      this.#held.set(holder, sizeBytes);
      admitted.resolve();
    }
    if (this.#held.size > 0)
      this.#timer ??= this.#clock.schedule(this.#clock.monotonicMs() + SWEEP_INTERVAL_MS, () =>
        this.#sweep(),
      );
    else if (this.#timer !== null) {
      this.#clock.cancel(this.#timer);
      this.#timer = null;
    }
  }

  #sweep(): void {
    const isContended = this.#isContended;
    this.#isContended = false;
    this.#timer = null;
    for (const [holder, sizeBytes] of this.#held) {
      const isLarge = sizeBytes >= LARGE_BYTES;
      const timeoutMs = isLarge && isContended ? CONTENDED_STALL_TIMEOUT_MS : STALL_TIMEOUT_MS;
      if ((isLarge || isContended) && holder.stalledMs() >= timeoutMs) holder.disconnect();
    }
    const nowMs = this.#clock.monotonicMs();
    for (const { admitted } of this.#waiters.takeAll(({ deadlineMs }) => deadlineMs <= nowMs))
      admitted.reject(budgetExhausted());
    this.#admitWaiters();
  }
}

export function budgetExhausted(): ApiError {
  return new ApiError(
    429,
    'TOO_MANY_REQUESTS',
    'Too many large requests and responses are in flight; retry later',
  );
}
