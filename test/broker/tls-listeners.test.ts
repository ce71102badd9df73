// TLS listeners of a running broker: dynamic keystores and connection quotas.
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import { ErrorCode } from '../../src/base/errors.ts';
import { freePorts } from '../../src/io/node/free-ports.ts';
import { type KeyPair, createCa, issueCertificate } from '../../src/io/node/tls/certificate-generator.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { Broker } from '../../src/node/broker.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { isEvent } from '../harness/logged-events.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { acceptsClient, testCa, certificateFor } from '../harness/security/tls.ts';
import { eventually } from '../harness/wait.ts';
import { IncrementalAlterConfigs } from './helpers/apis.ts';
import { createRealEnv } from './helpers/test-env.ts';

const HOST = '127.0.0.1';
const POLLING = { timeoutMs: 30_000, intervalMs: 10 };
const [first, second] = [certificateFor('node'), certificateFor('node')];

/** Starts a broker with PLAINTEXT and SSL listeners and a temporary directory for keystores. */
async function open(t: TestContext, overrides: Readonly<Record<string, string>> = {}) {
  const directory = temporaryDirectory('tls-listeners');
  const env = createRealEnv('addon');
  t.after(() => env.end().finally(directory.remove));
  const write = (name: string, content: string): string => {
    writeFileSync(join(directory.path, name), content);
    return join(directory.path, name);
  };
  const settings = {
    listeners: `PLAINTEXT://${HOST}:0,SSL://${HOST}:0`,
    'ssl.keystore.location': write('first.pem', first.key + first.certificate),
    'ssl.truststore.location': write('ca.pem', testCa.certificate),
    'log.dirs': join(directory.path, 'data'),
    'config.providers': 'file',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    ...overrides,
  };
  const broker = await env.start(settings);
  const client = await env.connect(broker, 'PLAINTEXT');
  const alter = async (changes: Readonly<Record<string, string>>, listener = 'ssl', nodeId = 1) => {
    const configs = Object.entries(changes).map(([name, value]) => ({
      name: `listener.name.${listener}.${name}`,
      configOperation: ConfigOperationType.SET,
      value,
    }));
    const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: String(nodeId), configs }];
    // Only a controller listener accepts changes to another node's configs.
    const target = nodeId === 1 ? client : await env.connect(broker, 'ADMIN');
    const { responses } = await target.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false });
    return responses[0] ?? assert.fail();
  };
  return { env, settings, broker, write, alter };
}

function portOf({ addresses }: Broker): number {
  return addresses.find(({ listenerName }) => listenerName === 'SSL')?.port ?? 0;
}

async function secureSocket(broker: Broker): Promise<tls.TLSSocket> {
  const socket = tls.connect({ host: HOST, port: portOf(broker), ca: testCa.certificate });
  await once(socket, 'secureConnect');
  return socket.on('error', () => undefined).resume();
}

async function presentsCertificate(broker: Broker, { certificate }: KeyPair): Promise<boolean> {
  const socket = await secureSocket(broker);
  const serialNumber = socket.getPeerX509Certificate()?.serialNumber;
  socket.destroy();
  return serialNumber === new X509Certificate(certificate).serialNumber;
}

/** Returns the error output of `odradek start --check`. */
async function runCheck(settings: Readonly<Record<string, string>>, expectedCode: number): Promise<string> {
  const flags = Object.entries(settings).map(([name, value]) => `--set=${name}=${value}`);
  const options = { timeoutMs: 60_000, expectCodes: [expectedCode] };
  return (await run(process.execPath, [ODRADEK_PROGRAM, 'start', '--check', ...flags], options)).stderr;
}

test('an unusable keystore is rejected before the config is stored', async (t) => {
  const { broker, write, alter } = await open(t, { 'inter.broker.listener.name': 'SSL' });
  const renamed = certificateFor('other');
  const untrusted = issueCertificate(
    { name: 'node', hosts: ['localhost', HOST], days: 1 },
    createCa('other', 1),
  );
  for (const [name, path, reason] of [
    ['ssl.keystore.location', `${write('some', '')}.missing`, /no such file/],
    [
      'ssl.keystore.location',
      write('mismatch.pem', first.key + second.certificate),
      /does not match its certificate/,
    ],
    [
      'ssl.keystore.location',
      write('renamed.pem', renamed.key + renamed.certificate),
      /ssl\.allow\.dn\.changes/,
    ],
    [
      'ssl.keystore.location',
      write('untrusted.pem', untrusted.key + untrusted.certificate),
      /does not trust the new/,
    ],
    ['ssl.truststore.location', write('other-ca.pem', untrusted.certificate), /does not trust the current/],
    ['ssl.keystore.password', '${file:/dev/null:x}', /not a regular file/],
  ] as const) {
    const { errorCode, errorMessage } = await alter({ [name]: path });
    assert.equal(errorCode, ErrorCode.INVALID_REQUEST, path);
    assert.match(errorMessage ?? '', reason);
  }
  assert.ok(await presentsCertificate(broker, first));
});

test('a dynamic password can come from a config provider, and a missing dynamic keystore does not prevent startup', async (t) => {
  const { env, settings, broker, write, alter } = await open(t);
  const key = createPrivateKey(second.key).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'secret',
  });
  const path = write('second.pem', key.toString() + second.certificate);
  const password = `\${file:${write('secrets', 'password=secret')}:password}`;
  assert.equal((await alter({ 'ssl.keystore.location': path, 'ssl.key.password': password })).errorCode, 0);
  await eventually('the new certificate is presented', () => presentsCertificate(broker, second), POLLING);
  await broker.close();
  const restarted = await env.start(settings);
  assert.ok(await presentsCertificate(restarted, second));
  await restarted.close();
  rmSync(path);
  assert.ok(await presentsCertificate(await env.start(settings), first));
  assert.ok(env.lines.some(isEvent('tls.dynamic_config_invalid')));
});

test('a missing dynamic truststore prevents startup, as --check predicts, unless the static one is accepted', async (t) => {
  const { env, settings, broker, write, alter } = await open(t);
  const path = write('next-ca.pem', createCa('next', 1).certificate);
  assert.equal((await alter({ 'ssl.truststore.location': path })).errorCode, 0);
  const refusal = /next-ca\.pem.*odradek\.accept\.static\.tls=true/;
  const check = (code: number, overrides = {}) => runCheck({ ...settings, ...overrides }, code);
  assert.doesNotMatch(await check(0), /TLS/);
  rmSync(path);
  // The config is in the log of the running node, and then in its final snapshot.
  assert.match(await check(2), refusal);
  await broker.close();
  assert.match(await check(2), refusal);
  assert.match(await check(0, { 'odradek.accept.static.tls': 'true' }), /using the static configuration/);
  await assert.rejects(env.start(settings), refusal);
  assert.ok(
    await presentsCertificate(await env.start({ ...settings, 'odradek.accept.static.tls': 'true' }), first),
  );
});

test('a dynamic truststore that no longer resolves, or is no longer allowed, prevents startup', async (t) => {
  const { env, settings, broker, write, alter } = await open(t);
  const secrets = write('secrets', `path=${write('next-ca.pem', testCa.certificate)}`);
  assert.equal((await alter({ 'ssl.truststore.location': `\${file:${secrets}:path}` })).errorCode, 0);
  await broker.close();
  const refusal =
    /dynamic listener\.name\.ssl\.ssl\.truststore\.location .*odradek\.accept\.static\.tls=true/;
  write('secrets', 'path=/elsewhere/ca.pem');
  await assert.rejects(env.start(settings), refusal);
  rmSync(secrets);
  await assert.rejects(env.start(settings), refusal);
  await env.start({ ...settings, 'odradek.accept.static.tls': 'true' });
});

/** Starts a node whose controller listener statically trusts `removed`, and dynamically does not. */
async function openWithControllerTls(t: TestContext) {
  const [port = 0] = await freePorts(1);
  const oldCa = createCa('old', 1);
  const removed = issueCertificate({ name: 'removed', hosts: [HOST], days: 1 }, oldCa);
  const node = await open(t, {
    listeners: `PLAINTEXT://${HOST}:0,CONTROLLER://${HOST}:${port},ADMIN://${HOST}:0`,
    'controller.listener.names': 'CONTROLLER,ADMIN',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,ADMIN:PLAINTEXT',
    'controller.quorum.voters': `1@${HOST}:${port}`,
    'ssl.client.auth': 'required',
  });
  node.write('ca.pem', testCa.certificate + oldCa.certificate);
  const path = node.write('next-ca.pem', testCa.certificate);
  assert.equal((await node.alter({ 'ssl.truststore.location': path }, 'controller')).errorCode, 0);
  return { ...node, port, removed, path };
}

test('a controller listener opens with its dynamic truststore, and not at all without it', async (t) => {
  const { env, settings, broker, port, removed, path } = await openWithControllerTls(t);
  await broker.close();
  const restarted = await env.start(settings);
  assert.deepEqual([await acceptsClient(port, first), await acceptsClient(port, removed)], [true, false]);
  assert.ok(
    !env.lines.slice(env.lines.findLastIndex(isEvent('controller.activated'))).some(isEvent('tls.reloaded')),
  );
  await restarted.close();
  rmSync(path);
  const refusal = /next-ca\.pem.*odradek\.accept\.static\.tls=true/;
  await assert.rejects(env.start(settings), refusal);
  for (const role of [
    {},
    { 'process.roles': 'controller', listeners: `CONTROLLER://${HOST}:${port},ADMIN://${HOST}:0` },
  ])
    assert.match(await runCheck({ ...settings, ...role }, 2), refusal);
  await env.start({ ...settings, 'odradek.accept.static.tls': 'true' });
  assert.ok(await acceptsClient(port, removed));
});

test('a broker refuses outdated dynamic TLS settings for the controllers, and can catch up without them', async (t) => {
  const { env, settings, broker: controller, write, alter } = await openWithControllerTls(t);
  const member = {
    ...settings,
    'process.roles': 'broker',
    'node.id': '2',
    listeners: `PLAINTEXT://${HOST}:0`,
    'log.dirs': `${settings['log.dirs']}2`,
    'odradek.cluster.id': controller.clusterId,
    'odradek.auto.format': 'true',
  };
  const setTruststore = async (path: string) =>
    assert.equal((await alter({ 'ssl.truststore.location': path }, 'controller', 2)).errorCode, 0);
  await (await env.start(member)).close();
  const path = write('member-ca.pem', testCa.certificate);
  const refusal = /member-ca\.pem.*odradek\.accept\.static\.tls=true/;
  await setTruststore(path);
  rmSync(path);
  // The first attempt learns of the store from the controller, and the second from its own log.
  await assert.rejects(env.start(member), refusal);
  await assert.rejects(env.start(member), refusal);
  // A store that loads but rejects the controllers would keep the broker from ever learning of a newer one.
  write('member-ca.pem', createCa('unrelated', 1).certificate);
  await setTruststore(settings['ssl.truststore.location']);
  await (await env.start({ ...member, 'odradek.accept.static.tls': 'true' })).close();
});

test('a CA is replaced in three steps, without a connection or a restart in between', async (t) => {
  const { write, alter, port } = await openWithControllerTls(t);
  const ca = createCa('next', 1);
  const next = issueCertificate({ name: 'node', hosts: ['localhost', HOST], days: 1 }, ca);
  for (const changes of [
    { 'ssl.truststore.location': write('both.pem', testCa.certificate + ca.certificate) },
    { 'ssl.keystore.location': write('next.pem', next.key + next.certificate) },
    { 'ssl.truststore.location': write('only-next.pem', ca.certificate) },
  ])
    assert.partialDeepStrictEqual(await alter(changes, 'controller'), { errorCode: 0, errorMessage: null });
  assert.deepEqual(
    [await acceptsClient(port, next, ca), await acceptsClient(port, first, ca)],
    [true, false],
  );
});

test('a broker does not start with the text of an undefined variable as a password', async (t) => {
  const { env, settings, broker, write } = await open(t);
  await broker.close();
  const secret = `\${file:${write('secrets', 'other=x')}:key}`;
  await assert.rejects(env.start({ ...settings, 'delegation.token.secret.key': secret }), /has no value/);
});

test('an error about a dynamic keystore or truststore does not reveal resolved config provider values', async (t) => {
  const { write, alter } = await open(t);
  const secrets = write('secrets', 'long=hunter2\nshort=@#');
  for (const name of ['ssl.keystore.location', 'ssl.truststore.location'])
    for (const key of ['long', 'short']) {
      const path = `${secrets}.\${file:${secrets}:${key}}`;
      const { errorMessage } = await alter({ [name]: path });
      assert.doesNotMatch(errorMessage ?? '', /hunter2|@#/);
      assert.match(errorMessage ?? '', /^Invalid TLS configuration/);
    }
});

test('connection limits count a TLS connection once, from accept to close', async (t) => {
  // The plaintext client uses one of the three slots.
  const { broker } = await open(t, { 'max.connections.per.ip': '3' });
  const secure = await secureSocket(broker);
  const silent = net.connect(portOf(broker), HOST).resume();
  await once(silent, 'connect');
  await assert.rejects(secureSocket(broker), { code: /ECONNRESET|EPIPE/ });
  assert.deepEqual([secure.destroyed, silent.destroyed], [false, false]);
  const canConnect = () =>
    secureSocket(broker).then(
      (socket) => (t.after(() => socket.destroy()), true),
      () => false,
    );
  silent.destroy();
  await eventually('the slot of the unfinished handshake is free', canConnect, POLLING);
  secure.destroy();
  await eventually('the slot of the open connection is free', canConnect, POLLING);
  assert.equal(await canConnect(), false);
});
