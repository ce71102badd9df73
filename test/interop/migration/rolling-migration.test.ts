// Migrates an Apache Kafka cluster to Odradek while clients produce, consume, commit offsets and run
// transactions. The migration is either a rolling in-place replacement, which is also reversed, or a
// reassignment to new nodes. With ODRADEK_CLUSTER set (npm run test:cluster), nodes are also killed during
// the migration.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { describeBrokers } from '../../../src/client/admin/cluster-description.ts';
import { thirdPartyClients } from '../../chaos/third-party-producers.ts';
import { Cli } from '../../harness/clients/cli.ts';
import {
  kafkaProgram,
  type NodeProgram,
  ODRADEK_NODE,
  smallJvmFlags,
} from '../../harness/cluster/node-program.ts';
import { KafkaTools, type KafkaVersion } from '../../harness/brokers/kafka-tools.ts';
import { TARGET_NODES } from '../../harness/brokers/interop-target.ts';
import { Migration } from '../../migration/migration.ts';

/** Test options for the long cases, which run only in the cluster suite. */
const CLUSTER_SUITE_ONLY = { skip: TARGET_NODES === 1 };
/** Scales down the request rate of the clients in the short case, to keep it fast. */
const SHORT_RATE_MULTIPLIER = 0.3;
const HEAP_MEGABYTES = 400;
const REASSIGN_TIMEOUT_MS = 120_000;
const NEWEST_FEATURES = [
  'metadata.version=4.4',
  'group.version=1',
  'transaction.version=2',
  'eligible.leader.replicas.version=1',
];
const KAFKA_IDS = ['1', '2', '3'];
const ODRADEK_IDS = ['4', '5', '6'];

/**
 * Returns the Apache Kafka program, or skips the test and returns null if Kafka is not available.
 * @param release the release that determines the initial feature levels
 */
async function kafkaOrSkip(
  t: TestContext,
  version: KafkaVersion,
  release?: string,
): Promise<NodeProgram | null> {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', version);
  return tools && kafkaProgram(tools, smallJvmFlags(HEAP_MEGABYTES), release);
}

for (const [version, options] of [
  ['4.4.0', {}],
  ['4.2.1', CLUSTER_SUITE_ONLY],
  ['3.9.2', CLUSTER_SUITE_ONLY],
] as const) {
  test(
    `a rolling migration from Apache Kafka ${version} to Odradek and back keeps clients working`,
    options,
    async (t) => {
      const kafka = await kafkaOrSkip(t, version);
      if (kafka === null) return;
      const migration = await Migration.start(t, { program: kafka, rateMultiplier: SHORT_RATE_MULTIPLIER });
      for (const program of [ODRADEK_NODE, kafka]) await migration.replaceAll(program);
      await migration.finish();
    },
  );
}

test('a rolling migration survives node crashes and a feature upgrade', CLUSTER_SUITE_ONLY, async (t) => {
  const kafka = await kafkaOrSkip(t, '4.4.0', '3.9');
  if (kafka === null) return;
  const migration = await Migration.start(t, { program: kafka, clients: await thirdPartyClients() });
  const { cluster } = migration.testbed;
  const killOneOfEach = async (): Promise<void> => {
    const [first, second, last] = cluster.nodes.map(({ program }) => program);
    // Act only when exactly two of the three nodes have been replaced, then kill one node of each
    // implementation.
    if (first === last || first !== second) return;
    await migration.kill(1);
    await migration.kill(3);
  };
  await migration.replaceAll(ODRADEK_NODE, killOneOfEach);
  await new Cli(cluster.bootstrap).text(['cluster', 'upgrade', ...NEWEST_FEATURES]);
  await migration.waitForClientProgress();
  migration.logProgress('upgraded the features');
  await migration.replaceAll(kafka, killOneOfEach);
  await migration.finish();
});

test(
  'new Odradek nodes take over the quorum and partitions from Apache Kafka nodes',
  CLUSTER_SUITE_ONLY,
  async (t) => {
    const kafka = await kafkaOrSkip(t, '4.2.1');
    if (kafka === null) return;
    const migration = await Migration.start(t, { program: kafka, spareProgram: ODRADEK_NODE });
    const { cluster } = migration.testbed;
    const cli = new Cli(cluster.bootstrap);
    await cli.text(['cluster', 'add-controller', '2', '3']);
    await cluster.start(ODRADEK_IDS.map(Number));
    await cli.text(['cluster', 'add-controller', ...ODRADEK_IDS]);
    await cli.text(['cluster', 'remove-controller', ...KAFKA_IDS]);
    migration.logProgress('replaced the controllers');
    await cli.text(['topics', 'reassign', '--all', '--away-from', KAFKA_IDS.join()], {
      timeoutMs: REASSIGN_TIMEOUT_MS,
    });
    migration.logProgress('reassigned the partitions');
    for (const id of KAFKA_IDS) {
      await cluster.node(Number(id)).process.stop();
      await cli.text(['cluster', 'unregister', id]);
    }
    await migration.waitForClientProgress();
    const brokers = await migration.testbed.withAdmin(describeBrokers);
    assert.deepEqual(
      brokers.map(({ nodeId }) => String(nodeId)),
      ODRADEK_IDS,
    );
    await migration.finish();
  },
);
