// Replication of idle partitions, which fetch sessions and the ISR check skip. Runs in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { FollowerSession } from '../../src/replication/follower-session.ts';
import type { Follower } from '../../src/replication/follower.ts';
import { PartitionLeader } from '../../src/replication/partition-leader.ts';
import { Partition } from '../../src/replication/partition.ts';
import { DeleteRecords, Fetch, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { createTopic } from '../control/requests.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const LAG_MS = 4000;
/** The ISR check runs every half `LAG_MS`; the rest is for the controller to commit the change. */
const SHRINK_MS = 1.5 * LAG_MS + 200;

/** Broker 1 leads the topics `a` and `b`, and broker 2 follows. */
class TwoTopics {
  readonly cluster: VirtualBrokers;
  readonly client: TestClient;

  private constructor(cluster: VirtualBrokers, client: TestClient) {
    this.cluster = cluster;
    this.client = client;
  }

  /** Returns once both topics have a record and have been idle for longer than the maximum lag. */
  static async start(): Promise<TwoTopics> {
    const settings = {
      'replica.lag.time.max.ms': String(LAG_MS),
      'min.insync.replicas': '1',
    };
    const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9], settings });
    const topics = new TwoTopics(cluster, await cluster.connect(1));
    for (const topic of ['a', 'b']) {
      await createTopic(cluster, topic, [1, 2]);
      await cluster.runFor(600);
      await topics.write(topic, -1);
    }
    await cluster.runFor(2 * LAG_MS);
    return topics;
  }

  async write(name: string, acks: number): Promise<void> {
    const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(['x']) }] }];
    const response = await this.cluster.wait(
      this.client.call(Produce, 12, { acks, timeoutMs: 1000, topicData }),
    );
    assert.equal(response.responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE);
  }

  isrOf(topic: string): number[] {
    const leader = this.cluster.broker(1);
    return [...(leader.partition(topic, 0)?.isr ?? [])].sort((a, b) => a - b);
  }

  async waitForIsr(topic: string, isr: readonly number[]): Promise<void> {
    await this.cluster.waitUntil(
      `the ISR of ${topic} changes`,
      () => this.isrOf(topic).length === isr.length,
    );
    this.cluster.broker(1).checkInvariants();
    assert.deepEqual(this.isrOf(topic), isr);
  }

  /** Broker 2 stays registered, because it still reaches the controller. */
  disconnectFollower(): void {
    this.cluster.internet.block('n1', 'n2');
  }

  /** Opens a session as broker 2, at offset 1 of both topics. Returns a function that fetches in it. */
  async openFollowerSession(): Promise<(forget?: string) => Promise<void>> {
    const connection = await this.cluster.connect(1);
    const request = { replicaId: 2, maxWaitMs: 250, minBytes: 1 };
    const partitions = [{ partition: 0, fetchOffset: 1, logStartOffset: 0, partitionMaxBytes: 1000 }];
    const topics = ['a', 'b'].map((topic) => ({ topic, partitions }));
    const { sessionId } = await this.cluster.wait(
      connection.call(Fetch, 12, { ...request, sessionEpoch: 0, topics }),
    );
    let sessionEpoch = 0;
    return async (forget) => {
      const forgottenTopicsData = forget === undefined ? [] : [{ topic: forget, partitions: [0] }];
      const session = { sessionId, sessionEpoch: ++sessionEpoch, topics: [], forgottenTopicsData };
      const { errorCode } = await this.cluster.wait(connection.call(Fetch, 12, { ...request, ...session }));
      assert.equal(errorCode, ErrorCode.NONE);
    };
  }
}

test('writes to one partition cause no fetch work or ISR check for an idle one', async (t) => {
  const topics = await TwoTopics.start();
  const reads = t.mock.method(Partition.prototype, 'read');
  const includes = t.mock.method(FollowerSession.prototype, 'include');
  const checks = t.mock.method(PartitionLeader.prototype, 'maybeShrinkIsr');
  await topics.cluster.runFor(LAG_MS);
  assert.deepEqual(
    [reads, includes, checks].map(({ mock }) => mock.callCount()),
    [0, 0, 0],
  );
  for (let i = 0; i < 5; i++) await topics.write('a', -1);
  await topics.cluster.runFor(2 * LAG_MS);
  const readTopics = reads.mock.calls.map((call) => (call.this as Partition).topic);
  const includedTopics = includes.mock.calls.map((call) => (call.arguments[0] as Follower).topic);
  assert.deepEqual(new Set(readTopics), new Set(['a']));
  assert.deepEqual(new Set(includedTopics), new Set(['a']));
  assert.equal(new Set(checks.mock.calls.map((call) => call.this)).size, 1);
});

test("another node's registration causes no fetch work for an idle partition", async (t) => {
  const { cluster } = await TwoTopics.start();
  const leader = cluster.node(1);
  const registrations = leader.image.cluster;
  const reads = t.mock.method(Partition.prototype, 'read');
  cluster.node(9).kill();
  await cluster.startNode(9);
  await cluster.waitUntil(
    'the controller has registered again',
    () => leader.image.cluster !== registrations,
  );
  await cluster.runFor(LAG_MS);
  assert.equal(reads.mock.callCount(), 0);
});

test('a follower that stops fetching leaves the ISR on time, counted from the last fetch of its session', async () => {
  const topics = await TwoTopics.start();
  const { cluster } = topics;
  topics.disconnectFollower();
  await topics.write('a', 1);
  // The last fetch may have arrived up to `replica.fetch.wait.max.ms` before the disconnect.
  const graceMs = LAG_MS - 600;
  await cluster.runFor(graceMs);
  assert.deepEqual(topics.isrOf('a'), [1, 2]);
  await cluster.runFor(SHRINK_MS - graceMs);
  assert.deepEqual(topics.isrOf('a'), [1]);
  assert.deepEqual(topics.isrOf('b'), [1, 2], 'the follower has all records of the idle partition');
  cluster.internet.heal();
  await topics.waitForIsr('a', [1, 2]);
});

test('fetches do not count for a partition that the follower has removed from its session', async () => {
  const topics = await TwoTopics.start();
  const { cluster } = topics;
  topics.disconnectFollower();
  const fetch = await topics.openFollowerSession();
  await fetch();
  await fetch('b');
  for (const endMs = cluster.nowMs + LAG_MS; cluster.nowMs <= endMs;) await fetch();
  await topics.write('b', 1);
  for (const endMs = cluster.nowMs + LAG_MS / 2 + 200; cluster.nowMs < endMs;) await fetch();
  assert.deepEqual([topics.isrOf('a'), topics.isrOf('b')], [[1, 2], [1]]);
});

test('a follower that the controller removes from the ISR rejoins on an idle partition', async () => {
  const topics = await TwoTopics.start();
  const { cluster } = topics;
  // Broker 2 is fenced, but keeps fetching in the same session.
  cluster.internet.block('n9', 'n2');
  await topics.waitForIsr('a', [1]);
  await cluster.runFor(2000);
  cluster.internet.heal();
  await topics.waitForIsr('a', [1, 2]);
});

test('the high watermark and the log start offset of an idle partition reach the follower', async () => {
  const { cluster, client } = await TwoTopics.start();
  const follower = cluster.broker(2).partition('a', 0);
  assert.equal(follower?.highWatermark, 1);
  const topics = [{ name: 'a', partitions: [{ partitionIndex: 0, offset: 1 }] }];
  const response = await cluster.wait(client.call(DeleteRecords, 2, { topics, timeoutMs: 2000 }));
  const result = response.topics[0]?.partitions[0];
  assert.deepEqual([result?.errorCode, result?.lowWatermark], [ErrorCode.NONE, 1]);
  assert.equal(follower?.log?.logStartOffset, 1);
});
