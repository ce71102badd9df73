import type { FileRange } from '../../disk.ts';
import type { SendPart } from '../../network.ts';
import { isBytes, SendQueue, releaseParts } from '../../send-queue.ts';
import type { NativeHandle, NetworkBinding } from './binding.ts';
import { type Connection, isSendable } from './connection.ts';
import type { Later } from './later.ts';
import { CloseHow, EVENT_FIELDS, Operation, type SharedMemory } from './layout.ts';
import { Operations } from './operations.ts';

/**
 * A connection that batches more than this is flushed immediately, so that `send` can report backpressure.
 */
const GATHER_BYTES = 64 * 1024;
/** Per-connection read-ahead limit for ranges that have no descriptor. */
const FEED_BYTES = 256 * 1024;
const FEED_CHUNK_BYTES = 64 * 1024;

export interface SenderOptions {
  readonly binding: NetworkBinding;
  readonly handle: NativeHandle;
  readonly memory: SharedMemory;
  readonly slots: readonly (Connection | undefined)[];
  readonly later: Later;
  /** Called after each flush. */
  readonly flushed: () => void;
}

/**
 * The outbound path. Batches sends and control operations and passes them to the native side at the end of a
 * wakeup or, outside a wakeup, in a microtask. Holds file ranges until they are sent.
 */
export class Sender {
  readonly #options: SenderOptions;
  readonly #operations: Operations;
  #flushes = 0;
  #flushAsked = false;
  #inTurn = false;
  /** A flush may run inside a `Network` method, where handlers must not be called. */
  #isFlushing = false;
  #shut = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#operations = new Operations(options.memory, () => this.flush());
  }

  /** Postpones flushing until `endWakeup`. */
  beginTurn(): void {
    this.#inTurn = true;
  }

  endTurn(): void {
    this.#inTurn = false;
    this.flush();
  }

  /** Disables all further flushes. */
  shutdown(): void {
    this.#shut = true;
  }

  /** See `Network.send`. The connection must be open. */
  send(connection: Connection, parts: readonly SendPart[]): number {
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i] as SendPart;
      const zeros = isBytes(part) || connection.queue !== null ? 0 : zerosBehind(part, parts[i + 1]);
      this.#sendPart(connection, part, zeros);
      if (zeros > 0) i++;
    }
    if (connection.gatheredIn === this.#flushes && connection.gatheredBytes > GATHER_BYTES) this.flush();
    else this.#askFlush();
    const unsentBytes = unsentOf(connection);
    if (unsentBytes > 0) connection.awaitsDrain = true;
    return unsentBytes;
  }

  setCredits(connection: Connection, credits: number): void {
    this.#operations.ask(Operation.CREDITS, connection, credits);
    this.#askFlush();
  }

  /** See `Network.prioritize`. */
  favour(connection: Connection): void {
    this.#operations.ask(Operation.FAVOUR, connection, 0);
    this.#askFlush();
  }

  /** Asks the native side to close the connection. A `CLOSED` event follows. */
  close(connection: Connection, how: number): void {
    this.#operations.ask(Operation.CLOSE, connection, how);
    this.#askFlush();
  }

  /** Applies a send progress report from the native side. */
  progress(connection: Connection | undefined, unsentBytes: number, rangesDone: number): void {
    if (connection === undefined) return;
    connection.rangesDone(rangesDone);
    connection.unsentBytes = unsentBytes;
    if (connection.queue !== null) this.#feedLater(connection);
    else this.#tellDrained(connection);
  }

  /** Passes all batched operations to the native side. */
  flush(): void {
    if (this.#shut) return;
    const { count, arenaBytes } = this.#operations;
    if (count > 0) {
      const { binding, handle, memory, slots } = this.#options;
      const results = binding.networkFlush(handle, count, arenaBytes);
      this.#operations.clear();
      this.#flushes++;
      const rows = memory.results;
      this.#isFlushing = true;
      for (let at = 0; at < results * EVENT_FIELDS; at += EVENT_FIELDS) {
        this.progress(slots[rows[at + 1] as number], rows[at + 2] as number, rows[at + 3] as number);
      }
      this.#isFlushing = false;
    }
    this.#options.flushed();
  }

  #askFlush(): void {
    if (this.#inTurn || this.#flushAsked) return;
    this.#flushAsked = true;
    queueMicrotask(this.#flushAtEnd);
  }

  readonly #flushAtEnd = (): void => {
    this.#flushAsked = false;
    this.flush();
  };

  /** @param trailingZeros number of zero bytes after a range to send along with it */
  #sendPart(connection: Connection, part: SendPart, zeros: number): void {
    if (connection.state !== 'open') releaseParts([part]);
    else if (connection.queue !== null) connection.queue.push([part]);
    else if (isBytes(part)) this.#sendBytes(connection, part);
    else this.#sendRange(connection, part, zeros);
  }

  #sendBytes(connection: Connection, bytes: Buffer): void {
    this.#gather(connection, bytes.length);
    this.#operations.sendBytes(connection, bytes);
  }

  #sendRange(connection: Connection, range: FileRange, zeros: number): void {
    connection.revoked ??= () => this.#cut(connection);
    if (isSendable(range)) {
      const descriptor = descriptorOf(range);
      connection.addRange(range);
      if (descriptor < 0) {
        this.#cut(connection);
        return;
      }
      range.onRevoked(connection.revoked);
      const lengthBytes = range.lengthBytes + zeros;
      this.#gather(connection, lengthBytes);
      this.#operations.sendRange(connection, range, descriptor, lengthBytes);
      return;
    }
    // Ranges from other disk implementations have no descriptor. They are read in chunks as the socket
    // drains, and later parts queue behind them.
    connection.queue = new SendQueue(connection.revoked);
    connection.queue.push([range]);
    this.#feedLater(connection);
  }

  /**
   * Closes the connection synchronously when a range is revoked or unreadable, so that no more of it is sent.
   */
  #cut(connection: Connection): void {
    if (connection.slot < 0) return;
    connection.state = 'closed';
    this.#operations.ask(Operation.CLOSE, connection, CloseHow.RANGE);
    this.flush();
  }

  #gather(connection: Connection, bytes: number): void {
    if (connection.gatheredIn !== this.#flushes) {
      connection.gatheredIn = this.#flushes;
      connection.gatheredBytes = 0;
    }
    connection.gatheredBytes += bytes;
  }

  #feedLater(connection: Connection): void {
    if (connection.feeding || connection.unsentBytes >= FEED_BYTES) return;
    connection.feeding = true;
    this.#options.later.call(() => this.#feed(connection));
  }

  #feed(connection: Connection): void {
    const { queue } = connection;
    connection.feeding = false;
    if (this.#shut || queue === null) return;
    try {
      for (let fedBytes = 0; fedBytes < FEED_BYTES; ) {
        const bytes = queue.take(FEED_CHUNK_BYTES, (lengthBytes) => Buffer.allocUnsafeSlow(lengthBytes));
        if (bytes === null) break;
        this.#sendBytes(connection, bytes);
        fedBytes += bytes.length;
      }
    } catch {
      this.#cut(connection);
      return;
    }
    if (queue.unsentBytes === 0) {
      connection.queue = null;
      if (connection.closesAfterQueue) this.close(connection, CloseHow.DRAIN);
    }
    this.flush();
    if (connection.queue !== null) this.#feedLater(connection);
    else this.#tellDrained(connection);
  }

  #tellDrained(connection: Connection): void {
    if (!connection.awaitsDrain || connection.unsentBytes > 0) return;
    connection.awaitsDrain = false;
    // Call the handler directly when possible: an extra event loop iteration per large response would cost
    // more than the work itself.
    if (this.#inTurn && !this.#isFlushing) this.#callDrained(connection);
    else this.#options.later.call(() => this.#callDrained(connection));
  }

  #callDrained(connection: Connection): void {
    if (connection.state === 'open') connection.handler.onDrain(connection.id);
  }
}

/** Returns the bytes queued on a connection that the kernel has not accepted yet. */
export function unsentOf(connection: Connection): number {
  return connection.unsentBytes + (connection.queue?.unsentBytes ?? 0);
}

/**
 * Returns the length of `next` if it consists of zeros that can be sent from the file by extending the range,
 * and 0 otherwise. This saves two system calls for the trailing bytes of a Fetch response.
 */
function zerosBehind(range: FileRange, next: SendPart | undefined): number {
  if (range.zerosBehind === 0 || next === undefined || !isBytes(next)) return 0;
  if (next.length > range.zerosBehind || !isSendable(range)) return 0;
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
