import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { overTls, tlsClient, tlsServer } from '../../../../test/harness/security/tls.ts';
import { AddonFileOperations } from '../addon/file-operations.ts';
import { listenOn, addonOrSkip, framed, limits, Recorder, waitUntil } from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';
import { NodeClock } from '../clock.ts';
import { NodeDisk } from '../disk/node-disk.ts';
import { PortableNetwork } from '../portable/network.ts';

const { binding, skip } = addonOrSkip();

type ReadArguments = Parameters<AddonFileOperations['read']>;

/** Simulates a file whose only cached part is the prefix loaded by `warm`. */
class ColdOperations extends AddonFileOperations {
  cachedBytes = 0;
  blockingReads = 0;

  override read(...args: ReadArguments): number {
    if (this.#isCold(args)) this.blockingReads++;
    return super.read(...args);
  }

  override readCached(...args: ReadArguments): number {
    return this.#isCold(args) ? -1 : super.read(...args);
  }

  #isCold([, , , lengthBytes, position]: ReadArguments): boolean {
    return position + lengthBytes > this.cachedBytes;
  }

  override warm(
    _descriptor: number,
    position: number,
    lengthBytes: number,
    _queueId: number,
    done: () => void,
  ): void {
    setImmediate(() => {
      this.cachedBytes = position + lengthBytes;
      done();
    });
  }
}

test('a range outside the page cache is sent over TLS without a blocking read', { skip }, async (t) => {
  assert.ok(binding);
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-cold-'));
  const content = pattern(3_000_000, 1);
  fs.writeFileSync(`${root}/log`, content);
  const clock = new NodeClock();
  const operations = new ColdOperations(binding);
  const disk = new NodeDisk({ clock, operations });
  const network = overTls(new PortableNetwork({ clock }), tlsServer(), tlsClient());
  t.after(async () => {
    await new Promise<void>((done) => network.shutdown(done));
    await new Promise<void>((done) => disk.close(done));
    fs.rmSync(root, { recursive: true });
  });
  const server = new Recorder();
  server.onOpenHook = (connection) => {
    const range = disk.open(`${root}/log`, 'read').lease(0, content.length);
    network.send(connection, [framed(content).subarray(0, 4), range, framed('next')]);
    network.close(connection, 'drain');
  };
  const { port } = await listenOn(network, { host: '127.0.0.1', port: 0, limits: limits(), handler: server });
  const client = new Recorder();
  client.onOpenHook = (connection) => network.setCredits(connection, 2);
  network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
  await waitUntil(() => client.frames.length === 2, 'both frames');
  assert.ok(client.frames[0]?.bytes.equals(content));
  assert.equal(operations.blockingReads, 0);
});
