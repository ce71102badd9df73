import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import { limits, Recorder } from '../../../../test/conformance/support/network-helpers.ts';
import { clientHello } from '../../testing/client-hello.ts';
import { revocationList } from '../../../../test/harness/security/revocation.ts';
import {
  testCa,
  certificateFor,
  keyStoreOf,
  type TlsReport,
  tlsClient,
  tlsServer,
  trustStore,
} from '../../../../test/harness/security/tls.ts';
import { eventually } from '../../../../test/harness/wait.ts';
import type { TlsClientSettings, TlsServerSettings } from '../../tls.ts';
import { createPorts } from '../ports.ts';
import { TlsAcceptor } from './acceptor.ts';
import { createCa, issueCertificate } from './certificate-generator.ts';
import { listenOn } from '../../testing/network-fixture.ts';

const HOST = '127.0.0.1';

/** Starts a TLS listener and returns helpers to connect to it and inspect its events. */
async function listen(t: TestContext, settings: Partial<TlsServerSettings> = {}) {
  const { network } = createPorts();
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const reported: TlsReport[] = [];
  const server = new Recorder(network);
  const { port } = await listenOn(network, {
    host: HOST,
    port: 0,
    limits: limits(),
    handler: server,
    tls: tlsServer(settings, reported),
  });
  const connect = (overrides: Partial<TlsClientSettings> = {}, host = HOST) => {
    const client = new Recorder(network);
    network.connect({ host, port, limits: limits(), handler: client, tls: tlsClient(overrides) });
    return client;
  };
  const peers = () => [...server.opened.values()] as { readonly subject?: string }[];
  const problems = () =>
    reported.map(({ details: { address, problem } }) => {
      assert.equal(address, HOST);
      return String(problem);
    });
  return { port, server, connect, peers, problems };
}

async function waitUntil(condition: () => boolean): Promise<void> {
  await eventually(String(condition), condition, { timeoutMs: 2000, intervalMs: 2 });
}

async function rejectionDetail(client: Recorder): Promise<string> {
  await waitUntil(() => client.closed.size === 1);
  return [...client.closed.values()][0]?.detail ?? '';
}

test("a client certificate's subject is formatted as in Java", async (t) => {
  const { connect, peers } = await listen(t, { clientAuth: 'required' });
  connect({ keyStore: keyStoreOf(certificateFor('anna, of the lab')) });
  await waitUntil(() => peers().length === 1);
  assert.equal(peers()[0]?.subject, 'CN=anna\\, of the lab');
});

test('a client without a certificate is accepted only if none is required', async (t) => {
  const requested = await listen(t, { clientAuth: 'requested' });
  requested.connect();
  await waitUntil(() => requested.peers().length === 1);
  assert.equal(requested.peers()[0]?.subject, undefined);

  const required = await listen(t, { clientAuth: 'required' });
  assert.match(await rejectionDetail(required.connect()), /the server requires a client certificate/);
  await waitUntil(() => required.problems().length === 1);
  assert.match(required.problems()[0] ?? '', /presented no certificate, but ssl\.client\.auth=required/);
  assert.equal(required.peers().length, 0);
});

test('a certificate from an untrusted CA is rejected even if none is required', async (t) => {
  const untrusted = issueCertificate({ name: 'anna', days: 1, hosts: [] }, createCa('stranger', 1));
  for (const clientAuth of ['requested', 'required'] as const) {
    const { connect, peers, problems } = await listen(t, { clientAuth });
    await rejectionDetail(connect({ keyStore: keyStoreOf(untrusted) }));
    await waitUntil(() => problems().length === 1);
    assert.match(problems()[0] ?? '', /not signed by any CA in ssl\.truststore\.location/);
    assert.equal(peers().length, 0);
  }
});

test('both sides reject an expired certificate', async (t) => {
  const expired = keyStoreOf(certificateFor('old', [HOST], -0.01));
  const required = await listen(t, { clientAuth: 'required' });
  await rejectionDetail(required.connect({ keyStore: expired }));
  await waitUntil(() => required.problems().length === 1);
  assert.match(required.problems()[0] ?? '', /certificate has expired/);
  assert.match(
    await rejectionDetail((await listen(t, { keyStore: expired })).connect()),
    /certificate has expired/,
  );
});

test('both sides reject a revoked certificate, but accept others from the same CA', async (t) => {
  const [revoked, good] = [certificateFor('lost'), certificateFor('anna')];
  const certificates = testCa.certificate + revocationList(testCa, [revoked]);
  const withCrl = { trustStore: { ...trustStore, certificates } };
  const required = await listen(t, { ...withCrl, clientAuth: 'required' });
  await rejectionDetail(required.connect({ keyStore: keyStoreOf(revoked) }));
  await waitUntil(() => required.problems().length === 1);
  assert.deepEqual(required.problems(), ["the peer's certificate has been revoked"]);
  required.connect({ keyStore: keyStoreOf(good) });
  await waitUntil(() => required.peers().length === 1);
  const server = await listen(t, { keyStore: keyStoreOf(revoked) });
  assert.match(await rejectionDetail(server.connect(withCrl)), /certificate has been revoked/);
});

test('all clients are rejected if the revocation list has expired', async (t) => {
  const certificates = testCa.certificate + revocationList(testCa, [], -1);
  const withCrl = { trustStore: { ...trustStore, certificates } };
  const { connect, peers, problems } = await listen(t, { ...withCrl, clientAuth: 'required' });
  await rejectionDetail(connect({ keyStore: keyStoreOf(certificateFor('anna')) }));
  await waitUntil(() => problems().length === 1);
  assert.match(problems()[0] ?? '', /revocation list for the peer's CA .* has expired/);
  assert.equal(peers().length, 0);
});

test('a certificate for another host is rejected unless host name verification is disabled', async (t) => {
  const { connect, peers } = await listen(t, {
    keyStore: keyStoreOf(certificateFor('node', ['other.example'])),
  });
  assert.match(await rejectionDetail(connect()), /does not match certificate's altnames/);
  assert.equal(connect({ checksHostName: false }).closed.size, 0);
  await waitUntil(() => peers().length === 1);
});

test('a plaintext client is disconnected immediately, with one log message', async (t) => {
  const { port, problems } = await listen(t);
  const socket = net.connect(port, HOST);
  socket.on('error', () => undefined);
  // The first bytes of a plaintext ApiVersions request.
  socket.write(Buffer.from('0000001a00120004000000010005', 'hex'));
  await new Promise((closed) => socket.on('close', closed));
  await waitUntil(() => problems().length > 0);
  assert.deepEqual(problems(), ['the client is not using TLS; it needs security.protocol=SSL or SASL_SSL']);
});

test('a port probe is not logged', async (t) => {
  const { port, connect, peers, problems } = await listen(t);
  await new Promise((closed) =>
    net.connect(port, HOST).on('connect', function end(this: net.Socket) {
      this.destroy();
      this.on('close', closed);
    }),
  );
  connect();
  await waitUntil(() => peers().length === 1);
  assert.deepEqual(problems(), []);
});

test('negotiates only versions and cipher suites that both sides allow', async (t) => {
  const { port, connect, peers } = await listen(t, {
    protocols: ['TLSv1.2'],
    cipherSuites: ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256'],
  });
  assert.match(await rejectionDetail(connect({ protocols: ['TLSv1.3'] })), /no TLS version in common/);
  const socket = tls.connect({ port, host: HOST, rejectUnauthorized: false });
  await new Promise((resolve) => socket.on('secureConnect', resolve));
  assert.equal(socket.getProtocol(), 'TLSv1.2');
  assert.equal(socket.getCipher().name, 'ECDHE-RSA-AES256-GCM-SHA384');
  await waitUntil(() => peers().length === 1);
  socket.destroy();
});

test('rejects renegotiation', async (t) => {
  const { port } = await listen(t, { protocols: ['TLSv1.2'] });
  const socket = tls.connect({ port, host: HOST, rejectUnauthorized: false });
  await new Promise((resolve) => socket.on('secureConnect', resolve));
  const renegotiated = await new Promise((resolve) => {
    socket.on('error', resolve);
    socket.renegotiate({ rejectUnauthorized: false }, resolve);
  });
  assert.match(String(renegotiated), /renegotiation/i);
  socket.destroy();
});

test('an outgoing connection sends the host name via SNI', async (t) => {
  const names: string[] = [];
  const { key, certificate } = certificateFor('node');
  const server = tls.createServer({
    key,
    cert: certificate,
    SNICallback(name, done) {
      names.push(name);
      done(null);
    },
  });
  // The client's shutdown may reset the connection.
  server.on('secureConnection', (socket) => socket.on('error', () => undefined));
  await new Promise<void>((listening) => server.listen(0, HOST, listening));
  t.after(() => server.close());
  const { network } = createPorts();
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const client = new Recorder(network);
  const { port } = server.address() as net.AddressInfo;
  network.connect({ host: 'localhost', port, limits: limits(), handler: client, tls: tlsClient() });
  await waitUntil(() => client.opened.size === 1);
  assert.deepEqual(names, ['localhost']);
});

test('stalled handshakes time out, and those over the limit wait for their turn', async (t) => {
  const reported: TlsReport[] = [];
  const handshakeLimits = { timeoutMs: 150, maxCount: 2 };
  const acceptor = new TlsAcceptor(tlsServer({}, reported), () => undefined, handshakeLimits);
  const server = net.createServer((socket) => acceptor.accept(socket));
  await new Promise<void>((listening) => server.listen(0, HOST, listening));
  t.after(() => server.close());
  const { port } = server.address() as net.AddressInfo;
  const closedOrder: number[] = [];
  for (const number of [1, 2, 3]) {
    const socket = net.connect(port, HOST);
    socket.on('error', () => undefined).on('close', () => closedOrder.push(number));
    socket.resume();
    await new Promise((connected) => socket.on('connect', connected));
  }
  await waitUntil(() => closedOrder.length === 3);
  assert.equal(closedOrder[2], 3);
  assert.deepEqual(
    reported.map(({ details }) => details['problem']),
    ['the handshake timed out', 'the handshake timed out', 'the handshake timed out'],
  );
});

test('only peers without a complete ClientHello make way for a waiting client', async (t) => {
  const reported: TlsReport[] = [];
  const acceptor = new TlsAcceptor(tlsServer({}, reported), (socket) => socket.end(), {
    timeoutMs: 20_000,
    maxCount: 2,
  });
  const server = net.createServer((socket) => acceptor.accept(socket));
  await once(server.listen(0, HOST), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as net.AddressInfo;
  const hello = await clientHello();
  for (const bytes of [hello, [], [0x16], hello.subarray(0, -1)]) {
    const socket = net.connect(port, HOST).resume();
    t.after(() => socket.destroy());
    socket.on('error', () => undefined);
    await once(socket, 'connect');
    socket.write(Buffer.from(bytes));
  }
  const connect = () => once(tls.connect({ port, host: HOST, ca: testCa.certificate }).resume(), 'close');
  // The first has waited as long as the evicted peers when its turn comes.
  await Promise.all([connect(), connect()]);
  assert.deepEqual(
    reported.map(({ details }) => details['problem']),
    Array(3).fill('the client sent no ClientHello while other handshakes were waiting'),
  );
});

test("Node's TLS stack does not respond to a client that hung up in the backlog or in the queue", async (t) => {
  const reported: TlsReport[] = [];
  const acceptor = new TlsAcceptor(tlsServer({}, reported), (socket) => socket.end(), {
    timeoutMs: 20_000,
    maxCount: 1,
  });
  const server = net.createServer({ allowHalfOpen: true, pauseOnConnect: true });
  await once(server.listen(0, HOST), 'listening');
  t.after(() => server.close());
  const { port } = server.address() as net.AddressInfo;
  const hello = await clientHello();
  const open = async () => {
    const client = net.connect(port, HOST).resume();
    t.after(() => client.destroy());
    const [accepted] = (await once(server, 'connection')) as [net.Socket];
    return { client, accept: () => acceptor.accept(accepted.resume()) };
  };
  const [backlogged, running, queued] = [await open(), await open(), await open()];
  await once(backlogged.client.end(hello), 'finish');
  backlogged.accept();
  await once(backlogged.client, 'close');

  running.client.write(hello);
  running.accept();
  await once(running.client, 'data');
  queued.accept();
  await once(queued.client.end(hello), 'finish');
  running.client.destroy();
  await once(queued.client, 'close');
  assert.deepEqual([backlogged.client.bytesRead, queued.client.bytesRead], [0, 0]);
  assert.equal(reported[0]?.details['problem'], 'the client closed the connection before its turn');
});
