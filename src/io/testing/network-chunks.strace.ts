/**
 * Runs under strace for network-receive.test.ts, which checks that a large frame takes few reads. A client
 * sends a 1 MB frame in 64 chunks, yielding to the event loop after each, followed by a small frame.
 */
import net from 'node:net';
import { loadAddon } from '../node/addon/loader.ts';
import { AddonNetwork } from '../node/addon/network.ts';
import { framed, limits, Recorder } from './network-fixture.ts';
import { pattern } from '../../../test/conformance/support/conformance-env.ts';

const CHUNKS = 64;
const { binding } = loadAddon();
if (binding === null) throw new Error('addon unavailable');
const network = new AddonNetwork({ binding });
const server = new Recorder();
const { port } = network.listen({ host: '127.0.0.1', port: 0, limits: limits(), handler: server });
const large = pattern(1 << 20, 5);
const bytes = Buffer.concat([framed(large), framed('small')]);
server.onOpenHook = (connection) => network.setCredits(connection, 100);
const client = net.connect(port, '127.0.0.1', () => {
  client.setNoDelay(true);
  sendChunk(0);
});
server.onFrameHook = () => {
  if (server.frames.length < 2) return;
  const [first, second] = server.frames;
  if (first?.bytes.equals(large) !== true || second?.bytes.toString() !== 'small')
    throw new Error('received unexpected frames');
  client.destroy();
  network.shutdown(() => undefined);
};

function sendChunk(i: number): void {
  if (i === CHUNKS) return;
  const chunkBytes = Math.ceil(bytes.length / CHUNKS);
  client.write(bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes), () =>
    setImmediate(() => setImmediate(() => sendChunk(i + 1))),
  );
}
