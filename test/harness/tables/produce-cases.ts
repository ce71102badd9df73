import type { Compute } from '../../../src/io/compute.ts';
import { BATCH_HEADER_BYTES, BatchField, computeBatchCrc } from '../../../src/records/batch.ts';
import { type BatchInput, buildBatch } from '../../../src/records/builder.ts';
import { compressedCases } from './compression-cases.ts';

/** A named value for the `records` field of a Produce request. */
export interface ProduceCase {
  readonly name: string;
  readonly bytes: Buffer;
}

/**
 * Returns valid and invalid batches for a topic with `max.message.bytes=10000`. They must be produced in
 * order, because a response may depend on earlier batches.
 */
export function produceCases(compute: Compute, nowMs: number): ProduceCase[] {
  const factory = new BatchFactory(compute, nowMs);
  return [
    ...framingCases(factory),
    ...headerCases(factory),
    ...recordCases(factory),
    ...timestampCases(factory),
    ...compressedCases(compute, nowMs),
    ...producerCases(factory),
  ];
}

class BatchFactory {
  readonly #compute: Compute;
  readonly nowMs: number;

  constructor(compute: Compute, nowMs: number) {
    this.#compute = compute;
    this.nowMs = nowMs;
  }

  /** Returns a valid batch. By default it has three records with two-byte values and the same timestamp. */
  valid(input: Partial<BatchInput> = {}, timestampMs = this.nowMs): Buffer {
    const defaultRecords = [0, 1, 2].map((i) => ({ key: null, value: Buffer.from(`v${i}`), timestampMs }));
    return buildBatch({ records: defaultRecords, ...input }, this.#compute);
  }

  /** Returns a batch with one record whose value has `valueBytes` bytes. */
  withValueSize(valueBytes: number): Buffer {
    return this.valid({ records: [{ key: null, value: Buffer.alloc(valueBytes), timestampMs: this.nowMs }] });
  }

  /** Returns a modified batch without updating its CRC. */
  modified(change: (batch: Buffer) => void): Buffer {
    const batch = this.valid();
    change(batch);
    return batch;
  }

  /** Returns a modified batch with a recomputed CRC. */
  modifiedWithCrc(change: (batch: Buffer) => void): Buffer {
    const batch = this.modified(change);
    batch.writeUInt32BE(computeBatchCrc(this.#compute, batch, 0, batch.length), BatchField.crc);
    return batch;
  }
}

function framingCases(factory: BatchFactory): ProduceCase[] {
  const size = factory.valid().length;
  const truncated = (bytes: number) => ({
    name: `${bytes} bytes of a batch of ${size}`,
    bytes: factory.valid().subarray(0, bytes),
  });
  const length = (value: number) => ({
    name: `batch length ${value}`,
    bytes: factory.modified((batch) => batch.writeInt32BE(value, BatchField.batchLength)),
  });
  const magic = (value: number) => ({
    name: `magic ${value}`,
    bytes: factory.modified((batch) => batch.writeInt8(value, BatchField.magic)),
  });
  const withTrailer = (name: string, tail: Buffer) => ({
    name: `a batch and ${name}`,
    bytes: Buffer.concat([factory.valid(), tail]),
  });
  return [
    { name: 'one batch', bytes: factory.valid() },
    { name: 'nothing', bytes: Buffer.alloc(0) },
    ...[5, 11, 12, 13, 16, 17, 30, 50, 60, 61, size - 1].map(truncated),
    ...[-0x80000000, -1, 0, 13, 14, 48, size - 13, size - 11].map(length),
    ...[-1, 0, 1, 3].map(magic),
    { name: 'half a batch of magic 3', bytes: magic(3).bytes.subarray(0, 50) },
    { name: 'half a batch of magic 1', bytes: magic(1).bytes.subarray(0, 50) },
    withTrailer('1 byte', Buffer.alloc(1)),
    withTrailer('11 bytes', Buffer.alloc(11)),
    withTrailer('12 zero bytes', Buffer.alloc(12)),
    withTrailer('30 zero bytes', Buffer.alloc(30)),
    withTrailer('half a batch', factory.valid().subarray(0, 40)),
    withTrailer('half a batch of magic 9', magic(9).bytes.subarray(0, 40)),
    withTrailer('another batch', factory.valid()),
    withTrailer('another batch with a wrong checksum', withInvalidCrc(factory)),
    { name: 'a wrong checksum', bytes: withInvalidCrc(factory) },
  ];
}

function withInvalidCrc(factory: BatchFactory): Buffer {
  return factory.modified((batch) => batch.writeUInt8((batch.at(-2) ?? 0) ^ 0xff, batch.length - 2));
}

function headerCases(factory: BatchFactory): ProduceCase[] {
  const counts = (recordCount: number, lastOffsetDelta: number) => ({
    name: `record count ${recordCount}, last offset delta ${lastOffsetDelta}`,
    bytes: factory.modifiedWithCrc((batch) => {
      batch.writeInt32BE(recordCount, BatchField.recordCount);
      batch.writeInt32BE(lastOffsetDelta, BatchField.lastOffsetDelta);
    }),
  });
  const attributes = (value: number, name: string) => ({
    name: `attributes: ${name}`,
    bytes: factory.modifiedWithCrc((batch) => batch.writeInt16BE(value, BatchField.attributes)),
  });
  return [
    { name: 'base offset 5', bytes: factory.modifiedWithCrc((batch) => batch.writeInt32BE(5, 4)) },
    counts(0, 2),
    counts(-1, 2),
    counts(3, 7),
    counts(2, 2),
    counts(4, 3),
    counts(2, 1),
    attributes(0x20, 'control'),
    attributes(0x10, 'transactional, without a producer id'),
    attributes(0x08, 'LogAppendTime'),
    attributes(0x40, 'delete horizon'),
    attributes(0x7f80, 'all unused bits'),
    attributes(5, 'codec 5'),
    attributes(7, 'codec 7'),
    attributes(1, 'gzip, with uncompressed records'),
    attributes(2, 'snappy, with uncompressed records'),
    attributes(3, 'lz4, with uncompressed records'),
    attributes(4, 'zstd, with uncompressed records'),
    { name: 'the largest batch that is allowed', bytes: factory.withValueSize(9_929) },
    { name: 'a batch one byte too large', bytes: factory.withValueSize(9_930) },
  ];
}

/**
 * Returns batches with one byte of the first record overwritten. A record's fields are length, attributes,
 * timestamp delta, offset delta, key length, value length, value and header count. Varints are
 * zigzag-encoded, so 8 means 4 and 1 means -1.
 */
function recordCases(factory: BatchFactory): ProduceCase[] {
  const record = (name: string, position: number, value: number) => ({
    name: `first record: ${name}`,
    bytes: factory.modifiedWithCrc((batch) => batch.writeUInt8(value, BATCH_HEADER_BYTES + position)),
  });
  return [
    record('length past the end', 0, 126),
    record('negative length', 0, 1),
    record('attributes 9', 1, 9),
    record('offset delta 4', 3, 8),
    record('key length -2', 4, 3),
    record('value length past the end', 5, 126),
    record('negative header count', 8, 1),
    record('header count 1 without a header', 8, 2),
  ];
}

function timestampCases(factory: BatchFactory): ProduceCase[] {
  const withTimestamp = (name: string, timestampMs: number) => ({
    name: `timestamps: ${name}`,
    bytes: factory.valid({}, timestampMs),
  });
  const withHeaderField = (name: string, field: number, value: bigint) => ({
    name: `timestamps: ${name}`,
    bytes: factory.modifiedWithCrc((batch) => batch.writeBigInt64BE(value, field)),
  });
  const minuteMs = 60_000;
  return [
    withTimestamp('none', -1),
    withTimestamp('-2', -2),
    withTimestamp('0', 0),
    withTimestamp('a day ago', factory.nowMs - 1_440 * minuteMs),
    withTimestamp('in 50 minutes', factory.nowMs + 50 * minuteMs),
    withTimestamp('in 70 minutes', factory.nowMs + 70 * minuteMs),
    withHeaderField('max timestamp matches no record', BatchField.maxTimestamp, 5n),
    withHeaderField('max timestamp of -1', BatchField.maxTimestamp, -1n),
    withHeaderField('past 2^53', BatchField.baseTimestamp, 2n ** 60n),
  ];
}

function producerCases(factory: BatchFactory): ProduceCase[] {
  const producer = (producerId: number, producerEpoch: number, baseSequence: number, note = '') => ({
    name: `producer ${producerId}, epoch ${producerEpoch}, sequence ${baseSequence}${note}`,
    bytes: factory.valid({ producerId, producerEpoch, baseSequence }),
  });
  return [
    producer(-1, 3, 4),
    producer(5, -1, 0),
    producer(6, 0, -1),
    producer(7, 0, 0),
    producer(7, 0, 0, ', again'),
    producer(7, 0, 3),
    producer(7, 0, 2),
    producer(7, 0, 9),
    producer(7, 1, 3),
    producer(7, 1, 0),
    producer(7, 0, 6),
    producer(8, 0, 5),
    producer(9, 0, 0x7fffffff),
    producer(9, 0, 2, ', after 0x7fffffff, 0, 1'),
    producer(-5, 0, 0),
  ];
}
