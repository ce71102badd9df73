// Authenticates real clients with OAUTHBEARER.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { Kafka, logLevel } from 'kafkajs';
import { UNSECURED_HANDLER } from '../../../src/config/validation/unsigned-tokens.ts';
import { ErrorCode } from '../../../src/base/errors.ts';
import { defineCall, METADATA } from '../../../src/client/apis.ts';
import type { Call } from '../../../src/client/call.ts';
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../../src/protocol/messages/sasl-authenticate.ts';
import {
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '../../../src/protocol/messages/sasl-handshake.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { findTool } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { reservePorts } from '../../harness/system/port-reservation.ts';
import { RawConnection } from '../../harness/clients/raw-connection.ts';
import { run, type RunResult } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const TIMEOUT_MS = 30_000;
/** A short record and one larger than the maximum request size before authentication. */
const LINES = `one\n${'x'.repeat(900_000)}\n`;
const MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required';

/** A broker with an OAUTHBEARER listener. */
interface SaslBroker {
  readonly bootstrap: string;
  readonly directory: string;
  readonly process: BrokerProcess;
}

/** Starts a broker that also uses OAUTHBEARER for inter-broker connections. */
async function startSaslBroker(t: TestContext, settings: string): Promise<SaslBroker> {
  const [port = 0, controllerPort = 0] = await reservePorts(2);
  const directory = temporaryDirectory('sasl-oauth');
  t.after(directory.remove);
  const config = join(directory.path, 'server.properties');
  writeFileSync(
    config,
    `process.roles=broker,controller
node.id=1
log.dirs=${join(directory.path, 'data')}
controller.quorum.voters=1@127.0.0.1:${controllerPort}
controller.listener.names=CONTROLLER
listeners=SASL_PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}
inter.broker.listener.name=SASL_PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
sasl.mechanism.inter.broker.protocol=OAUTHBEARER
offsets.topic.replication.factor=1
odradek.auto.format=true
${settings}
`,
  );
  const broker = new BrokerProcess({
    name: 'Odradek',
    command: process.execPath,
    args: [ODRADEK_PROGRAM, 'start', '--config', config],
    port,
    startTimeoutMs: TIMEOUT_MS,
  });
  t.after(() => broker.dispose());
  await broker.start();
  return { bootstrap: broker.bootstrap, directory: directory.path, process: broker };
}

/** Runs kcat with the given librdkafka properties. */
function kcat(
  { bootstrap }: SaslBroker,
  settings: Readonly<Record<string, string>>,
  args: readonly string[],
  input = '',
): Promise<RunResult> {
  const properties = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'OAUTHBEARER', ...settings };
  const options = Object.entries(properties).flatMap(([name, value]) => ['-X', `${name}=${value}`]);
  return run(findTool('kcat') ?? 'kcat', ['-b', bootstrap, ...options, ...args], {
    input,
    timeoutMs: TIMEOUT_MS,
    expectCodes: 'any',
  });
}

/** Lists topics with kafkajs, authenticating with `token`. */
async function listTopics({ bootstrap }: SaslBroker, token: string): Promise<string[]> {
  const kafka = new Kafka({
    brokers: [bootstrap],
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: token }) },
  });
  const admin = kafka.admin();
  try {
    await admin.connect();
    return await admin.listTopics();
  } finally {
    await admin.disconnect();
  }
}

/** Writes a file for `--command-config` and returns its path. */
function clientProperties({ directory }: SaslBroker, name: string, lines: readonly string[]): string {
  const path = join(directory, `${name}.properties`);
  writeFileSync(
    path,
    ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=OAUTHBEARER', ...lines].join('\n'),
  );
  return path;
}

const encoded = (fields: object) => Buffer.from(JSON.stringify(fields)).toString('base64url');

test('clients authenticate with unsigned tokens if the listener opts in', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const broker = await startSaslBroker(
    t,
    `listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=${MODULE} unsecuredLoginStringClaim_sub="node";
listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class=${UNSECURED_HANDLER}`,
  );
  const anna = clientProperties(broker, 'anna', [
    `sasl.jaas.config=${MODULE} unsecuredLoginStringClaim_sub="anna";`,
  ]);

  await t.test('the broker logs a warning about unsigned tokens', () => {
    assert.match(broker.process.lines.join('\n'), /accepts unsigned OAuth tokens/);
  });

  await t.test('kcat produces and consumes', async () => {
    const auth = {
      'enable.sasl.oauthbearer.unsecure.jwt': 'true',
      'sasl.oauthbearer.config': 'principal=ben',
    };
    await kcat(broker, auth, ['-P', '-t', 'orders'], LINES);
    const read = await kcat(broker, auth, ['-C', '-t', 'orders', '-e', '-q']);
    assert.equal(read.stdout, LINES, read.stderr);
  });

  await t.test('TopicCommand and odradek topics list the topics', async () => {
    const args = ['--bootstrap-server', broker.bootstrap, '--command-config', anna, '--list'];
    const options = { timeoutMs: TIMEOUT_MS };
    const listed = await tools.run('org.apache.kafka.tools.TopicCommand', args, options);
    assert.equal(listed.stdout.trim(), 'orders');
    const cliArgs = [ODRADEK_PROGRAM, 'topics', 'list', '-b', broker.bootstrap, '--command-config', anna];
    assert.match((await run(process.execPath, cliArgs, options)).stdout, /orders/);
  });

  await t.test('kafkajs authenticates with a valid token but not with an expired one', async () => {
    const now = Date.now() / 1000;
    const tokenOf = (exp: number) => `${encoded({ alg: 'none' })}.${encoded({ sub: 'carla', exp })}.`;
    assert.deepEqual(await listTopics(broker, tokenOf(now + 600)), ['orders']);
    await assert.rejects(listTopics(broker, tokenOf(now - 600)));
  });
});

/** A local mock identity provider. */
interface Provider {
  readonly url: string;
  /** Returns a token signed with the provider's key. */
  readonly sign: (subject: string, lifetimeSeconds?: number) => Promise<string>;
  /** IDs of the clients that obtained a token, in request order. */
  readonly issuedTo: readonly string[];
}

const SECRETS: Readonly<Record<string, string>> = { node: 'node-secret', anna: 'anna-secret' };

/** Serves the JWKS at `/keys` and issues tokens at `/token` to clients with valid credentials. */
async function startProvider(t: TestContext): Promise<Provider> {
  const { privateKey, publicKey } = await generateKeyPair('ES256');
  const keys = JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid: 'one' }] });
  const sign = (subject: string, lifetimeSeconds = 600) =>
    new SignJWT({ scope: 'kafka' })
      .setProtectedHeader({ alg: 'ES256', kid: 'one' })
      .setSubject(subject)
      .setAudience('kafka')
      .setIssuedAt()
      .setExpirationTime(Math.floor(Date.now() / 1000) + lifetimeSeconds)
      .sign(privateKey);
  const issuedTo: string[] = [];
  const server = createServer((request, response) => {
    response.setHeader('content-type', 'application/json');
    if (request.url === '/keys') return void response.end(keys);
    const [, credentials = ''] = /^Basic (.*)$/.exec(request.headers.authorization ?? '') ?? [];
    const [id = '', secret] = Buffer.from(credentials, 'base64').toString().split(':');
    if (secret === undefined || SECRETS[id] !== secret)
      return void response.writeHead(401).end('{"error":"invalid_client"}');
    issuedTo.push(id);
    return void sign(id).then((token) =>
      response.end(JSON.stringify({ access_token: token, expires_in: 600 })),
    );
  });
  const [port = 0] = await reservePorts(1);
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return { url: `http://127.0.0.1:${port}`, sign, issuedTo };
}

const HANDSHAKE = defineCall(SaslHandshakeRequest, SaslHandshakeResponse);
const AUTHENTICATE = defineCall(SaslAuthenticateRequest, SaslAuthenticateResponse);

/** A raw connection that supports re-authentication. */
class Session {
  readonly #connection: RawConnection;

  private constructor(connection: RawConnection) {
    this.#connection = connection;
  }

  static async open({ process: { port } }: SaslBroker): Promise<Session> {
    return new Session(await RawConnection.open(port));
  }

  async send<Request, Response>(call: Call<Request, Response>, request: Request): Promise<Response> {
    this.#connection.write(Buffer.concat(call.encode(call.maxVersion, 1, 'c', request) as Buffer[]));
    const frame = await this.#connection.readFrame(TIMEOUT_MS);
    return call.decode(call.maxVersion, frame, 0, frame.length);
  }

  /** Authenticates, retrying the handshake until the broker allows re-authentication. */
  async authenticate(token: string): Promise<SaslAuthenticateResponse> {
    await eventually(
      'the broker accepts the SASL handshake',
      async () => (await this.send(HANDSHAKE, { mechanism: 'OAUTHBEARER' })).errorCode === ErrorCode.NONE,
      { timeoutMs: TIMEOUT_MS, intervalMs: 100 },
    );
    const authBytes = Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`);
    return await this.send(AUTHENTICATE, { authBytes });
  }
}

const HANDLER_PREFIX = 'org.apache.kafka.common.security.oauthbearer.OAuthBearer';

/** Returns the properties for a client that obtains its tokens from the provider. */
const providerProperties = ({ url }: Provider, id: string, secret: string) => [
  `sasl.login.callback.handler.class=${HANDLER_PREFIX}LoginCallbackHandler`,
  `sasl.oauthbearer.token.endpoint.url=${url}/token`,
  `sasl.oauthbearer.client.credentials.client.id=${id}`,
  `sasl.oauthbearer.client.credentials.client.secret=${secret}`,
  `sasl.jaas.config=${MODULE};`,
];

test('clients and the broker authenticate with tokens from an identity provider', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const provider = await startProvider(t);
  const prefix = 'listener.name.sasl_plaintext.oauthbearer';
  const broker = await startSaslBroker(
    t,
    `${prefix}.sasl.jaas.config=${MODULE} clientId="node" clientSecret="node-secret";
${prefix}.sasl.server.callback.handler.class=${HANDLER_PREFIX}ValidatorCallbackHandler
${prefix}.sasl.login.callback.handler.class=${HANDLER_PREFIX}LoginCallbackHandler
${prefix}.sasl.oauthbearer.jwks.endpoint.url=${provider.url}/keys
${prefix}.sasl.oauthbearer.token.endpoint.url=${provider.url}/token
${prefix}.sasl.oauthbearer.allow.unverified.issuer=true
${prefix}.sasl.oauthbearer.expected.audience=kafka`,
  );

  await t.test('kafkajs authenticates with a signed token but not with an altered one', async () => {
    assert.deepEqual(await listTopics(broker, await provider.sign('carla')), []);
    await assert.rejects(listTopics(broker, `${await provider.sign('carla')}x`));
  });

  await t.test('TopicCommand obtains a token with its client credentials', async () => {
    const create = (name: string, secret: string) => {
      const config = clientProperties(broker, name, providerProperties(provider, 'anna', secret));
      const args = [
        '--bootstrap-server',
        broker.bootstrap,
        '--command-config',
        config,
        '--create',
        '--topic',
        name,
      ];
      const allowed = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${provider.url}/token`;
      const allArgs = tools.javaArguments('org.apache.kafka.tools.TopicCommand', args, ['-Xmx256m', allowed]);
      return run(tools.java, allArgs, { timeoutMs: TIMEOUT_MS, expectCodes: 'any' });
    };
    const created = await create('orders', 'anna-secret');
    assert.match(created.stdout, /Created topic orders/, created.stderr);
    assert.equal((await create('others', 'guess')).code, 1);
  });

  await t.test('kcat produces and consumes with tokens obtained by librdkafka', async (t) => {
    const auth = {
      'sasl.oauthbearer.method': 'oidc',
      'sasl.oauthbearer.client.id': 'anna',
      'sasl.oauthbearer.client.secret': 'anna-secret',
      'sasl.oauthbearer.token.endpoint.url': `${provider.url}/token`,
    };
    const written = await kcat(broker, auth, ['-P', '-t', 'orders'], LINES);
    if (written.stderr.includes('not supported in this build'))
      return t.skip('this librdkafka build does not support OIDC');
    const read = await kcat(broker, auth, ['-C', '-t', 'orders', '-e', '-q']);
    return assert.equal(read.stdout, LINES, read.stderr);
  });

  await t.test("odradek obtains a token, and reports the provider's error if that fails", async () => {
    const list = (name: string, secret: string) => {
      const config = clientProperties(broker, name, providerProperties(provider, 'anna', secret));
      const args = [ODRADEK_PROGRAM, 'topics', 'list', '-b', broker.bootstrap, '--command-config', config];
      return run(process.execPath, args, { timeoutMs: TIMEOUT_MS, expectCodes: 'any' });
    };
    const listed = await list('own', 'anna-secret');
    assert.match(listed.stdout, /orders/, listed.stderr);
    assert.match(
      (await list('wrong', 'guess')).stderr,
      /token request failed: the identity provider responded with status 401 \(invalid_client\)/,
    );
  });

  await t.test(
    're-authentication cannot change the principal, and a session ends when its token expires',
    async () => {
      const session = await Session.open(broker);
      assert.equal((await session.authenticate(await provider.sign('anna'))).errorCode, ErrorCode.NONE);
      assert.equal((await session.authenticate(await provider.sign('anna', 2))).errorCode, ErrorCode.NONE);
      const other = await session.authenticate(await provider.sign('ben'));
      assert.match(other.errorMessage ?? '', /Cannot change principals .* from User\.anna: User\.ben/);
      const expiring = await Session.open(broker);
      await expiring.authenticate(await provider.sign('anna', 2));
      await eventually(
        'the session has expired',
        async () => (await expiring.send(METADATA, { topics: [] }).catch(() => null)) === null,
        { timeoutMs: TIMEOUT_MS, intervalMs: 100 },
      );
    },
  );

  await t.test('the log contains no secrets or tokens', () => {
    assert.doesNotMatch(broker.process.lines.join('\n'), /secret|eyJ/);
  });
});

/** Prepares a combined node and a broker-only node that authenticate to each other as `node`. */
async function prepareNodes(t: TestContext, { url }: Provider): Promise<BrokerProcess[]> {
  const [firstPort = 0, secondPort = 0, controllerPort = 0] = await reservePorts(3);
  const directory = temporaryDirectory('sasl-oauth-cluster');
  t.after(directory.remove);
  const nodes = [
    {
      port: firstPort,
      roles: 'broker,controller',
      extraListener: `,CONTROLLER://127.0.0.1:${controllerPort}`,
    },
    { port: secondPort, roles: 'broker', extraListener: '' },
  ];
  return await Promise.all(
    nodes.map(async ({ port, roles, extraListener }, i) => {
      const config = join(directory.path, `server-${i}.properties`);
      writeFileSync(
        config,
        `process.roles=${roles}
node.id=${i + 1}
log.dirs=${join(directory.path, String(i))}
controller.quorum.voters=1@127.0.0.1:${controllerPort}
controller.listener.names=CONTROLLER
listeners=CLIENTS://127.0.0.1:${port}${extraListener}
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
inter.broker.listener.name=CLIENTS
sasl.enabled.mechanisms=OAUTHBEARER
sasl.mechanism.inter.broker.protocol=OAUTHBEARER
sasl.mechanism.controller.protocol=OAUTHBEARER
listener.name.clients.oauthbearer.sasl.jaas.config=${MODULE};
listener.name.controller.oauthbearer.sasl.jaas.config=${MODULE};
sasl.oauthbearer.jwks.endpoint.url=${url}/keys
sasl.oauthbearer.expected.audience=kafka
sasl.oauthbearer.allow.unverified.issuer=true
sasl.oauthbearer.token.endpoint.url=${url}/token
sasl.oauthbearer.client.credentials.client.id=node
sasl.oauthbearer.client.credentials.client.secret=node-secret
default.replication.factor=2
min.insync.replicas=2
offsets.topic.replication.factor=2
`,
      );
      const format = [ODRADEK_PROGRAM, 'format', '-c', config, '-t', 'ZTKbdLGDQw2YIxJ8EqLr2g'];
      await run(process.execPath, format, { timeoutMs: TIMEOUT_MS });
      const args = [ODRADEK_PROGRAM, 'start', '--config', config];
      const name = `node ${i + 1}`;
      const node = new BrokerProcess({
        name,
        command: process.execPath,
        args,
        port,
        startTimeoutMs: TIMEOUT_MS,
      });
      t.after(() => node.dispose());
      return node;
    }),
  );
}

test('nodes authenticate to each other with tokens from the identity provider', async (t) => {
  const provider = await startProvider(t);
  const nodes = await prepareNodes(t, provider);
  await Promise.all(nodes.map((node) => node.start()));
  const kafka = new Kafka({
    brokers: nodes.map(({ bootstrap }) => bootstrap),
    logLevel: logLevel.NOTHING,
    sasl: {
      mechanism: 'oauthbearer',
      oauthBearerProvider: async () => ({ value: await provider.sign('anna') }),
    },
  });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  try {
    await eventually(
      'both brokers are registered',
      async () => (await admin.describeCluster()).brokers.length === 2,
      {
        timeoutMs: TIMEOUT_MS,
        intervalMs: 100,
      },
    );
    await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: 4 }] });
    const messages = Array.from({ length: 100 }, (_, i) => ({ key: String(i), value: 'x' }));
    const written = await producer.send({ topic: 'orders', acks: -1, messages });
    assert.deepEqual(new Set(written.map(({ errorCode }) => errorCode)), new Set([0]));
    assert.deepEqual(new Set(provider.issuedTo), new Set(['node']));
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  }
});
