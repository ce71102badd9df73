import type { Steps } from '../../../base/steps.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { Partitions } from './partitions.ts';
import type { WorkBudget } from '../../../base/work-budget.ts';

/** An assignor's view of a member. */
export interface MemberSpec {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** The subscribed topics that exist. */
  readonly topicIds: ReadonlySet<Uuid>;
  /** The member's previous target assignment. */
  readonly assignment: Partitions;
}

/** An assignor's view of a group. The order of the members depends only on their ids. */
export interface GroupSpec {
  readonly members: readonly MemberSpec[];
  /** True if all members are known to subscribe to the same topics. */
  readonly isHomogeneous: boolean;
  /** Returns the partition count of a subscribed topic. */
  partitionCount(topicId: Uuid): number;
}

/**
 * A pure function that computes the new target assignment, yielding whenever `budget` runs out. Members
 * missing from the result have no partitions.
 */
export type Assignor = (spec: GroupSpec, budget: WorkBudget) => Steps<ReadonlyMap<string, Partitions>>;
