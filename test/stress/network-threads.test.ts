// Truncates and rewrites files, closes connections and resizes the pool while network threads are sending and
// receiving. Both ends check every byte, including those of incomplete responses.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import tls from 'node:tls';
import { Random } from '../../src/base/random.ts';
import type { DiskFile } from '../../src/io/disk.ts';
import type { ConnectionId } from '../../src/io/network.ts';
import type { AddonBinding } from '../../src/io/node/addon/binding.ts';
import { AddonFileOperations } from '../../src/io/node/addon/file-operations.ts';
import { AddonNetwork } from '../../src/io/node/addon/network.ts';
import { NodeClock } from '../../src/io/node/clock.ts';
import { NodeDisk } from '../../src/io/node/disk/node-disk.ts';
import { framed, limits, Recorder, waitUntil } from '../../src/io/testing/network-fixture.ts';
import { withAddon } from '../conformance/support/with-addon.ts';
import { testCa, tlsServer } from '../harness/security/tls.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

const STEPS = 100;
const WORKERS = 4;
const THREADS = 3;
const FILE_BYTES = 1_500_000;
const MIN_PAYLOAD_BYTES = 500_000;
/** Long enough for a thread to get into the middle of a transfer. */
const MAX_SPIN_US = 600;

/** Every 32-bit word is different, so bytes from another position or another file never match. */
const CONTENT = Buffer.from(Uint32Array.from({ length: 1 << 20 }, (_, i) => Math.imul(i, 0x9e3779b1)).buffer);

function randomSlice(random: Random, lengthBytes: number): Buffer {
  const start = random.below(CONTENT.length - lengthBytes);
  return CONTENT.subarray(start, start + lengthBytes);
}

/** One connection, with the bytes that each end has yet to receive. */
class Peer {
  readonly socket: net.Socket;
  readonly responses: Buffer[] = [];
  readonly requests: Buffer[] = [];
  id: ConnectionId = 0;
  checkedBytes = 0;

  constructor(socket: net.Socket) {
    this.socket = socket;
    // Resets are expected.
    socket.on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => this.#check(chunk));
  }

  #check(chunk: Buffer): void {
    for (let position = 0; position < chunk.length;) {
      const expected = this.responses[0];
      assert.ok(expected !== undefined, 'received bytes that were not sent on this connection');
      const length = Math.min(expected.length, chunk.length - position);
      const isEqual = chunk.compare(expected, 0, length, position, position + length) === 0;
      assert.ok(isEqual, `received wrong bytes after ${this.checkedBytes} correct ones`);
      if (length === expected.length) this.responses.shift();
      else this.responses[0] = expected.subarray(length);
      position += length;
      this.checkedBytes += length;
    }
  }
}

/** A network with threads, its disk and its clients. */
class Testbed {
  readonly network: AddonNetwork;
  readonly disk: NodeDisk;
  readonly directory = temporaryDirectory('stress');
  readonly peers: Peer[] = [];
  readonly recorder = new Recorder();
  readonly limits = limits();
  readonly #isTls: boolean;
  readonly #port: number;

  constructor(binding: AddonBinding, isTls: boolean) {
    const { recorder } = this;
    this.#isTls = isTls;
    this.network = new AddonNetwork({ binding, poison: true });
    this.network.setThreads(THREADS);
    this.disk = new NodeDisk({ clock: new NodeClock(), operations: new AddonFileOperations(binding) });
    recorder.onOpenHook = (id) => this.network.setCredits(id, STEPS);
    recorder.onFrameHook = () => {
      for (const { connection, bytes } of recorder.frames.splice(0)) {
        const expected = this.peers.find(({ id }) => id === connection)?.requests.shift();
        assert.ok(expected?.equals(bytes), 'the server received a wrong frame');
      }
    };
    const options = { host: '127.0.0.1', port: 0, limits: this.limits, handler: recorder };
    this.#port = this.network.listen({ ...options, tls: isTls ? tlsServer() : null }).port;
  }

  async connect(): Promise<Peer> {
    const address = { host: '127.0.0.1', port: this.#port };
    const socket = this.#isTls ? tls.connect({ ...address, ca: testCa.certificate }) : net.connect(address);
    const peer = new Peer(socket);
    const opened = this.recorder.opened.length;
    this.peers.push(peer);
    await once(socket, 'connect');
    const indexOf = (): number => this.recorder.peers.indexOf(`127.0.0.1:${socket.localPort}`, opened);
    await waitUntil(() => indexOf() >= 0, 'the connection to open');
    peer.id = this.recorder.opened[indexOf()] as ConnectionId;
    return peer;
  }

  async close(): Promise<void> {
    for (const { socket } of this.peers) socket.destroy();
    await new Promise<void>((done) => this.network.shutdown(done));
    await new Promise<void>((done) => this.disk.close(done));
    this.directory.remove();
  }
}

/** Exchanges large payloads on one connection and one file at a time, and disrupts them at random. */
class Worker {
  readonly #testbed: Testbed;
  readonly #random: Random;
  readonly #path: string;
  #file: DiskFile;
  #content: Buffer = Buffer.alloc(0);

  constructor(testbed: Testbed, random: Random, name: string) {
    this.#testbed = testbed;
    this.#random = random;
    this.#path = join(testbed.directory.path, name);
    this.#file = testbed.disk.open(this.#path, 'create');
  }

  async run(): Promise<void> {
    await this.#fill();
    let peer = await this.#testbed.connect();
    for (let step = 0; step < STEPS; step++) {
      if (this.#random.chance(0.5)) await this.#request(peer);
      this.#respond(peer);
      // Spin instead of yielding, so that the disruption meets a transfer that is still running.
      for (
        const endMs = performance.now() + this.#random.below(MAX_SPIN_US) / 1000;
        performance.now() < endMs;
      );
      await this.#disrupt(peer);
      const isSettled = (): boolean =>
        peer.socket.closed || (peer.responses.length + peer.requests.length === 0 && !peer.socket.destroyed);
      await waitUntil(isSettled, 'the payloads to arrive or the connection to close');
      const isClosed = this.#testbed.recorder.closed.some(({ connection }) => connection === peer.id);
      if (isClosed || peer.socket.closed) peer = await this.#testbed.connect();
    }
  }

  #payloadBytes(): number {
    return this.#random.between(MIN_PAYLOAD_BYTES, FILE_BYTES);
  }

  /** Starts a request and lets the reactor hand it to a thread. */
  async #request(peer: Peer): Promise<void> {
    const request = randomSlice(this.#random, this.#payloadBytes());
    peer.requests.push(request);
    peer.socket.write(framed(request));
    await nextIteration();
  }

  #respond(peer: Peer): void {
    for (let count = this.#random.between(1, 3); count > 0; count--) {
      const header = randomSlice(this.#random, this.#random.pick([50, 70_000]));
      const lengthBytes = this.#payloadBytes();
      const position = this.#random.between(0, FILE_BYTES - lengthBytes);
      peer.responses.push(header, this.#content.subarray(position, position + lengthBytes));
      this.#testbed.network.send(peer.id, [Buffer.from(header), this.#file.lease(position, lengthBytes)]);
    }
    // A small range is copied instead of sent from its file.
    peer.responses.push(this.#content.subarray(0, 100));
    this.#testbed.network.send(peer.id, [this.#file.lease(0, 100)]);
  }

  async #disrupt(peer: Peer): Promise<void> {
    const { network, disk } = this.#testbed;
    const action = this.#random.pick([
      'truncate',
      'truncate',
      'close',
      'drain',
      'reset',
      'resize',
      'replace',
    ]);
    if (action === 'truncate') {
      // Truncating a flushed file to zero leaves the pages that a socket still references intact.
      this.#file.truncate(0);
      await this.#fill();
    } else if (action === 'resize') {
      network.setThreads(this.#random.below(THREADS));
      network.setThreads(THREADS);
    } else if (action === 'reset') {
      peer.socket.destroy();
    } else {
      if (action !== 'replace') network.close(peer.id, action === 'close' ? 'now' : 'drain');
      // The next file gets the descriptor of this one, or of the socket, as soon as either is closed.
      this.#file.unlink();
      await Promise.resolve();
      this.#file = disk.open(this.#path, 'create');
      await this.#fill();
    }
  }

  /** Gives the empty file new content, which is on disk before this method first yields. */
  async #fill(): Promise<void> {
    this.#content = randomSlice(this.#random, FILE_BYTES);
    fs.writeFileSync(this.#path, this.#content, { flag: 'r+' });
    const error = await new Promise((done) => this.#file.append([this.#content], done));
    assert.equal(error, null);
    // The log also flushes before it truncates, because ext4's writeback zeroes pages past the end of a file.
    assert.equal(await new Promise((done) => this.#file.flush(done)), null);
  }
}

withAddon('network thread stress', (binding) => {
  for (const protocol of ['plaintext', 'TLS']) {
    test(`no wrong byte is sent or received while files and connections change (${protocol})`, async (t) => {
      const testbed = new Testbed(binding, protocol === 'TLS');
      t.after(() => testbed.close());
      const random = new Random(Number(process.env['ODRADEK_SEED'] ?? 1));
      const workers = Array.from({ length: WORKERS }, (_, i) => new Worker(testbed, random.fork(), `${i}`));
      await Promise.all(workers.map((worker) => worker.run()));

      const { network, recorder, peers } = testbed;
      const checkedBytes = peers.reduce((sum, peer) => sum + peer.checkedBytes, 0);
      const revocations = recorder.closed.filter(({ reason }) => reason === 'range').length;
      t.diagnostic(`checked ${checkedBytes} bytes; ${revocations} connections closed by a revocation`);
      assert.ok(revocations > STEPS / 3);
      assert.ok(network.threadBytes('sent') > checkedBytes / 10);
      assert.ok(network.threadBytes('received') > (STEPS * MIN_PAYLOAD_BYTES) / 10);
      for (const { socket } of peers) socket.destroy();
      await waitUntil(() => recorder.closed.length === peers.length, 'all connections to close');
      assert.equal(testbed.limits.budget.usedBytes, 0);
    });
  }
});
