// Tests controllers joining and leaving a dynamic quorum (KIP-853).
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cli } from '../harness/clients/cli.ts';
import { waitUntilRegistered } from '../harness/cluster/elections.ts';
import { eventOf, isEvent } from '../harness/logged-events.ts';
import { prepareOdradek } from '../harness/brokers/odradek-broker.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { eventually } from '../harness/wait.ts';
import { cliOf, prepareCluster } from './odradek-cluster.ts';

const THREE_COMBINED_NODES = ['broker,controller', 'broker,controller', 'broker,controller'] as const;

interface ClusterDescription {
  readonly quorum: { readonly replicas: readonly { readonly nodeId: number; readonly role: string }[] };
}

async function votersOf(cluster: NodeCluster, id = 1): Promise<number[]> {
  const { quorum } = (await cliOf(cluster, id).json(['cluster'])) as ClusterDescription;
  return quorum.replicas.filter(({ role }) => role !== 'observer').map(({ nodeId }) => nodeId);
}

function waitForVoters(cluster: NodeCluster, expected: readonly number[]): Promise<unknown> {
  return eventually(
    `the voters are ${expected.join(', ')}`,
    async () => (await votersOf(cluster)).join() === expected.join(),
    { timeoutMs: 15_000, intervalMs: 200 },
  );
}

test('controllers join automatically, and a removed controller does not rejoin until it restarts', async (t) => {
  const settings = { 'controller.quorum.auto.join.enable': 'true' };
  const cluster = await prepareCluster(t, THREE_COMBINED_NODES, settings, 'standalone');
  await cluster.format();
  await cluster.start();
  await waitForVoters(cluster, [1, 2, 3]);
  await cliOf(cluster, 1).text(['cluster', 'remove-controller', '3', '--force']);
  // An auto-join request would be sent within two seconds.
  await sleep(3_000);
  assert.deepEqual(await votersOf(cluster), [1, 2]);
  const voterEvents = cluster
    .node(1)
    .process.lines.filter(isEvent('quorum.voter_added', 'quorum.voter_removed'))
    .map(eventOf);
  assert.deepEqual(voterEvents, ['quorum.voter_added', 'quorum.voter_added', 'quorum.voter_removed']);
  await cluster.node(3).process.stop();
  await cluster.start([3]);
  await waitForVoters(cluster, [1, 2, 3]);
});

test('a development node can grow into a three-node cluster and keep its records', async (t) => {
  const cluster = await prepareCluster(t, THREE_COMBINED_NODES, {}, 'standalone');
  const { dataDirectory } = cluster.node(1);
  const { process: standalone } = await prepareOdradek(dataDirectory);
  t.after(() => standalone.dispose());
  await standalone.start();
  const lines = Array.from({ length: 2_000 }, (_, i) => `${i} ${'x'.repeat(i)}`);
  const input = `${lines.join('\n')}\n`;
  await new Cli(standalone.bootstrap).text(['produce', 'orders'], { input });
  await standalone.stop();

  await cluster.start([1]);
  await cliOf(cluster, 1).text(['cluster', 'upgrade', 'kraft.version=1']);
  const meta = readFileSync(join(dataDirectory, 'meta.properties'), 'utf8');
  const [, clusterId = ''] = /^cluster\.id=(.*)$/m.exec(meta) ?? [];
  for (const id of [2, 3]) await cluster.node(id).format(clusterId, { voters: 'unknown' });
  await cluster.start([2, 3]);
  await waitUntilRegistered(cliOf(cluster, 1), [2, 3]);
  await cliOf(cluster, 1).text(['cluster', 'add-controller', '2', '3']);
  assert.deepEqual(await votersOf(cluster), [1, 2, 3]);
  assert.equal(await cliOf(cluster, 3).text(['consume', 'orders']), input);
  await cluster.node(1).process.kill();
  await cliOf(cluster, 2).text(['topics', 'create', 'later', '--partitions', '4']);
});

test('the only controller refuses to start as a broker-only node and explains how to fix the config', async (t) => {
  for (const voters of ['standalone', 'configured'] as const) {
    const cluster = await prepareCluster(t, ['broker,controller'], {}, voters);
    const node = cluster.node(1);
    await cluster.format();
    await cluster.start();
    await node.process.stop();
    node.configure({
      'process.roles': 'broker',
      listeners: `PLAINTEXT://${node.process.bootstrap}`,
      'controller.quorum.bootstrap.servers': node.controllerAddress,
    });
    const settings = readFileSync(node.propertiesFile, 'utf8');
    writeFileSync(node.propertiesFile, settings.replace(/^controller\.quorum\.voters=.*\n/m, ''));
    node.process.launch();
    assert.equal((await node.process.waitForExit(15_000)).code, 2);
    const [line = '', ...otherLines] = node.process.lines.filter((text) => text.includes('process.roles'));
    assert.match(
      line,
      /process\.roles = "?broker"? .*node 1 is the only controller .*: use broker,controller, or /,
    );
    assert.deepEqual(otherLines, []);
    node.configure({});
    await cluster.start();
  }
});

test('controllers log mismatched voter sets and cluster IDs', async (t) => {
  const cluster = await prepareCluster(t, ['controller', 'controller', 'controller', 'broker']);
  await cluster.format();
  const misconfigured = cluster.node(3);

  const standalone = { 'controller.quorum.voters': `3@${misconfigured.controllerAddress}` };
  misconfigured.configure(standalone);
  await cluster.start();
  await eventually(
    'a node logs the voter set mismatch',
    () => cluster.nodes.some(({ process: { lines } }) => lines.some(isEvent('raft.voter_set_mismatch'))),
    { timeoutMs: 15_000 },
  );
  await misconfigured.process.stop();
  misconfigured.configure({});
  rmSync(misconfigured.dataDirectory, { recursive: true });
  await misconfigured.format('AAAAAAAAAAAAAAAAAAAAAQ', { voters: 'configured' });
  misconfigured.process.launch();
  await eventually(
    'the controller logs the cluster ID mismatch',
    () =>
      misconfigured.process.lines
        .filter(isEvent('raft.cluster_id_mismatch'))
        .find((line) => line.includes('AAAAAAAAAAAAAAAAAAAAAQ')),
    { timeoutMs: 15_000 },
  );
  await cliOf(cluster, 4).text(['topics', 'create', 'a']);
});
