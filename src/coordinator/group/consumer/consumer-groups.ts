import type { ConsumerGroupHeartbeatRequest } from '../../../protocol/messages/consumer-group-heartbeat.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, EMPTY_RESULT } from '../../runtime/coordinator-result.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import type { GroupState } from '../group-state.ts';
import { ConsumerGroup } from './consumer-group.ts';
import {
  type HeartbeatClientInfo,
  ConsumerHeartbeat,
  type ConsumerHeartbeatResponseData,
} from './requests/consumer-heartbeat.ts';
import { ClassicMembers, type RemoveMembers } from './migration/classic-members.ts';
import type { ConsumerMember } from './consumer-member.ts';
import { removeMembers } from './requests/consumer-leave.ts';
import { CONSUMER_RECORD_TYPES } from './records/consumer-records.ts';
import { ConsumerSessions, type FenceMember } from './consumer-sessions.ts';
import { type DowngradeHandler, downgrade, canDowngrade } from './migration/downgrade.ts';
import { GroupDraft } from './group-draft.ts';
import { Membership } from './membership.ts';
import { Rejection } from '../modern/rejection.ts';
import { RegexResolver } from './subscription/regex-resolver.ts';
import { applyConsumerRecord } from './records/apply-consumer-record.ts';
import { upgrade } from './migration/upgrade.ts';

const RECORD_TYPES: ReadonlySet<unknown> = new Set(CONSUMER_RECORD_TYPES);

/**
 * Manages the consumer groups of a shard: handles requests, replays records, and reacts to loading and to
 * topic changes.
 */
export class ConsumerGroups {
  readonly #state: GroupState;
  readonly #regexes: RegexResolver;
  readonly #sessions: ConsumerSessions;
  readonly #membership: Membership;
  readonly #heartbeat: ConsumerHeartbeat;
  readonly #downgradeHandler: DowngradeHandler;
  /** Handles requests from members that use the classic protocol. */
  readonly classicMembers: ClassicMembers;

  constructor(state: GroupState, downgradeHandler: DowngradeHandler) {
    this.#state = state;
    this.#downgradeHandler = downgradeHandler;
    const fence: FenceMember = (group, member) =>
      this.#removeMembers(group, { members: [member], response: null });
    this.#regexes = new RegexResolver(state);
    this.#sessions = new ConsumerSessions(state, fence);
    this.#membership = new Membership(state, this.#regexes, this.#sessions);
    this.#heartbeat = new ConsumerHeartbeat(state, {
      membership: this.#membership,
      sessions: this.#sessions,
      open: (groupId, isJoining) => this.#openGroup(groupId, isJoining),
      fence,
    });
    const remove: RemoveMembers = (group, removal) => this.#removeMembers(group, removal);
    this.classicMembers = new ClassicMembers(state, {
      membership: this.#membership,
      sessions: this.#sessions,
      downgradeHandler,
      remove,
    });
  }

  /** Handles ConsumerGroupHeartbeat. The request must already have passed `validateHeartbeat`. */
  heartbeat(
    client: HeartbeatClientInfo,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatResponseData> {
    return this.#heartbeat.heartbeat(client, request);
  }

  /**
   * Returns a draft of the consumer group. For a joining member, creates the group or converts a classic
   * group if necessary.
   */
  #openGroup(groupId: string, isJoining: boolean): GroupDraft | Rejection {
    const { groups } = this.#state;
    const group = groups.get(groupId);
    if (group instanceof ConsumerGroup) return new GroupDraft(group);
    if (!isJoining) return Rejection.groupNotFound(groupId, group !== undefined);
    if (group === undefined) {
      if (groups.size < GROUP_LIMITS.groupsPerShard) return new GroupDraft(ConsumerGroup.empty(groupId));
      return new Rejection(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'There are too many groups.');
    }
    if (!(group instanceof ClassicGroup)) return Rejection.groupNotFound(groupId, true);
    if (!group.isEmpty) return upgrade(this.#state, this.#sessions, group);
    // An empty classic group is replaced by a new consumer group, which keeps its offsets.
    const records: CoordinatorRecord[] = [];
    group.delete(records);
    return new GroupDraft(ConsumerGroup.empty(groupId), records);
  }

  /**
   * Removes members, and downgrades the group if all remaining members use the classic protocol and the
   * config allows it.
   */
  #removeMembers<R>(
    group: ConsumerGroup,
    removal: { readonly members: readonly ConsumerMember[]; readonly response: R | null },
  ): CoordinatorResult<R> {
    const { members, response } = removal;
    if (members.length > 0 && canDowngrade(this.#state, group, members)) {
      const deps = { state: this.#state, downgradeHandler: this.#downgradeHandler };
      const ids = new Set(members.map(({ memberId }) => memberId));
      const records = downgrade(deps, group, { leavingIds: ids, rebalance: true });
      if (records !== null) return { ...EMPTY_RESULT, records, response };
    }
    return removeMembers(this.#state, group, removal);
  }

  // Records.

  /** Replays a consumer group record. Returns false if the record is of another type. */
  replay(record: CoordinatorRecord): boolean {
    if (!RECORD_TYPES.has(record.type)) return false;
    const { groups } = this.#state;
    const { groupId } = record.key as { readonly groupId: string };
    const existing = groups.get(groupId);
    if (!(existing instanceof ConsumerGroup)) {
      // The group has already been deleted, or is not a consumer group.
      if (record.value === null) return true;
      // A classic group may be replaced only if it is a simple group, which was created implicitly by offset
      // commits that precede the consumer group's records.
      if (existing instanceof ClassicGroup && !existing.isSimple) return true;
    }
    const group = existing instanceof ConsumerGroup ? existing : ConsumerGroup.empty(groupId);
    const next = applyConsumerRecord(group, record);
    if (next === null) {
      groups.delete(groupId);
      this.#membership.onGroupDeleted(groupId);
    } else if (next !== existing) groups.set(groupId, next);
    return true;
  }

  /**
   * Starts the session and rebalance timeouts. Also marks the resolved regexes as stale, since topics may
   * have been created while the shard was unloaded.
   */
  onLoaded(): void {
    this.#regexes.onTopicsCreated(this.#state.metadata().provenance.offset);
    for (const group of this.#consumerGroups()) {
      for (const [memberId, member] of group.members) {
        this.#sessions.resetSessionTimeout(group.groupId, memberId);
        this.#sessions.scheduleRebalanceTimeout(group.groupId, member);
      }
    }
  }

  /**
   * Called when the cluster's topics have changed.
   * @param createdVersion the metadata image version if topics were created, otherwise null
   */
  onTopicsChanged(createdVersion: number | null): void {
    this.#membership.onTopicsChanged();
    if (createdVersion !== null) this.#regexes.onTopicsCreated(createdVersion);
  }

  *#consumerGroups(): IterableIterator<ConsumerGroup> {
    for (const group of this.#state.groups.view().values()) if (group instanceof ConsumerGroup) yield group;
  }

  checkInvariants(): void {
    for (const group of this.#consumerGroups()) group.checkInvariants();
  }
}
