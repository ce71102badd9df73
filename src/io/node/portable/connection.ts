import type net from 'node:net';
import type {
  CloseReason,
  ConnectionId,
  ConnectionLimits,
  NetworkHandler,
  Peer,
  SendPart,
} from '../../network.ts';
import type { BudgetGate } from '../../receive-budget.ts';
import { type ReceiveShared, ReceiveSide, type ReceiveSource } from '../../receive-side.ts';
import { SendQueue } from '../../send-queue.ts';
import { readDirectly } from '../tls/direct-reads.ts';
import type { ChunkPool } from './chunk-pool.ts';

/** Once the socket has buffered this many bytes, further data stays in the send queue. */
const SOCKET_BACKLOG_BYTES = 256 * 1024;
/**
 * Maximum bytes that a connection sends per event loop iteration, so that a fast reader cannot starve the
 * others.
 */
const TURN_BYTES = 1024 * 1024;

/** State shared by the connections of one `PortableNetwork`. */
export interface ConnectionShared extends ReceiveShared {
  readonly chunks: ChunkPool;
  /** Reused buffer into which TLS records are decrypted; see `readDirectly`. */
  readonly records: Buffer;
  gateOf(limits: ConnectionLimits): BudgetGate;
  /** Called when a connection has closed. */
  forget(id: ConnectionId): void;
}

/** A connection over a `net.Socket`, accepted or outgoing. */
export class PortableConnection implements ReceiveSource {
  readonly id: ConnectionId;
  readonly #socket: net.Socket;
  readonly #handler: NetworkHandler;
  readonly #shared: ConnectionShared;
  readonly #receive: ReceiveSide;
  readonly #queue: SendQueue;
  readonly #isSecured: boolean;
  #established = false;
  /** The first recorded close reason. */
  #ending: { reason: CloseReason; detail: string } | null = null;
  #draining = false;
  #drainOwed = false;
  /** Socket writes whose callback has not run yet. */
  #writesInSocket = 0;
  #activeMs: number;
  /** Pooled chunks referenced by pending socket writes. */
  #chunksInSocket: Buffer[] = [];

  constructor(
    id: ConnectionId,
    socket: net.Socket,
    options: { limits: ConnectionLimits; handler: NetworkHandler },
    shared: ConnectionShared,
  ) {
    this.id = id;
    this.#socket = socket;
    this.#isSecured = 'encrypted' in socket;
    this.#handler = options.handler;
    this.#shared = shared;
    this.#activeMs = shared.clock.monotonicMs();
    this.#receive = new ReceiveSide(id, options.limits, options.handler, {
      source: this,
      shared,
      gate: shared.gateOf(options.limits),
    });
    this.#queue = new SendQueue(
      (range) => this.cut('range', `${range.path} was truncated or its lease expired`),
      () => {
        if (this.#writesInSocket === 0) this.#pump();
      },
    );
    socket.on('error', (error) => this.#noteEnd(this.#established ? 'reset' : 'connect', error.message));
    socket.on('close', () => this.#gone());
  }

  /** Called when the connection is established. The socket stays paused until credits are granted. */
  opened(secured: Pick<Peer, 'subject' | 'handshake'> = {}): void {
    const socket = this.#socket;
    this.#established = true;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 60_000);
    const { records } = this.#shared;
    const isDirect = readDirectly(socket, records, (lengthBytes) => {
      this.#activeMs = this.#shared.clock.monotonicMs();
      this.#receive.lent(records, lengthBytes);
    });
    if (!isDirect)
      socket.on('data', (chunk: Buffer) => {
        this.#activeMs = this.#shared.clock.monotonicMs();
        this.#receive.arrived(chunk);
      });
    socket.pause();
    socket.on('end', () => this.#receive.ended());
    if (this.#queue.unsentBytes > 0) this.#pump();
    const peer = { host: plainAddress(socket.remoteAddress), port: socket.remotePort ?? 0 };
    this.#handler.onOpen(this.id, { ...peer, ...secured });
  }

  /** See `Network.idleMs`. */
  get idleMs(): number {
    return this.#ending !== null && !this.#draining ? 0 : this.#shared.clock.monotonicMs() - this.#activeMs;
  }

  get unsentBytes(): number {
    return this.#ending === null || this.#draining
      ? this.#queue.unsentBytes + this.#socket.writableLength
      : 0;
  }

  send(parts: readonly SendPart[]): number {
    const idle = this.#queue.unsentBytes === 0 && this.#socket.writableLength === 0;
    this.#queue.push(parts);
    if (this.#established && (idle || this.#writesInSocket === 0)) this.#pump();
    const { unsentBytes } = this;
    if (unsentBytes > 0) this.#drainOwed = true;
    return unsentBytes;
  }

  setCredits(credits: number): void {
    this.#receive.setCredits(credits);
  }

  setLimits(limits: ConnectionLimits): void {
    this.#receive.setLimits(limits, this.#shared.gateOf(limits));
  }

  close(how: 'drain' | 'now'): void {
    if (how === 'now' || this.unsentBytes === 0 || !this.#established) {
      this.cut('local', '');
      return;
    }
    this.#noteEnd('local', '');
    this.#draining = true;
    this.#receive.close();
  }

  // --- ReceiveSource ---

  setReading(reading: boolean): void {
    if (reading === !this.#socket.isPaused()) return;
    if (reading) this.#socket.resume();
    else this.#socket.pause();
  }

  deliverSoon(): void {
    setImmediate(() => this.#receive.deliver());
  }

  cut(reason: CloseReason, detail: string): void {
    this.#noteEnd(reason, detail);
    this.#draining = false;
    this.#receive.close();
    this.#queue.close();
    this.#socket.destroy();
  }

  /**
   * Moves data from the queue to the socket until the socket's buffer is full or the per-iteration limit is
   * reached.
   */
  #pump(): void {
    if (this.#isSecured) return this.#pumpSecured();
    const socket = this.#socket;
    let turnBytes = 0;
    let last: Buffer | null = null;
    socket.cork();
    try {
      while (socket.writableLength < SOCKET_BACKLOG_BYTES && turnBytes < TURN_BYTES) {
        const bytes = this.#queue.take(this.#shared.chunks.chunkBytes, this.#scratch);
        if (bytes === null) break;
        turnBytes += bytes.length;
        if (last !== null) socket.write(last);
        last = bytes;
      }
    } catch (error) {
      this.cut('range', String(error));
      return;
    }
    if (last !== null) {
      this.#writesInSocket++;
      socket.write(last, this.#onWritten);
    }
    socket.uncork();
  }

  /**
   * Writes one buffer at a time, because Node would copy multiple buffers into a new allocation before
   * encrypting them.
   */
  #pumpSecured(): void {
    try {
      const bytes = this.#takeTogether();
      if (bytes === null) return;
      this.#writesInSocket++;
      this.#socket.write(bytes, this.#onWritten);
    } catch (error) {
      this.cut('range', String(error));
    }
  }

  /** Returns up to one chunk of queued bytes as a contiguous buffer. */
  #takeTogether(): Buffer | null {
    const { chunkBytes } = this.#shared.chunks;
    const first = this.#queue.take(chunkBytes, this.#scratch);
    if (first === null || this.#queue.unsentBytes === 0 || first.length === chunkBytes) return first;
    const isOurs = first.buffer === this.#chunksInSocket.at(-1)?.buffer;
    const chunk = isOurs ? (this.#chunksInSocket.at(-1) as Buffer) : this.#scratch();
    if (!isOurs) first.copy(chunk);
    let filledBytes = first.length;
    while (filledBytes < chunkBytes) {
      const rest = chunk.subarray(filledBytes);
      const next = this.#queue.take(rest.length, () => rest);
      if (next === null) break;
      if (next.buffer !== chunk.buffer) next.copy(rest);
      filledBytes += next.length;
    }
    return chunk.subarray(0, filledBytes);
  }

  readonly #scratch = (): Buffer => {
    const chunk = this.#shared.chunks.take();
    this.#chunksInSocket.push(chunk);
    return chunk;
  };

  /** Called when a batch of socket writes completes. Never called synchronously from `send`. */
  readonly #onWritten = (error?: Error | null): void => {
    this.#activeMs = this.#shared.clock.monotonicMs();
    if (error || --this.#writesInSocket > 0) return;
    for (const chunk of this.#chunksInSocket) this.#shared.chunks.give(chunk);
    this.#chunksInSocket = [];
    this.#pump();
    if (this.unsentBytes > 0 || (this.#ending !== null && !this.#draining)) return;
    if (this.#draining) {
      this.#draining = false;
      this.#queue.close();
      this.#socket.destroySoon();
    } else if (this.#drainOwed) {
      this.#drainOwed = false;
      this.#handler.onDrain(this.id);
    }
  };

  #noteEnd(reason: CloseReason, detail: string): void {
    this.#ending ??= { reason, detail };
  }

  #gone(): void {
    this.#noteEnd('reset', 'the socket was closed');
    this.#draining = false;
    this.#receive.close();
    this.#queue.close();
    this.#shared.forget(this.id);
    const { reason, detail } = this.#ending as { reason: CloseReason; detail: string };
    this.#handler.onClose(this.id, reason, detail);
  }
}

/** Strips the IPv4-mapped prefix that dual-stack sockets report, as in `::ffff:10.0.0.1`. */
export function plainAddress(address: string | undefined): string {
  return (address ?? '').replace(/^::ffff:(?=\d+\.)/, '');
}
