// Tests that consumer groups keep making progress and keep their committed offsets while each node in turn is
// killed and restarted.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Kafka, logLevel } from 'kafkajs';
import '../harness/clients/kafkajs-stop.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { MemberProcess } from '../harness/clients/member-process.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { rounds } from '../harness/rounds.ts';
import { eventually } from '../harness/wait.ts';
import { waitForIsr, cliOf, prepareCluster, REPLICATED } from './odradek-cluster.ts';

const PARTITIONS = 6;
const RECORDS_PER_ROUND = 1_200;
const PROGRESS_WAIT = { timeoutMs: 40_000, intervalMs: 100 };

/** A consumer group that collects the numbers its members consume. */
interface TestGroup {
  readonly groupId: string;
  readonly numbers: () => readonly number[];
  /**
   * Must be called while the cluster is still up, because some clients block until they have left the group.
   */
  readonly close: () => Promise<void>;
}

/** Starts a group of two `odradek consume` processes. */
function startCliGroup(t: TestContext, cluster: NodeCluster): TestGroup {
  const args = ['consume', 'numbers', '--group', 'cli', '--follow', '--session-timeout', '10s'];
  const members = [1, 2].map(() => MemberProcess.odradek(t, bootstrapOf(cluster), args));
  return {
    groupId: 'cli',
    numbers: () => members.flatMap((member) => member.numbers()),
    close: async () => {
      await Promise.all(members.map((member) => member.terminate('SIGINT')));
    },
  };
}

async function startKafkajsGroup(cluster: NodeCluster): Promise<TestGroup> {
  const numbers: number[] = [];
  const kafka = new Kafka({
    brokers: bootstrapOf(cluster).split(','),
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 100, maxRetryTime: 1_000, retries: 100 },
  });
  const consumers = [1, 2].map(() =>
    kafka.consumer({ groupId: 'kafkajs', sessionTimeout: 10_000, heartbeatInterval: 1_000 }),
  );
  for (const consumer of consumers) {
    await consumer.connect();
    await consumer.subscribe({ topic: 'numbers', fromBeginning: true });
    await consumer.run({
      autoCommitInterval: 500,
      eachMessage: ({ message }) => {
        numbers.push(Number(message.value));
        return Promise.resolve();
      },
    });
  }
  return {
    groupId: 'kafkajs',
    numbers: () => numbers,
    close: async () => {
      await Promise.all(consumers.map((consumer) => consumer.disconnect()));
    },
  };
}

function bootstrapOf({ nodes }: NodeCluster): string {
  return nodes.map(({ process }) => process.bootstrap).join(',');
}

/** Returns the group's committed offset for each partition, queried through the given node. */
async function committedOffsets(cluster: NodeCluster, nodeId: number, groupId: string): Promise<number[]> {
  const [group] = (await cliOf(cluster, nodeId).json(['groups', 'describe', groupId])) as {
    readonly offsets: readonly { readonly partition: number; readonly committedOffset: number }[];
  }[];
  const offsets = Array.from({ length: PARTITIONS }, () => 0);
  for (const { partition, committedOffset } of group?.offsets ?? []) offsets[partition] = committedOffset;
  return offsets;
}

/** Produces sequential numbers and waits until every group has consumed and committed them. */
class Traffic {
  readonly #cluster: NodeCluster;
  readonly #producer: Producer;
  readonly #groups: readonly TestGroup[];
  /** Log end offset of each partition. */
  readonly endOffsets = Array.from({ length: PARTITIONS }, () => 0);
  written = 0;

  constructor(cluster: NodeCluster, producer: Producer, groups: readonly TestGroup[]) {
    this.#cluster = cluster;
    this.#producer = producer;
    this.#groups = groups;
  }

  /**
   * Produces one round of records and waits until every group has consumed and committed them.
   * @param nodeId a running node through which to query committed offsets
   */
  async runRound(nodeId: number): Promise<void> {
    await Promise.all(Array.from({ length: RECORDS_PER_ROUND }, () => this.#write(this.written++)));
    for (const { groupId, numbers } of this.#groups) {
      const hasConsumedAll = () => new Set(numbers()).size === this.written;
      await eventually(
        `group ${groupId} has consumed ${this.written} records`,
        hasConsumedAll,
        PROGRESS_WAIT,
      );
      const isCommitted = async () =>
        (await committedOffsets(this.#cluster, nodeId, groupId)).join() === this.endOffsets.join();
      await eventually(
        `group ${groupId} has committed offsets ${this.endOffsets.join()}`,
        isCommitted,
        PROGRESS_WAIT,
      );
    }
  }

  /** Asserts through the given node that every group has committed the log end offsets. */
  async assertCommitted(nodeId: number): Promise<void> {
    for (const { groupId } of this.#groups)
      assert.deepEqual(
        await committedOffsets(this.#cluster, nodeId, groupId),
        this.endOffsets,
        `${groupId} at node ${nodeId}`,
      );
  }

  async #write(number: number): Promise<void> {
    const partition = number % PARTITIONS;
    const { offset } = await this.#producer.send({ topic: 'numbers', partition, value: String(number) });
    assert.equal(offset, Math.floor(number / PARTITIONS), `record ${number} has the expected offset`);
    this.endOffsets[partition] = Math.max(this.endOffsets[partition] ?? 0, offset + 1);
  }
}

test('groups keep consuming and keep their offsets while nodes are killed and restarted', async (t) => {
  const cluster = await prepareCluster(
    t,
    ['broker,controller', 'broker,controller', 'broker,controller'],
    REPLICATED,
  );
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', 'numbers', '--partitions', String(PARTITIONS)]);
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: bootstrapOf(cluster).split(',') });
  const groups = [startCliGroup(t, cluster), await startKafkajsGroup(cluster)];
  const traffic = new Traffic(cluster, producer, groups);
  try {
    await traffic.runRound(1);
    // Kills one node by default, and all three in a soak run.
    for (const id of [1, 2, 3].slice(0, rounds(3))) {
      const survivorId = (id % 3) + 1;
      const killedMs = performance.now();
      await cluster.node(id).process.kill();
      await traffic.assertCommitted(survivorId);
      await traffic.runRound(survivorId);
      const elapsedMs = Math.round(performance.now() - killedMs);
      t.diagnostic(`node ${id}: consumed and committed ${elapsedMs} ms after it was killed`);
      await cluster.start([id]);
      await waitForIsr(cluster, survivorId, 'numbers');
      await waitForIsr(cluster, survivorId, '__consumer_offsets');
      await traffic.assertCommitted(id);
    }
  } finally {
    producer.close();
    await close();
    await Promise.all(groups.map((group) => group.close()));
  }
  for (const { groupId, numbers } of groups)
    t.diagnostic(
      `${groupId}: ${numbers().length - traffic.written} of ${traffic.written} records were redelivered`,
    );
});
