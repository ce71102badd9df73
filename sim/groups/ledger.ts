import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { World } from '../world.ts';
import type { CommittedValue, GroupAsk, GroupOutcome, GroupPartition, GroupEvent } from './group-events.ts';

type Told = Extract<GroupEvent, { kind: 'group-told' }>;

const NO_VALUES: ReadonlyMap<GroupPartition, CommittedValue> = new Map();
/**
 * Errors that leave the outcome unknown: the response may have been lost, or the record may be in the log
 * anyway.
 */
const UNKNOWN_FATE: ReadonlySet<ErrorCode> = new Set([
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
  #values = 0;

  constructor(world: World) {
    this.world = world;
  }

  ask(
    ask: Pick<GroupAsk, 'api' | 'group' | 'actor'> &
      Partial<Pick<GroupAsk, 'memberId' | 'instanceId' | 'generation' | 'values'>>,
  ): GroupAsk {
    const full: GroupAsk = {
      memberId: '',
      instanceId: null,
      generation: -1,
      values: NO_VALUES,
      ...ask,
      seq: ++this.#seq,
      atMs: this.world.clock.monotonicMs(),
    };
    this.world.emit({ kind: 'group-asked', ask: full });
    return full;
  }

  /** Records a response. `errorCode` is null if the connection was lost before the response arrived. */
  told(
    ask: GroupAsk,
    errorCode: ErrorCode | null,
    more: Partial<
      Pick<Told, 'secureMs' | 'generation' | 'memberId' | 'assigned' | 'partitions' | 'found'>
    > = {},
  ): void {
    this.world.emit({
      kind: 'group-told',
      ask,
      seq: ++this.#seq,
      atMs: this.world.clock.monotonicMs(),
      outcome: isMember(ask, errorCode) ? 'accepted' : outcomeOf(errorCode),
      error: errorCode === null ? 'connection lost' : errorName(errorCode),
      secureMs: 0,
      generation: -1,
      memberId: ask.memberId,
      assigned: null,
      partitions: new Map(),
      found: new Map(),
      ...more,
    });
  }

  /** Records that a member revoked partitions. Null means all of them. */
  revoked(group: string, actor: string, partitions: readonly GroupPartition[] | null): void {
    this.world.emit({ kind: 'revoked', group, actor, partitions });
  }

  started(): void {
    this.world.emit({ kind: 'broker-started', seq: ++this.#seq });
  }

  /** Returns an offset and metadata that no other commit in the run uses. */
  nextOffset(actor: string): { readonly offset: number; readonly metadata: string } {
    const offset = ++this.#values;
    return { offset, metadata: `by ${actor}` };
  }
}

/** REBALANCE_IN_PROGRESS in response to a heartbeat still confirms membership. */
function isMember({ api }: GroupAsk, errorCode: ErrorCode | null): boolean {
  return api === 'heartbeat' && errorCode === ErrorCode.REBALANCE_IN_PROGRESS;
}

export function outcomeOf(errorCode: ErrorCode | null): GroupOutcome {
  if (errorCode === null || UNKNOWN_FATE.has(errorCode)) return 'unknown';
  return errorCode === ErrorCode.NONE ? 'accepted' : 'refused';
}

/** Formats a committed offset for the checkers. Returns null if there is no offset. */
export function valueOf(offset: number, metadata: string | null): CommittedValue | null {
  return offset < 0 ? null : `${offset}:${metadata ?? ''}`;
}
