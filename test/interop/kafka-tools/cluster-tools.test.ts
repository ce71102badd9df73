// Compares the output of Apache Kafka's topic, leader election, group and reassignment tools on three-node
// Odradek and Kafka clusters: with all nodes up, after one is killed, and after it restarts.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { electLeaders } from '../../../src/client/admin/elections.ts';
import { GroupAdmin } from '../../../src/client/admin/group-admin.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { listOngoingReassignments } from '../../../src/client/admin/reassignments.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { formatDiff, toolOutputOfBoth } from '../../harness/tables/tool-output.ts';
import { eventually } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 90_000, intervalMs: 250 };
const NODES = [1, 2, 3];
const KILLED_NODE_ID = 3;

const SETTINGS = {
  'auto.leader.rebalance.enable': 'false',
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
  'offsets.topic.replication.factor': '3',
};

/** A tool and its arguments. Keys of `FILES` in the arguments are replaced with file paths. */
type Step = readonly [tool: keyof typeof TOOLS, options: string];

const TOOLS = {
  topics: 'org.apache.kafka.tools.TopicCommand',
  leaders: 'org.apache.kafka.tools.LeaderElectionCommand',
  groups: 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  reassign: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
} as const;

/** Builds a reassignment plan for the topic `moved`. */
function reassignmentPlan(...replicas: readonly number[][]): unknown {
  const partitions = replicas.map((to, partition) => ({ topic: 'moved', partition, replicas: to }));
  return { version: 1, partitions };
}

/** Contents of the JSON files passed to the tools. */
const FILES = {
  ELECTED: { partitions: [0, 2].map((partition) => ({ topic: 'placed', partition })) },
  MOVED: reassignmentPlan([3, 2], [2]),
  /** Targets broker 3, which is down when this plan is executed. */
  STUCK: reassignmentPlan([1, 3], [2]),
  // Names an unknown broker, a duplicate replica and an unknown partition.
  INVALID: reassignmentPlan([1, 9], [1, 1], [1]),
} as const;

const CREATE_STEPS: readonly Step[] = [
  [
    'topics',
    '--create --topic placed --replica-assignment 1:2:3,2:3:1,3:1:2,3:2:1 --config min.insync.replicas=2',
  ],
  ['topics', '--create --topic placed --partitions 2'],
  ['topics', '--create --topic wide --partitions 1 --replication-factor 4'],
  ['topics', '--create --topic strange --replica-assignment 1:9'],
  ['topics', '--create --topic three.times --partitions 2 --replication-factor 3'],
  ['topics', '--alter --topic placed --partitions 2'],
  ['topics', '--create --topic moved --replica-assignment 1:2,1:2'],
];

const START_REASSIGNMENT_STEPS: readonly Step[] = [
  ['reassign', '--list'],
  ['reassign', '--cancel --reassignment-json-file MOVED'],
  ['reassign', '--execute --reassignment-json-file INVALID'],
  ['reassign', '--execute --reassignment-json-file MOVED --disallow-replication-factor-change'],
  ['reassign', '--execute --reassignment-json-file MOVED --throttle 100000000'],
];

const VERIFY_REASSIGNMENT_STEPS: readonly Step[] = [
  ['reassign', '--verify --reassignment-json-file MOVED'],
  ['reassign', '--verify --reassignment-json-file STUCK'],
  ['topics', '--describe --topic moved'],
];

const ALL_NODES_UP_STEPS: readonly Step[] = [
  ['topics', '--list --exclude-internal'],
  ['topics', '--describe --topic placed'],
  ['topics', '--describe --topic missing'],
  ['topics', '--describe --under-replicated-partitions'],
  ['leaders', '--election-type preferred --topic placed --partition 0'],
  ['leaders', '--election-type unclean --topic placed --partition 0'],
  ['leaders', '--election-type preferred --topic missing --partition 0'],
  ['groups', '--list --state'],
  ['groups', '--describe --all-groups'],
  ['groups', '--describe --all-groups --state'],
  ['groups', '--describe --group live --members --verbose'],
  ['topics', '--delete --topic three.times'],
];

const ONE_NODE_DOWN_STEPS: readonly Step[] = [
  ['topics', '--describe --topic placed'],
  ['topics', '--describe --exclude-internal --under-replicated-partitions'],
  ['topics', '--describe --exclude-internal --at-min-isr-partitions'],
  ['topics', '--describe --exclude-internal --under-min-isr-partitions'],
  ['topics', '--describe --exclude-internal --unavailable-partitions'],
  ['topics', '--create --topic later --partitions 1 --replication-factor 3'],
  ['leaders', '--election-type preferred --topic placed --partition 2'],
  ['leaders', '--election-type unclean --topic placed --partition 2'],
  ['groups', '--describe --all-groups'],
  ['groups', '--reset-offsets --group read --topic placed --to-earliest --execute'],
  ['reassign', '--execute --reassignment-json-file STUCK'],
  ['reassign', '--list'],
];

const AFTER_RESTART_STEPS: readonly Step[] = [
  ['topics', '--describe --topic placed'],
  ['leaders', '--election-type preferred --path-to-json-file ELECTED'],
  ['leaders', '--election-type preferred --all-topic-partitions'],
  ['topics', '--describe --topic placed'],
  ['groups', '--describe --group read'],
  ['groups', '--delete --group read'],
  ['groups', '--delete --group live'],
  ['topics', '--delete --topic placed'],
  ['topics', '--list --exclude-internal'],
];

test('topic, leader, group and reassignment tools print the same output on Odradek and Kafka clusters', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  if (tools === null || kcat === null) return;
  const directory = temporaryDirectory('cluster-tools');
  t.after(directory.remove);
  const { ports, close } = realPorts();
  t.after(close);
  const clusters = await Promise.all(
    [kafkaProgram(tools), ODRADEK_NODE].map((program) => TestCluster.start(t, program, ports)),
  );
  const archive = join(directory.path, 'classes.jsa');
  await tools.archiveClasses(archive, TOOLS.topics, [
    '--bootstrap-server',
    clusters[0]?.bootstrap ?? '',
    '--list',
  ]);
  const pathOf = (name: string): string => join(directory.path, `${name}.json`);
  for (const [name, content] of Object.entries(FILES)) writeFileSync(pathOf(name), JSON.stringify(content));
  const mismatches: string[] = [];
  let count = 0;
  const compare = async (phase: string, steps: readonly Step[]) => {
    for (const [tool, options] of steps) {
      const command = { tools, archive, mainClass: TOOLS[tool] };
      const step = options.replace(/\b[A-Z]+\b/, pathOf);
      const bootstraps = clusters.map(({ bootstrap }) => bootstrap);
      const [kafkaOutput = '', odradekOutput = ''] = await toolOutputOfBoth(command, bootstraps, step);
      count++;
      if (kafkaOutput !== odradekOutput)
        mismatches.push(formatDiff(`${phase}: ${tool} ${options}`, kafkaOutput, odradekOutput));
    }
  };
  const onBoth = (action: (testCluster: TestCluster) => Promise<void>) => Promise.all(clusters.map(action));

  await compare('new', CREATE_STEPS);
  await onBoth((testCluster) => testCluster.populate(kcat));
  await compare('three nodes', ALL_NODES_UP_STEPS);
  await compare('three nodes', START_REASSIGNMENT_STEPS);
  await onBoth((testCluster) => testCluster.waitForReassignments());
  await compare('three nodes', VERIFY_REASSIGNMENT_STEPS);
  await onBoth((testCluster) => testCluster.killNode());
  await compare('two nodes', ONE_NODE_DOWN_STEPS);
  await onBoth((testCluster) => testCluster.restartNode());
  await compare('after restart', AFTER_RESTART_STEPS);
  t.diagnostic(`${count - mismatches.length} of ${count} steps have matching output`);
  assert.deepEqual(mismatches.join('\n\n'), '');
});

function sortedIds(ids: readonly number[]): string {
  return ids.toSorted((a, b) => a - b).join();
}

/** A cluster of three combined broker and controller nodes, with admin clients. */
class TestCluster {
  readonly #cluster: NodeCluster;
  readonly #admin: Admin;
  readonly #groups: GroupAdmin;
  readonly #ports: ClientPorts;
  #member: ChildProcess | null = null;

  private constructor(cluster: NodeCluster, ports: ClientPorts) {
    const options = { bootstrap: cluster.bootstrap.split(',') };
    this.#cluster = cluster;
    this.#ports = ports;
    this.#admin = new Admin(ports, options);
    this.#groups = new GroupAdmin(ports, options);
  }

  static async start(t: TestContext, program: NodeProgram, ports: ClientPorts): Promise<TestCluster> {
    const nodes = NODES.map((id) => ({ id, roles: 'broker,controller', program }) as const);
    const cluster = await NodeCluster.start(t, { voters: 'initial', settings: SETTINGS, nodes });
    const testCluster = new TestCluster(cluster, ports);
    t.after(() => testCluster.#close());
    await testCluster.#waitFor('all brokers are registered', async () => {
      const { brokers } = await testCluster.#admin.describeCluster();
      return brokers.length === NODES.length;
    });
    return testCluster;
  }

  /** Addresses of the nodes that are never killed. */
  get bootstrap(): string {
    const surviving = NODES.filter((id) => id !== KILLED_NODE_ID);
    return surviving.map((id) => this.#cluster.node(id).process.bootstrap).join(',');
  }

  /**
   * Produces records and sets up two groups with committed offsets: `live` has one member and `read` is
   * empty.
   */
  async populate(kcat: string): Promise<void> {
    const producer = new Producer(this.#ports, { bootstrap: this.bootstrap.split(',') });
    for (let i = 0; i < 9; i++) await producer.send({ topic: 'placed', partition: i % 3, value: String(i) });
    producer.close();
    await this.#groups.commitOffsets(
      'read',
      NODES.map((_, partition) => ({ topic: 'placed', partition, offset: partition + 1 })),
    );
    const properties = ['auto.offset.reset=earliest', 'client.id=reader', 'auto.commit.interval.ms=100'];
    const options = properties.flatMap((text) => ['-X', text]);
    const args = ['-b', this.bootstrap, '-G', 'live', ...options, 'placed'];
    this.#member = spawn(kcat, args, { stdio: 'ignore' });
    await this.#waitForCommits();
  }

  async waitForReassignments(): Promise<void> {
    await this.#waitFor(
      'all reassignments have completed',
      async () => (await listOngoingReassignments(this.#admin)).length === 0,
    );
  }

  /** Kills a node, then waits for leadership to move to the others and for the group `live` to stabilize. */
  async killNode(): Promise<void> {
    await this.#cluster.node(KILLED_NODE_ID).process.kill();
    await this.#waitForIsr(NODES.filter((id) => id !== KILLED_NODE_ID));
    await this.#waitForCommits();
  }

  /** Restarts the killed node and waits until it rejoins every ISR. */
  async restartNode(): Promise<void> {
    await this.#cluster.start([KILLED_NODE_ID]);
    await this.#waitForIsr(NODES);
    // The replicas of the offsets topic are placed at random. Elect their preferred leaders now, so that the
    // output of the later election for all partitions is deterministic.
    const topic = '__consumer_offsets';
    await electLeaders(
      this.#admin,
      'preferred',
      [0, 1, 2].map((partition) => ({ topic, partition })),
    );
  }

  async #waitForCommits(): Promise<void> {
    await this.#waitFor('the consumer has committed all records', async () => {
      const [group] = await this.#groups.describeGroups(['live']);
      const committed = await this.#groups.committedOffsets('live');
      return group?.state === 'Stable' && committed.reduce((sum, { offset }) => sum + offset, 0) === 9;
    });
  }

  async #waitForIsr(ids: readonly number[]): Promise<void> {
    await this.#waitFor(`brokers ${ids.join()} are in sync`, async () => {
      const topics = await this.#admin.describeTopics(null);
      return topics.every(({ partitions }) =>
        partitions.every(({ leader, isr, replicas }) => {
          const expected = replicas.filter((id) => ids.includes(id));
          return ids.includes(leader) && sortedIds(isr) === sortedIds(expected);
        }),
      );
    });
  }

  async #waitFor(description: string, probe: () => Promise<boolean>): Promise<void> {
    await eventually(`${this.#cluster.node(1).program.name}: ${description}`, probe, WAIT);
  }

  #close(): void {
    this.#member?.kill('SIGKILL');
    this.#groups.close();
    this.#admin.close();
  }
}
