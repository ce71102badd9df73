import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isHeaderEvidenceFile } from '../../src/log/segment/header-evidence.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { isEvent } from '../harness/logged-events.ts';

expectErrors('log.records_missing_between_segments', 'replica.corrupt');

test('a repair restores the epochs of a lost segment', async () => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2, 3], controllers: [9] });
  await cluster.createTopic('t', [[1, 2, 3]], { 'segment.bytes': String(1 << 20) });
  const producer = cluster.producer();
  const logOf = (id: number) => cluster.broker(id).partition('t', 0)?.log ?? assert.fail();
  const epochsOf = (id: number) =>
    Array.from({ length: logOf(id).logEndOffset }, (_, offset) => logOf(id).epochOfOffset(offset));
  // The large records start a segment each, and every record has its own epoch.
  for (const sizeBytes of [1_000_000, 100_000, 100, 100, 100, 100, 100, 100, 1_000_000]) {
    const { leader } = cluster.partition('t');
    await cluster.stopNode(leader);
    await cluster.startNode(leader);
    await cluster.waitUntil('the ISR is full', () => cluster.partition('t').isr.length === 3);
    await cluster.wait(producer.send({ topic: 't', value: Buffer.alloc(sizeBytes) }));
  }
  const lostSegment = logOf(3).segments[1]?.file.path ?? assert.fail();
  await cluster.stopNode(3);
  const disk = cluster.disk(3);
  disk.remove(lostSegment);
  for (const { name } of disk.list(`${LOG_DIR}/t-0`))
    if (name === 'leader-epoch-checkpoint' || isHeaderEvidenceFile(name))
      disk.remove(`${LOG_DIR}/t-0/${name}`);
  await cluster.startNode(3);
  await cluster.waitUntil('the repair ends', () => cluster.lines.some(isEvent('replica.repaired')), 2000);
  assert.equal(new Set(epochsOf(3)).size, 9);
  assert.deepEqual(epochsOf(3), epochsOf(cluster.partition('t').leader));
});
