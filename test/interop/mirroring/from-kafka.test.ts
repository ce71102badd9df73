// Mirrors Apache Kafka 4.4.0 over SASL_SSL, with the guide's files and only the permissions that it lists.
import assert from 'node:assert/strict';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../harness/brokers/odradek-broker.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { freePort } from '../../harness/temporary.ts';
import { clusterSettings, odradek, startOdradek, WAIT } from './clusters.ts';
import { Guide, guideText } from './guide.ts';
import { assertGroupMoves, SourceLoad } from './source-load.ts';

const SECTION = 'Secrets and permissions';
const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
const PASSWORD = 'mirror-secret';

/** Starts two brokers with SASL_SSL on `addresses`. Clients of the PLAINTEXT listeners are super users. */
async function startKafka(
  t: TestContext,
  tools: KafkaTools,
  directory: string,
  addresses: readonly string[],
): Promise<NodeCluster> {
  await run(process.execPath, [ODRADEK_PROGRAM, 'certificates', 'node', '-d', directory], WAIT);
  copyFileSync(join(directory, 'ca.crt'), join(directory, 'ca.pem'));
  const program = kafkaProgram(tools);
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [
      { id: 1, roles: 'broker,controller', program },
      { id: 2, roles: 'broker', program },
    ],
    settings: {
      ...clusterSettings(2),
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL',
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.location': join(directory, 'node.pem'),
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config': `${SCRAM_MODULE};`,
      'listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms': '10000',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  });
  for (const [i, node] of cluster.nodes.entries())
    node.amend({ listeners: `${node.setting('listeners')},SASL_SSL://${addresses[i]}` });
  await cluster.format();
  await cluster.start();
  writeFileSync(join(directory, 'password'), PASSWORD);
  await odradek(cluster, `users add mirror --password-file ${join(directory, 'password')}`);
  return cluster;
}

/** Writes the files that the guide describes, and returns its settings for the destination's brokers. */
function writeGuideFiles(directory: string): Record<string, string> {
  const text = guideText(SECTION).replaceAll('/etc/odradek/mirror', directory);
  const [client = '', broker = ''] = text.match(/(?<=```properties\n).*?(?=\n```)/gs) ?? [];
  const jaas = `${SCRAM_MODULE} username="mirror" password="${PASSWORD}";`;
  writeFileSync(join(directory, 'secrets.properties'), `jaas=${jaas}`);
  writeFileSync(join(directory, 'source.properties'), client);
  writeFileSync(join(directory, 'client.properties'), client.replace(/\$\{.*\}/, jaas));
  return Object.fromEntries(broker.split('\n').map((line) => line.split('=') as [string, string]));
}

test('a mirror of Kafka 4.4.0 over SASL_SSL keeps every offset while brokers on both sides are killed', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null || toolOrSkip(t, 'kcat') === null || toolOrSkip(t, 'python3') === null) return;
  const addresses = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const hosts: Record<string, string> = { kafka: addresses.join() };
  const guide = new Guide(t, hosts);
  const source = await startKafka(t, tools, guide.directory, addresses);
  await odradek(source, 'acls add topic * --user mirror --operation describe');
  const destination = await startOdradek(t, [1, 2, 3], writeGuideFiles(guide.directory));
  hosts['odradek'] = destination.bootstrap;
  const load = await SourceLoad.start(t, source);

  await assert.rejects(guide.follow(SECTION, ['check']), /^(?=.*\bRead\b)(?=.*DescribeConfigs)/s);
  await odradek(source, 'acls add topic * --user mirror --operation read,describe-configs');
  await odradek(source, 'acls add group * --user mirror --operation describe');
  await guide.follow(SECTION, ['check', 'create']);
  await load.crashBrokers(destination, [2, 1, 3]);
  await load.stopAndCompare(destination);
  await guide.follow(SECTION, ['verify']);
  await assertGroupMoves(source, destination);

  const status = await odradek(destination, 'mirror status prod --json');
  const output = [status, ...destination.nodes.flatMap((node) => node.process.lines)];
  assert.deepEqual(
    output.filter((text) => text.includes(PASSWORD)),
    [],
  );
});
