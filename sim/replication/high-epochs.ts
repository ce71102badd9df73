import type { Random } from '../../src/base/random.ts';
import { randomUuid } from '../../src/base/uuid.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../src/metadata/metadata-record.ts';
import { NO_LEADER } from '../../src/metadata/topics/partition-registration.ts';
import { type ReplicatedClusterPlan, topicConfigs } from './replicated-cluster.ts';

/**
 * The initial epoch. It leaves more headroom than any run uses, because the protocol cannot continue past the
 * maximum int32 epoch.
 */
const FIRST_EPOCH = 2 ** 31 - 5_000;

/**
 * Returns bootstrap records that create the run's topics with leader and partition epochs close to overflow.
 * Only for clusters without eligible leader replicas, where the last in-sync replica is elected once it
 * registers.
 */
export function topicsWithHighEpochs(plan: ReplicatedClusterPlan, random: Random): MetadataRecord[] {
  const brokers = plan.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id);
  return plan.topics.flatMap((topic) => {
    const topicId = randomUuid(random);
    const partitions = Array.from({ length: topic.partitions }, (_, partitionId) => {
      const first = random.below(brokers.length);
      // Assign consecutive brokers, wrapping around at the end of the list.
      const replicas = [...brokers.slice(first), ...brokers].slice(0, plan.replicationFactor);
      return metadataRecord('PartitionRecord', {
        topicId,
        partitionId,
        replicas,
        isr: replicas.slice(0, 1),
        removingReplicas: [],
        addingReplicas: [],
        leader: NO_LEADER,
        leaderRecoveryState: 0,
        leaderEpoch: FIRST_EPOCH,
        partitionEpoch: FIRST_EPOCH,
        directories: [],
        eligibleLeaderReplicas: null,
        lastKnownElr: null,
      });
    });
    const configs = Object.entries(topicConfigs(topic)).map(([name, value]) =>
      metadataRecord('ConfigRecord', {
        resourceType: ConfigResourceType.TOPIC,
        resourceName: topic.name,
        name,
        value,
      }),
    );
    return [metadataRecord('TopicRecord', { name: topic.name, topicId }), ...configs, ...partitions];
  });
}
