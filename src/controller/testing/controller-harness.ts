import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { Random } from '../../base/random.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { RECOVERED, RECOVERING } from '../../metadata/topics/partition-registration.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { METADATA_RECORDS } from '../../protocol/metadata-record.ts';
import type { FieldSpec } from '../../protocol/schema.ts';
import { bootstrapRecords } from '../activation.ts';
import { ConfigRules } from '../configs/config-rules.ts';
import type { KraftVersionSource } from '../controller-context.ts';
import type { ControllerApiKey, ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { ControllerResult } from '../controller-request.ts';
import { Controller } from '../controller.ts';
import { type WorkerIdentity, workerFeatures } from '../../metadata/cluster/worker-identity.ts';
import { finishSteps } from '../../base/steps.ts';

export const HARNESS_CLUSTER_ID = 'odradek-harness-cluster';

/** A response and the records generated with it, formatted by `ControllerHarness.describe`. */
export interface Exchange<R> {
  readonly records: readonly string[];
  readonly response: R;
}

/** Apache Kafka's defaults, which do not depend on the number of machines. */
const KAFKA_REPLICATION = { 'default.replication.factor': '1', 'min.insync.replicas': '1' };

/** Runs a controller against an in-memory log that commits records immediately. */
export class ControllerHarness {
  readonly controller: Controller;
  /** All records, indexed by offset. */
  readonly log: MetadataRecord[] = [];
  nowMs = 1000;

  /** Creates an active, bootstrapped controller. `configs` overrides the development profile. */
  constructor(
    configs: Readonly<Record<string, string>> = {},
    seed = 1,
    options: {
      readonly kraftVersion?: KraftVersionSource;
      readonly bootstrap?: readonly MetadataRecord[];
      /** Replaces `KAFKA_REPLICATION`. */
      readonly replication?: Readonly<Record<string, string>>;
    } = {},
  ) {
    this.controller = new Controller({
      clusterId: HARNESS_CLUSTER_ID,
      configRules: harnessRules({ ...(options.replication ?? KAFKA_REPLICATION), ...configs }),
      random: new Random(seed),
      colocatedBrokerId: null,
      ...(options.kraftVersion === undefined ? {} : { kraftVersion: options.kraftVersion }),
    });
    this.#commit(this.controller.activate(this.nowMs, options.bootstrap ?? bootstrapRecords()));
  }

  /** Handles a request and commits its records. The version defaults to the latest in Kafka 4.4. */
  send<K extends ControllerApiKey>(
    apiKey: K,
    body: ControllerApis[K]['request'],
    apiVersion: number = LATEST_VERSIONS[apiKey],
  ): Exchange<ControllerApis[K]['response']> {
    const result = this.controller.handle({ apiKey, apiVersion, body }, this.nowMs);
    return { records: this.#commit(result), response: result.response };
  }

  /** Advances the clock, running and committing every task that becomes due. */
  advance(ms: number): string[] {
    const endMs = this.nowMs + ms;
    const records: string[] = [];
    for (;;) {
      const deadlineMs = this.controller.nextDeadlineMs();
      if (deadlineMs === null || deadlineMs > endMs) break;
      this.nowMs = Math.max(this.nowMs, deadlineMs);
      records.push(...this.#commit(this.controller.tick(this.nowMs, this.nowMs)));
    }
    this.nowMs = endMs;
    return records;
  }

  /** Runs at most one due task, commits its records and returns them. */
  tick(): string[] {
    return this.#commit(this.controller.tick(this.nowMs, this.nowMs));
  }

  /** Appends and commits records as if another controller had written them. */
  append(records: readonly MetadataRecord[]): void {
    this.#commit({ records, response: null });
  }

  /** Registers and unfences a broker, and returns its epoch. */
  startBroker(
    brokerId: number,
    options: { rack?: string; previousBrokerEpoch?: number; worker?: WorkerIdentity } = {},
  ): number {
    const { response } = this.send(ApiKey.BROKER_REGISTRATION, registration(brokerId, options));
    assert(
      response.errorCode === ErrorCode.NONE,
      `registration of broker ${brokerId} failed with error code ${response.errorCode}`,
    );
    const brokerEpoch = response.brokerEpoch as number;
    this.heartbeat(brokerId, { brokerEpoch });
    return brokerEpoch;
  }

  /** Sends a heartbeat. By default, the broker uses its current epoch and is fully caught up. */
  heartbeat(
    brokerId: number,
    options: Partial<ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request']> = {},
  ): Exchange<ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['response']> {
    return this.send(ApiKey.BROKER_HEARTBEAT, {
      brokerId,
      brokerEpoch: this.controller.image.cluster.broker(brokerId)?.epoch ?? -1,
      currentMetadataOffset: this.controller.nextOffset - 1,
      wantFence: false,
      wantShutDown: false,
      cordonedLogDirs: null,
      offlineLogDirs: [],
      ...options,
    });
  }

  /** Creates one topic with the given replicas for each partition. */
  createTopic(
    name: string,
    replicas: readonly number[][],
  ): Exchange<ControllerApis[typeof ApiKey.CREATE_TOPICS]['response']> {
    return this.send(
      ApiKey.CREATE_TOPICS,
      createTopics([{ name, assignments: manualAssignments(replicas) }]),
    );
  }

  /**
   * Formats a partition as `<leader> e<leaderEpoch> isr=[...] elr=[...] last=[...]` for assertions. `last` is
   * the last known leader, and ` recovering` is appended while the leader recovers from an unclean election.
   */
  partition(topic: string, partitionId: number): string {
    const registered = this.controller.image.topics.byName(topic)?.partition(partitionId);
    assert(registered !== undefined, `unknown partition ${topic}-${partitionId}`);
    const { leader, leaderEpoch, isr, elr, lastKnownElr, leaderRecoveryState } = registered;
    const lists = `isr=[${isr.join()}] elr=[${elr.join()}] last=[${lastKnownElr.join()}]`;
    return `${leader} e${leaderEpoch} ${lists}${leaderRecoveryState === RECOVERING ? ' recovering' : ''}`;
  }

  /**
   * Formats a record on one line in schema order, showing topic names instead of ids and omitting default
   * values.
   */
  describe(record: MetadataRecord): string {
    const schema = METADATA_RECORDS[record.type].fields() as Readonly<Record<string, FieldSpec>>;
    const values = record.value as Readonly<Record<string, unknown>>;
    const fields = Object.keys(schema)
      .filter((name) => !isDefault(values[name], schema[name]?.options.default))
      .map((name) => {
        const topic = name === 'topicId' ? this.#topicName(values[name] as Uuid) : undefined;
        return `${name}=${topic ?? JSON.stringify(values[name])}`;
      });
    return [`${record.type} v${record.version}`, ...fields].join(' ');
  }

  #topicName(id: Uuid): string | undefined {
    for (const record of this.log) {
      if (record.type === 'TopicRecord' && record.value.topicId === id) return record.value.name;
    }
    return undefined;
  }

  #commit(result: ControllerResult<unknown>): string[] {
    const { controller } = this;
    if (result.background !== undefined) finishSteps(result.background);
    if (result.records.length === 0) return [];
    for (const record of result.records) {
      this.log.push(record);
      controller.replay(record, this.log.length - 1);
    }
    const offset = this.log.length - 1;
    controller.completeBatch({ offset, epoch: 1, timestampMs: 0 });
    controller.release(offset);
    controller.checkInvariants();
    return result.records.map((record) => this.describe(record));
  }
}

/** Config rules for the development profile with `configs` applied. */
export function harnessRules(configs: Readonly<Record<string, string>> = {}): ConfigRules {
  const hostInfo = { hostName: 'localhost', workingDirectory: '/' };
  return new ConfigRules(developmentConfig(configs, hostInfo));
}

/**
 * Builds a registration request. The incarnation id is derived from `incarnation`, or else from
 * `previousBrokerEpoch`, so a different value yields a new incarnation.
 */
export function registration(
  brokerId: number,
  options: {
    rack?: string;
    previousBrokerEpoch?: number;
    incarnation?: number;
    logDirs?: string[];
    worker?: WorkerIdentity;
  } = {},
): ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['request'] {
  const name = `${brokerId}_${options.incarnation ?? options.previousBrokerEpoch ?? 0}`;
  // Pads a readable name to a valid 22-character base64 UUID.
  const id = (kind: string) => `${kind}${name}`.padEnd(21, 'x') + 'A';
  return {
    brokerId,
    clusterId: HARNESS_CLUSTER_ID,
    incarnationId: id('incarnation'),
    listeners: [{ name: 'PLAINTEXT', host: `host${brokerId}`, port: 9092, securityProtocol: 0 }],
    features: [
      { name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 33 },
      { name: 'eligible.leader.replicas.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
      { name: 'group.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
      { name: 'share.version', minSupportedVersion: 0, maxSupportedVersion: 2 },
      { name: 'streams.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
      { name: 'transaction.version', minSupportedVersion: 0, maxSupportedVersion: 2 },
      { name: 'kraft.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
      ...(options.worker === undefined ? [] : workerFeatures(options.worker)),
    ],
    rack: options.rack ?? null,
    isMigratingZkBroker: false,
    logDirs: options.logDirs ?? [`dir${brokerId}`.padEnd(21, 'x') + 'A'],
    previousBrokerEpoch: options.previousBrokerEpoch ?? -1,
  };
}

/** Makes broker n + 100 k worker k of node n. */
export function workerOf(brokerId: number, workerCount: number): WorkerIdentity {
  return { machineId: brokerId % 100, workerIndex: Math.floor(brokerId / 100), workerCount };
}

type CreatableTopic = ControllerApis[typeof ApiKey.CREATE_TOPICS]['request']['topics'][number];

/** Builds a CreateTopics request. Omitted fields use the broker defaults. */
export function createTopics(
  topics: readonly (Partial<CreatableTopic> & { name: string })[],
  validateOnly = false,
): ControllerApis[typeof ApiKey.CREATE_TOPICS]['request'] {
  return {
    topics: topics.map((topic) => ({
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [],
      configs: [],
      ...topic,
    })),
    timeoutMs: 1000,
    validateOnly,
  };
}

/** Builds manual assignments for consecutive partitions starting at 0. */
export function manualAssignments(replicas: readonly number[][]): CreatableTopic['assignments'] {
  return replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
}

/**
 * Proposes `isr` for `partitions`, which must all have the same leader, and asserts that each gets the
 * `expected` error code.
 */
export function alterIsr(
  harness: ControllerHarness,
  partitions: readonly (readonly [topic: string, partition: number])[],
  isr: readonly number[],
  expected: ErrorCode = ErrorCode.NONE,
): void {
  const { cluster: brokers, topics } = harness.controller.image;
  const epochOf = (id: number) => brokers.broker(id)?.epoch ?? -1;
  let brokerId = -1;
  const proposals = partitions.map(([name, partitionIndex]) => {
    const topic = topics.byName(name);
    const partition = topic?.partition(partitionIndex);
    assert(topic !== undefined && partition !== undefined, 'the partition must exist');
    brokerId = partition.leader;
    const proposal = {
      partitionIndex,
      leaderEpoch: partition.leaderEpoch,
      newIsr: [],
      newIsrWithEpochs: isr.map((id) => ({ brokerId: id, brokerEpoch: epochOf(id) })),
      leaderRecoveryState: RECOVERED,
      partitionEpoch: partition.partitionEpoch,
    };
    return { topicId: topic.id, partitions: [proposal] };
  });
  const body = { brokerId, brokerEpoch: epochOf(brokerId), topics: proposals };
  for (const topic of harness.send(ApiKey.ALTER_PARTITION, body).response.topics) {
    const name = errorName(topic.partitions[0]?.errorCode ?? -1);
    assert(name === errorName(expected), `AlterPartition unexpectedly returned ${name}`);
  }
}

const LATEST_VERSIONS: Readonly<Record<ControllerApiKey, number>> = {
  [ApiKey.CREATE_TOPICS]: 7,
  [ApiKey.DELETE_TOPICS]: 6,
  [ApiKey.CREATE_ACLS]: 3,
  [ApiKey.DELETE_ACLS]: 3,
  [ApiKey.ALTER_CONFIGS]: 2,
  [ApiKey.CREATE_PARTITIONS]: 3,
  [ApiKey.CREATE_DELEGATION_TOKEN]: 3,
  [ApiKey.RENEW_DELEGATION_TOKEN]: 2,
  [ApiKey.EXPIRE_DELEGATION_TOKEN]: 2,
  [ApiKey.ELECT_LEADERS]: 2,
  [ApiKey.INCREMENTAL_ALTER_CONFIGS]: 1,
  [ApiKey.ALTER_PARTITION_REASSIGNMENTS]: 1,
  [ApiKey.LIST_PARTITION_REASSIGNMENTS]: 0,
  [ApiKey.ALTER_CLIENT_QUOTAS]: 1,
  [ApiKey.ALTER_USER_SCRAM_CREDENTIALS]: 0,
  [ApiKey.ALTER_PARTITION]: 3,
  [ApiKey.UPDATE_FEATURES]: 2,
  [ApiKey.BROKER_REGISTRATION]: 4,
  [ApiKey.BROKER_HEARTBEAT]: 2,
  [ApiKey.UNREGISTER_CONTROLLER]: 0,
  [ApiKey.UNREGISTER_BROKER]: 0,
  [ApiKey.ALLOCATE_PRODUCER_IDS]: 0,
  [ApiKey.CONTROLLER_REGISTRATION]: 0,
  [ApiKey.ASSIGN_REPLICAS_TO_DIRS]: 0,
};

function isDefault(value: unknown, declaredDefault: unknown): boolean {
  if (declaredDefault !== undefined) return value === declaredDefault;
  if (Array.isArray(value)) return value.length === 0;
  return value === null || value === false || value === 0 || value === '' || value === ZERO_UUID;
}
