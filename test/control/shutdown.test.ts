// Tests graceful shutdown. Leadership must move while the broker is still serving, and shutdown must not wait
// for an unavailable quorum.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { VirtualNode } from '../harness/cluster/virtual-node.ts';
import { createTopic, produce } from './requests.ts';

const COMBINED = { brokers: [1, 2, 3], controllers: [1, 2, 3] };

function leaderSeenBy({ image }: VirtualNode): number | undefined {
  return image.topics.byName('t')?.partition(0)?.leader;
}

test('leadership moves immediately even though an acks=all write is pending', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9] });
  await createTopic(cluster, 't', [1, 2]);
  const [oldLeaderClient, newLeaderClient] = [await cluster.connect(1), await cluster.connect(2)];
  assert.equal(await cluster.wait(produce(oldLeaderClient, 't')), ErrorCode.NONE);
  cluster.node(2).freeze();
  const pendingProduce = produce(oldLeaderClient, 't');
  await cluster.runFor(50);
  const stopped = cluster.node(1).stop();
  await cluster.runFor(50);
  cluster.node(2).thaw();
  await cluster.waitUntil('leadership moves', () => leaderSeenBy(cluster.node(2)) === 2, 200);
  assert.equal(await cluster.wait(produce(newLeaderClient, 't')), ErrorCode.NONE);
  assert.notEqual(await pendingProduce, ErrorCode.NETWORK_EXCEPTION);
  assert.ok((await cluster.timed(stopped)) < 500);
});

test('without controlled shutdown, a broker stops while still the leader and is fenced later', async () => {
  const settings = { 'controlled.shutdown.enable': 'false' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9], settings });
  await createTopic(cluster, 't', [1, 2]);
  await cluster.wait(cluster.node(1).stop());
  await cluster.waitUntil('leadership moves', () => leaderSeenBy(cluster.node(2)) === 2, 12_000);
  assert.ok(cluster.node(9).images.every((image) => image.cluster.broker(1)?.inControlledShutdown !== true));
  assert.deepEqual(cluster.node(1).loggedEvents('warn'), []);

  await cluster.wait(cluster.node(1).start());
  await cluster.waitUntil(
    'the ISR is complete',
    () => cluster.node(9).image.topics.byName('t')?.partition(0)?.isr.length === 2,
  );
  cluster.node(9).freeze();
  assert.ok((await cluster.timed(cluster.node(2).stop())) < 500, 'shutdown does not wait for the controller');
});

test('a single node restarts promptly without controlled shutdown', async () => {
  const settings = { 'controlled.shutdown.enable': 'false' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [1], settings });
  await createTopic(cluster, 't', [1]);
  await cluster.wait(cluster.node(1).stop());
  assert.ok(
    (await cluster.timed(cluster.node(1).start())) < 3000,
    'the node does not wait for its old session to expire',
  );
  assert.equal(await cluster.wait(produce(await cluster.connect(1), 't')), ErrorCode.NONE);
  assert.deepEqual(cluster.node(1).loggedEvents('warn'), []);
});

test('the active controller shuts down within a second and hands over to a successor', async () => {
  const cluster = await VirtualBrokers.startWith(COMBINED);
  const active = await cluster.activeController();
  const others = cluster.nodes.filter((node) => node !== active).map(({ id }) => id);
  await createTopic(cluster, 't', [active.id, ...others]);
  assert.ok((await cluster.timed(active.stop())) < 1000);
  assert.ok((await cluster.timed(createTopic(cluster, 'next', others))) < 300);
  assert.deepEqual(active.loggedEvents('warn'), []);
});

test('controlled shutdown completes after a frozen broker is fenced', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers: [9] });
  await createTopic(cluster, 't', [1, 2]);
  cluster.node(3).freeze();
  assert.ok((await cluster.timed(cluster.node(1).stop())) < 10_000);
  assert.deepEqual(cluster.node(1).loggedEvents('warn'), []);
  assert.equal(cluster.node(9).image.cluster.isUnfenced(1), false);
});

test('the last node of a quorum does not wait for a controller that cannot be elected', async () => {
  const cluster = await VirtualBrokers.startWith(COMBINED);
  await createTopic(cluster, 't', [1, 2, 3]);
  for (const node of cluster.nodes) assert.ok((await cluster.timed(node.stop())) < 3000, node.host);
});

test('nodes that are signaled together all shut down promptly', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const cluster = await VirtualBrokers.startWith({ ...COMBINED, seed });
    await createTopic(cluster, 't', [1, 2, 3]);
    assert.ok((await cluster.timed(Promise.all(cluster.nodes.map((node) => node.stop())))) < 3000);
  }
});

test('an unresponsive controller delays shutdown by about one session timeout at most', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9] });
  await createTopic(cluster, 't', [1, 2]);
  const client = await cluster.connect(1);
  cluster.node(9).freeze();
  cluster.node(2).freeze();
  void produce(client, 't');
  assert.ok((await cluster.timed(cluster.node(1).stop())) < 10_500);
});
