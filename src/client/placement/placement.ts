/** The input and output of the placement planner. */
import type { TopicPartition } from '../consumer-protocol.ts';

/** A broker that is eligible to host replicas. */
export interface EligibleBroker {
  readonly id: number;
  readonly rack: string | null;
  /** Free disk space, which the workers of a machine share. Unlimited if unknown. */
  readonly freeBytes?: number;
}

/** A partition and its replicas, preferred leader first. */
export interface PartitionPlacement extends TopicPartition {
  readonly replicas: readonly number[];
}

/** A partition before the plan. During a reassignment, `replicas` are its target replicas. */
export interface PartitionState extends PartitionPlacement {
  /** The size of one replica; 0 if unknown. */
  readonly sizeBytes?: number;
  /** The replicas that a reassignment in progress is still copying. */
  readonly adding?: readonly number[];
}

export interface PlacementGoal {
  /** The eligible brokers. They must be on at least as many machines as the replication factor. */
  readonly brokers: readonly EligibleBroker[];
  /** The machine of each broker, eligible or not. A broker that is not listed is its own machine. */
  readonly machines?: ReadonlyMap<number, number>;
  /** The target replication factor, or null to keep each partition's current one. */
  readonly replicationFactor: number | null;
}

/** A partition's assignment while the plan is being computed. */
export interface Draft {
  readonly before: PartitionState;
  readonly topic: string;
  readonly sizeBytes: number;
  replicas: number[];
}
