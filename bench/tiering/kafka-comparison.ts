/** Compares uploads and remote reads with Apache Kafka’s. Both brokers use a directory as the store. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { PRODUCTION_JVM_FLAGS } from '../../test/harness/brokers/kafka-broker.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import {
  PLUGIN_PACKAGE,
  pluginSettings,
  provideTieredKafka,
} from '../../test/harness/tiering/tiered-kafka.ts';
import { KafkaReplay } from '../capacity/replay.ts';
import type { Shape } from '../capacity/shapes.ts';
import { type Row, withDirectory } from '../harness.ts';
import { withAll } from '../scopes.ts';
import { startCpuMeter, waitUntilIdle, warmUpBoth } from '../warm-up.ts';
import type { TieringPlan } from './plan.ts';
import type { RemoteConsumer } from './remote-consumer.ts';
import { alternate, type Pair, rowOf } from './rounds.ts';
import { TieredBroker, type Transfer } from './tiered-broker.ts';

/** The size that the plugin's documentation recommends. */
const CHUNK_BYTES = 4 << 20;
const PREFETCH_BYTES = 16 << 20;
/** Warm-up needs many segments rather than many bytes. */
const WARM_UP_UPLOAD_BYTES = 64 << 20;
const TAIL: Shape = {
  name: 'tail',
  label: 'one producer and one tailing consumer',
  partitions: 1,
  producers: 1,
  batchesPerSend: 1,
  recordsPerBatch: 1,
  readers: 1,
  consumersPerReader: 1,
};
const TAIL_LOAD = { recordsPerSecond: 1_000, seconds: 2 };
/** A rate that both brokers sustain. At full speed, the faster broker also does more work. */
const PACED_BYTES_PER_SECOND = 100e6;
const referenceName = 'Kafka';
const CPU_FIGURE = {
  unit: 'cpu-s/GB',
  referenceName,
  target: { atMost: 0.5 },
  of: (transfer: Transfer) => transfer.cpuSecondsPerGigabyte,
} as const;

interface Reader {
  readonly pid: number;
  readonly broker: TieredBroker;
  readonly consumer: RemoteConsumer;
}

export async function comparisonRows(plan: TieringPlan): Promise<Row[]> {
  const tools = await provideTieredKafka();
  return await withDirectory(async (directory) => {
    const root = join(directory, 'odradek');
    mkdirSync(root);
    const scopes = [
      TieredBroker.scope(ODRADEK_NODE, { 'odradek.remote.storage': root, ...plan.settings }),
      TieredBroker.scope(kafkaProgram(tools, PRODUCTION_JVM_FLAGS), {
        ...(await pluginSettings(tools, join(directory, 'kafka'))),
        'rsm.config.chunk.size': String(CHUNK_BYTES),
        // Lets the kernel size the buffers, as Odradek does by default.
        'socket.send.buffer.bytes': '-1',
        'socket.receive.buffer.bytes': '-1',
        ...chunkCacheSettings(plan, join(directory, 'chunks')),
        ...plan.kafkaSettings,
      }),
    ];
    return await withAll(scopes, async (started) => {
      const brokers = started as Pair<TieredBroker>;
      return [
        ...(plan.includes('upload') ? [await uploadRow(brokers, plan)] : []),
        ...(plan.includes('read') || plan.includes('tail') ? await readerRows(brokers, plan) : []),
      ];
    });
  });
}

function chunkCacheSettings({ kafkaCache, cacheBytes }: TieringPlan, path: string): Record<string, string> {
  if (kafkaCache === 'none') return {};
  mkdirSync(path);
  const className = kafkaCache === 'disk' ? 'DiskChunkCache' : 'MemoryChunkCache';
  return {
    'rsm.config.fetch.chunk.cache.class': `${PLUGIN_PACKAGE}.fetch.cache.${className}`,
    'rsm.config.fetch.chunk.cache.path': path,
    'rsm.config.fetch.chunk.cache.size': String(cacheBytes),
    'rsm.config.fetch.chunk.cache.prefetch.max.size': String(PREFETCH_BYTES),
  };
}

/** Runs the rounds, each once both brokers have finished their background work. */
function compare<Side extends { readonly pid: number }, Result>(
  sides: Pair<Side>,
  measure: (side: Side) => Promise<Result>,
): Promise<Pair<Result[]>> {
  return alternate(sides, async (side) => {
    await waitUntilIdle(sides.map(({ pid }) => pid));
    return await measure(side);
  });
}

async function uploadRow(brokers: Pair<TieredBroker>, plan: TieringPlan): Promise<Row> {
  const note = await warmUpBoth('upload', brokers, plan.maxWarmUpSeconds, async (broker) =>
    CPU_FIGURE.of(await broker.measureUpload(WARM_UP_UPLOAD_BYTES)),
  );
  const results = await compare(brokers, (broker) => broker.measureUpload(plan.dataBytes / 2));
  return rowOf(results, { ...CPU_FIGURE, label: `upload, CPU time${note}` });
}

function readerRows(brokers: Pair<TieredBroker>, plan: TieringPlan): Promise<Row[]> {
  const scopes = brokers.map((broker) => broker.consumerScope(plan.dataBytes));
  return withAll(scopes, async (consumers) => {
    const reader = (i: 0 | 1): Reader => ({
      pid: brokers[i].pid,
      broker: brokers[i],
      consumer: consumers[i] as RemoteConsumer,
    });
    const readers = [reader(0), reader(1)] as const;
    return [
      ...(plan.includes('read') ? await catchUpRows(readers, plan) : []),
      ...(plan.includes('tail') ? await tailRows(readers, plan) : []),
    ];
  });
}

async function catchUpRows(readers: Pair<Reader>, plan: TieringPlan): Promise<Row[]> {
  const read = ({ broker, consumer }: Reader) => broker.measure(() => consumer.readToEnd());
  const note = await warmUpBoth('read', readers, plan.maxWarmUpSeconds, async (reader) =>
    CPU_FIGURE.of(await read(reader)),
  );
  const results = await compare(readers, read);
  return [
    rowOf(results, {
      label: `remote read, one consumer${note}`,
      unit: 'MB/s',
      referenceName,
      target: { atLeast: 1.5 },
      of: (transfer) => transfer.megabytesPerSecond,
    }),
    rowOf(results, { ...CPU_FIGURE, label: `remote read, CPU time${note}` }),
  ];
}

async function tailRows(readers: Pair<Reader>, plan: TieringPlan): Promise<Row[]> {
  const open = async (reader: Reader) => ({
    ...reader,
    tail: await KafkaReplay.open(reader.broker.admin, TAIL),
  });
  const sides = [await open(readers[0]), await open(readers[1])] as const;
  const note = await warmUpBoth('tail', sides, plan.maxWarmUpSeconds, async ({ pid, consumer, tail }) => {
    const readCpu = startCpuMeter([pid]);
    const saturated = tail.run({ ...TAIL_LOAD, recordsPerSecond: 0 });
    const { records } = await readDuring(saturated, consumer, PACED_BYTES_PER_SECOND);
    return (readCpu().totalSeconds * 1e6) / records;
  });
  const rows: Row[] = [];
  for (const rate of [PACED_BYTES_PER_SECOND, Infinity]) {
    const results = await compare(sides, ({ consumer, tail }) =>
      readDuring(tail.run(TAIL_LOAD), consumer, rate),
    );
    const pace = rate === Infinity ? 'full speed' : `${rate / 1e6} MB/s`;
    rows.push(
      rowOf(results, {
        label: `tailing p99 during a remote read at ${pace}${note}`,
        unit: 'ms',
        referenceName,
        target: { atMost: 1 },
        of: (report) => report.endToEndP99Us / 1000,
      }),
    );
  }
  return rows;
}

async function readDuring<T>(load: Promise<T>, consumer: RemoteConsumer, bytesPerSecond: number): Promise<T> {
  let isDone = false;
  const [result] = await Promise.all([
    load.finally(() => (isDone = true)),
    consumer.readUntil(() => isDone, bytesPerSecond),
  ]);
  return result;
}
