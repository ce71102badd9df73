import { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { BrokerRegistration } from '../../../metadata/cluster/broker-registration.ts';
import { ClusterImage } from '../../../metadata/cluster/cluster-image.ts';
import { MetadataImage } from '../../../metadata/metadata-image.ts';
import type { PartitionRegistration } from '../../../metadata/topics/partition-registration.ts';
import { TopicImage, TopicsImage } from '../../../metadata/topics/topics-image.ts';

const { EMPTY } = MetadataImage;

/** A test topic: either a partition count or a full description. */
export type TopicSpec =
  number | { readonly id?: Uuid; readonly partitions: number; readonly racks?: readonly string[] };

/** Derives a topic id by padding the topic's name. */
export function topicIdOf(name: string): Uuid {
  return `${name}_`.padEnd(22, 'A');
}

/** The inverse of `topicIdOf`. */
export function topicNameOf(topicId: Uuid): string {
  return topicId.replace(/_A*$/, '');
}

/**
 * Builds a metadata image with the given topics. Each partition has one replica in each of its topic's racks.
 * @param offset the image version
 */
export function metadataOf(topics: Readonly<Record<string, TopicSpec>>, offset = 1): MetadataImage {
  const racks = [
    ...new Set(Object.values(topics).flatMap((spec) => (typeof spec === 'number' ? [] : (spec.racks ?? [])))),
  ];
  const brokers = racks.map((rack, id) => [id, { id, rack } as BrokerRegistration] as const);
  const images = Object.entries(topics).map(([name, spec]) => {
    const {
      id = topicIdOf(name),
      partitions,
      racks: topicRacks = [],
    } = typeof spec === 'number' ? { partitions: spec } : spec;
    const partition: Partial<PartitionRegistration> = {
      replicas: topicRacks.map((rack) => racks.indexOf(rack)),
    };
    const partitionEntries = Array.from(
      { length: partitions },
      (_, i) => [i, partition as PartitionRegistration] as const,
    );
    return new TopicImage(name, id, PersistentMap.of(partitionEntries));
  });
  return new MetadataImage(
    { offset, epoch: 1, timestampMs: 0 },
    {
      features: EMPTY.features,
      configs: EMPTY.configs,
      producerIds: null,
      clientQuotas: EMPTY.clientQuotas,
      acls: EMPTY.acls,
      scram: EMPTY.scram,
      delegationTokens: EMPTY.delegationTokens,
      cluster: new ClusterImage(PersistentMap.of(brokers), PersistentMap.empty()),
      topics: new TopicsImage(
        PersistentMap.of(images.map((image) => [image.id, image] as const)),
        PersistentMap.of(images.map((image) => [image.name, image.id] as const)),
      ),
    },
  );
}
