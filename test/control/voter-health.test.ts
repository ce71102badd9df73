import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { addVoter, describeQuorum, removeVoter } from '../../src/client/admin/quorum-admin.ts';
import { parseInitialVoters } from '../../src/node/format/initial-voters.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

test('the health check tells a stopped voter from one that lost its metadata directory', async () => {
  const initialVoters = parseInitialVoters('1@n1:9093:q1Sh-9_ISia_zwGINzRvyA');
  assert.ok(Array.isArray(initialVoters));
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [1, 2, 3], initialVoters });
  const { admin } = cluster;
  const replica = async (id: number) =>
    (await cluster.wait(describeQuorum(admin))).replicas
      .filter(({ nodeId }) => nodeId === id)
      .sort((a, b) => (b.lastFetchMs ?? 0) - (a.lastFetchMs ?? 0))[0] ?? assert.fail(`no replica ${id}`);
  const add = async (id: number) =>
    cluster.wait(addVoter(admin, await replica(id), [{ name: 'CONTROLLER', host: `n${id}`, port: 9093 }]));
  const advice = async (): Promise<string> => {
    await cluster.runFor(6000);
    const findings = await cluster.wait(findHealthProblems(uncachedSource(admin)));
    return findings.find(({ code }) => code === 'voter_down')?.action ?? '';
  };
  await cluster.runFor(2000);
  for (const id of [2, 3]) await add(id);
  const lost = await replica(3);
  const node = cluster.node(3);
  node.kill();
  assert.match(await advice(), /^Start it, or run "odradek cluster remove-controller 3"/);

  node.settings['log.dirs'] = '/replacement';
  await cluster.wait(node.format());
  await cluster.startNode(3);
  assert.match(await advice(), /^Run .*remove-controller 3", then .*add-controller 3"/);
  await cluster.wait(removeVoter(admin, lost));
  await add(3);
  assert.equal(await advice(), '');
});
