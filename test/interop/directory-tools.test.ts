// Compares the output of LogDirsCommand, and of ReassignPartitionsCommand with log directories, on Odradek
// and Apache Kafka clusters that have two log directories per node.
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Producer } from '../../src/client/producer.ts';
import { DirectoryCluster } from '../harness/cluster/directory-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { realPorts } from '../harness/own-client.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { differenceOf, ONLY_LOOKS, printed } from '../harness/tool-output.ts';
import { eventually } from '../harness/wait.ts';
import { expectErrors } from '../harness/error-guard.ts';

const WAIT = { timeoutMs: 90_000, intervalMs: 250 };
const NODES = [1, 2, 3];
/** Maximum retries of a read-only step while the outputs differ. */
const LOOKS = 5;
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
  moves: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
} as const;
/** A tool and its arguments. Keys of `PLANS` in the arguments are replaced with file paths. */
type Step = readonly [tool: keyof typeof TOOLS, options: string];

/**
 * Reassignment plans for the topic `placed`, one string per partition. Each replica is a broker ID followed
 * by a log directory name or `any`.
 */
const PLACES = {
  FIRST: ['1a 2b', '2a 3b', '3a 1b'],
  SECOND: ['1b 2b', '2any 3a', '3a 1b'],
  /** Moves one replica to a specific directory on another broker. */
  REMOTE: ['3b 2b'],
  INVALID: ['1c 2b'],
} as const;

const PLACING: readonly Step[] = [
  ['dirs', '--describe'],
  ['topics', '--create --topic placed --replica-assignment 1:2,2:3,3:1'],
  ['moves', '--execute --reassignment-json-file FIRST'],
];

const MOVING: readonly Step[] = [
  ['moves', '--verify --reassignment-json-file FIRST'],
  ['dirs', '--describe'],
  ['dirs', '--describe --topic-list placed --broker-list 1,3'],
  ['dirs', '--describe --topic-list missing'],
  ['dirs', '--describe --broker-list 1,7'],
  ['dirs', '--broker-list 1'],
  ['moves', '--execute --reassignment-json-file INVALID'],
  ['moves', '--execute --reassignment-json-file SECOND --replica-alter-log-dirs-throttle 100000000'],
];

const MOVED: readonly Step[] = [
  ['moves', '--verify --reassignment-json-file SECOND'],
  ['dirs', '--describe --topic-list placed'],
  ['moves', '--execute --reassignment-json-file REMOTE'],
];

const AFTER_REMOTE_PLAN_STEPS: readonly Step[] = [
  ['moves', '--verify --reassignment-json-file REMOTE'],
  ['dirs', '--describe --topic-list placed'],
  ['topics', '--describe --topic placed'],
];

const FAILED: readonly Step[] = [
  ['dirs', '--describe --topic-list placed'],
  ['moves', '--verify --reassignment-json-file REMOTE'],
  ['moves', '--execute --reassignment-json-file SECOND'],
  ['topics', '--describe --topic placed'],
];

test('log directory tools print the same output on Odradek and Kafka clusters', async (t) => {
  expectErrors('log_dir.failed', 'broker.log_dir_offline');
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('directory-tools');
  t.after(directory.remove);
  const sides = await Promise.all(
    [kafkaProgram(tools), ODRADEK_NODE].map((program) => Side.start(t, program)),
  );
  const archive = join(directory.path, 'classes.jsa');
  await tools.archiveClasses(archive, TOOLS.dirs, [
    '--bootstrap-server',
    sides[0]?.bootstrap ?? '',
    '--describe',
  ]);
  const different: string[] = [];
  let count = 0;
  const compare = async (phase: string, steps: readonly Step[]) => {
    for (const [tool, options] of steps) {
      const command = { tools, archive, mainClass: TOOLS[tool] };
      const take = () =>
        Promise.all(
          sides.map(async (side) =>
            comparable(await printed(command, side.bootstrap, options.replace(/\b[A-Z]+\b/, side.pathOf))),
          ),
        );
      let [ofKafka = '', ofOdradek = ''] = await take();
      // Metadata changes reach the nodes at different times.
      for (let again = 0; again < LOOKS && ofKafka !== ofOdradek && ONLY_LOOKS.test(options); again++)
        [ofKafka = '', ofOdradek = ''] = await take();
      count++;
      if (ofKafka !== ofOdradek)
        different.push(differenceOf(`${phase}: ${tool} ${options}`, ofKafka, ofOdradek));
    }
  };
  const all = (act: (side: Side) => Promise<void>) => Promise.all(sides.map(act));

  await compare('new', PLACING);
  await all((side) => side.untilIn('FIRST'));
  await all((side) => side.fill());
  await compare('placed', MOVING);
  await all((side) => side.untilIn('SECOND'));
  await compare('moved', MOVED);
  await all((side) => side.untilIn('REMOTE'));
  await compare('remote', AFTER_REMOTE_PLAN_STEPS);
  await all((side) => side.loseDirectory());
  await compare('failed directory', FAILED);
  t.diagnostic(`${count - different.length} of ${count} steps have matching output`);
  assert.deepEqual(different.join('\n\n'), '');
});

/** Sorts the JSON in the output and reduces each log size to zero or non-zero. */
function comparable(text: string): string {
  return text
    .split('\n')
    .map((line) => (line.startsWith('{"') ? JSON.stringify(ordered(JSON.parse(line))) : line))
    .join('\n');
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) {
    const items = value.map((item) => ordered(item));
    return items.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  }
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([name, one]) => [
    name,
    name === 'size' ? one > 0 : ordered(one),
  ]);
  return Object.fromEntries(entries.sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)));
}

/** A cluster of three nodes with two log directories each. */
class Side {
  readonly #cluster: DirectoryCluster;
  readonly #name: string;

  private constructor(cluster: DirectoryCluster, name: string) {
    this.#cluster = cluster;
    this.#name = name;
    for (const [file, places] of Object.entries(PLACES)) this.#write(file, places);
  }

  static async start(t: TestContext, program: NodeProgram): Promise<Side> {
    const nodes = NODES.map((id) => ({ id, roles: 'broker,controller', program }) as const);
    const cluster = await DirectoryCluster.prepare(t, { voters: 'initial', settings: SETTINGS, nodes });
    await cluster.nodes.format();
    await cluster.nodes.start();
    const side = new Side(cluster, program.name);
    await side.#until('all brokers are registered', async () => {
      const { brokers } = await cluster.admin.describeCluster();
      return brokers.length === NODES.length;
    });
    return side;
  }

  get bootstrap(): string {
    return this.#cluster.nodes.bootstrap;
  }

  /**
   * Returns the path of a plan file. Each cluster has separate files because plans contain absolute paths.
   */
  readonly pathOf = (file: string): string =>
    join(this.#cluster.nodes.node(1).place.directory, '..', `${file}.json`);

  /** Waits until the replica placement matches the plan exactly. */
  async untilIn(file: keyof typeof PLACES): Promise<void> {
    await this.#until(`the replica placement matches ${file}`, async () => {
      const partitions = await this.#cluster.partitions('placed');
      return PLACES[file].every((text, partition) => {
        const { isr = [], replicas = [] } = partitions[partition] ?? {};
        const places = placesIn(text);
        return (
          isr.length === places.length &&
          replicas.length === places.length &&
          places.every(({ id, name }) => {
            const found = this.#cluster.placeOf(id, `placed-${partition}`);
            return name === 'any' ? found !== null : found === name;
          })
        );
      });
    });
  }

  /** Produces one 500 KB record and a few small ones to each partition. */
  async fill(): Promise<void> {
    const { ports, close } = realPorts();
    const producer = new Producer(ports, { bootstrap: this.bootstrap.split(',') });
    for (let i = 0; i < 12; i++)
      await producer.send({ topic: 'placed', partition: i % 3, value: 'x'.repeat(i < 3 ? 500_000 : i) });
    producer.close();
    await close();
  }

  /** Deletes a log directory of broker 3 and waits until the failure is detected. */
  async loseDirectory(): Promise<void> {
    rmSync(this.#cluster.pathOf(3, 'a'), { recursive: true });
    await this.#until('the replica in the failed directory has left the ISR', async () => {
      const partitions = await this.#cluster.partitions('placed');
      return partitions.some(({ isr }) => !isr.includes(3)) && partitions.every(({ leader }) => leader > 0);
    });
  }

  #write(file: string, texts: readonly string[]): void {
    const partitions = texts.map((text, partition) => {
      const places = placesIn(text);
      return {
        topic: 'placed',
        partition,
        replicas: places.map(({ id }) => id),
        log_dirs: places.map(({ id, name }) =>
          name === 'any' ? name : join(this.#cluster.nodes.node(id).place.directory, name),
        ),
      };
    });
    writeFileSync(this.pathOf(file), JSON.stringify({ version: 1, partitions }));
  }

  async #until(what: string, probe: () => Promise<boolean>): Promise<void> {
    await eventually(`${this.#name}: ${what}`, probe, WAIT);
  }
}

/** Parses a string such as `1a 2any` into broker IDs and directory names. */
function placesIn(text: string): { readonly id: number; readonly name: string }[] {
  return text.split(' ').map((word) => ({ id: Number(word[0]), name: word.slice(1) }));
}
