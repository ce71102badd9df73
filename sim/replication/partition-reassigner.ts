import { Admin } from '../../src/client/admin/admin.ts';
import { ClientError } from '../../src/client/client-error.ts';
import {
  alterConfigsPerResource,
  type ResourceChanges,
  type ConfigChange,
  ConfigOperation,
  ResourceType,
} from '../../src/client/admin/configs.ts';
import { alterReassignments, type PartitionReassignment } from '../../src/client/admin/reassignments.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import type { ClientHost } from './client-host.ts';

const CANCEL_SHARE = 0.2;
const THROTTLE_SHARE = 0.2;
/** Throttle rates in bytes per second, from less than one batch to more than the total write rate. */
const THROTTLE_RATES = [1_000, 30_000, 1_000_000];
const TIMEOUT_MS = 5_000;

/**
 * Reassigns partitions to other brokers, including partitions that are already being reassigned. It
 * occasionally cancels a reassignment, or sets or clears a replication throttle.
 */
export class PartitionReassigner {
  readonly #host: ClientHost;
  readonly #admin: Admin;
  readonly #brokers: readonly number[];
  #configChangesInFlight = 0;

  /** @param brokers IDs of all brokers */
  constructor(host: ClientHost, brokers: readonly number[]) {
    this.#host = host;
    this.#admin = new Admin(host.ports, { ...host.options, timeoutMs: TIMEOUT_MS });
    this.#brokers = brokers;
  }

  /**
   * Reassigns a random partition without changing its replication factor, or occasionally cancels its ongoing
   * reassignment. May also change the replication throttle.
   */
  move(image: MetadataImage): void {
    const { random } = this.#host;
    const topics = [...image.topics.all()];
    if (topics.length === 0) return;
    const { name: topic, partitions } = random.pick(topics);
    const [partition, { replicas, addingReplicas }] = random.pick([...partitions]);
    const count = replicas.filter((id) => !addingReplicas.includes(id)).length;
    if (random.chance(THROTTLE_SHARE)) this.#throttle(topic);
    const isCanceled = addingReplicas.length > 0 && random.chance(CANCEL_SHARE);
    this.#send({ topic, partition, replicas: isCanceled ? null : this.#pickBrokers(count) });
  }

  /** Throttles either all or none of a topic's replicas, and sets a new rate on all brokers. */
  #throttle(topic: string): void {
    const { random } = this.#host;
    const replicas = random.chance(0.5) ? '*' : '';
    const rate = String(random.pick(THROTTLE_RATES));
    void this.#alter(`${topic}: throttle replicas '${replicas}' at ${rate} bytes/s`, [
      { type: ResourceType.TOPIC, name: topic, changes: throttleConfigChanges('replicas', replicas) },
      { type: ResourceType.BROKER, name: '', changes: throttleConfigChanges('rate', rate) },
    ]);
  }

  /**
   * Removes the replication throttle, because replicas throttled below the write rate never catch up.
   * @returns whether the throttle is gone; the caller must retry until it is
   */
  unthrottle(image: MetadataImage): boolean {
    // An earlier change that is still in flight could set the throttle again.
    if (this.#configChangesInFlight > 0) return false;
    const [{ name: rate }] = throttleConfigChanges('rate', null);
    if (!image.configs.of(ConfigResourceType.BROKER, '').has(rate)) return true;
    const resource = {
      type: ResourceType.BROKER,
      name: '',
      changes: throttleConfigChanges('rate', null),
    };
    void this.#alter('remove the replication throttle', [resource]);
    return false;
  }

  async #alter(description: string, resources: readonly ResourceChanges[]): Promise<void> {
    const { world } = this.#host;
    this.#configChangesInFlight++;
    try {
      await alterConfigsPerResource(this.#admin, resources);
      world.note(description);
    } catch (error) {
      if (error instanceof ClientError) world.note(`${description}: ${error.message}`);
      else world.fail(error as Error);
    }
    this.#configChangesInFlight--;
  }

  #pickBrokers(count: number): number[] {
    const remaining = [...this.#brokers];
    return Array.from(
      { length: count },
      () => remaining.splice(this.#host.random.below(remaining.length), 1)[0] as number,
    );
  }

  #send(move: PartitionReassignment): void {
    const { world } = this.#host;
    const description = `reassign ${move.topic}-${move.partition} to ${move.replicas?.join() ?? 'its original replicas'}`;
    alterReassignments(this.#admin, [move]).then(
      ([outcome]) => world.note(`${description}: ${outcome?.error?.message ?? 'started'}`),
      (error: Error) => {
        if (error instanceof ClientError) world.note(`${description}: ${error.message}`);
        else world.fail(error);
      },
    );
  }

  close(): void {
    this.#admin.close();
  }
}

/** Returns changes that set a throttle config for both leaders and followers. A null value deletes it. */
function throttleConfigChanges(
  suffix: 'replicas' | 'rate',
  value: string | null,
): [ConfigChange, ConfigChange] {
  const operation = value === null ? ConfigOperation.DELETE : ConfigOperation.SET;
  return [
    { name: `leader.replication.throttled.${suffix}`, operation, value },
    { name: `follower.replication.throttled.${suffix}`, operation, value },
  ];
}
