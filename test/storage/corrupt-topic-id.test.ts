import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEADER } from '../../src/metadata/topics/partition-registration.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('replica.corrupt', 'replica.unrepairable');

/** Writes one record, stops the replicas in order, and restarts the last one, broker 3, with a wrong ID. */
async function restartWithWrongId(replicas: number[]): Promise<VirtualBrokers> {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [replicas]);
  await cluster.wait(cluster.producer().send({ topic: 't', partition: 0, value: 'acknowledged' }));
  for (const id of replicas) await cluster.stopNode(id);
  const content = Buffer.from('version: 0\ntopic_id: b3RoZXItdG9waWMtaWQtMQ');
  const path = `${LOG_DIR}/t-0/partition.metadata`;
  await cluster.wait(new Promise((done) => cluster.disk(3).replaceFile(path, content, done)));
  await cluster.startNode(3);
  await cluster.runFor(5_000);
  return cluster;
}

test('the replacement of a log with a wrong topic ID does not erase the other replicas', async () => {
  const cluster = await restartWithWrongId([1, 2, 3]);
  const { leader } = cluster.partition('t');
  for (const id of [1, 2]) await cluster.startNode(id);
  await cluster.waitUntil('the replicas are in sync', () => cluster.partition('t').isr.length === 3);
  for (const id of [1, 2, 3]) assert.equal(cluster.broker(id).partition('t', 0)?.log?.logEndOffset, 1);
  assert.equal(leader, NO_LEADER);
});

test('the only replica keeps a log with a wrong topic ID as a stray', async () => {
  const cluster = await restartWithWrongId([3]);
  const disk = cluster.disk(3);
  const stray = disk.list(LOG_DIR).find(({ name }) => name.endsWith('-stray'));
  assert.ok(stray !== undefined, 'the log is kept');
  assert.ok(disk.readFile(`${LOG_DIR}/${stray.name}/00000000000000000000.log`).includes('acknowledged'));
  await cluster.wait(cluster.producer().send({ topic: 't', partition: 0, value: 'new' }));
});
