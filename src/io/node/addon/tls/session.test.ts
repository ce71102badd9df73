// The addon's TLS against Node's TLS client, whose ciphertext the tests can hold back, split and corrupt.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import process from 'node:process';
import { Duplex } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import tls from 'node:tls';
import { inspect } from 'node:util';
import {
  certificateFor,
  keyStoreOf,
  testCa,
  type TlsReport,
  tlsClient,
} from '../../../../../test/harness/security/tls.ts';
import { clientHello } from '../../../testing/client-hello.ts';
import { networkThreadCount, threadsOf } from '../../../../../test/harness/system/threads.ts';
import {
  listenOn,
  addonOrSkip,
  createFile,
  framed,
  limits,
  Recorder,
  waitUntil,
} from '../../../testing/network-fixture.ts';
import { pattern } from '../../../../../test/conformance/support/conformance-env.ts';
import type { TlsServer, TlsServerSettings } from '../../../tls.ts';
import { NodeClock } from '../../clock.ts';
import { PortableNetwork } from '../../portable/network.ts';
import { createPorts } from '../../ports.ts';
import { createCa, issueCertificate } from '../../tls/certificate-generator.ts';
import { AddonNetwork, type AddonNetworkOptions } from '../network.ts';

const { binding, skip } = addonOrSkip();
const HOST = '127.0.0.1';
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;
const ALERT_RECORD = 21;
const node = certificateFor('node');

function serverWith(overrides: Partial<TlsServerSettings>, reports: TlsReport[]): TlsServer {
  const settings: TlsServerSettings = {
    ...tlsClient().settings(),
    keyStore: keyStoreOf(node),
    clientAuth: 'none',
    allowedChanges: { subject: false, names: false },
    ...overrides,
  };
  return {
    side: 'server',
    settings: () => settings,
    report: (_level, message, details) => void reports.push({ message, details }),
  };
}

/** Starts a listener that echoes every frame. */
async function listen(
  t: TestContext,
  settings: Partial<TlsServerSettings> = {},
  options: Partial<AddonNetworkOptions> = {},
) {
  const network = new AddonNetwork({ binding: binding ?? assert.fail(), poison: true, ...options });
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const server = new Recorder();
  server.onOpenHook = (connection) => network.setCredits(connection, 1_000_000);
  server.onFrameHook = (connection, frames, i) => network.send(connection, [framed(frames.retain(i))]);
  const reports: TlsReport[] = [];
  const tlsServer = serverWith(settings, reports);
  const { port } = await listenOn(network, {
    host: HOST,
    port: 0,
    limits: limits(),
    handler: server,
    tls: tlsServer,
  });
  return { network, server, port, reports, problems: () => reports.map(({ details }) => details['problem']) };
}

/** Connects a client whose ciphertext goes to `held` instead of the socket once the handshake is over. */
async function connectTapped(t: TestContext, port: number, options: tls.ConnectionOptions = {}) {
  const wire = net.connect({ port, host: HOST, noDelay: true, allowHalfOpen: true });
  t.after(() => wire.destroy());
  const [held, incoming, plaintext]: [Buffer[], Buffer[], Buffer[]] = [[], [], []];
  let isHolding = false;
  const tap = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      if (isHolding) held.push(chunk);
      else wire.write(chunk);
      done();
    },
  });
  wire.on('data', (chunk: Buffer) => void (incoming.push(chunk), tap.push(chunk)));
  const socket = tls.connect({ socket: tap, host: HOST, ca: testCa.certificate, ...options });
  socket.on('data', (chunk: Buffer) => plaintext.push(chunk));
  await once(socket, 'secureConnect');
  // With TLS 1.3, `secureConnect` precedes the client's Finished message. A round trip waits for it.
  socket.write(framed(''));
  await waitUntil(() => plaintext.length > 0, 'the first response');
  plaintext.length = 0;
  isHolding = true;
  const encrypt = async (bytes: Buffer): Promise<Buffer> => {
    await new Promise((written) => socket.write(bytes, written));
    return Buffer.concat(held.splice(0));
  };
  return { wire, socket, held, incoming, encrypt, received: () => Buffer.concat(plaintext) };
}

test("the default network performs TLS in the addon, without Node's TLS sockets", { skip }, async (t) => {
  const spies = [t.mock.method(tls, 'connect'), t.mock.method(tls, 'createServer')];
  for (const nodeTls of [false, true]) {
    const { network } = createPorts({ nodeTls });
    t.after(() => new Promise<void>((done) => network.shutdown(done)));
    const handler = new Recorder();
    const endpoint = { host: HOST, limits: limits(), handler };
    const { port } = await listenOn(network, { ...endpoint, port: 0, tls: serverWith({}, []) });
    network.connect({ ...endpoint, port, tls: tlsClient() });
    await waitUntil(() => handler.opened.length === 2, 'both ends');
    for (const spy of spies) assert.equal(spy.mock.callCount(), nodeTls ? 1 : 0);
  }
});

test("a listener falls back to Node's TLS if the process exports another OpenSSL", { skip }, async (t) => {
  const { port, reports } = await listen(
    t,
    {},
    {
      binding: { ...(binding ?? assert.fail()), tlsVersion: () => '3.0.0' },
      createTlsNetwork: (firstId) => new PortableNetwork({ clock: new NodeClock(), firstId }),
    },
  );
  await connectTapped(t, port);
  assert.deepEqual(
    reports.map(({ details }) => details['event']),
    ['tls.native_unavailable'],
  );
});

test('a rejected client receives an alert, even if it keeps sending', { skip }, async (t) => {
  const { port, server, problems } = await listen(t, { clientAuth: 'required' });
  const sameNameCa = createCa('authority of tests', 1);
  const cases = [
    [createCa('stranger', 1), /ALERT_UNKNOWN_CA/],
    [issueCertificate({ name: 'anna', days: 1, hosts: [] }, sameNameCa), /ALERT_UNKNOWN_CA/],
    [certificateFor('old', [], -0.01), /ALERT_CERTIFICATE_EXPIRED/],
    [null, /ALERT_(CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE)/],
  ] as const;
  for (const maxVersion of VERSIONS)
    for (const [pair, alert] of cases) {
      const identity = pair === null ? {} : { key: pair.key, cert: pair.certificate };
      const socket = tls.connect({ port, host: HOST, ca: testCa.certificate, maxVersion, ...identity });
      // With TLS 1.3 the client considers the handshake complete before the server has seen its certificate.
      socket.on('secureConnect', () => socket.write(Buffer.alloc(2 << 20))).resume();
      const [error] = (await once(socket, 'error')) as [NodeJS.ErrnoException];
      socket.on('error', () => undefined).destroy();
      assert.match(error.code ?? '', alert, maxVersion);
    }
  await waitUntil(() => problems().length === VERSIONS.length * cases.length, 'one report for each client');
  assert.deepEqual(server.opened, []);
});

test('after a failed handshake, input is discarded so that no reset can destroy the alert', {
  skip,
}, async (t) => {
  const { port, problems } = await listen(t);
  const socket = net.connect({ port, host: HOST, allowHalfOpen: true }).resume();
  socket.write(framed('plaintext'));
  await once(socket, 'end');
  socket.end(Buffer.alloc(16 << 20));
  // This rejects if the socket reports an error.
  await once(socket, 'close');
  assert.equal(problems().length, 1);
});

test('an outgoing connection explains the alert that rejects its certificate', { skip }, async (t) => {
  const { network, port } = await listen(t, { clientAuth: 'required' });
  const keyStore = keyStoreOf(testCa);
  for (const protocol of VERSIONS) {
    const handler = new Recorder();
    handler.onOpenHook = (connection) => network.setCredits(connection, 1);
    const client = tlsClient({ keyStore: null, protocols: [protocol] });
    network.connect({ host: HOST, port, limits: limits(), handler, tls: client });
    await waitUntil(() => handler.closed.length === 1, 'the rejection');
    assert.match(handler.closed[0]?.detail ?? '', /requires a client certificate|alert handshake failure/);
  }
  const handler = new Recorder();
  const unusable = tlsClient({ keyStore: { ...keyStore, key: node.key } });
  network.connect({ host: HOST, port, limits: limits(), handler, tls: unusable });
  await waitUntil(() => handler.closed.length === 1, 'the local failure');
  assert.equal(handler.closed[0]?.reason, 'connect');
  assert.match(handler.closed[0]?.detail ?? '', /does not match its certificate/);
});

test('stalled handshakes time out, and those over the limit wait for their turn', { skip }, async (t) => {
  const { port, server, problems } = await listen(
    t,
    {},
    { tls: { handshakeLimits: { timeoutMs: 1500, maxCount: 2 } } },
  );
  for (let i = 0; i < 2; i++)
    await new Promise((sent) => net.connect(port, HOST).resume().write('\x16', sent));
  await Promise.all(Array.from({ length: 10 }, () => connectTapped(t, port)));
  assert.notDeepEqual(problems(), [], 'the clients had to wait');
  await waitUntil(() => server.opened.length === 10 && problems().length === 2, 'every handshake to end');
  assert.deepEqual(problems(), ['the handshake timed out', 'the handshake timed out']);
});

test('only peers without a complete ClientHello make way for a waiting client', { skip }, async (t) => {
  const { port, problems } = await listen(
    t,
    {},
    { tls: { handshakeLimits: { timeoutMs: 20_000, maxCount: 2 } } },
  );
  const hello = await clientHello();
  for (const bytes of [hello, [], [0x16], hello.subarray(0, -1)]) {
    const socket = net.connect(port, HOST).resume();
    t.after(() => socket.destroy());
    socket.on('error', () => undefined);
    await once(socket, 'connect');
    socket.write(Buffer.from(bytes));
  }
  await connectTapped(t, port);
  assert.deepEqual(
    problems(),
    Array(3).fill('the client sent no ClientHello while other handshakes were waiting'),
  );
});

test('a large frame is delivered wherever its records are split', { skip }, async (t) => {
  const { network, server, port } = await listen(t);
  const { wire, encrypt, received } = await connectTapped(t, port);
  const frame = framed(pattern(100_000));
  const connection = server.opened[0] ?? assert.fail();
  // The last record has a header of 5 bytes and a body of 1717.
  for (const [i, tailBytes] of [1, 1000, 1717, 1719, 1722, 10_000, 70_000].entries()) {
    const ciphertext = await encrypt(frame);
    await waitUntil(() => network.idleMs(connection) > 2, 'the connection to be idle');
    const before = performance.now();
    wire.write(ciphertext.subarray(0, -tailBytes));
    await waitUntil(() => network.idleMs(connection) < performance.now() - before, 'the first part');
    wire.write(ciphertext.subarray(-tailBytes));
    await waitUntil(() => received().length === (i + 1) * frame.length, `the last ${tailBytes} bytes`);
    assert.ok(received().subarray(-frame.length).equals(frame));
  }
});

test('thousands of tiny records that arrive together are all delivered', { skip }, async (t) => {
  const { port } = await listen(t);
  const { wire, socket, encrypt, received } = await connectTapped(t, port);
  socket.setMaxSendFragment(512);
  const frames = Buffer.concat([300, 70_000, 0, 900_000, 5].map((size) => framed(pattern(size, size))));
  wire.write(await encrypt(frames));
  await waitUntil(() => received().length === frames.length, 'the responses');
  assert.ok(received().equals(frames));
});

test('a request followed by close_notify gets its response and a close_notify', { skip }, async (t) => {
  const { server, port } = await listen(t);
  // TLS 1.2 does not encrypt the record type.
  const { wire, socket, held, incoming, encrypt, received } = await connectTapped(t, port, {
    maxVersion: 'TLSv1.2',
  });
  const request = await encrypt(framed('last'));
  socket.end();
  await waitUntil(() => held.length > 0, 'close_notify');
  wire.write(Buffer.concat([request, ...held]));
  await once(wire, 'end');
  await waitUntil(() => received().equals(framed('last')), 'the response');
  const records = Buffer.concat(incoming);
  let lastType = 0;
  for (let offset = 0; offset < records.length; offset += 5 + records.readUInt16BE(offset + 3))
    lastType = records.readUInt8(offset);
  assert.equal(lastType, ALERT_RECORD);
  await waitUntil(() => server.closed.length === 1, 'the close');
  assert.equal(server.closed[0]?.reason, 'peer');
});

test("a corrupt record closes the connection and leaves no error for Node's OpenSSL calls", {
  skip,
}, async (t) => {
  const { server, port } = await listen(t);
  const { wire, encrypt } = await connectTapped(t, port);
  const ciphertext = await encrypt(framed('request'));
  ciphertext.writeUInt8(ciphertext.readUInt8(8) ^ 1, 8);
  // The client would clear the error queue when it reads the alert.
  wire.pause().write(ciphertext);
  await waitUntil(() => server.closed.length === 1, 'the close');
  assert.equal(server.closed[0]?.reason, 'reset');
  assert.match(server.closed[0]?.detail ?? '', /bad record mac/);
  // Node attaches the contents of the error queue to this error.
  assert.throws(
    () => createHash('unknown'),
    (error) => !/bad.record.mac/i.test(inspect(error)),
  );
});

test('sessions are resumed only if the listener does not request certificates', { skip }, async (t) => {
  for (const clientAuth of ['none', 'requested'] as const)
    for (const maxVersion of VERSIONS) {
      const { port } = await listen(t, { clientAuth });
      const session = (await connectTapped(t, port, { maxVersion })).socket.getSession();
      const { socket } = await connectTapped(t, port, { maxVersion, session });
      assert.equal(socket.isSessionReused(), clientAuth === 'none', `${clientAuth}, ${maxVersion}`);
    }
});

test('a list of only TLS 1.3 suites disables the older versions', { skip }, async (t) => {
  const { port } = await listen(t, { cipherSuites: ['TLS_CHACHA20_POLY1305_SHA256'] });
  assert.equal((await connectTapped(t, port)).socket.getCipher().name, 'TLS_CHACHA20_POLY1305_SHA256');
  await assert.rejects(connectTapped(t, port, { maxVersion: 'TLSv1.2' }), { code: /PROTOCOL_VERSION/ });
});

/** Lets the reactor handle what was written to a loopback socket, if that has no effect to wait for. */
async function settle(): Promise<void> {
  for (let i = 0; i < 5; i++) await nextTurn();
}

/**
 * Connects to a server that sends only the first record of a session ticket until `finishTicket` is called.
 */
async function connectWithPartialTicket(t: TestContext, threads: number) {
  const { network } = await listen(t);
  network.setThreads(threads);
  const listener = net.createServer({ noDelay: true }).listen(0, HOST);
  t.after(() => listener.close());
  await once(listener, 'listening');
  const handler = new Recorder();
  // A ticket contains the client's certificate.
  const hosts = Array.from({ length: 50 }, (_, i) => `host-${i}.example`);
  const client = tlsClient({ keyStore: keyStoreOf(certificateFor('client', hosts)) });
  const { port } = listener.address() as net.AddressInfo;
  const id = network.connect({ host: HOST, port, limits: limits(), handler, tls: client });
  network.setCredits(id, 1);
  const [wire] = (await once(listener, 'connection')) as [net.Socket];
  t.after(() => wire.destroy());
  const [held, plaintext]: [Buffer[], Buffer[]] = [[], []];
  const tap = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      if (socket.getPeerFinished() !== undefined) held.push(chunk);
      else wire.write(chunk);
      done();
    },
  });
  wire.on('data', (chunk: Buffer) => tap.push(chunk));
  // Without a session ID context, OpenSSL sends a short ticket that cannot be resumed.
  const secureContext = tls.createSecureContext({
    key: node.key,
    cert: node.certificate,
    sessionIdContext: 'a',
  });
  const socket: tls.TLSSocket = new tls.TLSSocket(tap, { isServer: true, requestCert: true, secureContext });
  socket.setMaxSendFragment(512);
  socket.on('data', (chunk: Buffer) => plaintext.push(chunk));
  await new Promise((written) => socket.write(framed('after the tickets'), written));
  await waitUntil(() => handler.opened.length === 1, 'the handshake');
  await settle();
  const records = Buffer.concat(held);
  const firstRecordBytes = 5 + records.readUInt16BE(3);
  wire.write(records.subarray(0, firstRecordBytes));
  await settle();
  const finishTicket = () => wire.write(records.subarray(firstRecordBytes));
  return { network, id, handler, wire, finishTicket, received: () => Buffer.concat(plaintext) };
}

test('a send waits for the rest of a post-handshake message', { skip }, async (t) => {
  for (const [threads, credits, size] of [
    [0, 1, 10],
    [0, 0, 10],
    [1, 1, 300_000],
  ] as const) {
    const { network, id, handler, finishTicket, received } = await connectWithPartialTicket(t, threads);
    network.setCredits(id, credits);
    network.send(id, [pattern(size)]);
    await settle();
    assert.deepEqual(handler.closed, []);
    assert.equal(network.unsentBytes(id), size);
    assert.equal(networkThreadCount(), 0);
    finishTicket();
    await waitUntil(() => received().equals(pattern(size)), 'the request');
    network.setCredits(id, 1);
    await waitUntil(() => handler.frames.length === 1, 'the frame that arrived with the ticket');
  }
});

test('a send that reads the rest of a post-handshake message delivers the frame behind it', {
  skip,
}, async (t) => {
  const { network, id, handler, finishTicket } = await connectWithPartialTicket(t, 0);
  // The send empties the socket before epoll can report the input.
  finishTicket();
  network.send(id, [pattern(10)]);
  await waitUntil(() => handler.frames.length === 1, 'the frame');
});

test('a send fails if the peer closes within a post-handshake message', { skip }, async (t) => {
  const { network, id, handler, wire } = await connectWithPartialTicket(t, 0);
  network.setCredits(id, 0);
  network.send(id, [pattern(10)]);
  wire.end();
  await waitUntil(() => handler.closed.length === 1, 'the close');
  assert.equal(handler.closed[0]?.reason, 'reset');
});

for (const threads of [0, 1])
  test(`a range outside the page cache is prefetched, with ${threads} network threads`, {
    skip,
  }, async (t) => {
    const { network, server, port } = await listen(t);
    network.setThreads(threads);
    const { received } = await connectTapped(t, port);
    const content = pattern(600_000);
    const [cached, cold] = [await createFile(t, content), await createFile(t, content)];
    // The pages of a hole are not cached until they are read.
    fs.truncateSync(cold.path, 0);
    fs.truncateSync(cold.path, content.length);
    const prefetchThreads = () => threadsOf(process.pid).filter(({ name }) => name === 'odradek-preload');
    await waitUntil(() => prefetchThreads().length === 0, 'earlier prefetch threads to exit');
    const [id = assert.fail()] = server.opened;
    const trailer = Buffer.from('trailer');
    network.send(id, [cached.lease(0, content.length), cold.lease(0, content.length), trailer]);
    const expected = Buffer.concat([content, Buffer.alloc(content.length), trailer]);
    await waitUntil(() => received().length === expected.length, 'the response');
    assert.ok(received().equals(expected));
    assert.equal(prefetchThreads().length, 1);
    assert.equal(network.threadBytes('sent') > 0, threads > 0);
  });
