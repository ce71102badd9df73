import type { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { GroupState } from '../group-state.ts';
import { StreamsGroup } from './streams-group.ts';
import type { TaskOffset } from './tasks.ts';

/** How far a member has restored each task's changelogs, and where they end. Both are sums of offsets. */
export interface TaskOffsets {
  readonly taskOffsets: readonly TaskOffset[];
  readonly taskEndOffsets: readonly TaskOffset[];
}

/** The state of a group that is not stored, and is lost when its coordinator changes. */
export interface TransientState {
  /** Changes whenever an endpoint or its tasks change, so that members get the new mapping. */
  endpointEpoch: number;
  /** The first member that asked for the whole application to shut down. */
  shutdownRequestedBy: string | null;
  /** Runs during the initial rebalance delay. */
  initialDelay: CallbackTimer | null;
  readonly offsetsByMember: Map<string, TaskOffsets>;
}

const NO_OFFSETS: TaskOffsets = { taskOffsets: [], taskEndOffsets: [] };

/** Holds the transient state of the streams groups that have members. */
export class TransientStates {
  readonly #state: GroupState;
  readonly #byGroup = new Map<string, TransientState>();

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** Number of groups with transient state. */
  get size(): number {
    return this.#byGroup.size;
  }

  of(groupId: string): TransientState {
    let transient = this.#byGroup.get(groupId);
    if (transient === undefined) {
      transient = {
        endpointEpoch: 0,
        shutdownRequestedBy: null,
        initialDelay: null,
        offsetsByMember: new Map(),
      };
      this.#byGroup.set(groupId, transient);
    }
    return transient;
  }

  offsetsOf(groupId: string, memberId: string): TaskOffsets {
    return this.#byGroup.get(groupId)?.offsetsByMember.get(memberId) ?? NO_OFFSETS;
  }

  /** Drops the member's state if it is not in the group, and the group's state if it has no members. */
  prune(groupId: string, memberId: string): void {
    const transient = this.#byGroup.get(groupId);
    if (transient === undefined) return;
    const group = this.#state.groups.get(groupId);
    if (group instanceof StreamsGroup && !group.isEmpty) {
      if (!group.members.has(memberId)) transient.offsetsByMember.delete(memberId);
      return;
    }
    if (transient.initialDelay !== null) this.#state.context.cancel(transient.initialDelay);
    this.#byGroup.delete(groupId);
  }
}
