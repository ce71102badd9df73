import type { Uuid } from '../../base/uuid.ts';
import type { PartitionRegistration } from '../../metadata/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';
import type { WantedLog } from './replica-logs.ts';

/** This broker's replicas of one topic. */
export interface TopicPartitions {
  readonly name: string;
  readonly id: Uuid;
  readonly partitions: Map<number, Partition>;
}

/** A pending metadata change for a replica, whose log may have to be loaded or created first. */
export interface Assignment {
  readonly kind: 'assign';
  readonly topic: TopicPartitions;
  readonly partition: Partition;
  /** The newest: an older one that nobody has acted on is passed over. */
  registration: PartitionRegistration;
  /** True if the topic was there before this broker started. */
  readonly atStart: boolean;
  /** True if there was no room for the log before. */
  readonly isRetry?: boolean;
  /** True once somebody has asked for the partition and its log was to be woken. */
  isUrgent?: boolean;
}

/** A step that follows from metadata and touches the disk. */
export type Work =
  | Assignment
  | {
      /** The log is there. */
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
      /** No topic of the cluster claims the log. */
      readonly kind: 'set-aside';
      readonly topic: string;
      readonly partition: number;
    };

/** Makes the replica a leader or a follower, as its registration says. */
export function giveRole({ partition, registration }: Pick<Assignment, 'partition' | 'registration'>): void {
  partition.assign({
    leaderId: registration.leader,
    leaderEpoch: registration.leaderEpoch,
    partitionEpoch: registration.partitionEpoch,
    replicas: registration.replicas,
    isr: registration.isr,
  });
}

/** The log that an assignment needs. */
export function wantedBy({ topic, partition, registration, atStart }: Assignment): WantedLog {
  return { topic: topic.name, topicId: topic.id, partition: partition.partition, registration, atStart };
}
