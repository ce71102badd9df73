import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { BrokerProcess } from '../brokers/broker-process.ts';
import { NodeCluster } from '../cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../cluster/node-program.ts';
import { prepareKafka } from '../brokers/kafka-broker.ts';
import { KafkaTools } from '../brokers/kafka-tools.ts';
import { prepareOdradek } from '../brokers/odradek-broker.ts';
import { realPorts } from '../clients/real-ports.ts';
import { temporaryDirectory } from '../temporary.ts';
import { eventually } from '../wait.ts';

/** Number of cases that run concurrently. */
const CONCURRENCY = 40;

/** A coordinator's states and requests. Every combination is one case, run against both Kafka and Odradek. */
export interface ResponseTable {
  readonly settings: Readonly<Record<string, string>>;
  /** Partition counts by topic name. */
  readonly topics: Readonly<Record<string, number>>;
  /** Single-partition topics assigned to a second broker, which is killed before the cases run. */
  readonly leaderless?: readonly string[];
  /** Resolves when the coordinator under test is ready. */
  waitUntilReady(port: number): Promise<void>;
  readonly states: readonly string[];
  readonly requests: readonly string[];
  /** Runs one case and returns its result as text that can be compared between brokers. */
  entry(
    broker: { readonly port: number; readonly topicIds: ReadonlyMap<string, string> },
    state: string,
    request: string,
  ): Promise<string>;
  /** Reasons for intentional differences from Kafka, keyed by `state | request`. */
  readonly deviations: Readonly<Record<string, string>>;
}

/** Runs every case on both brokers and asserts that the results differ exactly where `deviations` says. */
export async function compareTable(t: TestContext, table: ResponseTable): Promise<void> {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('response-table');
  t.after(directory.remove);
  const { settings, leaderless } = table;
  const odradek =
    leaderless === undefined
      ? (await prepareOdradek(join(directory.path, 'odradek'), settings)).process
      : await startWithLeaderlessTopics(t, ODRADEK_NODE, { settings, leaderless });
  const actual = await runCases(odradek, table);
  const kafka =
    leaderless === undefined
      ? (await prepareKafka(tools, directory.path, settings)).process
      : await startWithLeaderlessTopics(t, kafkaProgram(tools), { settings, leaderless });
  const expected = await runCases(kafka, table);
  assert.equal(expected.size, table.states.length * table.requests.length);

  const different = [...expected].filter(([name, entry]) => actual.get(name) !== entry);
  t.diagnostic(`${expected.size - different.length} of ${expected.size} entries match`);
  const unexpected = different
    .filter(([name]) => table.deviations[name] === undefined)
    .map(([name, entry]) => `${name}\n    Kafka   ${entry}\n    Odradek ${actual.get(name)}`);
  assert.deepEqual(unexpected, [], unexpected.join('\n'));
  const names = new Set(different.map(([name]) => name));
  const obsolete = Object.keys(table.deviations).filter((name) => !names.has(name));
  assert.deepEqual(obsolete, [], 'these cases now match Kafka; remove them from the deviations');
}

/** Starts two brokers, creates the `leaderless` topics on the second, kills it, and returns the first. */
async function startWithLeaderlessTopics(
  t: TestContext,
  program: NodeProgram,
  {
    settings,
    leaderless,
  }: { readonly settings: ResponseTable['settings']; readonly leaderless: readonly string[] },
): Promise<BrokerProcess> {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: { ...settings, 'broker.session.timeout.ms': '2000', 'broker.heartbeat.interval.ms': '500' },
    nodes: [
      { id: 1, roles: 'broker,controller', program },
      { id: 2, roles: 'broker', program },
    ],
  });
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [cluster.node(1).process.bootstrap] });
  const assignments = [{ partitionIndex: 0, brokerIds: [2] }];
  const outcomes = await admin.createTopics(leaderless.map((name) => ({ name, assignments })));
  for (const { error } of outcomes) assert.equal(error, null);
  await cluster.node(2).process.kill();
  const areLeaderless = async (): Promise<boolean> => {
    const topics = await admin.describeTopics([...leaderless]);
    return topics.every(({ partitions }) => partitions[0]?.leader === -1);
  };
  await eventually('the partitions of the killed broker are leaderless', areLeaderless, {
    timeoutMs: 30_000,
  });
  admin.close();
  await close();
  return cluster.node(1).process;
}

async function runCases(broker: BrokerProcess, table: ResponseTable): Promise<Map<string, string>> {
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  if (!broker.running) await broker.start();
  try {
    const topics = Object.entries(table.topics).map(([name, numPartitions]) => ({
      name,
      numPartitions,
      replicationFactor: 1,
    }));
    for (const { error } of await admin.createTopics(topics)) assert.equal(error, null);
    const described = await admin.describeTopics(Object.keys(table.topics));
    const topicIds = new Map(described.map(({ name, topicId }) => [name, topicId]));
    await table.waitUntilReady(broker.port);
    const cases = table.states.flatMap((state) => table.requests.map((request) => ({ state, request })));
    const entries = new Map<string, string>();
    const worker = async (): Promise<void> => {
      for (let next = cases.shift(); next !== undefined; next = cases.shift()) {
        const { state, request } = next;
        const entry = await table.entry({ port: broker.port, topicIds }, state, request);
        entries.set(`${state} | ${request}`, entry);
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, worker));
    return entries;
  } finally {
    admin.close();
    await close();
    await broker.dispose();
  }
}
