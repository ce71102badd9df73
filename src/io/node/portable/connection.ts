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
import { type SharedReceiveState, ReceiveSide, type ReceiveSource } from '../../receive-side.ts';
import { SendQueue } from '../../send-queue.ts';
import { normalizeAddress } from '../ip-address.ts';
import type { ChunkPool } from './chunk-pool.ts';

/** Once the socket has buffered this many bytes, further data stays in the send queue. */
const SOCKET_BACKLOG_BYTES = 256 * 1024;
/**
 * Maximum bytes that a connection sends per event loop iteration, so that a fast reader cannot starve the
 * others.
 */
const MAX_BYTES_PER_ITERATION = 1024 * 1024;
/** A TLS socket keeps a buffer for the ciphertext of its largest write until it closes. */
export const MAX_TLS_WRITE_BYTES = 64 * 1024;

/** State shared by the connections of one `PortableNetwork`. */
export interface SharedConnectionState extends SharedReceiveState {
  readonly chunks: ChunkPool;
  gateFor(limits: ConnectionLimits): BudgetGate;
  /** Called when a connection has closed. */
  unregister(id: ConnectionId): void;
}

/** A connection over a `net.Socket`, accepted or outgoing. */
export class PortableConnection implements ReceiveSource {
  readonly id: ConnectionId;
  readonly #socket: net.Socket;
  readonly #handler: NetworkHandler;
  readonly #shared: SharedConnectionState;
  readonly #receive: ReceiveSide;
  readonly #queue: SendQueue;
  readonly #isTls: boolean;
  #established = false;
  /** The first recorded close reason. */
  #closeCause: { reason: CloseReason; detail: string } | null = null;
  #draining = false;
  #awaitsDrain = false;
  /** Socket writes whose callback has not run yet. */
  #pendingWrites = 0;
  #lastActiveMs: number;
  /** Pooled chunks referenced by pending socket writes. */
  #pendingChunks: Buffer[] = [];

  constructor(
    id: ConnectionId,
    socket: net.Socket,
    options: { limits: ConnectionLimits; handler: NetworkHandler },
    shared: SharedConnectionState,
  ) {
    this.id = id;
    this.#socket = socket;
    this.#isTls = 'encrypted' in socket;
    this.#handler = options.handler;
    this.#shared = shared;
    this.#lastActiveMs = shared.clock.monotonicMs();
    this.#receive = new ReceiveSide(id, options.limits, options.handler, {
      source: this,
      shared,
      gate: shared.gateFor(options.limits),
    });
    this.#queue = new SendQueue(
      (range) =>
        this.abort('range', `${range.path} was truncated, or the client took too long to read the response`),
      () => {
        if (this.#pendingWrites === 0) this.#pump();
      },
    );
    socket.on('error', (error) =>
      this.#recordCloseCause(this.#established ? 'reset' : 'connect', error.message),
    );
    socket.on('close', () => this.#onSocketClosed());
  }

  /** Called when the connection is established. The socket stays paused until credits are granted. */
  onEstablished(tlsInfo: Pick<Peer, 'subject' | 'handshake'> = {}): void {
    const socket = this.#socket;
    this.#established = true;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 60_000);
    socket.on('data', (chunk: Buffer) => {
      this.#lastActiveMs = this.#shared.clock.monotonicMs();
      this.#receive.onData(chunk);
    });
    socket.pause();
    socket.on('end', () => this.#receive.onEnd());
    if (this.#queue.unsentBytes > 0) this.#pump();
    const peer = { host: normalizeAddress(socket.remoteAddress), port: socket.remotePort ?? 0 };
    this.#handler.onOpen(this.id, { ...peer, ...tlsInfo });
  }

  /**
   * Milliseconds since the last read or completed write; 0 once the connection is closed, but not while it is
   * draining.
   */
  get idleMs(): number {
    return this.#closeCause !== null && !this.#draining
      ? 0
      : this.#shared.clock.monotonicMs() - this.#lastActiveMs;
  }

  get unsentBytes(): number {
    return this.#closeCause === null || this.#draining
      ? this.#queue.unsentBytes + this.#socket.writableLength
      : 0;
  }

  send(parts: readonly SendPart[]): number {
    const idle = this.#queue.unsentBytes === 0 && this.#socket.writableLength === 0;
    this.#queue.push(parts);
    if (this.#established && (idle || this.#pendingWrites === 0)) this.#pump();
    const { unsentBytes } = this;
    if (unsentBytes > 0) this.#awaitsDrain = true;
    return unsentBytes;
  }

  setCredits(credits: number): void {
    this.#receive.setCredits(credits);
  }

  setLimits(limits: ConnectionLimits): void {
    this.#receive.setLimits(limits, this.#shared.gateFor(limits));
  }

  close(mode: 'drain' | 'now'): void {
    if (mode === 'now' || this.unsentBytes === 0 || !this.#established) {
      this.abort('local', '');
      return;
    }
    this.#recordCloseCause('local', '');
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

  abort(reason: CloseReason, detail: string): void {
    this.#recordCloseCause(reason, detail);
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
    if (this.#isTls) return this.#pumpTls();
    const socket = this.#socket;
    let sentBytes = 0;
    let last: Buffer | null = null;
    socket.cork();
    try {
      while (socket.writableLength < SOCKET_BACKLOG_BYTES && sentBytes < MAX_BYTES_PER_ITERATION) {
        const bytes = this.#queue.take(this.#shared.chunks.chunkBytes, this.#acquireChunk);
        if (bytes === null) break;
        sentBytes += bytes.length;
        // Hold back the latest buffer, so that only the final write of the batch carries a callback.
        if (last !== null) socket.write(last);
        last = bytes;
      }
    } catch (error) {
      this.abort('range', String(error));
      return;
    }
    if (last !== null) {
      this.#pendingWrites++;
      socket.write(last, this.#onWritten);
    }
    socket.uncork();
  }

  /**
   * Writes one buffer at a time, because Node would copy multiple buffers into a new allocation before
   * encrypting them.
   */
  #pumpTls(): void {
    try {
      const bytes = this.#takeCoalesced();
      if (bytes === null) return;
      this.#pendingWrites++;
      this.#socket.write(bytes, this.#onWritten);
    } catch (error) {
      this.abort('range', String(error));
    }
  }

  /** Returns the queued bytes for one TLS write as a contiguous buffer. */
  #takeCoalesced(): Buffer | null {
    const first = this.#queue.take(MAX_TLS_WRITE_BYTES, this.#acquireChunk);
    if (first === null || this.#queue.unsentBytes === 0 || first.length === MAX_TLS_WRITE_BYTES) return first;
    // File data is already at the start of a pooled chunk, which can be filled up in place.
    const isPooledChunk = first.buffer === this.#pendingChunks.at(-1)?.buffer;
    const chunk = isPooledChunk ? (this.#pendingChunks.at(-1) as Buffer) : this.#acquireChunk();
    if (!isPooledChunk) first.copy(chunk);
    let filledBytes = first.length;
    while (filledBytes < MAX_TLS_WRITE_BYTES) {
      const rest = chunk.subarray(filledBytes, MAX_TLS_WRITE_BYTES);
      const next = this.#queue.take(rest.length, () => rest);
      if (next === null) break;
      if (next.buffer !== chunk.buffer) next.copy(rest);
      filledBytes += next.length;
    }
    return chunk.subarray(0, filledBytes);
  }

  readonly #acquireChunk = (): Buffer => {
    const chunk = this.#shared.chunks.acquire();
    this.#pendingChunks.push(chunk);
    return chunk;
  };

  /** Called when a batch of socket writes completes. Never called synchronously from `send`. */
  readonly #onWritten = (error?: Error | null): void => {
    this.#lastActiveMs = this.#shared.clock.monotonicMs();
    if (error || --this.#pendingWrites > 0) return;
    for (const chunk of this.#pendingChunks) this.#shared.chunks.release(chunk);
    this.#pendingChunks = [];
    this.#pump();
    if (this.unsentBytes > 0 || (this.#closeCause !== null && !this.#draining)) return;
    if (this.#draining) {
      this.#draining = false;
      this.#queue.close();
      this.#socket.destroySoon();
    } else if (this.#awaitsDrain) {
      this.#awaitsDrain = false;
      this.#handler.onDrain(this.id);
    }
  };

  #recordCloseCause(reason: CloseReason, detail: string): void {
    this.#closeCause ??= { reason, detail };
  }

  #onSocketClosed(): void {
    this.#recordCloseCause('reset', 'the socket was closed');
    this.#draining = false;
    this.#receive.close();
    this.#queue.close();
    this.#shared.unregister(this.id);
    const { reason, detail } = this.#closeCause as { reason: CloseReason; detail: string };
    this.#handler.onClose(this.id, reason, detail);
  }
}
