/** Gives a topic that a reassignment raises to three replicas the minimum ISR of a new topic. */
import { finishSteps } from '../../base/steps.ts';
import { CLUSTER_REPLICATION_FACTOR } from '../../metadata/cluster/default-replication.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { mergePartition, type PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { ConfigOperationType } from '../../metadata/configs/config-alterations.ts';
import { incrementalAlterConfigs } from '../configs/alter-configs.ts';
import { MIN_INSYNC_REPLICAS } from '../configs/config-rules.ts';
import type { ControllerContext } from '../controller-context.ts';
import { targetReplicas } from '../partitions/reassignment.ts';
import { withDefaultMinIsr } from './replication-defaults.ts';

/**
 * Returns the config records for the topics whose last partition reaches three replicas through `records`.
 * They must be in the same batch, because afterwards such a topic looks like one that always had three.
 */
export function minIsrOfRaisedTopics(
  context: ControllerContext,
  records: readonly MetadataRecord[],
): MetadataRecord[] {
  const changes = records.flatMap((record) => (record.type === 'PartitionChangeRecord' ? record.value : []));
  return [...Map.groupBy(changes, ({ topicId }) => topicId)].flatMap(([topicId, topicChanges]) => {
    const topic = context.state.image.topics.byId(topicId) as TopicImage;
    const changed = new Map<number, PartitionRegistration>();
    let isRaised = false;
    for (const change of topicChanges) {
      const before = topic.partition(change.partitionId) as PartitionRegistration;
      const after = mergePartition(before, change);
      changed.set(change.partitionId, after);
      isRaised ||=
        settledFactor(before) < CLUSTER_REPLICATION_FACTOR &&
        settledFactor(after) >= CLUSTER_REPLICATION_FACTOR;
    }
    if (!isRaised) return [];
    const partitions = Array.from(topic.partitions, ([id, partition]) => changed.get(id) ?? partition);
    return defaultMinIsrRecords(context, topic.name, partitions);
  });
}

/** Counts the replicas that a partition keeps if its reassignment is canceled. */
function settledFactor({ replicas, addingReplicas }: PartitionRegistration): number {
  return replicas.length - addingReplicas.length;
}

/** Returns no records if the minimum would reject writes to a partition, or if a topic policy forbids it. */
function defaultMinIsrRecords(
  context: ControllerContext,
  topic: string,
  partitions: readonly PartitionRegistration[],
): readonly MetadataRecord[] {
  if (context.state.image.configs.of(ConfigResourceType.TOPIC, topic).has(MIN_INSYNC_REPLICAS)) return [];
  const factor = partitions.reduce(
    (lowest, partition) => Math.min(lowest, settledFactor(partition), targetReplicas(partition).length),
    Infinity,
  );
  const [minIsr] = withDefaultMinIsr(context, [], factor);
  if (minIsr === undefined || partitions.some(({ isr }) => isr.length < Number(minIsr.value))) return [];
  const configs = [{ ...minIsr, configOperation: ConfigOperationType.SET }];
  const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName: topic, configs }];
  return finishSteps(incrementalAlterConfigs(context, { resources, validateOnly: false })).records;
}
