import { execFileSync } from 'node:child_process';
import type { Uuid } from '../../src/base/uuid.ts';
import type { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import { NodeCluster } from '../../test/harness/cluster/node-cluster.ts';
import type { NodeProgram } from '../../test/harness/cluster/node-program.ts';
import { processTree } from '../../test/harness/gateway/processes.ts';
import {
  fastTieringSettings,
  tierOffsets,
  waitUntilRemoteOnly,
} from '../../test/harness/tiering/tiered-topics.ts';
import { eventually } from '../../test/harness/wait.ts';
import { prefaultMemory } from '../harness.ts';
import type { Scope } from '../scopes.ts';
import { createTopic, fillTopic, withAdmin } from '../topics.ts';
import { servingCpuSeconds, waitUntilIdle } from '../warm-up.ts';
import { RemoteConsumer } from './remote-consumer.ts';

/** The default of `batch.size`. */
const BATCH_BYTES = 16 * 1024;
const SEGMENTS_PER_TOPIC = 4;
const LAST_TIERED_TIMESTAMP = -5;
/** Polls rarely, because the requests count towards the broker's CPU time. */
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };

export interface Transfer {
  readonly megabytesPerSecond: number;
  readonly cpuSecondsPerGigabyte: number;
}

export interface FilledTopic {
  readonly name: string;
  readonly topicId: Uuid;
  /** The end of the sealed segments. */
  readonly endOffset: number;
}

/** A single node of either implementation with tiered storage enabled. */
export class TieredBroker {
  readonly node: ClusterNode;
  readonly admin: Admin;
  #topicCount = 0;

  private constructor(node: ClusterNode, admin: Admin) {
    this.node = node;
    this.admin = admin;
  }

  static scope(program: NodeProgram, overrides: Readonly<Record<string, string>>): Scope<TieredBroker> {
    return async (use) => {
      const cleanups: (() => Promise<void>)[] = [];
      const settings = { ...fastTieringSettings(1), 'log.segment.delete.delay.ms': '0', ...overrides };
      try {
        const cluster = await NodeCluster.start(
          { after: (cleanup) => void cleanups.push(cleanup) },
          { voters: 'configured', nodes: [{ id: 1, roles: 'broker,controller', program }], settings },
        );
        const node = cluster.node(1);
        return await withAdmin(node.process, (admin) => use(new TieredBroker(node, admin)));
      } finally {
        for (const cleanup of cleanups) await cleanup();
      }
    };
  }

  get pid(): number {
    return this.node.process.pid;
  }

  /** @param transfer returns the number of bytes that it moved */
  async measure(transfer: () => Promise<number>): Promise<Transfer> {
    const cpuSeconds = (): number => servingCpuSeconds(...processTree(this.pid));
    const cpuBefore = cpuSeconds();
    const startMs = performance.now();
    const bytes = await transfer();
    return {
      megabytesPerSecond: bytes / 1e3 / (performance.now() - startMs),
      cpuSecondsPerGigabyte: (cpuSeconds() - cpuBefore) / (bytes / 1e9),
    };
  }

  /** Enables tiering on a topic that is already full, which keeps the cost of producing out of the result. */
  async measureUpload(sizeBytes: number): Promise<Transfer> {
    const topic = await this.#fill(sizeBytes);
    execFileSync('sync');
    await waitUntilIdle([this.pid]);
    prefaultMemory(sizeBytes);
    const result = await this.measure(() => this.#upload(topic).then(() => sizeBytes));
    const [deletion] = await this.admin.deleteTopics([topic.name]);
    if (deletion?.error) throw deletion.error;
    return result;
  }

  /** Creates a topic that has `sizeBytes` only in remote storage. */
  async createRemoteTopic(sizeBytes: number): Promise<FilledTopic> {
    const topic = await this.#fill(sizeBytes);
    await this.#upload(topic);
    await this.#configure(topic, 'local.retention.bytes', '1');
    await waitUntilRemoteOnly(this.admin, topic.name, 0, topic.endOffset);
    execFileSync('sync');
    return topic;
  }

  /** Provides a consumer of a new remote topic. */
  consumerScope(sizeBytes: number): Scope<RemoteConsumer> {
    return async (use) => {
      const { topicId, endOffset } = await this.createRemoteTopic(sizeBytes);
      const consumer = new RemoteConsumer(this.node.process.port, topicId, endOffset);
      return await use(consumer).finally(() => consumer.close());
    };
  }

  async #fill(sizeBytes: number): Promise<FilledTopic> {
    const name = `tiered${this.#topicCount++}`;
    const configs = { 'segment.bytes': String(sizeBytes / SEGMENTS_PER_TOPIC), 'retention.ms': '-1' };
    const topicId = await createTopic(this.node.process, name, 1, configs);
    // Waits for the leader, because the load generator does not retry.
    await tierOffsets(this.admin, name, 0);
    // One more batch seals the last segment.
    const recordsPerBatch = await fillTopic(this.node.process, name, BATCH_BYTES, sizeBytes + BATCH_BYTES);
    return { name, topicId, endOffset: (sizeBytes / BATCH_BYTES) * recordsPerBatch };
  }

  async #upload(topic: FilledTopic): Promise<void> {
    await this.#configure(topic, 'remote.storage.enable', 'true');
    const query = { topic: topic.name, partition: 0, timestampMs: LAST_TIERED_TIMESTAMP };
    const isUploaded = async () => (await this.admin.listOffsets([query]))[0]?.offset === topic.endOffset - 1;
    await eventually(`${topic.name} is uploaded`, isUploaded, WAIT);
  }

  async #configure(topic: FilledTopic, name: string, value: string): Promise<void> {
    const resource = { type: ResourceType.TOPIC, name: topic.name };
    const [result] = await alterConfigs(
      this.admin,
      [resource],
      [{ name, operation: ConfigOperation.SET, value }],
    );
    if (result?.error) throw result.error;
  }
}
