import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { ErrorCode } from '../../../src/base/errors.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../../src/protocol/messages/create-topics.ts';
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from '../../../src/protocol/messages/describe-quorum.ts';
import { MetadataRequest, MetadataResponse } from '../../../src/protocol/messages/metadata.ts';
import type { TestClient } from '../../broker/helpers/test-client.ts';
import { callLatest, withClient } from '../brokers/metadata-fixtures.ts';
import { eventually } from '../wait.ts';
import type { NodeCluster } from './node-cluster.ts';

/** Delay between topic creations. */
const CREATE_INTERVAL_MS = 50;
/** Minimum number of topics created per kill. */
const TOPICS_PER_KILL = 4;
/** How long the quorum must be stable before the next kill. */
const STABLE_MS = 500;
/** An acknowledgment this soon after a kill was already in flight, because no failover is that fast. */
const IN_FLIGHT_MS = 50;
const WAIT = { timeoutMs: 60_000, intervalMs: 50 };
const DESCRIBE_QUORUM_REQUEST = {
  topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
};

export interface KillReport {
  /** Time from each kill to the next successful topic creation. */
  readonly gapsMs: readonly number[];
  /** Number of acknowledged topic creations. */
  readonly topicCount: number;
}

/**
 * Kills and restarts the active controller `kills` times while creating topics through a broker-only node.
 * @throws AssertionError if an acknowledged topic is lost.
 */
export async function killControllers(cluster: NodeCluster, kills: number): Promise<KillReport> {
  const broker = cluster.nodes.find(({ spec }) => spec.roles === 'broker');
  const port = broker?.spec.port ?? null;
  assert.ok(port !== null, 'the cluster needs a broker-only node');
  return await withClient(port, async (client) => {
    const creator = new TopicCreator(client);
    const gapsMs: number[] = [];
    try {
      for (let i = 0; i < kills; i++) {
        const minTopics = TOPICS_PER_KILL * (i + 1);
        await eventually(`${minTopics} topics are created`, () => creator.created.length >= minTopics, WAIT);
        const leaderId = await waitForStableLeader(client);
        const leader = cluster.nodes.find(({ id }) => id === leaderId);
        assert.ok(leader, `leader ${leaderId} is not a node of the cluster`);
        const killedMs = performance.now();
        await leader.process.kill();
        gapsMs.push((await creator.waitForCreationAfter(killedMs)) - killedMs);
        await leader.process.start();
      }
    } finally {
      await creator.stop();
    }
    const { topics } = await callLatest(client, MetadataRequest, MetadataResponse, {
      topics: null,
      allowAutoTopicCreation: false,
    });
    const existing = new Set(topics.map(({ name }) => name));
    assert.deepEqual(
      creator.created.filter((name) => !existing.has(name)),
      [],
      'acknowledged topics were lost',
    );
    return { gapsMs, topicCount: creator.created.length };
  });
}

/**
 * Returns the leader's ID once two checks, `STABLE_MS` apart, find the same leader and all voters caught up.
 */
async function waitForStableLeader(client: TestClient): Promise<number> {
  const caughtUpLeaderId = async (): Promise<number | null> => {
    const response = await callLatest(
      client,
      DescribeQuorumRequest,
      DescribeQuorumResponse,
      DESCRIBE_QUORUM_REQUEST,
    );
    const partition = response.topics[0]?.partitions[0];
    if (partition === undefined || partition.errorCode !== ErrorCode.NONE) return null;
    const { leaderId, highWatermark, currentVoters } = partition;
    // Allow a small lag, because topics are created continuously.
    const isCaughtUp = currentVoters.every(
      ({ logEndOffset, lastFetchTimestamp }) =>
        logEndOffset >= highWatermark - 10 && Date.now() - lastFetchTimestamp < 2 * STABLE_MS,
    );
    return isCaughtUp ? leaderId : null;
  };
  const before = await eventually('all voters have caught up', caughtUpLeaderId, WAIT);
  await sleep(STABLE_MS);
  const after = await eventually('all voters have caught up', caughtUpLeaderId, WAIT);
  return before === after ? after : await waitForStableLeader(client);
}

/** Creates topics sequentially, retrying each until it is acknowledged. */
class TopicCreator {
  readonly created: string[] = [];
  readonly #client: TestClient;
  readonly #done: Promise<void>;
  #isStopped = false;
  #waiter: { readonly sinceMs: number; readonly resolve: (atMs: number) => void } | null = null;

  constructor(client: TestClient) {
    this.#client = client;
    this.#done = this.#run();
  }

  /**
   * Resolves with the time of the first topic creation that is acknowledged more than `IN_FLIGHT_MS` after
   * `sinceMs`.
   */
  async waitForCreationAfter(sinceMs: number): Promise<number> {
    return await new Promise((resolve) => {
      this.#waiter = { sinceMs, resolve };
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const name = `topic-${this.created.length}`;
      if (!(await this.#create(name))) continue;
      this.created.push(name);
      const waiter = this.#waiter;
      const nowMs = performance.now();
      if (waiter !== null && nowMs > waiter.sinceMs + IN_FLIGHT_MS) {
        this.#waiter = null;
        waiter.resolve(nowMs);
      }
      await sleep(CREATE_INTERVAL_MS);
    }
  }

  async #create(name: string): Promise<boolean> {
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    const { topics } = await callLatest(this.#client, CreateTopicsRequest, CreateTopicsResponse, {
      topics: [topic],
      timeoutMs: 30_000,
      validateOnly: false,
    });
    const code = topics[0]?.errorCode;
    // An earlier attempt may have created the topic.
    if (code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS) return true;
    await sleep(CREATE_INTERVAL_MS);
    return false;
  }
}
