/** Compares `Compute.compactBatches` with the reference implementation, job by job. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InlineCompute } from '../../../sim/virtual/compute.ts';
import { Random } from '../../../src/base/random.ts';
import { runSteps } from '../../../src/base/steps.ts';
import { BatchDecision, type CompactionJob, type CompactionResult } from '../../../src/io/compaction.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import { decompressSync } from '../../../src/io/node/compression.ts';
import { runCompactionJob } from '../../../src/log/cleaner/compaction-job.ts';
import { OffsetMap } from '../../../src/log/cleaner/offset-map.ts';
import { BATCH_HEADER_BYTES, BatchField, BatchView, isCrcValid } from '../../../src/records/batch.ts';
import { patchBatch } from '../../broker/helpers/malformed-batches.ts';
import { oddBatch } from '../../broker/helpers/odd-batches.ts';
import { IS_FULL, SEED } from '../../harness/rounds.ts';
import { NOW_MS, randomBatch } from '../support/batch-fuzzer.ts';
import { jobOf, keyedBatch, LOAD_FACTOR, tableOf, valuesBatch } from '../support/compaction-jobs.ts';

export type Compact = (job: CompactionJob) => Promise<CompactionResult>;

const CODEC_NAMES = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];
const ROUNDS = IS_FULL ? 400 : 4;
const reference = new InlineCompute();

/** @param isSupported whether the implementation must accept every ordinary batch with the codec */
export function compactionSuite(
  name: string,
  compact: Compact,
  isSupported: (codec: CompressionCodec) => boolean,
): void {
  for (const codec of [0, 1, 2, 3, 4] as const) {
    const title = `${name} compaction, ${CODEC_NAMES[codec]}`;

    test(`${title}: repeated passes match the reference`, async () => {
      const random = new Random(SEED + codec);
      for (let round = 0; round < ROUNDS; round++) {
        let log = assignOffsets(
          random,
          Array.from({ length: 6 }, () => keyedBatch(random, codec)),
        );
        for (let pass = 0; pass < 2 && log.length > 0; pass++) {
          const { retained, declined } = await comparePass(compact, random, log);
          if (isSupported(codec)) assert.equal(declined, 0);
          log = retained;
        }
      }
    });

    test(`${title}: unusual and malformed batches are declined or match the reference`, async () => {
      const random = new Random(SEED + codec);
      for (let round = 0; round < ROUNDS; round++) {
        const log = Array.from({ length: 4 }, () => randomBatch(random, codec));
        log.push(oddBatch(random, round, NOW_MS).bytes, keyedBatch(random, codec));
        await comparePass(compact, random, assignOffsets(random, log));
      }
    });

    test(`${title}: a large batch is rewritten only if it fits the target`, async () => {
      // The first value is superseded. The others span several blocks, of which one is incompressible.
      const values = [Buffer.alloc(1), new Random(SEED).bytes(70_000), Buffer.alloc(70_000)];
      const job = jobOf([valuesBatch(codec, values)]);
      await runReference(job);
      const { status, output } = await compareJob(compact, { ...job, phase: 'filter' });
      if (!isSupported(codec)) return;
      assert.equal(status, 'ok');
      for (const sizeBytes of [0, BATCH_HEADER_BYTES + 8, output.length - 1]) {
        const result = await compact({ ...job, phase: 'filter', target: Buffer.alloc(sizeBytes) });
        assert.deepEqual([result.status, result.output.length], ['declined', 0]);
      }
    });
  }

  test(`${name} compaction declines a batch that is corrupt or expands beyond the limit`, async () => {
    const batch = (codec: CompressionCodec = 0): Buffer =>
      valuesBatch(codec, [Buffer.alloc(500), Buffer.alloc(500)]);
    const patched = (field: number, value: number): CompactionJob =>
      jobOf([patchBatch(batch(), (bytes) => bytes.writeInt32BE(value, field))]);
    const invalidCrc = jobOf([batch().fill(1, 100, 101)]);
    const jobs = [
      invalidCrc,
      jobOf([batch().subarray(0, -1)]),
      { ...invalidCrc, decisions: Uint8Array.of(BatchDecision.discardRecords) },
      ...[-1, 1, 3].map((count) => patched(BatchField.recordCount, count)),
      patched(BatchField.lastOffsetDelta, 0),
      { ...jobOf([batch(4)]), maxBlockBytes: 1000 },
    ];
    for (const job of jobs)
      for (const phase of ['map', 'filter'] as const)
        assert.equal((await compareJob(compact, { ...job, phase })).status, 'declined');
  });
}

function assignOffsets(random: Random, batches: Buffer[]): Buffer[] {
  let offset = random.pick([0, 2 ** 32 - 20, 2 ** 52]);
  for (const batch of batches) {
    batch.writeBigInt64BE(BigInt(offset));
    offset += Math.max(batch.readInt32BE(BatchField.lastOffsetDelta), 0) + random.pick([1, 1, 5]);
  }
  return batches;
}

/** Runs both phases with random decisions, skipping the declined batches. */
async function comparePass(
  compact: Compact,
  random: Random,
  log: readonly Buffer[],
): Promise<{ retained: Buffer[]; declined: number }> {
  const settings = {
    table: tableOf(random.pick([20, 200, 200]), random.bytes(16)),
    firstDirtyOffset: Number(log[0]?.readBigInt64BE()) + random.pick([0, 3, 30]),
    newHorizonMs: random.pick([NOW_MS + 86_400_000, Number.MAX_SAFE_INTEGER]),
  };
  const outcome = { retained: [] as Buffer[], declined: 0 };
  const decide = (): number => random.below(16) & ~(random.chance(0.8) ? BatchDecision.discardRecords : 0);
  for (const phase of ['map', 'filter'] as const) {
    for (let rest = log; rest.length > 0;) {
      const job = { ...jobOf(rest), ...settings, phase, decisions: Uint8Array.from(rest, decide) };
      const { status, batchCount, output } = await compareJob(compact, job);
      if (status === 'map-full') break;
      outcome.retained.push(...splitBatches(Buffer.from(output)));
      const declined = Number(status === 'declined');
      assert.ok(batchCount + declined > 0, 'a job makes progress');
      outcome.declined += declined;
      rest = rest.slice(batchCount + declined);
    }
  }
  return outcome;
}

/** Runs a job, and the reference on a copy of the table and on the batches that the job has processed. */
async function compareJob(compact: Compact, job: CompactionJob): Promise<CompactionResult> {
  const { memory, secret, size, latestOffset } = job.table;
  const table = Object.assign(new OffsetMap(memory.length, LOAD_FACTOR, secret), { size, latestOffset });
  table.memory.set(memory);
  const batches = Buffer.from(job.batches);
  const actual = await compact(job);
  const decisions = job.decisions.subarray(0, actual.batchCount + Number(actual.status === 'map-full'));
  const expected = await runReference({ ...job, batches, table, decisions });
  assert.deepEqual(comparable(actual), comparable(expected), `seed ${SEED}`);
  assert.deepEqual(job.table, table, `seed ${SEED}`);
  assert.ok(job.batches.equals(batches), 'the input is unchanged');
  return actual;
}

function runReference(job: CompactionJob): Promise<CompactionResult> {
  const clock = { monotonicMs: () => 0, defer: queueMicrotask };
  return new Promise((resolve, reject) =>
    runSteps(clock, runCompactionJob(job, reference), (error, result) =>
      result === undefined ? reject(error as Error) : resolve(result),
    ),
  );
}

/** Omits what depends on the compression library: the compressed bytes, their length and their CRC. */
function comparable({ status, output, ...counts }: CompactionResult): object {
  const batches = splitBatches(output).map((batch) => {
    assert.ok(isCrcValid(reference, batch, 0, batch.length));
    const { codec, recordCount, baseOffset, partitionLeaderEpoch, magic } = new BatchView().moveTo(batch, 0);
    const header = batch.toString('hex', BatchField.attributes, BATCH_HEADER_BYTES);
    const block = batch.subarray(BATCH_HEADER_BYTES);
    const records = recordCount === 0 ? block : decompressSync(codec as CompressionCodec, block, 1 << 24);
    return { baseOffset, partitionLeaderEpoch, magic, header, records: records.toString('hex') };
  });
  return { ...counts, isMapFull: status === 'map-full', batches };
}

function splitBatches(bytes: Buffer): Buffer[] {
  const batches: Buffer[] = [];
  for (const view = new BatchView().moveTo(bytes, 0); view.start < bytes.length; view.start += view.sizeBytes)
    batches.push(bytes.subarray(view.start, view.start + view.sizeBytes));
  return batches;
}
