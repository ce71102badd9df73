import type { ReceiveBudget } from '../io/network.ts';
import type { Connection } from './connection.ts';

export interface RequestMemoryOptions {
  /** Limit for the frames of pending requests, over all connections; above it no large request starts. */
  readonly maxRetainedBytes: number;
  /** The network's budget for frames that are being received. */
  readonly budget: ReceiveBudget;
  /** A starved connection may continue. */
  readonly onAvailable: (connection: Connection) => void;
}

/**
 * Accounts for the frames that pending requests and waiting queues retain, and tracks the connections that
 * are starved by the limit. Only pending bytes block a request from starting: waiting frames are freed by
 * starting them, so counting those would deadlock.
 */
export class RequestMemory {
  readonly #options: RequestMemoryOptions;
  readonly #starved = new Set<Connection>();
  #pendingBytes = 0;
  #waitingBytes = 0;

  constructor(options: RequestMemoryOptions) {
    this.#options = options;
  }

  get retainedBytes(): number {
    return this.#pendingBytes + this.#waitingBytes;
  }

  /** Whether a large request may start. If not, the connection is starved until `onAvailable`. */
  admitLargeRequest(connection: Connection): boolean {
    return this.#admit(connection, this.#pendingBytes);
  }

  /** Whether more large frames may be received. If not, the connection is starved until `onAvailable`. */
  admitLargeFrames(connection: Connection): boolean {
    return this.#admit(connection, Math.max(this.#pendingBytes, this.#waitingBytes));
  }

  #admit(connection: Connection, usedBytes: number): boolean {
    if (usedBytes <= this.#options.maxRetainedBytes) return true;
    this.#starved.add(connection);
    return false;
  }

  retainPending(sizeBytes: number): void {
    this.#pendingBytes += sizeBytes;
  }

  releasePending(sizeBytes: number): void {
    this.#pendingBytes -= sizeBytes;
    this.#wakeStarved();
  }

  /** Waiting frames also count against the receive budget, which stops large frames but not small ones. */
  retainWaiting(sizeBytes: number): void {
    this.#countWaiting(sizeBytes);
  }

  releaseWaiting(sizeBytes: number): void {
    this.#countWaiting(-sizeBytes);
    this.#wakeStarved();
  }

  /** Releases the waiting frames of a closing connection. */
  remove(connection: Connection): void {
    this.#starved.delete(connection);
    for (const buffer of connection.waiting ?? []) this.#countWaiting(-buffer.length);
  }

  #countWaiting(deltaBytes: number): void {
    this.#waitingBytes += deltaBytes;
    this.#options.budget.usedBytes += deltaBytes;
  }

  /**
   * Wakes starved connections once pending bytes are down to half the limit. Those without a waiting frame
   * would receive more, so they also need the waiting bytes to be that low.
   */
  #wakeStarved(): void {
    const lowWaterBytes = this.#options.maxRetainedBytes / 2;
    if (this.#starved.size === 0 || this.#pendingBytes > lowWaterBytes) return;
    for (const connection of this.#starved) {
      if (connection.waiting === null && this.#waitingBytes > lowWaterBytes) continue;
      this.#starved.delete(connection);
      this.#options.onAvailable(connection);
    }
  }
}
