import { ErrorCode } from '../../../base/errors.ts';
import type { StreamsGroupHeartbeatRequest } from '../../../protocol/messages/streams-group-heartbeat.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, errorResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { Rejection } from '../modern/rejection.ts';
import { applyStreamsRecord } from './apply-streams-record.ts';
import type { StreamsClient } from './requests/membership.ts';
import {
  type DescribedStreamsGroup,
  describeStreamsGroup,
  describeStreamsGroupError,
} from './requests/streams-describe.ts';
import { StreamsHeartbeat, type StreamsHeartbeatOutcome } from './requests/streams-heartbeat.ts';
import { StreamsGroup } from './streams-group.ts';
import { STREAMS_GROUP_RECORD_TYPES } from './streams-records.ts';
import { TransientStates } from './transient-state.ts';

const RECORD_TYPES: ReadonlySet<unknown> = new Set(STREAMS_GROUP_RECORD_TYPES);
/** Leaves room for increments within an int32. */
const MAX_INITIAL_ENDPOINT_EPOCH = 2 ** 30;

/** Manages the streams groups of a shard: handles requests, replays records, and reacts to loading. */
export class StreamsGroups {
  readonly transient: TransientStates;
  readonly #state: GroupState;
  readonly #heartbeat: StreamsHeartbeat;

  constructor(state: GroupState) {
    this.#state = state;
    this.transient = new TransientStates(state);
    this.#heartbeat = new StreamsHeartbeat(state, this.transient);
  }

  /** The request must already have passed `validateStreamsHeartbeat`. */
  heartbeat(
    client: StreamsClient,
    request: StreamsGroupHeartbeatRequest,
  ): CoordinatorResult<StreamsHeartbeatOutcome | Rejection> {
    const result = this.#heartbeat.handle(client, request);
    return result instanceof Rejection ? { ...errorResult(result.errorCode), response: result } : result;
  }

  describe(groupId: string): DescribedStreamsGroup {
    const group = this.#state.context.committed(this.#state.groups).get(groupId);
    if (group instanceof StreamsGroup)
      return describeStreamsGroup(group, this.#state.metadata(), this.transient);
    const problem = group === undefined ? 'not found' : 'is not a streams group';
    return describeStreamsGroupError(groupId, ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} ${problem}.`);
  }

  /** Replays a streams group record. Returns false if the record is of another type. */
  replay(record: CoordinatorRecord): boolean {
    if (!RECORD_TYPES.has(record.type)) return false;
    const { groups } = this.#state;
    const { groupId } = record.key as { readonly groupId: string };
    const existing = groups.get(groupId);
    if (!(existing instanceof StreamsGroup) && record.value === null) return true;
    // A group of another type is obsolete: it was implied by earlier offsets, or its tombstone was compacted.
    const group = existing instanceof StreamsGroup ? existing : StreamsGroup.empty(groupId);
    const next = applyStreamsRecord(group, record);
    if (next?.hasRecords === true) groups.set(groupId, next);
    else {
      groups.delete(groupId);
      this.#heartbeat.assigner.onGroupDeleted(groupId);
    }
    return true;
  }

  onLoaded(): void {
    const { random } = this.#state.context;
    for (const { groupId, members } of this.#streamsGroups()) {
      if (members.size === 0) continue;
      // Members hold the previous coordinator's epochs, which must not be mistaken for the current one.
      this.transient.of(groupId).endpointEpoch = random.between(1, MAX_INITIAL_ENDPOINT_EPOCH);
      for (const member of members.values()) {
        this.#heartbeat.timeouts.resetSessionTimeout(groupId, member.memberId);
        this.#heartbeat.scheduleRebalanceTimeout(groupId, member);
      }
    }
  }

  *#streamsGroups(): IterableIterator<StreamsGroup> {
    for (const group of this.#state.groups.view().values()) if (group instanceof StreamsGroup) yield group;
  }

  checkInvariants(): void {
    for (const group of this.#streamsGroups()) group.checkInvariants();
  }
}
