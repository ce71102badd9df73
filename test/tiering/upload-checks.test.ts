/** A broker checks an upload before it deletes the local copy. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { zstdCompressSync } from 'node:zlib';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { TXN_ENTRY_BYTES } from '../../src/log/index/transaction-index.ts';
import { KEEP_LOCAL, range, startTiered } from './tiered-fixture.ts';

const truncate = (bytes: Buffer) => bytes.subarray(0, -1);
const replace = (pattern: RegExp, text: string) => (bytes: Buffer) =>
  Buffer.from(String(bytes).replace(pattern, text));

function changeProducerId(indexes: Buffer): Buffer {
  // Without a transaction index, the object ends with the text of the leader epoch checkpoint.
  if (!String(indexes).endsWith('\n')) indexes.writeBigInt64BE(999n, indexes.length - TXN_ENTRY_BYTES + 2);
  return indexes;
}

for (const [name, suffix, damage] of [
  ['a truncated .log object', '.log', truncate],
  ['a truncated .indexes object', '.indexes', truncate],
  ['a corrupt transaction index', '.indexes', changeProducerId],
  ['a truncated manifest', 'manifest', truncate],
  ['a manifest with the wrong segment size', 'manifest', replace(/(?<=FileSize":)\d+/, '1000')],
  ['a manifest that lacks a field', 'manifest', replace(/"timestamp"/, '"timestamq"')],
  ['a manifest with overlapping indexes', 'manifest', replace(/(?<=Snapshot":\{"position":)\d+/, '1')],
  ['a manifest that hides the aborts', 'manifest', replace(/(?<="transaction":)\{.*?\}/, 'null')],
] as const)
  test(`${name} is replaced before the local copies are deleted`, async () => {
    const f = await startTiered([1, 2], KEEP_LOCAL);
    await f.transact(2, 'abort');
    await f.produce(4);
    await f.cluster.runFor(3000);
    const { objects } = f.store;
    for (const [key, bytes] of objects) if (key.endsWith(suffix)) objects.set(key, damage(bytes));
    await f.alter({ 'local.retention.bytes': '1' });
    for (const id of [1, 2]) await f.awaitLocalStart(4, id);
    assert.deepEqual(await f.consume(), range(3, 7));
    assert.ok(f.cluster.node(1).log.some(({ event }) => event === 'tiering.segment_recopied'));
  });

/** Flips a bit near the end of an index in every upload. In `leaderEpoch`, that changes a start offset. */
function corruptIndexes(objects: Map<string, Buffer>, name: string): void {
  for (const [key, manifest] of objects) {
    if (!key.endsWith('manifest')) continue;
    const { position, size } = JSON.parse(String(manifest)).segmentIndexes[name];
    const indexes = objects.get(key.replace(/rsm-manifest$/, 'indexes')) ?? assert.fail();
    indexes.writeUInt8(indexes.readUInt8(position + size - 2) ^ 1, position + size - 2);
  }
}

for (const name of ['leaderEpoch', 'producerSnapshot'])
  test(`a corrupt ${name} index is replaced before the local copies are deleted`, async () => {
    const f = await startTiered([1, 2], KEEP_LOCAL);
    await f.produce(5);
    await f.cluster.runFor(3000);
    corruptIndexes(f.store.objects, name);
    await f.alter({ 'local.retention.bytes': '1' });
    for (const id of [1, 2]) await f.awaitLocalStart(4, id);
    const line = f.cluster.node(1).log.find(({ event }) => event === 'tiering.segment_recopied');
    assert.match(JSON.stringify(line ?? null), /indexes does not match its checksum/);
  });

test('a new replica waits while the leader epochs in the store are corrupt', async () => {
  const f = await startTiered([2]);
  await f.produce(5);
  await f.awaitLocalStart(4, 2);
  await f.cluster.runFor(3000);
  corruptIndexes(f.store.objects, 'leaderEpoch');
  await f.cluster.wait(alterReassignments(f.cluster.admin, [{ topic: 't', partition: 0, replicas: [2, 1] }]));
  await f.cluster.runFor(10_000);
  assert.deepEqual(f.cluster.partition('t').isr, [2]);
  corruptIndexes(f.store.objects, 'leaderEpoch');
  await f.cluster.runFor(30_000);
  assert.deepEqual(f.cluster.partition('t').isr, [2, 1]);
  assert.deepEqual(f.log(2).tier.epochs, f.log(1).tier.epochs);
});

test('indexes that are corrupted in transit delay local retention, but are not replaced', async () => {
  const f = await startTiered([1], KEEP_LOCAL);
  await f.transact(2, 'abort');
  await f.produce(4);
  await f.cluster.runFor(3000);
  f.store.faults.corruptionRate = 1;
  f.store.faults.affects = ({ key }) => key.endsWith('.indexes');
  await f.alter({ 'local.retention.bytes': '1' });
  await f.cluster.runFor(10_000);
  assert.equal(f.log(1).localStartOffset, 0);
  f.store.faults.corruptionRate = 0;
  await f.awaitLocalStart(4, 1);
  assert.ok(!f.cluster.node(1).log.some(({ event }) => event === 'tiering.segment_recopied'));
});

for (const missingBytes of [0, 1])
  test(`a compressed upload that lacks ${missingBytes} bytes stays readable after local retention`, async () => {
    const f = await startTiered([1], KEEP_LOCAL);
    await f.produce(5);
    await f.cluster.runFor(3000);
    const { objects } = f.store;
    const find = (suffix: string) => [...objects].find(([key]) => key.endsWith(suffix)) ?? assert.fail();
    const [[logKey, log], [manifestKey, manifest]] = [find('.log'), find('manifest')];
    const frame = zstdCompressSync(log);
    const sizes = zstdCompressSync(Buffer.from(Int32Array.of(1, frame.length).buffer).swap32());
    const edited = String(manifest)
      .replace('"compression":false', '"compression":true')
      .replace('"type":"fixed"', `"type":"variable","transformedChunks":"${sizes.toString('base64')}"`);
    objects.set(logKey, frame.subarray(0, frame.length - missingBytes)).set(manifestKey, Buffer.from(edited));
    await f.alter({ 'local.retention.bytes': '1' });
    await f.awaitLocalStart(4, 1);
    const isRecopied = f.cluster.node(1).log.some(({ event }) => event === 'tiering.segment_recopied');
    assert.equal(isRecopied, missingBytes > 0);
    assert.deepEqual(await f.consume(), range(0, 5));
  });
