import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { LOST_DIRECTORY } from '../../src/metadata/cluster/directory-id.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import { directoryOf, NO_LEADER } from '../../src/metadata/topics/partition-registration.ts';
import { BatchField } from '../../src/records/batch.ts';
import { runRequestedElections } from '../chaos/election-operator.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('log.records_missing_at_end', 'log.append_failed', 'replica.corrupt', 'replica.unrepairable');

const BROKERS = [1, 2, 3];
const RECORDS = 10;
const SEGMENT = `${LOG_DIR}/t-0/00000000000000000000.log`;
const FEATURES: Record<string, Record<string, number>> = {
  'with ELR': {},
  'without ELR': { [ELR_FEATURE]: 0 },
  'without directory assignments': { 'metadata.version': 14 },
};

async function startWithRecords(features = {}, configs = {}): Promise<VirtualBrokers> {
  const cluster = await VirtualBrokers.start({}, features);
  await cluster.createTopic('t', [BROKERS], { 'min.insync.replicas': '2', ...configs });
  await produce(cluster, RECORDS);
  return cluster;
}

/** Writes one batch per record, all of the same size. */
async function produce(cluster: VirtualBrokers, count: number): Promise<void> {
  const producer = cluster.producer();
  for (let i = 0; i < count; i++)
    await cluster.wait(producer.send({ topic: 't', partition: 0, key: 'k', value: 'v' }));
}

async function keepRecords(cluster: VirtualBrokers, id: number, count: number): Promise<void> {
  const bytes = cluster.disk(id).readFile(SEGMENT);
  const kept = bytes.subarray(0, (bytes.length / RECORDS) * count);
  await cluster.wait(new Promise((done) => cluster.disk(id).replaceFile(SEGMENT, kept, done)));
}

async function start(cluster: VirtualBrokers, ids: readonly number[]): Promise<void> {
  for (const id of ids) await cluster.startNode(id);
}

async function assertOffline(cluster: VirtualBrokers): Promise<void> {
  await cluster.runFor(12_000);
  assert.equal(cluster.partition('t').leader, NO_LEADER);
}

async function assertRecovers(cluster: VirtualBrokers, records = RECORDS, ids = BROKERS): Promise<void> {
  await cluster.waitUntil('the replicas are in sync', () => cluster.partition('t').isr.length === ids.length);
  for (const id of ids) assert.equal(cluster.broker(id).partition('t', 0)?.log?.logEndOffset, records);
  await produce(cluster, 1);
}

for (const [name, features] of Object.entries(FEATURES)) {
  test(`after a total outage, a last leader with a new disk does not erase the others, ${name}`, async () => {
    const cluster = await startWithRecords(features);
    for (const node of cluster.nodes) node.kill();
    cluster.disk(3).removeTree(LOG_DIR);
    await cluster.wait(cluster.node(3).format());
    await start(cluster, [9, 1, 2, 3]);
    await assertRecovers(cluster);
  });

  test(`a replica that lost records after a clean shutdown waits for the others, ${name}`, async () => {
    const cluster = await startWithRecords(features);
    for (const id of BROKERS) await cluster.stopNode(id);
    await keepRecords(cluster, 3, 2);
    await cluster.startNode(3);
    await assertOffline(cluster);
    await start(cluster, [1, 2]);
    await assertRecovers(cluster);
  });
}

test('the longest log wins although it left the ISR first and returns after a controller restart', async () => {
  const cluster = await startWithRecords();
  for (const node of cluster.nodes) node.kill();
  await keepRecords(cluster, 2, 9);
  await keepRecords(cluster, 3, 5);
  await start(cluster, [9, 2, 3]);
  await assertOffline(cluster);
  cluster.node(9).kill();
  await start(cluster, [9, 1]);
  await assertRecovers(cluster);
});

function assertIdenticalLogs(cluster: VirtualBrokers): void {
  for (const id of [2, 3])
    assert.deepEqual(cluster.disk(id).readFile(SEGMENT), cluster.disk(1).readFile(SEGMENT));
}

function evidencePath(cluster: VirtualBrokers, id: number): string {
  const files = cluster.disk(id).list(`${LOG_DIR}/t-0`);
  return `${LOG_DIR}/t-0/${files.find(({ name }) => name.startsWith('header-'))?.name}`;
}

test('the only copy of a batch that is newer than its header evidence survives a total outage', async () => {
  const cluster = await startWithRecords();
  const disk = cluster.disk(3);
  const [outdatedPath, oldRecords] = [evidencePath(cluster, 3), Buffer.from(disk.readFile(SEGMENT))];
  await cluster.stopNode(1);
  await produce(cluster, 1);
  for (const id of [9, 2, 3]) cluster.node(id).kill();
  disk.rename(evidencePath(cluster, 3), outdatedPath);
  await cluster.wait(new Promise((done) => cluster.disk(2).replaceFile(SEGMENT, oldRecords, done)));
  await start(cluster, [9, 3, 2, 1]);
  await assertRecovers(cluster, RECORDS + 1);
  assertIdenticalLogs(cluster);
});

/**
 * Restarts the cluster with a stale tail on broker 1, and an acknowledged but unconfirmed batch of the next
 * epoch on `holders`. Also returns the contents of their segment. The batch is newer than its evidence,
 * unless `epochMask` corrupts its epoch.
 */
async function startWithStaleTail(
  staleRecords: number,
  holders: readonly number[],
  { features = {}, epochMask = 0 } = {},
) {
  const cluster = await startWithRecords(features);
  const oldRecords = Buffer.from(cluster.disk(3).readFile(SEGMENT));
  const outdatedPaths = [2, 3].map((id) => [id, evidencePath(cluster, id)] as const);
  await cluster.stopNode(1);
  await produce(cluster, 1);
  for (const id of [9, 2, 3]) cluster.node(id).kill();
  const acknowledged = Buffer.from(cluster.disk(3).readFile(SEGMENT));
  const position = oldRecords.length + BatchField.partitionLeaderEpoch;
  acknowledged.writeInt32BE(acknowledged.readInt32BE(position) ^ epochMask, position);
  const replace = (id: number, bytes: Buffer) =>
    cluster.wait(new Promise((done) => cluster.disk(id).replaceFile(SEGMENT, bytes, done)));
  for (const [id, path] of outdatedPaths) {
    if (epochMask === 0) cluster.disk(id).rename(evidencePath(cluster, id), path);
    await replace(id, holders.includes(id) ? acknowledged : oldRecords);
  }
  const tail = Array.from({ length: staleRecords }, (_, i) => {
    const batch = Buffer.from(oldRecords.subarray(-oldRecords.length / RECORDS));
    batch.writeBigInt64BE(BigInt(RECORDS + i));
    return batch;
  });
  await replace(1, Buffer.concat([oldRecords, ...tail]));
  cluster.disk(1).remove(`${LOG_DIR}/.kafka_cleanshutdown`);
  await start(cluster, [9, 3, 2, 1]);
  return { cluster, acknowledged };
}

async function assertSurvives(cluster: VirtualBrokers, acknowledged: Buffer): Promise<void> {
  await assertRecovers(cluster, RECORDS + 1);
  // A leader may give the batch a new epoch.
  const from = (acknowledged.length / (RECORDS + 1)) * RECORDS + BatchField.magic;
  const stored = cluster.disk(1).readFile(SEGMENT).subarray(from, acknowledged.length);
  assert.ok(acknowledged.subarray(from).equals(stored), 'the acknowledged batch was replaced');
  assertIdenticalLogs(cluster);
}

async function assertAmbiguous(cluster: VirtualBrokers, claimant: number): Promise<void> {
  await assertOffline(cluster);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.match(findings.find(({ code }) => code === 'election_ambiguous')?.message ?? '', /: t:0\.$/);
  const line = cluster.node(9).log.find(({ event }) => event === 'controller.election_ambiguous');
  assert.partialDeepStrictEqual(line, { partition: 't-0', broker: claimant });
}

async function electUnclean(cluster: VirtualBrokers): Promise<void> {
  const [result] = await cluster.wait(electLeaders(cluster.admin, 'unclean', null));
  assert.equal(result?.isElected, true);
}

for (const [staleRecords, holders] of [
  [1, [3]],
  [1, [2, 3]],
  [3, [2, 3]],
] as const)
  test(`an unconfirmed epoch on brokers ${holders.join()} outranks a stale tail of ${staleRecords}`, async () => {
    const { cluster, acknowledged } = await startWithStaleTail(staleRecords, holders);
    await assertSurvives(cluster, acknowledged);
  });

for (const [name, features] of Object.entries(FEATURES))
  test(`an operator chooses between the only copy of an epoch and a longer log, ${name}`, async () => {
    const { cluster, acknowledged } = await startWithStaleTail(3, [3], { features });
    await assertAmbiguous(cluster, 3);
    await cluster.stopNode(1);
    await electUnclean(cluster);
    await cluster.startNode(1);
    await assertSurvives(cluster, acknowledged);
  });

test('the chaos operator elects a leader only for a current request, once all replicas are up', async () => {
  const { cluster } = await startWithStaleTail(3, [3]);
  await assertAmbiguous(cluster, 3);
  const operate = (epochsAgo = 0) => {
    const line = cluster.node(9).log.findLast(({ event }) => event === 'controller.election_ambiguous');
    const request = {
      partition: String(line?.partition),
      leaderEpoch: Number(line?.leaderEpoch) - epochsAgo,
    };
    return cluster.wait(runRequestedElections(cluster.admin, [request]));
  };
  assert.deepEqual(await operate(1), []);
  await cluster.stopNode(2);
  assert.deepEqual(await operate(), []);
  await cluster.startNode(2);
  await assertAmbiguous(cluster, 3);
  assert.deepEqual(await operate(), ['t-0']);
  await assertRecovers(cluster, RECORDS + 3);
});

for (const epochMask of [1, 64]) {
  test(`an epoch's only batch with flipped bit ${epochMask} outranks an equally long stale tail`, async () => {
    const { cluster, acknowledged } = await startWithStaleTail(1, [3], { epochMask });
    await assertSurvives(cluster, acknowledged);
  });

  test(`an epoch's only batch with flipped bit ${epochMask} blocks a longer log across restarts`, async () => {
    const { cluster, acknowledged } = await startWithStaleTail(3, [3], { epochMask });
    await assertAmbiguous(cluster, 3);
    await cluster.stopNode(3);
    await cluster.startNode(3);
    await assertOffline(cluster);
    await cluster.stopNode(1);
    await electUnclean(cluster);
    await cluster.startNode(1);
    await assertSurvives(cluster, acknowledged);
  });
}

for (const epoch of [1, 64])
  for (const otherRecords of [4, 5, 6])
    test(`a fifth and last batch with corrupt epoch ${epoch} is ranked against ${otherRecords} records`, async () => {
      const cluster = await startWithRecords();
      for (const node of cluster.nodes) node.kill();
      for (const id of BROKERS) await keepRecords(cluster, id, id === 1 ? 5 : otherRecords);
      const file = cluster.disk(1).open(SEGMENT, 'read-write');
      file.write((4 * file.sizeBytes) / 5 + BatchField.partitionLeaderEpoch + 3, Buffer.of(epoch));
      file.close();
      await start(cluster, [9, 1, 2, 3]);
      if (epoch === 1 && otherRecords > 5) {
        await assertAmbiguous(cluster, 1);
        await electUnclean(cluster);
      }
      await assertRecovers(cluster, Math.max(otherRecords, 5));
      assertIdenticalLogs(cluster);
    });

test('the missing replica is reported, and an unclean election picks the longest available log', async () => {
  const cluster = await startWithRecords();
  for (const node of cluster.nodes) node.kill();
  await keepRecords(cluster, 2, 5);
  await keepRecords(cluster, 3, 9);
  await start(cluster, [9, 2, 3]);
  await assertOffline(cluster);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  const finding = findings.find(({ code }) => code === 'election_awaits_replicas');
  assert.match(finding?.message ?? '', /^1 partition .* broker 1\b.*: t:0\.$/);
  assert.match(await cluster.metrics(9), /^odradek_unclean_recovery_partitions_count 1$/m);
  await electUnclean(cluster);
  await assertRecovers(cluster, 9, [2, 3]);
  assert.match(await cluster.metrics(9), /^odradek_unclean_recovery_partitions_count 0$/m);
});

test('if every replica lost records, the one that lost the fewest leads', async () => {
  const cluster = await startWithRecords();
  for (const id of BROKERS) await cluster.stopNode(id);
  for (const [id, count] of [
    [1, 3],
    [2, 7],
    [3, 5],
  ] as const)
    await keepRecords(cluster, id, count);
  await start(cluster, BROKERS);
  await assertRecovers(cluster, 7);
});

test('the only eligible replica is not elected after its partition directory was removed', async () => {
  const cluster = await startWithRecords({}, { 'min.insync.replicas': '1' });
  for (const id of [1, 2]) await cluster.stopNode(id);
  await cluster.runFor(70_000);
  await cluster.stopNode(3);
  cluster.disk(3).removeTree(`${LOG_DIR}/t-0`);
  await cluster.startNode(3);
  await assertOffline(cluster);
  await cluster.stopNode(3);
  await cluster.startNode(3);
  await assertOffline(cluster);
  await start(cluster, [1, 2]);
  await assertRecovers(cluster);
});

test('an unclean election does not pass over an in-sync replica that is still marked LOST', async () => {
  const cluster = await startWithRecords(
    {},
    { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' },
  );
  const failAppends = (id: number) =>
    cluster.disk(id).faults.add({ operation: ['append'], pathPrefix: SEGMENT, code: 'ENOSPC' });
  // Broker 3 stays alive but falls behind.
  await cluster.stopNode(3);
  await produce(cluster, 1);
  const healStale = failAppends(3);
  await cluster.startNode(3);
  const heal = failAppends(2);
  await produce(cluster, 1);
  heal();
  await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.includes(2));
  assert.equal(directoryOf(cluster.partition('t'), 2), LOST_DIRECTORY);
  await cluster.stopNode(1);
  healStale();
  await assertRecovers(cluster, RECORDS + 2, [2, 3]);
});

for (const [field, byte, mask] of [
  ['leader epoch', 15, 1],
  ['base offset', 7, 64],
] as const)
  test(`a flipped ${field} in the last batch does not make a shorter log win`, async () => {
    const cluster = await startWithRecords({}, { 'cleanup.policy': 'compact' });
    for (const node of cluster.nodes) node.kill();
    await keepRecords(cluster, 3, 5);
    const bytes = Buffer.from(cluster.disk(3).readFile(SEGMENT));
    const position = (bytes.length / 5) * 4 + byte;
    bytes.writeUInt8(bytes.readUInt8(position) ^ mask, position);
    await cluster.wait(new Promise((done) => cluster.disk(3).replaceFile(SEGMENT, bytes, done)));
    await start(cluster, [9, 1, 2, 3]);
    if (field === 'leader epoch') {
      await assertAmbiguous(cluster, 3);
      await electUnclean(cluster);
    }
    await assertRecovers(cluster);
  });

for (const hasTopicId of [false, true])
  test(`a recreated log ${hasTopicId ? 'with' : 'without'} a topic ID is not elected after a crash before its report`, async () => {
    const cluster = await startWithRecords({}, { 'min.insync.replicas': '1' });
    for (const id of [1, 2]) await cluster.stopNode(id);
    await cluster.runFor(70_000);
    await cluster.stopNode(3);
    const disk = cluster.disk(3);
    disk.removeTree(`${LOG_DIR}/t-0`);
    cluster
      .node(3)
      .start()
      .catch(() => {});
    await cluster.waitUntil('the log is recreated', () => disk.exists(SEGMENT));
    cluster.node(9).kill();
    if (hasTopicId)
      await cluster.waitUntil('the topic ID is saved', () =>
        disk.exists(`${LOG_DIR}/t-0/partition.metadata`),
      );
    cluster.node(3).kill();
    await start(cluster, [9, 3]);
    await assertOffline(cluster);
    await start(cluster, [1, 2]);
    await assertRecovers(cluster);
    assert.equal(disk.exists(`${LOG_DIR}/t-0/log-recreated`), false);
  });
