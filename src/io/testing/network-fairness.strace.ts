/**
 * Runs under strace for network-send.test.ts, which checks that small responses are interleaved with a large
 * transfer. One client requests 16 MB of a file while another repeatedly requests four bytes until that
 * transfer completes. The process stalls once along the way, as it may on a busy host.
 */
import type { ConnectionId } from '../network.ts';
import { framed, limits } from './network-fixture.ts';
import { serveFile } from './strace-fixture.ts';

const RANGE_BYTES = 16 << 20;
const LARGE_REQUEST = 'large';
const SMALL_REQUEST = 'small';
/** Exceeds the time for which the reactor considers a client active after a request. */
const STALL_MS = 110;
const REQUESTS_BEFORE_STALL = 5;

const { file, network, port, server, client, shutdown } = await serveFile(RANGE_BYTES);
server.onOpenHook = (connection) => network.setCredits(connection, 1_000_000);
server.onFrameHook = (connection) => {
  const isLarge = String(server.frames.at(-1)?.bytes) === LARGE_REQUEST;
  if (server.frames.length === REQUESTS_BEFORE_STALL)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(isLarge ? RANGE_BYTES : 4);
  network.send(connection, [prefix, isLarge ? file.lease(0, RANGE_BYTES) : Buffer.from('done')]);
};
const connect = (): ConnectionId =>
  network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
const smallClient = connect();
client.onOpenHook = (connection) => network.setCredits(connection, 1_000_000);
client.onFrameHook = (connection) => {
  if (connection === smallClient) network.send(smallClient, [framed(SMALL_REQUEST)]);
  else shutdown();
};
network.send(smallClient, [framed(SMALL_REQUEST)]);
network.send(connect(), [framed(LARGE_REQUEST)]);
