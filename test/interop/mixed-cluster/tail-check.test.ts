import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { batchOf } from '../../broker/helpers/broker-harness.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { eventually } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 200 };

test('a follower finds a divergence that the epochs of a throttled Apache Kafka leader hide', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    settings: { 'min.insync.replicas': '1' },
    nodes: [
      { id: 3, roles: 'controller', program: ODRADEK_NODE },
      { id: 1, roles: 'broker', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: kafkaProgram(tools) },
    ],
  });
  await cluster.format();
  await cluster.start();
  const cli = (id: number): Cli => new Cli(cluster.node(id).process.bootstrap);
  const segmentOf = (id: number) => join(cluster.node(id).dataDirectory, 't-0', `${'0'.repeat(20)}.log`);
  const throttle = (rate: number) =>
    cli(2).text(['configs', 'alter', 'broker', '2', '--config', `leader.replication.throttled.rate=${rate}`]);
  await cli(1).text([
    'topics',
    'create',
    't',
    '--partitions',
    '1',
    '--replication-factor',
    '2',
    '--config',
    'leader.replication.throttled.replicas=*',
  ]);
  await cli(1).text(['produce', 't'], { input: 'acknowledged\n' });
  await cluster.node(1).process.stop();
  // Each restart begins an epoch.
  await cluster.node(2).process.stop();
  await cluster.start([2]);
  await cli(2).text(['produce', 't'], { input: 'later\n' });
  await throttle(1);

  rmSync(join(cluster.node(1).dataDirectory, 'replication-offset-checkpoint'));
  writeFileSync(segmentOf(1), batchOf(['diverged ...'], { partitionLeaderEpoch: 0 }));
  await cluster.start([1]);
  await eventually('broker 1 has truncated', () => !readFileSync(segmentOf(1)).includes('diverged'), WAIT);
  await throttle(1_000_000);
  const hasCaughtUp = () => readFileSync(segmentOf(1)).equals(readFileSync(segmentOf(2)));
  await eventually('broker 1 has caught up', hasCaughtUp, WAIT);
  assert.ok(readFileSync(segmentOf(1)).includes('acknowledged'));
});
