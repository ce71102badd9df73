import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import { isOnlineDirectory } from '../../metadata/cluster/directory-id.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { BALANCER_MARKER } from '../../metadata/features/supported-features.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { BalancerStatus } from '../../placement/balancer-status.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { DiskReport } from '../../protocol/extensions/balancer-messages.ts';
import { targetReplicas } from '../partitions/reassignment.ts';
import { alterIsr, ControllerHarness, registration } from './controller-harness.ts';

const HEARTBEAT_MS = 5000;
const PARTITION_BYTES = 2 ** 30;

/** A controller with default delays, and brokers that send heartbeats, report their disks and catch up. */
export class BalancerHarness extends ControllerHarness {
  readonly running = new Set<number>();
  /** In partitions, by broker. 1000 by default. */
  readonly capacities = new Map<number, number>();
  /** Whether new replicas catch up. Existing ones always do. */
  isCopying = true;

  constructor(mode: string, brokerIds: readonly number[]) {
    super({ 'odradek.balancer.mode': mode });
    for (const id of brokerIds) this.start(id);
  }

  get status(): BalancerStatus {
    return this.controller.balancerStatus(this.nowMs) as BalancerStatus;
  }

  /** All throttle configs and private entries, as `RESOURCE NAME=VALUE`. */
  get leftovers(): string[] {
    return [...this.controller.image.configs.resources]
      .flatMap(([key, entries]) => Array.from(entries, ([name, value]) => `${key} ${name}=${value}`))
      .filter((line) => /throttled|^4:-/.test(line))
      .sort();
  }

  start(id: number, options: Parameters<typeof registration>[1] = {}, reportsDisks = true): void {
    const previousBrokerEpoch = this.controller.image.cluster.broker(id)?.epoch ?? -1;
    const request = registration(id, { previousBrokerEpoch, ...options });
    if (reportsDisks)
      request.features.push({ name: BALANCER_MARKER.name, minSupportedVersion: 0, maxSupportedVersion: 0 });
    this.send(ApiKey.BROKER_REGISTRATION, request);
    this.heartbeat(id);
    this.running.add(id);
  }

  failOver(): void {
    this.controller.deactivate();
    this.append(this.controller.activate(this.nowMs, []).records);
  }

  /** @param resource a topic, a broker ID, or the cluster default if omitted */
  setConfig(name: string, value: string, resource?: string | number): void {
    const resourceType = typeof resource === 'string' ? ConfigResourceType.TOPIC : ConfigResourceType.BROKER;
    const configs = [{ name, configOperation: 0, value }];
    const resources = [{ resourceType, resourceName: String(resource ?? ''), configs }];
    const [result] = this.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false }).response
      .responses;
    if (result?.errorCode !== ErrorCode.NONE) throw new Error(result?.errorMessage ?? '');
    this.advance(0);
  }

  reassign(
    name: string,
    partitionIndex: number,
    replicas: number[] | null,
    throttleBytesPerSecond = 0,
  ): void {
    const topics = [{ name, partitions: [{ partitionIndex, replicas }] }];
    const request = { timeoutMs: 0, allowReplicationFactorChange: true, topics, throttleBytesPerSecond };
    const { response } = this.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, request);
    assert(
      response.responses[0]?.partitions[0]?.errorCode === ErrorCode.NONE,
      'the reassignment was rejected',
    );
  }

  partitionsOf(topic: string): PartitionRegistration[] {
    const image = this.controller.image.topics.byName(topic);
    return Array.from(
      { length: image?.partitionCount ?? 0 },
      (_, i) => image?.partition(i) as PartitionRegistration,
    );
  }

  /** The sorted replicas of each partition, such as `123 124`. */
  replicasOf(topic: string): string {
    return this.partitionsOf(topic)
      .map(({ replicas }) => replicas.toSorted((a, b) => a - b).join(''))
      .join(' ');
  }

  runMinutes(minutes: number): void {
    for (const endMs = this.nowMs + minutes * 60_000; this.nowMs < endMs; this.advance(HEARTBEAT_MS)) {
      for (const id of this.running)
        if (this.heartbeat(id).response.wantsDiskReport) this.heartbeat(id, { diskReport: this.#report(id) });
      for (const { name } of this.controller.image.topics.all())
        for (const [index, partition] of this.partitionsOf(name).entries())
          this.#catchUp(name, index, partition);
    }
  }

  #catchUp(topic: string, index: number, partition: PartitionRegistration): void {
    const { leader, isr, replicas, addingReplicas, directories } = partition;
    const { cluster } = this.controller.image;
    const joining = replicas.find(
      (id, i) =>
        this.running.has(id) &&
        !isr.includes(id) &&
        isOnlineDirectory(directories[i] as string, cluster.broker(id)?.logDirs ?? []) &&
        (this.isCopying || !addingReplicas.includes(id)),
    );
    if (joining === undefined || !this.running.has(leader)) return;
    const isDeposed =
      this.status.maintenance.includes(leader) ||
      (addingReplicas.includes(joining) && !targetReplicas(partition).includes(leader));
    alterIsr(
      this,
      [[topic, index]],
      [...isr, joining],
      isDeposed ? ErrorCode.NEW_LEADER_ELECTED : ErrorCode.NONE,
    );
  }

  #report(id: number): DiskReport {
    const replicas = [...this.controller.image.topics.all()].flatMap(({ id: topicId, name }) =>
      this.partitionsOf(name).flatMap(({ isr }, partition) =>
        isr.includes(id) ? { topicId, partition, sizeBytes: PARTITION_BYTES } : [],
      ),
    );
    const totalBytes = (this.capacities.get(id) ?? 1000) * PARTITION_BYTES;
    const volumes = [{ totalBytes, usableBytes: totalBytes - replicas.length * PARTITION_BYTES }];
    return { volumes, replicas, unlistedCount: 0, unlistedBytes: 0 };
  }
}

export function striped(partitionCount: number, brokerIds: readonly number[], factor: number): number[][] {
  return Array.from({ length: partitionCount }, (_, partition) =>
    brokerIds.slice(0, factor).map((_id, i) => brokerIds[(partition + i) % brokerIds.length] as number),
  );
}
