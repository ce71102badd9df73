import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { GroupMetadataValue } from '../../../protocol/records/group-metadata.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { ShardContext } from '../../runtime/coordinator.ts';
import { groupMetadataRecord, groupMetadataTombstone } from '../group-records.ts';
import type { Committer, Group } from '../group.ts';
import type { OffsetAndMetadata } from '../offsets/offset-and-metadata.ts';
import {
  type ClassicMember,
  type JoinGroupResponseData,
  type MemberProtocol,
  NO_ASSIGNMENT,
  type SyncGroupResponseData,
} from './classic-member.ts';
import { SubscribedTopics } from './subscribed-topics.ts';

/**
 * States of a classic group, as clients see them.
 *
 *     state                    members                                   transitions
 *     Empty                    none; committed offsets may exist         PreparingRebalance: a member joins
 *     PreparingRebalance       must send JoinGroup before the deadline   CompletingRebalance: all have joined or the timeout expired; Empty: no member joined
 *     CompletingRebalance      wait for the leader's assignment          Stable: the assignment is committed; PreparingRebalance: a member joins, leaves or changes
 *     Stable                   consume and send heartbeats               PreparingRebalance: a member joins, leaves or changes
 *     Dead                     –                                         – (deleted, or the shard is unloaded)
 */
export type ClassicGroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead';

const PREVIOUS_STATES: Readonly<Record<ClassicGroupState, readonly ClassicGroupState[]>> = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['Stable', 'CompletingRebalance', 'Empty'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
  Dead: ['Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable', 'Dead'],
};

/** The only protocol type whose subscription metadata the coordinator can parse. */
const CONSUMER_PROTOCOL_TYPE = 'consumer';
/** Delay between the steps of an incremental computation, so that the event loop can run other work. */
const STEP_DELAY_MS = 1;

/**
 * A group that uses the classic rebalance protocol: the members agree on a protocol and the leader computes
 * the assignment. The group is mutated in place and is not rolled back with the shard. As in Kafka, code that
 * writes a group record must revert the dependent state itself if the write fails.
 */
export class ClassicGroup implements Group {
  readonly groupId: string;
  readonly type = 'classic';
  readonly #context: ShardContext;
  state: ClassicGroupState = 'Empty';
  previousState: ClassicGroupState = 'Dead';
  generationId = 0;
  protocolType: string | null = null;
  protocolName: string | null = null;
  leaderId: string | null = null;
  /** Time of the last state transition, wall clock ms; -1 if unknown. */
  stateSinceMs: number;
  /**
   * True if the group was downgraded from a consumer group and the required rebalance may not have started
   * yet.
   */
  needsRebalance = false;
  /** True if a member joined during the initial rebalance delay. */
  newMemberAdded = false;
  /**
   * Subscribed topics as of this generation; null if the protocol type is not `consumer` or no protocol is
   * selected.
   */
  #subscribedTopics: SubscribedTopics | null = null;
  #parseTimer: CallbackTimer | null = null;
  readonly members = new Map<string, ClassicMember>();
  /** Maps the instance id of each static member to its member id. */
  readonly staticMembers = new Map<string, string>();
  /** Member ids that were issued and have not joined yet, with their join deadlines (KIP-394). */
  readonly pendingMembers = new Map<string, CallbackTimer>();
  /** Members of this generation that have not sent their SyncGroup. */
  readonly pendingSync = new Set<string>();
  /** Timeouts of the join and sync phases; null until `ClassicRebalance.initTimers` creates them. */
  joinTimer: CallbackTimer | null = null;
  syncTimer: CallbackTimer | null = null;
  #awaitingJoinCount = 0;
  /** Number of members that support each protocol, by protocol name. */
  readonly #protocolSupport = new Map<string, number>();

  constructor(context: ShardContext, groupId: string) {
    this.#context = context;
    this.groupId = groupId;
    this.stateSinceMs = context.wallMs;
  }

  get stateName(): string {
    return this.state;
  }

  get protocolTypeName(): string {
    return this.protocolType ?? '';
  }

  get isEmpty(): boolean {
    return this.state === 'Empty';
  }

  /** True for a group that was created by offset commits alone and never had members. */
  get isSimple(): boolean {
    return this.protocolType === null && this.isEmpty && this.pendingMembers.size === 0;
  }

  /** Number of members with a pending JoinGroup. */
  get awaitingJoinCount(): number {
    return this.#awaitingJoinCount;
  }

  /** True when every member has a pending JoinGroup and no issued member id is unused. */
  get hasAllMembersJoined(): boolean {
    return this.members.size === this.#awaitingJoinCount && this.pendingMembers.size === 0;
  }

  /** Longest rebalance timeout of all members. */
  get rebalanceTimeoutMs(): number {
    let longestMs = 0;
    for (const member of this.members.values()) longestMs = Math.max(longestMs, member.rebalanceTimeoutMs);
    return longestMs;
  }

  get canRebalance(): boolean {
    return PREVIOUS_STATES.PreparingRebalance.includes(this.state);
  }

  transitionTo(state: ClassicGroupState): void {
    assert(
      PREVIOUS_STATES[state].includes(this.state),
      `invalid group state transition from ${this.state} to ${state}`,
    );
    this.previousState = this.state;
    this.state = state;
    this.stateSinceMs = this.#context.wallMs;
  }

  // Members.

  add(member: ClassicMember): void {
    if (member.groupInstanceId !== null) {
      assert(!this.staticMembers.has(member.groupInstanceId), 'static member is already in the group');
      this.staticMembers.set(member.groupInstanceId, member.memberId);
    }
    if (this.members.size === 0) this.protocolType = member.protocolType;
    assert(this.protocolType === member.protocolType, "member protocol type must match the group's");
    this.leaderId ??= member.memberId;
    this.members.set(member.memberId, member);
    this.#updateProtocolSupport(member.protocols, 1);
    if (member.awaitingJoin !== null) this.#awaitingJoinCount++;
    this.removePending(member.memberId);
  }

  /**
   * Removes a member, if present, and picks a new leader if necessary. The caller must already have completed
   * the member's pending requests.
   */
  remove(memberId: string): void {
    const member = this.members.get(memberId);
    if (member !== undefined) {
      this.members.delete(memberId);
      this.#updateProtocolSupport(member.protocols, -1);
      if (member.awaitingJoin !== null) this.#awaitingJoinCount--;
      if (member.groupInstanceId !== null) this.staticMembers.delete(member.groupInstanceId);
      if (member.sessionTimer !== null) this.#context.cancel(member.sessionTimer);
    }
    if (this.leaderId === memberId) this.leaderId = this.members.keys().next().value ?? null;
    this.removePending(memberId);
    this.pendingSync.delete(memberId);
  }

  removePending(memberId: string): void {
    const timer = this.pendingMembers.get(memberId);
    if (timer === undefined) return;
    this.#context.cancel(timer);
    this.pendingMembers.delete(memberId);
  }

  /** Updates a member's protocols and timeouts, and sets its pending JoinGroup callback to `respond`. */
  update(
    member: ClassicMember,
    settings: Pick<ClassicMember, 'protocols' | 'rebalanceTimeoutMs' | 'sessionTimeoutMs'>,
    respond: ClassicMember['awaitingJoin'],
  ): void {
    this.#updateProtocolSupport(member.protocols, -1);
    member.protocols = settings.protocols;
    this.#updateProtocolSupport(member.protocols, 1);
    member.rebalanceTimeoutMs = settings.rebalanceTimeoutMs;
    member.sessionTimeoutMs = settings.sessionTimeoutMs;
    if (respond !== null && member.awaitingJoin === null) this.#awaitingJoinCount++;
    else if (respond === null && member.awaitingJoin !== null) this.#awaitingJoinCount--;
    member.awaitingJoin = respond;
  }

  /**
   * Replaces a static member. The new member must have the same protocols, and takes over the old member's
   * leadership and pending sync.
   */
  replace(oldMember: ClassicMember, newMember: ClassicMember): void {
    this.members.delete(oldMember.memberId);
    if (oldMember.sessionTimer !== null) this.#context.cancel(oldMember.sessionTimer);
    this.members.set(newMember.memberId, newMember);
    if (this.leaderId === oldMember.memberId) this.leaderId = newMember.memberId;
    if (this.pendingSync.delete(oldMember.memberId)) this.pendingSync.add(newMember.memberId);
    this.staticMembers.set(newMember.groupInstanceId as string, newMember.memberId);
  }

  /** Returns `NONE` if the member id is valid. Static members are identified by their instance id. */
  validateMember(memberId: string, groupInstanceId: string | null): ErrorCode {
    if (groupInstanceId !== null) {
      const currentMemberId = this.staticMembers.get(groupInstanceId);
      if (currentMemberId === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
      if (currentMemberId !== memberId) return ErrorCode.FENCED_INSTANCE_ID;
    }
    return this.members.has(memberId) ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID;
  }

  /** Completes the member's pending JoinGroup. Returns false if there is none. */
  completeJoinRequest(member: ClassicMember, response: JoinGroupResponseData): boolean {
    const { awaitingJoin } = member;
    if (awaitingJoin === null) return false;
    member.awaitingJoin = null;
    this.#awaitingJoinCount--;
    awaitingJoin(response);
    return true;
  }

  /** Completes the member's pending SyncGroup. Returns false if there is none. */
  completeSyncRequest(member: ClassicMember, response: SyncGroupResponseData): boolean {
    const { awaitingSync } = member;
    if (awaitingSync === null) return false;
    member.awaitingSync = null;
    awaitingSync(response);
    return true;
  }

  /**
   * Elects a new leader from the rejoined members if the current leader has not rejoined. Returns false if no
   * member has rejoined.
   */
  electJoinedLeader(): boolean {
    if (this.leaderId === null) return false;
    const leader = this.members.get(this.leaderId);
    if (leader !== undefined && leader.awaitingJoin !== null) return true;
    for (const member of this.members.values()) {
      if (member.awaitingJoin === null) continue;
      this.leaderId = member.memberId;
      return true;
    }
    return false;
  }

  // Protocols.

  /** True if a member with these protocols is compatible with the group. */
  supportsProtocols(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (this.state === 'Empty') return protocolType !== '' && protocols.length > 0;
    if (this.protocolType !== protocolType) return false;
    return protocols.some(({ name }) => (this.#protocolSupport.get(name) ?? 0) === this.members.size);
  }

  /**
   * Selects a protocol by vote: each member votes for its first choice among the protocols that all members
   * support.
   */
  selectProtocol(): string {
    assert(this.members.size > 0, 'cannot select a protocol for an empty group');
    const votes = new Map<string, number>();
    for (const { protocols } of this.members.values()) {
      const choice = protocols.find(({ name }) => this.#protocolSupport.get(name) === this.members.size);
      assert(choice !== undefined, 'members must have a protocol in common');
      votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1);
    }
    let best = '';
    for (const [name, count] of votes) {
      if (best === '' || count > (votes.get(best) as number)) best = name;
    }
    return best;
  }

  /** Starts the next generation with the members that have joined. */
  nextGeneration(): void {
    this.generationId++;
    const hasMembers = this.members.size > 0;
    this.protocolName = hasMembers ? this.selectProtocol() : null;
    this.#subscribedTopics = this.#computeSubscribedTopics();
    this.#parseSubscriptions();
    this.transitionTo(hasMembers ? 'CompletingRebalance' : 'Empty');
    this.pendingSync.clear();
  }

  /** A protocol that a client lists twice is counted once. */
  #updateProtocolSupport(protocols: readonly MemberProtocol[], delta: number): void {
    for (const name of new Set(protocols.map((protocol) => protocol.name)))
      this.#protocolSupport.set(name, (this.#protocolSupport.get(name) ?? 0) + delta);
  }

  #computeSubscribedTopics(): SubscribedTopics | null {
    const { protocolType, protocolName, members } = this;
    if (protocolType !== CONSUMER_PROTOCOL_TYPE || (members.size > 0 && protocolName === null)) return null;
    const metadata = [...members.values()].map(
      (member) => member.metadata(protocolName ?? '') ?? NO_ASSIGNMENT,
    );
    return new SubscribedTopics(metadata);
  }

  /** Parses the members' subscriptions incrementally, between requests. */
  #parseSubscriptions(): void {
    if (this.#subscribedTopics?.advance() !== false) return;
    this.#parseTimer ??= new CallbackTimer(() => this.#parseSubscriptions());
    this.#context.schedule(this.#parseTimer, STEP_DELAY_MS);
  }

  // Records.

  /** Builds the group metadata record. `assignments` should have an entry for every member. */
  toRecord(assignments: ReadonlyMap<string, Buffer>): CoordinatorRecord {
    return groupMetadataRecord(this.groupId, {
      protocolType: this.protocolTypeName,
      generation: this.generationId,
      protocol: this.protocolName,
      leader: this.leaderId,
      currentStateTimestamp: this.stateSinceMs,
      members: [...this.members.values()].map((member) => ({
        memberId: member.memberId,
        groupInstanceId: member.groupInstanceId,
        clientId: member.clientId,
        clientHost: member.clientHost,
        rebalanceTimeout: member.rebalanceTimeoutMs,
        sessionTimeout: member.sessionTimeoutMs,
        subscription: member.metadata(this.protocolName ?? '') ?? NO_ASSIGNMENT,
        assignment: assignments.get(member.memberId) ?? NO_ASSIGNMENT,
      })),
    });
  }

  /** Builds the record for a newly created group. */
  emptyRecord(): CoordinatorRecord {
    return groupMetadataRecord(this.groupId, {
      protocolType: '',
      generation: 0,
      protocol: null,
      leader: null,
      currentStateTimestamp: this.stateSinceMs,
      members: [],
    });
  }

  /** Restores the group state from a record. The members must already have been added. */
  restore(value: GroupMetadataValue): void {
    this.state = this.members.size === 0 ? 'Empty' : 'Stable';
    this.generationId = value.generation;
    this.protocolType = value.protocolType === '' ? null : value.protocolType;
    this.protocolName = value.protocol;
    // A downgrade writes a record with members but no leader if the group must rebalance.
    const { leader } = value;
    this.needsRebalance = leader === null && this.members.size > 0;
    if (leader !== null && this.members.has(leader)) this.leaderId = leader;
    this.stateSinceMs = value.currentStateTimestamp;
    this.#subscribedTopics = this.#computeSubscribedTopics();
  }

  // Implementation of `Group`.

  validateOffsetCommit(committer: Committer): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: generationId, transactional } = committer;
    if (this.state === 'Dead') return ErrorCode.COORDINATOR_NOT_AVAILABLE;
    // An admin client, or a consumer that does not use group management, may commit to an empty group.
    if (generationId < 0 && this.state === 'Empty') return ErrorCode.NONE;
    if (generationId >= 0 || memberId !== '' || groupInstanceId !== null) {
      const errorCode = this.validateMember(memberId, groupInstanceId);
      if (errorCode !== ErrorCode.NONE) return errorCode;
      if (generationId !== this.generationId) return ErrorCode.ILLEGAL_GENERATION;
      // Without a member identity, only transactional commits are accepted: older TxnOffsetCommit versions
      // have none.
    } else if (!transactional && this.state !== 'Empty') {
      return ErrorCode.UNKNOWN_MEMBER_ID;
    }
    if (transactional) return ErrorCode.NONE;
    // The member has the latest generation from its JoinGroup but no assignment yet. It must retry after the
    // sync.
    if (this.state === 'CompletingRebalance') return ErrorCode.REBALANCE_IN_PROGRESS;
    const member = this.members.get(memberId);
    if (member !== undefined && (this.state === 'Stable' || this.state === 'PreparingRebalance'))
      this.resetSessionTimeout(member);
    return ErrorCode.NONE;
  }

  validateOffsetFetch(): ErrorCode {
    return this.state === 'Dead' ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.NONE;
  }

  validateOffsetDelete(): ErrorCode {
    if (this.state === 'Dead') return ErrorCode.GROUP_ID_NOT_FOUND;
    if (this.state === 'Empty' || this.protocolType === CONSUMER_PROTOCOL_TYPE) return ErrorCode.NONE;
    return ErrorCode.NON_EMPTY_GROUP;
  }

  validateDeleteGroup(): ErrorCode {
    if (this.state === 'Dead') return ErrorCode.GROUP_ID_NOT_FOUND;
    return this.state === 'Empty' ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP;
  }

  isSubscribedTo(topic: string): boolean {
    // If the consumers' subscriptions are unknown, assume that every topic is in use.
    return this.#subscribedTopics?.topics?.has(topic) ?? this.protocolType === CONSUMER_PROTOCOL_TYPE;
  }

  unusedSinceMs(offset: OffsetAndMetadata): number | null {
    // A simple group only stores offsets, so each offset expires relative to its commit time.
    if (this.protocolType === null) return offset.commitTimestampMs;
    if (this.state === 'Empty')
      return this.stateSinceMs === -1 ? offset.commitTimestampMs : this.stateSinceMs;
    // With members, offsets expire only for unsubscribed topics, which requires stable and known
    // subscriptions.
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE || this.state !== 'Stable') return null;
    const hasKnownSubscriptions = (this.#subscribedTopics?.topics ?? null) !== null;
    return hasKnownSubscriptions ? offset.commitTimestampMs : null;
  }

  delete(records: CoordinatorRecord[]): void {
    for (const memberId of this.pendingMembers.keys()) this.removePending(memberId);
    this.cancelTimers();
    records.push(groupMetadataTombstone(this.groupId));
  }

  // Timers.

  /** Restarts the member's session timeout. */
  resetSessionTimeout(member: ClassicMember, timeoutMs: number = member.sessionTimeoutMs): void {
    if (member.sessionTimer !== null) this.#context.schedule(member.sessionTimer, timeoutMs);
  }

  /** Cancels the group-level timers, but not the members' session timers. */
  cancelTimers(): void {
    if (this.joinTimer !== null) this.#context.cancel(this.joinTimer);
    if (this.syncTimer !== null) this.#context.cancel(this.syncTimer);
    if (this.#parseTimer !== null) this.#context.cancel(this.#parseTimer);
  }

  checkInvariants(): void {
    let awaiting = 0;
    for (const member of this.members.values()) {
      if (member.awaitingJoin !== null) awaiting++;
      const { groupInstanceId } = member;
      assert(
        groupInstanceId === null || this.staticMembers.get(groupInstanceId) === member.memberId,
        'static member must be indexed by its instance id',
      );
    }
    assert(awaiting === this.#awaitingJoinCount, 'pending JoinGroup count must match the members');
    assert(
      this.state === 'Empty' || this.state === 'Dead' ? this.members.size === 0 : true,
      'an empty or dead group must have no members',
    );
    assert(this.leaderId === null || this.members.has(this.leaderId), 'leader must be a group member');
    for (const memberId of this.pendingSync)
      assert(this.members.has(memberId), 'pending sync entry must be a group member');
  }
}
