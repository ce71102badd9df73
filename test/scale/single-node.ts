/** Checks that one node with several workers hosts many unreplicated partitions, and survives a kill. */
import assert from 'node:assert/strict';
import { randomInt, randomUUID } from 'node:crypto';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { OffsetSpec } from '../../src/client/list-offsets.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually } from '../harness/wait.ts';
import { ClusterEvents, type ExpectedEvents } from './cluster-events.ts';
import { seconds } from './figures.ts';
import { CLIENT_TIMEOUT_MS, partitionsOf, planTopics, type TopicPlan } from './large-cluster.ts';
import { WorkerNode } from './worker-node.ts';

const RECORDS_PER_PARTITION = 3;
/** Each topic has its own clients, as it would have its own applications. This many run concurrently. */
const CONCURRENT_TOPICS = 8;
const PROGRESS_INTERVAL_MS = 60_000;

interface Topic extends TopicPlan {
  /** The record values of the partitions that are written. */
  readonly values: Map<number, readonly string[]>;
}

/** Returns the number of violations. Throws if a record is lost. */
export async function runSingleNode(
  partitions: number,
  active: number,
  workers: number,
  restartsCleanly: boolean,
): Promise<number> {
  const topics = planTopics(partitions).map((topic): Topic => ({ ...topic, values: new Map() }));
  const { numPartitions: perTopic } = topics[0] as Topic;
  const written = new Set<number>();
  while (written.size < active) written.add(randomInt(partitions));
  for (const i of written) {
    const values = Array.from({ length: RECORDS_PER_PARTITION }, () => randomUUID());
    topics[Math.floor(i / perTopic)]?.values.set(i % perTopic, values);
  }
  const { ports, close } = realPorts();
  try {
    return await WorkerNode.run(workers, (node) =>
      new SingleNodeTest(node, ports, topics).run(restartsCleanly),
    );
  } finally {
    await close();
  }
}

class SingleNodeTest {
  readonly #node: WorkerNode;
  readonly #ports: ClientPorts;
  readonly #topics: readonly Topic[];
  readonly #events: ClusterEvents;

  constructor(node: WorkerNode, ports: ClientPorts, topics: readonly Topic[]) {
    this.#node = node;
    this.#ports = ports;
    this.#topics = topics;
    this.#events = new ClusterEvents([node.node]);
  }

  async run(restartsCleanly: boolean): Promise<number> {
    const node = this.#node;
    const quiet = { elections: 0 };
    await this.#step('start the node', { elections: 1 }, () => node.start());
    await this.#step('create the topics', quiet, () => this.#forEachTopic((topic) => this.#create(topic)));
    await this.#step('write the records', quiet, () => this.#forEachTopic((topic) => this.#write(topic)));
    await node.kill();
    await this.#restartAndRead('kill -9', { elections: 1, followsTotalOutage: true });
    if (restartsCleanly) {
      await this.#step('shut down', quiet, () => node.stop());
      await this.#restartAndRead('the shutdown', { elections: 1 });
    }
    return this.#events.printVerdict();
  }

  async #restartAndRead(cause: string, expected: ExpectedEvents): Promise<void> {
    await this.#step(`restart after ${cause}`, expected, async () => {
      const startedMs = performance.now();
      await this.#node.start();
      console.log(`  ready after ${seconds(performance.now() - startedMs)}; checking every log end offset`);
      await this.#forEachTopic((topic) =>
        this.#withAdmin((admin) => checkEndOffsets(admin, topic, topic.values)),
      );
    });
    await this.#step('read the records back', { elections: 0 }, () =>
      this.#forEachTopic((topic) => this.#read(topic)),
    );
  }

  async #create(topic: Topic): Promise<void> {
    const { name, numPartitions } = topic;
    await this.#withAdmin(async (admin) => {
      const [result] = await admin.createTopics([{ name, numPartitions, replicationFactor: 1 }]);
      if (result?.error) throw result.error;
      await checkEndOffsets(admin, topic, new Map());
    });
  }

  async #write({ name: topic, values }: Topic): Promise<void> {
    const { bootstrap } = this.#node;
    const producer = new Producer(this.#ports, { bootstrap, deliveryTimeoutMs: CLIENT_TIMEOUT_MS });
    const records = [...values].flatMap(([partition, list]) =>
      list.map((value) => ({ topic, partition, value })),
    );
    try {
      await Promise.all(records.map((record) => producer.send(record)));
    } finally {
      producer.close();
    }
  }

  async #read({ name: topic, values }: Topic): Promise<void> {
    const read = new Map<number, string[]>([...values.keys()].map((partition) => [partition, []]));
    const consumer = new Consumer(this.#ports, { bootstrap: this.#node.bootstrap });
    const deadlineMs = performance.now() + CLIENT_TIMEOUT_MS;
    const isComplete = (): boolean =>
      [...read.values()].every(({ length }) => length >= RECORDS_PER_PARTITION);
    try {
      consumer.assign([...values.keys()].map((partition) => ({ topic, partition, offset: 0 })));
      while (!isComplete() && performance.now() < deadlineMs) {
        for (const { partition, records } of await consumer.fetch(1_000))
          read.get(partition)?.push(...records.map(({ value }) => String(value)));
      }
    } finally {
      consumer.close();
    }
    assert.deepEqual(read, values, `${topic} does not have the records that were written`);
  }

  async #forEachTopic(action: (topic: Topic) => Promise<void>): Promise<void> {
    const remaining = this.#topics.toReversed();
    const work = async (): Promise<void> => {
      for (let topic = remaining.pop(); topic !== undefined; topic = remaining.pop()) await action(topic);
    };
    const timer = setInterval(() => console.log(`  ${remaining.length} topics left`), PROGRESS_INTERVAL_MS);
    try {
      await Promise.all(Array.from({ length: CONCURRENT_TOPICS }, work));
    } finally {
      remaining.length = 0;
      clearInterval(timer);
    }
  }

  async #withAdmin(use: (admin: Admin) => Promise<void>): Promise<void> {
    const admin = new Admin(this.#ports, { bootstrap: this.#node.bootstrap, timeoutMs: CLIENT_TIMEOUT_MS });
    try {
      await use(admin);
    } finally {
      admin.close();
    }
  }

  async #step(title: string, expected: ExpectedEvents, action: () => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    try {
      await action();
      console.log(`${title}: ${seconds(performance.now() - startedMs)}, ${await this.#node.takeUsage()}`);
    } finally {
      this.#events.report(expected);
    }
  }
}

/** Waits until every partition is served, which requires its log. */
async function checkEndOffsets(admin: Admin, topic: Topic, values: Topic['values']): Promise<void> {
  const queries = partitionsOf(topic).map((target) => ({ ...target, timestampMs: OffsetSpec.LATEST }));
  const wait = { timeoutMs: CLIENT_TIMEOUT_MS, intervalMs: 100 };
  const results = await eventually(`${topic.name} is served`, () => admin.listOffsets(queries), wait);
  assert.equal(results.length, topic.numPartitions);
  for (const { partition, offset } of results)
    assert.equal(offset, values.get(partition)?.length ?? 0, `${topic.name}-${partition} ends at ${offset}`);
}
