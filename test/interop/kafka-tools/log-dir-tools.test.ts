// Compares the output of LogDirsCommand, and of ReassignPartitionsCommand with log directories, on Odradek
// and Apache Kafka clusters that have two log directories per node.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Producer } from '../../../src/client/producer/producer.ts';
import { DirectoryCluster } from '../../harness/cluster/directory-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { formatDiff, READ_ONLY_STEP, toolOutput } from '../../harness/tables/tool-output.ts';
import { eventually } from '../../harness/wait.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { loseDirectory } from '../../harness/faults/lost-directory.ts';

const WAIT = { timeoutMs: 90_000, intervalMs: 250 };
const NODES = [1, 2, 3];
/** Maximum retries of a read-only step while the outputs differ. */
const MAX_RETRIES = 5;
const SETTINGS = {
  'auto.leader.rebalance.enable': 'false',
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'offsets.topic.replication.factor': '3',
  // Checkpointing writes to idle directories, so this bounds the time to detect a failed one.
  'replica.high.watermark.checkpoint.interval.ms': '1000',
};

const TOOLS = {
  topics: 'org.apache.kafka.tools.TopicCommand',
  dirs: 'org.apache.kafka.tools.LogDirsCommand',
  reassign: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
} as const;
/** A tool and its arguments. Keys of `PLANS` in the arguments are replaced with file paths. */
type Step = readonly [tool: keyof typeof TOOLS, options: string];

/**
 * Reassignment plans for the topic `placed`, one string per partition. Each replica is a broker ID followed
 * by a log directory name or `any`.
 */
const PLANS = {
  FIRST: ['1a 2b', '2a 3b', '3a 1b'],
  SECOND: ['1b 2b', '2any 3a', '3a 1b'],
  /** Moves one replica to a specific directory on another broker. */
  REMOTE: ['3b 2b'],
  // Directory c does not exist.
  INVALID: ['1c 2b'],
} as const;

const INITIAL_STEPS: readonly Step[] = [
  ['dirs', '--describe'],
  ['topics', '--create --topic placed --replica-assignment 1:2,2:3,3:1'],
  ['reassign', '--execute --reassignment-json-file FIRST'],
];

const AFTER_FIRST_PLAN_STEPS: readonly Step[] = [
  ['reassign', '--verify --reassignment-json-file FIRST'],
  ['dirs', '--describe'],
  ['dirs', '--describe --topic-list placed --broker-list 1,3'],
  ['dirs', '--describe --topic-list missing'],
  ['dirs', '--describe --broker-list 1,7'],
  ['dirs', '--broker-list 1'],
  ['reassign', '--execute --reassignment-json-file INVALID'],
  ['reassign', '--execute --reassignment-json-file SECOND --replica-alter-log-dirs-throttle 100000000'],
];

const AFTER_SECOND_PLAN_STEPS: readonly Step[] = [
  ['reassign', '--verify --reassignment-json-file SECOND'],
  ['dirs', '--describe --topic-list placed'],
  ['reassign', '--execute --reassignment-json-file REMOTE'],
];

const AFTER_REMOTE_PLAN_STEPS: readonly Step[] = [
  ['reassign', '--verify --reassignment-json-file REMOTE'],
  ['dirs', '--describe --topic-list placed'],
  ['topics', '--describe --topic placed'],
];

const AFTER_FAILURE_STEPS: readonly Step[] = [
  ['dirs', '--describe --topic-list placed'],
  ['reassign', '--verify --reassignment-json-file REMOTE'],
  ['reassign', '--execute --reassignment-json-file SECOND'],
  ['topics', '--describe --topic placed'],
];

test('log directory tools print the same output on Odradek and Kafka clusters', async (t) => {
  expectErrors('log_dir.failed', 'broker.log_dir_offline');
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('directory-tools');
  t.after(directory.remove);
  const clusters = await Promise.all(
    [kafkaProgram(tools), ODRADEK_NODE].map((program) => TestCluster.start(t, program)),
  );
  const archive = join(directory.path, 'classes.jsa');
  await tools.archiveClasses(archive, TOOLS.dirs, [
    '--bootstrap-server',
    clusters[0]?.bootstrap ?? '',
    '--describe',
  ]);
  const mismatches: string[] = [];
  let count = 0;
  const compare = async (phase: string, steps: readonly Step[]) => {
    for (const [tool, options] of steps) {
      const command = { tools, archive, mainClass: TOOLS[tool] };
      const runStep = () =>
        Promise.all(
          clusters.map(async (testCluster) =>
            normalizeOutput(
              await toolOutput(
                command,
                testCluster.bootstrap,
                options.replace(/\b[A-Z]+\b/, testCluster.pathOf),
              ),
            ),
          ),
        );
      let [kafkaOutput = '', odradekOutput = ''] = await runStep();
      // Metadata changes reach the nodes at different times.
      for (
        let retry = 0;
        retry < MAX_RETRIES && kafkaOutput !== odradekOutput && READ_ONLY_STEP.test(options);
        retry++
      )
        [kafkaOutput = '', odradekOutput = ''] = await runStep();
      count++;
      if (kafkaOutput !== odradekOutput)
        mismatches.push(formatDiff(`${phase}: ${tool} ${options}`, kafkaOutput, odradekOutput));
    }
  };
  const onBoth = (action: (testCluster: TestCluster) => Promise<void>) => Promise.all(clusters.map(action));

  await compare('new', INITIAL_STEPS);
  await onBoth((testCluster) => testCluster.waitForPlacement('FIRST'));
  await onBoth((testCluster) => testCluster.populate());
  await compare('placed', AFTER_FIRST_PLAN_STEPS);
  await onBoth((testCluster) => testCluster.waitForPlacement('SECOND'));
  await compare('moved', AFTER_SECOND_PLAN_STEPS);
  await onBoth((testCluster) => testCluster.waitForPlacement('REMOTE'));
  await compare('remote', AFTER_REMOTE_PLAN_STEPS);
  await onBoth((testCluster) => testCluster.failDirectory());
  await compare('failed directory', AFTER_FAILURE_STEPS);
  t.diagnostic(`${count - mismatches.length} of ${count} steps have matching output`);
  assert.deepEqual(mismatches.join('\n\n'), '');
});

/** Sorts the JSON in the output and replaces each log size with whether it is non-zero. */
function normalizeOutput(text: string): string {
  return text
    .split('\n')
    .map((line) => (line.startsWith('{"') ? JSON.stringify(normalizeJson(JSON.parse(line))) : line))
    .join('\n');
}

function normalizeJson(value: unknown): unknown {
  if (Array.isArray(value)) {
    const items = value.map((item) => normalizeJson(item));
    return items.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  }
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([name, field]) => [
    name,
    name === 'size' ? field > 0 : normalizeJson(field),
  ]);
  return Object.fromEntries(entries.sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)));
}

/** A cluster of three nodes with two log directories each. */
class TestCluster {
  readonly #cluster: DirectoryCluster;
  readonly #name: string;

  private constructor(cluster: DirectoryCluster, name: string) {
    this.#cluster = cluster;
    this.#name = name;
    for (const [file, placements] of Object.entries(PLANS)) this.#writePlan(file, placements);
  }

  static async start(t: TestContext, program: NodeProgram): Promise<TestCluster> {
    const nodes = NODES.map((id) => ({ id, roles: 'broker,controller', program }) as const);
    const cluster = await DirectoryCluster.prepare(t, { voters: 'initial', settings: SETTINGS, nodes });
    await cluster.nodes.format();
    await cluster.nodes.start();
    const testCluster = new TestCluster(cluster, program.name);
    await testCluster.#waitFor('all brokers are registered', async () => {
      const { brokers } = await cluster.admin.describeCluster();
      return brokers.length === NODES.length;
    });
    return testCluster;
  }

  get bootstrap(): string {
    return this.#cluster.nodes.bootstrap;
  }

  /**
   * Returns the path of a plan file. Each cluster has separate files because plans contain absolute paths.
   */
  readonly pathOf = (file: string): string =>
    join(this.#cluster.nodes.node(1).spec.directory, '..', `${file}.json`);

  /**
   * Waits until the partitions in the plan have the planned number of replicas, all in sync and in the
   * planned directories.
   */
  async waitForPlacement(file: keyof typeof PLANS): Promise<void> {
    await this.#waitFor(`the replica placement matches ${file}`, async () => {
      const partitions = await this.#cluster.partitions('placed');
      return PLANS[file].every((text, partition) => {
        const { isr = [], replicas = [] } = partitions[partition] ?? {};
        const placements = parsePlacements(text);
        return (
          isr.length === placements.length &&
          replicas.length === placements.length &&
          placements.every(({ id, name }) => {
            const found = this.#cluster.directoryOnDisk(id, `placed-${partition}`);
            return name === 'any' ? found !== null : found === name;
          })
        );
      });
    });
  }

  /** Produces one 500 KB record and a few small ones to each partition. */
  async populate(): Promise<void> {
    const { ports, close } = realPorts();
    const producer = new Producer(ports, { bootstrap: this.bootstrap.split(',') });
    for (let i = 0; i < 12; i++)
      await producer.send({ topic: 'placed', partition: i % 3, value: 'x'.repeat(i < 3 ? 500_000 : i) });
    producer.close();
    await close();
  }

  /** Deletes a log directory of broker 3 and waits until the failure is detected. */
  async failDirectory(): Promise<void> {
    loseDirectory(this.#cluster.pathOf(3, 'a'));
    await this.#waitFor('the replica in the failed directory has left the ISR', async () => {
      const partitions = await this.#cluster.partitions('placed');
      return partitions.some(({ isr }) => !isr.includes(3)) && partitions.every(({ leader }) => leader > 0);
    });
  }

  #writePlan(file: string, specs: readonly string[]): void {
    const partitions = specs.map((text, partition) => {
      const placements = parsePlacements(text);
      return {
        topic: 'placed',
        partition,
        replicas: placements.map(({ id }) => id),
        log_dirs: placements.map(({ id, name }) =>
          name === 'any' ? name : join(this.#cluster.nodes.node(id).spec.directory, name),
        ),
      };
    });
    writeFileSync(this.pathOf(file), JSON.stringify({ version: 1, partitions }));
  }

  async #waitFor(description: string, probe: () => Promise<boolean>): Promise<void> {
    await eventually(`${this.#name}: ${description}`, probe, WAIT);
  }
}

/** Parses a string such as `1a 2any` into broker IDs and directory names. */
function parsePlacements(text: string): { readonly id: number; readonly name: string }[] {
  return text.split(' ').map((token) => ({ id: Number(token[0]), name: token.slice(1) }));
}
