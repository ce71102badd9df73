/**
 * Child process for network-lifecycle.test.ts, run with a low descriptor limit. Responds to frames, prints
 * its port, and prints its CPU time in µs for each line on stdin.
 */
import { loadAddon } from '../node/addon/loader.ts';
import { AddonNetwork } from '../node/addon/network.ts';
import { framed, limits, Recorder } from './network-fixture.ts';

const { binding } = loadAddon();
if (binding === null) throw new Error('addon unavailable');
const network = new AddonNetwork({ binding });
const handler = new Recorder();
handler.onOpenHook = (connection) => network.setCredits(connection, 10);
handler.onFrameHook = (connection) => network.send(connection, [framed('response')]);
const { port } = network.listen({ host: '127.0.0.1', port: 0, limits: limits(), handler });
console.log(port);
process.stdin.on('data', () => {
  const { user, system } = process.cpuUsage();
  console.log(user + system);
});
