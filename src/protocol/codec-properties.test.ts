import assert from 'node:assert/strict';
import { before, after, suite, test } from 'node:test';
import * as fc from 'fast-check';
import { rounds } from '../../test/harness/rounds.ts';
import {
  allSchemas,
  allVersions,
  firstDifference,
  messageArbitrary,
  type MessageVector,
  readVectors,
} from '../../test/harness/data/schemas.ts';
import { codecOf } from './codec.ts';
import { ProtocolError } from './protocol-error.ts';
import type { MessageSpec } from './schema.ts';

const schemas = await allSchemas();
const vectors = readVectors<MessageVector>('messages.jsonl').filter((vector) => vector.case === 'full');

/** Generates a codec for a random message version and a value that is valid for it. */
const anyMessage = fc
  .constantFrom(...allVersions(schemas.values()))
  .chain(({ schema, version }) =>
    fc.tuple(fc.constant(codecOf(schema, version)), messageArbitrary(schema, version)),
  );

test('encoding round-trips and matches the predicted size', async () => {
  await fc.assert(
    fc.property(anyMessage, fc.nat(16), ([codec, value], headroomBytes) => {
      const size = codec.sizeOf(value);
      const bytes = codec.encode(value, headroomBytes);
      assert.equal(bytes.length, headroomBytes + size);
      const decoded = codec.decode(bytes, headroomBytes);
      assert.equal(codec.lastEnd, bytes.length);
      assert.equal(firstDifference(decoded, value), null);
      assert.deepEqual(
        codec.encode(decoded, headroomBytes).subarray(headroomBytes),
        bytes.subarray(headroomBytes),
      );
    }),
    { numRuns: rounds(3000) },
  );
});

test('the concatenated parts equal the single-buffer encoding', async () => {
  await fc.assert(
    fc.property(anyMessage, ([codec, value]) => {
      const parts = codec.encodeParts(value) as Buffer[];
      assert.deepEqual(Buffer.concat(parts), codec.encode(value));
    }),
    { numRuns: rounds(1000) },
  );
});

/**
 * Returns whether possibly corrupt input decodes successfully. Any error other than ProtocolError fails the
 * test.
 */
function tryDecode(vector: MessageVector, bytes: Buffer, end: number, label: string): boolean {
  const codec = codecOf(schemas.get(vector.name) as MessageSpec, vector.version);
  try {
    codec.decode(bytes, 0, end);
    return true;
  } catch (error) {
    assert(error instanceof ProtocolError, `${label}: ${String(error)}`);
    return false;
  }
}

suite('corrupt input', () => {
  // These tests throw about 100,000 errors, so skip capturing stack traces.
  const { stackTraceLimit } = Error;
  before(() => {
    Error.stackTraceLimit = 0;
  });
  after(() => {
    Error.stackTraceLimit = stackTraceLimit;
  });

  test('a message truncated at any position causes a ProtocolError', () => {
    for (const vector of vectors) {
      const bytes = Buffer.from(vector.hex, 'hex');
      for (let end = 0; end < bytes.length; end++) {
        const label = `${vector.name} v${vector.version} truncated at ${end}`;
        assert(!tryDecode(vector, bytes, end, label), label);
      }
    }
  });

  test('a message with overwritten bytes either decodes or causes a ProtocolError', () => {
    // Extreme int32 and varint values, which are likely to be read as invalid lengths.
    const patterns = ['7fffffff', 'ffffffff0f', 'ffffffff', '80000000', 'ff', '00'].map((hex) =>
      Buffer.from(hex, 'hex'),
    );
    for (const [index, vector] of vectors.entries()) {
      const bytes = Buffer.from(vector.hex, 'hex');
      // Use one pattern per vector. Each message has several vectors, so the patterns rotate.
      const pattern = patterns[index % patterns.length] as Buffer;
      for (let position = 0; position < bytes.length; position++) {
        const corrupted = Buffer.from(bytes);
        pattern.copy(corrupted, position);
        tryDecode(vector, corrupted, corrupted.length, `${vector.name} v${vector.version} at ${position}`);
      }
    }
  });

  test('corrupt lengths and counts do not cause allocations far beyond the input size', () => {
    const before = process.memoryUsage();
    for (const vector of vectors) {
      const bytes = Buffer.from(vector.hex, 'hex');
      for (let position = 0; position < bytes.length; position += 3) {
        const corrupted = Buffer.from(bytes);
        Buffer.from('7ffffffe0f', 'hex').copy(corrupted, position);
        tryDecode(vector, corrupted, corrupted.length, `${vector.name} v${vector.version} at ${position}`);
      }
    }
    const now = process.memoryUsage();
    const grownBytes = now.rss - before.rss + (now.external - before.external);
    assert(grownBytes < 256 * 1024 * 1024, `grew by ${grownBytes} bytes`);
  });
});
