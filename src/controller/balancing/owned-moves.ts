/**
 * Records the balancer's reassignments as the configs of a broker ID that cannot exist. Kafka and
 * earlier releases keep such configs, and no config API can read or erase them.
 */
import { sameList } from '../../base/same-list.ts';
import { type ConfigEntries, ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { MoveStatus } from '../../placement/balancer-status.ts';
import type { ControllerState } from '../controller-state.ts';
import { isReassigning, targetReplicas } from '../partitions/reassignment.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';

/** Each config is named `TOPIC_ID/PARTITION`, and holds a `MoveStatus` as JSON. */
const MOVES_RESOURCE = '-1';

export interface OwnedMove extends TopicIdPartition {
  readonly status: MoveStatus;
  /** Undefined if the move has ended, or another controller has let an operator replace it. */
  readonly running: PartitionRegistration | undefined;
}

export function ownedMoveEntries({ configs }: MetadataImage): ConfigEntries {
  return configs.of(ConfigResourceType.BROKER, MOVES_RESOURCE);
}

export function ownedMoves(image: MetadataImage): OwnedMove[] {
  return Array.from(ownedMoveEntries(image), ([name, json]) => {
    const status = JSON.parse(json) as MoveStatus;
    const topicId = name.slice(0, name.indexOf('/'));
    const partition = image.topics.partition(topicId, status.partition);
    const isRunning =
      partition !== undefined &&
      isReassigning(partition) &&
      sameList(targetReplicas(partition), status.replicas);
    return { topicId, partitionId: status.partition, status, running: isRunning ? partition : undefined };
  });
}

export function isOwnedMove(image: MetadataImage, id: TopicIdPartition): boolean {
  return ownedMoveEntries(image).has(entryName(id));
}

/** @param status null to give up the move */
export function ownershipRecord(id: TopicIdPartition, status: MoveStatus | null): MetadataRecord {
  return metadataRecord('ConfigRecord', {
    resourceType: ConfigResourceType.BROKER,
    resourceName: MOVES_RESOURCE,
    name: entryName(id),
    value: status && JSON.stringify(status),
  });
}

export function hasOperatorReassignment({ image, index }: ControllerState): boolean {
  for (const id of index.iterateReassigning()) if (!isOwnedMove(image, id)) return true;
  return false;
}

function entryName({ topicId, partitionId }: TopicIdPartition): string {
  return `${topicId}/${partitionId}`;
}
