// Runs a throttled reassignment with ReassignPartitionsCommand on Odradek and Apache Kafka, and compares the
// output and the resulting throttle configs.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Admin } from '../../src/client/admin.ts';
import { Producer } from '../../src/client/producer.ts';
import { movesUnderWay } from '../../src/client/reassignments.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { realPorts } from '../harness/own-client.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { differenceOf, printedByBoth } from '../harness/tool-output.ts';
import { eventually } from '../harness/wait.ts';

const WAIT = { timeoutMs: 90_000, intervalMs: 250 };
const TOOLS = {
  moves: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  configs: 'kafka.admin.ConfigCommand',
} as const;
const MOVE = { version: 1, partitions: [{ topic: 'heavy', partition: 0, replicas: [2, 1] }] };

/** A tool and its arguments. MOVE is replaced with the path of the plan file. */
type Step = readonly [tool: keyof typeof TOOLS, options: string];

/** At the initial throttle rate, the reassignment stays in progress for minutes. */
const SLOW: readonly Step[] = [
  ['moves', '--execute --reassignment-json-file MOVE --throttle 1000'],
  ['moves', '--verify --reassignment-json-file MOVE'],
  ['configs', '--describe --entity-type topics --entity-name heavy'],
  ['configs', '--describe --entity-type brokers --entity-name 2'],
  ['moves', '--execute --reassignment-json-file MOVE --throttle 500000000'],
  ['moves', '--execute --additional --reassignment-json-file MOVE --throttle 500000000'],
];

const MOVED: readonly Step[] = [
  ['moves', '--verify --reassignment-json-file MOVE'],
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
  const sides = await Promise.all(
    [kafkaProgram(tools), ODRADEK_NODE].map((program) => startSide(t, program)),
  );
  const archive = join(directory.path, 'classes.jsa');
  await tools.archiveClasses(archive, TOOLS.moves, [
    '--bootstrap-server',
    sides[0]?.bootstrap ?? '',
    '--list',
  ]);
  const bootstraps = sides.map(({ bootstrap }) => bootstrap);
  const different: string[] = [];
  const compare = async (steps: readonly Step[]): Promise<void> => {
    for (const [tool, options] of steps) {
      const command = { tools, archive, mainClass: TOOLS[tool] };
      const step = options.replace('MOVE', file);
      const [ofKafka = '', ofOdradek = ''] = await printedByBoth(command, bootstraps, step);
      if (ofKafka !== ofOdradek) different.push(differenceOf(`${tool} ${options}`, ofKafka, ofOdradek));
    }
  };
  await compare(SLOW);
  await Promise.all(sides.map(({ settle }) => settle()));
  await compare(MOVED);
  assert.deepEqual(different.join('\n\n'), '');
});

interface Side {
  readonly bootstrap: string;
  readonly settle: () => Promise<void>;
}

/** Starts two brokers and writes an 18 MB partition to broker 2. */
async function startSide(t: TestContext, program: NodeProgram): Promise<Side> {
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
  const settle = async (): Promise<void> => {
    await eventually(
      `${program.name}: the reassignment has completed`,
      async () => (await movesUnderWay(admin)).length === 0,
      WAIT,
    );
  };
  return { bootstrap, settle };
}
