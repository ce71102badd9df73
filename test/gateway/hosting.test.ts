// The gateway in its child process, next to an embedded broker or cluster.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { consoleGatewayConfig } from '../../src/cli/console/gateway-config.ts';
import { Broker } from '../../src/index.ts';
import { sendHttpRequest } from '../../src/io/node/http-client.ts';
import { createCa } from '../../src/io/node/tls/certificate-generator.ts';
import { jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';
import {
  isRunning,
  NEEDS_PROC,
  onlySubprocessOf,
  procFile,
  subprocessesOf,
} from '../harness/gateway/processes.ts';
import { certificateFor, testCa } from '../harness/security/tls.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const SCHEMA = { schema: '"string"' };

test('without the options, no process starts and the URLs explain what is missing', NEEDS_PROC, async () => {
  await using broker = await Broker.start();
  assert.throws(() => broker.schemaRegistryUrl, /schemaRegistry: true/);
  assert.throws(() => broker.consoleUrl, /console: true/);
  assert.deepEqual(subprocessesOf(process.pid, 'gateway'), []);
});

test("with a read-only console, the registry's port accepts only registrations", async () => {
  await using broker = await Broker.start({
    schemaRegistry: true,
    settings: { 'odradek.console.read.only': true },
  });
  const registry = jsonClient(broker.schemaRegistryUrl);
  assert.equal((await registry('POST', '/subjects/a/versions', SCHEMA)).status, 200);
  assert.equal((await registry('DELETE', '/subjects/a')).status, 403);
  assert.equal((await registry('PUT', '/config', { compatibility: 'NONE' })).status, 403);
  assert.equal((await registry('PUT', '/mode', { mode: 'IMPORT' })).status, 403);
  assert.deepEqual((await registry('GET', '/subjects')).body, ['a']);
});

test('the registry of a cluster keeps working when a node stops', async () => {
  await using cluster = await Broker.startCluster({ schemaRegistry: true });
  const registry = jsonClient(cluster.schemaRegistryUrl);
  assert.deepEqual((await registry('POST', '/subjects/a/versions', SCHEMA)).body.id, 1);
  await cluster.nodes[0]?.stop();
  assert.deepEqual((await registry('POST', '/subjects/b/versions', { schema: '"int"' })).body.id, 2);
});

test(
  'a crashed gateway restarts on the same port, and an unreachable advertised address is not used',
  NEEDS_PROC,
  async () => {
    const errors: string[] = [];
    const ignore = () => {};
    await using broker = await Broker.start({
      schemaRegistry: true,
      settings: { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${await freePort()}` },
      logger: { debug: ignore, info: ignore, warn: ignore, error: (message) => errors.push(message) },
    });
    const registry = jsonClient(broker.schemaRegistryUrl);
    assert.equal((await registry('POST', '/subjects/a/versions', SCHEMA)).status, 200);
    process.kill(onlySubprocessOf(process.pid, 'gateway'), 'SIGKILL');
    await eventually('the registry responds', () => registry('GET', '/subjects').then(Boolean, () => false), {
      timeoutMs: 10_000,
    });
    assert.deepEqual((await registry('GET', '/subjects')).body, ['a']);
    assert.deepEqual(errors, ['The gateway stopped unexpectedly; restarting it']);
  },
);

/** Runs a program that embeds a broker until its stdin ends, and makes its gateway start a worker. */
async function startEmbeddingProgram(
  t: TestContext,
): Promise<{ program: ChildProcess; pids: [number, number]; readPage: () => Promise<void> }> {
  const directory = temporaryDirectory('embedding');
  const source = `
    import { Broker } from '${new URL('../../dist/index.mjs', import.meta.url).href}';
    process.on('SIGINT', () => console.log('interrupted')).stdin.resume();
    console.log((await Broker.start({ console: true, topics: ['t'] })).consoleUrl);`;
  const program = spawn(process.execPath, ['--input-type=module', '-e', source], {
    env: { ...process.env, TMPDIR: directory.path },
    stdio: ['pipe', 'pipe', 'inherit'],
    detached: true,
  });
  t.after(() => {
    program.kill('SIGKILL');
    directory.remove();
  });
  await once(program.stdout, 'readable');
  const api = jsonClient(`${String(program.stdout.read()).trim()}api/v1`);
  const readPage = async (): Promise<void> =>
    assert.equal((await api('GET', '/topics/t/records')).status, 200);
  const gatewayPid = onlySubprocessOf(program.pid as number, 'gateway');
  assert.deepEqual(subprocessesOf(gatewayPid, 'worker'), []);
  await readPage();
  return { program, pids: [gatewayPid, onlySubprocessOf(gatewayPid, 'worker')], readPage };
}

test('the gateway survives shutdown signals, but does not keep its parent alive', NEEDS_PROC, async (t) => {
  const { program, pids, readPage } = await startEmbeddingProgram(t);
  // A terminal signals the process group, and a service manager every process.
  process.kill(-(program.pid as number), 'SIGINT');
  for (const pid of pids) process.kill(pid, 'SIGTERM');
  await readPage();
  for (const pid of pids)
    assert.match(procFile(pid, 'cmdline').split('\0').slice(2).join(' '), /^(gateway|runRoute worker) $/);
  program.stdin?.end();
  assert.deepEqual(await once(program, 'exit'), [0, null]);
  await eventually('the gateway and its worker exit', () => !pids.some(isRunning), { timeoutMs: 10_000 });
});

test('the gateway and even an unresponsive worker end when the parent is killed', NEEDS_PROC, async (t) => {
  const { program, pids } = await startEmbeddingProgram(t);
  process.kill(pids[1], 'SIGSTOP');
  program.kill('SIGKILL');
  await eventually('the gateway and its worker exit', () => !pids.some(isRunning), { timeoutMs: 10_000 });
});

test('with a keystore both servers use HTTPS, and a port in use fails startup', async (t) => {
  const directory = temporaryDirectory('gateway');
  t.after(directory.remove);
  const { key, certificate } = certificateFor('console');
  const keyStore = join(directory.path, 'console.pem');
  writeFileSync(keyStore, key + certificate);
  const settings = { 'odradek.gateway.ssl.keystore.location': keyStore };
  await using broker = await Broker.start({ console: true, schemaRegistry: true, settings });
  for (const url of [
    new URL('api/v1/session', broker.consoleUrl),
    new URL('/subjects', broker.schemaRegistryUrl),
  ]) {
    assert.equal(url.protocol, 'https:');
    const request = { url, path: url.pathname, method: 'GET', headers: {}, body: undefined };
    const limits = { timeoutMs: 30_000, maxResponseBytes: 1_000 };
    assert.equal((await sendHttpRequest({ ...request, ...limits, ca: testCa.certificate })).status, 200);
  }
  const port = Number(new URL(broker.consoleUrl).port);
  await assert.rejects(Broker.start({ console: { port } }), {
    code: 'LISTEN_FAILED',
    message: `Cannot serve the console on 127.0.0.1:${port}: the port is in use; choose another one`,
  });
});

test("a console reads an external registry's settings as the command line does", () => {
  const registryWith = (...property: string[]) =>
    consoleGatewayConfig({
      bootstrapServer: ['127.0.0.1:1'],
      property,
      timeout: '30s',
      host: '127.0.0.1',
      port: '0',
      pathPrefix: '',
      schemaRegistryTopic: '_schemas',
    }).externalRegistry;
  const url = 'schema.registry.url=http://127.0.0.1:1';
  assert.equal(registryWith(url, 'bearer.auth.token=t')?.authorization, 'Bearer t');
  assert.equal(registryWith(url, 'basic.auth.user.info=a:b')?.authorization, 'Basic YTpi');
  assert.equal(registryWith('schema.registry.url=none'), null);
});

test("a console trusts the CA of an external registry through its own setting or the cluster's", async (t) => {
  const directory = temporaryDirectory('gateway');
  t.after(directory.remove);
  const file = (name: string, content: string): string => {
    writeFileSync(join(directory.path, name), content);
    return join(directory.path, name);
  };
  const { key, certificate } = certificateFor('registry');
  const settings = { 'odradek.gateway.ssl.keystore.location': file('registry.pem', key + certificate) };
  await using broker = await Broker.start({ schemaRegistry: true, settings });
  const statusWith = async (...property: string[]): Promise<number> => {
    const { externalRegistry } = consoleGatewayConfig({
      bootstrapServer: [broker.bootstrapServers],
      schemaRegistryUrl: broker.schemaRegistryUrl,
      property,
      timeout: '30s',
      host: '127.0.0.1',
      port: '0',
      pathPrefix: '',
      schemaRegistryTopic: '_schemas',
    });
    const gateway = await startTestGateway({
      bootstrap: broker.bootstrapServers,
      overrides: { externalRegistry },
    });
    t.after(() => gateway.close());
    return (await gateway.api('GET', '/schemas/subjects')).status;
  };
  const [ca, other] = [
    file('ca.crt', testCa.certificate),
    file('other.crt', createCa('other', 1).certificate),
  ];
  assert.deepEqual(
    [
      await statusWith(),
      await statusWith(`schema.registry.ssl.ca.location=${ca}`),
      await statusWith(`schema.registry.ssl.ca.location=${ca}`, 'basic.auth.credentials.source=SASL_INHERIT'),
      await statusWith(`ssl.truststore.location=${ca}`),
      await statusWith(`ssl.truststore.location=${ca}`, `schema.registry.ssl.truststore.location=${other}`),
    ],
    [503, 200, 200, 200, 503],
  );
});

test('invalid gateway settings fail startup', async () => {
  for (const [name, value] of [
    ['odradek.console.path.prefix', '/a"><b'],
    ['odradek.console.path.prefix', '/kafka/'],
    ['odradek.gateway.listener.name', 'MISSING'],
  ] as const)
    await assert.rejects(Broker.start({ console: true, settings: { [name]: value } }), {
      code: 'CONFIG_INVALID',
      message: new RegExp(name),
    });
});
