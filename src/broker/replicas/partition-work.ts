import type { Uuid } from '../../base/uuid.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';
import type { TopicTraffic } from '../../replication/topic-traffic.ts';
import type { ReplicaLogSpec } from './replica-logs.ts';

/** This broker's replicas of one topic. */
export interface TopicPartitions {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: Map<number, Partition>;
  readonly traffic: TopicTraffic;
}

/** A pending metadata change for a replica, whose log may have to be loaded or created first. */
export interface Assignment {
  readonly kind: 'assign';
  readonly topic: TopicPartitions;
  readonly partition: Partition;
  /** The latest registration. It replaces any earlier registration that has not been applied yet. */
  registration: PartitionRegistration;
  /**
   * Whether the log may already exist on disk: the replica predates this broker's startup, or an earlier
   * assignment left it without a log.
   */
  readonly existedAtStartup: boolean;
  /** Whether an earlier attempt to create the log ran out of disk space or file descriptors. */
  readonly isRetry?: boolean;
  /** Whether a request for the partition has already triggered loading of its lazy log. */
  isExpedited?: boolean;
}

/** A unit of disk work that results from a metadata change. */
export type Work =
  | Assignment
  | {
      /** A deferred role change for a replica that already has its log. */
      readonly kind: 'role';
      readonly partition: Partition;
      readonly registration: PartitionRegistration;
    }
  | {
      readonly kind: 'delete';
      readonly topic: string;
      readonly topicId: Uuid;
      readonly partition: number;
    }
  | {
      /** A stray log that belongs to no replica assigned to this broker. */
      readonly kind: 'stray';
      readonly topic: string;
      readonly partition: number;
    };

/** Makes the replica a leader or a follower according to its registration. */
export function applyRole({ partition, registration }: Pick<Assignment, 'partition' | 'registration'>): void {
  partition.assign({
    leaderId: registration.leader,
    leaderEpoch: registration.leaderEpoch,
    partitionEpoch: registration.partitionEpoch,
    replicas: registration.replicas,
    isReassigning: registration.addingReplicas.length > 0 || registration.removingReplicas.length > 0,
    isr: registration.isr,
  });
}

/** Describes the log that an assignment needs. */
export function logSpecOf({ topic, partition, registration, existedAtStartup }: Assignment): ReplicaLogSpec {
  return {
    topic: topic.name,
    topicId: topic.id,
    partition: partition.partition,
    registration,
    existedAtStartup,
  };
}
