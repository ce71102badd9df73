import type {
  CloseReason,
  ConnectionId,
  FrameTable,
  Listener,
  Network,
  NetworkHandler,
  SendPart,
} from '../../../src/io/network.ts';

/** An incoming frame, without its size prefix. */
export interface FakeFrame {
  readonly connection: ConnectionId;
  readonly bytes: Buffer;
}

/** The state of a connection, for tests to inspect and modify. */
export interface FakeConnection {
  // Number of frames that may still be delivered to the handler.
  credits: number;
  /** Every buffer that was sent, in order. */
  readonly sent: Buffer[];
  closed: 'drain' | 'now' | null;
  /** Returned by `send` and `unsentBytes`. Set by the test and reset by `FakeNetwork.drained`. */
  unsentBytes: number;
  /** Returned by `FakeNetwork.idleMs`. */
  idleMs: number;
}

/**
 * A network driven by the test, which decides which frames arrive together in each `onFrames` call (a
 * wake-up). Like the real networks, it overwrites the receive buffer after the handler returns.
 */
export class FakeNetwork implements Network {
  readonly connections = new Map<ConnectionId, FakeConnection>();
  #nextId = 1;
  #handler: NetworkHandler | null = null;

  /** Simulates an incoming connection. */
  open(handler: NetworkHandler): ConnectionId {
    this.#handler = handler;
    const id = this.#nextId++;
    this.connections.set(id, { credits: 0, sent: [], closed: null, unsentBytes: 0, idleMs: 0 });
    handler.onOpen(id, { host: '10.0.0.1', port: 40000 + id });
    return id;
  }

  /** Delivers frames in a single wake-up, up to each connection's credits. Returns the undelivered frames. */
  wakeUp(frames: readonly FakeFrame[]): FakeFrame[] {
    const delivered: FakeFrame[] = [];
    const undelivered: FakeFrame[] = [];
    for (const frame of frames) {
      const connection = this.stateOf(frame.connection);
      if (connection.credits > 0 && connection.closed === null) {
        connection.credits--;
        delivered.push(frame);
      } else {
        undelivered.push(frame);
      }
    }
    // Pad the frames, so that a handler that ignores their start positions reads garbage.
    const padding = 7;
    const shared = Buffer.concat(
      delivered.map(({ bytes }) => Buffer.concat([Buffer.alloc(padding, 0xee), bytes])),
    );
    const starts: number[] = [];
    let position = 0;
    for (const { bytes } of delivered) {
      starts.push(position + padding);
      position += padding + bytes.length;
    }
    const table: FrameTable = {
      count: delivered.length,
      connection: (i) => (delivered[i] as FakeFrame).connection,
      buffer: () => shared,
      start: (i) => starts[i] as number,
      end: (i) => (starts[i] as number) + (delivered[i] as FakeFrame).bytes.length,
      retain: (i) => Buffer.from((delivered[i] as FakeFrame).bytes),
    };
    this.#handler?.onFrames(table);
    shared.fill(0xdd);
    return undelivered;
  }

  /** Reports the connection as closed to the handler. */
  end(id: ConnectionId, reason: CloseReason): void {
    this.#handler?.onClose(id, reason, 'closed by the test');
    this.connections.delete(id);
  }

  /** Reports that all unsent bytes have been written. */
  drained(id: ConnectionId): void {
    this.stateOf(id).unsentBytes = 0;
    this.#handler?.onDrain(id);
  }

  stateOf(id: ConnectionId): FakeConnection {
    const connection = this.connections.get(id);
    if (connection === undefined) throw new Error(`unknown connection ${id}`);
    return connection;
  }

  listen(): Listener {
    throw new Error('not supported by FakeNetwork');
  }

  connect(): ConnectionId {
    throw new Error('not supported by FakeNetwork');
  }

  send(id: ConnectionId, parts: readonly SendPart[]): number {
    const connection = this.stateOf(id);
    for (const part of parts) if (Buffer.isBuffer(part)) connection.sent.push(part);
    return connection.unsentBytes;
  }

  setCredits(id: ConnectionId, credits: number): void {
    this.stateOf(id).credits = credits;
  }

  recycle(frame: Buffer): void {
    // Poison the buffer to expose any use after it is recycled.
    frame.fill(0xdf);
  }

  unsentBytes(id: ConnectionId): number {
    return this.stateOf(id).unsentBytes;
  }

  resolveHost(): never {
    throw new Error('not supported by FakeNetwork');
  }

  idleMs(id: ConnectionId): number {
    return this.stateOf(id).idleMs;
  }

  close(id: ConnectionId, mode: 'drain' | 'now'): void {
    this.stateOf(id).closed = mode;
  }

  shutdown(done: () => void): void {
    done();
  }
}
