import type { SimulationEvent } from '../events.ts';
import type { GroupAsk, GroupPartition } from '../groups/group-events.ts';
import { type Checker, Violation } from './checker.ts';

type Told = Extract<SimulationEvent, { kind: 'group-told' }>;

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
export class OneOwner implements Checker {
  readonly invariant = 'a partition has at most one owner in a group';
  /** The most recent assignee, keyed by group and partition. */
  readonly #owners = new Map<string, Owner>();
  /** The assignee, keyed by group, generation and partition. */
  readonly #assigned = new Map<string, Owner>();
  /** Groups with members that use the consumer protocol. */
  readonly #withConsumers = new Set<string>();
  /** The time until which each actor is guaranteed to be a member. */
  readonly #secureUntilMs = new Map<string, number>();
  /**
   * Keyed by group and instance ID. Maps each actor that requested the member's removal or replacement to the
   * `seq` of the response, which is infinite until the outcome is known.
   */
  readonly #evictions = new Map<string, Map<string, number>>();
  readonly #vanishes: boolean;

  /** @param groupsExpire whether the broker may expire groups, which resets their generations unobserved */
  constructor(vanishes: boolean) {
    this.#vanishes = vanishes;
  }

  on(event: SimulationEvent): void {
    if (event.kind === 'revoked') this.#revoke(event.group, event.actor, event.partitions);
    if (event.kind === 'group-asked') {
      if (event.ask.api === 'consumer-heartbeat') this.#withConsumers.add(event.ask.group);
      if (event.ask.api === 'delete-topic') this.#gone(event.ask);
      if (evicts(event.ask)) this.#evict(event.ask);
    }
    if (event.kind !== 'group-told') return;
    const { ask, outcome, secureMs } = event;
    if (outcome !== 'unknown' && evicts(ask)) this.#evictionsOf(ask).set(ask.actor, event.seq);
    if (ask.api === 'delete-group' && outcome !== 'refused') this.#forget(ask.group);
    if (outcome !== 'accepted') return;
    if (secureMs > 0) {
      const before = this.#secureUntilMs.get(ask.actor) ?? 0;
      // The member may have been removed, lost its partitions and rejoined since its last response.
      if (before < event.atMs) this.#revoke(ask.group, ask.actor, null);
      this.#secureUntilMs.set(ask.actor, Math.max(before, ask.atMs + secureMs));
    }
    if (event.assigned !== null) this.#assign(event, event.assigned);
  }

  #assign({ ask, atMs, generation }: Told, assigned: readonly GroupPartition[]): void {
    const { group, actor, memberId, instanceId } = ask;
    const owner: Owner = { actor, memberId, instanceId, generation };
    for (const partition of assigned) {
      const key = `${group} ${partition}`;
      const inGeneration = `${group} ${generation} ${partition}`;
      // With the consumer protocol, a partition can change owners within one epoch.
      const isClassic = ask.api === 'sync' && !this.#withConsumers.has(group);
      const earlier = this.#assigned.get(inGeneration);
      // A group cannot expire while it has members.
      if (isClassic && (!this.#vanishes || this.#isSecure(earlier, atMs)))
        this.#check(owner, earlier, `${partition} in group ${group}, generation ${generation},`);
      this.#assigned.set(inGeneration, owner);
      const present = this.#owners.get(key);
      if (present !== undefined && present.generation > generation) continue;
      if (this.#isSecure(present, atMs)) this.#check(owner, present, `${partition} in group ${group}`);
      if (this.#mayBeEvicted(ask)) this.#owners.delete(key);
      else this.#owners.set(key, owner);
    }
  }

  /** Whether the owner is guaranteed to be a member at `atMs`. */
  #isSecure(owner: Owner | undefined, atMs: number): boolean {
    return owner !== undefined && (this.#secureUntilMs.get(owner.actor) ?? 0) > atMs;
  }

  /** Whether the member may have been removed while its response was in flight. */
  #mayBeEvicted(ask: GroupAsk): boolean {
    return [...this.#evictionsOf(ask)].some(([actor, seq]) => actor !== ask.actor && seq > ask.seq);
  }

  #evictionsOf({ group, instanceId }: GroupAsk): Map<string, number> {
    if (instanceId === null) return new Map();
    const key = `${group} ${instanceId}`;
    const found = this.#evictions.get(key) ?? new Map<string, number>();
    this.#evictions.set(key, found);
    return found;
  }

  #check(owner: Owner, other: Owner | undefined, what: string): void {
    if (other === undefined || other.memberId === owner.memberId || other.actor === owner.actor) return;
    if (owner.instanceId !== null && other.instanceId === owner.instanceId) return;
    throw new Violation(
      this.invariant,
      `${what} was assigned to ${owner.actor} in generation ${owner.generation}, but ` +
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
   * A member may still own a partition of a deleted topic after the recreated partition is assigned to
   * another member.
   */
  #gone({ group, values }: GroupAsk): void {
    for (const partition of values.keys()) this.#owners.delete(`${group} ${partition}`);
  }

  #evict(ask: GroupAsk): void {
    this.#evictionsOf(ask).set(ask.actor, Number.POSITIVE_INFINITY);
    for (const [key, owner] of this.#owners) {
      if (owner.instanceId === ask.instanceId && owner.actor !== ask.actor && key.startsWith(`${ask.group} `))
        this.#owners.delete(key);
    }
  }

  /** Clears a deleted group, whose generations restart. */
  #forget(group: string): void {
    for (const key of this.#assigned.keys()) if (key.startsWith(`${group} `)) this.#assigned.delete(key);
    for (const key of this.#owners.keys()) if (key.startsWith(`${group} `)) this.#owners.delete(key);
  }
}

/** Whether the request removes a static member (sent by an administrator) or replaces one. */
function evicts({ api, memberId, instanceId, generation }: GroupAsk): boolean {
  if (instanceId === null) return false;
  return (
    ((api === 'leave' || api === 'join') && memberId === '') ||
    (api === 'consumer-heartbeat' && generation === 0)
  );
}
