import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { parse, parseAllDocuments } from 'yaml';
import manifest from '../../../../package.json' with { type: 'json' };
import { toolOrSkip } from '../../../harness/environment.ts';
import { releaseArtifact } from '../../../harness/release.ts';
import { run } from '../../../harness/run.ts';
import { temporaryDirectory } from '../../../harness/temporary.ts';
import { CHART, NAME, NAMESPACE, RELEASE, releasedChart } from './charts.ts';
import type { Pod, Resource, Service } from './resources.ts';

const TIMEOUT = { timeoutMs: 20_000 };
const sasl = { enabled: true };
const tls = { secretName: 'tls', combinedKey: 'tls-combined.pem' };
const mutualTls = { ...tls, clientAuth: 'required' };
const nodePort = { type: 'NodePort' };

function helmTest(title: string, body: (t: TestContext) => Promise<void>): void {
  test(title, async (t) => {
    if (toolOrSkip(t, 'helm') !== null) await body(t);
  });
}

async function render(values: object, chart = CHART, release = RELEASE): Promise<Resource[]> {
  const args = ['template', release, chart, '--namespace', NAMESPACE, '--values', '-'];
  const { stdout } = await run('helm', args, { ...TIMEOUT, input: JSON.stringify(values) });
  return parseAllDocuments(stdout).map((document) => document.toJS() as Resource);
}

async function renderPod(values: object, chart = CHART): Promise<Pod> {
  const statefulSet = (await render(values, chart)).find(({ kind }) => kind === 'StatefulSet');
  return (statefulSet as Resource<{ template: Pod }>).spec.template;
}

function withoutCommands(resources: readonly Resource[]): unknown {
  return JSON.parse(JSON.stringify(resources), (key, value) => (key === 'command' ? undefined : value));
}

helmTest('the archive passes lint and takes its versions and image tag from package.json', async () => {
  const { version } = manifest;
  const archive = await releaseArtifact('chart', /^odradek-chart-.*\.tgz$/);
  await run('helm', ['lint', '--strict', archive], TIMEOUT);
  const { stdout } = await run('helm', ['show', 'chart', archive], TIMEOUT);
  assert.partialDeepStrictEqual(parse(stdout), { version, appVersion: version });
  assert.equal((await renderPod({}, archive)).spec.containers[0].image, `odradek:${version}`);
});

helmTest(
  'values of the released chart render the same resources, apart from the startup script',
  async (t) => {
    const { path, remove } = temporaryDirectory('chart');
    t.after(remove);
    const released = releasedChart(path);
    const config = { password: 'pa$$word$(POD_NAME)', sizes: [1_000_000, 2], 'min.insync.replicas': null };
    for (const values of [
      {},
      { tls: { secretName: 'tls' }, config, image: { tag: 20261226 }, env: [{ name: 'A', value: 'b' }] },
      { tls: mutualTls, replicas: '1', controllers: 1, storage: { className: 'fast' }, config: null },
    ])
      assert.deepEqual(
        withoutCommands(await render(values)),
        withoutCommands(await render(values, released)),
      );
  },
);

helmTest('adding brokers does not change the pod template', async () => {
  const values = { sasl, racks: { enabled: true }, external: nodePort, console: { enabled: true } };
  assert.deepEqual(await renderPod({ ...values, replicas: 5 }), await renderPod(values));
});

helmTest('super.users in config cannot lock out the nodes', async () => {
  const { args } = (await renderPod({ sasl, config: { 'super.users': 'User:ops' } })).spec.containers[0];
  assert.partialDeepStrictEqual(args, ['--set=super.users=User:node;User:admin;User:ops']);
});

helmTest('fixed addresses and an existing secret need no RBAC and generate no password', async () => {
  const resources = await render({
    sasl: { enabled: true, systemSecretName: 'own' },
    external: { ...nodePort, host: 'localhost', bootstrapNodePort: 31000, annotations: { dns: 'k-{id}' } },
  });
  assert.doesNotMatch(resources.map(({ kind }) => kind).join(), /Role|ServiceAccount|Secret/);
  const services = resources.filter(({ metadata }) => metadata.name.startsWith(`${NAME}-ext`)) as Service[];
  assert.deepEqual(
    services.map(({ metadata, spec }) => `${metadata.annotations?.['dns']}:${spec.ports[0].nodePort}`),
    ['k-bootstrap:31000', 'k-0:31001', 'k-1:31002', 'k-2:31003'],
  );
});

helmTest('the longest release name yields valid Service names', async () => {
  const values = { sasl, external: nodePort, schemaRegistry: { enabled: true }, replicas: 11 };
  for (const { kind, metadata } of await render(values, CHART, 'a'.repeat(53)))
    if (kind === 'Service') assert.ok(metadata.name.length <= 63, metadata.name);
});

const INVALID_VALUES: readonly [values: object, message: RegExp][] = [
  [{ replicas: 2 }, /controllers must be between 1 and replicas/],
  [{ config: { num: { partitions: 3 } } }, /escape the dots/],
  [{ tls: { ...tls, clientAuth: true } }, /tls.clientAuth must be/],
  [{ sasl: { enable: true } }, /enable.*not allowed/],
  [{ sasl: { acls: true } }, /sasl.acls requires sasl.enabled/],
  [{ racks: { enabled: true }, config: { 'broker.rack': 'a' } }, /all brokers in one rack/],
  [{ external: { type: 'Ingress' } }, /one of.*NodePort.*LoadBalancer/],
  [{ external: nodePort, tls: { clientAuth: 'required' } }, /open to anyone/],
  [{ external: nodePort, tls: mutualTls }, /with TLS, set external.host/],
  [{ sasl, external: { ...nodePort, host: 'kafka:9092' } }, /without a port/],
  [{ sasl, external: { type: 'LoadBalancer', host: 'kafka' } }, /must contain \{id\}/],
  [{ sasl, external: { ...nodePort, loadBalancerSourceRanges: ['10.0.0.0/8'] } }, /does not apply/],
  [{ sasl, external: nodePort, config: { 'advertised.listeners': 'A://b:1' } }, /use external.host/],
  [{ console: { enabled: true }, tls: { secretName: 'tls' } }, /require tls.combinedKey/],
  [{ console: { enabled: true }, sasl, tls: mutualTls }, /both a password and a certificate/],
  [{ schemaRegistry: { enabled: true }, tls: mutualTls }, /cannot authenticate with a certificate/],
];

for (const [values, message] of INVALID_VALUES)
  helmTest(`${JSON.stringify(values)} is rejected`, () => assert.rejects(render(values), message));
