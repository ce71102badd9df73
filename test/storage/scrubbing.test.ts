import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('replica.corrupt');

test('the scrubber gets a corrupt follower and a corrupt leader repaired without any reader', async () => {
  const cluster = await VirtualBrokers.start({ 'odradek.log.scrub.interval.ms': '5000' });
  await cluster.createTopic('t', [[1, 2, 3]], { 'segment.bytes': String(1 << 20) });
  const producer = cluster.producer();
  for (let i = 0; i < 3; i++) await cluster.wait(producer.send({ topic: 't', value: Buffer.alloc(400_000) }));
  const path = `${LOG_DIR}/t-0/${'0'.repeat(20)}.log`;
  const original = cluster.disk(3).readFile(path);
  for (const id of [2, 1]) {
    const file = cluster.disk(id).open(path, 'read-write');
    file.write(600_000, Buffer.of(1));
    file.close();
    const log = cluster.broker(id).partition('t', 0)?.log;
    await cluster.waitUntil('the segment is replaced', () => log?.corruption.repairCount === 1);
    await cluster.waitUntil('all replicas are in sync', () => cluster.partition('t').isr.length === 3);
    assert.ok(cluster.disk(id).readFile(path).equals(original));
    assert.match(await cluster.metrics(id), /^odradek_log_scrub_corrupt_segments_total\S* 1$/m);
  }
});

test('a segment that is corrupt on the device but intact in the page cache is rewritten', async () => {
  const cluster = await VirtualBrokers.start({ 'odradek.log.scrub.interval.ms': '5000' });
  await cluster.createTopic('t', [[1, 2, 3]], { 'segment.bytes': String(1 << 20) });
  const producer = cluster.producer();
  for (let i = 0; i < 3; i++) await cluster.wait(producer.send({ topic: 't', value: Buffer.alloc(400_000) }));
  const path = `${LOG_DIR}/t-0/${'0'.repeat(20)}.log`;
  for (const id of [2, 1]) {
    const disk = cluster.disk(id);
    const corruptInode = disk.tree.find(path);
    const readUncached = disk.readUncached.bind(disk);
    disk.readUncached = (name, position, lengthBytes, done) =>
      readUncached(name, position, lengthBytes, (result) =>
        done(
          Buffer.isBuffer(result) && disk.tree.find(name) === corruptInode
            ? result.fill(1, 100, 101)
            : result,
        ),
      );
    await cluster.runFor(20_000);
    assert.match(await cluster.metrics(id), /^odradek_log_scrub_corrupt_segments_total\S* 1$/m);
    assert.equal(cluster.partition('t').isr.length, 3);
    assert.ok(disk.readFile(path).equals(cluster.disk(3).readFile(path)));
  }
});
