import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Cli, controllerCli } from '../../../harness/clients/cli.ts';
import { AcknowledgedLoad } from '../../../harness/cluster/acknowledged-load.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';
import { isolatedTest } from '../containers.ts';
import { NAME, POD_DOMAIN } from './charts.ts';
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
    await rollDuringOutage(t, cluster, cli);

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

async function rollDuringOutage(t: TestContext, cluster: Cluster, cli: Cli): Promise<void> {
  const [, evicted = assert.fail(), rolled = assert.fail()] = cluster.pods;
  await cli.text(['topics', 'create', 'load', '--partitions', '3']);
  await cluster.api.request('DELETE', `pods/${NAME}-1`);
  assert.match(await evicted.terminate(), /Node 1 is safe to stop/);
  assert.match(await cli.text(STATUS), /No node/, 'a pod that never returns must be healed');

  await cluster.deploy({ podAnnotations: { revision: '2' } });
  const terminated = rolled.terminate();
  await retryUntilPasses(async () => assert.match(await cli.text(STATUS), /Node 2/), WAIT);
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
