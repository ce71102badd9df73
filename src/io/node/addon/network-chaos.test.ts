import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../../base/random.ts';
import type { ConnectionId, FrameTable, SendPart } from '../../network.ts';
import { NodeClock } from '../clock.ts';
import { NodeDisk } from '../disk/node-disk.ts';
import type { NodeFile } from '../disk/node-file.ts';
import { AddonFileOperations } from './file-operations.ts';
import type { AddonNetwork } from './network.ts';
import { addonOrSkip, framed, startServer, type Recorder, waitUntil } from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';

const { binding, skip } = addonOrSkip();

/** Increase `CHAOS_SEEDS` for a longer run. */
const SEEDS = Number(process.env['CHAOS_SEEDS'] ?? 4);
const CLIENTS = 30;
const CONTENT = pattern(2_000_000, 8);

/** The server's record of one connection. */
interface ConnectionLog {
  readonly sentParts: Buffer[];
  readonly receivedFrames: Buffer[];
  closed: string | null;
}

/**
 * A server that responds to each frame with random parts after a random delay, varies credits and
 * occasionally closes.
 */
class Server {
  readonly connectionLog = new Map<ConnectionId, ConnectionLog>();
  readonly #random: Random;
  readonly #network: AddonNetwork;
  readonly #file: NodeFile;
  leases = 0;
  releases = 0;

  constructor(random: Random, network: AddonNetwork, recorder: Recorder, file: NodeFile) {
    this.#random = random;
    this.#network = network;
    this.#file = file;
    recorder.onOpen = (connection) => this.#onOpen(connection);
    recorder.onFrames = (frames) => this.#onFrames(frames);
    recorder.onClose = (connection, reason) => {
      const connectionLog = this.connectionLog.get(connection);
      assert.ok(
        connectionLog !== undefined && connectionLog.closed === null,
        'onClose is called once, after onOpen',
      );
      connectionLog.closed = reason;
    };
  }

  #onOpen(connection: ConnectionId): void {
    this.connectionLog.set(connection, { sentParts: [], receivedFrames: [], closed: null });
    this.#runAfterRandomDelay(() => this.#network.setCredits(connection, this.#random.between(1, 5)));
  }

  #onFrames(frames: FrameTable): void {
    for (let i = 0; i < frames.count; i++) {
      const connection = frames.connection(i);
      const connectionLog = this.connectionLog.get(connection) as ConnectionLog;
      assert.equal(connectionLog.closed, null, 'no frames are delivered after onClose');
      const frame = this.#random.chance(0.3)
        ? frames.retain(i)
        : frames.buffer(i).subarray(frames.start(i), frames.end(i));
      connectionLog.receivedFrames.push(Buffer.from(frame));
      this.#runAfterRandomDelay(() => this.#respond(connection, connectionLog));
    }
  }

  #respond(connection: ConnectionId, connectionLog: ConnectionLog): void {
    if (connectionLog.closed !== null) return;
    const parts: SendPart[] = [];
    for (let count = this.#random.below(4); count > 0; count--) parts.push(this.#randomPart(connectionLog));
    this.#network.send(connection, parts);
    this.#network.setCredits(connection, this.#random.between(0, 3));
    this.#runAfterRandomDelay(() => this.#network.setCredits(connection, 3));
    if (this.#random.chance(0.01))
      this.#network.close(connection, this.#random.chance(0.5) ? 'drain' : 'now');
  }

  #randomPart(connectionLog: ConnectionLog): SendPart {
    const length = this.#random.pick([1, 100, 4096, 5000, 9000, 70_000, 400_000]);
    const start = this.#random.below(CONTENT.length - length);
    const bytes = CONTENT.subarray(start, start + length);
    connectionLog.sentParts.push(bytes);
    if (this.#random.chance(0.5)) return Buffer.from(bytes);
    const lease = this.#file.lease(start, length);
    const release = lease.release.bind(lease);
    this.leases++;
    lease.release = () => {
      this.releases++;
      release();
    };
    return lease;
  }

  #runAfterRandomDelay(callback: () => void): void {
    const kind = this.#random.below(3);
    if (kind === 0) callback();
    else if (kind === 1) setImmediate(callback);
    else setTimeout(callback, this.#random.below(8));
  }
}

/**
 * A client that writes frames in random chunks, pauses reading at random and disconnects in a random way.
 * Resolves with its traffic once it has closed.
 */
function runClient(random: Random, port: number): Promise<{ received: Buffer; written: Buffer[] }> {
  const socket = net.connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  const chunks: Buffer[] = [];
  const written: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    if (!random.chance(0.1)) return;
    socket.pause();
    setTimeout(() => socket.resume(), random.below(10));
  });
  socket.on('end', () => socket.end());
  socket.on('error', () => {});
  const step = (stream: Buffer, remaining: number): void => {
    if (socket.destroyed || socket.writableEnded) return;
    if (stream.length > 0) {
      const length = random.chance(0.4) ? random.between(1, 2000) : stream.length;
      socket.write(stream.subarray(0, length), () =>
        setTimeout(step, random.below(2), stream.subarray(length), remaining),
      );
    } else if (remaining > 0) {
      const frames = Array.from({ length: random.between(1, 6) }, () =>
        pattern(random.pick([0, 3, 50, 1000, 66_000, 250_000]), random.below(99)),
      );
      written.push(...frames);
      step(Buffer.concat(frames.map(framed)), remaining - 1);
    } else if (random.chance(0.3)) {
      socket.resetAndDestroy();
    } else if (random.chance(0.4)) socket.destroy();
    else socket.end();
  };
  socket.on('connect', () => step(Buffer.alloc(0), random.between(1, 8)));
  return new Promise((done) => {
    socket.on('close', () => done({ received: Buffer.concat(chunks), written }));
  });
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`streams stay intact under random client and server behavior (seed ${seed})`, { skip }, async (t) => {
    assert.ok(binding);
    const random = new Random(seed);
    const root = fs.mkdtempSync(join(tmpdir(), 'odradek-chaos-'));
    const disk = new NodeDisk({
      clock: new NodeClock(),
      operations: new AddonFileOperations(binding),
      maxDescriptors: 2,
    });
    t.after(async () => {
      await new Promise<void>((done) => disk.close(done));
      fs.rmSync(root, { recursive: true });
    });
    const file = disk.open(`${root}/file`, 'create');
    await new Promise<void>((done) => file.append([CONTENT], () => done()));
    const { network, recorder, port, limits } = startServer(t, binding, {
      budget: { maxBytes: 600_000, usedBytes: 0 },
    });
    const server = new Server(random, network, recorder, file);
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => runClient(random.fork(), port)));
    await waitUntil(
      () => [...server.connectionLog.values()].every((connectionLog) => connectionLog.closed !== null),
      'all connections to close',
    );
    const receivedBytes = clients.reduce((bytes, { received }) => bytes + received.length, 0);
    assert.ok(receivedBytes > 5_000_000, `only ${receivedBytes} bytes were received in total`);
    for (const { received, written } of clients) {
      // Match each client to a connection by the traffic in both directions.
      const connectionLog = [...server.connectionLog.values()].find((candidate) =>
        matchesClient(candidate, written, received),
      );
      assert.ok(
        connectionLog !== undefined,
        `a client read ${received.length} bytes that were not sent on any connection`,
      );
    }
    await waitUntil(() => server.releases === server.leases, 'all leases to be released');
    assert.equal(limits.budget.usedBytes, 0);
  });
}

/**
 * Whether the connection received a prefix of what the client wrote, and the client a prefix of what was
 * sent.
 */
function matchesClient(connectionLog: ConnectionLog, written: readonly Buffer[], received: Buffer): boolean {
  if (!connectionLog.receivedFrames.every((frame, i) => written[i]?.equals(frame))) return false;
  return Buffer.concat(connectionLog.sentParts).subarray(0, received.length).equals(received);
}
