/** Shared fixtures for the `AddonNetwork` tests: a recording handler and raw TCP clients. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestContext } from 'node:test';
import type {
  ConnectionId,
  ConnectionLimits,
  FrameTable,
  Listener,
  Network,
  NetworkHandler,
} from '../network.ts';
import { NodeClock } from '../node/clock.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import type { NodeFile } from '../node/disk/node-file.ts';
import type { AddonBinding } from '../node/addon/binding.ts';
import { AddonFileOperations } from '../node/addon/file-operations.ts';
import { loadAddon } from '../node/addon/loader.ts';
import { AddonNetwork } from '../node/addon/network.ts';

/** Returns the addon, or the reason to skip tests that need it. */
export function addonOrSkip(): { binding: AddonBinding; skip: false } | { binding: null; skip: string } {
  const { binding, reason } = loadAddon();
  return binding === null
    ? { binding: null, skip: `addon unavailable: ${reason}` }
    : { binding, skip: false };
}

/** A handler that records every event and calls optional hooks. */
export class Recorder implements NetworkHandler {
  readonly opened: ConnectionId[] = [];
  readonly peers: string[] = [];
  readonly frames: { connection: ConnectionId; bytes: Buffer }[] = [];
  readonly closed: { connection: ConnectionId; reason: string; detail: string }[] = [];
  readonly drained: ConnectionId[] = [];
  /** Number of frames in each `onFrames` call. */
  readonly framesPerCall: number[] = [];
  onOpenHook: (connection: ConnectionId) => void = () => {};
  onFrameHook: (connection: ConnectionId, frames: FrameTable, i: number) => void = () => {};

  onOpen(connection: ConnectionId, peer: { host: string; port: number }): void {
    this.opened.push(connection);
    this.peers.push(`${peer.host}:${peer.port}`);
    this.onOpenHook(connection);
  }

  onFrames(frames: FrameTable): void {
    this.framesPerCall.push(frames.count);
    for (let i = 0; i < frames.count; i++) {
      const connection = frames.connection(i);
      const bytes = Buffer.from(frames.buffer(i).subarray(frames.start(i), frames.end(i)));
      this.frames.push({ connection, bytes });
      this.onFrameHook(connection, frames, i);
    }
  }

  onClose(connection: ConnectionId, reason: string, detail: string): void {
    this.closed.push({ connection, reason, detail });
  }

  onDrain(connection: ConnectionId): void {
    this.drained.push(connection);
  }
}

/** Returns connection limits with a new budget, unless one is provided. */
export function limits(overrides: Partial<ConnectionLimits> = {}): ConnectionLimits {
  return {
    maxFrameBytes: 100 << 20,
    budget: { maxBytes: 64 << 20, usedBytes: 0 },
    ...overrides,
  };
}

/** Starts a listening network with a recorder. The network is shut down after the test. */
export function startServer(
  t: TestContext,
  binding: AddonBinding,
  overrides: Partial<ConnectionLimits> = {},
): { network: AddonNetwork; recorder: Recorder; port: number; limits: ConnectionLimits; listener: Listener } {
  const network = new AddonNetwork({ binding, poison: true });
  const recorder = new Recorder();
  const connectionLimits = limits(overrides);
  const listener = network.listen({
    host: '127.0.0.1',
    port: 0,
    limits: connectionLimits,
    handler: recorder,
  });
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  return { network, recorder, port: listener.port, limits: connectionLimits, listener };
}

/** A raw TCP client that collects the bytes it receives. */
export class Client {
  readonly socket: net.Socket;
  readonly #chunks: Buffer[] = [];
  receivedBytes = 0;
  ended = false;
  error = '';

  constructor(socket: net.Socket) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      this.#chunks.push(chunk);
      this.receivedBytes += chunk.length;
    });
    socket.on('error', (error: NodeJS.ErrnoException) => (this.error = error.code ?? ''));
    socket.on('close', () => (this.ended = true));
  }

  get received(): Buffer {
    return Buffer.concat(this.#chunks);
  }
}

/** Connects a raw client, which is destroyed after the test. `options` are passed to `net.connect`. */
export async function connectClient(
  t: TestContext,
  port: number,
  options: Partial<net.TcpNetConnectOpts> = {},
): Promise<Client> {
  const socket = net.connect({ ...options, port, host: '127.0.0.1' });
  t.after(() => socket.destroy());
  const client = new Client(socket);
  await new Promise<void>((done, reject) => {
    socket.once('connect', done);
    socket.once('error', reject);
  });
  return client;
}

/** Creates a file with the given content in a temporary directory, which is removed after the test. */
export async function createFile(
  t: TestContext,
  bytes: Buffer,
  options: { maxLeaseAgeMs?: number } = {},
): Promise<NodeFile> {
  const { binding } = loadAddon();
  assert.ok(binding);
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-send-'));
  const disk = new NodeDisk({
    clock: new NodeClock(),
    operations: new AddonFileOperations(binding),
    ...options,
  });
  t.after(async () => {
    await new Promise<void>((done) => disk.close(done));
    fs.rmSync(root, { recursive: true });
  });
  const file = disk.open(`${root}/file`, 'create');
  await new Promise<void>((done, reject) =>
    file.append([bytes], (error) => (error === null ? done() : reject(error))),
  );
  return file;
}

/** Prepends the size prefix. */
export function framed(bytes: Buffer | string): Buffer {
  const payload = Buffer.from(bytes);
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(payload.length);
  return Buffer.concat([prefix, payload]);
}

/** Polls until the condition holds, and fails after eight seconds. */
export async function waitUntil(condition: () => boolean, description: string): Promise<void> {
  const end = Date.now() + 8000;
  while (!condition()) {
    assert.ok(Date.now() < end, `timed out waiting for ${description}`);
    await sleep(1);
  }
}

/** Skips the test and returns false if strace is not installed. */
export function hasStrace(t: TestContext): boolean {
  if (spawnSync('strace', ['-V']).status === 0) return true;
  t.skip('needs strace');
  return false;
}

/**
 * Runs a script from this directory under strace, asserts that it succeeds and returns the trace.
 * @param options additional strace arguments
 */
export function runUnderStrace(script: string, ...options: readonly string[]): string {
  const args = ['-f', '-qq', ...options, process.execPath, join(import.meta.dirname, script)];
  const { stderr, status, stdout } = spawnSync('strace', args, { encoding: 'utf8', timeout: 30_000 });
  assert.equal(status, 0, stderr + stdout);
  return stderr;
}

/** Listens on a network of any implementation, and waits until the port is bound. */
export async function listenOn(
  network: Network,
  options: Parameters<Network['listen']>[0],
): Promise<Listener> {
  const listener = network.listen(options);
  await listener.binding;
  return listener;
}
