import { ErrorCode } from '../../../base/errors.ts';
import type { SyncGroupRequest } from '../../../protocol/messages/sync-group.ts';
import { appendErrorToResponseError } from '../../runtime/append-error.ts';
import { type ResponseCallback, EMPTY_RESULT, appliedWriteResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import { type ClassicMember, NO_ASSIGNMENT, type SyncGroupResponseData } from './classic-member.ts';
import type { ClassicRebalance, ClassicResult } from './classic-rebalance.ts';

/** Handles SyncGroup for classic groups. */
export class ClassicSync {
  readonly #state: GroupState;
  readonly #rebalance: ClassicRebalance;

  constructor(state: GroupState, rebalance: ClassicRebalance) {
    this.#state = state;
    this.#rebalance = rebalance;
  }

  /**
   * Calls `respond` exactly once: immediately, or when the wait for the leader's assignment ends, because the
   * assignment is committed or the rebalance is abandoned. Copies any request bytes that it retains.
   */
  sync(request: SyncGroupRequest, respond: ResponseCallback<SyncGroupResponseData>): ClassicResult {
    const reject = (errorCode: ErrorCode): ClassicResult => {
      respond({ errorCode, assignment: NO_ASSIGNMENT });
      return EMPTY_RESULT;
    };
    if (request.groupId === '') return reject(ErrorCode.INVALID_GROUP_ID);
    const group = this.#state.groups.get(request.groupId);
    if (!(group instanceof ClassicGroup) || group.isEmpty) return reject(ErrorCode.UNKNOWN_MEMBER_ID);
    const errorCode = validateSyncGroup(group, request);
    if (errorCode !== ErrorCode.NONE) return reject(errorCode);
    const member = group.members.get(request.memberId) as ClassicMember;
    if (group.state === 'PreparingRebalance') return reject(ErrorCode.REBALANCE_IN_PROGRESS);
    this.#rebalance.markSynced(group, member.memberId);
    // The leader's assignment is already committed, so the member does not have to wait.
    if (group.state === 'Stable') {
      respond({
        errorCode: ErrorCode.NONE,
        protocolType: group.protocolType,
        protocolName: group.protocolName,
        assignment: member.assignment,
      });
      return EMPTY_RESULT;
    }
    member.awaitingSync = respond;
    return group.leaderId === member.memberId ? this.#storeAssignment(group, request) : EMPTY_RESULT;
  }

  /**
   * Writes the leader's assignment. Once it is committed the group becomes stable, unless another rebalance
   * has started in the meantime.
   */
  #storeAssignment(group: ClassicGroup, request: SyncGroupRequest): ClassicResult {
    const assignments = new Map<string, Buffer>();
    for (const { memberId, assignment } of request.assignments)
      assignments.set(memberId, Buffer.from(assignment));
    return appliedWriteResult([group.toRecord(assignments)], (errorCode) => {
      if (group.state !== 'CompletingRebalance' || group.generationId !== request.generationId) return;
      if (errorCode === ErrorCode.NONE) {
        this.#rebalance.propagateAssignment(group, assignments);
        group.transitionTo('Stable');
        return;
      }
      // The assignment could not be stored, so fail the pending SyncGroup requests and rebalance again.
      this.#rebalance.resetAssignment(group, appendErrorToResponseError(errorCode));
      this.#state.context.perform(() => this.#rebalance.maybePrepareRebalanceOrCompleteJoin(group));
    });
  }
}

function validateSyncGroup(group: ClassicGroup, request: SyncGroupRequest): ErrorCode {
  if (group.state === 'Dead') return ErrorCode.COORDINATOR_NOT_AVAILABLE;
  const errorCode = group.validateMember(request.memberId, request.groupInstanceId);
  if (errorCode !== ErrorCode.NONE) return errorCode;
  if (request.generationId !== group.generationId) return ErrorCode.ILLEGAL_GENERATION;
  const differs = (requested: string | null, current: string | null): boolean =>
    requested !== null && current !== null && requested !== current;
  return differs(request.protocolType, group.protocolType) ||
    differs(request.protocolName, group.protocolName)
    ? ErrorCode.INCONSISTENT_GROUP_PROTOCOL
    : ErrorCode.NONE;
}
