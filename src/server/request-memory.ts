import type { Network, ReceiveBudget } from '../io/network.ts';
import type { Connection } from './connections/connection.ts';

export interface RequestMemoryOptions {
  /**
   * Limit on the frames retained by pending requests across all connections. Above it, no large request
   * starts.
   */
  readonly maxRetainedBytes: number;
  readonly network: Network;
  /** The network's budget for frames that are being received. */
  readonly budget: ReceiveBudget;
  /** Called when a starved connection may continue. */
  readonly onAvailable: (connection: Connection) => void;
}

/**
 * Accounts for the frames retained by pending requests and connection queues, and tracks the connections
 * starved by the limit. Only pending bytes can block a request from starting: queued frames are freed by
 * starting them, so counting them would deadlock.
 */
export class RequestMemory {
  readonly #options: RequestMemoryOptions;
  readonly #starved = new Set<Connection>();
  #pendingBytes = 0;
  #queuedBytes = 0;

  constructor(options: RequestMemoryOptions) {
    this.#options = options;
  }

  get retainedBytes(): number {
    return this.#pendingBytes + this.#queuedBytes;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get isFull(): boolean {
    return this.#pendingBytes > this.#options.maxRetainedBytes;
  }

  /** Whether a large request may start. If not, the connection is starved until `onAvailable`. */
  admitLargeRequest(connection: Connection): boolean {
    return this.#admit(connection, this.#pendingBytes);
  }

  /** Whether more large frames may be received. If not, the connection is starved until `onAvailable`. */
  admitLargeFrames(connection: Connection): boolean {
    return this.#admit(connection, Math.max(this.#pendingBytes, this.#queuedBytes));
  }

  #admit(connection: Connection, usedBytes: number): boolean {
    if (usedBytes <= this.#options.maxRetainedBytes) return true;
    this.#starved.add(connection);
    return false;
  }

  retainPending(sizeBytes: number): void {
    this.#adjustPending(sizeBytes);
  }

  releasePending(sizeBytes: number): void {
    this.#adjustPending(-sizeBytes);
    this.#wakeStarved();
  }

  /** Queued frames also count against the receive budget, which blocks large frames but not small ones. */
  retainQueued(sizeBytes: number): void {
    this.#adjustQueued(sizeBytes);
  }

  releaseQueued(sizeBytes: number): void {
    this.#adjustQueued(-sizeBytes);
    this.#wakeStarved();
  }

  /** Releases the queued frames of a closing connection. */
  remove(connection: Connection): void {
    this.#starved.delete(connection);
    for (const buffer of connection.queuedFrames ?? []) this.#adjustQueued(-buffer.length);
    this.#wakeStarved();
  }

  #adjustPending(deltaBytes: number): void {
    const wasFull = this.isFull;
    this.#pendingBytes += deltaBytes;
    if (this.isFull !== wasFull) this.#options.network.setCongested?.(this.#options.budget, this.isFull);
  }

  #adjustQueued(deltaBytes: number): void {
    this.#queuedBytes += deltaBytes;
    this.#options.budget.usedBytes += deltaBytes;
  }

  /**
   * Wakes starved connections as soon as pending bytes are within the limit: a hung disk may keep them from
   * dropping further. A connection without a queued frame would receive more data, so it also needs queued
   * bytes to be within the limit.
   */
  #wakeStarved(): void {
    if (this.#starved.size === 0 || this.isFull) return;
    // The scheduler runs the last one first, and that should be the one that has waited longest.
    for (const connection of [...this.#starved].reverse()) {
      if (connection.queuedFrames === null && this.#queuedBytes > this.#options.maxRetainedBytes) continue;
      this.#starved.delete(connection);
      this.#options.onAvailable(connection);
    }
  }
}
