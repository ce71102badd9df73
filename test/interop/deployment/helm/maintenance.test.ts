import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Cli, controllerCli } from '../../../harness/clients/cli.ts';
import { AcknowledgedLoad } from '../../../harness/cluster/acknowledged-load.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';
import { isolatedTest } from '../containers.ts';
import { NAME, NAMESPACE, POD_DOMAIN } from './charts.ts';
import { Cluster } from './cluster.ts';
import { CONTROL_PLANE_TOOLS } from './control-plane.ts';

const FIRST_HOST = `${NAME}-0.${POD_DOMAIN}`;
const STATUS = ['cluster', 'maintenance', 'status'];
const WAIT = { timeoutMs: 30_000, intervalMs: 500 };

isolatedTest(
  'a rollout waits for an evicted pod, and ends only its own maintenance',
  CONTROL_PLANE_TOOLS,
  async (t) => {
    const cluster = await Cluster.start(t);
    await cluster.deploy({});
    await Promise.all(cluster.pods.slice(0, 3).map((pod) => pod.start()));
    const cli = new Cli(`${FIRST_HOST}:9092`);
    await cluster.firstPod.container.exec(['bash', '-c', 'kill -HUP 1']);
    await rollDuringOutage(t, cluster, cli);
    assert.ok(cluster.firstPod.container.isRunning, 'SIGHUP must not stop a node');

    await cli.text(['cluster', 'maintenance', 'enter', '1']);
    await cluster.api.request('DELETE', `pods/${NAME}-1`);
    await cluster.pods[1]?.terminate();
    assert.equal(await cli.text(STATUS), 'Node 1 is in maintenance.\n');
  },
);

isolatedTest(
  'a sole dedicated controller leaves maintenance after its restart',
  CONTROL_PLANE_TOOLS,
  async (t) => {
    const cluster = await Cluster.start(t);
    const config = {
      'process.roles': 'controller',
      listeners: 'CONTROLLER://:9093',
      'advertised.listeners': `CONTROLLER://${FIRST_HOST}:9093`,
    };
    await cluster.deploy({ replicas: 1, controllers: 1, config });
    await cluster.firstPod.start();
    await cluster.api.request('DELETE', `pods/${NAME}-0`);
    assert.match(await cluster.firstPod.terminate(), /Node 0 is safe to stop/);
    await cluster.firstPod.start();
    const cli = controllerCli(`${FIRST_HOST}:9093`);
    await retryUntilPasses(async () => assert.match(await cli.text(STATUS), /No node/), WAIT);
  },
);

isolatedTest('an upgrade during an outage restarts the broken pod first', CONTROL_PLANE_TOOLS, async (t) => {
  const cluster = await Cluster.start(t);
  const { api, pods } = cluster;
  const [first = assert.fail(), broken = assert.fail(), last = assert.fail()] = pods;
  const path = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${NAME}`;
  const waitForStatus = (status: object): Promise<void> =>
    retryUntilPasses(
      async () => assert.partialDeepStrictEqual(await api.request('GET', path), { status }),
      WAIT,
    );
  await cluster.deploy({});
  await Promise.all([first.reportReady(), last.reportReady()]);
  await waitForStatus({ readyReplicas: 2 });
  const repair = { image: { tag: 'repaired' } };
  await assert.rejects(cluster.deploy(repair), /only 2 of 3 pods are ready/);
  for (const replicas of [4, 3]) await cluster.deploy({ replicas });

  await cluster.deploy({ ...repair, updateStrategy: 'OnDelete' });
  await api.request('DELETE', `pods/${NAME}-1?gracePeriodSeconds=0`);
  assert.equal((await broken.pod()).spec.containers[0].image, 'odradek:repaired');
  await assert.rejects(cluster.deploy({ updateStrategy: 'RollingUpdate' }), /only 2 of 3/);
  await broken.reportReady();
  await waitForStatus({ readyReplicas: 3 });
  assert.equal((await last.pod()).metadata.deletionTimestamp, undefined);

  await cluster.deploy({ image: { tag: 'typo' }, updateStrategy: 'RollingUpdate' });
  await retryUntilPasses(async () => assert.ok((await last.pod()).metadata.deletionTimestamp), WAIT);
  await api.request('DELETE', `pods/${NAME}-2?gracePeriodSeconds=0`);
  await waitForStatus({ readyReplicas: 2, updatedReplicas: 1 });
  await cluster.deploy(repair);
});

async function rollDuringOutage(t: TestContext, cluster: Cluster, cli: Cli): Promise<void> {
  const [, evicted = assert.fail(), rolled = assert.fail()] = cluster.pods;
  await cli.text(['topics', 'create', 'load', '--partitions', '3']);
  await cluster.api.request('DELETE', `pods/${NAME}-1`);
  assert.match(await evicted.terminate(), /Node 1 is safe to stop/);
  assert.match(await cli.text(STATUS), /No node/, 'a pod that never returns must be healed');

  await cluster.api.run('kubectl', ['rollout', 'restart', `statefulset/${NAME}`]);
  const terminated = rolled.terminate();
  await retryUntilPasses(() => rolled.container.exec(['test', '-e', '/var/lib/odradek/.maintenance']), WAIT);
  await assert.rejects(cli.text([...STATUS, '2']), /not safe to stop/);
  const load = new AcknowledgedLoad({ bootstrap: cli.bootstrap, topic: 'load', partitions: 3 });
  t.after(() => load.close());
  await load.waitForMore(10);
  await load.finish();
  await evicted.start();
  assert.match(await terminated, /Waiting: 3 partitions would be below.*broker 1.*Node 2 is safe to stop/s);
  await rolled.start();
  for (const { container } of [evicted, rolled])
    await container.waitUntil('is back', () => container.output.includes('in sync and out of maintenance'));
}
