// Checks that Apache Kafka's tools print the same output for Odradek and Kafka nodes of one cluster,
// whichever implementation is the quorum leader.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cli, controllerCli } from '../../harness/clients/cli.ts';
import { elect, waitUntilRegistered } from '../../harness/cluster/elections.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { retryUntilPasses } from '../../harness/wait.ts';

const QUORUM = 'org.apache.kafka.tools.MetadataQuorumCommand';
const FEATURES = 'org.apache.kafka.tools.FeatureCommand';
const CLUSTER = 'org.apache.kafka.tools.ClusterTool';

/**
 * A tool invocation that changes no state. ADDRESS marks the bootstrap option, whose position depends on the
 * tool.
 */
type Invocation = readonly [tool: string, invocation: string];

/** Commands that every node handles locally. */
const LOCAL_COMMANDS: readonly Invocation[] = [
  [FEATURES, 'ADDRESS describe'],
  [CLUSTER, 'cluster-id ADDRESS'],
  [CLUSTER, 'list-endpoints ADDRESS'],
];
/** Commands that are handled by the quorum leader, whichever node receives them. */
const LEADER_COMMANDS: readonly Invocation[] = [
  [QUORUM, 'ADDRESS describe --status'],
  [QUORUM, 'ADDRESS describe --replication'],
  [FEATURES, 'ADDRESS upgrade --feature group.version=7'],
  [CLUSTER, 'unregister --id 9 ADDRESS'],
];

test('tools print the same output for Odradek and Apache Kafka nodes in a mixed cluster', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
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
  const runTool = await createToolRunner(tools, join(directory.path, 'tools.jsa'), controllers[0] ?? '');

  const cli = controllerCli(cluster.bootstrapControllers);
  await elect(cluster, ODRADEK_NODE);
  await waitUntilRegistered(cli, [1, 2, 3]);
  await retryUntilPasses(async () => {
    const top = await new Cli(cluster.node(4).process.bootstrap).call(['top']);
    assert.match(top.stdout, /odradek-top/);
    assert.match(top.stderr, /broker 5 is missing: it runs Apache Kafka/);
    assert.equal(top.code, 1);
  });
  const expectedOutputs = new Map<string, string>();
  for (const invocation of [...LOCAL_COMMANDS, ...LEADER_COMMANDS])
    for (const addresses of [controllers, brokers]) {
      // Retry, because metadata reaches the nodes at different times.
      await retryUntilPasses(async () => {
        const [odradekOutput = '', kafkaOutput] = await Promise.all(
          addresses.map((address) => runTool(invocation, address)),
        );
        assert.equal(odradekOutput, kafkaOutput, invocation[1]);
        expectedOutputs.set(invocation[1], odradekOutput);
      });
    }
  assert.match(
    expectedOutputs.get('ADDRESS describe --status') ?? '',
    /^CurrentVoters: .*"id": 3, .*CONTROLLER:/m,
  );
  assert.match(expectedOutputs.get('list-endpoints ADDRESS') ?? '', /^5 .* unfenced broker $/m);

  await elect(cluster, kafka);
  await waitUntilRegistered(cli, [1, 2, 3]);
  for (const invocation of LEADER_COMMANDS) {
    await retryUntilPasses(async () => {
      const addresses = [controllers[0] ?? '', brokers[0] ?? ''];
      const outputs = await Promise.all(addresses.map((address) => runTool(invocation, address)));
      for (const output of outputs)
        assert.equal(
          output,
          expectedOutputs.get(invocation[1]),
          `${invocation[1]} with an Apache Kafka leader`,
        );
    });
  }
});

/**
 * Returns a function that runs a tool against an address. A class data archive speeds up the many JVM
 * launches.
 */
async function createToolRunner(
  tools: KafkaTools,
  archive: string,
  anyAddress: string,
): Promise<(argTemplate: Invocation, address: string) => Promise<string>> {
  await tools.archiveClasses(archive, QUORUM, [...anyAddress.split(' '), 'describe', '--status']);
  return async ([tool, argTemplate], address) => {
    const args = argTemplate.replace('ADDRESS', address).split(' ');
    const { code, stdout, stderr } = await tools.run(
      tool,
      args,
      { timeoutMs: 60_000, expectCodes: 'any' },
      archive,
    );
    return `${code}\n${normalizeOutput(stdout)}\n${normalizeOutput(stderr)}`;
  };
}

/**
 * Removes timestamps, offsets, epochs, stack frames and the leader's identity from tool output, and sorts the
 * lines.
 */
function normalizeOutput(output: string): string {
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
