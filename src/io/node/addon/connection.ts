import type { FileRange } from '../../disk.ts';
import type { ConnectionId, ConnectionLimits, NetworkHandler, SendPart } from '../../network.ts';
import { releaseParts, type SendQueue } from '../../send-queue.ts';

/** Maximum capacity of the range array that a connection keeps once it is empty. */
const MAX_IDLE_RANGE_CAPACITY = 64;
/** The range array is compacted once it starts with more released entries than this. */
const MAX_RELEASED_ENTRIES = 1024;

/** A range that can be sent directly from a file descriptor. The leases of `NodeDisk` implement this. */
export interface SendableRange extends FileRange {
  acquireDescriptor(): number;
}

/** Whether the range can be sent from its descriptor. Other ranges must be read in chunks. */
export function isSendable(range: FileRange): range is SendableRange {
  return typeof (range as Partial<SendableRange>).acquireDescriptor === 'function';
}

/** The TLS side of a connection. The connection stays in the state `opening` until its handshake succeeds. */
export interface ConnectionTls extends Pick<NetworkHandler, 'onClose'> {
  /** Called when the socket is connected, and whenever it has new events during the handshake. */
  onSocketReady(): void;
  /** Explains the OpenSSL error that closed the connection after its handshake. */
  describeError(error: number): string;
}

/**
 * The JavaScript-side state of one connection.
 *
 *     opening ── established ──> open ── closing ──> closed
 *        └───────── failed, closing ─────────────────┘
 *
 * The state becomes `closed` as soon as nothing more may be sent or delivered. The handler is notified
 * asynchronously.
 */
export class Connection {
  readonly id: ConnectionId;
  readonly handler: NetworkHandler;
  limits: ConnectionLimits;
  /** Index in the native connection table; -1 until an outgoing connection attempt starts. */
  slot = -1;
  generation = 0;
  state: 'opening' | 'open' | 'closed' = 'opening';
  /** Bytes not yet written to the kernel, as last reported by the native side. */
  unsentBytes = 0;
  /**
   * Bytes batched but not yet passed to the native side. Only valid for the flush numbered `batchedFlushId`.
   */
  batchedBytes = 0;
  batchedFlushId = -1;
  /** Whether `send` has reported unsent bytes, so that the handler expects `onDrain`. */
  awaitsDrain = false;
  /**
   * Ranges passed to the native side, in order, at indexes `[#firstRange, #endRange)`. Allocated lazily.
   * Indexes are used because clearing the array after each response would force V8 to reallocate it.
   */
  #ranges: (FileRange | null)[] | null = null;
  #firstRange = 0;
  #endRange = 0;
  /** A range that must be read in chunks, followed by the parts queued after it. Usually null. */
  queue: SendQueue | null = null;
  /** Whether `Sender` has scheduled the next read from `queue`. */
  isFeedScheduled = false;
  /** Whether a draining close is waiting for `queue` to be sent. */
  closesAfterQueue = false;
  /**
   * Tries the next address of an outgoing connection after the current attempt fails with the given error
   * code.
   */
  nextAttempt: ((errorCode: string) => void) | null = null;
  /** Stops the timer of the current connection attempt and records its outcome. */
  endAttempt: ((isConnected: boolean) => void) | null = null;
  /** Revocation callback shared by the connection's ranges; created lazily. */
  onRangeRevoked: (() => void) | null = null;
  /** Sends and credits issued before the connection was established. */
  preConnect: { readonly parts: SendPart[]; credits: number } | null = null;
  /** Null for plaintext. Receives `onClose` in place of the handler. */
  tls: ConnectionTls | null = null;

  constructor(id: ConnectionId, handler: NetworkHandler, limits: ConnectionLimits) {
    this.id = id;
    this.handler = handler;
    this.limits = limits;
  }

  /** Tracks a range that was passed to the native side. */
  addRange(range: FileRange): void {
    this.#ranges ??= [];
    this.#ranges[this.#endRange++] = range;
  }

  /** Releases the first `count` ranges, which have been sent. */
  releaseSentRanges(count: number): void {
    const ranges = this.#ranges;
    if (count === 0 || ranges === null) return;
    for (const end = this.#firstRange + count; this.#firstRange < end; this.#firstRange++) {
      ranges[this.#firstRange]?.release();
      ranges[this.#firstRange] = null;
    }
    if (this.#firstRange === this.#endRange) {
      // Do not hold on to a large array: the connection may go idle after a response with many partitions.
      if (ranges.length > MAX_IDLE_RANGE_CAPACITY) this.#ranges = null;
      this.#firstRange = 0;
      this.#endRange = 0;
    } else if (this.#firstRange > MAX_RELEASED_ENTRIES) {
      ranges.splice(0, this.#firstRange);
      this.#endRange -= this.#firstRange;
      this.#firstRange = 0;
    }
  }

  /** Releases all ranges and queued parts. Nothing can be sent afterward. */
  releaseAll(): void {
    this.releaseSentRanges(this.#endRange - this.#firstRange);
    this.queue?.close();
    this.queue = null;
    if (this.preConnect !== null) releaseParts(this.preConnect.parts);
    this.preConnect = null;
    this.unsentBytes = 0;
    this.awaitsDrain = false;
  }
}
