import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { CREATE_TOPICS, DELETE_TOPICS, LIST_OFFSETS, METADATA } from '../../src/client/apis.ts';
import type { TopicPlan } from '../broker/scenario.ts';
import type { World } from '../core/world.ts';
import { ActorClient, type ActorPorts } from './actor-client.ts';

const RETRY_MS = 50;
const LATEST_TIMESTAMP = -1;

/** Creates and deletes topics and looks up end offsets. Every operation is retried until it succeeds. */
export class AdminActor {
  readonly #world: World;
  readonly #client: ActorClient;

  constructor(world: World, ports: ActorPorts) {
    this.#world = world;
    this.#client = new ActorClient('admin', ports, () => undefined);
    this.#client.start();
  }

  /** Creates a topic and calls `done` with its ID once a Metadata response includes it. */
  createTopic(plan: TopicPlan, done: (topicId: string) => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.createTopic(plan, done));
    const configs = Object.entries({
      // 9223372036854775807 is the default, `Long.MAX_VALUE`, which never forces a flush.
      'flush.messages': plan.durable ? '1' : '9223372036854775807',
      'internal.segment.bytes': String(plan.segmentBytes),
      'index.interval.bytes': String(plan.indexIntervalBytes),
      'retention.bytes': String(plan.retentionBytes),
      'retention.ms': String(plan.retentionMs),
      'file.delete.delay.ms': String(plan.fileDeleteDelayMs),
      'compression.type': plan.compressionType,
      'message.timestamp.type': plan.appendTime ? 'LogAppendTime' : 'CreateTime',
    }).map(([name, value]) => ({ name, value }));
    const topic = {
      name: plan.name,
      numPartitions: plan.partitions,
      replicationFactor: 1,
      assignments: [],
      configs,
    };
    const sent = this.#client.send(
      CREATE_TOPICS,
      () => ({ topics: [topic], timeoutMs: 1_000, validateOnly: false }),
      {},
      (response) => {
        const errorCode = response?.topics[0]?.errorCode;
        // An earlier attempt may have succeeded even though its response was lost.
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS)
          return this.#fetchTopicId(plan, done);
        this.#world.note(
          `admin: ${plan.name}: ${errorCode === undefined ? 'connection lost' : errorName(errorCode)}`,
        );
        return retry();
      },
    );
    if (!sent) retry();
  }

  /** Deletes a topic and calls `done` once the broker confirms that it no longer exists. */
  deleteTopic(name: string, done: () => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.deleteTopic(name, done));
    const sent = this.#client.send(
      DELETE_TOPICS,
      () => ({ topics: [{ name, topicId: ZERO_UUID }], topicNames: [name], timeoutMs: 1_000 }),
      {},
      (response) => {
        const errorCode = response?.responses[0]?.errorCode;
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return done();
        this.#world.note(
          `admin: deleting ${name}: ${errorCode === undefined ? 'connection lost' : errorName(errorCode)}`,
        );
        return retry();
      },
    );
    if (!sent) retry();
  }

  /** Looks up the high watermark of a partition. Unlike the other actors, the admin is never paused. */
  endOffset(topic: string, partition: number, done: (endOffset: number) => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.endOffset(topic, partition, done));
    const request = {
      replicaId: -1,
      topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: LATEST_TIMESTAMP }] }],
    };
    const sent = this.#client.send(
      LIST_OFFSETS,
      () => request,
      {},
      (response) => {
        const result = response?.topics[0]?.partitions[0];
        if (result?.errorCode === ErrorCode.NONE) return done(result.offset);
        this.#world.note(
          `admin: end offset of ${topic}-${partition}: ` +
            `${result === undefined ? 'connection lost' : errorName(result.errorCode)}`,
        );
        return retry();
      },
    );
    if (!sent) retry();
  }

  #fetchTopicId(plan: TopicPlan, done: (topicId: string) => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.#fetchTopicId(plan, done));
    const sent = this.#client.send(
      METADATA,
      () => ({ topics: [{ name: plan.name }], allowAutoTopicCreation: false }),
      {},
      (response) => {
        const topic = response?.topics[0];
        if (topic === undefined || topic.errorCode !== ErrorCode.NONE) return retry();
        return done(topic.topicId);
      },
    );
    if (!sent) retry();
  }
}
