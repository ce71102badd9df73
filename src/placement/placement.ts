/** The input and output of the placement planner. */

/** Work units, mostly partitions, between two yields. */
export const UNITS_PER_STEP = 256;

/** The goals of a placement, in order of priority. */
export const GOALS = [
  'replication',
  'machines',
  'racks',
  'disk-space',
  'disk-balance',
  'replica-balance',
  'leader-balance',
] as const;
export type Goal = (typeof GOALS)[number];

/** The volumes of a broker, which the workers of a machine share. */
export interface DiskCapacity {
  readonly totalBytes: number;
  readonly usedBytes: number;
  /** The space for new replicas, which can be less than the unused space. */
  readonly freeBytes: number;
}

export interface PlacementBroker {
  readonly id: number;
  readonly rack: string | null;
  /**
   * - `open` (default): takes part in balancing
   * - `closed`: keeps its replicas, but receives none
   * - `leaving`: its replicas are replaced, like those of a broker that is not listed
   */
  readonly state?: 'open' | 'closed' | 'leaving';
  /** Unlimited if unknown. */
  readonly disk?: DiskCapacity | undefined;
}

/** A partition and its replicas, preferred leader first. */
export interface PartitionPlacement {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly number[];
}

/** A partition before the plan. During a reassignment, `replicas` are its target replicas. */
export interface PartitionState extends PartitionPlacement {
  /** The size of one replica. Omitted if unknown. */
  readonly sizeBytes?: number | undefined;
  /** The replicas that a reassignment in progress is still copying. */
  readonly adding?: readonly number[];
  /** Replicas to replace although their brokers stay. */
  readonly lost?: readonly number[];
  /** A pinned partition counts toward the load of its brokers, but does not change. */
  readonly isPinned?: boolean;
}

export interface BalanceLimits {
  /** How much two brokers may differ, as a share of the average broker. */
  readonly toleranceShare: number;
  /** A difference that is always tolerated. */
  readonly toleranceBytes: number;
  /** The share of a machine's disks above which replicas leave it. */
  readonly maxDiskShare: number;
}

export const DEFAULT_LIMITS: BalanceLimits = {
  toleranceShare: 0.1,
  toleranceBytes: 4 * 1024 * 1024,
  maxDiskShare: 0.8,
};

/**
 * How far a group of partitions goes to balance the bytes. Every group should try one level before any tries
 * the next, or the first group would make up for what the others can fix more cheaply.
 * - `own-bytes`: evens out its own bytes, with even counts
 * - `cluster-bytes`: also makes up for the other groups, with even counts
 * - `uneven-counts`: gives up even counts if the cluster's bytes require it
 */
export const EFFORTS = ['own-bytes', 'cluster-bytes', 'uneven-counts'] as const;
export type Effort = (typeof EFFORTS)[number];

/** Relates the partitions of a plan to the rest of the cluster. */
export interface PlanningGroup {
  /** Its share of the cluster's replicas. */
  readonly share: number;
  /** Each broker's bytes in the other groups. */
  readonly otherBytes: ReadonlyMap<number, number>;
  readonly effort: Effort;
}

export const ONLY_GROUP: PlanningGroup = { share: 1, otherBytes: new Map(), effort: 'uneven-counts' };

export interface PlacementGoal {
  readonly brokers: readonly PlacementBroker[];
  /** The machine of each broker. A broker that is not listed is its own machine. */
  readonly machines?: ReadonlyMap<number, number>;
  /** The target replication factor, or null to keep each partition's current one. */
  readonly replicationFactor: number | null;
  /** Enables the disk goals, which require known sizes, and either all partitions or `group`. */
  readonly limits?: BalanceLimits | undefined;
  readonly group?: PlanningGroup;
  /** Omits the three balance goals. */
  readonly isRepairOnly?: boolean;
}

export interface PlannedMove extends PartitionPlacement {
  readonly before: PartitionState;
  /** The most important goal that the move serves. */
  readonly goal: Goal;
}

/** A partition that needs a new replica, for which no other machine exists or has the disk space. */
export interface UnplacedPartition {
  readonly partition: PartitionState;
  readonly cause: 'machines' | 'disk-space';
}

export interface Plan {
  /** In input order. */
  readonly moves: readonly PlannedMove[];
  /** These keep the replicas that could not be replaced. */
  readonly unplaced: readonly UnplacedPartition[];
}

export interface UnmetGoal {
  readonly goal: Goal;
  readonly message: string;
}

export interface BrokerLoad {
  readonly id: number;
  readonly replicaCount: number;
  /** Counts preferred leaders. */
  readonly leaderCount: number;
  /** Null if the size of a replica is unknown. */
  readonly sizeBytes: number | null;
  /** The usage of the machine's disks by all programs, or null if unknown. */
  readonly diskPercent: number | null;
}

/** A partition's assignment while the plan is being computed. */
export interface Draft {
  readonly before: PartitionState;
  readonly topic: string;
  readonly sizeBytes: number;
  /** Shared with `before` until it changes. */
  replicas: readonly number[];
  goal: Goal;
}

export function isOpen({ state = 'open' }: PlacementBroker): boolean {
  return state === 'open';
}
