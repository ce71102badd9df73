import type { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { Group, GroupType } from '../group.ts';

/** The group types whose members heartbeat with epochs and whose assignment the coordinator computes. */
export type ModernGroupType = Exclude<GroupType, 'classic'>;

export interface ModernMember {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly previousMemberEpoch: number;
}

/** An immutable consumer, share or streams group. */
export interface ModernGroup<M extends ModernMember = ModernMember> extends Group {
  readonly type: ModernGroupType;
  readonly members: PersistentMap<string, M>;
  /** Bumped by every change that needs a new assignment. */
  readonly groupEpoch: number;
  /** The group epoch for which the target assignment was computed. */
  readonly assignmentEpoch: number;
  /** Wall-clock time at which the target assignment was computed, or 0 if unknown. */
  readonly assignmentTimestampMs: number;
}
