/** Compares the broker's compression with a direct library call, for codecs that have a one-shot API. */
import zlib from 'node:zlib';
import { median, type Row } from '../harness.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { validationRows } from './validation.ts';

const BLOCK_BYTES = 1 << 20;
const RUNS = 9;
const CODECS: readonly {
  readonly id: CompressionCodec;
  readonly name: string;
  readonly library: {
    readonly compress: (input: Buffer) => Buffer;
    readonly decompress: (input: Buffer) => Buffer;
  } | null;
}[] = [
  { id: 1, name: 'gzip', library: { compress: zlib.gzipSync, decompress: zlib.gunzipSync } },
  { id: 2, name: 'snappy', library: null },
  { id: 3, name: 'lz4', library: null },
  { id: 4, name: 'zstd', library: { compress: zlib.zstdCompressSync, decompress: zlib.zstdDecompressSync } },
];

/** Measures compression and decompression of 1 MB of text-like records with each codec, then validation. */
export async function codecRows(): Promise<Row[]> {
  const compute = new PortableCompute();
  const block = generateLogLines(BLOCK_BYTES);
  const rows: Row[] = [];
  for (const { id, name, library } of CODECS) {
    const compressed = await toPromise((done) => compute.compress(id, block, null, done));
    const size = `${((compressed.length / block.length) * 100).toFixed(0)} % of the original size`;
    const compressMs = await medianMs(() => toPromise((done) => compute.compress(id, block, null, done)));
    const decompressMs = await medianMs(() =>
      toPromise((done) => compute.decompress(id, compressed, 0, compressed.length, 2 * BLOCK_BYTES, done)),
    );
    const libraryCompressMs = library === null ? null : await medianMs(() => library.compress(block));
    const libraryDecompressMs =
      library === null ? null : await medianMs(() => library.decompress(compressed));
    rows.push(row(`compress ${name} (${size})`, compressMs, libraryCompressMs));
    rows.push(row(`decompress ${name}`, decompressMs, libraryDecompressMs));
  }
  return [...rows, ...(await validationRows(block))];
}

function row(label: string, ms: number, libraryMs: number | null): Row {
  const formatRate = (elapsedMs: number): string => `${(BLOCK_BYTES / 1e3 / elapsedMs).toFixed(0)} MB/s`;
  return {
    label,
    measured: formatRate(ms),
    reference: libraryMs === null ? '' : `direct library call ${formatRate(libraryMs)}`,
    ratio: libraryMs === null ? '' : `${(ms / libraryMs).toFixed(2)}×`,
  };
}

async function medianMs(work: () => unknown): Promise<number> {
  const samplesMs: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const started = performance.now();
    await work();
    samplesMs.push(performance.now() - started);
  }
  return median(samplesMs);
}

function toPromise(
  work: (done: (error: Error | null, output: Buffer | null) => void) => void,
): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    work((error, output) => {
      if (output === null) reject(error ?? new Error('no output'));
      else resolve(output);
    }),
  );
}

/** Generates deterministic JSON lines that are about as repetitive as application logs. */
export function generateLogLines(sizeBytes: number): Buffer {
  let seed = 12_345;
  const next = (limit: number): number => {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0;
    return (seed >>> 8) % limit;
  };
  let text = '';
  while (text.length < sizeBytes) {
    text += `{"time":${1_767_225_600 + next(100_000)},"level":"info","user":${next(50_000)},"path":"/api/v1/items/${next(1000)}","ms":${next(900)}}\n`;
  }
  return Buffer.from(text.slice(0, sizeBytes));
}
