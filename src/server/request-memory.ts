import { type Network, type ReceiveBudget, SMALL_FRAME_BYTES } from '../io/network.ts';
import type { Connection } from './connections/connection.ts';

export interface RequestMemoryOptions {
  /**
   * Limit on the frames retained by pending requests across all connections. Above it, large requests start
   * one at a time.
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
  #pendingLargeCount = 0;
  #queuedBytes = 0;

  constructor(options: RequestMemoryOptions) {
    this.#options = options;
  }

  get retainedBytes(): number {
    return this.#pendingBytes + this.#queuedBytes;
  }

  /** The pending bytes within the limit. Those above it are charged to the receive budget. */
  get pendingBytes(): number {
    return Math.min(this.#pendingBytes, this.#options.maxRetainedBytes);
  }

  /** Not a getter, because optimized code calls into V8's runtime for each access to a private one. */
  #isFull(): boolean {
    return this.#pendingBytes > this.#options.maxRetainedBytes;
  }

  /** Small requests always start and can keep the memory full, so one large request may start too. */
  #isCongested(): boolean {
    return this.#isFull() && this.#pendingLargeCount > 0;
  }

  /** Whether a connection may receive more frames while it has pending requests. */
  allowsPipelining(connection: Connection): boolean {
    const { usedBytes, maxBytes } = this.#options.budget;
    // A response may throttle the connection, which would then hold a frame that was exempt from the budget.
    return !this.#isFull() && (usedBytes < maxBytes || !connection.lastRequestWasLarge);
  }

  /** Whether a large request may start. If not, the connection is starved until `onAvailable`. */
  admitLargeRequest(connection: Connection): boolean {
    if (!this.#isCongested()) return true;
    this.#starved.add(connection);
    return false;
  }

  /** Whether more large frames may be received. If not, the connection is starved until `onAvailable`. */
  admitLargeFrames(connection: Connection): boolean {
    // Frames may be queued behind requests that wait for this follower.
    if (connection.isReplica || this.#queuedBytes <= this.#options.maxRetainedBytes)
      return this.admitLargeRequest(connection);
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
    const { budget, network } = this.#options;
    const wasCongested = this.#isCongested();
    const excessBytes = this.#pendingBytes - this.pendingBytes;
    this.#pendingBytes += deltaBytes;
    budget.usedBytes += this.#pendingBytes - this.pendingBytes - excessBytes;
    if (Math.abs(deltaBytes) > SMALL_FRAME_BYTES) this.#pendingLargeCount += Math.sign(deltaBytes);
    if (this.#isCongested() !== wasCongested) network.setCongested?.(budget, !wasCongested);
  }

  #adjustQueued(deltaBytes: number): void {
    this.#queuedBytes += deltaBytes;
    this.#options.budget.usedBytes += deltaBytes;
  }

  /**
   * Wakes starved connections as soon as a large request may start: a hung disk may keep pending bytes from
   * dropping further. A connection without a queued frame would receive more data, so it also needs queued
   * bytes to be within the limit.
   */
  #wakeStarved(): void {
    if (this.#starved.size === 0 || this.#isCongested()) return;
    // The scheduler runs the last one first, and that should be the one that has waited longest.
    for (const connection of [...this.#starved].reverse()) {
      const isQueueFull = !connection.isReplica && this.#queuedBytes > this.#options.maxRetainedBytes;
      if (connection.queuedFrames === null && isQueueFull) continue;
      this.#starved.delete(connection);
      this.#options.onAvailable(connection);
    }
  }
}
