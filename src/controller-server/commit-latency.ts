/** Length of a sample window. The last two windows are kept. */
const WINDOW_MS = 30_000;

interface Window {
  readonly startMs: number;
  sumMs: number;
  maxMs: number;
  count: number;
}

/** Measures the leader's append-to-commit latency over the last 30 to 60 seconds. */
export class CommitLatency {
  readonly #monotonicMs: () => number;
  /** Uncommitted appends, oldest first. */
  readonly #pending: { readonly endOffset: number; readonly appendedAtMs: number }[] = [];
  #windows: Window[] = [];

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /** Returns 0 if nothing was committed recently. */
  get averageMs(): number {
    const windows = this.#recentWindows();
    const count = windows.reduce((sum, window) => sum + window.count, 0);
    return count === 0 ? 0 : windows.reduce((sum, window) => sum + window.sumMs, 0) / count;
  }

  /** Returns 0 if nothing was committed recently. */
  get maxMs(): number {
    return Math.max(0, ...this.#recentWindows().map((window) => window.maxMs));
  }

  /** Called when records up to `endOffset` (exclusive) have been appended. */
  onAppend(endOffset: number): void {
    this.#pending.push({ endOffset, appendedAtMs: this.#monotonicMs() });
  }

  /** Called when records up to `endOffset` (exclusive) have been committed. */
  onCommit(endOffset: number): void {
    const nowMs = this.#monotonicMs();
    const firstUncommitted = this.#pending.findIndex((batch) => batch.endOffset > endOffset);
    for (const { appendedAtMs } of this.#pending.splice(
      0,
      firstUncommitted < 0 ? this.#pending.length : firstUncommitted,
    )) {
      const window = this.#currentWindow(nowMs);
      const latencyMs = nowMs - appendedAtMs;
      window.sumMs += latencyMs;
      window.maxMs = Math.max(window.maxMs, latencyMs);
      window.count++;
    }
  }

  /** Called when leadership ends. Discards the pending appends, which may never be committed. */
  abandon(): void {
    this.#pending.length = 0;
  }

  #currentWindow(nowMs: number): Window {
    const last = this.#windows.at(-1);
    if (last !== undefined && nowMs < last.startMs + WINDOW_MS) return last;
    const next = { startMs: nowMs, sumMs: 0, maxMs: 0, count: 0 };
    this.#windows = last === undefined ? [next] : [last, next];
    return next;
  }

  #recentWindows(): Window[] {
    const sinceMs = this.#monotonicMs() - 2 * WINDOW_MS;
    return this.#windows.filter(({ startMs }) => startMs > sinceMs);
  }
}
