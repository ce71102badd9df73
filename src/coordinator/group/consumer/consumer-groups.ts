import type { ConsumerGroupHeartbeatRequest } from '../../../protocol/messages/consumer-group-heartbeat.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, NOTHING } from '../../runtime/coordinator-result.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import type { GroupState } from '../group-state.ts';
import { ConsumerGroup } from './consumer-group.ts';
import {
  type ConsumerCaller,
  ConsumerHeartbeat,
  type ConsumerHeartbeatAnswer,
} from './consumer-heartbeat.ts';
import { ClassicMembers, type RemoveMembers } from './classic-members.ts';
import type { ConsumerMember } from './consumer-member.ts';
import { removeMembers } from './consumer-leave.ts';
import { CONSUMER_RECORD_TYPES } from './consumer-records.ts';
import { ConsumerSessions, type Fence } from './consumer-sessions.ts';
import { type ClassicSide, downgrade, mayDowngrade } from './downgrade.ts';
import { GroupDraft } from './group-draft.ts';
import { Membership } from './membership.ts';
import { Refusal } from './refusal.ts';
import { RegexResolver } from './regex-resolver.ts';
import { applyConsumerRecord } from './replay-consumer-record.ts';
import { upgrade } from './upgrade.ts';

const TYPES: ReadonlySet<unknown> = new Set(CONSUMER_RECORD_TYPES);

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
  readonly #classicSide: ClassicSide;
  /** Handles requests from members that use the classic protocol. */
  readonly classicMembers: ClassicMembers;

  constructor(state: GroupState, classicSide: ClassicSide) {
    this.#state = state;
    this.#classicSide = classicSide;
    const fence: Fence = (group, member) => this.#remove(group, { members: [member], response: null });
    this.#regexes = new RegexResolver(state);
    this.#sessions = new ConsumerSessions(state, fence);
    this.#membership = new Membership(state, this.#regexes, this.#sessions);
    this.#heartbeat = new ConsumerHeartbeat(state, {
      membership: this.#membership,
      sessions: this.#sessions,
      open: (groupId, isJoining) => this.#open(groupId, isJoining),
      fence,
    });
    const remove: RemoveMembers = (group, leaving) => this.#remove(group, leaving);
    this.classicMembers = new ClassicMembers(state, {
      membership: this.#membership,
      sessions: this.#sessions,
      classicSide,
      remove,
    });
  }

  /** The request must already have passed `validateHeartbeat`. */
  heartbeat(
    caller: ConsumerCaller,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatAnswer> {
    return this.#heartbeat.heartbeat(caller, request);
  }

  #open(groupId: string, isJoining: boolean): GroupDraft | Refusal {
    const { groups } = this.#state;
    const group = groups.get(groupId);
    if (group instanceof ConsumerGroup) return new GroupDraft(group);
    if (!isJoining) return Refusal.groupNotFound(groupId, group !== undefined);
    if (group === undefined) {
      if (groups.size < GROUP_LIMITS.groupsPerShard) return new GroupDraft(ConsumerGroup.empty(groupId));
      return new Refusal(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'There are too many groups.');
    }
    if (!(group instanceof ClassicGroup)) return Refusal.groupNotFound(groupId, true);
    if (!group.isEmpty) return upgrade(this.#state, this.#sessions, group);
    const records: CoordinatorRecord[] = [];
    group.delete(records);
    return new GroupDraft(ConsumerGroup.empty(groupId), records);
  }

  /** Removes members, and downgrades the group if all remaining members use the classic protocol. */
  #remove<R>(
    group: ConsumerGroup,
    leaving: { readonly members: readonly ConsumerMember[]; readonly response: R | null },
  ): CoordinatorResult<R> {
    const { members, response } = leaving;
    if (members.length > 0 && mayDowngrade(this.#state, group, members)) {
      const parts = { state: this.#state, classicSide: this.#classicSide };
      const ids = new Set(members.map(({ memberId }) => memberId));
      const records = downgrade(parts, group, { leaving: ids, rebalance: true });
      if (records !== null) return { ...NOTHING, records, response };
    }
    return removeMembers(this.#state, group, leaving);
  }

  // Records.

  /** Replays a consumer group record. Returns false if the record is of another type. */
  replay(record: CoordinatorRecord): boolean {
    if (!TYPES.has(record.type)) return false;
    const { groups } = this.#state;
    const { groupId } = record.key as { readonly groupId: string };
    const present = groups.get(groupId);
    if (!(present instanceof ConsumerGroup)) {
      // The group has already been deleted, or is not a consumer group.
      if (record.value === null) return true;
      // Only a simple group may be replaced: it was created by offset commits that precede the group's
      // records.
      if (present instanceof ClassicGroup && !present.isSimple) return true;
    }
    const group = present instanceof ConsumerGroup ? present : ConsumerGroup.empty(groupId);
    const next = applyConsumerRecord(group, record);
    if (next === null) {
      groups.delete(groupId);
      this.#membership.forget(groupId);
    } else if (next !== present) groups.set(groupId, next);
    return true;
  }

  /**
   * Starts the session timers and invalidates resolved regexes, since topics may have been created while the
   * shard was unloaded.
   */
  onLoaded(): void {
    this.#regexes.topicsCreated(this.#state.metadata().provenance.offset);
    for (const group of this.#all()) {
      for (const [memberId, member] of group.members) {
        this.#sessions.keep(group.groupId, memberId);
        this.#sessions.watchRevocation(group.groupId, member);
      }
    }
  }

  /** @param createdVersion the metadata image version if topics were created, otherwise null */
  topicsChanged(createdVersion: number | null): void {
    this.#membership.topicsChanged();
    if (createdVersion !== null) this.#regexes.topicsCreated(createdVersion);
  }

  *#all(): IterableIterator<ConsumerGroup> {
    for (const group of this.#state.groups.view().values()) if (group instanceof ConsumerGroup) yield group;
  }

  checkInvariants(): void {
    for (const group of this.#all()) group.checkInvariants();
  }
}
