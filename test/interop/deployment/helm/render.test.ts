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
const fixedNodePorts = { ...nodePort, bootstrapNodePort: 31000 };
const autoWorkers = { workers: 'auto', resources: { limits: { cpu: 4 } } };
const PORT_STEP = 'odradek.worker.port.step';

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

helmTest('the archive passes lint and takes its versions and image tag from package.json', async () => {
  const { version } = manifest;
  const archive = await releaseArtifact('chart', /^odradek-chart-.*\.tgz$/);
  await run('helm', ['lint', '--strict', archive], TIMEOUT);
  const { stdout } = await run('helm', ['show', 'chart', archive], TIMEOUT);
  assert.partialDeepStrictEqual(parse(stdout), { version, appVersion: version });
  assert.equal((await renderPod({}, archive)).spec.containers[0].image, `odradek:${version}`);
});

helmTest('values of the released chart render the same resources', async (t) => {
  const { path, remove } = temporaryDirectory('chart');
  t.after(remove);
  const released = releasedChart(path);
  const config = { password: 'pa$$word$(POD_NAME)', sizes: [1_000_000, 2], 'min.insync.replicas': null };
  for (const values of [
    {},
    { workers: null, config: { 'default.replication.factor': 5 } },
    { tls: { secretName: 'tls' }, config, image: { tag: 20261226 }, env: [{ name: 'A', value: 'b' }] },
    { tls: mutualTls, replicas: '1', controllers: 1, storage: { className: 'fast' }, config: null },
  ])
    assert.deepEqual(await render(values), await render(values, released));
});

helmTest('adding brokers does not change the pod template', async () => {
  const values = { sasl, racks: { enabled: true }, external: nodePort, console: { enabled: true } };
  assert.deepEqual(await renderPod({ ...values, replicas: 5 }), await renderPod(values));
});

helmTest('remoteStorage sets the store, takes credentials from a secret and mounts a cache', async () => {
  const remoteStorage = {
    url: 's3://b/p',
    endpoint: 'http://s3:9000',
    region: 'r',
    credentialsSecretName: '123',
  };
  assert.partialDeepStrictEqual((await renderPod({ remoteStorage })).spec, {
    serviceAccountName: NAME,
    containers: [
      {
        args: [
          '--set=odradek.remote.cache.bytes=2147483648',
          '--set=odradek.remote.cache.dir=/var/cache/odradek',
          '--set=odradek.remote.storage=s3://b/p',
          '--set=rsm.config.storage.s3.endpoint.url=http://s3:9000',
          '--set=rsm.config.storage.s3.region=r',
        ],
        env: ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'].map((key) => ({
          name: key,
          valueFrom: { secretKeyRef: { name: '123', key } },
        })),
        volumeMounts: [{ name: 'remote-cache', mountPath: '/var/cache/odradek' }],
      },
    ],
    volumes: [{ name: 'remote-cache', emptyDir: {} }],
  });
});

helmTest('remoteStorage can use a role and a volume of its own, without RBAC', async () => {
  const annotations = { 'eks.amazonaws.com/role-arn': 'arn' };
  const volume = { hostPath: { path: '/mnt/ssd' } };
  const values = {
    remoteStorage: { url: 's3://b', cache: { sizeGiB: 100, volume } },
    serviceAccount: { annotations },
  };
  const resources = await render(values);
  assert.partialDeepStrictEqual(resources, [
    { kind: 'ServiceAccount', metadata: { name: NAME, annotations } },
  ]);
  assert.doesNotMatch(JSON.stringify(resources), /AWS_|RoleBinding/);
  assert.partialDeepStrictEqual((await renderPod(values)).spec, {
    containers: [{ args: ['--set=odradek.remote.cache.bytes=107374182400'] }],
    volumes: [{ name: 'remote-cache', ...volume }],
  });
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

helmTest("the Services of a pod route to each worker's ports", async () => {
  const values = { sasl, workers: 3, external: fixedNodePorts, config: { [PORT_STEP]: 10 } };
  const services = (await render(values)).filter(({ kind }) => kind === 'Service') as Service[];
  const { ports } = (await renderPod(values)).spec.containers[0];
  for (const { port, targetPort } of services.flatMap(({ spec }) => spec.ports))
    assert.equal(ports.find(({ name }) => name === targetPort)?.containerPort, port);
  const exposed = services.map(({ metadata, spec }) => [
    metadata.name,
    spec.ports.map((each) => each.nodePort || each.port),
  ]);
  assert.deepEqual(Object.fromEntries(exposed), {
    [NAME]: [9092],
    [`${NAME}-nodes`]: [9092, 9093, 9094, 9644, 9102, 9104, 9112, 9114],
    [`${NAME}-external`]: [31000],
    [`${NAME}-ext-0`]: [31001, 31011, 31021],
    [`${NAME}-ext-1`]: [31002, 31012, 31022],
    [`${NAME}-ext-2`]: [31003, 31013, 31023],
  });
});

helmTest('pods get the number of workers and both steps', async () => {
  const config = { 'odradek.worker.id.step': 1_000_000, [PORT_STEP]: null };
  for (const values of [autoWorkers, { workers: '64', sasl, external: { type: 'LoadBalancer' } }])
    assert.partialDeepStrictEqual((await renderPod({ ...values, config })).spec.containers[0].args, [
      '--set=odradek.worker.id.step=1000000',
      `--set=${PORT_STEP}=100`,
      `--set=odradek.workers=${values.workers}`,
    ]);
});

helmTest('the replication factor may exceed the pods of a release that joins another cluster', async () => {
  const config = { 'controller.quorum.voters': '100@controller.test:9093', 'default.replication.factor': 4 };
  const { args } = (await renderPod({ workers: 2, config })).spec.containers[0];
  assert.partialDeepStrictEqual(args, ['--set=default.replication.factor=4']);
});

helmTest('the share state topic fits a release of two pods', async () => {
  const { args } = (await renderPod({ replicas: 2, controllers: 2 })).spec.containers[0];
  assert.partialDeepStrictEqual(args, ['--set=share.coordinator.state.topic.replication.factor=2']);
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
  [{ remoteStorage: { region: 'r' } }, /requires remoteStorage.url/],
  [{ remoteStorage: { url: '/mnt/store' } }, /url must be s3:/],
  [{ remoteStorage: { url: 's3://b', endpoint: 'http://u:p@s3' } }, /URL, without credentials/],
  [{ remoteStorage: { bucket: 'b' } }, /bucket.* not allowed/],
  [{ workers: 0 }, /between 1 and 64, or auto/],
  [{ workers: 65 }, /between 1 and 64, or auto/],
  [{ config: { 'odradek.workers': 2 } }, /set workers instead/],
  [{ env: [{ name: 'KAFKA_ODRADEK_WORKERS', value: '2' }] }, /set workers instead/],
  [{ workers: 'auto' }, /set resources.limits/],
  [{ ...autoWorkers, sasl, external: { type: 'LoadBalancer' } }, /a number instead of auto/],
  [{ workers: 2, config: { 'process.roles': 'controller' } }, /only controllers/],
  [{ workers: 2, config: { 'default.replication.factor': 4 } }, /factor \(4\) exceeds replicas \(3\)/],
  [{ workers: 2, config: { 'odradek.worker.id.step': 2 } }, /the ID of a pod/],
  [{ workers: 2, config: { [PORT_STEP]: 0 } }, /must be a positive integer/],
  [{ workers: 12, config: { [PORT_STEP]: 50 } }, /admin and internal-11 would both be 9644/],
  [{ workers: 2, config: { [PORT_STEP]: 60000 } }, /client-1 would be 69092/],
  [{ workers: 2, sasl, external: nodePort }, /set external.bootstrapNodePort/],
  [{ workers: 2, sasl, external: fixedNodePorts, replicas: 101 }, /node port of another pod/],
  [{ workers: 2, sasl, external: fixedNodePorts, config: { [PORT_STEP]: 40000 } }, /would be 71003/],
];

for (const [values, message] of INVALID_VALUES)
  helmTest(`${JSON.stringify(values)} is rejected`, () => assert.rejects(render(values), message));
