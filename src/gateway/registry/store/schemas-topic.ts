/** Creates the schemas topic, or checks that an existing one can hold the registry. */
import { ErrorCode } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import { Admin } from '../../../client/admin/admin.ts';
import { describeBrokers } from '../../../client/admin/cluster-description.ts';
import {
  alterConfigs,
  ConfigOperation,
  describeConfigs,
  ResourceType,
} from '../../../client/admin/configs.ts';
import { describeMirrors } from '../../../client/admin/mirror-admin.ts';
import { describeQuorum } from '../../../client/admin/quorum-admin.ts';
import { ClientError, responseError } from '../../../client/client-error.ts';
import type { TopicInfo } from '../../../client/metadata-cache.ts';
import type { Clock } from '../../../io/clock.ts';
import { registryError } from '../errors.ts';
import type { RegistryOptions } from '../service.ts';
import { countMachines, machineNoun } from '../../../client/machines.ts';

const REPLICATION_FACTOR = 3;
/** How long to wait for brokers that may still be starting before settling for fewer replicas. */
const BROKER_WAIT_MS = 15_000;
/** States how many brokers the operator expects, even before they have registered. */
const OFFSETS_REPLICATION = 'offsets.topic.replication.factor';
const ADMIN_TIMEOUT_MS = 5_000;
const RECHECK_INTERVAL_MS = 2_000;
/** Leaves room for a schema of the maximum size after JSON escaping. */
const MAX_MESSAGE_BYTES = 8 * 1024 * 1024;
/** An ID must be on disk before it is returned, because records that use it may outlive a power failure. */
const FLUSH_EVERY_WRITE: Configs = { 'flush.messages': '1' };
const MIN_LAG = 'min.compaction.lag.ms';
const MAX_LAG = 'max.compaction.lag.ms';
const UNLIMITED = String(2n ** 63n - 1n);
/** Compaction would keep a stale batch instead of the winner's records, and the repair may take any time. */
const NEVER_COMPACT: Configs = { [MIN_LAG]: UNLIMITED, [MAX_LAG]: UNLIMITED };

type Configs = Readonly<Record<string, string>>;
type Values = ReadonlyMap<string, string | null>;

export class SchemasTopic {
  readonly #name: string;
  readonly #isReadOnly: boolean;
  readonly #admin: Admin;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #brokerDeadlineMs: number | null = null;
  #hasLoggedWait = false;
  #missingConfigs = new Set<Configs>();
  /** Why the compaction lags could not be set, and when to look at the topic's configs again. */
  #lagFailure: { readonly reason: string; recheckAtMs: number } | null = null;

  constructor({ ports, clientOptions, topic, readOnly, logger }: RegistryOptions) {
    this.#isReadOnly = readOnly;
    this.#name = topic;
    this.#admin = new Admin(ports, { ...clientOptions, timeoutMs: ADMIN_TIMEOUT_MS });
    this.#clock = ports.clock;
    this.#logger = logger;
  }

  /** Set while compaction could discard an acknowledged change. */
  get readOnlyReason(): string | null {
    if (this.#lagFailure === null) return null;
    return (
      `The registry is read-only because it cannot disable compaction of ${this.#name}, which could lose ` +
      `schemas: ${this.#lagFailure.reason}. Set ${MIN_LAG} and ${MAX_LAG} to ${UNLIMITED} on the topic, or ` +
      'set both to lower values to accept the risk.'
    );
  }

  /** @throws ClientError, which is retriable while brokers are expected to join */
  async create(): Promise<void> {
    const replicationFactor = await this.#chooseReplicationFactor();
    const configs = {
      'cleanup.policy': 'compact',
      'min.insync.replicas': replicationFactor < REPLICATION_FACTOR ? '1' : '2',
      ...FLUSH_EVERY_WRITE,
      'unclean.leader.election.enable': 'false',
      'max.message.bytes': String(MAX_MESSAGE_BYTES),
    };
    const topic = this.#name;
    const createWith = async (extra: Configs): Promise<ClientError | null> => {
      const [result] = await this.#admin.createTopics([
        { name: topic, numPartitions: 1, replicationFactor, configs: { ...configs, ...extra } },
      ]);
      return result?.error ?? null;
    };
    let error = await createWith(NEVER_COMPACT);
    // The cluster may limit the compaction lag.
    if (error?.errorCode === ErrorCode.INVALID_CONFIG || error?.errorCode === ErrorCode.POLICY_VIOLATION)
      error = await createWith({});
    if (error === null)
      this.#logger.info('Created the schemas topic', {
        event: 'registry.topic_created',
        topic,
        replicationFactor,
      });
    else if (error.errorCode === ErrorCode.INVALID_REPLICATION_FACTOR) throw this.#waitingForBrokers();
    else if (error.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throw error;
  }

  /** @throws RegistryError if the topic could lose or reorder schemas */
  async prepare({ partitions }: TopicInfo, isMirror: boolean): Promise<void> {
    const topic = this.#name;
    if (partitions.length !== 1)
      throw registryError(
        'STORE_ERROR',
        `Topic ${topic} must have 1 partition, but has ${partitions.length}`,
      );
    const { configs, overrides } = await this.#describeConfigs();
    const policy = configs.get('cleanup.policy');
    if (policy !== 'compact') {
      const message = `Topic ${topic} has cleanup.policy=${policy}, which deletes schemas. Set it to compact.`;
      throw registryError('STORE_ERROR', message);
    }
    this.#lagFailure = null;
    if (this.#isReadOnly || isMirror) return;
    const lags = chooseLags(overrides);
    if (lags !== NEVER_COMPACT)
      this.#logMissing(NEVER_COMPACT, `the topic has ${MAX_LAG}=${overrides.get(MAX_LAG)}`);
    this.#missingConfigs = new Set([FLUSH_EVERY_WRITE, lags].filter((wanted) => !includes(configs, wanted)));
    try {
      await this.ensureDurability();
    } catch (error) {
      // Reads must not depend on the controller.
      if (!(error instanceof ClientError)) throw error;
    }
  }

  /**
   * Sets the configs that must precede a write. The registry may lack the ACL, and managed clusters may
   * forbid the change. Without the lags it turns read-only; without flushing it is as durable as any topic.
   * @throws ClientError if the outcome is unknown
   */
  async ensureDurability(): Promise<void> {
    const missing = this.#missingConfigs;
    for (const configs of missing) {
      const error = await this.#tryAlter(configs);
      if (error !== null && (error.retriable || error.reason === 'CLOSED')) throw error;
      if (!missing.delete(configs) || error === null) continue;
      if (configs === FLUSH_EVERY_WRITE) this.#logMissing(configs, error.message);
      else {
        this.#lagFailure = { reason: error.message, recheckAtMs: 0 };
        this.#logMissing(configs, this.readOnlyReason ?? '');
      }
    }
  }

  /** Leaves read-only mode once someone else has set the lags. */
  async recheckLags(): Promise<void> {
    const failure = this.#lagFailure;
    if (failure === null || this.#clock.monotonicMs() < failure.recheckAtMs) return;
    failure.recheckAtMs = this.#clock.monotonicMs() + RECHECK_INTERVAL_MS;
    const { configs, overrides } = await this.#describeConfigs();
    if (!includes(configs, chooseLags(overrides))) return;
    this.#lagFailure = null;
    this.#logger.info('Schema registry recovered', { event: 'registry.recovered' });
  }

  /** Whether the mirror has completed the initial copy, or null if this client may not describe it. */
  async isCopiedBy(mirror: string): Promise<boolean | null> {
    try {
      const [described] = await describeMirrors(this.#admin, mirror);
      const partition = described?.topics.find(({ name }) => name === this.#name)?.partitions[0];
      return (partition?.synced ?? partition?.progress?.syncedMs ?? null) !== null;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return error.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED ? null : false;
    }
  }

  close(): void {
    this.#admin.close();
  }

  async #describeConfigs(): Promise<{ configs: Values; overrides: Values }> {
    const [result] = await this.#admin.describeTopicConfigs([this.#name]);
    if (result?.error) throw result.error;
    const all = result?.configs ?? [];
    const valuesOf = (entries: typeof all): Values =>
      new Map(entries.map(({ name, value }) => [name, value]));
    return { configs: valuesOf(all), overrides: valuesOf(all.filter(({ isDefault }) => !isDefault)) };
  }

  #logMissing(configs: Configs, reason: string): void {
    const pairs = Object.entries(configs).map((pair) => pair.join('='));
    const fields = { topic: this.#name, configs: pairs.join(), reason };
    if (configs === FLUSH_EVERY_WRITE)
      this.#logger.warn(
        'Cannot set flush.messages=1 on the schemas topic; a power failure may lose schemas',
        {
          event: 'registry.flush_not_enabled',
          ...fields,
        },
      );
    else
      this.#logger.warn('Cannot disable compaction of the schemas topic; a delayed write may lose schemas', {
        event: 'registry.compaction_not_disabled',
        ...fields,
      });
  }

  async #tryAlter(configs: Configs): Promise<ClientError | null> {
    const topic = { type: ResourceType.TOPIC, name: this.#name };
    const operation = ConfigOperation.SET;
    const changes = Object.entries(configs).map(([name, value]) => ({ name, operation, value }));
    try {
      const [result] = await alterConfigs(this.#admin, [topic], changes);
      return result?.error ?? null;
    } catch (error) {
      if (error instanceof ClientError) return error;
      throw error;
    }
  }

  async #chooseReplicationFactor(): Promise<number> {
    const brokers = await describeBrokers(this.#admin);
    const active = brokers.filter(({ isFenced }) => !isFenced);
    const [activeCount, machineCount] = [countMachines(active), countMachines(brokers)];
    if (activeCount >= REPLICATION_FACTOR) return REPLICATION_FACTOR;
    if (active[0] === undefined) throw this.#waitingForBrokers();
    const required = Math.min(REPLICATION_FACTOR, await this.#offsetsReplicationFactor(active[0].nodeId));
    if (machineCount < required) {
      const reason = `${OFFSETS_REPLICATION} requires ${required} ${machineNoun(brokers)}s, but the cluster has ${machineCount}`;
      if (!this.#hasLoggedWait)
        this.#logger.info('Waiting for brokers before creating the schemas topic', {
          event: 'registry.waiting_for_brokers',
          topic: this.#name,
          reason,
        });
      this.#hasLoggedWait = true;
      throw this.#waitingForBrokers(reason);
    }
    this.#brokerDeadlineMs ??= this.#clock.monotonicMs() + BROKER_WAIT_MS;
    const isWaitOver = this.#clock.monotonicMs() >= this.#brokerDeadlineMs;
    // A broker that has not registered yet is visible only if it is also a voter.
    if (!isWaitOver && activeCount < Math.max(machineCount, await this.#countVoters()))
      throw this.#waitingForBrokers();
    return Math.min(REPLICATION_FACTOR, machineCount);
  }

  /** Returns 0 if the broker does not describe its configs to this client. */
  async #offsetsReplicationFactor(brokerId: number): Promise<number> {
    const broker = { type: ResourceType.BROKER, name: String(brokerId) };
    const [result] = await describeConfigs(this.#admin, [broker], [OFFSETS_REPLICATION]);
    if (result?.error?.retriable) throw result.error;
    return Number(result?.configs.find(({ name }) => name === OFFSETS_REPLICATION)?.value ?? 0);
  }

  /** Returns 0 if the cluster does not describe its quorum to this client. */
  async #countVoters(): Promise<number> {
    try {
      const { replicas } = await describeQuorum(this.#admin);
      return replicas.filter(({ role }) => role !== 'observer').length;
    } catch (error) {
      if (error instanceof ClientError && !error.retriable) return 0;
      throw error;
    }
  }

  #waitingForBrokers(reason = 'waiting for brokers to start'): ClientError {
    return responseError(`create topic ${this.#name}`, ErrorCode.NOT_ENOUGH_REPLICAS, reason);
  }
}

/** A maximum lag on the topic itself is the operator's request to compact it. */
function chooseLags(overrides: Values): Configs {
  const maxLag = overrides.get(MAX_LAG) ?? UNLIMITED;
  return maxLag === UNLIMITED ? NEVER_COMPACT : { [MIN_LAG]: overrides.get(MIN_LAG) ?? maxLag };
}

function includes(configs: Values, wanted: Configs): boolean {
  return Object.entries(wanted).every(([name, value]) => configs.get(name) === value);
}
