/** Compares the log cleaner with Apache Kafka's: its CPU time, and a producer's latency while it runs. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { constants, zstdCompressSync } from 'node:zlib';
import { FastCompute } from '../../sim/virtual/compute.ts';
import { Random } from '../../src/base/random.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { BATCH_HEADER_BYTES } from '../../src/records/batch.ts';
import { buildBatch, type RecordInput, replaceBlock } from '../../src/records/builder.ts';
import { PRODUCTION_JVM_FLAGS, prepareKafka } from '../../test/harness/brokers/kafka-broker.ts';
import { eventually } from '../../test/harness/wait.ts';
import {
  logBytes,
  logFiles,
  median,
  prefaultMemory,
  type Row,
  runLoad,
  sendRequest,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { numberOf } from '../options.ts';
import { formatRatio, formatTarget, ratiosOf, type Target } from '../ratios.ts';
import { batchOfSize, produceErrorCode, produceFrame } from '../requests.ts';
import { threadTimesOf } from '../thread-times.ts';
import { createTopic, deleteTopic, withAdmin } from '../topics.ts';
import { servingCpuSeconds, warmUpBoth } from '../warm-up.ts';
import { offsetsCompactionRows, waitUntilCleaned } from './offsets-compaction.ts';

export const COMPACTION_OPTIONS = {
  '--records=1500000': /^--records=[1-9]\d*$/,
  '--warm-up-seconds=40': /^--warm-up-seconds=\d+$/,
};

const ROUNDS = Number(process.env.ODRADEK_BENCH_TURNS ?? 5);
const ZSTD = 4;
const HOUR_MS = 3_600_000;
/** About 16 KB, the default `batch.size` of the Java producer. */
const BATCH_RECORDS = 80;
const PROBE_TOPIC = 'probe';
const PROBE_LOAD = {
  frames: [produceFrame(PROBE_TOPIC, 0, batchOfSize(300, 200).batch)],
  connections: 4,
  rate: 2000,
};
const PROBE_WARM_UP_REQUESTS = 100_000;
const SETTINGS = {
  'log.cleaner.backoff.ms': '20',
  'log.initial.task.delay.ms': '1000',
  'log.segment.delete.delay.ms': '500',
};
const compute = new FastCompute();
let topicCount = 0;

interface Side {
  readonly pid: number;
  readonly port: number;
  readonly directory: string;
}

interface Pass {
  readonly seconds: number;
  /** Counts the size of the log on disk before the pass. */
  readonly mbPerCpuSecond: number;
  readonly mainThreadPercent: number;
  readonly remainingMb: number;
  readonly p99Ms: number;
}

export async function compactionRows(_baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const uncompressed = changelogBatches(numberOf(flags, 'records', 1_500_000));
  const warmUpSeconds = numberOf(flags, 'warm-up-seconds', 40);
  const rows: Row[] = [];
  await withSides(async (sides) => {
    for (const side of sides) {
      await createTopic(side, PROBE_TOPIC, 1);
      await runLoad(side.port, {
        ...PROBE_LOAD,
        rate: 0,
        seconds: warmUpSeconds,
        responses: PROBE_WARM_UP_REQUESTS,
      });
    }
    for (const [name, batches] of Object.entries({ uncompressed, zstd: uncompressed.map(compressBatch) })) {
      const costOf = async (side: Side): Promise<number> =>
        1000 / (await measurePass(side, batches)).mbPerCpuSecond;
      const note = await warmUpBoth(name, sides, warmUpSeconds, costOf);
      rows.push(...(await compareSides(name + note, sides, batches)));
    }
  });
  return [...rows, ...(await offsetsCompactionRows())];
}

async function withSides(
  use: (sides: readonly [odradek: Side, kafka: Side]) => Promise<void>,
): Promise<void> {
  await withDirectory(async (root) => {
    const kafka = await prepareKafka(await provideKafka(), root, SETTINGS, { flags: PRODUCTION_JVM_FLAGS });
    const directory = join(root, 'odradek');
    const settings = Object.entries(SETTINGS).flatMap((setting) => ['--set', setting.join('=')]);
    const odradek = await startBroker(directory, settings);
    try {
      await kafka.process.start();
      const { pid, port } = kafka.process;
      await use([
        { ...odradek, directory },
        { pid, port, directory: kafka.dataDirectory },
      ]);
    } finally {
      await Promise.all([odradek.stop(), kafka.process.dispose()]);
    }
  });
}

async function compareSides(
  name: string,
  sides: readonly [Side, Side],
  batches: readonly Buffer[],
): Promise<Row[]> {
  const passes: [Pass[], Pass[]] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    for (const index of round % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const)) {
      // The producer's requests must not count as the cleaner's CPU time, so it gets a second pass.
      const pass = await measurePass(sides[index], batches);
      const { p99Ms } = await measurePass(sides[index], batches, pass.seconds);
      passes[index].push({ ...pass, p99Ms });
    }
  }
  const row = (label: string, field: keyof Pass, unit: string, target?: Target): Row => {
    const [ours = [], theirs = []] = passes.map((side) => side.map((pass) => pass[field]));
    return {
      label: `${name}: ${label}${target === undefined ? '' : `, ${formatTarget(target)}`}`,
      measured: `${median(ours).toFixed(2)} ${unit}`,
      reference: `${median(theirs).toFixed(2)} ${unit}`,
      ratio: formatRatio(ratiosOf(ours, theirs), target),
    };
  };
  return [
    row('cleaned per CPU second', 'mbPerCpuSecond', 'MB', { atLeast: 1.5 }),
    row('produce p99 during the pass', 'p99Ms', 'ms', { atMost: 1 }),
    row('duration of the pass', 'seconds', 's'),
    row('size after the pass', 'remainingMb', 'MB'),
    { ...row("main thread's share of the CPU time", 'mainThreadPercent', '%'), reference: '', ratio: '' },
  ];
}

/** Fills a new topic and then enables compaction, while a producer writes to another for `probeSeconds`. */
async function measurePass(side: Side, batches: readonly Buffer[], probeSeconds = 0): Promise<Pass> {
  const topic = `changelog${topicCount++}`;
  const sizeBytes = await fillTopic(side, topic, batches);
  prefaultMemory(sizeBytes);
  const mainSeconds = (): number => threadTimesOf(side.pid).find(({ id }) => id === side.pid)?.seconds ?? 0;
  const before = { cpu: servingCpuSeconds(side.pid), main: mainSeconds() };
  const change = { name: 'cleanup.policy', operation: ConfigOperation.SET, value: 'compact' };
  const [outcome] = await withAdmin(side, (admin) =>
    alterConfigs(admin, [{ type: ResourceType.TOPIC, name: topic }], [change]),
  );
  if (outcome?.error) throw outcome.error;
  const startMs = performance.now();
  const probe = probeSeconds > 0 ? await runLoad(side.port, { ...PROBE_LOAD, seconds: probeSeconds }) : null;
  await waitUntilCleaned(side.directory, topic);
  const cpuSeconds = servingCpuSeconds(side.pid) - before.cpu;
  const pass = {
    seconds: (performance.now() - startMs) / 1000,
    mbPerCpuSecond: sizeBytes / 1e6 / cpuSeconds,
    mainThreadPercent: (100 * (mainSeconds() - before.main)) / cpuSeconds,
    remainingMb: logBytes(side.directory, `${topic}-0`) / 1e6,
    p99Ms: (probe?.p99Us ?? Number.NaN) / 1000,
  };
  await deleteTopic(side, topic, side.directory);
  return pass;
}

/** Writes the batches to a sealed, flushed segment, and returns their size. */
async function fillTopic(side: Side, topic: string, batches: readonly Buffer[]): Promise<number> {
  await createTopic(side, topic, 1, { 'segment.ms': String(HOUR_MS) });
  const produceAt = (timestampMs: number): Promise<unknown> =>
    eventually(
      `${topic} accepts a record`,
      async () => {
        const batch = buildBatch(
          { records: [{ key: Buffer.of(0), value: Buffer.of(0), timestampMs }] },
          compute,
        );
        const response = await sendRequest(side.port, produceFrame(topic, 0, batch));
        return response !== null && produceErrorCode(response) === 0;
      },
      { timeoutMs: 30_000 },
    );
  await produceAt(Date.now() - 2 * HOUR_MS);
  const frames = batches.map((batch) => produceFrame(topic, 0, batch));
  await runLoad(side.port, { frames, connections: 1, seconds: 120, responses: frames.length });
  // The timestamp is beyond `segment.ms`, so this record rolls the log.
  await produceAt(Date.now());
  execFileSync('sync', logFiles(side.directory, `${topic}-0`));
  const sizeBytes = batches.reduce((sum, batch) => sum + batch.length, 0);
  if (logBytes(side.directory, `${topic}-0`) < sizeBytes) throw new Error(`${topic} rejected some batches`);
  return sizeBytes;
}

/** JSON updates of random keys, 1% of them tombstones. 43% survive, so nearly every batch is rewritten. */
function changelogBatches(recordCount: number): Buffer[] {
  const random = new Random(1);
  const timestampMs = Date.now() - 2 * HOUR_MS;
  const record = (): RecordInput => {
    const account = `account-${1e9 + random.below(Math.ceil(recordCount / 2))}`;
    const value = JSON.stringify({
      account,
      status: random.pick(['active', 'pending', 'suspended']),
      region: random.pick(['eu-west', 'us-east', 'ap-south']),
      balanceCents: random.below(10_000_000),
      updatedAt: timestampMs - random.below(HOUR_MS),
      requestId: random.bytes(16).toString('hex'),
    });
    return { key: Buffer.from(account), value: random.chance(0.01) ? null : Buffer.from(value), timestampMs };
  };
  return Array.from({ length: Math.ceil(recordCount / BATCH_RECORDS) }, () =>
    buildBatch({ records: Array.from({ length: BATCH_RECORDS }, record) }, compute),
  );
}

/** Like the Java producer's, the frame does not declare its size. */
function compressBatch(batch: Buffer): Buffer {
  const params = { [constants.ZSTD_c_contentSizeFlag]: 0 };
  return replaceBlock(
    batch,
    0,
    zstdCompressSync(batch.subarray(BATCH_HEADER_BYTES), { params }),
    ZSTD,
    compute,
  );
}
