// Tests the memory limits for unauthenticated peers, over real sockets with and without TLS.
import assert from 'node:assert/strict';
import net from 'node:net';
import { test, type TestContext } from 'node:test';
import tls from 'node:tls';
import { testCa, certificateFor } from '../../test/harness/security/tls.ts';
import { eventually } from '../../test/harness/wait.ts';
import { nullLogger } from '../base/logger.ts';
import { TimerWheel } from '../base/timer-wheel.ts';
import { createMemoryBudget } from '../base/memory-budget.ts';
import { defineCall } from '../client/apis.ts';
import type { Call } from '../client/call.ts';
import { BrokerConfig } from '../config/broker-config.ts';
import { settingsFrom } from '../config/settings.ts';
import type { ConnectionLimits } from '../io/network.ts';
import { createPorts } from '../io/node/ports.ts';
import { nodeSecurityPorts } from '../io/node/security-ports.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { MetadataRequest, MetadataResponse } from '../protocol/messages/metadata.ts';
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from '../protocol/messages/sasl-authenticate.ts';
import { SaslHandshakeRequest, SaslHandshakeResponse } from '../protocol/messages/sasl-handshake.ts';
import { Counters } from './counters.ts';
import { api } from './dispatch-table.ts';
import { RequestServer } from './request-server.ts';

const HOST = '127.0.0.1';
const MAX_TOKEN_BYTES = 524_288;
const WAIT_OPTIONS = { timeoutMs: 20_000 };
const HANDSHAKE = defineCall(SaslHandshakeRequest, SaslHandshakeResponse);
const AUTHENTICATE = defineCall(SaslAuthenticateRequest, SaslAuthenticateResponse);
const METADATA = defineCall(MetadataRequest, MetadataResponse);
const ANNA = { authBytes: Buffer.from('\0anna\0secret') };
const { key, certificate } = certificateFor('node');
const SETTINGS = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  'controller.quorum.voters': '1@h:9093',
  'controller.listener.names': 'CONTROLLER',
  listeners: `SASL_PLAINTEXT://${HOST}:0,SASL_SSL://${HOST}:0,SSL://${HOST}:0,CONTROLLER://${HOST}:0`,
  'inter.broker.listener.name': 'SSL',
  'sasl.enabled.mechanisms': 'PLAIN',
  'plain.sasl.jaas.config':
    'org.apache.kafka.common.security.plain.PlainLoginModule required user_anna="secret";',
  'connection.failed.authentication.delay.ms': '0',
  'ssl.client.auth': 'required',
  'listener.name.sasl_ssl.ssl.client.auth': 'none',
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.key': key,
  'ssl.keystore.certificate.chain': certificate,
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.certificates': testCa.certificate,
};

/** Starts a server with a Metadata handler and captures the connection limits of each listener. */
async function startServer(t: TestContext, prefer: 'addon' | 'portable') {
  const { clock, network } = createPorts({ prefer, debugPoison: true });
  const listenerSettings = Object.entries(SETTINGS).flatMap(([name, value]) =>
    name === 'plain.sasl.jaas.config'
      ? ['sasl_plaintext', 'sasl_ssl'].map((listener) => [`listener.name.${listener}.${name}`, value])
      : [[name, value]],
  );
  const settings = settingsFrom(Object.fromEntries(listenerSettings) as Record<string, string>, 'test');
  const config = new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' });
  const listenerLimits: ConnectionLimits[] = [];
  const listen = network.listen.bind(network);
  network.listen = (options) => {
    listenerLimits.push(options.limits);
    return listen(options);
  };
  const timerWheel = new TimerWheel(clock);
  const server = new RequestServer({
    config,
    network,
    securityPorts: nodeSecurityPorts,
    timerWheel,
    monotonicMs: () => clock.monotonicMs(),
    logger: nullLogger,
    counters: new Counters(),
    memory: createMemoryBudget(),
    cork() {},
    uncork() {},
  });
  const response = { brokers: [], topics: [] };
  const versions = { minVersion: 0, maxVersion: 13 };
  const messages = { request: MetadataRequest, response: MetadataResponse };
  server.table.add(
    api({
      apiKey: ApiKey.METADATA,
      ...versions,
      ...messages,
      handle: (context) => context.respond(response),
    }),
  );
  await server.listen(config.listeners.broker);
  server.connections.serve();
  t.after(async () => {
    server.abort();
    await new Promise<void>((done) => network.shutdown(done));
    timerWheel.close();
  });
  const [saslPlaintextPort = 0, saslSslPort = 0, sslPort = 0] = server.addresses.map(({ port }) => port);
  return {
    server,
    saslPlaintextPort,
    saslSslPort,
    sslPort,
    listenerLimits,
  };
}

/** A raw client that can send arbitrary bytes. */
class Client {
  readonly socket: net.Socket;
  isClosed = false;
  #received = Buffer.alloc(0);

  constructor(port: number, security: tls.ConnectionOptions | null) {
    const address = { host: HOST, port };
    this.socket =
      security === null
        ? net.connect(address)
        : tls.connect({ ...address, ca: testCa.certificate, ...security });
    this.socket.on('data', (chunk: Buffer) => (this.#received = Buffer.concat([this.#received, chunk])));
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => (this.isClosed = true));
  }

  async request<Q, A>(call: Call<Q, A>, request: Q, version = call.maxVersion): Promise<A> {
    this.socket.write(Buffer.concat(call.encode(version, 1, 'c', request) as Buffer[]));
    const size = () => (this.#received.length < 4 ? Number.POSITIVE_INFINITY : this.#received.readInt32BE());
    const isComplete = () => this.#received.length >= 4 + size();
    await eventually('a response', () => this.isClosed || isComplete(), WAIT_OPTIONS);
    assert.ok(isComplete(), 'a response must arrive before the connection closes');
    const frame = this.#received.subarray(0, 4 + size());
    this.#received = this.#received.subarray(frame.length);
    return call.decode(version, frame, 4, frame.length);
  }

  async authenticate(): Promise<void> {
    await this.request(HANDSHAKE, { mechanism: 'PLAIN' }, 1);
    assert.equal((await this.request(AUTHENTICATE, ANNA)).errorCode, 0);
  }

  /** Sends the size prefix of a `sizeBytes` frame, followed by only `sentBytes` of its body. */
  sendPartialFrame(sizeBytes: number, sentBytes = 0): void {
    const bytes = Buffer.alloc(4 + sentBytes);
    bytes.writeInt32BE(sizeBytes);
    this.socket.write(bytes);
  }
}

/** Builds a Metadata request slightly larger than `sizeBytes`. */
function largeRequest(sizeBytes: number) {
  const topics = Array.from({ length: Math.ceil(sizeBytes / 30_000) }, () => ({ name: 'x'.repeat(30_000) }));
  return { topics };
}

for (const prefer of ['addon', 'portable'] as const)
  test(`${prefer}: before authentication, an oversized size prefix closes the connection without waiting for the body`, async (t) => {
    const { saslPlaintextPort, saslSslPort } = await startServer(t, prefer);
    for (const [port, security] of [
      [saslPlaintextPort, null],
      [saslSslPort, {}],
    ] as const) {
      const atLimit = new Client(port, security);
      await atLimit.request(HANDSHAKE, { mechanism: 'PLAIN' }, 1);
      // The request header and the token length take 15 bytes.
      const token = { authBytes: Buffer.alloc(MAX_TOKEN_BYTES - 15) };
      const [frame] = AUTHENTICATE.encode(0, 1, 'c', token) as Buffer[];
      assert.equal(frame?.readInt32BE(), MAX_TOKEN_BYTES);
      assert.notEqual(
        (await atLimit.request(AUTHENTICATE, token, 0)).errorCode,
        0,
        'the token was read and rejected',
      );
      const overLimit = new Client(port, security);
      overLimit.sendPartialFrame(MAX_TOKEN_BYTES + 1);
      await eventually('the connection to close', () => overLimit.isClosed, WAIT_OPTIONS);
    }
  });

for (const prefer of ['addon', 'portable'] as const)
  test(`${prefer}: authenticated clients can send large requests while unauthenticated peers exhaust their budget`, async (t) => {
    const { saslPlaintextPort, saslSslPort, listenerLimits } = await startServer(t, prefer);
    const peers = Array.from(
      { length: 60 },
      (_, i) => new Client(i % 2 === 0 ? saslPlaintextPort : saslSslPort, i % 2 === 0 ? null : {}),
    );
    for (const peer of peers) peer.sendPartialFrame(MAX_TOKEN_BYTES, 400_000);
    const [unauthenticatedBudget, , authenticatedBudget] = listenerLimits.map(({ budget }) => budget);
    assert.ok(
      unauthenticatedBudget !== undefined &&
        authenticatedBudget !== undefined &&
        unauthenticatedBudget !== authenticatedBudget,
    );
    await eventually(
      'the unauthenticated budget to fill',
      () => unauthenticatedBudget.usedBytes >= unauthenticatedBudget.maxBytes,
      WAIT_OPTIONS,
    );
    for (const [port, security] of [
      [saslPlaintextPort, null],
      [saslSslPort, {}],
    ] as const) {
      const client = new Client(port, security);
      await client.authenticate();
      for (let i = 0; i < 5; i++) await client.request(METADATA, largeRequest(1_000_000));
      client.socket.destroy();
    }
    assert.ok(
      // The budget is a soft limit; allow an overshoot of 128 KiB per peer.
      unauthenticatedBudget.usedBytes <= unauthenticatedBudget.maxBytes + peers.length * 131_072,
      `${unauthenticatedBudget.usedBytes} bytes are retained`,
    );
    assert.equal(
      authenticatedBudget.usedBytes,
      0,
      'unauthenticated peers must not use the authenticated budget',
    );
    for (const peer of peers) peer.socket.destroy();
  });

test('a client authenticated by certificate can send large requests immediately', async (t) => {
  const { sslPort } = await startServer(t, 'addon');
  const anna = certificateFor('anna');
  const client = new Client(sslPort, { key: anna.key, cert: anna.certificate });
  await client.request(METADATA, largeRequest(1_000_000));
  client.socket.destroy();
});
