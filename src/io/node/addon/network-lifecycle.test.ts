import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import net from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { networkThreadCount } from '../../../../test/harness/system/threads.ts';
import type { BrokerError } from '../../../base/broker-error.ts';
import { AddonNetwork } from './network.ts';
import {
  addonOrSkip,
  type Client,
  connectClient,
  framed,
  limits,
  startServer,
  Recorder,
  waitUntil,
} from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';
import { withFewDescriptors } from '../../testing/descriptor-limit.ts';

const { binding, skip } = addonOrSkip();

test('an outgoing connection exchanges frames with a listener, and both sides report the peer address', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const client = new Recorder();
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  recorder.onFrameHook = (connection) => network.send(connection, [framed('response')]);
  client.onOpenHook = (connection) => network.setCredits(connection, 10);
  const connection = network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
  assert.equal(client.opened.length, 0, 'onOpen is asynchronous');
  network.send(connection, [framed('request sent before the connection was established')]);
  await waitUntil(() => client.frames.length === 1, 'the response');
  assert.deepEqual(client.opened, [connection]);
  assert.deepEqual(client.peers, [`127.0.0.1:${port}`]);
  assert.match(recorder.peers[0] ?? '', /^127\.0\.0\.1:\d+$/);
  network.close(connection, 'now');
  await waitUntil(() => recorder.closed.length === 1 && client.closed.length === 1, 'both sides to close');
  assert.equal(client.closed[0]?.reason, 'local');
  assert.equal(recorder.closed[0]?.reason, 'peer');
});

test('a failed or canceled connection attempt reports its close reason and never opens', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, port } = startServer(t, binding);
  const spare = net.createServer().listen(0, '127.0.0.1');
  await once(spare, 'listening');
  const closedPort = (spare.address() as net.AddressInfo).port;
  spare.close();
  const client = new Recorder();
  const first = network.connect({ host: '127.0.0.1', port: closedPort, limits: limits(), handler: client });
  const second = network.connect({ host: 'no-such-host.invalid', port, limits: limits(), handler: client });
  const third = network.connect({ host: '127.0.0.1', port: closedPort, limits: limits(), handler: client });
  network.close(third, 'now');
  await waitUntil(() => client.closed.length === 3, 'all attempts to end');
  const reasons = new Map(client.closed.map((event) => [event.connection, event]));
  assert.equal(reasons.get(first)?.reason, 'connect');
  assert.equal(reasons.get(first)?.detail, 'ECONNREFUSED');
  assert.equal(reasons.get(second)?.reason, 'connect');
  assert.match(reasons.get(second)?.detail ?? '', /ENOTFOUND|EAI_AGAIN/);
  assert.equal(reasons.get(third)?.reason, 'local');
  assert.equal(client.opened.length, 0);
});

test('connects to a host by name', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const client = new Recorder();
  // If localhost also has an IPv6 address, nothing is listening on it, and the IPv4 address must be tried
  // next.
  network.connect({ host: 'localhost', port, limits: limits(), handler: client });
  await waitUntil(() => client.opened.length === 1 && recorder.opened.length === 1, 'the connection to open');
});

test('listen errors name their cause, and a wildcard listener accepts connections', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const listen = (host: string, listenPort: number) =>
    network.listen({ host, port: listenPort, limits: limits(), handler: recorder });
  assert.throws(
    () => listen('127.0.0.1', port),
    (error: BrokerError) =>
      error.code === 'LISTEN_FAILED' && /127\.0\.0\.1:\d+: EADDRINUSE/.test(error.message),
  );
  assert.throws(() => listen('192.0.2.1', 0), /EADDRNOTAVAIL/);
  assert.throws(() => listen('no-such-host.invalid', 0), /cannot be resolved/);
  assert.throws(() => listen('127.0.0.1', 65_536), /EINVAL/);
  const wildcard = listen('', 0);
  await connectClient(t, wildcard.port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  assert.match(recorder.peers[0] ?? '', /^127\.0\.0\.1:/, 'an IPv4 peer is reported without the IPv6 prefix');
  wildcard.close();
  await assert.rejects(connectClient(t, wildcard.port), /ECONNREFUSED/);
  await sleep(2);
  assert.equal(recorder.closed.length, 0, 'connections survive closing their listener');
});

test('close, send and setCredits are safe in onOpen, onFrames and onClose', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => {
    if (recorder.opened.length % 4 === 0) network.close(connection, 'now');
    network.send(connection, [framed('welcome')]);
    network.setCredits(connection, 2);
  };
  recorder.onFrameHook = (connection, _, i) => {
    network.send(connection, [framed('response')]);
    if (i % 3 === 0) network.close(connection, i % 2 === 0 ? 'now' : 'drain');
    network.setCredits(connection, 2);
    network.send(connection, [framed('late')]);
    // Also close connections other than the one whose frame is being handled.
    for (const other of recorder.opened) if (other % 7 === 0) network.close(other, 'now');
  };
  const onClose = recorder.onClose.bind(recorder);
  recorder.onClose = (connection, reason, detail) => {
    onClose(connection, reason, detail);
    network.send(connection, [framed('too late')]);
    network.setCredits(connection, 5);
    network.close(connection, 'drain');
    assert.equal(network.unsentBytes(connection), 0);
  };
  const clients: Client[] = [];
  for (let i = 0; i < 40; i++) {
    const client = await connectClient(t, port);
    clients.push(client);
    client.socket.write(Buffer.concat(Array.from({ length: 20 }, (_, n) => framed(`${n}`))));
  }
  await sleep(50);
  for (const client of clients) client.socket.destroy();
  await waitUntil(() => recorder.closed.length === 40, 'all connections to close');
  assert.equal(
    new Set(recorder.closed.map((event) => event.connection)).size,
    40,
    'onClose is called once per connection',
  );
});

test('frames that were already received are not delivered after close', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1);
  recorder.onFrameHook = (connection) => {
    network.setCredits(connection, 100);
    network.close(connection, 'now');
  };
  const client = await connectClient(t, port);
  client.socket.write(Buffer.concat(Array.from({ length: 20 }, () => framed('frame'))));
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  await sleep(5);
  assert.equal(recorder.frames.length, 1);
  assert.equal(recorder.closed[0]?.reason, 'local');
});

test('a draining close sends queued data even if the peer has sent unread data', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const client = await connectClient(t, port);
  client.socket.pause();
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  const content = pattern(12_000_000);
  network.send(connection, [content]);
  client.socket.write(pattern(50_000)); // never read, but must not cause a reset
  network.close(connection, 'drain');
  assert.equal(network.send(connection, [Buffer.from('more')]), 0);
  await sleep(10);
  assert.equal(recorder.closed.length, 0);
  client.socket.resume();
  await waitUntil(() => client.ended, 'the end of the stream');
  assert.ok(client.received.equals(content));
  assert.equal(client.error, '', 'the connection closed cleanly');
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'local');
});

test('a client that half-closes still receives its responses', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 100);
  const response = pattern(3_000_000);
  recorder.onFrameHook = (connection) => network.send(connection, [response]);
  const client = await connectClient(t, port, { allowHalfOpen: true });
  client.socket.end(Buffer.concat([framed('one'), framed('two')]));
  await waitUntil(() => client.receivedBytes === 6_000_000, 'both responses');
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'peer');
});

test('distinguishes end of stream in the middle of a frame from a reset', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 100);
  const ending = await connectClient(t, port);
  ending.socket.end(framed('frame').subarray(0, 6));
  await waitUntil(() => recorder.closed.length === 1, 'the end of the stream');
  assert.equal(recorder.closed[0]?.reason, 'peer');
  const resetting = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 2, 'the connection to open');
  network.setCredits(recorder.opened[1] as number, 0);
  resetting.socket.resetAndDestroy();
  await waitUntil(() => recorder.closed.length === 2, 'the reset of the muted connection');
  assert.equal(recorder.closed[1]?.reason, 'reset');
});

test('serves a thousand connections and batches their frames', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  recorder.onFrameHook = (connection) => network.send(connection, [framed('response')]);
  const clients: Client[] = [];
  for (let i = 0; i < 1000; i += 50) {
    clients.push(...(await Promise.all(Array.from({ length: 50 }, () => connectClient(t, port)))));
  }
  await waitUntil(() => recorder.opened.length === 1000, 'all connections');
  for (const client of clients) client.socket.write(framed('request'));
  await waitUntil(
    () => clients.every((client) => client.receivedBytes === framed('response').length),
    'all responses',
  );
  assert.ok(recorder.framesPerCall.length < 900, `${recorder.framesPerCall.length} calls for 1000 frames`);
  for (const client of clients) client.socket.destroy();
  await waitUntil(() => recorder.closed.length === 1000, 'all connections to close');
});

test('a paused listener leaves connections in the backlog and accepts them when resumed', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port, listener } = startServer(t, binding);
  recorder.onOpenHook = (connection) => {
    network.setCredits(connection, 1);
    listener.setAccepting(false);
  };
  await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the first connection');
  const others = await Promise.all(Array.from({ length: 5 }, () => connectClient(t, port)));
  for (const { socket } of others) socket.write(framed('early'));
  await sleep(20);
  assert.equal(recorder.opened.length, 1);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1);
  listener.setAccepting(true);
  await waitUntil(() => recorder.frames.length === 5, 'the frames of the waiting clients');
});

test('accepting pauses without spinning when descriptors run out, and resumes when some are freed', {
  skip,
}, async (t) => {
  const script = join(import.meta.dirname, '../../testing/network-lifecycle.descriptors.ts');
  const server = spawn('sh', withFewDescriptors(script), {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => server.kill('SIGKILL'));
  const lines: string[] = [];
  server.stdout.on('data', (chunk: Buffer) => lines.push(...chunk.toString().split('\n').filter(Boolean)));
  await waitUntil(() => lines.length === 1, 'the port');
  const clients = await Promise.all(Array.from({ length: 100 }, () => connectClient(t, Number(lines[0]))));
  await sleep(50);
  server.stdin.write('cpu\n');
  await waitUntil(() => lines.length === 2, 'the initial CPU time');
  await sleep(400);
  server.stdin.write('cpu\n');
  await waitUntil(() => lines.length === 3, 'the final CPU time');
  const usedMs = (Number(lines[2]) - Number(lines[1])) / 1000;
  assert.ok(usedMs < 100, `used ${usedMs} ms of CPU time while idle for 400 ms`);
  const last = clients.at(-1) as Client;
  last.socket.write(framed('request'));
  for (const client of clients.slice(0, 95)) client.socket.destroy();
  await waitUntil(() => last.receivedBytes > 0, 'a response on the last connection');
});

test('a network can be shut down from a callback with I/O in flight', { skip }, async () => {
  assert.ok(binding);
  const network = new AddonNetwork({ binding, poison: true });
  const recorder = new Recorder();
  let done = false;
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  recorder.onFrameHook = (connection) => {
    network.send(connection, [pattern(300_000)]);
    network.shutdown(() => (done = true));
    network.send(connection, [framed('late')]);
    network.setCredits(connection, 3);
  };
  const { port } = network.listen({ host: '127.0.0.1', port: 0, limits: limits(), handler: recorder });
  const client = new Recorder();
  const requester = network.connect({ host: '127.0.0.1', port, limits: limits(), handler: client });
  network.connect({ host: 'localhost', port, limits: limits(), handler: client });
  network.send(requester, [framed('request'), framed(pattern(200_000)), framed('another')]);
  await waitUntil(() => done, 'shutdown');
  const open = recorder.opened.length + client.opened.length;
  assert.ok(recorder.closed.length + client.closed.length >= open, 'onClose is called for every connection');
  assert.ok([...recorder.closed, ...client.closed].every((event) => event.reason === 'local'));
  await new Promise<void>((resolve) => network.shutdown(resolve));
});

test('a worker thread can exit with an open network without crashing the process', { skip }, async () => {
  const script = join(import.meta.dirname, '../../testing/network-lifecycle.worker.ts');
  for (const exitMode of ['terminate', 'exit']) {
    const worker = new Worker(script, { workerData: exitMode });
    const [port] = (await once(worker, 'message')) as [number];
    const socket = net.connect(port, '127.0.0.1');
    socket.on('error', () => {});
    await once(socket, 'connect');
    socket.write(framed('request'));
    const exited = once(worker, 'exit');
    await once(socket, 'data');
    if (exitMode === 'terminate') {
      assert.equal(networkThreadCount(), 1);
      await worker.terminate();
    }
    await exited;
    await waitUntil(() => networkThreadCount() === 0, 'the network thread to exit');
    socket.destroy();
  }
});
