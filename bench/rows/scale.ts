/** Compares three nodes with many partitions with Apache Kafka. The clusters run one after the other. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { PRODUCTION_JVM_FLAGS } from '../../test/harness/brokers/kafka-broker.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { LargeCluster } from '../../test/scale/large-cluster.ts';
import { cpuSeconds, residentBytes, type Row } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { formatTarget } from '../ratios.ts';
import { type Report, reportOf } from '../report.ts';

const PARTITIONS = 30_000;
/** Descriptors left for Kafka's jars, sockets and metadata log. It also keeps every segment open. */
const RESERVED_DESCRIPTORS = 1_000;
/** Partitions that receive a record after creation, and another after the failover. */
const WRITTEN_PARTITIONS = 1_000;
/** Lets the JIT compilers and garbage collectors finish the work that the creation caused. */
const SETTLE_MS = 30_000;
const IDLE_SAMPLE_MS = 15_000;
const PARTITIONS_FLAG = /^--partitions=([1-9]\d*)$/;

export const SCALE_OPTIONS = { '--partitions=2000': PARTITIONS_FLAG };

interface Figures {
  readonly creationSeconds: number;
  /** Per node. */
  readonly idleCorePercent: number;
  /** Per node. */
  readonly idleMegabytes: number;
  readonly failoverSeconds: number;
  readonly recoverySeconds: number;
  readonly restartSeconds: number;
}

/** Maximum ratios to Apache Kafka. */
const TARGETS: Figures = {
  creationSeconds: 0.5,
  idleCorePercent: 0.1,
  idleMegabytes: 0.3,
  failoverSeconds: 0.5,
  recoverySeconds: 0.5,
  restartSeconds: 0.5,
};

/** Uses 30,000 partitions, or fewer if Kafka could not open that many segments. */
export async function scaleRows(_baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const requested = flags.map((flag) => PARTITIONS_FLAG.exec(flag)?.[1]).find((text) => text !== undefined);
  const limit = openFileLimit();
  const fitting = Math.floor((limit - RESERVED_DESCRIPTORS) / 1_000) * 1_000;
  const partitions = requested === undefined ? Math.min(PARTITIONS, fitting) : Number(requested);
  const count = partitions.toLocaleString('en');
  const reason = partitions === fitting ? `, the most that Kafka can host with ${limit} descriptors` : '';
  const size = `${count} partitions with replication factor 3${reason}`;
  console.log(`scale: ${size}`);
  const kafkaNode = kafkaProgram(await provideKafka(), PRODUCTION_JVM_FLAGS);
  const odradek = await LargeCluster.run(ODRADEK_NODE, partitions, measure);
  const kafka = await LargeCluster.run(kafkaNode, partitions, measure);
  const row = (label: string, figure: keyof Figures, unit: string, digits: number): Row => {
    const [ratio, target] = [odradek[figure] / kafka[figure], TARGETS[figure]];
    return {
      label: `${label}, ${formatTarget({ atMost: target })}`,
      measured: `${odradek[figure].toFixed(digits)} ${unit}`,
      reference: `Apache Kafka ${kafka[figure].toFixed(digits)} ${unit}`,
      ratio: `${ratio.toFixed(2)}×${ratio > target ? ' MISSED' : ''}`,
    };
  };
  const rows = [
    row(`creating ${count} partitions with RF 3, until they accept writes`, 'creationSeconds', 's', 1),
    row('idle CPU per node', 'idleCorePercent', '% of a core', 2),
    row('idle RSS per node', 'idleMegabytes', 'MB', 0),
    row('failover after kill -9, until every partition is served', 'failoverSeconds', 's', 1),
    row('restart after kill -9, until back in every ISR', 'recoverySeconds', 's', 1),
    row('clean shutdown and restart, until back in every ISR', 'restartSeconds', 's', 1),
  ];
  return { ...reportOf(rows), caption: `One run of each cluster, with ${size}.` };
}

/** Kills one node and restarts another. Neither is the active controller, and both lead partitions. */
async function measure(cluster: LargeCluster): Promise<Figures> {
  const written = cluster.sample(WRITTEN_PARTITIONS);
  const timed = async (title: string, action: () => Promise<void>): Promise<number> => {
    const startedMs = performance.now();
    await action();
    const seconds = (performance.now() - startedMs) / 1000;
    console.log(`${cluster.nodes[0]?.program.name}: ${title} took ${seconds.toFixed(1)} s`);
    return seconds;
  };
  const creationSeconds = await timed('creation', async () => {
    await cluster.createTopics();
    await cluster.writeTo(written);
  });
  await sleep(SETTLE_MS);
  const perNode = (read: (pid: number) => number): number =>
    cluster.nodes.reduce((sum, node) => sum + read(node.process.pid), 0) / cluster.nodes.length;
  const cpuBefore = perNode(cpuSeconds);
  await sleep(IDLE_SAMPLE_MS);
  const idleCorePercent = (100 * (perNode(cpuSeconds) - cpuBefore)) / (IDLE_SAMPLE_MS / 1000);
  const idleMegabytes = perNode(residentBytes) / 1e6;
  console.log(
    `${cluster.nodes[0]?.program.name}: an idle node uses ${idleCorePercent.toFixed(2)} % of a core and ${idleMegabytes.toFixed(0)} MB`,
  );
  const [killed, restarted] = cluster.others(await cluster.controller());
  const failoverSeconds = await timed('failover', async () => {
    await killed.process.kill();
    await cluster.waitUntilServed(cluster.others(killed));
    await cluster.writeTo(written, cluster.others(killed));
  });
  await cluster.waitUntilOutOfIsrs(killed);
  const recoverySeconds = await timed('restart after the kill', () => cluster.rejoin(killed));
  const restartSeconds = await timed('clean restart', () => restart(cluster, restarted));
  return {
    creationSeconds,
    idleCorePercent,
    idleMegabytes,
    failoverSeconds,
    recoverySeconds,
    restartSeconds,
  };
}

async function restart(cluster: LargeCluster, node: ClusterNode): Promise<void> {
  await cluster.stop(node);
  await cluster.rejoin(node);
}

/** Returns the hard limit, to which both brokers raise their soft limit. Linux only. */
function openFileLimit(): number {
  const hardLimit = /^Max open files\s+\S+\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  return hardLimit === undefined ? Number.POSITIVE_INFINITY : Number(hardLimit);
}
