/**
 * Measures the CPU time that it takes to validate one produced batch, natively and on the TypeScript path.
 */
import process from 'node:process';
import type { CompressionCodec, Compute } from '../../src/io/compute.ts';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { compress, compressSync, decompress } from '../../src/io/node/compression.ts';
import { BATCH_HEADER_BYTES } from '../../src/records/batch.ts';
import { BLOCK_BUDGET_BYTES, BlockBudget } from '../../src/records/block-budget.ts';
import { buildBatch, replaceBlock } from '../../src/records/builder.ts';
import { type ProduceRules, ProduceValidator } from '../../src/records/validate.ts';
import { median, type Row } from '../harness.ts';

const CODEC_NAMES = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const RECORD_BYTES = 1024;
/** One record, the Java producer's default `batch.size`, and about the largest batch that is allowed. */
const RECORD_COUNTS = [1, 16, 1000];
const ROUNDS = 5;
const ROUND_MS = 40;
const RULES: ProduceRules = {
  name: 'bench-0',
  maxMessageBytes: 1_048_588,
  segmentBytes: 1 << 30,
  compacted: false,
  logAppendTime: false,
  timestampBeforeMaxMs: 2 ** 63,
  timestampAfterMaxMs: 3_600_000,
  targetCodec: null,
  targetLevel: null,
};

/** Returns one row per codec and batch size, without I/O threads. `text` provides the record values. */
export async function validationRows(text: Buffer): Promise<Row[]> {
  const { binding } = loadAddon();
  if (binding === null) return [];
  const native = new AddonCompute(binding);
  const fullPath = withoutFastPath(native);
  const rows: Row[] = [];
  for (const codec of [0, 1, 2, 3, 4] as const) {
    const note = binding.codecAvailable(codec) === 1 ? '' : ` (lib${CODEC_NAMES[codec]} is not installed)`;
    for (const count of RECORD_COUNTS) {
      const batch = batchOf(codec, text, count, native);
      const [nativeUs, fullUs] = [await cpuUsPerBatch(native, batch), await cpuUsPerBatch(fullPath, batch)];
      rows.push({
        label: `validate a batch of ${count} KB, ${CODEC_NAMES[codec]}`,
        measured: `${nativeUs.toFixed(1)} µs${note}`,
        reference: `TypeScript path ${fullUs.toFixed(1)} µs`,
        ratio: `${(nativeUs / fullUs).toFixed(2)}×`,
      });
    }
  }
  return rows;
}

/** What a batch costs when the addon declines it: only the CRC and the record walk are native. */
function withoutFastPath(compute: Compute): Compute {
  return {
    crc32c: compute.crc32c.bind(compute),
    walkRecords: compute.walkRecords.bind(compute),
    decompress: (codec, buffer, start, end, maxOutputBytes, done) =>
      decompress(codec, buffer.subarray(start, end), maxOutputBytes, done),
    compress,
  };
}

function batchOf(codec: CompressionCodec, text: Buffer, count: number, compute: Compute): Buffer {
  const records = Array.from({ length: count }, (_, i) => ({
    key: null,
    value: text.subarray(i * RECORD_BYTES, (i + 1) * RECORD_BYTES),
    timestampMs: 0,
  }));
  const batch = buildBatch({ records }, compute);
  return replaceBlock(
    batch,
    0,
    compressSync(codec, batch.subarray(BATCH_HEADER_BYTES), null),
    codec,
    compute,
  );
}

/** Includes the CPU time of the GC and of libuv's threads. */
async function cpuUsPerBatch(compute: Compute, buffer: Buffer): Promise<number> {
  const budget = new BlockBudget(BLOCK_BUDGET_BYTES);
  const validator = new ProduceValidator({ compute, budget, defer: setImmediate });
  const request = { buffer, start: 0, end: buffer.length, produceVersion: 13, nowMs: 0 };
  const samplesUs: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const before = process.cpuUsage();
    let batches = 0;
    for (const endMs = performance.now() + ROUND_MS; performance.now() < endMs; batches++)
      await new Promise<void>((done) => validator.validate(request, RULES, done));
    if (validator.errorMessage !== null) throw new Error(validator.errorMessage);
    // The finalizers of native buffers and streams run only between event loop iterations.
    await new Promise(setImmediate);
    const { user, system } = process.cpuUsage(before);
    samplesUs.push((user + system) / batches);
  }
  return median(samplesUs);
}
