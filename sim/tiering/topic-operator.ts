import { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigsPerResource, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { topicConfigs } from '../replication/replicated-cluster.ts';
import { REPLICATION_FACTOR } from '../replication/replication-scenario.ts';
import type { TieringMonitor } from './tiering-monitor.ts';
import { type TieredTopicPlan, tieringConfigs, type TopicOperation } from './tiering-scenario.ts';

const TIMEOUT_MS = 3_000;
const DELETE_ON_DISABLE = 'remote.log.delete.on.disable';
const DISABLED = { 'remote.storage.enable': 'false', [DELETE_ON_DISABLE]: 'true' };
/** It may arrive after `DISABLED`, and resetting only the second config would interrupt the deletion. */
const KEPT_ON_DISABLE = { 'remote.storage.enable': 'true', [DELETE_ON_DISABLE]: 'false' };
/** Without uploads, local retention must equal total retention. */
const COPY_DISABLED = {
  'remote.log.copy.disable': 'true',
  'local.retention.ms': '-2',
  'local.retention.bytes': '-2',
};

type Outcomes = Promise<readonly { readonly error: ClientError | null }[]>;

/** Deletes records, turns tiering and uploads off and on, and deletes and recreates topics. */
export class TopicOperator {
  readonly #host: ClientHost;
  readonly #monitor: TieringMonitor;
  readonly #admin: Admin;
  readonly #disabled = new Set<string>();
  readonly #inFlight: string[] = [];

  constructor(host: ClientHost, monitor: TieringMonitor) {
    this.#host = host;
    this.#monitor = monitor;
    this.#admin = new Admin(host.ports, { ...host.options, timeoutMs: TIMEOUT_MS });
  }

  get isIdle(): boolean {
    return this.#inFlight.length === 0;
  }

  /** Makes the topic exist and upload, or else performs one of its operations. */
  operate(topic: TieredTopicPlan): void {
    const { name, operations } = topic;
    // DeleteRecords has no topic ID, so a retry would apply to the new topic.
    if (!this.exists(topic) && this.#inFlight.includes('delete-records')) return;
    if (!this.exists(topic)) this.create(topic);
    else if (!this.isUploading(topic))
      this.#send('enable', name, this.#alter(name, tieringConfigs(topic.local)));
    else if (this.#stillDeletesOnDisable(topic) && this.#host.random.chance(0.5))
      this.#send('keep-on-disable', name, this.#alter(name, KEPT_ON_DISABLE));
    else if (operations.length > 0) this.#perform(this.#host.random.pick(operations), topic);
  }

  exists({ name }: TieredTopicPlan): boolean {
    return this.#monitor.image.topics.byName(name) !== undefined;
  }

  isUploading({ name }: TieredTopicPlan): boolean {
    const monitor = this.#monitor;
    return (
      monitor.isEnabled(name, 'remote.storage.enable') && !monitor.isEnabled(name, 'remote.log.copy.disable')
    );
  }

  mayBeReenabled(topic: TieredTopicPlan): boolean {
    return this.isUploading(topic) && this.#disabled.has(topic.name);
  }

  #stillDeletesOnDisable(topic: TieredTopicPlan): boolean {
    return this.isUploading(topic) && this.#monitor.isEnabled(topic.name, DELETE_ON_DISABLE);
  }

  create(topic: TieredTopicPlan): void {
    const { name, partitions: numPartitions } = topic;
    const request = {
      name,
      numPartitions,
      replicationFactor: REPLICATION_FACTOR,
      configs: topicConfigs(topic),
    };
    this.#send('recreate', name, this.#admin.createTopics([request]));
  }

  delete({ name }: TieredTopicPlan): void {
    this.#send('delete-topic', name, this.#admin.deleteTopics([name]));
  }

  #perform(operation: TopicOperation, topic: TieredTopicPlan): void {
    const { name } = topic;
    if (operation === 'disable') this.#disabled.add(name);
    if (operation === 'recreate') this.delete(topic);
    else if (operation === 'delete-records') this.#deleteRecords(topic);
    else this.#send(operation, name, this.#alter(name, operation === 'disable' ? DISABLED : COPY_DISABLED));
  }

  #deleteRecords(plan: TieredTopicPlan): void {
    const { random } = this.#host;
    const target = random.pick(this.#monitor.livePartitions.filter((partition) => partition.plan === plan));
    const { topic, partition, name, maxStartOffset, committed } = target.history;
    const retained = Math.max((committed?.endOffset ?? 0) - maxStartOffset, 0);
    const offset = maxStartOffset + Math.floor(retained * random.pick([0.1, 0.1, 0.3, 0.6, 1]));
    target.allowDeletion(offset);
    this.#send(
      'delete-records',
      `${name}@${offset}`,
      this.#admin.deleteRecords([{ topic, partition, offset }]),
    );
  }

  #alter(topic: string, configs: Readonly<Record<string, string>>): Outcomes {
    const changes = Object.entries(configs).map(([name, value]) => ({
      name,
      operation: ConfigOperation.SET,
      value,
    }));
    return alterConfigsPerResource(this.#admin, [{ type: ResourceType.TOPIC, name: topic, changes }]);
  }

  #send(operation: string, subject: string, outcomes: Outcomes): void {
    const { world } = this.#host;
    const done = (error: Error | null): void => {
      this.#inFlight.splice(this.#inFlight.indexOf(operation), 1);
      world.note(`operator: ${operation} ${subject}: ${error?.message ?? 'done'}`);
      if (error === null) world.cover(`operator ${operation}`);
      else if (!(error instanceof ClientError)) world.fail(error);
    };
    this.#inFlight.push(operation);
    world.note(`operator: ${operation} ${subject}`);
    outcomes.then(([outcome]) => done(outcome?.error ?? null), done);
  }
}
