import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLEAN_SHUTDOWN_FILE, offsetFileName } from '../../src/log/directory/file-names.ts';
import { BatchField } from '../../src/records/batch.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { isEvent } from '../harness/logged-events.ts';

expectErrors('replica.corrupt', 'replica.unrepairable', 'log.records_missing_at_end');

const SEGMENT = `${LOG_DIR}/t-0/${offsetFileName(0, '.log')}`;
const RECOVERY_POINTS = `${LOG_DIR}/recovery-point-offset-checkpoint`;

test('resetting the recovery point gives up a corrupt batch that only the leader has', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 2]], { 'min.insync.replicas': '1' });
  await cluster.stopNode(2);
  const producer = cluster.producer();
  for (const value of ['kept', 'corrupt', 'later']) await cluster.wait(producer.send({ topic: 't', value }));
  const disk = cluster.disk(1);
  const overwrite = (path: string, from: string, to: string): void => {
    const file = disk.open(path, 'read-write');
    file.write(disk.readFile(path).indexOf(from), Buffer.from(to));
    file.close();
  };
  overwrite(SEGMENT, 'corrupt', 'CORRUPT');
  await cluster.startNode(2);
  await cluster.runFor(20_000);
  assert.deepEqual(cluster.partition('t').isr, [1]);

  await cluster.stopNode(1);
  disk.remove(`${LOG_DIR}/${CLEAN_SHUTDOWN_FILE}`);
  overwrite(RECOVERY_POINTS, 't 0 3', 't 0 0');
  await cluster.startNode(1);
  await cluster.runFor(20_000);
  assert.equal(cluster.partition('t').isr.length, 2);
  for (const id of [1, 2]) assert.equal(cluster.broker(id).partition('t', 0)?.log?.logEndOffset, 1);
});

test('the only copy of a batch with a corrupt leader epoch is corrected and replicated', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 2]], { 'min.insync.replicas': '1' });
  await cluster.stopNode(2);
  const producer = cluster.producer();
  for (const value of ['a', 'b']) await cluster.wait(producer.send({ topic: 't', value }));
  await cluster.stopNode(1);
  const original = Buffer.from(cluster.disk(1).readFile(SEGMENT));
  const file = cluster.disk(1).open(SEGMENT, 'read-write');
  file.write(original.length / 2 + BatchField.partitionLeaderEpoch, Buffer.of(0x10));
  file.close();
  for (const id of [1, 2]) await cluster.startNode(id);
  await cluster.runFor(30_000);
  assert.equal(cluster.partition('t').isr.length, 2);
  for (const id of [1, 2]) assert.deepEqual(cluster.disk(id).readFile(SEGMENT), original);
});

test('a leader that has corrected an epoch for its follower keeps leading', async () => {
  const cluster = await VirtualBrokers.start();
  await cluster.createTopic('t', [[1, 2]], { 'min.insync.replicas': '1' });
  await cluster.stopNode(2);
  await cluster.stopNode(1);
  await cluster.startNode(1);
  const producer = cluster.producer();
  for (const value of ['a', 'b', 'c']) await cluster.wait(producer.send({ topic: 't', value }));
  const original = Buffer.from(cluster.disk(1).readFile(SEGMENT));
  const file = cluster.disk(1).open(SEGMENT, 'read-write');
  file.write(original.length / 3 + BatchField.partitionLeaderEpoch + 3, Buffer.of(0));
  file.close();
  cluster.disk(1).evict();
  const { leaderEpoch } = cluster.partition('t');
  await cluster.startNode(2);
  await cluster.runFor(30_000);
  assert.deepEqual([cluster.partition('t').isr.length, cluster.partition('t').leaderEpoch], [2, leaderEpoch]);
  assert.equal(cluster.lines.filter(isEvent('log.batch_epoch_corrected')).length, 1);
  for (const id of [1, 2]) assert.deepEqual(cluster.disk(id).readFile(SEGMENT), original);
});
