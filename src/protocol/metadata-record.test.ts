import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  METADATA_RECORDS,
  metadataRecordSchema,
} from './metadata-record.ts';
import { ProtocolError } from './protocol-error.ts';
import { PartitionRecord } from './records/partition-record.ts';
import { TopicRecord } from './records/topic-record.ts';

/** Written by Kafka's MetadataRecordSerde. */
const GOLDEN = '01020004666f6f0102030405060708090a0b0c0d0e0f1000';

test('a record round-trips with the same framing as Kafka', () => {
  const value = { name: 'foo', topicId: 'AQIDBAUGBwgJCgsMDQ4PEA' };
  assert.equal(encodeMetadataRecord(TopicRecord, 0, value).toString('hex'), GOLDEN);
  const padded = Buffer.from(`ffff${GOLDEN}ff`, 'hex');
  const decoded = decodeMetadataRecord(padded, 2, padded.length - 1);
  assert.deepEqual(decoded, { schema: TopicRecord, version: 0, value });
});

test('every metadata record has a unique type ID and can be looked up by it', () => {
  const schemas = Object.entries(METADATA_RECORDS);
  assert.equal(schemas.length, 27);
  for (const [name, schema] of schemas) {
    assert.equal(schema.name, name);
    assert.equal(metadataRecordSchema(schema.apiKey as number), schema);
  }
  // No record has type 6.
  assert.equal(metadataRecordSchema(6), null);
});

test('decoding reports the version that a record was encoded with', () => {
  const value = {
    topicId: 'AQIDBAUGBwgJCgsMDQ4PEA',
    replicas: [1],
    isr: [1],
    removingReplicas: [],
    addingReplicas: [],
  };
  for (const version of [0, 1, 2]) {
    const decoded = decodeMetadataRecord(encodeMetadataRecord(PartitionRecord, version, value));
    assert.equal(decoded.version, version);
    assert.equal(decoded.schema, PartitionRecord);
  }
});

test('an unknown frame version, type or version, truncation and trailing bytes are rejected', () => {
  const bad = [
    `02${GOLDEN.slice(2)}`, // frame version 2
    `0106${GOLDEN.slice(4)}`, // record type 6
    `010201${GOLDEN.slice(6)}`, // TopicRecord version 1
    `${GOLDEN}00`, // trailing byte
    '01ffffffff0f00', // record type 2^32 - 1
  ];
  for (let end = 0; end < GOLDEN.length; end += 2) bad.push(GOLDEN.slice(0, end));
  for (const hex of bad) {
    assert.throws(() => decodeMetadataRecord(Buffer.from(hex, 'hex')), ProtocolError, hex);
  }
});
