import { ErrorCode } from '../../base/errors.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { DeleteGroupsResponse } from '../../protocol/messages/delete-groups.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import { type CoordinatorResult, nonAtomicWriteResult } from '../runtime/coordinator-result.ts';
import type { GroupState } from './group-state.ts';
import { addOffsetTombstones } from './offsets/offset-delete.ts';

/** The result of deleting one group. */
export type DeletedGroup = InputOf<typeof DeleteGroupsResponse>['results'][number];

export interface DeletionProgress {
  readonly results: readonly DeletedGroup[];
  /** Groups still to be deleted. The caller passes them to the next call. */
  readonly remaining: readonly string[];
}

/** Maximum number of tombstones per step, about two milliseconds of work. */
const RECORDS_PER_STEP = 500;
/** How long a partially deleted group stays locked if no request resumes the deletion. */
const LOCK_TIMEOUT_MS = 10_000;

/**
 * Deletes empty groups of any type, along with their offsets, in bounded steps. While a group is partially
 * deleted, joins and offset commits are rejected with a retriable error, because the client would see only
 * some of the group's offsets.
 */
export class GroupDeletion {
  readonly #state: GroupState;
  /** Partially deleted groups, each with the timer that releases its lock. */
  readonly #locks = new Map<string, CallbackTimer>();

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** True while the group is partially deleted. */
  isLocked(groupId: string): boolean {
    return this.#locks.has(groupId);
  }

  /**
   * Runs one deletion step. The group's own record is deleted last, so the group exists until its offsets are
   * gone.
   */
  delete(groupIds: readonly string[]): CoordinatorResult<DeletionProgress> {
    const { groups } = this.#state;
    const records: CoordinatorRecord[] = [];
    const results: DeletedGroup[] = [];
    let processedCount = 0;
    for (; processedCount < groupIds.length && records.length < RECORDS_PER_STEP; processedCount++) {
      const groupId = groupIds[processedCount] as string;
      const group = groups.get(groupId);
      // A partially deleted group may have expired in the meantime, which counts as a successful deletion.
      const missingGroupError = this.isLocked(groupId) ? ErrorCode.NONE : ErrorCode.GROUP_ID_NOT_FOUND;
      const errorCode = group === undefined ? missingGroupError : group.validateDeleteGroup();
      if (group !== undefined && errorCode === ErrorCode.NONE) {
        if (!addOffsetTombstones(this.#state, groupId, { records, maxRecords: RECORDS_PER_STEP })) {
          this.#lock(groupId);
          break;
        }
        group.delete(records);
      }
      this.#unlock(groupId);
      results.push({ groupId, errorCode });
    }
    const remaining = groupIds.slice(processedCount);
    return {
      ...nonAtomicWriteResult(records, { results, remaining }),
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) for (const groupId of remaining) this.#unlock(groupId);
      },
    };
  }

  #lock(groupId: string): void {
    const { context } = this.#state;
    const timer = this.#locks.get(groupId) ?? new CallbackTimer(() => this.#locks.delete(groupId));
    this.#locks.set(groupId, timer);
    context.schedule(timer, LOCK_TIMEOUT_MS);
  }

  #unlock(groupId: string): void {
    const timer = this.#locks.get(groupId);
    if (timer === undefined) return;
    this.#state.context.cancel(timer);
    this.#locks.delete(groupId);
  }
}
