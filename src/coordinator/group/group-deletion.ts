import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { DeleteGroupsResponse } from '../../protocol/messages/delete-groups.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import { type CoordinatorResult, writtenInParts } from '../runtime/coordinator-result.ts';
import type { GroupState } from './group-state.ts';
import { addOffsetTombstones } from './offsets/offset-delete.ts';

/** The result of deleting one group. */
export type DeletedGroup = InputOf<typeof DeleteGroupsResponse>['results'][number];

export interface DeletionProgress {
  readonly results: readonly DeletedGroup[];
  /** Groups still to be deleted. The caller passes them to the next call. */
  readonly left: readonly string[];
}

/** About two milliseconds of work. */
const RECORDS_AT_ONCE = 500;
/** How long a partially deleted group stays locked if no request resumes the deletion. */
const MAX_PAUSE_MS = 10_000;

/**
 * Deletes empty groups of any type, along with their offsets, in bounded steps. While a group is partially
 * deleted, joins and offset commits are rejected with a retriable error, because the client would see only
 * some of the group's offsets.
 */
export class GroupDeletion {
  readonly #state: GroupState;
  /** Partially deleted groups, each with the timer that releases its lock. */
  readonly #half = new Map<string, CallbackTimer>();

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** True while the group is partially deleted. */
  holds(groupId: string): boolean {
    return this.#half.has(groupId);
  }

  /**
   * Runs one deletion step. The group's own record is deleted last, so the group exists until its offsets are
   * gone.
   */
  delete(groupIds: readonly string[]): CoordinatorResult<DeletionProgress> {
    const { groups } = this.#state;
    const records: CoordinatorRecord[] = [];
    const results: DeletedGroup[] = [];
    let done = 0;
    for (; done < groupIds.length && records.length < RECORDS_AT_ONCE; done++) {
      const groupId = groupIds[done] as string;
      const group = groups.get(groupId);
      // A partially deleted group may have expired in the meantime.
      const whyNot = this.holds(groupId) ? ErrorCode.NONE : ErrorCode.GROUP_ID_NOT_FOUND;
      const errorCode = group === undefined ? whyNot : group.deleteRefusal();
      if (group !== undefined && errorCode === ErrorCode.NONE) {
        if (!addOffsetTombstones(this.#state, groupId, { records, most: RECORDS_AT_ONCE })) {
          this.#hold(groupId);
          break;
        }
        group.delete(records);
      }
      this.#release(groupId);
      results.push({ groupId, errorCode });
    }
    const left = groupIds.slice(done);
    return {
      ...writtenInParts(records, { results, left }),
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) for (const groupId of left) this.#release(groupId);
      },
    };
  }

  #hold(groupId: string): void {
    const { context } = this.#state;
    const timer = this.#half.get(groupId) ?? new CallbackTimer(() => this.#half.delete(groupId));
    this.#half.set(groupId, timer);
    context.schedule(timer, MAX_PAUSE_MS);
  }

  #release(groupId: string): void {
    const timer = this.#half.get(groupId);
    if (timer === undefined) return;
    this.#state.context.cancel(timer);
    this.#half.delete(groupId);
  }
}
