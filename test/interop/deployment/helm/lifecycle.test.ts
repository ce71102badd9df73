// Each test is a sequence of steps on one cluster, because a control plane is expensive to start.
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Cli } from '../../../harness/clients/cli.ts';
import { AcknowledgedLoad } from '../../../harness/cluster/acknowledged-load.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';
import { isolatedTest, volume } from '../containers.ts';
import { CHART, NAME, NAMESPACE, POD_DOMAIN, RELEASE, releasedChart } from './charts.ts';
import { asAdmin, createTlsSecret, kcat, PASSWORD, plainUser, type TlsSettings } from './clients.ts';
import { Cluster, nodeOf, POD_COUNT, ZONE_LABEL } from './cluster.ts';
import { CONTROL_PLANE_TOOLS } from './control-plane.ts';
import type { Strings } from './resources.ts';
import { addHost, routeService } from './service-proxy.ts';

const TOOLS = [...CONTROL_PLANE_TOOLS, 'kcat'];
const FIRST_HOST = `${NAME}-0.${POD_DOMAIN}`;
const CONSOLE_HOST = `${NAME}-console.${NAMESPACE}.svc.cluster.local`;
const REGISTRY_HOST = `${NAME}-registry.${NAMESPACE}.svc.cluster.local`;
const PRODUCE = ['-P', '-t', 'orders', '-p', '0'];
const CONSUME = ['-C', '-t', 'orders', '-e', '-q'];
const LIST = ['-L', '-m', '2'];

isolatedTest('a cluster from the 0.4.0 chart gains every feature and keeps its records', TOOLS, async (t) => {
  const cluster = await Cluster.start(t);
  await cluster.deploy({ replicas: POD_COUNT }, releasedChart(volume('charts')));
  await checkUpgradePermissions(cluster);
  await cluster.startPods();
  for (const pod of cluster.pods) assert.equal((await nodeOf(pod)).zone, 'a');
  await upgradeUnderLoad(t, cluster);
  await checkRacksAndNodePorts(cluster);
  await checkPrivileges(cluster);
  await growVolumes(cluster);
  await enableSasl(cluster);
  await checkNodePasswordIsStable(cluster);
  const tls = await enableEverything(cluster);
  await checkSecuredListeners(cluster, tls);
  await checkConsoleAndRegistry(cluster);
});

isolatedTest('a new pod starts only with a zone, an external address and valid secrets', TOOLS, async (t) => {
  const cluster = await Cluster.start(t);
  await cluster.createSecret('system', { admin: PASSWORD, node: `node ${PASSWORD}` });
  await cluster.createSecret('users', { node: 'taken' });
  await cluster.deploy({
    replicas: 1,
    controllers: 1,
    racks: { enabled: true },
    external: { type: 'LoadBalancer' },
    sasl: { enabled: true, usersSecretName: 'users', systemSecretName: 'system' },
  });
  await checkInitFailures(cluster);
  await discoverLoadBalancer(cluster);
  await useCertificatesAlone(cluster, await requireCertificatesOnFixedPorts(cluster));
  await reinstall(cluster);
  await scaleDownWithoutDecommissioning(cluster);
});

/** The role suffices for the released chart. */
async function checkUpgradePermissions({ api }: Cluster): Promise<void> {
  const script = `kubectl create role deployer --verb='*' --resource=secrets,services,statefulsets,pdb
    kubectl create rolebinding deployer --role=deployer --user=deployer
    helm upgrade ${RELEASE} "$0" --reuse-values --kube-as-user=deployer --dry-run=server`;
  await api.run('sh', ['-ec', script, CHART]);
}

async function upgradeUnderLoad(t: TestContext, cluster: Cluster): Promise<void> {
  const bootstrap = cluster.pods.map(({ container }) => `${container.spec.hostName}:9092`).join();
  await new Cli(bootstrap).text(['topics', 'create', 'load', 'orders', '--partitions', '4']);
  const external = { type: 'NodePort', allowUnauthenticated: true };
  // When all pods terminate, every one but the first waits this long.
  await cluster.deploy({ racks: { enabled: true }, external, maintenanceWaitSeconds: 1 });
  const load = new AcknowledgedLoad({ bootstrap, topic: 'load', partitions: 4 });
  t.after(() => load.close());
  for (const pod of cluster.pods.toReversed()) {
    await pod.terminate();
    await load.waitForMore(3);
    await pod.start();
    const cli = new Cli(`${pod.container.spec.hostName}:9092`);
    assert.deepEqual(await cli.json(['topics', 'describe', '--under-replicated']), []);
  }
  await load.finish();
}

async function checkRacksAndNodePorts({ api, pods }: Cluster): Promise<void> {
  const brokers = [];
  for (const pod of pods) {
    const { address, zone } = await nodeOf(pod);
    const port = await routeService(api, `${NAME}-ext-${pod.ordinal}`, address, 'nodePort');
    brokers.push({ host: address, port, rack: zone });
  }
  assert.equal(new Set(brokers.map(({ rack }) => rack)).size, 3);
  const bootstrap = `127.0.1.1:${await routeService(api, `${NAME}-external`, '127.0.1.1', 'nodePort')}`;
  assert.partialDeepStrictEqual(await new Cli(bootstrap).json(['cluster']), { brokers });
  await kcat(bootstrap, {}, PRODUCE, 'first\n');
  assert.equal(await kcat(bootstrap, {}, CONSUME), 'first\n');
}

async function checkPrivileges({ api, firstPod }: Cluster): Promise<void> {
  const { spec } = await firstPod.pod();
  const asRoot = { ...spec, securityContext: { ...spec.securityContext, runAsUser: 0 } };
  await assert.rejects(
    api.request('POST', 'pods', { metadata: { name: 'root' }, spec: asRoot }),
    /violates PodSecurity.*restricted/,
  );
  const token = await firstPod.token();
  for (const path of ['/api/v1/nodes', 'secrets', `services/${NAME}`])
    await assert.rejects(api.request('GET', path, undefined, token), /forbidden/);
  assert.deepEqual(
    spec.containers[0].volumeMounts.map(({ name }) => name),
    ['data', 'tmp', 'pod'],
  );
}

async function growVolumes(cluster: Cluster): Promise<void> {
  const { api, pods } = cluster;
  await assert.rejects(cluster.deploy({ storage: { size: '50Gi' } }), /Forbidden|immutable/);
  await cluster.followGuide('Growing volumes');
  await retryUntilPasses(async () =>
    assert.partialDeepStrictEqual(
      await api.request('GET', `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${NAME}`),
      {
        spec: { volumeClaimTemplates: [{ spec: { resources: { requests: { storage: '50Gi' } } } }] },
        // The running pods were adopted and need no restart.
        status: { readyReplicas: POD_COUNT, updatedReplicas: POD_COUNT },
      },
    ),
  );
  assert.partialDeepStrictEqual(await api.request('GET', 'persistentvolumeclaims'), {
    items: pods.map(() => ({ spec: { resources: { requests: { storage: '50Gi' } } } })),
  });
}

async function enableSasl(cluster: Cluster): Promise<void> {
  await assert.rejects(cluster.deploy({ controllers: 1 }), /controllers cannot change.*set it to 3/);
  await assert.rejects(cluster.deploy({ sasl: { enabled: true } }), /SASL_PLAINTEXT would break the quorum/);
  await Promise.all([cluster.followGuide('Changes that need downtime'), cluster.terminatePods()]);
  for (const pod of cluster.pods) assert.match(JSON.stringify(await pod.pod()), /CONTROLLER:SASL_PLAINTEXT/);
}

async function checkNodePasswordIsStable(cluster: Cluster): Promise<void> {
  const passwords = async (): Promise<Strings> =>
    (await cluster.api.request('GET', `secrets/${NAME}-system-users`)).data;
  const before = await passwords();
  await cluster.deploy({});
  const gitOps = `helm template ${RELEASE} "$0" --set sasl.enabled=true -s templates/system-users.yaml |
    kubectl apply -f -`;
  await assert.rejects(cluster.api.run('sh', ['-c', gitOps, CHART]), /field is immutable/);
  assert.deepEqual(await passwords(), before);
  const pod = JSON.stringify(await cluster.firstPod.pod());
  for (const encoded of Object.values(before)) assert.ok(!pod.includes(atob(encoded)));
  await cluster.createSecret('other', { admin: 'a', node: 'b' });
  await assert.rejects(cluster.deploy({ sasl: { systemSecretName: 'other' } }), /lacks the current password/);
}

async function enableEverything(cluster: Cluster): Promise<TlsSettings> {
  const tls = await createTlsSecret(cluster, ['*.example.test', CONSOLE_HOST, REGISTRY_HOST]);
  await cluster.createSecret('users', { anna: `${PASSWORD}\n`, 'no-acls': PASSWORD });
  await Promise.all([
    cluster.api.run('kubectl', ['delete', 'statefulset', NAME, '--cascade=foreground']),
    cluster.terminatePods(),
  ]);
  await cluster.deploy({
    tls: { secretName: 'tls', combinedKey: 'tls-combined.pem' },
    sasl: { usersSecretName: 'users', acls: true },
    external: { type: 'LoadBalancer', host: 'kafka-{id}.example.test' },
    console: { enabled: true },
    schemaRegistry: { enabled: true },
  });
  await cluster.startPods();
  await asAdmin(cluster, 'acls add topic orders --user anna --operation read,write');
  return tls;
}

async function checkSecuredListeners(cluster: Cluster, { trust, identity }: TlsSettings): Promise<void> {
  const { api, pods } = cluster;
  for (const { ordinal } of pods)
    await routeService(api, `${NAME}-ext-${ordinal}`, addHost(`kafka-${ordinal}.example.test`));
  await routeService(api, `${NAME}-external`, addHost('kafka.example.test'));
  const bootstrap = 'kafka.example.test:9095';
  const anna = { ...plainUser('anna'), ...trust };
  // The ACL reaches each partition's leader asynchronously.
  await retryUntilPasses(() => kcat(bootstrap, anna, CONSUME));
  await kcat(bootstrap, anna, PRODUCE, 'second\n');
  assert.equal(await kcat(bootstrap, anna, CONSUME), 'first\nsecond\n');
  await Promise.all([
    assert.rejects(kcat(bootstrap, { ...plainUser('no-acls'), ...trust }, CONSUME), /authorization failed/),
    assert.rejects(kcat(bootstrap, { ...anna, 'sasl.password': 'wrong' }, LIST), /Authentication failed/),
    ...[9093, 9094].flatMap((port) => [
      assert.rejects(kcat(`${FIRST_HOST}:${port}`, anna, LIST), /certificate required/),
      assert.rejects(kcat(`${FIRST_HOST}:${port}`, { ...anna, ...identity }, LIST), /Authentication failed/),
    ]),
  ]);
}

async function checkConsoleAndRegistry({ api }: Cluster): Promise<void> {
  await routeService(api, `${NAME}-console`, addHost(CONSOLE_HOST));
  await routeService(api, `${NAME}-registry`, addHost(REGISTRY_HOST));
  const headers = (user: string): Strings => ({
    authorization: `Basic ${Buffer.from(`${user}:${PASSWORD}`).toString('base64')}`,
    'content-type': 'application/json',
  });
  const records = `https://${CONSOLE_HOST}:8080/api/v1/topics/orders/records?from=beginning`;
  const versions = `https://${REGISTRY_HOST}:8081/subjects/orders-value/versions`;
  for (const url of [records, versions]) assert.equal((await fetch(url)).status, 401);
  assert.match(await (await fetch(records, { headers: headers('anna') })).text(), /second/);
  const register = (user: string): Promise<Response> =>
    fetch(versions, { method: 'POST', headers: headers(user), body: JSON.stringify({ schema: '"string"' }) });
  assert.partialDeepStrictEqual(await (await register('anna')).json(), { id: 1 });
  assert.equal((await register('no-acls')).status, 403);
}

async function checkInitFailures({ api, firstPod }: Cluster): Promise<void> {
  await assert.rejects(firstPod.start(), /user name node is reserved/);
  await api.request('PATCH', 'secrets/users', { data: { node: null }, stringData: { anna: '\n' } });
  await assert.rejects(firstPod.start(), /password of user anna must be one non-empty line/);
  await api.request('PATCH', 'secrets/users', { stringData: { anna: PASSWORD } });
  const { name, zone } = await nodeOf(firstPod);
  await api.request('PATCH', `/api/v1/nodes/${name}`, { metadata: { labels: { [ZONE_LABEL]: null } } });
  await assert.rejects(firstPod.start(), /worker-\d has no label topology.kubernetes.io\/zone/);
  await api.request('PATCH', `/api/v1/nodes/${name}`, { metadata: { labels: { [ZONE_LABEL]: zone } } });
}

async function discoverLoadBalancer(cluster: Cluster): Promise<void> {
  const { api, firstPod } = cluster;
  const started = firstPod.start();
  await retryUntilPasses(() => assert.match(firstPod.container.output, /Waiting for the load balancer/));
  const status = { loadBalancer: { ingress: [{ ip: '127.0.3.1' }] } };
  await api.request('PATCH', `services/${NAME}-ext-0/status`, { status });
  await started;
  await routeService(api, `${NAME}-ext-0`, '127.0.3.1');
  await asAdmin(cluster, 'topics create orders');
  await kcat('127.0.3.1:9095', plainUser('anna'), PRODUCE, 'first\n');
  assert.match(await kcat('127.0.3.1:9095', plainUser('anna'), ['-L']), /broker 0 at 127.0.3.1:9095/);
}

/** A single node has no quorum to break, so its protocol can change in a rolling update. */
async function requireCertificatesOnFixedPorts(cluster: Cluster): Promise<TlsSettings> {
  const { api, firstPod } = cluster;
  await createTlsSecret(cluster, []);
  await cluster.deploy({
    tls: { secretName: 'tls', clientAuth: 'required' },
    // Kubernetes allocates from the upper part of the range first, so these ports are free.
    external: { type: 'NodePort', host: 'kafka.example.test', bootstrapNodePort: 30000 },
  });
  await firstPod.terminate();
  await assert.rejects(firstPod.start(), /does not cover kafka.example.test/);
  await api.request('DELETE', 'secrets/tls');
  const { trust, identity } = await createTlsSecret(cluster, ['kafka.example.test']);
  await firstPod.start();
  await routeService(api, `${NAME}-ext-0`, addHost('kafka.example.test'), 'nodePort');
  const anna = { ...plainUser('anna'), ...trust };
  assert.equal(await kcat('kafka.example.test:30001', { ...anna, ...identity }, CONSUME), 'first\n');
  await assert.rejects(kcat('kafka.example.test:30001', anna, LIST), /certificate required/);
  assert.match(await asAdmin(cluster, 'topics list'), /orders/);
  return { trust, identity };
}

async function useCertificatesAlone(cluster: Cluster, { trust, identity }: TlsSettings): Promise<void> {
  await cluster.deploy({ sasl: { enabled: false, usersSecretName: '', systemSecretName: '' } });
  await cluster.firstPod.terminate();
  await cluster.firstPod.start();
  const ssl = { ...trust, 'security.protocol': 'SSL' };
  assert.equal(await kcat(`${FIRST_HOST}:9092`, { ...ssl, ...identity }, CONSUME), 'first\n');
  await Promise.all(
    [9092, 9093, 9094, 9095].map((port) =>
      assert.rejects(kcat(`${FIRST_HOST}:${port}`, ssl, LIST), /certificate required/),
    ),
  );
}

async function reinstall(cluster: Cluster): Promise<void> {
  const { api, firstPod } = cluster;
  const [, hook] = await Promise.all([api.run('helm', ['uninstall', RELEASE]), firstPod.terminate()]);
  assert.match(hook, /quorum of 1 voter.*Node 0 is safe to stop/s);
  await cluster.deploy({});
  await assert.rejects(firstPod.start(), /volume belongs to a cluster with controllers=1/);
  const emptyPod = cluster.pods[1] ?? assert.fail();
  const neverReady = assert.rejects(emptyPod.start(), /controller to start\n$/);
  await retryUntilPasses(() => assert.match(emptyPod.container.output, /waiting for pod 0/));
  await Promise.all([
    api.run('helm', ['uninstall', RELEASE]),
    firstPod.terminate(1),
    emptyPod.terminate(),
    neverReady,
  ]);
  assert.doesNotMatch(await cluster.deploy({ replicas: 2, controllers: 1 }), /WARNING/);
  await Promise.all([firstPod.start(), emptyPod.start()]);
  assert.equal(await kcat(`${FIRST_HOST}:9092`, {}, CONSUME), 'first\n');
}

async function scaleDownWithoutDecommissioning(cluster: Cluster): Promise<void> {
  const lastPod = cluster.pods[1] ?? assert.fail();
  const bootstrap = `${FIRST_HOST}:9092`;
  await new Cli(bootstrap).text(['topics', 'create', 'spread', '--partitions', '2']);
  for (const partition of ['0', '1'])
    await kcat(bootstrap, {}, ['-P', '-t', 'spread', '-p', partition], 'x\n');
  assert.match(await cluster.deploy({ replicas: 1 }), /WARNING.*IDs from 1.*set replicas to 2/s);
  assert.match(await lastPod.terminate(), /Node 1 is safe to stop/);
  assert.match(await new Cli(bootstrap).text(['cluster', 'maintenance', 'status']), /No node/);
  await cluster.deploy({ replicas: 2 });
  await lastPod.start();
  assert.equal(await kcat(bootstrap, {}, ['-C', '-t', 'spread', '-c', '2', '-q']), 'x\nx\n');
}
