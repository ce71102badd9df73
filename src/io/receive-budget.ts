import type { Clock, TimerHandle } from './clock.ts';
import { DEFAULT_STALL_MS, type ReceiveBudget } from './network.ts';

/** A connection whose memory is charged to a budget. */
export interface BudgetUser {
  /** Whether the connection is open and has credits. */
  readonly wantsBytes: boolean;
  /** Called when the connection may read again. */
  resumeReading(): void;
  /**
   * Monotonic time at which the current partial frame last made progress; null if not waiting on the peer for
   * one.
   */
  readonly progressMs: number | null;
  /**
   * Called when the partial frame has stalled while others are waiting for memory. The connection must close.
   */
  onStalled(): void;
}

/**
 * Enforces a `ReceiveBudget` on the connections of one network. While the budget is exceeded, connections
 * that need more memory wait in FIFO order until some is freed. To guarantee progress, one connection at a
 * time is exempt and may keep reading until its frame is complete or it runs out of credits.
 */
export class BudgetGate {
  readonly #budget: ReceiveBudget;
  readonly #clock: Clock;
  readonly #heldBytes = new Map<BudgetUser, number>();
  readonly #waiting = new Set<BudgetUser>();
  #exempt: BudgetUser | null = null;
  #isCongested = false;
  #congestionReports = 0;
  #timer: TimerHandle | null = null;

  constructor(budget: ReceiveBudget, clock: Clock) {
    this.#budget = budget;
    this.#clock = clock;
  }

  /** Records how many bytes a connection currently holds. */
  setHeldBytes(user: BudgetUser, heldBytes: number): void {
    const previousBytes = this.#heldBytes.get(user) ?? 0;
    if (previousBytes === heldBytes) return;
    this.#budget.usedBytes += heldBytes - previousBytes;
    if (heldBytes > 0) this.#heldBytes.set(user, heldBytes);
    else this.#heldBytes.delete(user);
    if (heldBytes === 0 && this.#exempt === user) this.#exempt = null;
    if (heldBytes < previousBytes) this.#wake();
  }

  /** Whether a connection that needs more memory may keep reading. If not, it is queued and resumed later. */
  canRead(user: BudgetUser): boolean {
    if (this.#budget.usedBytes <= this.#budget.maxBytes || this.#exempt === user) return true;
    if (this.#canExempt()) {
      this.#exempt = user;
      return true;
    }
    this.#waiting.add(user);
    this.#scheduleStallCheck();
    return false;
  }

  /**
   * Stops waiting for memory and gives up any exemption. Called when a connection completes a frame, runs out
   * of credits or closes.
   */
  withdraw(user: BudgetUser): void {
    this.#waiting.delete(user);
    if (this.#exempt === user) this.#exempt = null;
    this.#wake();
  }

  /** See `Network.setCongested`. */
  setCongested(isCongested: boolean): void {
    const report = ++this.#congestionReports;
    if (isCongested) {
      this.#isCongested = true;
      return;
    }
    // A queued frame may restore the congestion at once, and no frame must become exempt in between.
    this.#clock.defer(() => {
      if (report !== this.#congestionReports) return;
      this.#isCongested = false;
      this.#wake();
    });
  }

  /** Cancels the timer. Called on network shutdown. */
  close(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#waiting.clear();
  }

  #canExempt(): boolean {
    return !this.#isCongested && this.#exempt?.wantsBytes !== true;
  }

  #wake(): void {
    for (const user of this.#waiting) {
      const hasCapacity = this.#budget.usedBytes <= this.#budget.maxBytes;
      if (!hasCapacity && !this.#canExempt()) return;
      this.#waiting.delete(user);
      if (!hasCapacity) this.#exempt = user;
      user.resumeReading();
    }
  }

  /** Periodically checks for stalled connections while others are waiting. */
  #scheduleStallCheck(): void {
    if (this.#timer !== null || this.#waiting.size === 0) return;
    const { stallMs = DEFAULT_STALL_MS } = this.#budget;
    // Check four times per timeout, so that a stall is detected at most 25% late.
    this.#timer = this.#clock.schedule(this.#clock.monotonicMs() + stallMs / 4, () => {
      this.#timer = null;
      const cutoffMs = this.#clock.monotonicMs() - stallMs;
      for (const user of this.#heldBytes.keys()) {
        const { progressMs } = user;
        if (this.#waiting.has(user) || progressMs === null || progressMs > cutoffMs) continue;
        if (this.#waiting.size > 0) user.onStalled();
      }
      this.#scheduleStallCheck();
    });
  }
}
