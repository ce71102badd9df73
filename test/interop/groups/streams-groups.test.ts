// Compares streams groups with Apache Kafka 4.4.0, and moves their state between the two implementations.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { DELETE_GROUPS, OFFSET_COMMIT } from '../../../src/client/group-apis.ts';
import { parseTaskId } from '../../../src/coordinator/group/streams/task-set.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import {
  kafkaProgram,
  type NodeProgram,
  ODRADEK_NODE,
  smallJvmFlags,
} from '../../harness/cluster/node-program.ts';
import { STREAMS_TABLE_PROBES } from '../../harness/tables/streams-group-probes.ts';
import {
  STREAMS_TABLE_SETTINGS,
  STREAMS_TABLE_STATES,
  STREAMS_TABLE_TOPICS,
  StreamsTableGroup,
} from '../../harness/tables/streams-group-table.ts';
import { waitForGroupCoordinator } from '../../harness/tables/table-member.ts';

const CONCURRENCY = 40;
const KAFKA_HEAP_MEGABYTES = 384;

/** An intentional difference. `mask` removes it from both entries, so that the rest is still compared. */
interface Deviation {
  readonly reason: string;
  readonly cases: RegExp;
  readonly mask: RegExp;
}

const DEVIATIONS: readonly Deviation[] = [
  {
    reason: 'Kafka describes the partition counts of internal topics only after a second heartbeat',
    cases: /^(none|simple) \| (join|topology): /,
    mask: /"partitions":\d+,"replicationFactor"/g,
  },
  {
    reason: 'Kafka fails with UNKNOWN_SERVER_ERROR instead of STREAMS_INVALID_TOPOLOGY',
    cases: /^(none|simple) \| topology: copartition index out of range/,
    mask: /"errorCode":"\w+","errorMessage":(null|"[^"]*")/,
  },
  {
    reason:
      'Odradek resends the assignment to a member that reports other tasks, in case a response was lost',
    cases: /\| heartbeat: other tasks reported|^NotReady \| heartbeat: unknown (subtopology|task)/,
    mask: /"activeTasks":\w+,"standbyTasks":\w+,"warmupTasks":\w+,"topologyDescriptionRequired"/,
  },
  {
    reason: 'a tie between equally loaded processes decides which of them gets a standby',
    cases: /^revoking \| join: (new|version 0|static|with an endpoint)$/,
    mask: /(?<="targetAssignment":\{"activeTasks":\d+,)"standbyTasks":\d+/g,
  },
];

async function startNode(t: TestContext, program: NodeProgram): Promise<NodeCluster> {
  const nodes = [{ id: 1, roles: 'broker,controller', program }] as const;
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: STREAMS_TABLE_SETTINGS,
    nodes,
  });
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [cluster.bootstrap] });
  const topics = Object.entries(STREAMS_TABLE_TOPICS).map(([name, numPartitions]) => ({
    name,
    numPartitions,
  }));
  for (const { error } of await admin.createTopics(topics)) assert.equal(error, null);
  admin.close();
  await close();
  await waitForGroupCoordinator(cluster.node(1).process.port);
  return cluster;
}

/** Returns the response and the resulting group of each case, by `state | request`. */
async function runTable(t: TestContext, program: NodeProgram): Promise<Map<string, string>> {
  const cluster = await startNode(t, program);
  const probes = Object.entries(STREAMS_TABLE_PROBES);
  const cases = STREAMS_TABLE_STATES.flatMap((state) =>
    probes.map(([name, probe]) => ({ state, name, probe })),
  );
  const entries = new Map<string, string>();
  const worker = async (): Promise<void> => {
    for (let next = cases.shift(); next !== undefined; next = cases.shift()) {
      const group = new StreamsTableGroup(`${next.state} | ${next.name}`);
      await group.connect(cluster.node(1).process.port);
      await group.driveTo(next.state);
      // Kafka's descriptions show some changes only once a later write to the partition is committed.
      const barrier = { ...group.commitBody('', -1), groupId: 'barrier' };
      await group.request(OFFSET_COMMIT, 9, barrier);
      const response = await next.probe(group);
      await group.request(OFFSET_COMMIT, 9, barrier);
      entries.set(group.groupId, `${group.normalize(response)} → ${group.normalize(await group.describe())}`);
      group.close();
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));
  await cluster.kill();
  return entries;
}

test('a streams group handles every request in every state as on Apache Kafka, except for the listed deviations', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const actual = await runTable(t, ODRADEK_NODE);
  const expected = await runTable(t, kafkaProgram(tools, smallJvmFlags(KAFKA_HEAP_MEGABYTES)));
  const used = new Set<Deviation>();
  const unexplained: string[] = [];
  let identicalCount = 0;
  for (const [name, entry] of expected) {
    // Kafka's response races with the creation that it starts, whose error is usually in the next response.
    const settled = name.endsWith('missing changelog')
      ? entry.replace(/; Creation failed: [^"]*/, '')
      : entry;
    let [kafka, odradek] = [settled, actual.get(name) ?? ''];
    if (kafka === odradek) identicalCount++;
    for (const deviation of DEVIATIONS.filter(({ cases }) => cases.test(name))) {
      const { mask } = deviation;
      if (String(kafka.match(mask)) !== String(odradek.match(mask))) used.add(deviation);
      [kafka, odradek] = [kafka.replace(mask, ''), odradek.replace(mask, '')];
    }
    if (kafka !== odradek) unexplained.push(`${name}\n    Kafka   ${kafka}\n    Odradek ${odradek}`);
  }
  t.diagnostic(`${identicalCount} of ${expected.size} entries are identical`);
  assert.equal(unexplained.length, 0, unexplained.join('\n'));
  const obsolete = DEVIATIONS.filter((deviation) => !used.has(deviation)).map(({ reason }) => reason);
  assert.deepEqual(obsolete, [], 'these deviations no longer occur');
});

/** Creates one group in each state that has records. */
async function createGroups(port: number, prefix: string): Promise<Map<string, StreamsTableGroup>> {
  const groups = new Map<string, StreamsTableGroup>();
  for (const state of STREAMS_TABLE_STATES.filter((each) => each !== 'none' && each !== 'simple')) {
    const group = new StreamsTableGroup(`${prefix} ${state}`);
    await group.connect(port);
    await group.driveTo(state);
    groups.set(state, group);
  }
  return groups;
}

/** Kafka omits the partition counts of internal topics until the first heartbeat after loading a group. */
async function describeAll(groups: Iterable<StreamsTableGroup>): Promise<unknown[]> {
  const described = await Promise.all([...groups].map((group) => group.describe()));
  const withoutCounts = (key: string, value: unknown): unknown =>
    key === 'partitions' && typeof value === 'number' ? undefined : value;
  return JSON.parse(JSON.stringify(described, withoutCounts)) as unknown[];
}

/** Continues groups that the other implementation has written. */
async function continueGroups(groups: ReadonlyMap<string, StreamsTableGroup>): Promise<void> {
  const groupIn = (state: string): StreamsTableGroup => groups.get(state) ?? assert.fail(state);
  const stable = groupIn('Stable');
  const before = await stable.describe();
  await stable.stabilize(['A', 'S']);
  assert.equal((await stable.describe()).groupEpoch, before.groupEpoch, 'the move caused a rebalance');
  // A has owned its tasks since the previous epoch.
  const { subtopologyId, partition } = parseTaskId([...stable.thread('A').owned.active][0] ?? assert.fail());
  const topic = subtopologyId === '0' ? 'input' : 'repartition';
  for (const [age, errorCode] of [ErrorCode.NONE, ErrorCode.NONE, ErrorCode.STALE_MEMBER_EPOCH].entries()) {
    const body = stable.commitBody('A', before.groupEpoch - age, topic, partition);
    const response = await stable.request(OFFSET_COMMIT, 9, body);
    assert.partialDeepStrictEqual(response, { topics: [{ partitions: [{ errorCode }] }] });
  }
  await groupIn('revoking').stabilize(['A', 'S']);
  await groupIn('away').stabilize(['A', 'S']);
  await groupIn('Assigning').stabilize(['A', 'X']);
  await groupIn('full').stabilize(['A', 'S', 'A2', 'S2']);
  await groupIn('NotReady').heartbeat('A', { memberEpoch: -1 });
  for (const group of [groupIn('Empty'), groupIn('NotReady')]) {
    const response = await group.request(DELETE_GROUPS, 2, { groupsNames: [group.groupId] });
    assert.partialDeepStrictEqual(response, { results: [{ errorCode: ErrorCode.NONE }] });
  }
}

test('streams groups move from Apache Kafka to Odradek and back, in every state', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const kafka = kafkaProgram(tools);
  const cluster = await startNode(t, kafka);
  const node = cluster.node(1);
  const { port } = node.process;
  const all: StreamsTableGroup[] = [];
  t.after(() => all.forEach((group) => group.close()));
  for (const program of [ODRADEK_NODE, kafka, ODRADEK_NODE]) {
    const groups = await createGroups(port, `${all.length}`);
    all.push(...groups.values());
    const before = await describeAll(all);
    await node.process.stop();
    node.changeProgram(program);
    await cluster.start();
    await waitForGroupCoordinator(port);
    for (const group of all) await group.connect(port);
    assert.deepEqual(await describeAll(all), before);
    await continueGroups(groups);
  }
});
