/** Builds compaction jobs and valid batches for them. */
import { FastCompute } from '../../../sim/virtual/compute.ts';
import type { Random } from '../../../src/base/random.ts';
import type { CompactionJob } from '../../../src/io/compaction.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import { compressSync } from '../../../src/io/node/compression.ts';
import { OffsetMap, SLOT_BYTES } from '../../../src/log/cleaner/offset-map.ts';
import { BATCH_HEADER_BYTES } from '../../../src/records/batch.ts';
import { type BatchInput, buildBatch, replaceBlock } from '../../../src/records/builder.ts';
import { NOW_MS } from './batch-fuzzer.ts';

export const LOAD_FACTOR = 0.9;
const compute = new FastCompute();

export function tableOf(slots: number, secret: Uint8Array): OffsetMap {
  return new OffsetMap(slots * SLOT_BYTES, LOAD_FACTOR, secret);
}

/** Returns a job that maps all records. */
export function jobOf(batches: readonly Buffer[]): CompactionJob {
  return {
    phase: 'map',
    batches: Buffer.concat(batches),
    decisions: new Uint8Array(batches.length),
    table: tableOf(16, new Uint8Array(16)),
    firstDirtyOffset: 0,
    newHorizonMs: NOW_MS,
    target: Buffer.allocUnsafeSlow(256 * 1024),
    maxBlockBytes: 8 * 1024 * 1024,
  };
}

/** The keys repeat across batches, and cover every length of the hash function's last word. */
export function keyedBatch(random: Random, codec: CompressionCodec): Buffer {
  const records = Array.from({ length: random.pick([1, 2, 5, 16, 35]) }, () => ({
    key: random.chance(0.05)
      ? null
      : Buffer.alloc(random.chance(0.05) ? 300 : random.below(25), random.pick(['abc', 'äöü'])),
    value: random.chance(0.15) ? null : Buffer.alloc(random.below(70), random.bytes(3)),
    headers: random.chance(0.2) ? [{ key: 'header', value: random.bytes(2) }] : [],
    timestampMs: random.chance(0.1) ? -1 : NOW_MS + random.between(-500, 500),
  }));
  const producer = { producerId: 7, producerEpoch: 1, baseSequence: 9, transactional: true };
  const header = random.pick([{}, {}, producer, { ...producer, control: true }, { logAppendTimeMs: NOW_MS }]);
  return compressedBatch(codec, { records, partitionLeaderEpoch: 3, ...header });
}

/** The records alternate between two keys. */
export function valuesBatch(codec: CompressionCodec, values: readonly Buffer[]): Buffer {
  const records = values.map((value, i) => ({ key: Buffer.of(i % 2), value, timestampMs: NOW_MS }));
  return compressedBatch(codec, { records });
}

function compressedBatch(codec: CompressionCodec, input: BatchInput): Buffer {
  const batch = buildBatch(input, compute);
  return replaceBlock(
    batch,
    0,
    compressSync(codec, batch.subarray(BATCH_HEADER_BYTES), null),
    codec,
    compute,
  );
}
