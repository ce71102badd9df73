import assert from 'node:assert/strict';
import type { Clock } from '../../../src/io/clock.ts';
import type {
  CloseReason,
  ConnectionId,
  Network,
  NetworkHandler,
  SendPart,
} from '../../../src/io/network.ts';

/** A request frame without its size prefix. */
export interface ScriptedRequest {
  readonly connection: ConnectionId;
  readonly frame: Buffer;
}

/**
 * A scripted broker's reaction to a request: a response frame (without the size prefix), no response, or a
 * disconnect.
 */
export type Reaction = Buffer | 'silence' | 'disconnect';

/** Handles the requests sent to one port. */
export type ScriptedHost = (request: ScriptedRequest) => Reaction;

/** One-way latency. */
const LATENCY_MS = 1;

interface Endpoint {
  readonly host: string;
  readonly port: number;
  readonly handler: NetworkHandler;
  credits: number;
  responses: Buffer[];
  delivering: boolean;
  opened: boolean;
}

/**
 * A client-side `Network` whose peers are functions in the test. It follows the interface's contract
 * strictly: frames are delivered only against credits, and their buffers are overwritten afterwards.
 */
export class ScriptedNetwork implements Network {
  readonly #clock: Clock;
  readonly #hosts = new Map<number, ScriptedHost>();
  readonly #endpoints = new Map<ConnectionId, Endpoint>();
  #nextId = 1;
  /** Total number of connections opened. */
  connectionCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Registers a broker on a port. Null removes the broker and closes its connections. */
  setHost(port: number, host: ScriptedHost | null): void {
    if (host !== null) {
      this.#hosts.set(port, host);
      return;
    }
    this.#hosts.delete(port);
    for (const [id, endpoint] of this.#endpoints)
      if (endpoint.port === port) this.#disconnect(id, 'peer', 'gone');
  }

  listen(): never {
    throw new Error('ScriptedNetwork does not support listen');
  }

  connect(options: Parameters<Network['connect']>[0]): ConnectionId {
    const id = this.#nextId++;
    const { host, port, handler } = options;
    const endpoint: Endpoint = {
      host,
      port,
      handler,
      credits: 0,
      responses: [],
      delivering: false,
      opened: false,
    };
    this.#endpoints.set(id, endpoint);
    this.#afterLatency(() => {
      if (!this.#endpoints.has(id)) return;
      if (!this.#hosts.has(port)) {
        this.#disconnect(id, 'connect', 'ECONNREFUSED');
        return;
      }
      this.connectionCount++;
      endpoint.opened = true;
      handler.onOpen(id, { host, port });
    });
    return id;
  }

  send(connection: ConnectionId, parts: readonly SendPart[]): number {
    const endpoint = this.#endpoints.get(connection);
    if (endpoint === undefined) return 0;
    assert.ok(endpoint.opened, 'send was called before the connection opened');
    const bytes = Buffer.concat(parts.map((part) => Buffer.from(part as Buffer)));
    assert.equal(bytes.readInt32BE(0), bytes.length - 4, 'invalid size prefix');
    this.#afterLatency(() => this.#handleRequest(connection, bytes.subarray(4)));
    return 0;
  }

  setCredits(connection: ConnectionId, credits: number): void {
    const endpoint = this.#endpoints.get(connection);
    if (endpoint === undefined) return;
    endpoint.credits = credits;
    this.#clock.defer(() => this.#deliver(connection));
  }

  recycle(): void {}

  unsentBytes(): number {
    return 0;
  }

  resolveHost(): never {
    throw new Error('ScriptedNetwork does not support resolveHost');
  }

  idleMs(): number {
    return 0;
  }

  close(connection: ConnectionId): void {
    this.#disconnect(connection, 'local', '');
  }

  shutdown(done: () => void): void {
    done();
  }

  #handleRequest(connection: ConnectionId, frame: Buffer): void {
    const endpoint = this.#endpoints.get(connection);
    const host = endpoint && this.#hosts.get(endpoint.port);
    if (endpoint === undefined || host === undefined) return;
    const reaction = host({ connection, frame });
    if (reaction === 'disconnect') this.#disconnect(connection, 'peer', 'hung up');
    if (!Buffer.isBuffer(reaction)) return;
    this.#afterLatency(() => {
      endpoint.responses.push(reaction);
      this.#deliver(connection);
    });
  }

  #deliver(connection: ConnectionId): void {
    const endpoint = this.#endpoints.get(connection);
    if (endpoint === undefined || endpoint.delivering) return;
    const count = Math.min(endpoint.credits, endpoint.responses.length);
    if (count === 0) return;
    endpoint.credits -= count;
    const frames = endpoint.responses.splice(0, count);
    // Pad each frame, so that a handler that ignores `start` reads garbage.
    const copies = frames.map((frame) => Buffer.concat([Buffer.alloc(3, 0xee), frame]));
    const starts = copies.map(() => 3);
    endpoint.delivering = true;
    endpoint.handler.onFrames({
      count,
      connection: () => connection,
      buffer: (i) => copies[i] as Buffer,
      start: (i) => starts[i] as number,
      end: (i) => (copies[i] as Buffer).length,
      retain: (i) => {
        starts[i] = 0;
        copies[i] = Buffer.from(frames[i] as Buffer);
        return copies[i];
      },
    });
    endpoint.delivering = false;
    // Poison the buffers to expose views that were kept without `retain`.
    for (const [i, start] of starts.entries()) if (start > 0) copies[i]?.fill(0xdd);
    this.#deliver(connection);
  }

  #disconnect(connection: ConnectionId, reason: CloseReason, detail: string): void {
    const endpoint = this.#endpoints.get(connection);
    if (endpoint === undefined) return;
    this.#endpoints.delete(connection);
    this.#clock.defer(() => endpoint.handler.onClose(connection, reason, detail));
  }

  #afterLatency(callback: () => void): void {
    this.#clock.schedule(this.#clock.monotonicMs() + LATENCY_MS, callback);
  }
}
