import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { codecOf } from '../../protocol/codec.ts';
import { RemoteLogSegmentMetadataRecord } from '../../protocol/records/remote-log-segment-metadata-record.ts';
import { RemoteLogSegmentMetadataUpdateRecord } from '../../protocol/records/remote-log-segment-metadata-update-record.ts';
import { segmentRecord } from '../../tiering/metadata/metadata-records.ts';
import { RemoteCatalog } from '../../tiering/metadata/remote-catalog.ts';
import type { RemoteSegment, SegmentState } from '../../tiering/metadata/remote-segment.ts';
import { metadataPartitionFor } from './metadata-partitions.ts';

function kafkaRecords(variant: string) {
  const url = new URL(`../../../testdata/tiering/${variant}/metadata-records.txt`, import.meta.url);
  return readFileSync(url, 'utf8')
    .trim()
    .split('\n')
    .map((line) => {
      const [partition, hex = ''] = line.split(' ');
      const bytes = Buffer.from(hex, 'hex');
      const schema = bytes[1] === 0 ? RemoteLogSegmentMetadataRecord : RemoteLogSegmentMetadataUpdateRecord;
      return {
        metadataPartition: Number(partition),
        bytes,
        value: codecOf(schema, 0).decode(bytes, 3, bytes.length),
      };
    });
}

function newCatalog() {
  return new RemoteCatalog({ brokerId: 0, hasTopic: () => true, onSegmentRemoved: () => {} });
}

for (const variant of ['plain', 'compressed'])
  test(`the records of Kafka's ${variant} uploads are partitioned and encoded identically`, () => {
    const catalog = newCatalog();
    const segments = new Map<string, RemoteSegment>();
    for (const { metadataPartition, bytes, value } of kafkaRecords(variant)) {
      const { id, topicIdPartition } = value.remoteLogSegmentId;
      catalog.replay(bytes);
      const remote = catalog.get({ topicId: topicIdPartition.id, partition: topicIdPartition.partition });
      assert.ok(remote !== null);
      assert.equal(metadataPartitionFor(remote, 50), metadataPartition);
      const segment = segments.get(id) ?? remote.pending.get(id)?.segment ?? assert.fail();
      segments.set(id, segment);
      const origin = { brokerId: value.brokerId, eventTimestampMs: value.eventTimestampMs };
      assert.deepEqual(
        segmentRecord(remote, segment, value.remoteLogSegmentState as SegmentState, origin),
        bytes,
      );
    }
    assert.equal(segments.size, 6);
  });

test('duplicated records change nothing', () => {
  const catalog = newCatalog();
  const records = kafkaRecords('plain');
  for (const { bytes } of [...records, ...records].flatMap((record) => [record, record]))
    catalog.replay(bytes);
  const remaining = [...catalog.partitions()].filter(({ isEmpty }) => !isEmpty);
  assert.deepEqual(
    remaining.map(({ topic, finished, pending }) => [
      topic,
      finished.map(({ endOffset }) => endOffset),
      pending.size,
    ]),
    [['orders', [7, 15], 0]],
  );
});
