import type { Logger } from '../base/logger.ts';
import { MemoryShare } from '../base/memory-budget.ts';
import { CallbackTimer, type TimerWheel } from '../base/timer-wheel.ts';
import type { Network, SendPart } from '../io/network.ts';
import { isBytes } from '../io/send-queue.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { logUnreadResponses } from './connections/connection-log.ts';
import type { Connection } from './connections/connection.ts';

/** File ranges stay on disk, except for about this much that is buffered for encryption or sending. */
const RANGE_BUFFER_BYTES = 256 * 1024;
/** Responses to requests that have already started may exceed the share by this factor. */
const HARD_LIMIT_FACTOR = 2;
/** While the share is full, a client that reads nothing for this long is disconnected. */
const STALL_MS = 5000;
/** Also the longest delay of a request, so that slow readers cannot lock out the other clients. */
const SWEEP_INTERVAL_MS = 1000;

/** The APIs whose responses can be far larger than their requests. */
export const READ_APIS: ReadonlySet<number> = new Set(
  Object.entries(ApiKey).flatMap(([name, key]) => (/METADATA|FETCH|DESCRIBE|^LIST_/.test(name) ? key : [])),
);

export interface ResponseMemoryOptions {
  /** Unlimited if omitted. */
  readonly responseShare?: MemoryShare | undefined;
  readonly plaintextListeners?: readonly string[];
  readonly network: Network;
  readonly timerWheel: TimerWheel;
  readonly monotonicMs: () => number;
  readonly peerLogger: Logger;
  /** Called when a delayed request may start. */
  readonly onUnblocked: (connection: Connection) => void;
  readonly close: (connection: Connection) => void;
}

/**
 * Bounds the responses that clients have not read yet (ADR 53). At the share, read requests are delayed. At
 * the hard limit, the clients that have been idle longest are disconnected. Followers are exempt.
 */
export class ResponseMemory {
  /** Whether requests must pass `admit`. */
  isFull = false;
  readonly #options: ResponseMemoryOptions;
  readonly #share: MemoryShare;
  readonly #backlogBytes = new Map<Connection, number>();
  readonly #delayed = new Set<Connection>();
  /** Delayed connections that may start one request although the share is full. */
  readonly #overdue = new Set<Connection>();
  readonly #timer = new CallbackTimer(() => this.#sweep());
  #usedBytes = 0;

  constructor(options: ResponseMemoryOptions) {
    this.#options = options;
    this.#share = options.responseShare ?? new MemoryShare();
    this.#share.track(() => this.#usedBytes);
  }

  /** Whether a request may start while the share is full. If not, `onUnblocked` follows. */
  admit(connection: Connection, apiKey: number): boolean {
    if (connection.isReplica || !READ_APIS.has(apiKey) || this.#overdue.delete(connection)) return true;
    if (!this.#delayed.has(connection)) this.#share.rejections++;
    this.#delayed.add(connection);
    return false;
  }

  /** Charges parts that the network could not send immediately, until `onSent`. May close any connection. */
  retain(connection: Connection, parts: readonly SendPart[], unsentBytes: number): void {
    if (connection.isReplica) return;
    const { network, plaintextListeners = [] } = this.#options;
    const isPlaintext = plaintextListeners.includes(connection.listener);
    const maxBufferedBytes = isPlaintext ? (network.zeroCopyAboveBytes ?? Infinity) : Infinity;
    let bufferBytes = 0;
    let rangeBytes = 0;
    for (const part of parts) {
      if (isBytes(part)) bufferBytes += part.length;
      else if (part.lengthBytes <= maxBufferedBytes) rangeBytes += part.lengthBytes;
    }
    const earlierBytes = Math.min(this.#backlogBytes.get(connection) ?? 0, unsentBytes);
    this.#charge(connection, earlierBytes + bufferBytes + Math.min(rangeBytes, RANGE_BUFFER_BYTES));
    if (!this.isFull) return;
    this.#scheduleSweep();
    this.#enforceHardLimit();
  }

  onSent(connection: Connection): void {
    this.#charge(connection, 0);
    if (this.isFull || this.#delayed.size === 0) return;
    for (const delayed of this.#delayed) {
      this.#delayed.delete(delayed);
      this.#options.onUnblocked(delayed);
      if (this.isFull) return;
    }
  }

  onClosed(connection: Connection): void {
    this.#delayed.delete(connection);
    this.#overdue.delete(connection);
    this.onSent(connection);
    if (!this.isFull) this.#options.timerWheel.cancel(this.#timer);
  }

  #charge(connection: Connection, bytes: number): void {
    this.#usedBytes += bytes - (this.#backlogBytes.get(connection) ?? 0);
    if (bytes === 0) this.#backlogBytes.delete(connection);
    else this.#backlogBytes.set(connection, bytes);
    this.isFull = this.#usedBytes > this.#share.limitBytes;
  }

  #enforceHardLimit(): void {
    const limitBytes = this.#share.limitBytes * HARD_LIMIT_FACTOR;
    while (this.#usedBytes > limitBytes) {
      let victim: Connection | null = null;
      let longestIdleMs = -1;
      let largestBytes = 0;
      for (const [connection, bytes] of this.#backlogBytes) {
        largestBytes = Math.max(largestBytes, bytes);
        const idleMs = this.#options.network.idleMs(connection.id);
        if (idleMs > longestIdleMs) [victim, longestIdleMs] = [connection, idleMs];
      }
      // One response of any size must be able to complete.
      if (victim === null || this.#usedBytes - largestBytes <= limitBytes) return;
      this.#disconnect(victim);
    }
  }

  #scheduleSweep(): void {
    const { timerWheel, monotonicMs } = this.#options;
    if (!this.#timer.scheduled) timerWheel.schedule(this.#timer, monotonicMs() + SWEEP_INTERVAL_MS);
  }

  #sweep(): void {
    const { network, onUnblocked } = this.#options;
    for (const connection of this.#backlogBytes.keys())
      if (this.isFull && network.idleMs(connection.id) >= STALL_MS) this.#disconnect(connection);
    const delayed = [...this.#delayed];
    this.#delayed.clear();
    for (const connection of delayed) {
      this.#overdue.add(connection);
      onUnblocked(connection);
    }
    if (this.isFull) this.#scheduleSweep();
  }

  #disconnect(connection: Connection): void {
    const { close, network, peerLogger } = this.#options;
    this.#share.evictions++;
    this.#charge(connection, 0);
    logUnreadResponses(peerLogger, connection);
    close(connection);
    // An ordinary close would wait for the client to read.
    network.close(connection.id, 'now');
  }
}
