import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import type { BrokerProcess } from './broker-process.ts';
import { NodeCluster } from '../cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../cluster/node-program.ts';
import { prepareKafka } from './kafka-broker.ts';
import { KafkaTools } from './kafka-tools.ts';
import { prepareOdradek } from './odradek-broker.ts';
import { temporaryDirectory } from '../temporary.ts';

/** The broker under test. In a cluster, this is the first node, which clients bootstrap from. */
export interface Target {
  readonly process: BrokerProcess;
  readonly dataDirectory: string;
  /** Scratch directory for the test, removed with the broker's data. */
  readonly workDirectory: string;
}

/**
 * `ODRADEK_TARGET=kafka` runs the tests against Apache Kafka, which shows whether a test or the broker is at
 * fault.
 */
export const TARGET_IS_KAFKA = process.env['ODRADEK_TARGET'] === 'kafka';

/**
 * Size of the target cluster (`ODRADEK_CLUSTER`, default 1). By default, topics are replicated to every node.
 */
export const TARGET_NODES: number = clusterSize();

/**
 * Starts the target of an interop test on a free port with an empty data directory. Both are cleaned up after
 * the test.
 * @param settings `server.properties` overrides.
 */
export async function startTarget(
  t: TestContext,
  settings: Readonly<Record<string, string>> = {},
): Promise<Target> {
  if (TARGET_NODES > 1) return await startCluster(t, settings);
  const directory = temporaryDirectory('interop');
  const workDirectory = join(directory.path, 'work');
  mkdirSync(workDirectory);
  const broker = TARGET_IS_KAFKA
    ? await prepareKafka(await requireKafkaTools(t), directory.path, settings)
    : await prepareOdradek(join(directory.path, 'data'), settings);
  t.after(async () => {
    await broker.process.dispose();
    directory.remove();
  });
  await broker.process.start();
  return { process: broker.process, dataDirectory: broker.dataDirectory, workDirectory };
}

async function startCluster(t: TestContext, settings: Readonly<Record<string, string>>): Promise<Target> {
  const directory = temporaryDirectory('interop');
  const workDirectory = join(directory.path, 'work');
  mkdirSync(workDirectory);
  const program = TARGET_IS_KAFKA ? kafkaProgram(await requireKafkaTools(t)) : ODRADEK_NODE;
  const ids = Array.from({ length: TARGET_NODES }, (_, i) => i + 1);
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: ids.map((id) => ({ id, roles: 'broker,controller', program })),
    settings: { ...replicationSettings(TARGET_NODES), ...settings },
    directory: directory.path,
  });
  t.after(directory.remove);
  await cluster.format();
  await cluster.start();
  const { process: broker, dataDirectory } = cluster.node(1);
  return { process: broker, dataDirectory, workDirectory };
}

/** Returns settings that replicate topics to all nodes and accept writes while one replica is out of sync. */
function replicationSettings(nodes: number): Record<string, string> {
  const [factor, minIsr] = [String(nodes), String(nodes - 1)];
  return {
    'default.replication.factor': factor,
    'min.insync.replicas': minIsr,
    'offsets.topic.replication.factor': factor,
    'transaction.state.log.replication.factor': factor,
    'transaction.state.log.min.isr': minIsr,
    'broker.heartbeat.interval.ms': '500',
    'broker.session.timeout.ms': '3000',
  };
}

function clusterSize(): number {
  const text = process.env['ODRADEK_CLUSTER'] ?? '1';
  const size = Number(text);
  if (!Number.isSafeInteger(size) || size < 1 || size > 9)
    throw new Error(`invalid ODRADEK_CLUSTER=${text}: expected a node count from 1 to 9`);
  return size;
}

async function requireKafkaTools(t: TestContext): Promise<KafkaTools> {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) throw new Error('ODRADEK_TARGET=kafka requires Java and the Apache Kafka jars');
  return tools;
}
