// How a streamed response ends, as seen on the socket.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { streamResponse } from '../../src/gateway/http/streams.ts';
import { startWebServer } from '../../src/io/node/web-server.ts';
import { eventually } from '../harness/wait.ts';

const GET = 'GET / HTTP/1.1\r\nHost: localhost\r\n\r\n';
const WAIT = { timeoutMs: 5_000 };
const LAST_CHUNK = /\r\n0\r\n\r\n$/;

interface StreamServer {
  readonly counts: { opened: number; ended: number };
  /** Aborts every stream. */
  readonly abort: () => void;
  readonly send: (requests: string) => Socket;
}

async function serveStream(t: TestContext, chunks: () => AsyncIterable<string>): Promise<StreamServer> {
  const counts = { opened: 0, ended: 0 };
  const controller = new AbortController();
  const server = await startWebServer({
    host: '127.0.0.1',
    port: 0,
    keyStore: null,
    report: () => undefined,
    handle() {
      counts.opened++;
      return streamResponse(
        { chunks: chunks() },
        { produces: 'application/x-ndjson', signal: controller.signal, onEnd: () => counts.ended++ },
      );
    },
  });
  t.after(() => server.close());
  const send = (requests: string): Socket => {
    const socket = connect(server.port, '127.0.0.1');
    socket.write(requests);
    return socket;
  };
  return { counts, abort: () => controller.abort(), send };
}

async function* endless(): AsyncGenerator<string> {
  yield 'first\n';
  await new Promise(() => undefined);
}

for (const count of [0, 1, 5])
  test(`a stream that fails after ${count} chunks delivers them and stays incomplete`, async (t) => {
    const printed = t.mock.method(console, 'error', () => undefined);
    const server = await serveStream(t, async function* () {
      for (let index = 0; index < count; index++) yield await Promise.resolve('line\n');
      throw new Error('failed');
    });
    const response = await text(server.send(GET));
    assert.match(response, /^HTTP\/1.1 200 .*transfer-encoding: chunked/is);
    assert.equal(response.split('line\n').length - 1, count);
    assert.doesNotMatch(response, LAST_CHUNK);
    assert.deepEqual([printed.mock.callCount(), server.counts.ended], [0, 1]);
  });

test('an aborted stream stays incomplete and prints nothing', async (t) => {
  const printed = t.mock.method(console, 'error', () => undefined);
  const server = await serveStream(t, endless);
  const socket = server.send(GET);
  await once(socket, 'readable');
  server.abort();
  assert.doesNotMatch(await text(socket), LAST_CHUNK);
  assert.deepEqual([printed.mock.callCount(), server.counts.ended], [0, 1]);
});

test('a failed stream resets an HTTP/1.0 connection, on which a close means success', async (t) => {
  const server = await serveStream(t, endless);
  const socket = server.send('GET / HTTP/1.0\r\nHost: localhost\r\n\r\n');
  let received = '';
  socket.on('data', (data) => (received += data.toString()));
  await eventually('the first chunk arrives', () => received.includes('first'), WAIT);
  server.abort();
  await assert.rejects(once(socket, 'end'), { code: 'ECONNRESET' });
});

test('pipelined streams end when their client disconnects', async (t) => {
  const server = await serveStream(t, endless);
  const socket = server.send(GET.repeat(3));
  await once(socket, 'readable');
  socket.destroy();
  await eventually('every stream ends', () => server.counts.ended === server.counts.opened, WAIT);
});

test('pipelined requests are all answered, up to a limit', async (t) => {
  const server = await serveStream(t, async function* () {
    yield await Promise.resolve('line\n');
  });
  const response = await text(server.send(`${GET}${GET}${GET.replace('\r\n', '\r\nConnection: close\r\n')}`));
  assert.equal(response.split('line\n\r\n0\r\n\r\n').length - 1, 3);
  const flooded = await serveStream(t, endless);
  await once(flooded.send(GET.repeat(100)).resume(), 'close');
});
