/** Shared setup for the scripts that run under strace. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DiskFile } from '../disk.ts';
import { NodeClock } from '../node/clock.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { AddonFileOperations } from '../node/addon/file-operations.ts';
import { loadAddon } from '../node/addon/loader.ts';
import { AddonNetwork } from '../node/addon/network.ts';
import { limits, Recorder } from './network-fixture.ts';

/** A file on disk and a listener whose handler is `server`. */
export interface FileServer {
  readonly file: DiskFile;
  readonly network: AddonNetwork;
  readonly port: number;
  readonly server: Recorder;
  readonly client: Recorder;
  /** Shuts everything down so that the process can exit, and deletes the file. */
  readonly shutdown: () => void;
}

/** Starts a server with a file of `sizeBytes`. Throws if the addon is unavailable. */
export async function serveFile(sizeBytes: number): Promise<FileServer> {
  const { binding } = loadAddon();
  if (binding === null) throw new Error('addon unavailable');
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-strace-'));
  const disk = new NodeDisk({ clock: new NodeClock(), operations: new AddonFileOperations(binding) });
  const file = disk.open(`${root}/file`, 'create');
  // The append may run on a worker thread, and only completed bytes can be leased.
  await new Promise<void>((done) => file.append([Buffer.alloc(sizeBytes, 7)], () => done()));
  const network = new AddonNetwork({ binding });
  const server = new Recorder();
  const { port } = network.listen({ host: '127.0.0.1', port: 0, limits: limits(), handler: server });
  const shutdown = (): void => network.shutdown(() => disk.close(() => fs.rmSync(root, { recursive: true })));
  return { file, network, port, server, client: new Recorder(), shutdown };
}
