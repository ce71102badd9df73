import type { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { ConsumerMember } from './consumer-member.ts';
import type { PartitionEpochs } from './partition-epochs.ts';
import type { Partitions } from '../modern/partitions.ts';
import type { ResolvedRegex } from './subscription/resolved-regex.ts';
import type { SubscribedTopicsState } from '../modern/subscription-counts.ts';

/** Reference counts by name. Entries are removed when they reach zero. */
export type Counts = PersistentMap<string, number>;

/**
 * The state of a consumer group. The fields from `staticMembers` on are derived from `members` and
 * `resolvedRegexes`.
 */
export interface ConsumerGroupData extends SubscribedTopicsState {
  readonly groupId: string;
  readonly groupEpoch: number;
  /**
   * The `groupHash` of the subscribed topics when the group epoch was last bumped. A different hash means
   * that the group needs a new assignment.
   */
  readonly metadataHash: bigint;
  /** Epoch of the target assignment: 0 for a new group, and -1 once its record has been deleted. */
  readonly assignmentEpoch: number;
  /** Wall-clock time at which the target assignment was computed, or 0 if unknown. */
  readonly assignmentTimestampMs: number;
  /** True while a legacy partition metadata record exists for the group. */
  readonly hasPartitionMetadataRecord: boolean;
  readonly members: PersistentMap<string, ConsumerMember>;
  readonly targetAssignment: PersistentMap<string, Partitions>;
  readonly resolvedRegexes: PersistentMap<string, ResolvedRegex>;
  /** Member ids by instance id. */
  readonly staticMembers: PersistentMap<string, string>;
  readonly serverAssignors: Counts;
  readonly subscribedRegexes: Counts;
  /** For each partition, the epoch of the member that owns it or has yet to revoke it. */
  readonly partitionEpochs: PartitionEpochs;
  readonly classicMemberCount: number;
  /** For each protocol name, the number of classic members that support it. */
  readonly classicProtocols: Counts;
}
