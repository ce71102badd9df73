/** Tests sending file ranges without the addon, on a disk whose reads can be suspended. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { isReleased } from '../../../../test/conformance/support/network-helpers.ts';
import { overTls, tlsClient, tlsServer } from '../../../../test/harness/security/tls.ts';
import type { DiskFile } from '../../disk.ts';
import type { ConnectionId, Network, SendPart } from '../../network.ts';
import { READ_AHEAD_BYTES } from '../../read-ahead.ts';
import { listenOn, framed, limits, Recorder, waitUntil } from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';
import { NodeClock } from '../clock.ts';
import { NodeDisk } from '../disk/node-disk.ts';
import { PortableFileOperations } from './file-operations.ts';
import { PortableNetwork } from './network.ts';

const CONTENT = pattern(1_000_000, 1);

type AsyncRead = Parameters<PortableFileOperations['readAsync']>;

class SlowOperations extends PortableFileOperations {
  /** Number of upcoming asynchronous reads to suspend until `resume`. */
  readsToSuspend = 0;
  readonly suspended: AsyncRead[] = [];
  maxReadBytes = Number.POSITIVE_INFINITY;
  requestedBytes = 0;
  blockingReads = 0;

  override read(...args: Parameters<PortableFileOperations['read']>): number {
    this.blockingReads++;
    return super.read(...args);
  }

  override readCached(...args: Parameters<PortableFileOperations['read']>): number {
    return this.read(...args);
  }

  override readAsync(...[descriptor, target, position, queueId, done]: AsyncRead): void {
    this.requestedBytes += target.length;
    if (this.readsToSuspend-- > 0) this.suspended.push([descriptor, target, position, queueId, done]);
    else super.readAsync(descriptor, target.subarray(0, this.maxReadBytes), position, queueId, done);
  }

  /** Runs the suspended read, and resolves to its error code after the disk has handled the result. */
  resume(): Promise<string | null> {
    const [descriptor, target, position, queueId, done] = this.suspended.shift() as AsyncRead;
    return new Promise((resolve) =>
      super.readAsync(descriptor, target, position, queueId, (code, readBytes) => {
        done(code, readBytes);
        resolve(code);
      }),
    );
  }
}

interface TestConnection {
  readonly id: ConnectionId;
  readonly server: Recorder;
  readonly client: Recorder;
}

interface Fixture {
  readonly operations: SlowOperations;
  readonly disk: NodeDisk;
  readonly file: DiskFile;
  readonly network: Network;
  /** Sends the parts as one frame on a new connection. */
  readonly send: (...parts: SendPart[]) => Promise<TestConnection>;
}

function setUp(t: TestContext, transport: 'plaintext' | 'TLS'): Fixture {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-async-'));
  fs.writeFileSync(`${root}/log`, CONTENT);
  const clock = new NodeClock();
  const operations = new SlowOperations();
  const disk = new NodeDisk({ clock, operations });
  const plain = new PortableNetwork({ clock });
  const network = transport === 'TLS' ? overTls(plain, tlsServer(), tlsClient()) : plain;
  t.after(async () => {
    await new Promise<void>((done) => network.shutdown(done));
    await new Promise<void>((done) => disk.close(done));
    fs.rmSync(root, { recursive: true });
  });
  const send = async (...parts: SendPart[]): Promise<TestConnection> => {
    const [server, client] = [new Recorder(), new Recorder()];
    const { port } = await listenOn(network, {
      host: '127.0.0.1',
      port: 0,
      limits: limits(),
      handler: server,
    });
    client.onOpenHook = (connection) => network.setCredits(connection, 10);
    network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
    await waitUntil(() => server.opened.length === 1, 'the connection to open');
    const id = server.opened[0] as ConnectionId;
    const prefix = Buffer.alloc(4);
    prefix.writeInt32BE(parts.reduce((sum, p) => sum + (Buffer.isBuffer(p) ? p.length : p.lengthBytes), 0));
    network.send(id, [prefix, ...parts]);
    return { id, server, client };
  };
  return { operations, disk, file: disk.open(`${root}/log`, 'read-write'), network, send };
}

async function assertReceived({ client }: TestConnection, ...frames: Buffer[]): Promise<void> {
  await waitUntil(() => client.frames.length === frames.length, 'the frames');
  for (const [i, frame] of frames.entries()) assert.ok(client.frames[i]?.bytes.equals(frame), `frame ${i}`);
}

async function assertAborted({ server, client }: TestConnection, detail: RegExp): Promise<void> {
  await waitUntil(() => server.closed.length === 1 && client.closed.length === 1, 'the connection to close');
  assert.equal(server.closed[0]?.reason, 'range');
  assert.match(server.closed[0].detail, detail);
  assert.equal(client.frames.length, 0);
}

for (const transport of ['plaintext', 'TLS'] as const) {
  suite(`portable sends over ${transport}`, () => {
    test('keep ranges and buffers in order without blocking reads, even after short reads', async (t) => {
      const { operations, file, send } = setUp(t, transport);
      operations.maxReadBytes = 70_001;
      const lengths = [1, 700_000, 5, READ_AHEAD_BYTES, ...Array.from({ length: 100 }, (_, i) => 3000 + i)];
      const connection = await send(...lengths.flatMap((length, i) => [file.lease(i, length), Buffer.of(i)]));
      const expected = lengths.flatMap((length, i) => [CONTENT.subarray(i, i + length), Buffer.of(i)]);
      await assertReceived(connection, Buffer.concat(expected));
      assert.equal(operations.blockingReads, 0);
    });

    test('delay only the affected connection during a slow read, and read one window ahead', async (t) => {
      const { operations, file, network, send } = setUp(t, transport);
      operations.readsToSuspend = 1;
      const slow = await send(file.lease(0, CONTENT.length), file.lease(0, 10));
      network.send(slow.id, [framed('next')]);
      network.close(slow.id, 'drain');
      await assertReceived(await send(file.lease(5, 100)), CONTENT.subarray(5, 105));
      assert.equal(slow.client.frames.length, 0);
      assert.equal(operations.requestedBytes, READ_AHEAD_BYTES + 100);
      await operations.resume();
      await assertReceived(slow, Buffer.concat([CONTENT, CONTENT.subarray(0, 10)]), Buffer.from('next'));
      await waitUntil(() => slow.client.closed.length === 1, 'the drained connection to close');
    });

    test('complete if the segment is deleted during a read', async (t) => {
      const { operations, disk, file, send } = setUp(t, transport);
      operations.readsToSuspend = 1;
      const connection = await send(file.lease(0, CONTENT.length));
      await waitUntil(() => operations.suspended.length === 1, 'the read');
      file.unlink();
      await operations.resume();
      await assertReceived(connection, CONTENT);
      assert.equal(disk.descriptors.openDescriptors, 0);
    });

    test('close the connection if the segment is truncated and rewritten during a read', async (t) => {
      const { operations, file, send } = setUp(t, transport);
      operations.readsToSuspend = 1;
      const range = file.lease(0, 1000);
      const connection = await send(range);
      await waitUntil(() => operations.suspended.length === 1, 'the read');
      file.truncate(500);
      file.append([Buffer.alloc(500)], (error) => assert.equal(error, null));
      await operations.resume();
      await assertAborted(connection, /truncated/);
      assert.ok(isReleased(range));
    });

    test('keep the descriptor open for a read that outlives its connection, and start no further reads', async (t) => {
      const { operations, disk, file, network, send } = setUp(t, transport);
      operations.readsToSuspend = 1;
      const { id, server } = await send(file.lease(0, 1000), file.lease(1000, 1000));
      await waitUntil(() => operations.suspended.length === 1, 'the read');
      network.close(id, 'now');
      file.unlink();
      await waitUntil(() => server.closed.length === 1, 'the connection to close');
      assert.equal(disk.descriptors.openDescriptors, 1);
      assert.equal(await operations.resume(), null);
      assert.equal(disk.descriptors.openDescriptors, 0);
      assert.equal(operations.requestedBytes, 1000);
    });

    test('close the connection on a read error or a short file', async (t) => {
      const { operations, file, send } = setUp(t, transport);
      operations.readsToSuspend = 1;
      const failing = await send(file.lease(0, 1000));
      await waitUntil(() => operations.suspended.length === 1, 'the read');
      operations.suspended.shift()?.[4]('EIO', 0);
      await assertAborted(failing, /EIO/);
      fs.truncateSync(file.path, 500);
      await assertAborted(await send(file.lease(0, 1000)), /ESHORT/);
    });
  });
}
