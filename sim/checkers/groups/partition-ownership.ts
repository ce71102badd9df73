import type { SimulationEvent } from '../../core/events.ts';
import type { GroupRequest, GroupPartition } from '../../groups/group-events.ts';
import { type Checker, Violation } from '../checker.ts';

type ResponseEvent = Extract<SimulationEvent, { kind: 'group-response' }>;

interface Owner {
  readonly actor: string;
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly generation: number;
}

/**
 * A partition never has two owners within one generation of a group, or while the earlier owner is guaranteed
 * to still be a member. Membership is guaranteed from sending a successful request until the shorter of the
 * session and rebalance timeouts has elapsed. A static member's replacement may inherit its partitions.
 */
export class PartitionOwnershipChecker implements Checker {
  readonly invariant = 'a partition has at most one owner in a group';
  /** The most recent assignee, keyed by group and partition. */
  readonly #owners = new Map<string, Owner>();
  /** The assignee, keyed by group, generation and partition. */
  readonly #assigned = new Map<string, Owner>();
  /** Groups with members that use the consumer protocol. */
  readonly #consumerProtocolGroups = new Set<string>();
  /** The time until which each actor is guaranteed to be a member. */
  readonly #memberUntilMs = new Map<string, number>();
  /**
   * Requests that remove or replace a static member, keyed by group and instance ID. The inner map holds, for
   * each requesting actor, the `seq` of the response, or infinity while the outcome is unknown.
   */
  readonly #evictions = new Map<string, Map<string, number>>();
  readonly #groupsExpire: boolean;

  /** @param groupsExpire whether the broker may expire groups, which resets their generations unobserved */
  constructor(groupsExpire: boolean) {
    this.#groupsExpire = groupsExpire;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'revoked') this.#revoke(event.group, event.actor, event.partitions);
    if (event.kind === 'group-request') {
      if (event.request.api === 'consumer-heartbeat') this.#consumerProtocolGroups.add(event.request.group);
      if (event.request.api === 'delete-topic') this.#onTopicDeletion(event.request);
      if (isEviction(event.request)) this.#evict(event.request);
    }
    if (event.kind !== 'group-response') return;
    const { request, outcome, guaranteedMembershipMs } = event;
    if (outcome !== 'unknown' && isEviction(request))
      this.#evictionsOf(request).set(request.actor, event.seq);
    if (request.api === 'delete-group' && outcome !== 'rejected') this.#clearGroup(request.group);
    if (outcome !== 'accepted') return;
    if (guaranteedMembershipMs > 0) {
      const memberUntilMs = this.#memberUntilMs.get(request.actor) ?? 0;
      // The member may have been removed, lost its partitions and rejoined since its last response.
      if (memberUntilMs < event.atMs) this.#revoke(request.group, request.actor, null);
      this.#memberUntilMs.set(request.actor, Math.max(memberUntilMs, request.atMs + guaranteedMembershipMs));
    }
    if (event.assigned !== null) this.#assign(event, event.assigned);
  }

  #assign({ request, atMs, generation }: ResponseEvent, assigned: readonly GroupPartition[]): void {
    const { group, actor, memberId, instanceId } = request;
    const owner: Owner = { actor, memberId, instanceId, generation };
    for (const partition of assigned) {
      const key = `${group} ${partition}`;
      const generationKey = `${group} ${generation} ${partition}`;
      // With the consumer protocol, a partition can change owners within one epoch.
      const isClassic = request.api === 'sync' && !this.#consumerProtocolGroups.has(group);
      const earlier = this.#assigned.get(generationKey);
      // If groups expire, a generation may repeat. That is ruled out only while the earlier assignee is still
      // a member.
      if (isClassic && (!this.#groupsExpire || this.#isGuaranteedMember(earlier, atMs)))
        this.#check(owner, earlier, `${partition} in group ${group}, generation ${generation},`);
      this.#assigned.set(generationKey, owner);
      const current = this.#owners.get(key);
      // This response is late: the partition has already been reassigned in a newer generation.
      if (current !== undefined && current.generation > generation) continue;
      if (this.#isGuaranteedMember(current, atMs))
        this.#check(owner, current, `${partition} in group ${group}`);
      if (this.#isPossiblyEvicted(request)) this.#owners.delete(key);
      else this.#owners.set(key, owner);
    }
  }

  /** Whether the owner is guaranteed to be a member at `atMs`. */
  #isGuaranteedMember(owner: Owner | undefined, atMs: number): boolean {
    return owner !== undefined && (this.#memberUntilMs.get(owner.actor) ?? 0) > atMs;
  }

  /** Whether the member may have been removed while its response was in flight. */
  #isPossiblyEvicted(request: GroupRequest): boolean {
    return [...this.#evictionsOf(request)].some(
      ([actor, seq]) => actor !== request.actor && seq > request.seq,
    );
  }

  #evictionsOf({ group, instanceId }: GroupRequest): Map<string, number> {
    if (instanceId === null) return new Map();
    const key = `${group} ${instanceId}`;
    const evictions = this.#evictions.get(key) ?? new Map<string, number>();
    this.#evictions.set(key, evictions);
    return evictions;
  }

  /**
   * Fails if `other` is a different member than `owner`. A static member's replacement counts as the same
   * member.
   */
  #check(owner: Owner, other: Owner | undefined, subject: string): void {
    if (other === undefined || other.memberId === owner.memberId || other.actor === owner.actor) return;
    if (owner.instanceId !== null && other.instanceId === owner.instanceId) return;
    throw new Violation(
      this.invariant,
      `${subject} was assigned to ${owner.actor} in generation ${owner.generation}, but ` +
        `${other.actor} has owned it since generation ${other.generation}`,
    );
  }

  #revoke(group: string, actor: string, partitions: readonly GroupPartition[] | null): void {
    for (const [key, owner] of this.#owners) {
      if (owner.actor !== actor || !key.startsWith(`${group} `)) continue;
      if (partitions === null || partitions.includes(key.slice(group.length + 1))) this.#owners.delete(key);
    }
  }

  /**
   * Forgets the owners of a deleted topic's partitions, because a member may still own such a partition after
   * its recreated namesake is assigned to another member.
   */
  #onTopicDeletion({ group, values }: GroupRequest): void {
    for (const partition of values.keys()) this.#owners.delete(`${group} ${partition}`);
  }

  #evict(request: GroupRequest): void {
    this.#evictionsOf(request).set(request.actor, Number.POSITIVE_INFINITY);
    for (const [key, owner] of this.#owners) {
      if (
        owner.instanceId === request.instanceId &&
        owner.actor !== request.actor &&
        key.startsWith(`${request.group} `)
      )
        this.#owners.delete(key);
    }
  }

  /** Clears a deleted group, whose generations restart. */
  #clearGroup(group: string): void {
    for (const key of this.#assigned.keys()) if (key.startsWith(`${group} `)) this.#assigned.delete(key);
    for (const key of this.#owners.keys()) if (key.startsWith(`${group} `)) this.#owners.delete(key);
  }
}

/** Whether the request removes a static member (sent by an administrator) or replaces one. */
function isEviction({ api, memberId, instanceId, generation }: GroupRequest): boolean {
  if (instanceId === null) return false;
  return (
    ((api === 'leave' || api === 'join') && memberId === '') ||
    (api === 'consumer-heartbeat' && generation === 0)
  );
}
