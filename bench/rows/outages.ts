/**
 * Measures the longest write outage of a three-node cluster with default timeouts under four faults, for
 * Odradek and Apache Kafka.
 */
import { join } from 'node:path';
import process from 'node:process';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { describeQuorum } from '../../src/client/admin/quorum-admin.ts';
import { Testbed } from '../../test/chaos/testbed.ts';
import { NodeDisk } from '../../test/chaos/node-disk.ts';
import { DEFAULT_TIMEOUTS, settingsOf } from '../../test/chaos/timeouts.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../test/harness/cluster/node-program.ts';
import { PRODUCTION_JVM_FLAGS } from '../../test/harness/brokers/kafka-broker.ts';
import type { KafkaTools } from '../../test/harness/brokers/kafka-tools.ts';
import { temporaryDirectory } from '../../test/harness/temporary.ts';
import { eventually, sleep } from '../../test/harness/wait.ts';
import type { Row } from '../harness.ts';
import { provideKafka } from '../kafka-peer.ts';
import { formatTarget } from '../ratios.ts';
import { OutageMeter } from '../outage-meter.ts';

const NODE_IDS = [1, 2, 3];
const TOPIC = { name: 'outages', partitions: 6 };
/**
 * The outage caused by a freeze depends on the time since the last heartbeat, so it is sampled repeatedly.
 */
const FREEZES = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 3);
const WARM_UP_MS = 5_000;
/**
 * Delay before waiting for recovery, so that in-flight writes are acknowledged and the last disk block fills.
 */
const FAULT_ONSET_MS = 1_000;
const WAIT_OPTIONS = { timeoutMs: 60_000, intervalMs: 100 };

/** A cluster under load. */
interface LoadedCluster {
  readonly testbed: Testbed;
  readonly meter: OutageMeter;
  /** The data disks by node ID. Empty unless running as root, which is required to mount them. */
  readonly disks: ReadonlyMap<number, NodeDisk>;
}

interface Scenario {
  readonly label: string;
  /** The highest ratio to Apache Kafka that meets the target. */
  readonly target: number;
  readonly rounds: number;
  readonly needsRoot?: true;
  /** Returns the longest outage in ms. */
  readonly run: (cluster: LoadedCluster) => Promise<number>;
}

/** The full disk comes last, because an Apache Kafka node does not survive it. */
const SCENARIOS: readonly Scenario[] = [
  { label: 'rolling restart', target: 0.5, rounds: 1, run: restartAll },
  {
    label: 'active controller frozen',
    target: 1,
    rounds: FREEZES,
    run: (cluster) => freeze(cluster, 'controller'),
  },
  {
    label: 'partition leader frozen',
    target: 1,
    rounds: FREEZES,
    run: (cluster) => freeze(cluster, 'other'),
  },
  { label: 'leader data disk full', target: 1, rounds: 1, needsRoot: true, run: fillDisk },
];

/** Returns one row per fault. The two clusters run sequentially. */
export async function outageRows(): Promise<Row[]> {
  const tools = await provideKafka();
  const isRoot = process.getuid?.() === 0;
  const scenarios = SCENARIOS.filter(({ needsRoot }) => isRoot || !needsRoot);
  const odradek = await measureAll(ODRADEK_NODE, tools, scenarios);
  const kafka = await measureAll(kafkaProgram(tools, PRODUCTION_JVM_FLAGS), tools, scenarios);
  return scenarios.map(({ label, target, rounds }, i) => {
    const [odradekMs = 0, kafkaMs = 0] = [odradek[i], kafka[i]];
    const ratio = odradekMs / kafkaMs;
    return {
      label: rounds > 1 ? `${label}, median of ${rounds}` : label,
      measured: `${odradekMs.toLocaleString('en')} ms`,
      reference: `Apache Kafka ${kafkaMs.toLocaleString('en')} ms`,
      ratio: `${ratio.toFixed(2)}×, ${formatTarget({ atMost: target })}${ratio > target ? ' MISSED' : ''}`,
    };
  });
}

async function measureAll(
  program: NodeProgram,
  tools: KafkaTools,
  scenarios: readonly Scenario[],
): Promise<number[]> {
  const directory = temporaryDirectory('outages');
  const disks = new Map<number, NodeDisk>();
  const removeDisks = (): void => {
    for (const disk of disks.values()) disk.unmount();
    directory.remove();
  };
  // Unmount the disks even if the benchmark exits early.
  process.prependOnceListener('exit', removeDisks);
  if (scenarios.some(({ needsRoot }) => needsRoot))
    for (const id of NODE_IDS) disks.set(id, NodeDisk.create(join(directory.path, String(id), 'disk')));
  const testbed = await startTestbed(program, directory.path);
  const meter = new OutageMeter(tools, testbed.cluster.bootstrap, TOPIC);
  try {
    await meter.waitUntilWritable();
    await sleep(WARM_UP_MS);
    const medians: number[] = [];
    for (const { rounds, run } of scenarios) {
      const samples: number[] = [];
      while (samples.length < rounds) {
        await restorePreferredLeaders(testbed);
        samples.push(await run({ testbed, meter, disks }));
      }
      medians.push(samples.sort((a, b) => a - b)[rounds >> 1] as number);
    }
    return medians;
  } finally {
    meter.close();
    await testbed.close();
    process.off('exit', removeDisks);
    removeDisks();
  }
}

async function startTestbed(program: NodeProgram, directory: string): Promise<Testbed> {
  const testbed = await Testbed.start({
    nodes: NODE_IDS.length,
    target: program === ODRADEK_NODE ? 'odradek' : 'kafka',
    program,
    replicationFactor: 3,
    minInsyncReplicas: 2,
    directory,
    isolated: false,
    settings: settingsOf(DEFAULT_TIMEOUTS),
  });
  await testbed.createTopics([{ name: TOPIC.name, numPartitions: TOPIC.partitions }]);
  return testbed;
}

/**
 * Elects the preferred leaders and waits until they lead all partitions and all replicas and voters are in
 * sync.
 */
async function restorePreferredLeaders(testbed: Testbed): Promise<void> {
  const isBalanced = (): Promise<boolean> =>
    testbed.withAdmin(async (admin) => {
      await electLeaders(admin, 'preferred', null);
      const [topic] = await admin.describeTopics([TOPIC.name]);
      return topic?.partitions.every(({ leader, replicas }) => leader === replicas[0]) ?? false;
    });
  await testbed.waitUntilInSync(WAIT_OPTIONS.timeoutMs);
  await eventually('the preferred replicas are the leaders', isBalanced, WAIT_OPTIONS);
  await testbed.waitUntilQuorumInSync(WAIT_OPTIONS.timeoutMs);
}

/**
 * Performs a rolling restart. The active controller goes last, so that both systems have exactly one
 * controller failover.
 */
async function restartAll({ testbed, meter }: LoadedCluster): Promise<number> {
  const { leaderId } = await testbed.withAdmin(describeQuorum);
  return await meter.measure(async () => {
    for (const id of [...NODE_IDS.filter((other) => other !== leaderId), leaderId]) {
      const { process: node } = testbed.cluster.node(id);
      await node.stop(WAIT_OPTIONS.timeoutMs);
      await node.start();
      await testbed.waitUntilInSync(WAIT_OPTIONS.timeoutMs);
    }
  });
}

/**
 * Keeps a node stopped with SIGSTOP until every partition accepts writes again. Each node leads a third of
 * the partitions.
 */
async function freeze({ testbed, meter }: LoadedCluster, role: 'controller' | 'other'): Promise<number> {
  const node = testbed.cluster.node(await findNode(testbed, role)).process;
  try {
    return await meter.measure(async () => {
      node.signal('SIGSTOP');
      await sleep(FAULT_ONSET_MS);
    });
  } finally {
    node.signal('SIGCONT');
  }
}

async function fillDisk({ testbed, meter, disks }: LoadedCluster): Promise<number> {
  const disk = disks.get(await findNode(testbed, 'other'));
  return await meter.measure(async () => {
    disk?.fill();
    await sleep(FAULT_ONSET_MS);
  });
}

async function findNode(testbed: Testbed, role: 'controller' | 'other'): Promise<number> {
  const { leaderId } = await testbed.withAdmin(describeQuorum);
  return role === 'controller' ? leaderId : (NODE_IDS.find((id) => id !== leaderId) as number);
}
