// Checks that Odradek brokers report their log directory assignments to an Apache Kafka controller.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { AlterReplicaLogDirs } from '../../broker/helpers/apis.ts';
import { AcknowledgedLoad } from '../../harness/cluster/acknowledged-load.ts';
import { DirectoryCluster } from '../../harness/cluster/directory-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { withClient } from '../../harness/brokers/metadata-fixtures.ts';
import { eventually } from '../../harness/wait.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { loseDirectory } from '../../harness/faults/lost-directory.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const BROKERS = [2, 3];
const PARTITIONS = 4;

test("Apache Kafka's controller moves leadership off a failed directory after replicas were moved into it", async (t) => {
  expectErrors('log_dir.failed', 'broker.log_dir_offline');
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await DirectoryCluster.prepare(t, {
    voters: 'configured',
    settings: {
      'auto.leader.rebalance.enable': 'false',
      'broker.heartbeat.interval.ms': '500',
      'broker.session.timeout.ms': '6000',
    },
    nodes: [
      { id: 1, roles: 'controller', program: kafkaProgram(tools) },
      ...BROKERS.map((id) => ({ id, roles: 'broker', program: ODRADEK_NODE }) as const),
    ],
  });
  await cluster.nodes.format();
  await cluster.nodes.start();
  await cluster.cli(2).text(['topics', 'create', 'orders', '-p', String(PARTITIONS), '-r', '2']);
  await cluster.waitUntilAssignmentsMatch('orders', BROKERS);
  const { bootstrap } = cluster.nodes;
  const load = new AcknowledgedLoad({ bootstrap, topic: 'orders', partitions: PARTITIONS });
  t.after(() => load.close());
  await load.waitForMore(10);

  // On broker 2, move partition 0 to directory a and all other partitions to directory b.
  const partitions = Array.from({ length: PARTITIONS }, (_, i) => i);
  const dirs = [
    { path: cluster.pathOf(2, 'a'), topics: [{ name: 'orders', partitions: [0] }] },
    { path: cluster.pathOf(2, 'b'), topics: [{ name: 'orders', partitions: partitions.slice(1) }] },
  ];
  await withClient(cluster.nodes.node(2).process.port, async (client) => {
    const { results } = await client.call(AlterReplicaLogDirs, 2, { dirs });
    for (const { errorCode } of results[0]?.partitions ?? []) assert.equal(errorCode, ErrorCode.NONE);
  });
  const expectedDirs = partitions.map((partition) => (partition === 0 ? 'a' : 'b'));
  await eventually(
    'the controller has the new directory assignments',
    () => cluster.assignedDirectories(2, 'orders').join() === expectedDirs.join(),
    WAIT,
  );
  await load.waitForMore(5);

  loseDirectory(cluster.pathOf(2, 'b'));
  await eventually(
    'broker 3 leads the affected partitions and partition 0 keeps its full ISR',
    async () =>
      (await cluster.partitions('orders')).every(({ partition, isr, leader }) =>
        partition === 0 ? isr.length === 2 : leader === 3 && isr.join() === '3',
      ),
    WAIT,
  );
  await load.waitForMore(5);
  // Replace the failed directory with a newly formatted one. Broker 2 must catch up again.
  await cluster.nodes.node(2).process.kill();
  await cluster.nodes.format([2]);
  await cluster.nodes.start([2]);
  await cluster.waitUntilAllInSync('orders');
  await cluster.waitUntilAssignmentsMatch('orders', BROKERS);
  t.diagnostic(`${await load.finish()} records`);
});
