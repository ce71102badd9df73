import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { expectErrors } from '../../../harness/error-guard.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';
import { Prometheus } from '../../monitoring/prometheus.ts';
import { isolatedTest } from '../containers.ts';
import { NAME } from './charts.ts';
import { asAdmin, createTlsSecret, kcat, PASSWORD, plainUser } from './clients.ts';
import { Cluster } from './cluster.ts';
import { CONTROL_PLANE_TOOLS } from './control-plane.ts';
import type { PodRunner } from './kubelet.ts';
import type { Strings } from './resources.ts';
import { addHost, routeService } from './service-proxy.ts';

const TOOLS = [...CONTROL_PLANE_TOOLS, 'kcat', 'prometheus'];
/** A combined node and a broker. */
const REPLICAS = 2;
const PARTITIONS = ['0', '1', '2', '3'];
const NODE_PORT = 'kafka-0.example.test:30001';
const LOAD_BALANCER = 'lb-0.example.test:9095';
const INVALID_CONFIG_EXIT_CODE = 2;
const ALERT_WAIT = { timeoutMs: 20_000, intervalMs: 200 };

isolatedTest('secured pods serve external clients from two workers, and shrink to one', TOOLS, async (t) => {
  const cluster = await Cluster.start(t);
  const { trust } = await createTlsSecret(cluster, ['*.example.test']);
  const admin = { ...plainUser('admin'), ...trust };
  await cluster.createSecret('system', { admin: PASSWORD, node: PASSWORD });
  await cluster.deploy({
    replicas: REPLICAS,
    controllers: 1,
    workers: 2,
    tls: { secretName: 'tls' },
    sasl: { enabled: true, systemSecretName: 'system', acls: true },
    external: { type: 'NodePort', host: 'kafka-{id}.example.test', bootstrapNodePort: 30000 },
  });
  await Promise.all(podsOf(cluster).map((pod) => pod.start()));
  await produceThroughNodePorts(cluster, admin);
  await t.test('a crashing worker fires alerts', (subtest) => crashWorker(subtest, cluster.firstPod));
  await assert.rejects(cluster.deploy({ config: { 'odradek.worker.id.step': 50 } }), /set it to 10000/);
  await shrinkWithoutDecommissioning(cluster);
  await switchToLoadBalancers(cluster, admin);
  await asAdmin(cluster, 'cluster decommission 10000 10001 --yes');
  await cluster.deploy({ workers: 1 });
  await roll(cluster);
  await checkRecords(LOAD_BALANCER, admin);
  assert.doesNotMatch(await cluster.deploy({ workers: 2 }), /WARNING/);
  assert.match(await cluster.deploy({ replicas: 1 }), /WARNING.*IDs from 1 to 1.*multiples of 10000/s);
});

async function produceThroughNodePorts(cluster: Cluster, admin: Strings): Promise<void> {
  for (const { ordinal } of podsOf(cluster))
    await routeService(
      cluster.api,
      `${NAME}-ext-${ordinal}`,
      addHost(`kafka-${ordinal}.example.test`),
      'nodePort',
    );
  await asAdmin(cluster, `topics create orders --partitions ${PARTITIONS.length}`);
  for (const partition of PARTITIONS)
    await kcat(NODE_PORT, admin, ['-P', '-t', 'orders', '-p', partition], `${partition}\n`);
  assert.match(
    await kcat(NODE_PORT, admin, ['-L']),
    /broker 10001 at kafka-1.example.test:30102.*leader 10001/s,
  );
}

async function crashWorker(t: TestContext, { container }: PodRunner): Promise<void> {
  expectErrors('worker.exited');
  const prometheus = await Prometheus.start(t, [`${container.spec.hostName}:9644`]);
  const killed = new Set<number>();
  await retryUntilPasses(async () => {
    const pid = container.workerPid(1);
    if (!killed.has(pid)) await container.exec(['kill', '-KILL', String(pid)]);
    killed.add(pid);
    const alerts = (await prometheus.firing()).filter(({ worker }) => worker === '1');
    assert.deepEqual(alerts.map(({ alertname = '' }) => alertname).sort(), [
      'OdradekWorkerDown',
      'OdradekWorkerRestarting',
    ]);
  }, ALERT_WAIT);
  assert.deepEqual([await container.probe('/livez'), await container.probe('/insyncz')], [true, false]);
  await container.waitUntilReady();
}

async function shrinkWithoutDecommissioning(cluster: Cluster): Promise<void> {
  const lastPod = podsOf(cluster).at(-1) ?? assert.fail();
  assert.match(await cluster.deploy({ workers: 1 }), /WARNING.*IDs from 10000.*set workers to 2/s);
  assert.match(await lastPod.terminate(), /2 partitions would be offline.*Node 1 is safe to stop/s);
  await assert.rejects(lastPod.start(), /worker 1 still has .*decommission 10001/);
}

/** Also restores the second worker. */
async function switchToLoadBalancers(cluster: Cluster, admin: Strings): Promise<void> {
  const external = { type: 'LoadBalancer', host: 'lb-{id}.example.test', bootstrapNodePort: 0 };
  await cluster.deploy({ workers: 2, external });
  await roll(cluster, INVALID_CONFIG_EXIT_CODE);
  for (const { ordinal } of podsOf(cluster))
    await routeService(cluster.api, `${NAME}-ext-${ordinal}`, addHost(`lb-${ordinal}.example.test`));
  await checkRecords(LOAD_BALANCER, admin);
  assert.match(await kcat(LOAD_BALANCER, admin, ['-L']), /broker 10001 at lb-1.example.test:9195/);
}

async function checkRecords(bootstrap: string, admin: Strings): Promise<void> {
  const records = await kcat(bootstrap, admin, ['-C', '-t', 'orders', '-e', '-q']);
  assert.deepEqual(records.trim().split('\n').sort(), PARTITIONS);
}

async function roll(cluster: Cluster, lastPodExitCode = 0): Promise<void> {
  for (const pod of podsOf(cluster).toReversed()) {
    await pod.terminate(pod.ordinal === REPLICAS - 1 ? lastPodExitCode : 0);
    await pod.start();
  }
}

function podsOf({ pods }: Cluster): PodRunner[] {
  return pods.slice(0, REPLICAS);
}
