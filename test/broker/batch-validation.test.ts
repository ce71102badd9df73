/**
 * Produce validation on a single node. Each invalid batch must get Kafka's error code and leave the log
 * byte-for-byte unchanged, and each valid boundary case must be appended. Producer sequences are covered by
 * `sequences.test.ts`.
 */
import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { BatchField } from '../../src/records/batch.ts';
import {
  recordsBlockOf,
  encodeFields,
  forgeBatch,
  rawRecord,
  patchBatch,
} from './helpers/malformed-batches.ts';
import { BrokerHarness, batchOf } from './helpers/broker-harness.ts';
import { Codec } from './helpers/protocol-constants.ts';
import { testInEnvs } from './helpers/test-env.ts';

interface TestCase {
  readonly name: string;
  readonly code: ErrorCode;
  readonly bytes: Buffer | null;
  readonly topic?: string;
  readonly version?: number;
  readonly acks?: number;
  readonly clientId?: string;
  /** Record indexes expected in the response's `recordErrors`. */
  readonly recordErrors?: readonly number[];
}

const { INVALID_RECORD, CORRUPT_MESSAGE, NONE } = ErrorCode;
const MAX_MESSAGE_BYTES = 2_000;
const HOUR_MS = 3_600_000;
const CODECS = [Codec.GZIP, Codec.SNAPPY, Codec.LZ4, Codec.ZSTD] as const;
const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;

const TOPICS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  t: { 'max.message.bytes': String(MAX_MESSAGE_BYTES), 'message.timestamp.before.max.ms': String(HOUR_MS) },
  compacted: { 'cleanup.policy': 'compact' },
  segments: { 'internal.segment.bytes': '500' },
  appendTime: { 'message.timestamp.type': 'LogAppendTime' },
  plain: { 'compression.type': 'uncompressed', 'max.message.bytes': String(MAX_MESSAGE_BYTES) },
};

/** Slow to build, so the environments share it. Its topic ignores the timestamp. */
let zstdBomb: Buffer | undefined;

function allCases(nowMs: number): TestCase[] {
  const validBatch = (values: readonly string[] = ['a', 'b', 'c'], timestampMs = nowMs): Buffer =>
    batchOf(values, {}, timestampMs);
  return [
    ...framingCases(validBatch),
    ...headerCases(validBatch, nowMs),
    ...recordCases(nowMs),
    ...decompressionCases(nowMs),
    ...timestampCases(validBatch, nowMs),
    ...policyCases(validBatch, nowMs),
    ...topicCases(validBatch),
  ];
}

type BatchFactory = (values?: readonly string[], timestampMs?: number) => Buffer;

function framingCases(validBatch: BatchFactory): TestCase[] {
  const corrupt = (change: (batch: Buffer) => void): Buffer => {
    const batch = validBatch();
    change(batch);
    return batch;
  };
  return [
    { name: 'no records', code: INVALID_RECORD, bytes: null },
    { name: 'no bytes', code: INVALID_RECORD, bytes: Buffer.alloc(0) },
    { name: 'two batches', code: INVALID_RECORD, bytes: Buffer.concat([validBatch(), validBatch()]) },
    ...[0, 1].map((magic) => ({
      name: `magic ${magic}`,
      code: INVALID_RECORD,
      bytes: corrupt((batch) => batch.writeInt8(magic, BatchField.magic)),
    })),
    {
      name: 'an unknown magic',
      code: CORRUPT_MESSAGE,
      bytes: corrupt((batch) => batch.writeInt8(3, BatchField.magic)),
    },
    {
      name: 'a wrong checksum',
      code: CORRUPT_MESSAGE,
      bytes: corrupt((batch) => batch.writeUInt32BE(1, BatchField.crc)),
    },
    // Kafka treats a partial batch as no batch at all.
    ...[1, 12, 17, 60, 70].map((bytes) => ({
      name: `a batch truncated to ${bytes} bytes`,
      code: INVALID_RECORD,
      bytes: validBatch().subarray(0, bytes),
    })),
    ...[-0x80000000, -1, 0, 13].map((length) => ({
      name: `a batch of length ${length}`,
      code: CORRUPT_MESSAGE,
      bytes: corrupt((batch) => batch.writeInt32BE(length, BatchField.batchLength)),
    })),
  ];
}

function headerCases(validBatch: BatchFactory, nowMs: number): TestCase[] {
  const patchedCase = (name: string, change: (batch: Buffer) => void): TestCase => ({
    name,
    code: INVALID_RECORD,
    bytes: patchBatch(validBatch(), change),
  });
  const countCase = (recordCount: number, lastOffsetDelta: number): TestCase =>
    patchedCase(`record count ${recordCount}, last offset delta ${lastOffsetDelta}`, (batch) => {
      batch.writeInt32BE(recordCount, BatchField.recordCount);
      batch.writeInt32BE(lastOffsetDelta, BatchField.lastOffsetDelta);
    });
  const attributesCase = (name: string, value: number, code: ErrorCode): TestCase => ({
    name,
    code,
    bytes: patchBatch(validBatch(), (batch) => batch.writeInt16BE(value, BatchField.attributes)),
  });
  return [
    patchedCase('a base offset of 1', (batch) => batch.writeInt32BE(1, BatchField.baseOffset + 4)),
    patchedCase('a negative base offset', (batch) => batch.writeInt32BE(-1, BatchField.baseOffset)),
    countCase(0, -1),
    countCase(0, 2),
    countCase(-1, -2),
    countCase(-0x80000000, 0x7fffffff),
    countCase(3, 3),
    countCase(3, 1),
    countCase(2, 1),
    countCase(4, 3),
    countCase(0x7fffffff, 0x7ffffffe),
    attributesCase('the control bit', 0x20, INVALID_RECORD),
    attributesCase('the control bit, compressed', 0x21, INVALID_RECORD),
    ...[5, 6, 7].map((codec) =>
      attributesCase(`codec ${codec}`, codec, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE),
    ),
    {
      name: 'a producer ID without a sequence',
      code: INVALID_RECORD,
      bytes: batchOf(['x'], { producerId: 5, producerEpoch: 0 }, nowMs),
    },
  ];
}

/**
 * Malformed record data. The arguments of `rawRecord` are the timestamp delta, offset delta, key length,
 * value length, header count, and then each header's key and value lengths. A length of -1 means null.
 */
const BAD_RECORDS: readonly (readonly [string, Buffer])[] = [
  ['nothing', Buffer.alloc(0)],
  ['a length past the end', encodeFields(100, Buffer.alloc(8))],
  ['a negative length', encodeFields(-1, Buffer.alloc(8))],
  ['a length of 0', encodeFields(0, rawRecord(0, 0, -1, -1, 0))],
  ['an unterminated length varint', Buffer.alloc(8, 0xff)],
  ['a length of 2^31 - 1', encodeFields(0x7fffffff, Buffer.alloc(8))],
  ['an unterminated timestamp delta', rawRecord(Buffer.alloc(11, 0x80))],
  ['an unterminated offset delta', rawRecord(0, Buffer.alloc(6, 0x80))],
  ['a key past the end', rawRecord(0, 0, 50, -1, 0)],
  ['a key of 2^31 - 1 bytes', rawRecord(0, 0, 0x7fffffff, -1, 0)],
  ['a value past the end', rawRecord(0, 0, -1, 50, 0)],
  ['a value of 2^31 - 1 bytes', rawRecord(0, 0, -1, 0x7fffffff, 0)],
  ['a negative header count', rawRecord(0, 0, -1, -1, -1)],
  ['a missing header', rawRecord(0, 0, -1, -1, 1)],
  ['2^31 - 1 headers', rawRecord(0, 0, -1, -1, 0x7fffffff)],
  ['a null header key', rawRecord(0, 0, -1, -1, 1, -1, -1)],
  ['a header key past the end', rawRecord(0, 0, -1, -1, 1, 9, -1)],
  ['a header value past the end', rawRecord(0, 0, -1, -1, 1, 0, 9)],
  ['an extra byte inside the record', rawRecord(0, 0, -1, -1, 0, 0)],
  ['an extra byte after the record', encodeFields(rawRecord(0, 0, -1, -1, 0), 0)],
  [
    'more records than the record count',
    encodeFields(rawRecord(0, 0, -1, -1, 0), rawRecord(0, 1, -1, -1, 0)),
  ],
];

function recordCases(nowMs: number): TestCase[] {
  const cases: TestCase[] = [];
  for (const codec of [Codec.NONE, ...CODECS] as const) {
    const addCase = (name: string, code: ErrorCode, block: Buffer, raw = false): void => {
      cases.push({
        name: `${CODEC_NAMES[codec]}: ${name}`,
        code,
        bytes: forgeBatch(block, { codec, raw, timestampMs: nowMs }),
      });
    };
    for (const [name, block] of BAD_RECORDS) addCase(name, INVALID_RECORD, block);
    if (codec === Codec.NONE) continue;
    const inner = batchOf(['x'], {}, nowMs);
    addCase('a nested batch', INVALID_RECORD, inner);
    const nested = forgeBatch(recordsBlockOf(inner), { codec: Codec.GZIP, timestampMs: nowMs });
    addCase('a nested compressed batch', INVALID_RECORD, nested);
    addCase(
      'records that are compressed twice',
      INVALID_RECORD,
      recordsBlockOf(forgeBatch(recordsBlockOf(inner), { codec })),
    );
    addCase('an uncompressed payload', CORRUPT_MESSAGE, recordsBlockOf(inner), true);
    addCase('an empty payload', CORRUPT_MESSAGE, Buffer.alloc(0), true);
    const compressed = recordsBlockOf(forgeBatch(recordsBlockOf(inner), { codec }));
    addCase('a truncated payload', CORRUPT_MESSAGE, compressed.subarray(0, compressed.length >> 1), true);
  }
  return cases;
}

function decompressionCases(nowMs: number): TestCase[] {
  const singleRecord = (codec: CompressionCodec, valueBytes: number): Buffer =>
    forgeBatch(rawRecord(0, 0, -1, valueBytes, Buffer.alloc(valueBytes), 0), { codec, timestampMs: nowMs });
  return [
    ...([Codec.GZIP, Codec.ZSTD] as const).map((codec) => ({
      name: `${CODEC_NAMES[codec]}: an 800 kB record that compresses below the limit`,
      code: NONE,
      bytes: singleRecord(codec, 800_000),
    })),
    ...CODECS.map((codec) => ({
      name: `${CODEC_NAMES[codec]}: a batch that exceeds the limit when stored uncompressed`,
      code: ErrorCode.MESSAGE_TOO_LARGE,
      topic: 'plain',
      bytes: singleRecord(codec, 3_000),
    })),
    ...CODECS.map((codec) => ({
      name: `${CODEC_NAMES[codec]}: non-sequential offset deltas`,
      code: NONE,
      bytes: forgeBatch(Buffer.concat([rawRecord(0, 7, -1, -1, 0), rawRecord(0, -3, -1, -1, 0)]), {
        codec,
        count: 2,
        timestampMs: nowMs,
      }),
    })),
    {
      name: 'zstd: a few kilobytes that expand to more than 128 MiB',
      code: ErrorCode.MESSAGE_TOO_LARGE,
      topic: 'appendTime',
      bytes: (zstdBomb ??= singleRecord(Codec.ZSTD, 135_000_000)),
    },
  ];
}

function timestampCases(validBatch: BatchFactory, nowMs: number): TestCase[] {
  return [
    {
      name: 'a timestamp too far in the past',
      code: ErrorCode.INVALID_TIMESTAMP,
      bytes: validBatch(['x'], nowMs - HOUR_MS - 60_000),
      recordErrors: [0],
    },
    {
      name: 'a past timestamp just within the limit',
      code: NONE,
      bytes: validBatch(['x'], nowMs - HOUR_MS + 60_000),
    },
    {
      name: 'a timestamp too far in the future',
      code: ErrorCode.INVALID_TIMESTAMP,
      bytes: validBatch(['x', 'y'], nowMs + HOUR_MS + 60_000),
      recordErrors: [0, 1],
    },
    { name: 'no timestamp', code: NONE, bytes: validBatch(['x'], -1) },
    {
      name: 'a future timestamp on a LogAppendTime topic',
      code: NONE,
      topic: 'appendTime',
      bytes: validBatch(['x'], nowMs + 9 * HOUR_MS),
    },
    {
      name: 'a client batch with the LogAppendTime attribute',
      code: ErrorCode.INVALID_TIMESTAMP,
      topic: 'appendTime',
      bytes: batchOf(['x'], { logAppendTimeMs: nowMs }, nowMs),
      recordErrors: [0],
    },
  ];
}

function policyCases(validBatch: BatchFactory, nowMs: number): TestCase[] {
  const recordsWithKeys = (...present: boolean[]): Buffer =>
    Buffer.concat(
      present.map((hasKey, i) =>
        hasKey ? rawRecord(0, i, 1, Buffer.from('k'), -1, 0) : rawRecord(0, i, -1, -1, 0),
      ),
    );
  const batchWithKeys = (codec: CompressionCodec, ...present: boolean[]): Buffer =>
    forgeBatch(recordsWithKeys(...present), { codec, count: present.length, timestampMs: nowMs });
  // Builds a batch of exactly `bytes` bytes. The 2 accounts for the varint lengths of the record and its
  // value, which are each one byte longer than for an empty value.
  const batchOfSize = (bytes: number): Buffer =>
    validBatch(['v'.repeat(bytes - validBatch(['']).length - 2)]);
  return [
    {
      name: 'zstd before version 7',
      code: ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      version: 6,
      bytes: forgeBatch(recordsBlockOf(validBatch(['x'])), { codec: Codec.ZSTD, timestampMs: nowMs }),
    },
    { name: 'acks 2', code: ErrorCode.INVALID_REQUIRED_ACKS, acks: 2, bytes: validBatch() },
    { name: 'acks -2', code: ErrorCode.INVALID_REQUIRED_ACKS, acks: -2, bytes: validBatch() },
    { name: 'a batch of exactly max.message.bytes', code: NONE, bytes: batchOfSize(MAX_MESSAGE_BYTES) },
    {
      name: 'one byte over max.message.bytes',
      code: ErrorCode.MESSAGE_TOO_LARGE,
      bytes: batchOfSize(MAX_MESSAGE_BYTES + 1),
    },
    { name: 'a batch of exactly the segment size', code: NONE, topic: 'segments', bytes: batchOfSize(500) },
    {
      name: 'one byte over the segment size',
      code: ErrorCode.RECORD_LIST_TOO_LARGE,
      topic: 'segments',
      bytes: batchOfSize(501),
    },
    ...([Codec.NONE, Codec.GZIP, Codec.ZSTD] as const).map((codec) => ({
      name: `${CODEC_NAMES[codec]}: records without a key on a compacted topic`,
      code: INVALID_RECORD,
      topic: 'compacted',
      bytes: batchWithKeys(codec, true, false, true, false),
      recordErrors: [1, 3],
    })),
    {
      name: 'records without a key on a compacted topic, before version 8',
      code: INVALID_RECORD,
      topic: 'compacted',
      version: 7,
      bytes: batchWithKeys(Codec.NONE, false),
      recordErrors: [],
    },
    {
      name: 'only records with keys',
      code: NONE,
      topic: 'compacted',
      bytes: batchWithKeys(Codec.NONE, true, true),
    },
  ];
}

function topicCases(validBatch: BatchFactory): TestCase[] {
  return [
    {
      name: 'an internal topic',
      code: ErrorCode.INVALID_TOPIC_EXCEPTION,
      topic: '__consumer_offsets',
      bytes: validBatch(),
    },
    {
      // This client ID may write to internal topics, but the topic does not exist yet.
      name: 'an internal topic with the admin client ID',
      code: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      topic: '__consumer_offsets',
      clientId: '__admin_client',
      bytes: validBatch(),
    },
    {
      name: 'a topic that does not exist',
      code: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      topic: 'nowhere',
      bytes: validBatch(),
    },
  ];
}

testInEnvs(
  "invalid batches get Kafka's error code and leave the log unchanged, while valid ones are appended",
  async (env) => {
    const harness = await BrokerHarness.open(env, { 'auto.create.topics.enable': 'false' });
    for (const [name, configs] of Object.entries(TOPICS)) await harness.createTopic(name, 1, configs);
    const cases = allCases(env.wallMs());
    assert.equal(new Set(cases.map(({ name }) => name)).size, cases.length, 'case names are unique');
    const endOffsets = new Map<string, number>();
    for (const {
      name,
      code,
      bytes,
      topic = 't',
      version = 12,
      acks = -1,
      clientId = 'test',
      recordErrors,
    } of cases) {
      const topicExists = topic in TOPICS;
      const before = topicExists ? env.segmentBytes(`${topic}-0`) : null;
      const result = await harness.produce(topic, bytes, { version, acks, clientId });
      assert.equal(errorName(result.errorCode), errorName(code), name);
      if (recordErrors !== undefined)
        assert.deepEqual(
          result.recordErrors.map(({ batchIndex }) => batchIndex),
          recordErrors,
          name,
        );
      if (!topicExists) continue;
      const endOffset = endOffsets.get(topic) ?? 0;
      const { highWatermark } = await harness.fetch(topic, 0);
      if (code === NONE) {
        assert.equal(result.baseOffset, endOffset, name);
        assert.ok(highWatermark > endOffset, name);
      } else {
        assert.equal(result.baseOffset, -1, name);
        assert.equal(highWatermark, endOffset, `${name}: the high watermark is unchanged`);
        assert.ok(
          env.segmentBytes(`${topic}-0`).equals(before as Buffer),
          `${name}: the segment bytes are unchanged`,
        );
      }
      endOffsets.set(topic, highWatermark);
    }
    assert.deepEqual(
      env.lines.filter(({ level }) => level === 'error' || level === 'warn').map(({ message }) => message),
      [],
    );
  },
);
