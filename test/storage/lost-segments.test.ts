import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { offsetFileName } from '../../src/log/directory/file-names.ts';
import { GAP_EVIDENCE_FILE } from '../../src/log/segment/gap-evidence.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('replica.corrupt', 'log.records_missing_between_segments', 'log.records_missing_in_segment');

const pathOf = (baseOffset: number, suffix = '.log'): string =>
  `${LOG_DIR}/t-0/${offsetFileName(baseOffset, suffix)}`;

/** Writes four segments with one record each. */
async function startCluster(replicas: number[], settings = {}): Promise<VirtualBrokers> {
  const cluster = await VirtualBrokers.startWith({ brokers: replicas, controllers: [9], settings });
  await cluster.createTopic('t', [replicas], { 'segment.bytes': String(1 << 20) });
  const producer = cluster.producer();
  for (let i = 0; i < 4; i++)
    await cluster.wait(producer.send({ topic: 't', value: Buffer.alloc(600_000, i) }));
  return cluster;
}

async function restartWithout(cluster: VirtualBrokers, ids: number[], baseOffsets: number[]): Promise<void> {
  for (const id of ids) {
    await cluster.stopNode(id);
    for (const baseOffset of baseOffsets)
      for (const suffix of ['.log', '.index', '.timeindex'])
        cluster.disk(id).remove(pathOf(baseOffset, suffix));
  }
  await Promise.all(ids.map((id) => cluster.startNode(id)));
  await cluster.runFor(60_000);
}

async function findings(cluster: VirtualBrokers): Promise<string[]> {
  const problems = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  return problems.map(({ code }) => code).filter((code) => code.startsWith('replica_'));
}

test('a replica that lost its first and a middle segment is repaired without any reader', async () => {
  const cluster = await startCluster([1, 2, 3]);
  await restartWithout(cluster, [1], [0, 2]);
  for (const path of [pathOf(0), pathOf(2)])
    assert.ok(cluster.disk(1).readFile(path).equals(cluster.disk(2).readFile(path)));
  assert.equal(cluster.partition('t').isr.length, 3);
  assert.deepEqual(await findings(cluster), []);
});

test('a replica that lost segments together with its gap evidence is repaired', async () => {
  const cluster = await startCluster([1, 2, 3]);
  await cluster.runFor(1_000);
  cluster.disk(1).remove(`${LOG_DIR}/t-0/${GAP_EVIDENCE_FILE}`);
  await restartWithout(cluster, [1], [0, 2]);
  for (const path of [pathOf(0), pathOf(2)])
    assert.ok(cluster.disk(1).readFile(path).equals(cluster.disk(2).readFile(path)));
  assert.equal(cluster.partition('t').isr.length, 3);
});

test('replicas that all lost the same segment rejoin the ISR and report the loss', async () => {
  expectErrors('replica.unrepairable');
  const cluster = await startCluster([1, 2]);
  await restartWithout(cluster, [1, 2], [1]);
  assert.equal(cluster.partition('t').isr.length, 2);
  assert.deepEqual(await findings(cluster), ['replica_unrepairable', 'replica_unrepairable']);
});

for (const [replicas, intact] of [
  [[1, 2, 3], 1],
  [[1, 2, 3], 2],
  [[1, 2, 3], 3],
  [[1, 2, 3, 4, 5], 5],
] as const)
  test(`replicas that could not repair each other are repaired when replica ${intact} returns`, async () => {
    expectErrors('replica.unrepairable');
    const cluster = await startCluster([...replicas]);
    const original = cluster.disk(intact).readFile(pathOf(1));
    await cluster.stopNode(intact);
    await restartWithout(
      cluster,
      replicas.filter((id) => id !== intact),
      [1],
    );
    await cluster.startNode(intact);
    await cluster.runFor(60_000);
    for (const id of replicas)
      assert.ok(cluster.disk(id).readFile(pathOf(1)).equals(original), `replica ${id}`);
    assert.deepEqual(await findings(cluster), []);
  });

test('leadership settles once no replica could supply a lost segment', async () => {
  expectErrors('replica.unrepairable');
  const cluster = await startCluster([1, 2, 3, 4, 5]);
  await restartWithout(cluster, [1, 2, 3, 4, 5], [1]);
  const { partitionEpoch, isr } = cluster.partition('t');
  assert.equal(isr.length, 5);
  await cluster.runFor(60_000);
  assert.equal(cluster.partition('t').partitionEpoch, partitionEpoch);
});

test('leadership stays with a preferred leader that has forgotten which replicas it tried', async () => {
  expectErrors('replica.unrepairable');
  const cluster = await startCluster([1, 2, 3], { 'leader.imbalance.check.interval.seconds': '10' });
  await restartWithout(cluster, [1, 2, 3], [1]);
  await restartWithout(cluster, [1], []);
  const { partitionEpoch } = cluster.partition('t');
  await cluster.runFor(30_000);
  assert.equal(cluster.partition('t').partitionEpoch, partitionEpoch);
});

test('the only replica starts after its deleted oldest segments', async () => {
  const cluster = await startCluster([1]);
  await restartWithout(cluster, [1], [0, 1]);
  assert.equal(cluster.broker(1).partition('t', 0)?.log?.logStartOffset, 2);
  assert.deepEqual(await findings(cluster), []);
});

test('a log with a corrupt topic ID is not taken for that of a deleted topic', async () => {
  const cluster = await startCluster([1]);
  await cluster.stopNode(1);
  const path = `${LOG_DIR}/t-0/partition.metadata`;
  const original = cluster.disk(1).readFile(path).toString();
  const corrupt = original.replace(/(?<=topic_id: .{5})./, (character) => (character === 'a' ? 'c' : 'a'));
  assert.ifError(
    await cluster.wait(new Promise((done) => cluster.disk(1).replaceFile(path, Buffer.from(corrupt), done))),
  );
  await cluster.startNode(1);
  await cluster.runFor(5_000);
  assert.equal(cluster.broker(1).partition('t', 0)?.log?.logEndOffset, 4);
  await cluster.stopNode(1);
  assert.equal(cluster.disk(1).readFile(path).toString(), original);
});
