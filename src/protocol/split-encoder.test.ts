import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { codecOf } from './codec.ts';
import { MetadataResponse } from './messages/metadata.ts';
import type { InputOf } from './schema.ts';
import { elementSpec, SplitEncoder } from './split-encoder.ts';

const responseEncoder = new SplitEncoder(MetadataResponse, 'topics');
const topicEncoder = new SplitEncoder(elementSpec(MetadataResponse, 'topics'), 'partitions');

const int32 = fc.integer({ min: -1, max: 1 << 30 });
const partition = fc.record({
  errorCode: fc.integer({ min: 0, max: 100 }),
  partitionIndex: int32,
  leaderId: int32,
  leaderEpoch: int32,
  replicaNodes: fc.array(int32, { maxLength: 3 }),
  isrNodes: fc.array(int32, { maxLength: 3 }),
  offlineReplicas: fc.array(int32, { maxLength: 3 }),
});
const topic = fc.record({
  errorCode: fc.constant(0),
  name: fc.string({ maxLength: 8 }),
  isInternal: fc.boolean(),
  // Covers lengths around the boundary between one- and two-byte varints.
  partitions: fc.oneof(
    fc.array(partition, { maxLength: 5 }),
    fc.array(partition, { minLength: 126, maxLength: 129 }),
  ),
});
const body: fc.Arbitrary<InputOf<typeof MetadataResponse>> = fc.record({
  brokers: fc.array(fc.record({ nodeId: int32, host: fc.string({ maxLength: 9 }), port: int32 }), {
    maxLength: 3,
  }),
  clusterId: fc.option(fc.string({ maxLength: 5 })),
  controllerId: int32,
  topics: fc.array(topic, { maxLength: 4 }),
});

test('the concatenated chunks equal the unsplit encoding for any version and chunk size', async () => {
  const { versions } = MetadataResponse;
  const last = Number(versions.slice(versions.indexOf('-') + 1));
  await fc.assert(
    fc.property(
      body,
      fc.integer({ min: 0, max: last }),
      fc.integer({ min: 1, max: 60 }),
      (value, version, size) => {
        const chunks = [responseEncoder.head(version, value, value.topics.length)];
        for (const [i, entry] of value.topics.entries()) {
          // Encode every other topic whole, and split the rest again around their partitions.
          if (i % 2 === 0) {
            chunks.push(responseEncoder.elements(version, [entry]));
            continue;
          }
          chunks.push(topicEncoder.head(version, entry, entry.partitions.length));
          for (let start = 0; start < entry.partitions.length; start += size)
            chunks.push(topicEncoder.elements(version, entry.partitions.slice(start, start + size)));
          chunks.push(topicEncoder.tail(version, entry));
        }
        chunks.push(responseEncoder.tail(version, value));
        const expected = codecOf(MetadataResponse, version).encode(value);
        assert.equal(Buffer.concat(chunks).toString('hex'), expected.toString('hex'));
      },
    ),
    { numRuns: 200 },
  );
});

test('splitting on a field that the schema lacks is rejected', () => {
  assert.throws(() => new SplitEncoder(MetadataResponse, 'partitions'), /has no field/);
});
