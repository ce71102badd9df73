import assert from 'node:assert/strict';
import type { Disk, DiskFile, FileRange } from '../../../src/io/disk.ts';
import type {
  CloseReason,
  ConnectionId,
  ConnectionLimits,
  FrameTable,
  Listener,
  Network,
  NetworkHandler,
} from '../../../src/io/network.ts';
import { pattern, type ConformanceEnv } from './conformance-env.ts';
import { markExpected } from '../../harness/error-guard.ts';

/**
 * Two mutually reachable networks, possibly the same instance, and a disk for file ranges. Receive buffers
 * are poisoned after use.
 */
export interface NetworkEnv extends ConformanceEnv {
  readonly server: Network;
  readonly client: Network;
  /** The host that the server listens on. */
  readonly host: string;
  readonly disk: Disk;
  readonly root: string;
  end(): Promise<void>;
}

/** Creates the networks under test, or returns the reason why they are unavailable on this machine. */
export type NetworkFactory = () => NetworkEnv | string;

/** Runs `body` against new networks, or skips the test if they are unavailable. */
export async function withNetwork(
  context: { skip(message?: string): void },
  factory: NetworkFactory,
  body: (env: NetworkEnv) => Promise<void> | void,
): Promise<void> {
  const env = factory();
  if (typeof env === 'string') {
    context.skip(env);
    return;
  }
  try {
    await body(env);
  } finally {
    await env.end();
  }
}

/** Returns limits generous enough that no test reaches them by accident. */
export function limits(overrides: Partial<ConnectionLimits> = {}): ConnectionLimits {
  return {
    maxFrameBytes: 16 * 1024 * 1024,
    budget: { maxBytes: 256 * 1024 * 1024, usedBytes: 0 },
    ...overrides,
  };
}

/** A handler that records all events and asserts the network's guarantees about callback order. */
export class Recorder implements NetworkHandler {
  readonly opened = new Map<ConnectionId, { readonly host: string; readonly port: number }>();
  readonly frames: { readonly connection: ConnectionId; readonly bytes: Buffer }[] = [];
  readonly closed = new Map<ConnectionId, { readonly reason: CloseReason; readonly detail: string }>();
  readonly drained: ConnectionId[] = [];
  /** Remaining credits per connection. */
  readonly credits = new Map<ConnectionId, number>();
  /** Called with each frame table before its frames are recorded. */
  onTable: ((frames: FrameTable) => void) | null = null;
  /** Credits granted in `onOpen`. */
  readonly #initialCredits: number;
  readonly #network: Network;
  #isInsideCall = false;

  constructor(network: Network, initialCredits = 1_000_000) {
    this.#network = network;
    this.#initialCredits = initialCredits;
  }

  /** The only connection opened so far. */
  get connection(): ConnectionId {
    assert.equal(this.opened.size, 1);
    return [...this.opened.keys()][0] as ConnectionId;
  }

  /** The payloads of the frames received so far. */
  get received(): Buffer[] {
    return this.frames.map((frame) => frame.bytes);
  }

  setCredits(connection: ConnectionId, credits: number): void {
    this.credits.set(connection, credits);
    this.withoutCallbacks(() => this.#network.setCredits(connection, credits));
  }

  /** Runs `call` and fails if the network invokes a handler synchronously during it. */
  withoutCallbacks<T>(call: () => T): T {
    const before = this.#isInsideCall;
    this.#isInsideCall = true;
    try {
      return call();
    } finally {
      this.#isInsideCall = before;
    }
  }

  onOpen(connection: ConnectionId, peer: { readonly host: string; readonly port: number }): void {
    assert.ok(!this.#isInsideCall, 'handlers must not be called synchronously');
    assert.ok(!this.opened.has(connection), 'a connection is opened once');
    this.opened.set(connection, peer);
    this.setCredits(connection, this.#initialCredits);
  }

  onFrames(frames: FrameTable): void {
    assert.ok(!this.#isInsideCall, 'handlers must not be called synchronously');
    assert.ok(frames.count > 0, 'a frame table must not be empty');
    const counts = new Map<ConnectionId, number>();
    for (let i = 0; i < frames.count; i++) {
      const connection = frames.connection(i);
      assert.ok(
        this.opened.has(connection) && !this.closed.has(connection),
        'frames arrive only on open connections',
      );
      counts.set(connection, (counts.get(connection) ?? 0) + 1);
    }
    for (const [connection, count] of counts) {
      const remaining = (this.credits.get(connection) ?? 0) - count;
      assert.ok(remaining >= 0, 'frames must not exceed the credits');
      this.credits.set(connection, remaining);
    }
    this.onTable?.(frames);
    for (let i = 0; i < frames.count; i++) {
      const bytes = Buffer.from(frames.buffer(i).subarray(frames.start(i), frames.end(i)));
      this.frames.push({ connection: frames.connection(i), bytes });
    }
  }

  onClose(connection: ConnectionId, reason: CloseReason, detail: string): void {
    assert.ok(!this.#isInsideCall, 'handlers must not be called synchronously');
    assert.ok(!this.closed.has(connection), 'a connection is closed once');
    assert.ok(this.opened.has(connection) || reason === 'connect' || reason === 'local');
    this.closed.set(connection, { reason, detail });
  }

  onDrain(connection: ConnectionId): void {
    assert.ok(!this.#isInsideCall, 'handlers must not be called synchronously');
    assert.ok(
      this.opened.has(connection) && !this.closed.has(connection),
      'onDrain is called only for open connections',
    );
    this.drained.push(connection);
  }
}

/** The two ends of a connection. */
export interface ConnectionPair {
  readonly listener: Listener;
  readonly server: Recorder;
  readonly client: Recorder;
  readonly serverId: ConnectionId;
  readonly clientId: ConnectionId;
}

/** Listens, connects, and waits until both ends are open. */
export async function connectPair(
  env: NetworkEnv,
  options: { serverLimits?: ConnectionLimits; serverCredits?: number; clientCredits?: number } = {},
): Promise<ConnectionPair> {
  const server = new Recorder(env.server, options.serverCredits);
  const client = new Recorder(env.client, options.clientCredits);
  const listener = env.server.listen({
    host: env.host,
    port: 0,
    limits: options.serverLimits ?? limits(),
    handler: server,
  });
  await listener.binding;
  const clientId = env.client.connect({
    host: env.host,
    port: listener.port,
    limits: limits(),
    handler: client,
  });
  await env.waitUntil(() => server.opened.size === 1 && client.opened.size === 1, 'both ends');
  return { listener, server, client, serverId: server.connection, clientId };
}

/** Concatenates the frames, each preceded by its size prefix. */
export function framed(...frames: Buffer[]): Buffer {
  return Buffer.concat(
    frames.flatMap((frame) => {
      const prefix = Buffer.alloc(4);
      prefix.writeInt32BE(frame.length);
      return [prefix, frame];
    }),
  );
}

export function sizePrefix(lengthBytes: number): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(lengthBytes);
  return prefix;
}

/** Creates a file filled with `pattern` bytes. */
export async function createFile(env: NetworkEnv, name: string, lengthBytes: number): Promise<DiskFile> {
  const file = env.disk.open(`${env.root}/${name}`, 'create');
  let done = false;
  file.append([pattern(lengthBytes)], (error) => {
    assert.equal(error, null);
    done = true;
  });
  await env.waitUntil(() => done, 'an append');
  return file;
}

/** Whether the last reference to the range has been released. */
export function isReleased(range: FileRange): boolean {
  try {
    // Retaining a released range fails an assertion.
    range.retain();
  } catch (error) {
    markExpected(error);
    return true;
  }
  range.release();
  return false;
}
