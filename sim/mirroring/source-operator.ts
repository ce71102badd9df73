import { alterConfigsPerResource, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { MirroredClusters } from '../checkers/mirroring/mirrored-partition.ts';
import { topicConfigs } from '../replication/replicated-cluster.ts';
import { CHANGING_CONFIG } from './mirror-monitor.ts';
import { MAIN_TOPIC, PLAIN_TOPIC } from './mirroring-scenario.ts';
import type { ObservedLog } from './observed-log.ts';
import { OPERATION_TIMEOUT_MS, Operator } from './operator.ts';

const MAX_PARTITIONS = 2;

/** Changes the source's topics, and commits the offsets of a group. */
export class SourceOperator extends Operator {
  readonly #clusters: MirroredClusters;
  readonly #groups: GroupAdmin;

  constructor(clusters: MirroredClusters) {
    super(clusters.source.createHost('operator'));
    this.#clusters = clusters;
    this.#groups = new GroupAdmin(this.host.ports, { ...this.host.options, timeoutMs: OPERATION_TIMEOUT_MS });
  }

  operate(): void {
    const { random } = this.host;
    const { source, scenario } = this.#clusters;
    if (random.chance(0.5)) this.commitOffsets();
    if (random.chance(0.3)) this.createMissingTopic();
    if (random.chance(scenario.hazard === 'record-expiry' ? 0.3 : 0.1)) this.deleteRecords();
    if (random.chance(0.07)) this.#alterConfig();
    if (random.chance(0.03) && source.image.topics.byName(MAIN_TOPIC)?.partitions.size !== MAX_PARTITIONS)
      this.perform('add partition', () => this.admin.createPartitions([MAIN_TOPIC], MAX_PARTITIONS));
    if (scenario.hazard === 'recreation' && random.chance(0.1))
      this.perform('delete topic', () => this.admin.deleteTopics([PLAIN_TOPIC]));
  }

  createMissingTopic(): void {
    const { source, scenario } = this.#clusters;
    const topic = scenario.topics.find(({ name }) => source.image.topics.byName(name) === undefined);
    if (topic === undefined) return;
    const { replicationFactor } = source.plan;
    const request = {
      name: topic.name,
      numPartitions: topic.partitions,
      replicationFactor,
      configs: topicConfigs(topic),
    };
    this.perform('create topic', () => this.admin.createTopics([request]));
  }

  /** Occasionally rewinds the group. */
  commitOffsets(): void {
    const { random } = this.host;
    const offsets = this.#clusters.source.liveLogs.map(
      ({ topic, partition, current: { highWatermark } }) => ({
        topic,
        partition,
        offset: random.chance(0.2) ? random.between(0, highWatermark) : highWatermark,
      }),
    );
    this.perform('commit offsets', () => this.#groups.commitOffsets('group', offsets));
  }

  /** Spares what a running mirror has not copied, unless that is the run's hazard. */
  deleteRecords(): void {
    const { random } = this.host;
    const { source, destination, scenario } = this.#clusters;
    const log = random.pick(source.liveLogs.filter(({ topic }) => topic === MAIN_TOPIC));
    const copy =
      scenario.hazard === 'record-expiry' ? log : destination.liveLogs.find(({ name }) => name === log.name);
    const limit = (copy ?? log).current.highWatermark;
    if (limit <= log.maxStartOffset) return;
    const offset = random.chance(0.2) ? limit : random.between(log.maxStartOffset + 1, limit);
    this.perform('delete records', () =>
      this.admin.deleteRecords([{ topic: MAIN_TOPIC, partition: log.partition, offset }]),
    );
  }

  /** Acts as a forgotten producer, which should make a promotion roll back. */
  writeLate({ topic, partition }: ObservedLog): void {
    const { ports, options, world } = this.host;
    const producer = new Producer(ports, {
      ...options,
      idempotent: false,
      lingerMs: 0,
      deliveryTimeoutMs: OPERATION_TIMEOUT_MS,
    });
    world.cover('write during a promotion');
    producer.produce({ topic, partition, key: 'late', value: 'late' }, () =>
      ports.clock.defer(() => producer.close()),
    );
  }

  #alterConfig(): void {
    const value = String(this.host.random.between(2_000_000, 3_000_000));
    const changes = [{ name: CHANGING_CONFIG, operation: ConfigOperation.SET, value }];
    this.perform('alter config', () =>
      alterConfigsPerResource(this.admin, [{ type: ResourceType.TOPIC, name: MAIN_TOPIC, changes }]),
    );
  }
}
