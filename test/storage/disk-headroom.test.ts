import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VirtualDisk } from '../../sim/virtual/disk.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { produce } from '../control/requests.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors(/ENOSPC/);

const CAPACITY_BYTES = 8 << 20;
const HEADROOM_BYTES = 400_000;

async function start(ids: number[]): Promise<VirtualBrokers> {
  const settings = { 'odradek.disk.headroom.bytes': String(HEADROOM_BYTES) };
  const cluster = new VirtualBrokers({ brokers: ids, controllers: ids, settings });
  for (const { disk } of cluster.nodes) disk.capacityBytes = CAPACITY_BYTES;
  return await cluster.startAll();
}

/** Acts as another program, whose file leaves `freeBytes` on the volume. */
function leaveFree(disk: VirtualDisk, freeBytes: number): void {
  const file = disk.open('/filler', 'open-or-create');
  file.truncate(file.sizeBytes + disk.freeBytes('/') - freeBytes);
  file.close();
}

test('within the headroom, produce is rejected while a transaction commits and the node stays ready', async () => {
  const cluster = await start([1]);
  await cluster.createTopic('t', [[1]]);
  const producer = cluster.producer({ transactionalId: 'open' });
  await cluster.wait(producer.begin());
  await cluster.wait(producer.send({ topic: 't', value: 'v' }));
  leaveFree(cluster.disk(1), HEADROOM_BYTES * 0.4);
  await cluster.runFor(2000);
  const client = await cluster.connect(1);
  assert.equal(await cluster.wait(produce(client, 't')), ErrorCode.KAFKA_STORAGE_ERROR);
  await cluster.wait(producer.commit());
  await cluster.waitUntil(
    'the marker is written',
    () => cluster.broker(1).partition('t', 0)?.lastStableOffset === 2,
  );
  assert.equal((await cluster.get(1, '/readyz')).status, 200);
  assert.match(await cluster.metrics(1), /^odradek_log_directory_full\{.*\} 1$/m);
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.ok(findings.some(({ code }) => code === 'log_dir_full'));
  assert.ok(findings.some(({ code }) => code === 'low_disk_space'));
  cluster.disk(1).remove('/filler');
  assert.equal(await cluster.wait(produce(client, 't')), ErrorCode.NONE);
});

test('a full leader hands over, follows within the headroom, and leaves the ISR at half of it', async () => {
  const cluster = await start([1, 2, 3]);
  await cluster.createTopic('t', [[1, 2, 3]]);
  leaveFree(cluster.disk(1), HEADROOM_BYTES * 0.9);
  await cluster.runFor(2000);
  const producer = cluster.producer();
  const send = () => cluster.wait(producer.send({ topic: 't', value: Buffer.alloc(100_000) }));
  await send();
  assert.equal(cluster.partition('t').leader, 2);
  await cluster.waitUntil('broker 1 is in sync', () => cluster.partition('t').isr.includes(1));
  await send();
  assert.ok(!cluster.partition('t').isr.includes(1));
  assert.ok(cluster.disk(1).freeBytes(LOG_DIR) > HEADROOM_BYTES / 2);
});

test('the cleaner does not use up the headroom', async () => {
  const cluster = await start([1]);
  await cluster.createTopic('t', [[1]], { 'cleanup.policy': 'compact' });
  const producer = cluster.producer();
  for (const key of 'aabc')
    await cluster.wait(producer.send({ topic: 't', key, value: Buffer.alloc(100_000) }));
  leaveFree(cluster.disk(1), HEADROOM_BYTES * 1.1);
  await cluster.runFor(2000);
  await assert.rejects(cluster.wait(cluster.broker(1).maintenance.compact('t')), { code: 'CLEANING_FAILED' });
  cluster.disk(1).remove('/filler');
  await cluster.wait(cluster.broker(1).maintenance.compact('t'));
});

test('the quorum outlasts a program that keeps every volume full, and then refills its reserve', async () => {
  const cluster = await start([1, 2, 3]);
  for (const topic of ['big', 'kept']) await cluster.createTopic(topic, [[1, 2, 3]]);
  const producer = cluster.producer();
  await cluster.wait(producer.send({ topic: 'big', value: Buffer.alloc(1_000_000) }));
  for (let round = 0; round < 4; round++) {
    for (const { disk } of cluster.nodes) leaveFree(disk, 0);
    await cluster.runFor(5000);
  }
  const [deletion] = await cluster.wait(cluster.admin.deleteTopics(['big']));
  assert.equal(deletion?.error, null);
  await cluster.wait(producer.send({ topic: 'kept', value: 'v' }), 10_000);
  await cluster.runFor(4000);
  for (const node of cluster.nodes) {
    assert.equal(node.failure, null);
    assert.ok(node.loggedEvents('warn').includes('log_dir.reserve_in_use'));
    assert.match(await cluster.metrics(node.id), /^odradek_log_directory_reserve_bytes\{.*\} 262144$/m);
  }
});

test('segments that await their deletion delay are unlinked when the volume fills', async () => {
  const cluster = await start([1]);
  await cluster.createTopic('t', [[1]], { 'retention.ms': '1000' });
  await cluster.wait(cluster.producer().send({ topic: 't', value: Buffer.alloc(1_000_000) }));
  await cluster.wait(cluster.broker(1).maintenance.applyRetention(60_000));
  await cluster.runFor(5000);
  leaveFree(cluster.disk(1), HEADROOM_BYTES / 2);
  await cluster.runFor(3000);
  assert.ok(cluster.disk(1).freeBytes(LOG_DIR) > 1_000_000);
  const restored = () => cluster.node(1).log.find(({ event }) => event === 'log_dir.space_restored');
  await cluster.waitUntil('the next measurement', () => restored() !== undefined, 5000);
  assert.ok(Number(restored()?.['availableBytes']) > 1_000_000);
});
