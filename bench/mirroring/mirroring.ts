/** Compares a mirror's CPU time with a follower's, and measures what idle mirrored partitions cost. */
import { setTimeout as sleep } from 'node:timers/promises';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { changeMirror, describeMirrors } from '../../src/client/admin/mirror-admin.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { BatchField, computeBatchCrc } from '../../src/records/batch.ts';
import { writeInt64 } from '../../src/records/int64.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import { ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { eventually } from '../../test/harness/wait.ts';
import { type BenchCluster, withCluster } from '../cluster-pair.ts';
import {
  cpuSeconds,
  median,
  prefaultMemory,
  type Row,
  runLoad,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { isSelected, listOption } from '../options.ts';
import { formatRatio, ratiosOf } from '../ratios.ts';
import { batchOfSize, produceFrame } from '../requests.ts';
import { withAll } from '../scopes.ts';
import { createTopic, withAdmin } from '../topics.ts';

export const MIRRORING_OPTIONS = listOption('only', ['copy', 'idle']);

const ROUNDS = 5;
const WARM_UP_ROUNDS = 3;
const PARTITIONS = 4;
const SHAPES = [
  { kilobytes: 1, batchCount: 40_000 },
  { kilobytes: 16, batchCount: 10_000 },
  { kilobytes: 1000, batchCount: 240 },
];
const IDLE_TOPICS = 200;
const IDLE_PARTITIONS = 50;
/** Outlasts the first checkpoints, and the GC with which V8 shrinks its heap after the initial copy. */
const IDLE_WARM_UP_SECONDS = 180;
/** Spans every periodic task of a mirror, except the hourly checkpoint. */
const IDLE_SECONDS = 300;
const MAX_IDLE_PERCENT = 2;

export async function mirroringRows(_baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const rows: Row[] = [];
  if (isSelected(flags, 'only', 'copy'))
    await withCluster(ODRADEK_NODE, (source) =>
      withBroker(async (destination) => {
        await createMirror(destination, source.nodes[0]?.spec.port ?? 0);
        for (const shape of SHAPES) rows.push(await copyRow(source, destination, shape));
      }),
    );
  if (isSelected(flags, 'only', 'idle'))
    rows.push(await withAll([withBroker, withBroker, withBroker], idleRow));
  return rows;
}

/** A follower and the mirror copy the same writes of an idempotent producer, at the same time. */
async function copyRow(
  source: BenchCluster,
  destination: Server,
  { kilobytes, batchCount }: (typeof SHAPES)[number],
): Promise<Row> {
  const [leader, follower] = source.nodes as [ClusterNode, ClusterNode];
  const topic = `batches-${kilobytes}`;
  const assignments = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
    partitionIndex,
    brokerIds: [leader.id, follower.id],
  }));
  await source.createTopic({ name: topic, assignments });
  await awaitOffset(destination, topic, 0);
  const { batch, records } = batchOfSize(kilobytes * 1024, 1024);
  const roundBytes = batchCount * batch.length;
  const compute = new PortableCompute();
  const pids = [destination.pid, follower.process.pid];
  const costs: [number[], number[]] = [[], []];
  for (let round = 1; round <= WARM_UP_ROUNDS + ROUNDS; round++) {
    const frames = Array.from({ length: batchCount }, (_, i) => {
      writeInt64(batch, BatchField.producerId, round);
      batch.writeInt16BE(0, BatchField.producerEpoch);
      batch.writeInt32BE(Math.floor(i / PARTITIONS) * records, BatchField.baseSequence);
      batch.writeUInt32BE(computeBatchCrc(compute, batch, 0, batch.length), BatchField.crc);
      return produceFrame(topic, i % PARTITIONS, batch, -1);
    });
    prefaultMemory(6 * roundBytes);
    const before = pids.map((pid) => cpuSeconds(pid));
    await runLoad(leader.spec.port ?? 0, {
      frames,
      connections: 1,
      depth: 5,
      seconds: 120,
      responses: batchCount,
    });
    await awaitOffset(destination, topic, (round * batchCount * records) / PARTITIONS);
    if (round > WARM_UP_ROUNDS)
      for (const [i, pid] of pids.entries())
        costs[i]?.push(((cpuSeconds(pid) - (before[i] ?? 0)) * 1e9) / roundBytes);
  }
  return {
    label: `copying batches of ${kilobytes.toLocaleString('en-US')} KiB`,
    measured: `${median(costs[0]).toFixed(2)} cpu-s/GB`,
    reference: `follower ${median(costs[1]).toFixed(2)} cpu-s/GB`,
    ratio: formatRatio(ratiosOf(...costs), { atMost: 1.5 }),
  };
}

/** The reference has the same partitions and groups, without a mirror. */
async function idleRow(brokers: readonly Server[]): Promise<Row> {
  const [source, destination, reference] = brokers as [Server, Server, Server];
  const topics = Array.from({ length: IDLE_TOPICS }, (_, i) => `idle-${i}`);
  await Promise.all([source, reference].map((broker) => populate(broker, topics)));
  await createMirror(destination, source.port);
  await awaitOffset(destination, 'idle-', 1, IDLE_TOPICS * IDLE_PARTITIONS);
  await sleep(IDLE_WARM_UP_SECONDS * 1000);
  const before = brokers.map(({ pid }) => cpuSeconds(pid));
  await sleep(IDLE_SECONDS * 1000);
  const [, mirrored = 0, plain = 0] = brokers.map(
    ({ pid }, i) => (100 * (cpuSeconds(pid) - (before[i] ?? 0))) / IDLE_SECONDS,
  );
  const [mirror] = await withAdmin(destination, (admin) => describeMirrors(admin, null));
  if (mirror?.sync?.groupCount !== IDLE_TOPICS) throw new Error('the group offsets were not copied');
  return {
    label: `${(IDLE_TOPICS * IDLE_PARTITIONS).toLocaleString('en-US')} idle partitions`,
    measured: `${mirrored.toFixed(2)} % of a core`,
    reference: `not mirrored ${plain.toFixed(2)} %`,
    ratio: `+${(mirrored - plain).toFixed(2)} %${mirrored - plain > MAX_IDLE_PERCENT ? ' MISSED' : ''}`,
  };
}

/** Gives every partition a record and a committed offset, with one group per topic. */
async function populate(broker: Server, topics: readonly string[]): Promise<void> {
  const { batch } = batchOfSize(1024, 1024);
  await withAdmin(broker, async (_admin, ports) => {
    const groups = new GroupAdmin(ports, { bootstrap: [`127.0.0.1:${broker.port}`] });
    for (const topic of topics) {
      await createTopic(broker, topic, IDLE_PARTITIONS);
      const offsets = Array.from({ length: IDLE_PARTITIONS }, (_, partition) => ({
        topic,
        partition,
        offset: 1,
      }));
      const frames = offsets.map(({ partition }) => produceFrame(topic, partition, batch));
      await runLoad(broker.port, { frames, connections: 1, seconds: 60, responses: frames.length });
      await groups.commitOffsets(topic, offsets);
    }
    groups.close();
  });
}

function withBroker<T>(use: (broker: Server) => Promise<T>): Promise<T> {
  return withDirectory(async (directory) => {
    const broker = await startBroker(directory);
    try {
      return await use(broker);
    } finally {
      await broker.stop();
    }
  });
}

function createMirror(destination: Server, sourcePort: number): Promise<void> {
  const settings = { 'bootstrap.servers': `127.0.0.1:${sourcePort}` };
  return withAdmin(destination, (admin) =>
    changeMirror(admin, { type: 'create', mirror: 'bench', sourceClusterId: '', settings }),
  );
}

/** Waits until `count` partitions of the topics with this prefix are copying, and have reached `offset`. */
async function awaitOffset(
  destination: Server,
  prefix: string,
  offset: number,
  count = PARTITIONS,
): Promise<void> {
  await withAdmin(destination, (admin) => {
    const hasCaughtUp = async (): Promise<boolean> => {
      const [mirror] = await describeMirrors(admin, null);
      const partitions =
        mirror?.topics.flatMap((topic) => (topic.name.startsWith(prefix) ? topic.partitions : [])) ?? [];
      return (
        partitions.filter(
          ({ progress }) => progress?.state === 'mirroring' && progress.highWatermark === offset,
        ).length === count
      );
    };
    return eventually('the mirror has caught up', hasCaughtUp, { timeoutMs: 300_000, intervalMs: 1000 });
  });
}
