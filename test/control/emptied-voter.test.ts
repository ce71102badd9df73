import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseInitialVoters } from '../../src/node/format/initial-voters.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const NODES = [1, 2, 3];
const METADATA = `${LOG_DIR}/__cluster_metadata-0`;
const SEGMENT = `${METADATA}/00000000000000000000.log`;

/** Returns a stopped cluster in which only nodes 1 and 2 know the topic `late`. */
async function outageWithStaleVoter(seed: number, topology = {}): Promise<VirtualBrokers> {
  const cluster = await VirtualBrokers.startWith({ brokers: NODES, controllers: NODES, seed, ...topology });
  await cluster.stopNode(3);
  await cluster.createTopic('late', [[1, 2]]);
  await cluster.wait(cluster.producer().send({ topic: 'late', value: 'v' }));
  for (const id of [1, 2]) cluster.node(id).kill();
  return cluster;
}

async function replaceDisk(cluster: VirtualBrokers, id: number): Promise<void> {
  cluster.disk(id).removeTree(LOG_DIR);
  await cluster.wait(cluster.node(id).format());
}

async function assertRecovers(cluster: VirtualBrokers): Promise<void> {
  await cluster.waitUntil('the replicas are in sync', () => cluster.partition('late').isr.length === 2);
  for (const id of [1, 2]) assert.equal(cluster.broker(id).partition('late', 0)?.log?.logEndOffset, 1);
}

test('a static voter with an empty disk does not elect a stale one, even after a restart', async () => {
  const cluster = await outageWithStaleVoter(1);
  await replaceDisk(cluster, 1);
  const starting = [cluster.node(3).start()];
  cluster
    .node(1)
    .start()
    .catch(() => undefined);
  await cluster.runFor(10_000);
  assert.equal(cluster.node(1).log.filter(({ event }) => event === 'raft.vote_withheld').length, 1);
  cluster.node(1).kill();
  starting.push(cluster.node(1).start());
  await cluster.runFor(10_000);
  await cluster.wait(Promise.all([...starting, cluster.node(2).start()]));
  await assertRecovers(cluster);

  // It has caught up, so its vote counts again.
  for (const node of cluster.nodes) node.kill();
  await cluster.wait(Promise.all([1, 3].map((id) => cluster.node(id).start())));
  await cluster.createTopic('later', [[1, 3]]);
});

test('a voter that lost the end of its log does not elect a stale one', async () => {
  const cluster = await outageWithStaleVoter(1);
  const file = cluster.disk(1).open(SEGMENT, 'read-write');
  file.truncate(cluster.disk(1).readFile(SEGMENT).indexOf('\x05late'));
  file.close();
  const starting = [1, 3].map((id) => cluster.node(id).start());
  await cluster.runFor(10_000);
  assert.equal(cluster.node(1).log.filter(({ event }) => event === 'raft.vote_withheld').length, 1);
  await cluster.wait(Promise.all([...starting, cluster.node(2).start()]));
  await assertRecovers(cluster);
});

test('two voters with empty disks elect the intact one', async () => {
  for (const seed of [1, 2, 3, 4]) {
    const cluster = await outageWithStaleVoter(seed);
    for (const id of [1, 3]) await replaceDisk(cluster, id);
    await cluster.startAll();
    await assertRecovers(cluster);
  }
});

test('a majority of the static voters can create a cluster', async () => {
  const cluster = new VirtualBrokers({ brokers: NODES, controllers: NODES });
  await cluster.wait(Promise.all([1, 2].map((id) => cluster.node(id).start())), 10_000);
  await cluster.createTopic('t', [[1, 2]]);
});

for (const [loss, lose] of Object.entries({
  'was formatted again': (cluster: VirtualBrokers) => replaceDisk(cluster, 1),
  'lost its metadata log': (cluster: VirtualBrokers) => cluster.disk(1).removeTree(METADATA),
})) {
  test(`a dynamic voter that ${loss} but has the same directory ID does not elect a stale one`, async () => {
    const voters = NODES.map((id) => `${id}@n${id}:9093:q${id}Sh-9_ISia_zwGINzRvyA`).join();
    const cluster = await outageWithStaleVoter(1, { initialVoters: parseInitialVoters(voters) });
    await lose(cluster);
    const starting = [1, 3].map((id) => cluster.node(id).start());
    await cluster.runFor(10_000);
    assert.equal(cluster.node(1).log.filter(({ event }) => event === 'raft.vote_withheld').length, 1);
    await cluster.wait(Promise.all([...starting, cluster.node(2).start()]));
    await assertRecovers(cluster);
  });
}

test('a majority that crashes during its first election still creates the cluster', async () => {
  const cluster = new VirtualBrokers({ brokers: [], controllers: NODES });
  const path = `${METADATA}/quorum-state`;
  const stateOf = (id: number) =>
    cluster.disk(id).exists(path) ? JSON.parse(cluster.disk(id).readFile(path).toString()) : {};
  for (const id of [1, 2])
    cluster
      .node(id)
      .start()
      .catch(() => undefined);
  const candidate = () => [1, 2].find((id) => stateOf(id).votedId === id);
  await cluster.waitUntil('a voter is a candidate', () => candidate() !== undefined);
  // Its first record may reach the disk before its next state does.
  assert.equal(stateOf(candidate() ?? 0).odradekRecovering, undefined);
  for (const id of [1, 2]) cluster.node(id).kill();
  await cluster.wait(Promise.all([1, 2].map((id) => cluster.node(id).start())));
});

test('voters that know that they had records do not create a second cluster', async () => {
  const cluster = await outageWithStaleVoter(1);
  for (const id of [1, 3]) {
    const disk = cluster.disk(id);
    for (const path of [SEGMENT, `${METADATA}/committed-offset`]) if (disk.exists(path)) disk.remove(path);
  }
  const starting = [1, 3].map((id) => cluster.node(id).start());
  await cluster.runFor(10_000);
  for (const id of [1, 3]) assert.equal(cluster.disk(id).readFile(SEGMENT).length, 0);
  await cluster.wait(Promise.all([...starting, cluster.node(2).start()]));
  await assertRecovers(cluster);
});

test('a voter that lost a change of the voter set does not fall back to the previous set', async () => {
  const initialVoters = parseInitialVoters('1@n1:9093:q1Sh-9_ISia_zwGINzRvyA');
  assert.ok(Array.isArray(initialVoters));
  const cluster = new VirtualBrokers({
    brokers: NODES,
    controllers: NODES,
    initialVoters,
    settings: { 'controller.quorum.auto.join.enable': 'true' },
  });
  await cluster.startNode(1);
  const standaloneLog = Buffer.from(cluster.disk(1).readFile(SEGMENT));
  await cluster.wait(Promise.all([2, 3].map((id) => cluster.node(id).start())));
  await cluster.runFor(10_000);
  await cluster.createTopic('late', [[1, 2]]);
  await cluster.wait(cluster.producer().send({ topic: 'late', value: 'v' }));
  for (const node of cluster.nodes) node.kill();
  const file = cluster.disk(1).open(SEGMENT, 'read-write');
  file.truncate(standaloneLog.length);
  file.close();
  // This checkpoint lags by seconds.
  cluster.disk(1).remove(`${METADATA}/committed-offset`);
  await assert.rejects(cluster.startNode(1), {
    code: 'METADATA_CORRUPT',
    message: /remove \S+flushed-offset/,
  });
  cluster.node(1).kill();
  cluster.disk(1).removeTree(METADATA);
  await cluster.startAll();
  await assertRecovers(cluster);
});
