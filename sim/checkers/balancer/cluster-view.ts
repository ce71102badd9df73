/** Reads what any client can see, and none of the balancer's own records. */
import { ConfigResourceType } from '../../../src/metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../../src/metadata/topics/partition-registration.ts';
import {
  BALANCER_MODE_CONFIG,
  DRAIN_CONFIG,
  MAINTENANCE_CONFIG,
} from '../../../src/placement/balancer-status.ts';

export interface PartitionView extends PartitionRegistration {
  readonly topic: string;
  readonly index: number;
  readonly name: string;
  /** The replicas once any reassignment is complete. */
  readonly target: readonly number[];
  /** The replicas if it is canceled. */
  readonly original: readonly number[];
  readonly isMoving: boolean;
}

export class ClusterView {
  readonly image: MetadataImage;
  readonly partitions: readonly PartitionView[];
  readonly isAuto: boolean;
  readonly draining: readonly number[];
  readonly maintenance: readonly number[];
  /** The throttle configs, by `throttleKey`. */
  readonly throttles = new Map<string, string>();

  constructor(image: MetadataImage) {
    this.image = image;
    this.partitions = [...image.topics.all()].flatMap(({ name: topic, partitions }) =>
      Array.from(partitions, ([index, partition]) => ({
        ...partition,
        topic,
        index,
        name: `${topic}-${index}`,
        target: partition.replicas.filter((id) => !partition.removingReplicas.includes(id)),
        original: partition.replicas.filter((id) => !partition.addingReplicas.includes(id)),
        isMoving: partition.addingReplicas.length + partition.removingReplicas.length > 0,
      })),
    );
    const defaults = image.configs.of(ConfigResourceType.BROKER, '');
    const listed = (name: string): number[] => defaults.get(name)?.match(/\d+/g)?.map(Number) ?? [];
    this.isAuto = (defaults.get(BALANCER_MODE_CONFIG) ?? 'auto') === 'auto';
    this.draining = listed(DRAIN_CONFIG);
    this.maintenance = listed(MAINTENANCE_CONFIG);
    for (const [resource, entries] of image.configs.resources)
      for (const [name, value] of entries)
        if (/^\w+\.replication\.throttled\./.test(name))
          this.throttles.set(throttleKey(resource.slice(resource.indexOf(':') + 1), name), value);
  }

  /** The brokers that may receive replicas. */
  get openBrokers(): number[] {
    return [...this.image.cluster.brokers.keys()].filter(
      (id) => this.isUp(id) && !this.draining.includes(id) && !this.maintenance.includes(id),
    );
  }

  partition(name: string): PartitionView | undefined {
    return this.partitions.find((partition) => partition.name === name);
  }

  isUp(id: number): boolean {
    const broker = this.image.cluster.broker(id);
    return broker !== undefined && !broker.fenced && !broker.inControlledShutdown;
  }

  rackOf(id: number): string {
    return this.image.cluster.broker(id)?.rack ?? String(id);
  }
}

/** @param resource a topic, a broker ID, or empty for the cluster default */
export function throttleKey(resource: string | number, name: string): string {
  return `${resource}/${name}`;
}
