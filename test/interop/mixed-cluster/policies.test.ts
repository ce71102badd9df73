import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';

test("no policy is stored while Apache Kafka's controller, which would ignore it, is active", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    nodes: [
      { id: 1, roles: 'controller', program: kafkaProgram(tools) },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  const { code, stderr } = await cli.failure(['policies', 'set', 'p', 'topics=*', '--force']);
  assert.match(`${code} ${stderr}`, /^1 .*the active controller does not support topic policies/);
  assert.deepEqual(await cli.json(['policies', 'list']), []);
});
