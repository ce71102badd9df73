/**
 * What the tests of `AddonNetwork` share: a network that records what its handler is told, and raw clients.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestContext } from 'node:test';
import type { ConnectionId, ConnectionLimits, FrameTable, Listener, NetworkHandler } from '../../network.ts';
import { NodeClock } from '../clock.ts';
import { NodeDisk } from '../node-disk.ts';
import type { NodeFile } from '../node-file.ts';
import type { AddonBinding } from './binding.ts';
import { AddonFileOperations } from './file-operations.ts';
import { loadAddon } from './loader.ts';
import { AddonNetwork } from './network.ts';

/** The addon, or the reason to skip the tests that need it. */
export function addonOrSkip(): { binding: AddonBinding; skip: false } | { binding: null; skip: string } {
  const { binding, reason } = loadAddon();
  return binding === null ? { binding: null, skip: `no addon: ${reason}` } : { binding, skip: false };
}

/** A handler that records what it is told, and may do more. */
export class Recorder implements NetworkHandler {
  readonly opened: ConnectionId[] = [];
  readonly peers: string[] = [];
  readonly frames: { connection: ConnectionId; bytes: Buffer }[] = [];
  readonly closed: { connection: ConnectionId; reason: string; detail: string }[] = [];
  readonly drained: ConnectionId[] = [];
  /** Frames per call of `onFrames`. */
  readonly wakeUps: number[] = [];
  whenOpen: (connection: ConnectionId) => void = () => {};
  whenFrame: (connection: ConnectionId, frames: FrameTable, i: number) => void = () => {};

  onOpen(connection: ConnectionId, peer: { host: string; port: number }): void {
    this.opened.push(connection);
    this.peers.push(`${peer.host}:${peer.port}`);
    this.whenOpen(connection);
  }

  onFrames(frames: FrameTable): void {
    this.wakeUps.push(frames.count);
    for (let i = 0; i < frames.count; i++) {
      const connection = frames.connection(i);
      const bytes = Buffer.from(frames.buffer(i).subarray(frames.start(i), frames.end(i)));
      this.frames.push({ connection, bytes });
      this.whenFrame(connection, frames, i);
    }
  }

  onClose(connection: ConnectionId, reason: string, detail: string): void {
    this.closed.push({ connection, reason, detail });
  }

  onDrain(connection: ConnectionId): void {
    this.drained.push(connection);
  }
}

/** Limits for tests; each call has a budget of its own unless one is given. */
export function limits(some: Partial<ConnectionLimits> = {}): ConnectionLimits {
  return {
    maxFrameBytes: 100 << 20,
    budget: { maxBytes: 64 << 20, usedBytes: 0 },
    ...some,
  };
}

/** A listening network and its recorder; both end with the test. */
export function listening(
  t: TestContext,
  binding: AddonBinding,
  some: Partial<ConnectionLimits> = {},
): { network: AddonNetwork; recorder: Recorder; port: number; limits: ConnectionLimits; listener: Listener } {
  const network = new AddonNetwork({ binding, scribble: true });
  const recorder = new Recorder();
  const bounds = limits(some);
  const listener = network.listen({
    host: '127.0.0.1',
    port: 0,
    limits: bounds,
    handler: recorder,
  });
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  return { network, recorder, port: listener.port, limits: bounds, listener };
}

/** A raw client that collects what it is sent. */
export class Client {
  readonly socket: net.Socket;
  readonly #chunks: Buffer[] = [];
  receivedBytes = 0;
  ended = false;
  error = '';

  constructor(socket: net.Socket) {
    this.socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk) => {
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

/**
 * Connects a raw client; it is destroyed at the end of the test. `options.allowHalfOpen` as for
 * `net.connect`.
 */
export async function connectClient(
  t: TestContext,
  port: number,
  options: Partial<net.TcpNetConnectOpts> = {},
): Promise<Client> {
  const socket = net.connect({ ...options, port, host: '127.0.0.1' });
  t.after(() => socket.destroy());
  const client = new Client(socket);
  await new Promise<void>((done, failed) => {
    socket.once('connect', done);
    socket.once('error', failed);
  });
  return client;
}

/** A file of a disk, filled with the bytes; it and its directory end with the test. */
export async function fileOf(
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
  await new Promise<void>((done, failed) =>
    file.append([bytes], (error) => (error === null ? done() : failed(error))),
  );
  return file;
}

/** A frame with its size prefix. */
export function framed(bytes: Buffer | string): Buffer {
  const payload = Buffer.from(bytes);
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(payload.length);
  return Buffer.concat([prefix, payload]);
}

/** Bytes that differ from place to place. */
export function pattern(lengthBytes: number, seed = 0): Buffer {
  const bytes = Buffer.allocUnsafe(lengthBytes);
  for (let i = 0; i < lengthBytes; i++) bytes[i] = (i * 31 + (i >> 8) * 7 + seed * 101) & 0xff;
  return bytes;
}

/** Waits until a condition holds; fails after some seconds. */
export async function until(condition: () => boolean, what: string): Promise<void> {
  const end = Date.now() + 8000;
  while (!condition()) {
    assert.ok(Date.now() < end, `waited in vain for ${what}`);
    await sleep(1);
  }
}

/** False, and the test is skipped, without strace. */
export function hasStrace(t: TestContext): boolean {
  if (spawnSync('strace', ['-V']).status === 0) return true;
  t.skip('needs strace');
  return false;
}

/**
 * What strace tells of a script beside this file that ends well. @param options of strace: what to trace, and
 * how
 */
export function straced(script: string, ...options: readonly string[]): string {
  const args = ['-f', '-qq', ...options, process.execPath, join(import.meta.dirname, script)];
  const { stderr, status, stdout } = spawnSync('strace', args, { encoding: 'utf8', timeout: 30_000 });
  assert.equal(status, 0, stderr + stdout);
  return stderr;
}
