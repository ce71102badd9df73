// Checks that Apache Kafka's tools print the same output for Odradek and Kafka nodes of one cluster,
// whichever implementation is the quorum leader.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { controllerCli } from '../harness/cli.ts';
import { elect, untilKnown } from '../harness/cluster/elections.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { untilHolds } from '../harness/wait.ts';

const QUORUM = 'org.apache.kafka.tools.MetadataQuorumCommand';
const FEATURES = 'org.apache.kafka.tools.FeatureCommand';
const CLUSTER = 'org.apache.kafka.tools.ClusterTool';

/**
 * A tool invocation that changes no state. ADDRESS marks the bootstrap option, whose position depends on the
 * tool.
 */
type Use = readonly [tool: string, use: string];

/** Commands that every node handles locally. */
const OF_NODES: readonly Use[] = [
  [FEATURES, 'ADDRESS describe'],
  [CLUSTER, 'cluster-id ADDRESS'],
  [CLUSTER, 'list-endpoints ADDRESS'],
];
/** Commands that are handled by the quorum leader, whichever node receives them. */
const OF_LEADER: readonly Use[] = [
  [QUORUM, 'ADDRESS describe --status'],
  [QUORUM, 'ADDRESS describe --replication'],
  [FEATURES, 'ADDRESS upgrade --feature group.version=7'],
  [CLUSTER, 'unregister --id 9 ADDRESS'],
];

test('tools print the same output for Odradek and Apache Kafka nodes in a mixed cluster', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const kafka = kafkaProgram(tools);
  const cluster = await NodeCluster.start(t, {
    voters: 'initial',
    nodes: [
      { id: 1, roles: 'controller', program: ODRADEK_NODE },
      { id: 2, roles: 'controller', program: kafka },
      { id: 3, roles: 'controller', program: ODRADEK_NODE },
      { id: 4, roles: 'broker', program: ODRADEK_NODE },
      { id: 5, roles: 'broker', program: kafka },
    ],
  });
  const controllers = [1, 2].map((id) => `--bootstrap-controller ${cluster.node(id).controllerAddress}`);
  const brokers = [4, 5].map((id) => `--bootstrap-server ${cluster.node(id).process.bootstrap}`);
  const directory = temporaryDirectory('tools');
  t.after(directory.remove);
  const ask = await asking(tools, join(directory.path, 'tools.jsa'), controllers[0] ?? '');

  const cli = controllerCli(cluster.bootstrapControllers);
  await elect(cluster, ODRADEK_NODE);
  await untilKnown(cli, [1, 2, 3]);
  const told = new Map<string, string>();
  for (const use of [...OF_NODES, ...OF_LEADER])
    for (const addresses of [controllers, brokers]) {
      // Retry, because metadata reaches the nodes at different times.
      await untilHolds(async () => {
        const [ofOdradek = '', ofKafka] = await Promise.all(addresses.map((address) => ask(use, address)));
        assert.equal(ofOdradek, ofKafka, use[1]);
        told.set(use[1], ofOdradek);
      });
    }
  assert.match(told.get('ADDRESS describe --status') ?? '', /^CurrentVoters: .*"id": 3, .*CONTROLLER:/m);
  assert.match(told.get('list-endpoints ADDRESS') ?? '', /^5 .* unfenced broker $/m);

  await elect(cluster, kafka);
  await untilKnown(cli, [1, 2, 3]);
  for (const use of OF_LEADER) {
    await untilHolds(async () => {
      const addresses = [controllers[0] ?? '', brokers[0] ?? ''];
      const answers = await Promise.all(addresses.map((address) => ask(use, address)));
      for (const answer of answers)
        assert.equal(answer, told.get(use[1]), `${use[1]} with an Apache Kafka leader`);
    });
  }
});

/**
 * Returns a function that runs a tool against an address. A class data archive speeds up the many JVM
 * launches.
 */
async function asking(
  tools: KafkaTools,
  archive: string,
  anyAddress: string,
): Promise<(use: Use, address: string) => Promise<string>> {
  await tools.archiveClasses(archive, QUORUM, [...anyAddress.split(' '), 'describe', '--status']);
  return async ([tool, use], address) => {
    const args = use.replace('ADDRESS', address).split(' ');
    const { code, stdout, stderr } = await tools.run(
      tool,
      args,
      { timeoutMs: 60_000, expectCodes: 'any' },
      archive,
    );
    return `${code}\n${comparable(stdout)}\n${comparable(stderr)}`;
  };
}

/** Removes timestamps, offsets and the leader's identity from tool output. */
function comparable(output: string): string {
  return output
    .split('\n')
    .filter((line) => !/^\s+at /.test(line))
    .map((line) =>
      line
        .replace(/^((Leader|High|MaxFollower)\w+):\s+-?\d+/, '$1')
        .replace(/Epoch: \d+/, 'Epoch')
        // Apache Kafka lists replicas in no particular order.
        .replace(/(?<=^Current\w+:\s+)\[(.*)\]$/, (_, items: string) =>
          items
            .split(/(?<=\}), /)
            .sort()
            .join(' '),
        )
        .replace(/^\d\d:\d\d:\d\d\.\d+/, 'time')
        .replace(/Local controller \d+|The controller/, 'controller')
        .replace(/^(\d+\s+[\w-]{22})\s[\s\d-]*(Leader|Follower)/, '$1 voter')
        .replace(/^(\d+\s+[\w-]{22})\s[\s\d-]*Observer/, '$1 observer')
        .replaceAll(/[ \t]+/g, ' '),
    )
    .sort()
    .join('\n');
}
