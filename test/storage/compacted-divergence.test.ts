// The first remaining batch of an epoch may be past a divergence, so a copy needs the epoch's true start.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readAll } from '../../src/log/testing/log-harness.ts';
import { BATCH_HEADER_BYTES } from '../../src/records/batch.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

const SEGMENT_BYTES = 1 << 20;

for (const [divergedRecords, end, history] of [
  [1, 'inside', 'copied'],
  [6, 'beyond', 'copied'],
  [1, 'inside', 'lost the epochs of'],
  [1, 'inside', 'lost the epochs of and repaired'],
] as const)
  test(`a follower drops diverged records that end ${end} a gap of a leader that ${history} a compacted log`, async () => {
    const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers: [9] });
    await cluster.createTopic('t', [[1, 2, 3]], {
      'cleanup.policy': 'compact',
      'segment.bytes': String(SEGMENT_BYTES),
      'min.cleanable.dirty.ratio': '0.01',
      'min.insync.replicas': '1',
    });
    const logOf = (id: number) => cluster.broker(id).partition('t', 0)?.log ?? assert.fail();
    const producer = cluster.producer({ acks: 1, idempotent: false });
    const send = (key: string, sizeBytes = 1) =>
      cluster.wait(producer.send({ topic: 't', key, value: Buffer.alloc(sizeBytes) }));
    await send('shared');
    await cluster.runFor(6000);
    await cluster.stopNode(3);
    cluster.internet.block('n1', 'n2');
    for (let i = 0; i < divergedRecords; i++) await send('diverged');
    cluster.node(1).kill();
    cluster.internet.dropConnections('n1', 'n2');
    cluster.internet.heal();
    await cluster.waitUntil('broker 2 leads', () => cluster.partition('t').leader === 2);
    for (let i = 0; i < 4; i++) await send('k');
    for (let i = 0; i < 2; i++) await send(`large ${i}`, 0.6 * SEGMENT_BYTES);
    const { sizeBytes } = logOf(2);
    await cluster.waitUntil('the log is compacted', () => logOf(2).sizeBytes < sizeBytes);
    assert.equal(readAll(logOf(2)).length, 4);
    await cluster.startNode(3);
    await cluster.waitUntil('broker 3 has caught up', () => cluster.partition('t').isr.includes(3));
    if (history !== 'copied') {
      const { path } = logOf(3);
      const { disk } = cluster.node(3);
      await cluster.runFor(70_000);
      cluster.node(3).kill();
      await cluster.waitUntil('broker 3 has left', () => !cluster.partition('t').isr.includes(3));
      for (const { name } of disk.list(path))
        if (/^(header-evidence|leader-epoch-checkpoint)/.test(name)) disk.remove(`${path}/${name}`);
      if (history.endsWith('repaired')) {
        expectErrors(/replica.corrupt/);
        const file = disk.open(`${path}/${'0'.repeat(20)}.log`, 'open-or-create');
        file.write(BATCH_HEADER_BYTES + 4, Buffer.of(0xee));
        file.close();
      }
      await cluster.startNode(3);
      await cluster.waitUntil('broker 3 has rejoined', () => cluster.partition('t').isr.includes(3));
    }
    await cluster.stopNode(2);
    await cluster.startNode(1);
    await cluster.waitUntil('broker 1 has caught up', () => cluster.partition('t').isr.includes(1));
    assert.deepEqual(readAll(logOf(1)), readAll(logOf(3)));
  });
