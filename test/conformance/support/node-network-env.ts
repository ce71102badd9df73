import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Clock } from '../../../src/io/clock.ts';
import type { Network } from '../../../src/io/network.ts';
import type { FileOperations } from '../../../src/io/node/disk/file-operations.ts';
import { NodeDisk } from '../../../src/io/node/disk/node-disk.ts';
import type { NetworkFactory } from './network-helpers.ts';
import { createRealEnv } from './real-env.ts';
import { awaitCallback } from './conformance-env.ts';

/** Creates two real networks on the loopback interface, and a disk with a low descriptor limit. */
export function nodeNetworkFactory(parts: {
  createNetwork: (clock: Clock) => Network;
  createOperations: () => FileOperations;
}): NetworkFactory {
  return () => {
    const env = createRealEnv();
    const root = fs.mkdtempSync(join(tmpdir(), 'odradek-network-'));
    const disk = new NodeDisk({ clock: env.clock, operations: parts.createOperations(), maxDescriptors: 4 });
    const server = parts.createNetwork(env.clock);
    const client = parts.createNetwork(env.clock);
    return {
      ...env,
      server,
      client,
      host: '127.0.0.1',
      disk,
      root,
      end: async () => {
        for (const network of [client, server]) {
          await awaitCallback<null>(env, (done) => network.shutdown(() => done(null)));
        }
        await awaitCallback<null>(env, (done) => disk.close(() => done(null)));
        fs.rmSync(root, { recursive: true, force: true });
      },
    };
  };
}
