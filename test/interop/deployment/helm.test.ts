// Renders the chart and starts real nodes from the commands, variables and mounts of its StatefulSet.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { Cli } from '../../harness/clients/cli.ts';
import { AcknowledgedLoad } from '../../harness/cluster/acknowledged-load.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { certificateFor, testCa } from '../../harness/security/tls.ts';
import { type Container, isolatedTest, startContainers, volume } from './containers.ts';

const CHART = join(ROOT_DIRECTORY, 'deploy/helm/odradek');
const POD_DOMAIN = 'events-odradek-nodes.shop.svc.cluster.local';
const TIMEOUT = { timeoutMs: 20_000 };

interface Probe {
  readonly httpGet: { readonly path: string };
}
interface PodContainer {
  readonly command: string[];
  readonly args: string[];
  readonly env: { name: string; value?: string }[];
  readonly volumeMounts: { name: string; mountPath: string }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}
interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  readonly spec: {
    readonly replicas: number;
    readonly serviceName: string;
    readonly selector: { readonly matchLabels?: object };
    readonly template: { metadata: { labels: object }; spec: { containers: [PodContainer] } };
  };
}

async function render(values: object): Promise<{ resources: Resource[]; statefulSet: Resource }> {
  const args = ['template', 'events', CHART, '--namespace', 'shop', '--values', '-'];
  const { stdout } = await run('helm', args, { ...TIMEOUT, input: JSON.stringify(values) });
  const resources = parseAllDocuments(stdout).map((document) => document.toJS() as Resource);
  return {
    resources,
    statefulSet: resources.find(({ kind }) => kind === 'StatefulSet') ?? assert.fail(stdout),
  };
}

async function install(t: TestContext, values: object): Promise<Container[]> {
  const { metadata, spec } = (await render(values)).statefulSet;
  const [{ command, args, env, volumeMounts, readinessProbe, livenessProbe }] = spec.template.spec.containers;
  const pods = Array.from({ length: spec.replicas }, (_, ordinal) => {
    const pod = `${metadata.name}-${ordinal}`;
    const fields: Record<string, string> = { POD_NAME: pod, POD_IP: `10.77.0.${ordinal + 1}` };
    // The volumes themselves are under /tmp, so that mount is left out.
    const mounts = volumeMounts
      .filter(({ mountPath }) => mountPath !== '/tmp')
      .map(({ name, mountPath }) => [mountPath, volume(name === 'data' ? pod : name)]);
    return {
      hostName: `${pod}.${spec.serviceName}.${metadata.namespace}.svc.cluster.local`,
      command: [...command, ...args].map((word) => word.replaceAll('$$', '$')),
      env: Object.fromEntries(
        env.map(({ name, value }) => [name, value ?? fields[name] ?? assert.fail(name)]),
      ),
      mounts: Object.fromEntries(mounts),
      readinessPath: readinessProbe.httpGet.path,
    };
  });
  const containers = await startContainers(t, pods);
  for (const container of containers) assert.ok(await container.probe(livenessProbe.httpGet.path));
  return containers;
}

isolatedTest(
  'a rolling restart under load keeps every partition writable and loses nothing',
  ['helm'],
  async (t) => {
    const pods = await install(t, { replicas: 4, config: { 'log.retention.bytes': 10_000_000_000 } });
    const bootstrap = pods.map(({ spec }) => `${spec.hostName}:9092`).join();
    const cli = new Cli(bootstrap);
    await cli.text(['topics', 'create', 'orders', '--partitions', '8']);
    assert.match(
      await cli.text(['configs', 'describe', 'topic', 'orders', '--all']),
      /retention\.bytes +10000000000/,
    );
    const load = new AcknowledgedLoad({ bootstrap, topic: 'orders', partitions: 8 });
    t.after(() => load.close());
    for (const pod of pods.toReversed()) {
      assert.equal(await pod.stop(), 0);
      await load.waitForMore(3);
      pod.start();
      await pod.waitUntilReady();
      const described = ['topics', 'describe', '--under-replicated'];
      assert.deepEqual(await new Cli(`${pod.spec.hostName}:9092`).json(described), []);
    }
    await load.finish();
  },
);

for (const [tls, replicas] of [
  [{ secretName: 'tls' }, 3],
  [{ secretName: 'tls', combinedKey: 'tls-combined.pem', clientAuth: 'required' }, 1],
] as const) {
  isolatedTest(
    `the listeners use the TLS secret with ${JSON.stringify(tls)}`,
    ['helm', 'kcat'],
    async (t) => {
      const { key, certificate } = certificateFor('nodes', [`*.${POD_DOMAIN}`]);
      const files = {
        'tls.key': key,
        'tls.crt': certificate,
        'ca.crt': testCa.certificate,
        'tls-combined.pem': key + certificate,
      };
      const secret = volume('tls');
      for (const [name, text] of Object.entries(files)) writeFileSync(join(secret, name), text);
      await install(t, { tls, replicas, controllers: replicas });
      const kcat = (port: number, settings: string[], args: string[]) => {
        const all = ['security.protocol=ssl', `ssl.ca.location=${secret}/ca.crt`, ...settings];
        const options = [
          '-b',
          `events-odradek-0.${POD_DOMAIN}:${port}`,
          '-t',
          'orders',
          ...all.flatMap((each) => ['-X', each]),
        ];
        return run('kcat', [...options, ...args], { ...TIMEOUT, input: 'secret\n' });
      };
      const identity = [`ssl.key.location=${secret}/tls.key`, `ssl.certificate.location=${secret}/tls.crt`];
      const needsIdentity = 'clientAuth' in tls;
      await kcat(9092, needsIdentity ? identity : [], ['-P']);
      assert.equal((await kcat(9094, identity, ['-C', '-e', '-q'])).stdout, 'secret\n');
      await assert.rejects(kcat(needsIdentity ? 9092 : 9094, [], ['-L', '-m', '1']), /certificate required/);
    },
  );
}

isolatedTest('the chart passes lint, selects its pods, and renders unusual values', ['helm'], async () => {
  await run('helm', ['lint', '--strict', CHART], TIMEOUT);
  const { resources, statefulSet } = await render({});
  const kinds = resources.map(({ kind }) => kind).sort();
  assert.deepEqual(kinds, ['PodDisruptionBudget', 'Service', 'Service', 'StatefulSet']);
  for (const { spec } of resources)
    assert.partialDeepStrictEqual(
      statefulSet.spec.template.metadata.labels,
      spec.selector.matchLabels ?? spec.selector,
    );
  // A changed template would restart the existing pods.
  assert.deepEqual((await render({ replicas: 5 })).statefulSet.spec.template, statefulSet.spec.template);
  const config = { password: 'pa$$word$(POD_NAME)', sizes: [1_000_000, 2], 'min.insync.replicas': null };
  const [container] = (await render({ config, image: { tag: 20261226 } })).statefulSet.spec.template.spec
    .containers;
  assert.partialDeepStrictEqual(container, {
    image: 'odradek:20261226',
    args: ['--set=password=pa$$$$word$$(POD_NAME)', '--set=sizes=1000000,2'],
    readinessProbe: { httpGet: { path: '/insyncz' } },
  });
  assert.ok(!container.args.some((argument) => argument.includes('null')));
  await assert.rejects(render({ replicas: 2 }), /controllers must be between 1 and replicas/);
  await assert.rejects(render({ config: { num: { partitions: 3 } } }), /escape the dots/);
});
