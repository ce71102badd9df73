// Checks that Odradek and Apache Kafka nodes authenticate to each other over TLS and form one cluster.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const LINES = [1, 1_000, 70_000, 900_000].map((size) => 'x'.repeat(size));
const LOGIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const NODE_CREDENTIALS = 'username="node" password="node-secret" user_node="node-secret"';

/** A broker that is registered but still fenced would get replicas of a new topic, but lead none of them. */
async function areAllUnfenced(cli: Cli, config: readonly string[]): Promise<boolean> {
  const { code, stdout } = await cli.call(['cluster', '--json', ...config]);
  if (code !== 0) return false;
  const { brokers } = JSON.parse(stdout) as { readonly brokers: readonly { readonly isFenced: boolean }[] };
  return brokers.filter(({ isFenced }) => !isFenced).length === 3;
}

test('Odradek and Kafka nodes form a cluster over SASL_SSL', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const { path, remove } = temporaryDirectory('mixed-security');
  t.after(remove);
  const pathOf = (name: string) => join(path, name);
  await run(process.execPath, [ODRADEK_PROGRAM, 'certificates', 'node', '-d', path], WAIT);
  const tls = { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': pathOf('ca.crt') };
  const kafka = kafkaProgram(tools);
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [ODRADEK_NODE, kafka, ODRADEK_NODE].map((program, i) => ({
      id: i + 1,
      roles: 'broker,controller',
      program,
    })),
    settings: {
      ...tls,
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': pathOf('node.pem'),
      // The harness names the broker listener PLAINTEXT, whatever its security protocol.
      'listener.security.protocol.map': 'PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL',
      'inter.broker.listener.name': 'PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      'sasl.mechanism.controller.protocol': 'PLAIN',
      'listener.name.controller.plain.sasl.jaas.config': `${LOGIN_MODULE} ${NODE_CREDENTIALS};`,
      'listener.name.plaintext.plain.sasl.jaas.config': `${LOGIN_MODULE} ${NODE_CREDENTIALS} user_anna="anna-secret";`,
      'default.replication.factor': '3',
      'min.insync.replicas': '3',
    },
  });
  await cluster.format();
  // Launch without waiting, because the harness's readiness probe does not use TLS.
  for (const { process: node } of cluster.nodes) node.launch();

  const properties = {
    ...tls,
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `${LOGIN_MODULE} username="anna" password="anna-secret";`,
  };
  const lines = Object.entries(properties).map((pair) => `${pair.join('=')}\n`);
  writeFileSync(pathOf('anna.properties'), lines.join(''));
  const config = ['--command-config', pathOf('anna.properties')];
  const clis = cluster.nodes.map(({ process: node }) => new Cli(node.bootstrap));
  const [first, second] = clis as [Cli, Cli];
  await eventually('all three brokers are unfenced', () => areAllUnfenced(first, config), WAIT);
  await first.text(['topics', 'create', 'lines', '--partitions', '3', ...config]);
  // Each broker leads one partition, and min.insync.replicas=3 requires both followers to replicate every
  // write.
  for (const [i, cli] of clis.entries())
    await cli.text(['produce', 'lines', '--partition', String(i), ...config], {
      input: `${LINES.join('\n')}\n`,
    });
  for (const cli of [first, second])
    for (const partition of ['0', '1', '2']) {
      const read = await cli.text(['consume', 'lines', '--partition', partition, ...config]);
      assert.deepEqual(read.trimEnd().split('\n'), LINES);
    }
  const topics = (await second.json(['topics', 'describe', 'lines', ...config])) as {
    readonly partitions: readonly { readonly leader: number; readonly isr: readonly number[] }[];
  }[];
  const leaders = topics[0]?.partitions.map(({ leader }) => leader).sort();
  assert.deepEqual(leaders, [1, 2, 3]);
  assert.notEqual((await first.call(['topics', 'list'])).code, 0, 'unauthenticated clients must be rejected');
});
