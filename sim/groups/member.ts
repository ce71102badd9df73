import { ErrorCode } from '../../src/base/errors.ts';
import { Peer, type PeerPorts } from '../actors/peer.ts';
import { FIND_COORDINATOR } from './calls.ts';
import type { GroupPartition } from './group-events.ts';
import type { MemberPlan } from './group-scenario.ts';
import type { GroupTopics } from './group-topics.ts';
import type { GroupLedger } from './ledger.ts';
import { OffsetsClient, type OffsetsCaller } from './offsets-client.ts';

const FIRST_FIND_OF_MANY = 4;
/** Maximum number of in-flight commits per member. */
const MOST_COMMITS = 2;

/** Member states for both protocols. A `stable` member owns its assignment, and `gone` is terminal. */
export type MemberState = 'finding' | 'joining' | 'syncing' | 'reconciling' | 'stable' | 'gone';

/**
 * Base class for one incarnation of a group member under either protocol. Handles the connection, pauses,
 * coordinator discovery, partition ownership and offset commits.
 */
export abstract class Member {
  readonly plan: MemberPlan;
  /** Unique name of this incarnation. */
  readonly actor: string;
  state: MemberState = 'finding';
  memberId = '';
  /** Generation or member epoch. */
  abstract generation: number;
  owned: ReadonlySet<GroupPartition> = new Set();
  protected readonly ledger: GroupLedger;
  protected readonly topics: GroupTopics;
  protected readonly peer: Peer;
  protected readonly offsets: OffsetsClient;
  /** Incremented on every rejoin or leave, so that responses to earlier requests are ignored. */
  protected round = 0;
  /** Whether a request that advances the state machine is in flight. */
  protected asking = false;
  #committing = 0;
  #paused = false;
  #held: (() => void)[] = [];

  constructor(plan: MemberPlan, life: number, ledger: GroupLedger, topics: GroupTopics, ports: PeerPorts) {
    this.plan = plan;
    this.actor = `${plan.name}#${life}`;
    this.ledger = ledger;
    this.topics = topics;
    this.offsets = new OffsetsClient(ledger, topics);
    this.peer = new Peer(this.actor, ports, () => undefined);
  }

  abstract start(): void;

  /** Leaves the group cleanly, then stops. */
  abstract leave(): void;

  protected abstract get maxCommitVersion(): number;

  /** Whether the member has a generation or epoch to commit with. */
  protected abstract get mayCommit(): boolean;

  /** Called when a commit sent in `round` completes. `errorCode` is null if there was no response. */
  protected abstract committed(round: number, errorCode: ErrorCode | null): void;

  get host(): string {
    return this.peer.ports.host;
  }

  get paused(): boolean {
    return this.#paused;
  }

  dropConnection(): void {
    this.peer.drop();
  }

  /** Stops without leaving the group. */
  die(): void {
    this.giveUp(null);
    this.state = 'gone';
    this.peer.stop();
  }

  /** Simulates a long GC pause. Responses that arrive in the meantime are handled after `resume`. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    const held = this.#held;
    this.#held = [];
    for (const work of held) work();
  }

  /** Runs a response handler now, or on resume if the member is paused. */
  protected deliver(work: () => void): void {
    if (this.#paused) this.#held.push(work);
    else work();
  }

  protected caller(): OffsetsCaller {
    const { group, instanceId } = this.plan;
    return { group, actor: this.actor, memberId: this.memberId, instanceId, generation: this.generation };
  }

  protected find(): void {
    const { group } = this.plan;
    this.asking = this.peer.send(
      FIND_COORDINATOR,
      (version) => (version < FIRST_FIND_OF_MANY ? { key: group } : { coordinatorKeys: [group] }),
      { maxVersion: this.plan.versions.find },
      (response) =>
        this.deliver(() => {
          this.asking = false;
          const errorCode = response?.coordinators[0]?.errorCode ?? response?.errorCode;
          if (errorCode === ErrorCode.NONE && this.state === 'finding') this.state = 'joining';
        }),
    );
  }

  /** Revokes the given partitions, or all of them if null. */
  protected giveUp(partitions: readonly GroupPartition[] | null): void {
    if (partitions?.length === 0 || this.owned.size === 0) return;
    const left = new Set(partitions === null ? [] : this.owned);
    for (const partition of partitions ?? []) left.delete(partition);
    this.owned = left;
    this.ledger.revoked(this.plan.group, this.actor, partitions);
  }

  protected commitNowAndThen(): void {
    if (this.state === 'gone') return;
    this.peer.later(this.plan.commitEveryMs, () => this.deliver(() => this.commitNowAndThen()));
    if (!this.#paused) this.commit();
  }

  /** Commits offsets for a random subset of the owned partitions. */
  protected commit(): void {
    const { random } = this.peer.ports;
    const partitions = [...this.owned].filter(() => random.chance(0.6));
    if (partitions.length === 0 || !this.mayCommit || this.#committing >= MOST_COMMITS) return;
    const { round } = this;
    const sent = this.offsets.commit(
      this.peer,
      this.caller(),
      { partitions, maxVersion: this.maxCommitVersion },
      (work) => this.deliver(work),
      (errorCode) => {
        this.#committing--;
        this.committed(round, errorCode);
      },
    );
    if (sent) this.#committing++;
  }

  /** Fetches committed offsets, as a consumer does after receiving an assignment. */
  protected fetch(): void {
    const { versions, requireStable } = this.plan;
    const what = { partitions: [...this.owned], maxVersion: versions.fetch, requireStable };
    this.offsets.fetch(
      this.peer,
      this.caller(),
      what,
      (work) => this.deliver(work),
      () => undefined,
    );
  }
}
