import type { FileRange } from '../../disk.ts';
import type { SendPart } from '../../network.ts';
import { isBytes, SendQueue, releaseParts } from '../../send-queue.ts';
import type { NativeHandle, NetworkBinding } from './binding.ts';
import { type Connection, isSendable } from './connection.ts';
import type { DeferredQueue } from './deferred-queue.ts';
import { CloseMode, EVENT_FIELDS, Operation, type SharedMemory } from './layout.ts';
import { OperationBatch } from './operation-batch.ts';

/**
 * A connection that batches more than this is flushed immediately, so that `send` can report backpressure.
 */
const MAX_BATCHED_BYTES = 64 * 1024;
/**
 * Ranges without a descriptor are "fed": read into buffers that are then sent. A feed reads about this many
 * bytes, and is only scheduled while the connection has fewer unsent.
 */
const FEED_BYTES = 256 * 1024;
const FEED_CHUNK_BYTES = 64 * 1024;

export interface SenderOptions {
  readonly binding: NetworkBinding;
  readonly handle: NativeHandle;
  readonly memory: SharedMemory;
  readonly slots: readonly (Connection | undefined)[];
  readonly deferred: DeferredQueue;
  /** Called after each flush. */
  readonly onFlushed: () => void;
}

/**
 * The outbound path. Batches sends and control operations and passes them to the native side at the end of a
 * wakeup or, outside a wakeup, in a microtask. Holds file ranges until they are sent.
 */
export class Sender {
  readonly #options: SenderOptions;
  readonly #operations: OperationBatch;
  #flushId = 0;
  #isFlushScheduled = false;
  #inWakeup = false;
  /**
   * Set while flush results are applied. `onDrain` is deferred then, because a flush may run inside a
   * `Network` method, where handlers must not be called.
   */
  #isFlushing = false;
  #isShutDown = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#operations = new OperationBatch(options.memory, () => this.flush());
  }

  /** Suppresses the microtask flush, because `endWakeup` will flush. */
  beginWakeup(): void {
    this.#inWakeup = true;
  }

  endWakeup(): void {
    this.#inWakeup = false;
    this.flush();
  }

  /** Disables all further flushes. */
  shutdown(): void {
    this.#isShutDown = true;
  }

  /** Queues parts on an open connection and returns its unsent bytes, as in `Network.send`. */
  send(connection: Connection, parts: readonly SendPart[]): number {
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i] as SendPart;
      if (!isBytes(part) && this.#sendIfCached(connection, part)) continue;
      const trailingZeros =
        isBytes(part) || connection.queue !== null ? 0 : mergeableZeroBytes(part, parts[i + 1]);
      this.#sendPart(connection, part, trailingZeros);
      // The next part was merged into this range.
      if (trailingZeros > 0) i++;
    }
    if (connection.batchedFlushId === this.#flushId && connection.batchedBytes > MAX_BATCHED_BYTES)
      this.flush();
    else this.#scheduleFlush();
    const unsentBytes = totalUnsentBytes(connection);
    if (unsentBytes > 0) connection.awaitsDrain = true;
    return unsentBytes;
  }

  setCredits(connection: Connection, credits: number): void {
    this.#operations.add(Operation.CREDITS, connection, credits);
    this.#scheduleFlush();
  }

  /** Marks the connection as latency-sensitive, as in `Network.prioritize`. */
  prioritize(connection: Connection): void {
    this.#operations.add(Operation.PRIORITIZE, connection, 0);
    this.#scheduleFlush();
  }

  /** Asks the native side to close the connection. A `CLOSED` event follows. */
  close(connection: Connection, mode: number): void {
    this.#operations.add(Operation.CLOSE, connection, mode);
    this.#scheduleFlush();
  }

  /** Stores a send progress report from the native side. Calls no handler; `onProgress` must follow. */
  recordProgress(connection: Connection | undefined, unsentBytes: number, sentRanges: number): void {
    if (connection === undefined) return;
    connection.releaseSentRanges(sentRanges);
    connection.unsentBytes = unsentBytes;
  }

  /** Continues a feed, or tells the handler that everything has been sent. */
  onProgress(connection: Connection | undefined): void {
    if (connection === undefined) return;
    if (connection.queue !== null) this.#scheduleFeed(connection);
    else this.#notifyIfDrained(connection);
  }

  /** Passes all batched operations to the native side. */
  flush(): void {
    if (this.#isShutDown) return;
    const { count, arenaBytes } = this.#operations;
    if (count > 0) {
      const { binding, handle, memory, slots } = this.#options;
      const results = binding.networkFlush(handle, count, arenaBytes);
      this.#operations.clear();
      this.#flushId++;
      const rows = memory.results;
      this.#isFlushing = true;
      for (let offset = 0; offset < results * EVENT_FIELDS; offset += EVENT_FIELDS) {
        const connection = slots[rows[offset + 1] as number];
        this.recordProgress(connection, rows[offset + 2] as number, rows[offset + 3] as number);
        this.onProgress(connection);
      }
      this.#isFlushing = false;
    }
    this.#options.onFlushed();
  }

  #scheduleFlush(): void {
    if (this.#inWakeup || this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    queueMicrotask(this.#runScheduledFlush);
  }

  readonly #runScheduledFlush = (): void => {
    this.#isFlushScheduled = false;
    this.flush();
  };

  /** @param trailingZeros number of zero bytes after a range to send along with it */
  #sendPart(connection: Connection, part: SendPart, trailingZeros: number): void {
    if (connection.state !== 'open') releaseParts([part]);
    else if (connection.queue !== null) connection.queue.push([part]);
    else if (isBytes(part)) this.#sendBytes(connection, part);
    else this.#sendRange(connection, part, trailingZeros);
  }

  /** Sends a copy of a recently appended range and releases it. Returns false if the disk has no copy. */
  #sendIfCached(connection: Connection, range: FileRange): boolean {
    if (connection.state !== 'open' || connection.queue !== null) return false;
    if (!this.#operations.sendCachedRange(connection, range)) return false;
    this.#addBatchedBytes(connection, range.lengthBytes);
    range.release();
    return true;
  }

  #sendBytes(connection: Connection, bytes: Buffer): void {
    this.#addBatchedBytes(connection, bytes.length);
    this.#operations.sendBytes(connection, bytes);
  }

  #sendRange(connection: Connection, range: FileRange, trailingZeros: number): void {
    connection.onRangeRevoked ??= () => this.#abort(connection);
    if (isSendable(range)) {
      const descriptor = descriptorOf(range);
      connection.addRange(range);
      if (descriptor < 0) {
        this.#abort(connection);
        return;
      }
      range.onRevoked(connection.onRangeRevoked);
      const lengthBytes = range.lengthBytes + trailingZeros;
      this.#addBatchedBytes(connection, lengthBytes);
      this.#operations.sendRange(connection, range, descriptor, lengthBytes);
      return;
    }
    // Ranges from other disk implementations have no descriptor. They are read in chunks as the socket
    // drains, and later parts queue behind them.
    connection.queue = new SendQueue(connection.onRangeRevoked);
    connection.queue.push([range]);
    this.#scheduleFeed(connection);
  }

  /**
   * Closes the connection synchronously when a range is revoked or unreadable, so that no more of it is sent.
   */
  #abort(connection: Connection): void {
    // The native side has already closed the connection.
    if (connection.slot < 0) return;
    connection.state = 'closed';
    this.#operations.add(Operation.CLOSE, connection, CloseMode.RANGE);
    this.flush();
  }

  #addBatchedBytes(connection: Connection, bytes: number): void {
    if (connection.batchedFlushId !== this.#flushId) {
      connection.batchedFlushId = this.#flushId;
      connection.batchedBytes = 0;
    }
    connection.batchedBytes += bytes;
  }

  #scheduleFeed(connection: Connection): void {
    if (connection.isFeedScheduled || connection.unsentBytes >= FEED_BYTES) return;
    connection.isFeedScheduled = true;
    this.#options.deferred.defer(() => this.#feed(connection));
  }

  #feed(connection: Connection): void {
    const { queue } = connection;
    connection.isFeedScheduled = false;
    if (this.#isShutDown || queue === null) return;
    try {
      for (let fedBytes = 0; fedBytes < FEED_BYTES;) {
        const bytes = queue.take(FEED_CHUNK_BYTES, (lengthBytes) => Buffer.allocUnsafeSlow(lengthBytes));
        if (bytes === null) break;
        this.#sendBytes(connection, bytes);
        fedBytes += bytes.length;
      }
    } catch {
      this.#abort(connection);
      return;
    }
    if (queue.unsentBytes === 0) {
      connection.queue = null;
      if (connection.closesAfterQueue) this.close(connection, CloseMode.DRAIN);
    }
    this.flush();
    if (connection.queue !== null) this.#scheduleFeed(connection);
    else this.#notifyIfDrained(connection);
  }

  #notifyIfDrained(connection: Connection): void {
    if (!connection.awaitsDrain || connection.unsentBytes > 0) return;
    connection.awaitsDrain = false;
    // Call the handler directly when possible: an extra event loop iteration per large response would cost
    // more than the work itself.
    if (this.#inWakeup && !this.#isFlushing) this.#callOnDrain(connection);
    else this.#options.deferred.defer(() => this.#callOnDrain(connection));
  }

  #callOnDrain(connection: Connection): void {
    if (connection.state === 'open') connection.handler.onDrain(connection.id);
  }
}

/**
 * Returns a connection's unsent bytes on the native side and in its `queue`. Batched bytes are not included.
 */
export function totalUnsentBytes(connection: Connection): number {
  return connection.unsentBytes + (connection.queue?.unsentBytes ?? 0);
}

/**
 * Returns the length of `next` if it consists of zeros that can be sent from the file by extending the range,
 * and 0 otherwise. This saves two system calls for the trailing bytes of a Fetch response.
 */
function mergeableZeroBytes(range: FileRange, next: SendPart | undefined): number {
  if (range.trailingZeroBytes === 0 || next === undefined || !isBytes(next)) return 0;
  if (next.length > range.trailingZeroBytes || !isSendable(range)) return 0;
  for (let i = 0; i < next.length; i++) if (next[i] !== 0) return 0;
  return next.length;
}

/** Returns -1 if the range was revoked or its file cannot be reopened. */
function descriptorOf(range: FileRange & { acquireDescriptor(): number }): number {
  if (range.revoked) return -1;
  try {
    return range.acquireDescriptor();
  } catch {
    return -1;
  }
}
