import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import { type Uuid, ZERO_UUID } from '../../src/base/uuid.ts';
import {
  defineCall,
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_TOPICS,
  METADATA,
} from '../../src/client/apis.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { PeerConnections } from '../../src/client/connection/peer-connections.ts';
import { UNSECURED } from '../../src/security/peer-security.ts';
import type { Clock } from '../../src/io/clock.ts';
import type { Network } from '../../src/io/network.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../src/protocol/messages/incremental-alter-configs.ts';
import type { World } from '../core/world.ts';
import type { MetadataChange } from './cluster-events.ts';
import { BROKER_PORT } from './cluster-node.ts';

const ALTER_CONFIGS = defineCall(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse);
const SET_OPERATION = 0;
const RECOVERY_TIMEOUT_MS = 12_000;
/** Additional backoff after a request that got no response. */
const RETRY_MS = 100;
/** Number of topics owned by each client. */
const TOPICS_PER_CLIENT = 4;
const MAX_PARTITIONS = 6;
/** Each config is set at most once in a topic's lifetime. */
const CONFIGS: readonly (readonly [string, string])[] = [
  ['retention.ms', '7777777'],
  ['retention.bytes', '123456789'],
  ['segment.bytes', '2000000'],
  ['max.message.bytes', '200000'],
  ['flush.messages', '12345'],
  ['index.interval.bytes', '5000'],
];

/** The client's view of one of its topics. */
interface OwnedTopic {
  readonly name: string;
  /** Null while it is unknown whether the topic exists. */
  id: Uuid | null;
  partitions: number;
  usedConfigCount: number;
  /**
   * Whether a metadata refresh found the topic after its deletion was requested. If so, the deletion is
   * retried.
   */
  isPendingDeletion: boolean;
}

export interface MetadataClientOptions {
  readonly world: World;
  readonly name: string;
  readonly clock: Clock;
  readonly network: Network;
  readonly random: Random;
  /** Hosts of all brokers. */
  readonly brokers: readonly string[];
  readonly pauseMs: number;
}

/**
 * Continuously creates and deletes topics, adds partitions and alters configs, sending one request at a time
 * to a random broker. Clients do not share topics. While it is unknown whether a topic exists, the client
 * either tries to create it or fetches its metadata.
 */
export class MetadataClient {
  readonly name: string;
  readonly #options: MetadataClientOptions;
  readonly #peerConnections: PeerConnections;
  readonly #topics: readonly OwnedTopic[];
  #timeoutMs = 0;
  #isStopped = false;
  readonly #deletionRequested = new Set<Uuid>();
  /** Number of acknowledged changes. */
  acknowledged = 0;

  constructor(options: MetadataClientOptions) {
    const { name, clock, network, random } = options;
    this.name = name;
    this.#options = options;
    this.#timeoutMs = random.pick([500, 3_000, 12_000]);
    this.#peerConnections = new PeerConnections({
      security: UNSECURED,
      clock,
      network,
      clientId: name,
      requestTimeoutMs: 2_000,
    });
    this.#topics = Array.from({ length: TOPICS_PER_CLIENT }, (_, i) => ({
      name: `${name}-t${i}`,
      id: null,
      partitions: 0,
      usedConfigCount: 0,
      isPendingDeletion: false,
    }));
  }

  /** Raises the request timeout enough for a cluster with slow disks to respond. */
  extendTimeout(): void {
    this.#timeoutMs = RECOVERY_TIMEOUT_MS;
  }

  stop(): void {
    this.#isStopped = true;
  }

  start(): void {
    this.#scheduleNext();
  }

  #scheduleNext(minDelayMs = 0): void {
    const { clock, random, pauseMs } = this.#options;
    const delayMs = minDelayMs + random.below(2 * pauseMs * 1000 + 1) / 1000;
    clock.schedule(clock.monotonicMs() + delayMs, () => {
      if (!this.#isStopped) this.#sendNext();
    });
  }

  #sendNext(): void {
    const { random, brokers } = this.#options;
    const topic = random.pick(this.#topics);
    const broker = random.pick(brokers);
    if (topic.id === null)
      return random.chance(0.5) ? this.#create(topic, broker) : this.#refresh(topic, broker);
    const config = CONFIGS[topic.usedConfigCount];
    if (topic.isPendingDeletion || random.chance(0.2)) return this.#delete(topic, topic.id, broker);
    if (config !== undefined && random.chance(0.5)) return this.#alter(topic, topic.id, config, broker);
    if (topic.partitions < MAX_PARTITIONS) return this.#addPartition(topic, topic.id, broker);
    return this.#refresh(topic, broker);
  }

  #create(topic: OwnedTopic, broker: string): void {
    const partitions = this.#options.random.between(1, 3);
    const request = {
      topics: [
        { name: topic.name, numPartitions: partitions, replicationFactor: 1, assignments: [], configs: [] },
      ],
      timeoutMs: this.#timeoutMs,
      validateOnly: false,
    };
    this.#send(broker, CREATE_TOPICS, request, (response) => {
      const created = response?.topics[0];
      if (created?.errorCode !== ErrorCode.NONE) return created?.errorCode ?? null;
      Object.assign(topic, { id: created.topicId, partitions, usedConfigCount: 0, isPendingDeletion: false });
      this.#emitAcknowledged(
        { type: 'create', topicId: created.topicId, name: topic.name, partitions },
        broker,
      );
      return ErrorCode.NONE;
    });
  }

  #delete(topic: OwnedTopic, topicId: Uuid, broker: string): void {
    const change = { type: 'delete', topicId } as const;
    const request = { topics: [{ name: null, topicId }], topicNames: [], timeoutMs: this.#timeoutMs };
    // The deletion may take effect even if its response is lost.
    topic.id = null;
    this.#deletionRequested.add(topicId);
    this.#emitRequested(change, broker);
    this.#send(broker, DELETE_TOPICS, request, (response) => {
      const errorCode = response?.responses[0]?.errorCode ?? null;
      if (errorCode === ErrorCode.NONE) this.#emitAcknowledged(change, broker);
      return errorCode;
    });
  }

  #addPartition(topic: OwnedTopic, topicId: Uuid, broker: string): void {
    const count = topic.partitions + 1;
    const change = { type: 'partitions', topicId, count } as const;
    topic.partitions = count;
    const request = {
      topics: [{ name: topic.name, count, assignments: null }],
      timeoutMs: this.#timeoutMs,
      validateOnly: false,
    };
    this.#emitRequested(change, broker);
    this.#send(broker, CREATE_PARTITIONS, request, (response) => {
      const errorCode = response?.results[0]?.errorCode ?? null;
      if (errorCode === ErrorCode.NONE) this.#emitAcknowledged(change, broker);
      return errorCode;
    });
  }

  #alter(topic: OwnedTopic, topicId: Uuid, [key, value]: readonly [string, string], broker: string): void {
    const change = { type: 'config', topicId, key, value } as const;
    topic.usedConfigCount++;
    const configs = [{ name: key, configOperation: SET_OPERATION, value }];
    const request = {
      resources: [{ resourceType: ConfigResourceType.TOPIC, resourceName: topic.name, configs }],
      validateOnly: false,
    };
    this.#emitRequested(change, broker);
    this.#send(broker, ALTER_CONFIGS, request, (response) => {
      const errorCode = response?.responses[0]?.errorCode ?? null;
      if (errorCode === ErrorCode.NONE) this.#emitAcknowledged(change, broker);
      return errorCode;
    });
  }

  /**
   * Fetches the topic's metadata. If the topic exists with a different ID than the client knows, the client
   * adopts that topic.
   */
  #refresh(topic: OwnedTopic, broker: string): void {
    const request = { topics: [{ topicId: ZERO_UUID, name: topic.name }], allowAutoTopicCreation: false };
    this.#send(broker, METADATA, request, (response) => {
      const found = response?.topics[0];
      if (found === undefined) return null;
      if (found.errorCode !== ErrorCode.NONE || found.topicId === topic.id) return found.errorCode;
      // It is unknown which configs have been set, so treat them all as used.
      topic.id = found.topicId;
      topic.partitions = found.partitions.length;
      topic.usedConfigCount = CONFIGS.length;
      topic.isPendingDeletion = this.#deletionRequested.has(found.topicId);
      return ErrorCode.NONE;
    });
  }

  #emitRequested(change: MetadataChange, broker: string): void {
    this.#options.world.emit({ kind: 'change-request', change, broker });
  }

  #emitAcknowledged(change: MetadataChange, broker: string): void {
    this.acknowledged++;
    this.#options.world.emit({ kind: 'change-acknowledged', change, broker });
  }

  /**
   * Sends a request, and schedules the next one when it completes.
   * @param onResponse receives the response, or null if there was none, and returns the response's error code
   * or null
   */
  #send<Request, Response>(
    broker: string,
    call: Call<Request, Response>,
    request: Request,
    onResponse: (response: Response | null) => ErrorCode | null,
  ): void {
    const { world } = this.#options;
    const address = { host: broker, port: BROKER_PORT };
    this.#peerConnections.send(address, call, request, { timeoutMs: this.#timeoutMs }, (outcome) => {
      const error = onResponse(outcome instanceof ClientError ? null : outcome);
      const result = error === null ? 'no response' : errorName(error);
      if (error !== ErrorCode.NONE) world.note(`${this.name}: ${call.name} to ${broker}: ${result}`);
      this.#scheduleNext(error === null ? RETRY_MS : 0);
    });
  }
}
