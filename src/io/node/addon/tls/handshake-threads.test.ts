// What happens to a handshake while a thread runs one of its steps.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import net from 'node:net';
import process from 'node:process';
import { Duplex } from 'node:stream';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import { promisify } from 'node:util';
import {
  certificateFor,
  keyStoreOf,
  testCa,
  tlsClient,
  tlsServer,
} from '../../../../../test/harness/security/tls.ts';
import { threadsOf } from '../../../../../test/harness/system/threads.ts';
import type { Handshake } from '../../../network.ts';
import { addonOrSkip, limits, Recorder, waitUntil } from '../../../testing/network-fixture.ts';
import type { TlsBinding } from '../binding.ts';
import { AddonNetwork, type AddonNetworkOptions } from '../network.ts';
import { HandshakeStatus } from './tls-binding.ts';

const { binding, skip } = addonOrSkip();
const HOST = '127.0.0.1';
const keys = certificateFor('node');
/** More than a listener may have in flight, so a leaked slot would block the last ones. */
const CLIENTS = 12;

/** Starts a network whose calls to `tlsHandshake` pass through `hooks.advance`. */
function start(t: TestContext, options: Partial<AddonNetworkOptions> = {}) {
  const addon = binding ?? assert.fail();
  const hooks = { advance: (call: () => number, _slot: number): number => call() };
  const tlsHandshake: TlsBinding['tlsHandshake'] = (...args) =>
    hooks.advance(() => addon.tlsHandshake(...args), args[1]);
  const network = new AddonNetwork({ binding: { ...addon, tlsHandshake }, ...options });
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const listen = () => {
    const server = tlsServer({ clientAuth: 'required', keyStore: keyStoreOf(keys) });
    const handshakes: Handshake[] = [];
    const handler = Object.assign(new Recorder(), {
      onHandshake(handshake: Handshake): void {
        handshakes.push(handshake);
        handshake.start();
      },
    });
    const { port } = network.listen({ host: HOST, port: 0, limits: limits(), handler, tls: server });
    return { port, server, handshakes, opened: handler.opened };
  };
  return { network, hooks, listen };
}

function connect(t: TestContext, port: number) {
  const socket = tls.connect({
    port,
    host: HOST,
    ca: testCa.certificate,
    key: keys.key,
    cert: keys.certificate,
  });
  t.after(() => socket.destroy());
  const errors: string[] = [];
  socket.on('error', (error: Error) => errors.push(error.message)).resume();
  return { socket, errors };
}

function handshakeThreads(): ReturnType<typeof threadsOf> {
  return threadsOf(process.pid).filter(({ name }) => name === 'odradek-tls');
}

test('concurrent handshakes run on low-priority threads, which end with the network', { skip }, async (t) => {
  const { network, listen } = start(t);
  network.setThreads(3);
  const { port, opened } = listen();
  for (let i = 0; i < CLIENTS; i++) connect(t, port);
  await waitUntil(() => opened.length === CLIENTS, 'the handshakes');
  assert.deepEqual(
    handshakeThreads().map(({ niceness }) => niceness >= 5),
    [true, true, true],
  );
  network.shutdown(() => undefined);
  await waitUntil(() => handshakeThreads().length === 0, 'the threads to end');
});

for (const action of ['abort', 'shutdown'] as const)
  test(`${action} at any point of a handshake closes the socket without an alert`, { skip }, async (t) => {
    let fixture = start(t);
    let listener = fixture.listen();
    for (let i = 0; i < CLIENTS; i++) {
      // A handshake takes at least five calls: two for each of two steps, and one for the verdict.
      let callsLeft = i % 5;
      fixture.hooks.advance = (call) => {
        if (callsLeft-- > 0) return call();
        if (action === 'abort') listener.handshakes.at(-1)?.abort();
        else queueMicrotask(() => fixture.network.shutdown(() => undefined));
        // Either let the step proceed, or leave the thread's report unanswered.
        if (i % 2 === 0) call();
        return HandshakeStatus.RUNNING;
      };
      const { socket, errors } = connect(t, listener.port);
      await waitUntil(() => socket.closed, 'the socket to close');
      assert.doesNotMatch(errors.join(), /alert/);
      assert.deepEqual(listener.opened, []);
      if (action === 'abort') continue;
      fixture = start(t);
      listener = fixture.listen();
    }
  });

test('a handshake times out while its step is in flight', { skip }, async (t) => {
  const { hooks, listen } = start(t, { tls: { handshakeLimits: { timeoutMs: 20, maxCount: 1 } } });
  let calls = 0;
  hooks.advance = (call) => (calls++ === 0 ? call() : HandshakeStatus.RUNNING);
  const { socket } = connect(t, listen().port);
  await waitUntil(() => socket.closed, 'the socket to close');
});

test('a handshake keeps its certificate when another one loads a new certificate', { skip }, async (t) => {
  const { hooks, listen } = start(t);
  const { port, server, opened } = listen();
  const renewed = { ...server.settings(), keyStore: keyStoreOf(certificateFor('node')) };
  const clients = [connect(t, port)];
  hooks.advance = (call) => {
    server.settings = () => renewed;
    if (clients.length === 1) clients.push(connect(t, port));
    return call();
  };
  await waitUntil(() => opened.length === 2, 'both handshakes');
  const usesOld = clients.map(
    ({ socket }) => socket.getPeerX509Certificate()?.toString().trim() === keys.certificate.trim(),
  );
  assert.deepEqual(usesOld, [true, false]);
});

test("a listener's backlog of handshakes does not delay another listener", { skip }, async (t) => {
  const { hooks, listen } = start(t);
  const [clients, controller] = [listen(), listen()];
  const stalledSlots = new Set<number>();
  hooks.advance = (call, slot) => {
    if (slot >= CLIENTS) return call();
    stalledSlots.add(slot);
    return HandshakeStatus.RUNNING;
  };
  for (let i = 0; i < CLIENTS; i++) connect(t, clients.port);
  await waitUntil(() => clients.handshakes.length === CLIENTS, 'the connections');
  connect(t, controller.port);
  await waitUntil(() => controller.opened.length === 1, 'the handshake');
  assert.equal(stalledSlots.size, 8);
});

test('a client that has hung up before its turn gets no response', { skip }, async (t) => {
  const { network } = start(t);
  const handshakes: Handshake[] = [];
  const handler = Object.assign(new Recorder(), {
    onHandshake: (one: Handshake) => void handshakes.push(one),
  });
  const server = tlsServer({ keyStore: keyStoreOf(keys) });
  const { port } = network.listen({ host: HOST, port: 0, limits: limits(), handler, tls: server });
  const socket = net.connect({ port, host: HOST, allowHalfOpen: true });
  socket.on('error', () => undefined).resume();
  const transport = new Duplex({ read: () => undefined, write: (hello: Buffer) => void socket.end(hello) });
  tls.connect({ socket: transport });
  await waitUntil(() => socket.writableFinished && handshakes.length === 1, 'the ClientHello');
  handshakes[0]?.start();
  await waitUntil(() => socket.closed, 'the socket to close');
  assert.equal(socket.bytesRead, 0);
});

test('started handshakes finish before the backlog of new ones starts', { skip }, async (t) => {
  const BACKLOG = 200;
  const { network, hooks } = start(t);
  const handshakes: Handshake[] = [];
  const handler = Object.assign(new Recorder(), {
    onHandshake: (one: Handshake) => void handshakes.push(one),
  });
  const server = tlsServer({ keyStore: keyStoreOf(keys) });
  const { port } = network.listen({ host: HOST, port: 0, limits: limits(), handler, tls: server });
  const clients = Array.from({ length: BACKLOG }, () => connect(t, port).socket);
  await waitUntil(() => handshakes.length === BACKLOG && clients.every((c) => !c.connecting), 'the clients');
  const started = new Set<number>();
  hooks.advance = (call, slot) => {
    if (handler.opened.length === 0) started.add(slot);
    return call();
  };
  for (const handshake of handshakes) handshake.start();
  await waitUntil(() => handler.opened.length === BACKLOG, 'the handshakes');
  assert.ok(started.size < BACKLOG / 2, `${started.size} handshakes started before the first one finished`);
});

test('process.exit during handshakes neither crashes nor hangs', { skip }, async () => {
  const keyStore = keyStoreOf(keys);
  const script = `
    import { createPorts } from '${new URL('../../ports.ts', import.meta.url).href}';
    const side = (side, settings) => ({ side, settings: () => settings, report() {} });
    const server = side('server', ${JSON.stringify(tlsServer({ keyStore, clientAuth: 'required' }).settings())});
    const client = side('client', ${JSON.stringify(tlsClient({ keyStore }).settings())});
    const handler = { onOpen: () => process.exit() };
    const options = { ...${JSON.stringify({ host: HOST, limits: limits() })}, handler };
    const { network } = createPorts();
    const { port } = network.listen({ ...options, port: 0, tls: server });
    for (let i = 0; i < 100; i++) network.connect({ ...options, port, tls: client });`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script], { timeout: 60_000 });
});
