import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { ErrorCode } from '../../../src/base/errors.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../../src/protocol/messages/create-topics.ts';
import {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from '../../../src/protocol/messages/describe-quorum.ts';
import { MetadataRequest, MetadataResponse } from '../../../src/protocol/messages/metadata.ts';
import type { TestClient } from '../../broker/test-client.ts';
import { latest, withClient } from '../node-content.ts';
import { eventually } from '../wait.ts';
import type { NodeCluster } from './node-cluster.ts';

/** Delay between topic creations. */
const PACE_MS = 50;
/** Minimum number of topics created per kill. */
const TOPICS_A_KILL = 4;
/** How long the quorum must be stable before the next kill. */
const CALM_MS = 500;
/** An acknowledgement this soon after a kill was already in flight, because no failover is that fast. */
const ON_THE_WAY_MS = 50;
const PATIENT = { timeoutMs: 60_000, intervalMs: 50 };
const METADATA = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] };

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
  const broker = cluster.nodes.find(({ place }) => place.roles === 'broker');
  const port = broker?.place.port ?? null;
  assert.ok(port !== null, 'the cluster needs a broker-only node');
  return await withClient(port, async (client) => {
    const creating = new TopicCreation(client);
    const gapsMs: number[] = [];
    try {
      for (let i = 0; i < kills; i++) {
        const least = TOPICS_A_KILL * (i + 1);
        await eventually(`${least} topics are created`, () => creating.created.length >= least, PATIENT);
        const leaderId = await calmLeader(client);
        const leader = cluster.nodes.find(({ id }) => id === leaderId);
        assert.ok(leader, `leader ${leaderId} is not a node of the cluster`);
        const killedMs = performance.now();
        await leader.process.kill();
        gapsMs.push((await creating.nextAfter(killedMs)) - killedMs);
        await leader.process.start();
      }
    } finally {
      await creating.stop();
    }
    const { topics } = await latest(client, MetadataRequest, MetadataResponse, {
      topics: null,
      allowAutoTopicCreation: false,
    });
    const there = new Set(topics.map(({ name }) => name));
    assert.deepEqual(
      creating.created.filter((name) => !there.has(name)),
      [],
      'acknowledged topics were lost',
    );
    return { gapsMs, topicCount: creating.created.length };
  });
}

/** Returns the leader's ID once all voters have been caught up for `STABLE_MS`. */
async function calmLeader(client: TestClient): Promise<number> {
  const leader = async (): Promise<number | null> => {
    const answer = await latest(client, DescribeQuorumRequest, DescribeQuorumResponse, METADATA);
    const partition = answer.topics[0]?.partitions[0];
    if (partition === undefined || partition.errorCode !== ErrorCode.NONE) return null;
    const { leaderId, highWatermark, currentVoters } = partition;
    const isCalm = currentVoters.every(
      ({ logEndOffset, lastFetchTimestamp }) =>
        logEndOffset >= highWatermark - 10 && Date.now() - lastFetchTimestamp < 2 * CALM_MS,
    );
    return isCalm ? leaderId : null;
  };
  const before = await eventually('all voters have caught up', leader, PATIENT);
  await sleep(CALM_MS);
  const after = await eventually('all voters have caught up', leader, PATIENT);
  return before === after ? after : await calmLeader(client);
}

/** Creates topics sequentially, retrying each until it is acknowledged. */
class TopicCreation {
  readonly created: string[] = [];
  readonly #client: TestClient;
  readonly #done: Promise<void>;
  #isStopped = false;
  #waiting: { readonly sinceMs: number; readonly resolve: (atMs: number) => void } | null = null;

  constructor(client: TestClient) {
    this.#client = client;
    this.#done = this.#run();
  }

  /** Resolves with the time of the first topic creation after `sinceMs`. */
  async nextAfter(sinceMs: number): Promise<number> {
    return await new Promise((resolve) => {
      this.#waiting = { sinceMs, resolve };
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
      const waiting = this.#waiting;
      const nowMs = performance.now();
      if (waiting !== null && nowMs > waiting.sinceMs + ON_THE_WAY_MS) {
        this.#waiting = null;
        waiting.resolve(nowMs);
      }
      await sleep(PACE_MS);
    }
  }

  async #create(name: string): Promise<boolean> {
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    const { topics } = await latest(this.#client, CreateTopicsRequest, CreateTopicsResponse, {
      topics: [topic],
      timeoutMs: 30_000,
      validateOnly: false,
    });
    const code = topics[0]?.errorCode;
    // An earlier attempt may have created the topic.
    if (code === ErrorCode.NONE || code === ErrorCode.TOPIC_ALREADY_EXISTS) return true;
    await sleep(PACE_MS);
    return false;
  }
}
