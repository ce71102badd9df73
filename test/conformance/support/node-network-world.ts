import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Clock } from '../../../src/io/clock.ts';
import type { Network } from '../../../src/io/network.ts';
import type { FileOperations } from '../../../src/io/node/disk/file-operations.ts';
import { NodeDisk } from '../../../src/io/node/disk/node-disk.ts';
import type { NetworkFactory } from './network-helpers.ts';
import { realWorld } from './real-world.ts';
import { awaitCallback } from './world.ts';

/** Creates two real networks on the loopback interface, and a disk with a low descriptor limit. */
export function nodeNetworkFactory(parts: {
  makeNetwork: (clock: Clock) => Network;
  makeOperations: () => FileOperations;
}): NetworkFactory {
  return () => {
    const world = realWorld();
    const root = fs.mkdtempSync(join(tmpdir(), 'odradek-network-'));
    const disk = new NodeDisk({ clock: world.clock, operations: parts.makeOperations(), maxDescriptors: 4 });
    const server = parts.makeNetwork(world.clock);
    const client = parts.makeNetwork(world.clock);
    return {
      ...world,
      server,
      client,
      host: '127.0.0.1',
      disk,
      root,
      end: async () => {
        for (const network of [client, server]) {
          await awaitCallback<null>(world, (done) => network.shutdown(() => done(null)));
        }
        await awaitCallback<null>(world, (done) => disk.close(() => done(null)));
        fs.rmSync(root, { recursive: true, force: true });
      },
    };
  };
}
