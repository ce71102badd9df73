// A node joins the quorum with its latest dynamic truststore, whichever file of its metadata copy is damaged.
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { freePorts } from '../../src/io/node/free-ports.ts';
import { createCa, issueCertificate } from '../../src/io/node/tls/certificate-generator.ts';
import { METADATA_LOG_DIRECTORY } from '../../src/log/directory/file-names.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { Broker } from '../../src/node/broker.ts';
import { COMMIT_CHECKPOINT_FILE } from '../../src/quorum/commit-checkpoint.ts';
import { formatNumberFile } from '../../src/quorum/number-file.ts';
import { IncrementalAlterConfigs } from '../broker/helpers/apis.ts';
import { createRealEnv, type TestEnv } from '../broker/helpers/test-env.ts';
import { isEvent } from '../harness/logged-events.ts';
import { acceptsClient, certificateFor, testCa } from '../harness/security/tls.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const HOST = '127.0.0.1';
const POLLING = { timeoutMs: 30_000, intervalMs: 20 };
const IDS = [1, 2, 3];
const identity = certificateFor('node');
const removedCa = createCa('removed', 1);
const removed = issueCertificate({ name: 'removed', hosts: [HOST], days: 1 }, removedCa);

let directory: ReturnType<typeof temporaryDirectory>;
let env: TestEnv;
let ports: number[];

const pathOf = (...names: string[]) => join(directory.path, ...names);
const metadataPath = (name = '') => pathOf('data', '3', METADATA_LOG_DIRECTORY, name);
const filesOf = (suffix: string) =>
  readdirSync(metadataPath())
    .filter((name) => name.endsWith(suffix))
    .sort()
    .map((name) => metadataPath(name));
const latest = (suffix: string) => filesOf(suffix).at(-1) ?? assert.fail(`no ${suffix} file`);
const stop = (nodes: Broker[]) => Promise.all(nodes.map((node) => node.close()));

function start(id: number, overrides = {}): Promise<Broker> {
  return env.start({
    'node.id': String(id),
    'process.roles': 'controller',
    listeners: `CONTROLLER://${HOST}:${ports[id - 1]},ADMIN://${HOST}:0`,
    'controller.listener.names': 'CONTROLLER,ADMIN',
    'listener.security.protocol.map': 'CONTROLLER:SSL,ADMIN:PLAINTEXT',
    'controller.quorum.voters': IDS.map((voter) => `${voter}@${HOST}:${ports[voter - 1]}`).join(','),
    'ssl.keystore.location': pathOf('node.pem'),
    'ssl.truststore.location': pathOf('static.pem'),
    'ssl.client.auth': 'required',
    'log.dirs': pathOf('data', String(id)),
    'odradek.cluster.id': 'q1Sh-9_ISia_zwGINzRvyQ',
    'odradek.auto.format': 'true',
    'broker.session.timeout.ms': '3000',
    ...overrides,
  });
}

/** Sets or deletes the truststore of node 3 through the active controller. */
async function alterTruststore(nodes: Broker[], value: string | null): Promise<void> {
  const configOperation = value === null ? ConfigOperationType.DELETE : ConfigOperationType.SET;
  const configs = [{ name: 'listener.name.controller.ssl.truststore.location', value, configOperation }];
  const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '3', configs }];
  const clients = await Promise.all(nodes.map((node) => env.connect(node, 'ADMIN')));
  const request = { resources, validateOnly: false };
  const isAccepted = async () =>
    (await Promise.all(clients.map((client) => client.call(IncrementalAlterConfigs, 1, request)))).some(
      ({ responses }) => responses[0]?.errorCode === 0,
    );
  await eventually('node 3 has registered with an active controller', isAccepted, POLLING);
}

async function setTruststore(nodes: Broker[], name: string): Promise<void> {
  writeFileSync(pathOf(name), testCa.certificate);
  await alterTruststore(nodes, pathOf(name));
  const isStored = () => filesOf('.checkpoint').some((path) => readFileSync(path).includes(name));
  await eventually(`a snapshot has ${name}`, isStored, POLLING);
}

before(async () => {
  directory = temporaryDirectory('quorum-tls');
  env = createRealEnv('addon');
  ports = await freePorts(IDS.length);
  writeFileSync(pathOf('node.pem'), identity.key + identity.certificate);
  writeFileSync(pathOf('static.pem'), testCa.certificate + removedCa.certificate);
  let nodes = await Promise.all(IDS.map((id) => start(id)));
  await setTruststore(nodes, 'previous.pem');
  await stop(nodes);
  cpSync(pathOf('data', '3'), pathOf('backup'), { recursive: true });
  nodes = await Promise.all(IDS.map((id) => start(id)));
  await setTruststore(nodes, 'current.pem');
  await stop(nodes);
  cpSync(pathOf('data'), pathOf('rotated'), { recursive: true });
});

after(() => env.end().finally(directory.remove));

/** Puts the stopped cluster back to just after the rotation, with the previous truststore deleted. */
function reset(): void {
  rmSync(pathOf('data'), { recursive: true });
  cpSync(pathOf('rotated'), pathOf('data'), { recursive: true });
  rmSync(pathOf('previous.pem'), { force: true });
}

function restoreBackup(): void {
  reset();
  rmSync(pathOf('data', '3'), { recursive: true });
  cpSync(pathOf('backup'), pathOf('data', '3'), { recursive: true });
}

/** Flips a bit in the record that names the current truststore. */
function corrupt(path: string): void {
  const bytes = readFileSync(path);
  const position = bytes.indexOf('current.pem');
  bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position);
  writeFileSync(path, bytes);
}

/** Leaves the files as a crash does that comes before the first commit checkpoint. */
const crash = () => rmSync(metadataPath(COMMIT_CHECKPOINT_FILE), { force: true });

const FAULTS = {
  'a corrupt snapshot': () => corrupt(latest('.checkpoint')),
  'a missing snapshot': () => rmSync(latest('.checkpoint')),
  'no intact snapshot': () => filesOf('.checkpoint').forEach((path) => truncateSync(path, 100)),
  'a crash and a corrupt batch': () => [crash(), corrupt(latest('.log'))],
  'a crash and a truncated segment': () => [
    crash(),
    truncateSync(latest('.log'), readFileSync(latest('.log')).indexOf('current.pem')),
  ],
};

for (const [name, inject] of Object.entries(FAULTS)) {
  test(`a voter with ${name} rejoins, and never trusts a removed CA`, async () => {
    reset();
    inject();
    const port = ports[2] ?? assert.fail();
    // Without the others, it has only its own copy.
    const starting = start(3);
    await Promise.race([
      starting,
      eventually('node 3 listens', () => acceptsClient(port, identity), POLLING),
    ]);
    const acceptsRemoved = await acceptsClient(port, removed);
    await stop(await Promise.all([starting, start(1), start(2)]));
    assert.equal(acceptsRemoved, false);
  });
}

test('a voter writes a snapshot when it learns that its dynamic truststore was deleted', async () => {
  reset();
  const nodes = await Promise.all([start(1), start(2)]);
  try {
    await alterTruststore(nodes, null);
    nodes.push(await start(3));
    const isStored = () => !readFileSync(latest('.checkpoint')).includes('current.pem');
    await eventually('the latest snapshot has no truststore', isStored, POLLING);
  } finally {
    await stop(nodes);
  }
});

test('a voter whose metadata log prevents startup reports that, and not its truststore', async () => {
  reset();
  corrupt(latest('.log'));
  writeFileSync(metadataPath(COMMIT_CHECKPOINT_FILE), formatNumberFile(1000));
  await assert.rejects(start(3), { code: 'METADATA_CORRUPT' });
});

test('a voter restored from before a rotation names the override, which lets it catch up', async () => {
  restoreBackup();
  await assert.rejects(start(3), /previous\.pem.*odradek\.accept\.static\.tls=true/);
  const nodes = await Promise.all([start(1), start(2), start(3, { 'odradek.accept.static.tls': 'true' })]);
  const acceptsRemoved = await acceptsClient(ports[2] ?? assert.fail(), removed);
  await stop(nodes);
  assert.equal(acceptsRemoved, false);
});

test('a voter whose outdated truststore rejects the others names the override too', async () => {
  restoreBackup();
  writeFileSync(pathOf('previous.pem'), removedCa.certificate);
  const firstLine = env.lines.length;
  const starting = start(3);
  const others = await Promise.all([start(1), start(2)]);
  const outages = () => env.lines.slice(firstLine).filter(isEvent('quorum.leader_unreachable'));
  const isNamed = () =>
    outages().some(({ fields }) => /odradek\.accept\.static\.tls=true/.test(String(fields['reason'])));
  try {
    await eventually('the outage names the override', isNamed, POLLING);
  } finally {
    writeFileSync(pathOf('previous.pem'), testCa.certificate);
    await stop([await starting, ...others]);
  }
});
