import { ErrorCode } from '../../src/base/errors.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import {
  alterConfigsPerResource,
  ConfigOperation,
  type ResourceChanges,
  ResourceType,
} from '../../src/client/admin/configs.ts';
import { unregisterBroker } from '../../src/client/admin/quorum-admin.ts';
import { ALTER_REASSIGNMENTS } from '../../src/client/admin/reassignments.ts';
import { ClientError, responseError } from '../../src/client/client-error.ts';
import { THROTTLED_RATE_CONFIGS, THROTTLED_REPLICAS_CONFIGS } from '../../src/placement/throttle-configs.ts';
import type { PartitionView } from '../checkers/balancer/cluster-view.ts';
import { MANUAL_RATE, MANUAL_REPLICAS, REQUESTED_RATE } from '../checkers/balancer/throttle-checker.ts';
import type { ClientHost } from '../replication/client-host.ts';
import type { BalancerMonitor } from './balancer-monitor.ts';

/** Sends admin requests without waiting for them. Any of them may fail. */
export class BalancerOperator {
  readonly #host: ClientHost;
  readonly #admin: Admin;
  readonly #monitor: BalancerMonitor;
  #inFlight = 0;

  constructor(host: ClientHost, monitor: BalancerMonitor) {
    this.#host = host;
    this.#admin = new Admin(host.ports, { ...host.options, timeoutMs: 5_000 });
    this.#monitor = monitor;
  }

  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  setDefault(name: string, value: string): void {
    this.#set(ResourceType.BROKER, '', [name], value);
  }

  throttle(topic: string): void {
    const { random } = this.#host;
    const broker = random.pick(['', ...this.#monitor.view.openBrokers]);
    this.#set(ResourceType.BROKER, String(broker), THROTTLED_RATE_CONFIGS, MANUAL_RATE);
    if (random.chance(0.5)) this.#set(ResourceType.TOPIC, topic, THROTTLED_REPLICAS_CONFIGS, MANUAL_REPLICAS);
  }

  deleteTopic(name: string): void {
    void this.#track(`deletes ${name}`, this.#admin.deleteTopics([name]));
  }

  unregister(id: number): void {
    this.#host.world.cover('unregistration');
    void this.#track(`unregisters broker ${id}`, unregisterBroker(this.#admin, id));
  }

  /** Repeats, cancels or redirects a running move, or starts another one, even to a broker that is down. */
  interfere(): void {
    const { random } = this.#host;
    const { partitions, image } = this.#monitor.view;
    const moving = partitions.filter(({ isMoving }) => isMoving);
    const partition = random.pick(moving.length > 0 && random.chance(0.6) ? moving : partitions);
    if (partition.isMoving && random.chance(0.7))
      this.#reassign(partition, random.chance(0.7) ? [...partition.target] : null);
    else this.reassignAmong(partition, [...image.cluster.brokers.keys()]);
  }

  reassignAmong(partition: PartitionView, brokers: readonly number[]): void {
    const remaining = [...brokers];
    const draw = (): number[] => remaining.splice(this.#host.random.below(remaining.length), 1);
    this.#reassign(partition, partition.target.flatMap(draw));
  }

  #reassign({ name, topic, index }: PartitionView, replicas: number[] | null): void {
    const { random, world } = this.#host;
    const monitor = this.#monitor;
    const throttleBytesPerSecond = random.pick([0, Number(REQUESTED_RATE)]);
    if (throttleBytesPerSecond > 0) monitor.throttles.requestedTopics.add(topic);
    monitor.moves.onRequest(name, replicas);
    const topics = [{ name: topic, partitions: [{ partitionIndex: index, replicas }] }];
    const request = this.#admin.requestController(
      ALTER_REASSIGNMENTS,
      () => ({ timeoutMs: 5_000, allowReplicationFactorChange: false, topics, throttleBytesPerSecond }),
      ({ errorCode }) => (errorCode === ErrorCode.NONE ? null : responseError('reassign', errorCode, null)),
    );
    void this.#track(
      `reassigns ${name} to ${replicas?.join() ?? 'its original replicas'} at ${throttleBytesPerSecond} bytes/s`,
      request.then(({ responses, acceptedThrottle }) => {
        if (replicas === null || responses[0]?.partitions[0]?.errorCode !== ErrorCode.NONE) return;
        monitor.moves.onAccepted(monitor.view.partition(name), replicas);
        world.cover('throttled request', Number(acceptedThrottle));
      }),
    );
  }

  #set(type: ResourceChanges['type'], resource: string, names: readonly string[], value: string): void {
    const changes = names.map((name) => ({ name, operation: ConfigOperation.SET, value }));
    const request = alterConfigsPerResource(this.#admin, [{ type, name: resource, changes }]);
    void this.#track(`sets ${names.join()} of '${resource}' to '${value}'`, request);
  }

  async #track(action: string, request: Promise<unknown>): Promise<void> {
    const { world } = this.#host;
    world.note(`the operator ${action}`);
    this.#inFlight++;
    try {
      await request;
    } catch (error) {
      if (error instanceof ClientError) world.note(`the operator ${action}: ${error.message}`);
      else world.fail(error as Error);
    }
    this.#inFlight--;
  }
}
