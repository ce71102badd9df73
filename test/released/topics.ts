/**
 * The topics in the released data directories and their records. The records are written in two halves: half
 * 0 before a broker restart and half 1 after it.
 */
import { createCipheriv } from 'node:crypto';

export interface NewRecord {
  readonly topic: string;
  readonly partition: number;
  readonly key?: string;
  /** Omitted for a tombstone. */
  readonly value?: Buffer;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timestampMs: number;
}

/** Records that are sent as a single batch. */
export interface NewBatch {
  readonly codec: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';
  readonly isIdempotent?: boolean;
  readonly records: readonly NewRecord[];
}

export interface NewTopic {
  readonly partitions: number;
  readonly configs: Readonly<Record<string, string>>;
}

/** Timestamp of the first record. */
const START_MS = Date.UTC(2026, 0, 1);
/** Timestamp for records that must never reach time-based retention or expiration, whenever the tests run. */
export const FAR_FUTURE_MS = Date.UTC(2100, 0, 1);
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const SEGMENT = { 'segment.bytes': '1048576' } as const;
/** `Number.MAX_SAFE_INTEGER`, which is effectively infinite. */
const FOREVER_MS = '9007199254740991';
const INFINITE_RETENTION = { 'retention.ms': '-1' } as const;

export const TOPICS: Readonly<Record<string, NewTopic>> = {
  ...Object.fromEntries(
    CODECS.map((codec) => [`codec-${codec}`, { partitions: 1, configs: INFINITE_RETENTION }]),
  ),
  segments: { partitions: 3, configs: { ...INFINITE_RETENTION, ...SEGMENT, 'index.interval.bytes': '1024' } },
  compacted: {
    partitions: 1,
    configs: {
      ...SEGMENT,
      'cleanup.policy': 'compact',
      'min.cleanable.dirty.ratio': '0.01',
      'delete.retention.ms': FOREVER_MS,
    },
  },
  'by-size': { partitions: 1, configs: { ...INFINITE_RETENTION, ...SEGMENT, 'retention.bytes': '1500000' } },
  'by-time': {
    partitions: 1,
    configs: { 'retention.ms': '3600000', 'message.timestamp.after.max.ms': FOREVER_MS },
  },
  'deleted-records': { partitions: 2, configs: INFINITE_RETENTION },
  idempotent: {
    partitions: 1,
    configs: { ...INFINITE_RETENTION, 'message.timestamp.after.max.ms': FOREVER_MS },
  },
  'recompressed.by_broker': {
    partitions: 1,
    configs: { ...INFINITE_RETENTION, 'compression.type': 'zstd', 'message.timestamp.type': 'LogAppendTime' },
  },
};

/** Incompressible bytes, longer than any read buffer used by log recovery. */
const NOISE = noise(270_000);

/** Returns the batches of one half in write order. */
export function batchesOf(half: 0 | 1): NewBatch[] {
  return [
    ...CODECS.flatMap((codec) => codecBatches(codec, half)),
    ...segmentBatches(half),
    ...compactedBatches(half),
    ...sizedBatches(half),
    ...timedBatches(half),
    ...smallBatches(half),
  ];
}

/** Batch sizes range from one small record to a megabyte, and straddle the 256 KiB recovery buffer size. */
function codecBatches(codec: NewBatch['codec'], half: 0 | 1): NewBatch[] {
  const shapes: readonly (readonly [count: number, valueBytes: number])[] = [
    [1, 10],
    [100, 100],
    [1, 261_900],
    [4, 66_000],
    [1_000, 1_000],
    [1, 1_000_000],
    [3, 7],
  ];
  const topic = `codec-${codec}`;
  return shapes.map(([count, valueBytes], n) => {
    const timestampMs = START_MS + half * 100_000 + n * 1_000;
    const records = Array.from({ length: count }, (_, i) => ({
      topic,
      partition: 0,
      key: `${half}-${n}-${i}`,
      // The batch of 1,000 records uses repetitive values, as real topics do. With noise, gzip would encode
      // the same bytes differently each time, which would bloat the archive.
      value:
        count < 1_000 ? noiseSlice(i * valueBytes, valueBytes) : Buffer.alloc(valueBytes, `${half} ${i} `),
      headers: i % 10 === 0 ? { origin: codec } : {},
      timestampMs: timestampMs + i,
    }));
    return { codec, records };
  });
}

/** Fills several segments in each partition with batches of varying size. */
function segmentBatches(half: 0 | 1): NewBatch[] {
  return Array.from({ length: 90 }, (_, n) => {
    const [partition, count] = [n % 3, 1 + ((n * 37) % 150)];
    const records = Array.from({ length: count }, (__, i) => ({
      topic: 'segments',
      partition,
      ...(i % 3 === 0 ? { key: `key ${i}` } : {}),
      value: Buffer.alloc(600, `${half} ${n} ${i} `),
      timestampMs: START_MS + half * 1_000_000 + n * 1_000 + i,
    }));
    return { codec: 'none', records };
  });
}

function compactedBatches(half: 0 | 1): NewBatch[] {
  return Array.from({ length: 60 }, (_, n) => {
    const records = Array.from({ length: 40 }, (__, i) => {
      const key = (n * 7 + i) % 150;
      const isTombstone = half === 1 && key % 10 === 0;
      return {
        topic: 'compacted',
        partition: 0,
        key: `key ${key}`,
        ...(isTombstone ? {} : { value: Buffer.alloc(900, `${half} ${n} ${i} `) }),
        timestampMs: START_MS + half * 1_000_000 + n * 1_000 + i,
      };
    });
    return { codec: n % 2 === 0 ? 'none' : 'lz4', records };
  });
}

function sizedBatches(half: 0 | 1): NewBatch[] {
  return Array.from({ length: 30 }, (_, n) => ({
    codec: 'none',
    records: [
      {
        topic: 'by-size',
        partition: 0,
        value: Buffer.alloc(100_000, `${half} ${n} `),
        timestampMs: START_MS + half * 1_000_000 + n,
      },
    ],
  }));
}

/** The records of the first half are older than the topic's retention time. */
function timedBatches(half: 0 | 1): NewBatch[] {
  return Array.from({ length: 10 }, (_, n) => ({
    codec: 'none',
    records: [
      {
        topic: 'by-time',
        partition: 0,
        value: Buffer.from(`${half} ${n}`),
        timestampMs: (half === 0 ? START_MS : FAR_FUTURE_MS) + n,
      },
    ],
  }));
}

function smallBatches(half: 0 | 1): NewBatch[] {
  const batches: NewBatch[] = [];
  for (let n = 0; n < 20; n++) {
    const value = Buffer.from(`${half} ${n}`);
    const timestampMs = START_MS + half * 1_000_000 + n;
    const singleRecord = (topic: string, partition = 0) => [{ topic, partition, value, timestampMs }];
    batches.push(
      { codec: 'gzip', records: singleRecord('deleted-records', n % 2) },
      { codec: 'none', records: singleRecord('recompressed.by_broker') },
      {
        codec: 'snappy',
        isIdempotent: true,
        records: [0, 1, 2].map((i) => ({
          topic: 'idempotent',
          partition: 0,
          value: Buffer.from(`${half} ${n} ${i}`),
          timestampMs: FAR_FUTURE_MS + half * 1_000_000 + n,
        })),
      },
    );
  }
  return batches;
}

/** Returns a slice of `NOISE`, wrapping around at the end. */
function noiseSlice(from: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  for (let position = 0; position < length;) {
    const start = (from + position) % NOISE.length;
    position += NOISE.copy(bytes, position, start, Math.min(NOISE.length, start + length - position));
  }
  return bytes;
}

function noise(length: number): Buffer {
  const seed = Buffer.alloc(16, 'odradek');
  return createCipheriv('aes-128-ctr', seed, seed).update(Buffer.alloc(length));
}
