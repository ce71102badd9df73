/** Apache Kafka 2.x brokers with a ZooKeeper server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { BrokerProcess } from '../brokers/broker-process.ts';
import type { KafkaTools } from '../brokers/kafka-tools.ts';
import { freePort, temporaryDirectory } from '../temporary.ts';
import { NodeCluster } from './node-cluster.ts';
import { kafkaProgram, smallJvmFlags } from './node-program.ts';

const FLAGS = [...smallJvmFlags(192), '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn'];
const START_TIMEOUT_MS = 120_000;

/**
 * A killed broker can restart only after its session has expired. The result's `clusterId` does not apply.
 * @param tools the jars of `zookeeper.xml`.
 */
export async function startZooKeeperCluster(
  t: TestContext,
  tools: KafkaTools,
  ids: readonly number[],
  settings: Readonly<Record<string, string>>,
): Promise<NodeCluster> {
  const { path, remove } = temporaryDirectory('zookeeper');
  t.after(remove);
  const port = await freePort();
  const file = join(path, 'zookeeper.properties');
  const address = ['clientPortAddress=127.0.0.1', `clientPort=${port}`];
  writeFileSync(file, [...address, `dataDir=${path}`, 'admin.enableServer=false', 'tickTime=500'].join('\n'));
  new BrokerProcess({
    name: 'ZooKeeper',
    command: tools.java,
    args: tools.javaArguments('org.apache.zookeeper.server.ZooKeeperServerMain', [file], FLAGS),
    port,
    startTimeoutMs: START_TIMEOUT_MS,
  }).launch();

  const nodes = ids.map((id) => ({ id, roles: 'broker', program: kafkaProgram(tools, FLAGS) }) as const);
  const cluster = await NodeCluster.prepare(t, { voters: 'configured', nodes, settings });
  for (const node of cluster.nodes)
    node.configure({
      'process.roles': null,
      'node.id': null,
      'controller.quorum.voters': null,
      'controller.listener.names': null,
      'broker.id': String(node.id),
      'zookeeper.connect': `127.0.0.1:${port}`,
      'zookeeper.connection.timeout.ms': String(START_TIMEOUT_MS),
      'zookeeper.session.timeout.ms': '6000',
    });
  await cluster.start();
  return cluster;
}
