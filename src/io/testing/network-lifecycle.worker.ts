/**
 * Worker thread for network-lifecycle.test.ts. Serves connections and keeps the addon's threads busy, so that
 * it is terminated with everything still open.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { AddonFileOperations } from '../node/addon/file-operations.ts';
import { loadAddon } from '../node/addon/loader.ts';
import { AddonNetwork } from '../node/addon/network.ts';
import { framed, limits, Recorder } from './network-fixture.ts';
import { pattern } from '../../../test/conformance/support/conformance-env.ts';

const { binding } = loadAddon();
if (binding === null) throw new Error('addon unavailable');
const network = new AddonNetwork({ binding });
network.setThreads(1);
const handler = new Recorder();
handler.onOpenHook = (connection) => network.setCredits(connection, 10);
handler.onFrameHook = (connection) => {
  network.send(connection, [framed('response'), pattern(4_000_000)]);
  if (workerData === 'exit') process.exit(0);
};
const operations = new AddonFileOperations(binding);
const root = fs.mkdtempSync(join(tmpdir(), 'odradek-worker-'));
const descriptor = operations.open(`${root}/file`, 'create');
fs.rmSync(root, { recursive: true });
const write = (): void => {
  operations.write(descriptor, [pattern(2_000_000)], 0, 0, () => operations.sync(descriptor, 0, write));
};
write();
const { port } = network.listen({ host: '127.0.0.1', port: 0, limits: limits(), handler });
parentPort?.postMessage(port);
