// Forms one cluster from Odradek and Apache Kafka controllers and brokers. The controllers elect each other,
// replicate each other's log and load each other's snapshots, and brokers of both implementations serve its
// topics.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { Cli } from '../../harness/clients/cli.ts';
import type { ClusterNode } from '../../harness/cluster/cluster-node.ts';
import { elect, leaderOf } from '../../harness/cluster/elections.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const LATE_CONTROLLER_ID = 3;
/** Width of the offset in segment and snapshot file names. */
const OFFSET_DIGITS = 20;
/** Size of the base offset and batch length fields, which the batch length does not include. */
const BATCH_PREFIX_BYTES = 12;
const BATCH_LENGTH_POSITION = 8;
const MIN_COMMON_BATCHES = 20;

/** Makes the controllers snapshot frequently. */
const SETTINGS = { 'metadata.log.max.record.bytes.between.snapshots': '3000' };

for (const majority of ['Odradek', 'Apache Kafka'] as const) {
  test(`two ${majority} controllers form a quorum with one controller of the other implementation`, async (t) => {
    const tools = await KafkaTools.orSkip(t);
    if (tools === null) return;
    const kafka = kafkaProgram(tools);
    const [majorityProgram, minorityProgram] =
      majority === 'Odradek' ? [ODRADEK_NODE, kafka] : [kafka, ODRADEK_NODE];
    const cluster = await NodeCluster.prepare(t, {
      voters: 'configured',
      settings: SETTINGS,
      nodes: [
        { id: 1, roles: 'controller', program: majorityProgram },
        { id: 2, roles: 'controller', program: majorityProgram },
        { id: LATE_CONTROLLER_ID, roles: 'controller', program: minorityProgram },
        { id: 4, roles: 'broker', program: ODRADEK_NODE },
        // At least one broker always differs in implementation from the majority of the controllers.
        { id: 5, roles: 'broker', program: majorityProgram === kafka ? ODRADEK_NODE : kafka },
      ],
    });
    await cluster.format();
    await checkTwoOfThreeControllers(t, cluster);
    await checkSnapshotTransfer(t, cluster);
    await checkEachLeader(t, cluster, [minorityProgram, majorityProgram]);
    await checkLogsMatch(t, cluster);
  });
}

/** Starts two of the three controllers and checks that both brokers register and serve a topic. */
async function checkTwoOfThreeControllers(t: TestContext, cluster: NodeCluster): Promise<void> {
  t.diagnostic('both brokers serve a topic');
  await cluster.start([1, 2, 4, 5]);
  const [first, second] = brokersOf(cluster);
  await first.text(['topics', 'create', 'spread', '--partitions', '6']);
  const lines = Array.from({ length: 300 }, (_, i) => `line ${i}`);
  await first.text(['produce', 'spread'], { input: `${lines.slice(0, 150).join('\n')}\n` });
  await second.text(['produce', 'spread'], { input: `${lines.slice(150).join('\n')}\n` });
  for (const cli of [first, second]) {
    const read = await cli.text(['consume', 'spread']);
    assert.deepEqual(read.trimEnd().split('\n').sort(), [...lines].sort());
  }
  assert.deepEqual(leadersOf(await describeTopics(first), 'spread'), new Set([4, 5]));
}

/** Starts the third controller and checks that it bootstraps from the leader's snapshot. */
async function checkSnapshotTransfer(t: TestContext, cluster: NodeCluster): Promise<void> {
  t.diagnostic('a controller loads a snapshot written by the other implementation');
  const [first, second] = brokersOf(cluster);
  const names = Array.from({ length: 24 }, (_, i) => `topic-${i}`);
  await first.text(['topics', 'create', ...names.slice(0, 12), '-c', 'retention.ms=123456']);
  await second.text(['topics', 'create', ...names.slice(12), '-p', '3']);
  await first.text(['topics', 'delete', 'topic-3', 'topic-15', '--yes']);
  const leader = await leaderOf(cluster);
  await eventually('the leader has a snapshot', () => snapshotsOf(leader).length > 0, { timeoutMs: 10_000 });
  const late = cluster.node(LATE_CONTROLLER_ID);
  await late.process.start();
  const loaded = await eventually(
    "the late controller's log starts at the end of a snapshot",
    () => {
      const log = readdirSync(metadataDirectory(late)).find((name) => name.endsWith('.log')) ?? '';
      return snapshotsOf(late).find((name) => name.startsWith(log.slice(0, OFFSET_DIGITS)));
    },
    { timeoutMs: 10_000 },
  );
  const [copy, original] = [late, leader].map((node) => readFileSync(join(metadataDirectory(node), loaded)));
  assert.ok(copy?.equals(original as Buffer), "the snapshot must be identical to the leader's");
}

/** Checks that both brokers stay active and see every change under each controller implementation. */
async function checkEachLeader(
  t: TestContext,
  cluster: NodeCluster,
  programs: readonly NodeProgram[],
): Promise<void> {
  const [first, second] = brokersOf(cluster);
  for (const program of programs) {
    t.diagnostic(`${program.name} is the quorum leader`);
    await elect(cluster, program);
    const topic = `under-${program.name.toLowerCase().replace(' ', '-')}`;
    await first.text(['topics', 'create', topic, '--partitions', '4']);
    await second.text(['topics', 'alter', topic, '-c', 'retention.ms=7654321', '--partitions', '6']);
    await eventually(
      'both brokers have the same metadata',
      async () => {
        const [firstTopics, secondTopics] = [await describeTopics(first), await describeTopics(second)];
        return isDeepStrictEqual(firstTopics, secondTopics) && leadersOf(firstTopics, topic).size === 2;
      },
      { timeoutMs: 10_000 },
    );
  }
  await retryUntilPasses(async () => {
    const { nodes } = (await first.json(['cluster'])) as { nodes: { nodeId: number; state: string }[] };
    const brokers = nodes.filter(({ nodeId }) => nodeId > LATE_CONTROLLER_ID);
    assert.deepEqual(
      brokers.map(({ state }) => state),
      ['active', 'active'],
    );
  });
}

/**
 * Checks that the controllers' logs are byte-identical where they overlap. End offsets may differ, because an
 * idle leader keeps appending no-op records.
 */
async function checkLogsMatch(t: TestContext, cluster: NodeCluster): Promise<void> {
  t.diagnostic('the controller logs are identical');
  for (const id of [2, LATE_CONTROLLER_ID]) {
    const [batches, otherBatches] = await eventually(
      `controllers 1 and ${id} have ${MIN_COMMON_BATCHES} batches in common`,
      () => {
        const [first, second] = [batchesOf(cluster.node(1)), batchesOf(cluster.node(id))];
        const common = [...second.keys()].filter((offset) => first.has(offset));
        return common.length >= MIN_COMMON_BATCHES
          ? [common.map((offset) => first.get(offset)), common.map((offset) => second.get(offset))]
          : undefined;
      },
      { timeoutMs: 20_000 },
    );
    assert.deepEqual(batches, otherBatches);
  }
}

/** Returns the complete batches of a node's metadata log, keyed by base offset. */
function batchesOf(node: ClusterNode): Map<number, Buffer> {
  const batches = new Map<number, Buffer>();
  for (const name of readdirSync(metadataDirectory(node)).filter((file) => file.endsWith('.log'))) {
    const log = readFileSync(join(metadataDirectory(node), name));
    for (let position = 0, end = 0; position + BATCH_PREFIX_BYTES <= log.length; position = end) {
      end = position + BATCH_PREFIX_BYTES + log.readInt32BE(position + BATCH_LENGTH_POSITION);
      if (end <= log.length) batches.set(Number(log.readBigInt64BE(position)), log.subarray(position, end));
    }
  }
  return batches;
}

function brokersOf(cluster: NodeCluster): readonly [Cli, Cli] {
  return [new Cli(cluster.node(4).process.bootstrap), new Cli(cluster.node(5).process.bootstrap)];
}

interface Topic {
  readonly name: string;
  readonly partitions: readonly { readonly leader: number }[];
}

async function describeTopics(cli: Cli): Promise<readonly Topic[]> {
  return (await cli.json(['topics', 'describe'])) as readonly Topic[];
}

function leadersOf(topics: readonly Topic[], name: string): ReadonlySet<number> {
  return new Set(topics.find((topic) => topic.name === name)?.partitions.map(({ leader }) => leader));
}

function metadataDirectory(node: ClusterNode): string {
  return join(node.dataDirectory, '__cluster_metadata-0');
}

/** Returns snapshot file names, oldest first, excluding the bootstrap snapshot at offset 0. */
function snapshotsOf(node: ClusterNode): string[] {
  return readdirSync(metadataDirectory(node))
    .filter((name) => name.endsWith('.checkpoint') && !name.startsWith('0'.repeat(OFFSET_DIGITS)))
    .sort();
}
