/**
 * Measures the JavaScript heap per idle replica and per sealed segment, and compares it with another commit.
 * Each figure is the difference between a large and a small run of the same steps, which cancels fixed costs.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { realPorts } from '../../test/harness/clients/real-ports.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import { NodeCluster } from '../../test/harness/cluster/node-cluster.ts';
import { eventually } from '../../test/harness/wait.ts';
import { buildCommit } from '../../tools/build-commit.ts';
import { logFiles, ROOT, type Row } from '../harness.ts';
import { heapBytes, probedProgram } from '../heap.ts';
import { LOG_SUFFIX, offsetFileName } from '../../src/log/directory/file-names.ts';

export const FOOTPRINT_OPTIONS = { '--count=10000': /^--count=[1-9]\d*000$/ };

/** Replicas or segments that the large run has in addition to those of the small run. */
const DEFAULT_COUNT = 10_000;
const SMALL_COUNT = 1_000;
const DEFAULT_RELEASE = '0.3.0';
const PARTITIONS_PER_TOPIC = 1_000;
const ROLLED_PARTITIONS = 50;
const SEGMENT_MS = 1_000;
/** Longer than the interval of the high watermark checkpoint. */
const SETTLE_MS = 6_000;
const TIMEOUT_MS = 300_000;
const WAIT = { timeoutMs: TIMEOUT_MS, intervalMs: 200 };
const ROLES = ['leader', 'follower'] as const;

/** Heap bytes by state and role. */
type Samples = Map<string, number>;
type Scenario = (pair: NodePair, count: number) => Promise<void>;

export async function footprintRows(baseline?: string, flags: readonly string[] = []): Promise<Row[]> {
  const count = Number(flags.find((flag) => flag.startsWith('--count='))?.split('=')[1] ?? DEFAULT_COUNT);
  const reference = baseline ?? buildCommit(DEFAULT_RELEASE).directory;
  const rows: Row[] = [];
  for (const [scenario, maxRatio] of [
    [idleReplicas, 0.5],
    [sealedSegments, 0.25],
  ] as const) {
    const [current, earlier] = await Promise.all([
      bytesPerItem(ROOT, scenario, count),
      bytesPerItem(reference, scenario, count),
    ]);
    for (const [label, bytes] of current) {
      const earlierBytes = earlier.get(label) as number;
      rows.push({
        label: `${label}, target ≤ ${maxRatio}×`,
        measured: `${bytes.toFixed(0)} bytes`,
        reference: `${baseline === undefined ? DEFAULT_RELEASE : 'baseline'}: ${earlierBytes.toFixed(0)} bytes`,
        ratio: `${(bytes / earlierBytes).toFixed(2)}×${bytes / earlierBytes > maxRatio ? ' MISSED' : ''}`,
      });
    }
  }
  return rows;
}

async function bytesPerItem(checkout: string, scenario: Scenario, count: number): Promise<Samples> {
  const small = await NodePair.run(checkout, (pair) => scenario(pair, SMALL_COUNT));
  const large = await NodePair.run(checkout, (pair) => scenario(pair, SMALL_COUNT + count));
  return new Map([...large].map(([label, bytes]) => [label, (bytes - (small.get(label) as number)) / count]));
}

async function idleReplicas(pair: NodePair, count: number): Promise<void> {
  for (let created = 0; created < count; created += PARTITIONS_PER_TOPIC)
    await pair.createTopic(`idle-${created}`, PARTITIONS_PER_TOPIC, {});
  await pair.sample('empty replica');
  await pair.write([Date.now()]);
  await pair.sample('replica that was written');
  await pair.restart();
  await pair.sample('replica after a restart');
}

/** Each segment has two batches, so that both of its indexes have an entry. */
async function sealedSegments(pair: NodePair, count: number): Promise<void> {
  const configs = { 'segment.ms': String(SEGMENT_MS), 'index.interval.bytes': '1' };
  await pair.createTopic('rolled', ROLLED_PARTITIONS, configs);
  const segments = count / ROLLED_PARTITIONS;
  const startMs = Date.now() - 2 * segments * SEGMENT_MS;
  await pair.write(Array.from({ length: 2 * segments }, (_, i) => startMs + i * SEGMENT_MS));
  for (const { id, dataDirectory } of pair.nodes) {
    const actual = logFiles(dataDirectory, 'rolled-0').length;
    if (actual !== segments) throw new Error(`node ${id} has ${actual} segments instead of ${segments}`);
  }
  await pair.read(2 * segments);
  await pair.sample('sealed segment that was written and read');
  await pair.restart();
  await pair.sample('sealed segment after a restart');
}

/** Two nodes. The first is the controller and leads every partition, and the second follows. */
class NodePair {
  readonly nodes: readonly ClusterNode[];
  readonly #cluster: NodeCluster;
  readonly #ports: ClientPorts;
  readonly #bootstrap: readonly string[];
  readonly #partitions: TopicPartition[] = [];
  readonly #samples: Samples = new Map();

  private constructor(cluster: NodeCluster, ports: ClientPorts) {
    this.nodes = cluster.nodes;
    this.#cluster = cluster;
    this.#ports = ports;
    this.#bootstrap = [cluster.node(1).process.bootstrap];
  }

  static async run(checkout: string, use: (pair: NodePair) => Promise<void>): Promise<Samples> {
    const program = probedProgram(checkout);
    const cleanups: (() => Promise<void>)[] = [];
    const { ports, close } = realPorts();
    try {
      const nodes = [
        { id: 1, roles: 'broker,controller', program },
        { id: 2, roles: 'broker', program },
      ] as const;
      // Short intervals bring the logs to the state that they would reach after a few idle minutes.
      const settings = {
        'log.initial.task.delay.ms': '0',
        'log.retention.check.interval.ms': '2000',
        'log.flush.offset.checkpoint.interval.ms': '1000',
      };
      const cluster = await NodeCluster.start(
        { after: (cleanup) => void cleanups.push(cleanup) },
        { voters: 'configured', nodes, settings },
      );
      const pair = new NodePair(cluster, ports);
      await use(pair);
      return pair.#samples;
    } finally {
      await close();
      for (const cleanup of cleanups) await cleanup();
    }
  }

  async createTopic(name: string, count: number, configs: Readonly<Record<string, string>>): Promise<void> {
    const assignments = Array.from({ length: count }, (_, i) => ({ partitionIndex: i, brokerIds: [1, 2] }));
    const [result] = await this.#withAdmin((admin) => admin.createTopics([{ name, assignments, configs }]));
    if (result?.error) throw result.error;
    for (let partition = 0; partition < count; partition++) this.#partitions.push({ topic: name, partition });
  }

  /** Writes a batch per timestamp to every partition, without producer state, which has its own budget. */
  async write(timestampsMs: readonly number[]): Promise<void> {
    const options = { bootstrap: this.#bootstrap, idempotent: false, deliveryTimeoutMs: TIMEOUT_MS };
    const producer = new Producer(this.#ports, options);
    try {
      for (const timestampMs of timestampsMs)
        await Promise.all(
          this.#partitions.map((target) => producer.send({ ...target, value: 'v', timestampMs })),
        );
    } finally {
      producer.close();
    }
  }

  async read(recordsPerPartition: number): Promise<void> {
    const consumer = new Consumer(this.#ports, { bootstrap: this.#bootstrap });
    consumer.assign(this.#partitions.map((target) => ({ ...target, offset: 0 })));
    let remaining = recordsPerPartition * this.#partitions.length;
    const hasReadAll = async (): Promise<boolean> => {
      for (const { records } of await consumer.fetch(1_000)) remaining -= records.length;
      return remaining <= 0;
    };
    try {
      await eventually('every record is read', hasReadAll, { ...WAIT, intervalMs: 1 });
    } finally {
      consumer.close();
    }
  }

  /** Stops the follower first, so that leadership does not move. */
  async restart(): Promise<void> {
    for (const node of this.nodes.toReversed()) await node.process.stop(TIMEOUT_MS);
    await this.#cluster.start();
  }

  /** Waits until both nodes have loaded every log and are idle, and records the size of their heaps. */
  async sample(state: string): Promise<void> {
    const topics = [...new Set(this.#partitions.map(({ topic }) => topic))];
    const isInSync = async (admin: Admin): Promise<boolean> =>
      (await admin.describeTopics(topics))
        .flatMap(({ partitions }) => partitions)
        .filter(({ isr }) => isr.length === ROLES.length).length === this.#partitions.length;
    await this.#withAdmin((admin) => eventually('every replica is in sync', () => isInSync(admin), WAIT));
    for (const { dataDirectory } of this.nodes) {
      for (const { topic, partition } of this.#partitions) {
        const path = join(dataDirectory, `${topic}-${partition}`, offsetFileName(0, LOG_SUFFIX));
        await eventually(`${path} exists`, () => existsSync(path), WAIT);
      }
    }
    await sleep(SETTLE_MS);
    for (const [i, node] of this.nodes.entries())
      this.#samples.set(`${state}, ${ROLES[i]}`, await heapBytes(node));
  }

  async #withAdmin<T>(use: (admin: Admin) => Promise<T>): Promise<T> {
    const admin = new Admin(this.#ports, { bootstrap: this.#bootstrap, timeoutMs: TIMEOUT_MS });
    try {
      return await use(admin);
    } finally {
      admin.close();
    }
  }
}
