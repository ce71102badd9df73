import type { Random } from '../../base/random.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { createTopics, registration, workerOf } from './controller-harness.ts';
import type { ControllerApiKey, ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { ControllerRequest } from '../controller-request.ts';

export type AnyControllerRequest = { [K in ControllerApiKey]: ControllerRequest<K> }[ControllerApiKey];

const BROKERS = [1, 2, 3, 4];
const TOPIC_NAMES = ['a', 'b', 'c.d', 'c_d', 'e', 'bad name'];

/** Generates a random mix of valid and invalid requests for a small cluster, based on its current image. */
export class RandomRequests {
  readonly #random: Random;
  readonly #brokers: readonly number[];
  #incarnation = 0;

  /** @param brokers IDs above 100 are workers; see `workerOf` */
  constructor(random: Random, brokers: readonly number[] = BROKERS) {
    this.#brokers = brokers;
    this.#random = random;
  }

  next(image: MetadataImage): AnyControllerRequest {
    const random = this.#random;
    // The ranges below are relative weights; heartbeats are the most frequent request.
    const kind = random.below(21);
    if (kind < 2) return this.#registration(image);
    if (kind < 9) return this.#heartbeat(image);
    if (kind < 12) return this.#createTopics();
    if (kind === 12) return this.#deleteTopics(image);
    if (kind === 13) return this.#createPartitions();
    if (kind === 14) return this.#incrementalAlterConfigs();
    if (kind === 15)
      return {
        apiKey: ApiKey.UNREGISTER_BROKER,
        apiVersion: 0,
        body: { brokerId: random.pick(this.#brokers) },
      };
    if (kind < 18) return this.#alterPartition(image);
    if (kind === 18) return this.#electLeaders();
    const brokerId = random.pick(this.#brokers);
    const body = { brokerId, brokerEpoch: image.cluster.broker(brokerId)?.epoch ?? 0 };
    return { apiKey: ApiKey.ALLOCATE_PRODUCER_IDS, apiVersion: 0, body };
  }

  /** Starts, replaces, cancels or advances a reassignment. */
  nextMove(image: MetadataImage): AnyControllerRequest {
    const random = this.#random;
    const topics = [...image.topics.all()];
    if (topics.length === 0) return this.#createTopics();
    if (random.chance(0.5)) return this.#alterPartition(image);
    const { name, partitionCount } = random.pick(topics);
    const target = Array.from({ length: random.between(1, 3) }, () => random.pick(this.#brokers));
    const partitions = [
      { partitionIndex: random.below(partitionCount), replicas: random.chance(0.1) ? null : target },
    ];
    const body = { timeoutMs: 1, allowReplicationFactorChange: true, topics: [{ name, partitions }] };
    return { apiKey: ApiKey.ALTER_PARTITION_REASSIGNMENTS, apiVersion: 1, body };
  }

  #registration(image: MetadataImage): AnyControllerRequest {
    const random = this.#random;
    const id = random.pick(this.#brokers);
    const previousBrokerEpoch = random.chance(0.5) ? (image.cluster.broker(id)?.epoch ?? -1) : -1;
    const incarnation = random.chance(0.3) ? this.#incarnation : ++this.#incarnation;
    const workerCount = this.#brokers.filter((other) => other % 100 === id % 100).length;
    const body = registration(id, { previousBrokerEpoch, incarnation, worker: workerOf(id, workerCount) });
    return { apiKey: ApiKey.BROKER_REGISTRATION, apiVersion: 4, body };
  }

  #heartbeat(image: MetadataImage): AnyControllerRequest {
    const random = this.#random;
    const brokerId = random.pick(this.#brokers);
    const body: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'] = {
      brokerId,
      brokerEpoch: image.cluster.broker(brokerId)?.epoch ?? 0,
      currentMetadataOffset: Math.max(0, image.provenance.offset - random.below(3)),
      wantFence: random.chance(0.1),
      wantShutDown: random.chance(0.1),
      cordonedLogDirs: null,
      offlineLogDirs: random.chance(0.05) ? registration(brokerId).logDirs : [],
    };
    return { apiKey: ApiKey.BROKER_HEARTBEAT, apiVersion: 1, body };
  }

  #createTopics(): AnyControllerRequest {
    const random = this.#random;
    const configs = random.chance(0.5) ? [] : [{ name: 'retention.ms', value: random.pick(['1', '2', 'x']) }];
    const topic = {
      name: random.pick(TOPIC_NAMES),
      numPartitions: random.between(-1, 3),
      replicationFactor: random.between(1, 3),
      configs,
    };
    const topics = random.chance(0.2) ? [topic, { name: random.pick(TOPIC_NAMES) }] : [topic];
    return { apiKey: ApiKey.CREATE_TOPICS, apiVersion: 7, body: createTopics(topics, random.chance(0.1)) };
  }

  #deleteTopics(image: MetadataImage): AnyControllerRequest {
    const name = this.#random.pick(TOPIC_NAMES);
    const topic = image.topics.byName(name);
    const byId = topic !== undefined && this.#random.chance(0.5);
    const topics = [byId ? { name: null, topicId: topic.id } : { name, topicId: ZERO_UUID as Uuid }];
    return { apiKey: ApiKey.DELETE_TOPICS, apiVersion: 6, body: { topics, topicNames: [], timeoutMs: 1 } };
  }

  #createPartitions(): AnyControllerRequest {
    const topic = {
      name: this.#random.pick(TOPIC_NAMES),
      count: this.#random.between(1, 6),
      assignments: null,
    };
    return {
      apiKey: ApiKey.CREATE_PARTITIONS,
      apiVersion: 3,
      body: { topics: [topic], timeoutMs: 1, validateOnly: false },
    };
  }

  #incrementalAlterConfigs(): AnyControllerRequest {
    const random = this.#random;
    const configs = [
      {
        name: random.pick(['retention.ms', 'min.insync.replicas', 'unclean.leader.election.enable']),
        // SET (0) or DELETE (1).
        configOperation: random.below(2),
        value: random.pick(['1', '2', 'true']),
      },
    ];
    const resource = random.chance(0.8)
      ? { resourceType: ConfigResourceType.TOPIC, resourceName: random.pick(TOPIC_NAMES) }
      : { resourceType: ConfigResourceType.BROKER, resourceName: '' };
    return {
      apiKey: ApiKey.INCREMENTAL_ALTER_CONFIGS,
      apiVersion: 1,
      body: { resources: [{ ...resource, configs }], validateOnly: false },
    };
  }

  #electLeaders(): AnyControllerRequest {
    const random = this.#random;
    const topicPartitions = [{ topic: random.pick(TOPIC_NAMES), partitions: [0, 1, 0] }];
    const body = {
      // Preferred (0), unclean (1) or invalid (2).
      electionType: random.below(3),
      topicPartitions: random.chance(0.5) ? null : topicPartitions,
      timeoutMs: 1,
    };
    return { apiKey: ApiKey.ELECT_LEADERS, apiVersion: 2, body };
  }

  #alterPartition(image: MetadataImage): AnyControllerRequest {
    const random = this.#random;
    const candidates: { topic: TopicImage; partitionId: number; leader: number }[] = [];
    for (const topic of image.topics.all()) {
      for (const [partitionId, { leader }] of topic.inOrder())
        if (leader >= 0) candidates.push({ topic, partitionId, leader });
    }
    const chosen = candidates[random.below(Math.max(1, candidates.length))];
    // No partition has a leader, so send a request that changes nothing: unregister an unknown broker.
    if (chosen === undefined)
      return { apiKey: ApiKey.UNREGISTER_BROKER, apiVersion: 0, body: { brokerId: 99 } };
    const partition = chosen.topic.partition(chosen.partitionId);
    const isr = partition?.replicas.filter((id) => id === chosen.leader || random.chance(0.7)) ?? [];
    const proposal = {
      partitionIndex: chosen.partitionId,
      leaderEpoch: partition?.leaderEpoch ?? 0,
      newIsr: [],
      newIsrWithEpochs: isr.map((id) => ({
        brokerId: id,
        brokerEpoch: image.cluster.broker(id)?.epoch ?? 0,
      })),
      leaderRecoveryState: 0,
      partitionEpoch: partition?.partitionEpoch ?? 0,
    };
    const body = {
      brokerId: chosen.leader,
      brokerEpoch: image.cluster.broker(chosen.leader)?.epoch ?? 0,
      topics: [{ topicId: chosen.topic.id, partitions: [proposal] }],
    };
    return { apiKey: ApiKey.ALTER_PARTITION, apiVersion: 3, body };
  }
}
