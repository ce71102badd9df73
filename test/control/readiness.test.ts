// A node that cannot serve must log the reason and return 503 from /readyz.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../harness/error-guard.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { VirtualNode } from '../harness/cluster/virtual-node.ts';

function diagnosisOf({ log }: VirtualNode): string {
  return String(log.find(({ event }) => event === 'quorum.leader_unreachable')?.['reason']);
}

test('losing the quorum is logged and fails /readyz until the quorum recovers', async () => {
  expectErrors('quorum.unavailable');
  const settings = { 'controller.quorum.retry.backoff.ms': '500' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [7, 8, 9], settings });
  const survivors = [cluster.node(1), cluster.node(7)];
  for (const id of [8, 9]) cluster.node(id).freeze();
  await cluster.runFor(70_000);
  for (const node of survivors) {
    const { status, body } = await node.http('/readyz');
    assert.equal(status, 503);
    assert.match(String(body), /no contact with the metadata quorum leader: .*n[89]:9093/);
    assert.equal((await node.http('/healthz')).status, 200);
    assert.equal((await node.http('/livez')).status, 200);
    assert.deepEqual(node.loggedEvents('error'), ['quorum.unavailable']);
  }
  for (const id of [8, 9]) cluster.node(id).thaw();
  await cluster.runFor(6000);
  for (const node of survivors) assert.equal((await node.http('/readyz')).status, 200);
});

test('an election does not fail /readyz', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [7, 8, 9] });
  (await cluster.activeController()).freeze();
  for (let second = 0; second < 12; second++) {
    await cluster.runFor(1000);
    assert.equal((await cluster.node(1).http('/readyz')).status, 200);
  }
});

test('a broker whose heartbeats get no response fails /readyz even though it still fetches metadata', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [9] });
  const resume = cluster.internet.stallResponses('heartbeat-1');
  await cluster.runFor(10_000);
  const { status, body } = await cluster.node(1).http('/readyz');
  assert.equal(status, 503);
  assert.match(String(body), /heartbeats to the controller are failing/);
  resume();
  await cluster.runFor(5000);
  assert.equal((await cluster.node(1).http('/readyz')).status, 200);
});

test("controllers that deny each other's requests log a hint about super.users", async () => {
  const settings = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
  const cluster = new VirtualBrokers({ brokers: [], controllers: [1, 2], settings });
  for (const node of cluster.nodes) void node.start();
  await cluster.runFor(11_000);
  assert.match(diagnosisOf(cluster.node(1)), /CLUSTER_AUTHORIZATION_FAILED.*super\.users/);
  assert.equal((await cluster.node(1).http('/readyz')).status, 503);
});

test('controllers that were formatted without voters log that no voters are known', async () => {
  const cluster = new VirtualBrokers({ brokers: [], controllers: [1, 2], initialVoters: [] });
  for (const node of cluster.nodes) void node.start();
  await cluster.runFor(11_000);
  assert.match(diagnosisOf(cluster.node(1)), /no voters are known/);
});
