import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { offsetFileName } from '../../src/log/directory/file-names.ts';
import { BatchField } from '../../src/records/batch.ts';
import { LOG_DIR, VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('replica.corrupt', 'replica.unrepairable', 'log.records_missing_in_segment');

const SEGMENT = `${LOG_DIR}/t-0/${offsetFileName(0, '.log')}`;
const OFFSETS = [0, 1, 2, 3];
const LOW_BYTE = { 'base offset': BatchField.baseOffset + 7, epoch: BatchField.partitionLeaderEpoch + 3 };

for (const [field, batch, replicas] of [
  ['base offset', 1, [1, 2, 3]],
  ['epoch', 3, [1, 2, 3]],
  ['epoch', 3, [1]],
] as const)
  test(`a consumer reads fresh records whose ${field} the device corrupted, RF ${replicas.length}`, async () => {
    const cluster = await VirtualBrokers.start();
    await cluster.createTopic('t', [[...replicas]]);
    const producer = cluster.producer();
    for (const offset of OFFSETS) await cluster.wait(producer.send({ topic: 't', value: String(offset) }));
    const disk = cluster.disk(1);
    const original = disk.readFile(SEGMENT);
    const file = disk.open(SEGMENT, 'read-write');
    file.write((batch * original.length) / OFFSETS.length + LOW_BYTE[field], Buffer.of(2));
    file.close();
    disk.evict();

    const consumer = new Consumer(cluster.clientPorts, cluster.clientOptions);
    consumer.assign([{ topic: 't', partition: 0, offset: 0 }]);
    const chunks = [];
    for (const _ of OFFSETS) chunks.push(...(await cluster.wait(consumer.fetch(10_000))));
    const read = chunks.flatMap(({ records }) => records.map(({ offset, value }) => [offset, Number(value)]));
    assert.deepEqual(read, [...OFFSETS.entries()]);
    if (replicas.length === 1) return;
    assert.equal(chunks.at(-1)?.leaderEpoch, 0);
    assert.deepEqual(disk.readFile(SEGMENT), original);
  });
