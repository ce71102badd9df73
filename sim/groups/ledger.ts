import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { World } from '../core/world.ts';
import type {
  CommittedValue,
  GroupRequest,
  GroupOutcome,
  GroupPartition,
  GroupEvent,
} from './group-events.ts';

type ResponseEvent = Extract<GroupEvent, { kind: 'group-response' }>;

const NO_VALUES: ReadonlyMap<GroupPartition, CommittedValue> = new Map();
/** Errors that leave the outcome unknown, because the record may have reached the log anyway. */
const AMBIGUOUS_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_SERVER_ERROR,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

/** Records the requests and responses of all group clients in a total order, for the checkers. */
export class GroupLedger {
  readonly world: World;
  #seq = 0;
  #lastOffset = 0;

  constructor(world: World) {
    this.world = world;
  }

  recordRequest(
    fields: Pick<GroupRequest, 'api' | 'group' | 'actor'> &
      Partial<Pick<GroupRequest, 'memberId' | 'instanceId' | 'generation' | 'values'>>,
  ): GroupRequest {
    const request: GroupRequest = {
      memberId: '',
      instanceId: null,
      generation: -1,
      values: NO_VALUES,
      ...fields,
      seq: ++this.#seq,
      atMs: this.world.clock.monotonicMs(),
    };
    this.world.emit({ kind: 'group-request', request });
    return request;
  }

  /** Records a response. `errorCode` is null if the connection was lost before the response arrived. */
  recordResponse(
    request: GroupRequest,
    errorCode: ErrorCode | null,
    details: Partial<
      Pick<
        ResponseEvent,
        'guaranteedMembershipMs' | 'generation' | 'memberId' | 'assigned' | 'partitions' | 'found'
      >
    > = {},
  ): void {
    this.world.emit({
      kind: 'group-response',
      request,
      seq: ++this.#seq,
      atMs: this.world.clock.monotonicMs(),
      outcome: confirmsMembership(request, errorCode) ? 'accepted' : outcomeOf(errorCode),
      error: errorCode === null ? 'connection lost' : errorName(errorCode),
      guaranteedMembershipMs: 0,
      generation: -1,
      memberId: request.memberId,
      assigned: null,
      partitions: new Map(),
      found: new Map(),
      ...details,
    });
  }

  /** Records that a member revoked partitions. Null means all of them. */
  recordRevocation(group: string, actor: string, partitions: readonly GroupPartition[] | null): void {
    this.world.emit({ kind: 'revoked', group, actor, partitions });
  }

  recordBrokerStart(): void {
    this.world.emit({ kind: 'broker-started', seq: ++this.#seq });
  }

  /** Returns an offset that no other commit in the run uses, with metadata that names the actor. */
  nextOffset(actor: string): { readonly offset: number; readonly metadata: string } {
    const offset = ++this.#lastOffset;
    return { offset, metadata: `by ${actor}` };
  }
}

/** REBALANCE_IN_PROGRESS in response to a heartbeat still confirms membership. */
function confirmsMembership({ api }: GroupRequest, errorCode: ErrorCode | null): boolean {
  return api === 'heartbeat' && errorCode === ErrorCode.REBALANCE_IN_PROGRESS;
}

export function outcomeOf(errorCode: ErrorCode | null): GroupOutcome {
  if (errorCode === null || AMBIGUOUS_ERRORS.has(errorCode)) return 'unknown';
  return errorCode === ErrorCode.NONE ? 'accepted' : 'rejected';
}

/** Formats a committed offset for the checkers. Returns null if there is no offset. */
export function toCommittedValue(offset: number, metadata: string | null): CommittedValue | null {
  return offset < 0 ? null : `${offset}:${metadata ?? ''}`;
}
