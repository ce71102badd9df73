// Runs a throttled reassignment with ReassignPartitionsCommand on Odradek and Apache Kafka, and compares the
// output and the resulting throttle configs.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { listOngoingReassignments } from '../../../src/client/admin/reassignments.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { formatDiff, toolOutputOfBoth } from '../../harness/tables/tool-output.ts';
import { eventually } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 90_000, intervalMs: 250 };
const TOOLS = {
  reassign: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  configs: 'kafka.admin.ConfigCommand',
} as const;
const MOVE = { version: 1, partitions: [{ topic: 'heavy', partition: 0, replicas: [2, 1] }] };

/** A tool and its arguments. MOVE is replaced with the path of the plan file. */
type Step = readonly [tool: keyof typeof TOOLS, options: string];

/** The initial throttle keeps the reassignment in progress until the last step raises it. */
const THROTTLED_STEPS: readonly Step[] = [
  ['reassign', '--execute --reassignment-json-file MOVE --throttle 1000'],
  ['reassign', '--verify --reassignment-json-file MOVE'],
  ['configs', '--describe --entity-type topics --entity-name heavy'],
  ['configs', '--describe --entity-type brokers --entity-name 2'],
  ['reassign', '--execute --reassignment-json-file MOVE --throttle 500000000'],
  ['reassign', '--execute --additional --reassignment-json-file MOVE --throttle 500000000'],
];

const COMPLETED_STEPS: readonly Step[] = [
  ['reassign', '--verify --reassignment-json-file MOVE'],
  ['configs', '--describe --entity-type topics --entity-name heavy'],
  ['configs', '--describe --entity-type brokers --entity-name 2'],
];

test('ReassignPartitionsCommand throttles reassignments the same way on Odradek and Apache Kafka', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('throttled-moves');
  t.after(directory.remove);
  const file = join(directory.path, 'move.json');
  writeFileSync(file, JSON.stringify(MOVE));
  const clusters = await Promise.all(
    [kafkaProgram(tools), ODRADEK_NODE].map((program) => startCluster(t, program)),
  );
  const archive = join(directory.path, 'classes.jsa');
  await tools.archiveClasses(archive, TOOLS.reassign, [
    '--bootstrap-server',
    clusters[0]?.bootstrap ?? '',
    '--list',
  ]);
  const bootstraps = clusters.map(({ bootstrap }) => bootstrap);
  const mismatches: string[] = [];
  const compare = async (steps: readonly Step[]): Promise<void> => {
    for (const [tool, options] of steps) {
      const command = { tools, archive, mainClass: TOOLS[tool] };
      const step = options.replace('MOVE', file);
      const [kafkaOutput = '', odradekOutput = ''] = await toolOutputOfBoth(command, bootstraps, step);
      if (kafkaOutput !== odradekOutput)
        mismatches.push(formatDiff(`${tool} ${options}`, kafkaOutput, odradekOutput));
    }
  };
  await compare(THROTTLED_STEPS);
  await Promise.all(clusters.map(({ waitForReassignment }) => waitForReassignment()));
  await compare(COMPLETED_STEPS);
  assert.deepEqual(mismatches.join('\n\n'), '');
});

interface TestCluster {
  readonly bootstrap: string;
  readonly waitForReassignment: () => Promise<void>;
}

/** Starts two brokers and writes an 18 MB partition to broker 2. */
async function startCluster(t: TestContext, program: NodeProgram): Promise<TestCluster> {
  const nodes = [
    { id: 1, roles: 'broker,controller', program },
    { id: 2, roles: 'broker', program },
  ] as const;
  const { bootstrap } = await NodeCluster.start(t, { voters: 'configured', nodes });
  const { ports, close } = realPorts();
  const options = { bootstrap: bootstrap.split(',') };
  const admin = new Admin(ports, options);
  const producer = new Producer(ports, options);
  t.after(async () => {
    producer.close();
    admin.close();
    await close();
  });
  await eventually(
    `${program.name}: both brokers are registered`,
    async () => (await admin.describeCluster()).brokers.length === 2,
    WAIT,
  );
  const heavy = { name: 'heavy', assignments: [{ partitionIndex: 0, brokerIds: [2] }] };
  const [created] = await admin.createTopics([heavy]);
  assert.equal(created?.error, null);
  const value = 'x'.repeat(900_000);
  for (let i = 0; i < 20; i++) await producer.send({ topic: 'heavy', value });
  const waitForReassignment = async (): Promise<void> => {
    await eventually(
      `${program.name}: the reassignment has completed`,
      async () => (await listOngoingReassignments(admin)).length === 0,
      WAIT,
    );
  };
  return { bootstrap, waitForReassignment };
}
