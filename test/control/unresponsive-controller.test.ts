// Tests requests to a controller that is unresponsive or busy.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { ControllerLink } from '../../src/broker/cluster/controller-link.ts';
import { CreateTopics } from '../broker/helpers/apis.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { VirtualNode } from '../harness/cluster/virtual-node.ts';
import { createTopic, produce, createTopicsRequest } from './requests.ts';

const COMBINED = { brokers: [1, 2, 3], controllers: [1, 2, 3] };
const DEDICATED = { brokers: [1, 2, 3], controllers: [7, 8, 9] };

/** Returns a function that lists which of `ids` the observer has seen fenced since this call. */
function watchFencing(observer: VirtualNode, ids: readonly number[]): () => number[] {
  const from = observer.images.length;
  return () => ids.filter((id) => observer.images.slice(from).some(({ cluster }) => !cluster.isUnfenced(id)));
}

async function activeAndOthers(cluster: VirtualBrokers): Promise<[VirtualNode, VirtualNode, VirtualNode]> {
  const active = await cluster.activeController();
  const [first, second] = cluster.nodes.filter((node) => node !== active);
  assert.ok(first && second);
  return [active, first, second];
}

for (const [name, topology] of Object.entries({ combined: COMBINED, dedicated: DEDICATED })) {
  test(`no healthy broker is fenced when the active controller freezes (${name})`, async () => {
    const cluster = await VirtualBrokers.startWith(topology);
    const [active, first, second] = await activeAndOthers(cluster);
    const fenced = watchFencing(first, [first.id, second.id]);
    active.freeze();
    await cluster.runFor(20_000);
    assert.deepEqual(fenced(), []);
  });

  test(`a forwarded request is retried on the new quorum leader (${name})`, async () => {
    const cluster = await VirtualBrokers.startWith(topology);
    const [active, first] = await activeAndOthers(cluster);
    active.freeze();
    assert.ok((await cluster.timed(createTopic(cluster, 't', [first.id]))) < 5000);
  });
}

test('writes resume within 7 s when the leader of a partition is the frozen active controller', async () => {
  const cluster = await VirtualBrokers.startWith(COMBINED);
  const [active, first, second] = await activeAndOthers(cluster);
  await createTopic(cluster, 't', [active.id, first.id, second.id]);
  const client = await cluster.connect(first.id);
  active.freeze();
  await cluster.waitUntil(
    'leadership moves',
    () => first.image.topics.byName('t')?.partition(0)?.leader === first.id,
    7000,
  );
  assert.ok((await cluster.timed(produce(client, 't'))) < 500);
});

test('heartbeats are not blocked by forwarded requests', async () => {
  const settings = { 'broker.heartbeat.interval.ms': '100', 'broker.session.timeout.ms': '450' };
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [9], settings });
  const fenced = watchFencing(cluster.node(9), [1]);
  const clients = [];
  for (let i = 0; i < 200; i++) clients.push(await cluster.connect(1));
  const creations = clients.map((client, i) =>
    client.call(CreateTopics, 7, createTopicsRequest(`t${i}`, [1])),
  );
  assert.ok(
    // Otherwise the test would pass even if heartbeats waited behind the forwarded requests.
    (await cluster.timed(Promise.all(creations))) > 450,
    'the queue takes longer than a session timeout to drain',
  );
  assert.deepEqual(fenced(), []);
});

test('a forwarded request fails at its own timeout and is not retried afterward', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [9] });
  const client = await cluster.connect(1);
  cluster.node(9).kill();
  const creation = client.call(CreateTopics, 7, createTopicsRequest('t', [1], 3000));
  assert.ok((await cluster.timed(creation)) < 3100);
  assert.equal((await creation).topics[0]?.errorCode, ErrorCode.REQUEST_TIMED_OUT);
  await cluster.wait(cluster.node(9).start());
  await cluster.runFor(3000);
  assert.equal(cluster.node(9).image.topics.byName('t'), undefined);
});

// The outcome depends on how the brokers' fetch timeouts and the election interleave.
for (const seed of [1, 2, 3])
  test(`brokers find the successor of a frozen quorum leader as soon as it is elected (seed ${seed})`, async () => {
    const cluster = await VirtualBrokers.startWith({
      brokers: [1, 2, 3, 4, 5, 6],
      controllers: [7, 8, 9],
      seed,
    });
    const active = await cluster.activeController();
    const epoch = active.image.provenance.epoch;
    const hasNewEpoch = ({ image }: VirtualNode): boolean => image.provenance.epoch > epoch;
    active.freeze();
    await cluster.waitUntil('a controller is elected', () => cluster.nodes.some(hasNewEpoch));
    await cluster.waitUntil(
      'every node knows the new controller',
      () => cluster.nodes.every((node) => node === active || hasNewEpoch(node)),
      300,
    );
  });

test('a request that cannot be encoded fails immediately, whichever broker forwards it', async (t) => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [1] });
  const topics = (name: string) => [
    { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
  ];
  const forward = Reflect.get(ControllerLink.prototype, 'forward');
  function forwardOversized(this: ControllerLink, ...args: Parameters<typeof forward>) {
    Object.assign(args[2], { topics: topics('t'.repeat(40_000)) });
    forward.apply(this, args);
  }
  t.mock.method(ControllerLink.prototype, 'forward', forwardOversized);
  for (const node of cluster.nodes) {
    const client = await cluster.connect(node.id);
    assert.ok((await cluster.timed(client.call(CreateTopics, 4, { topics: topics('t') }))) < 100);
    assert.ok(node.loggedEvents('warn').includes('broker.controller_request_failed'));
  }
});
