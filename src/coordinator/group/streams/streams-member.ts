import type { StreamsGroupMemberMetadataValue } from '../../../protocol/records/streams-group-member-metadata.ts';
import type { TaskSet } from './task-set.ts';
import { type ByTask, NO_TASKS, type TaskRole, type Tasks } from './tasks.ts';

/**
 * A member's reconciliation state, as stored in records. Any other value was written by a newer version, and
 * makes the member rejoin.
 *
 *     state             meaning                                      exits when
 *     STABLE            has its tasks for its epoch                  the target assignment has a newer epoch
 *     UNREVOKED_TASKS   has not yet confirmed a revocation           it confirms the revocation
 *     UNRELEASED_TASKS  waits for tasks that other members still own the tasks are released
 */
export const MemberState = { STABLE: 1, UNREVOKED_TASKS: 2, UNRELEASED_TASKS: 3 } as const;

/** What a member reports about itself. The client tags are sorted by key. */
export type MemberMetadata = Readonly<StreamsGroupMemberMetadataValue>;

/** An immutable member of a streams group: one stream thread. */
export interface StreamsMember {
  readonly memberId: string;
  readonly metadata: MemberMetadata;
  readonly memberEpoch: number;
  readonly previousMemberEpoch: number;
  readonly state: number;
  readonly assigned: Tasks;
  readonly pendingRevocation: Tasks;
  /** The epoch at which each assigned or unrevoked active task was assigned. */
  readonly assignmentEpochs: ByTask<number>;
}

/** The metadata of a member whose record has not been replayed. */
export const NO_METADATA: MemberMetadata = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: '',
  userEndpoint: null,
  clientTags: [],
};

export function createStreamsMember(memberId: string): StreamsMember {
  return {
    memberId,
    metadata: NO_METADATA,
    memberEpoch: 0,
    previousMemberEpoch: 0,
    state: MemberState.STABLE,
    assigned: NO_TASKS,
    pendingRevocation: NO_TASKS,
    assignmentEpochs: new Map(),
  };
}

/** A member owns a task until it confirms the revocation. */
export function ownedTasks({ assigned, pendingRevocation }: StreamsMember, role: TaskRole): TaskSet {
  return assigned[role].union(pendingRevocation[role]);
}

export function isReconciledTo(member: StreamsMember, assignmentEpoch: number): boolean {
  return member.state === MemberState.STABLE && member.memberEpoch === assignmentEpoch;
}

/** Compares the fields that an assignor may depend on. */
export function sameAssignorInput(a: MemberMetadata, b: MemberMetadata): boolean {
  return (
    a.topologyEpoch === b.topologyEpoch &&
    a.rackId === b.rackId &&
    a.processId === b.processId &&
    sameEntries(a.clientTags, b.clientTags)
  );
}

export function sameEndpoint(
  { userEndpoint: a }: MemberMetadata,
  { userEndpoint: b }: MemberMetadata,
): boolean {
  return a?.host === b?.host && a?.port === b?.port;
}

export function sameMetadata(a: MemberMetadata, b: MemberMetadata): boolean {
  return (
    sameAssignorInput(a, b) &&
    sameEndpoint(a, b) &&
    a.instanceId === b.instanceId &&
    a.clientId === b.clientId &&
    a.clientHost === b.clientHost &&
    a.rebalanceTimeoutMs === b.rebalanceTimeoutMs
  );
}

type Entries = readonly { readonly key: string; readonly value: string }[];

/** Compares two lists of entries with distinct keys, in any order. */
export function sameEntries(a: Entries, b: Entries): boolean {
  if (a === b) return true;
  return (
    a.length === b.length &&
    a.every(({ key, value }) => b.some((other) => other.key === key && other.value === value))
  );
}
