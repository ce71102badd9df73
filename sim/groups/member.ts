import { ErrorCode } from '../../src/base/errors.ts';
import { ActorClient, type ActorPorts } from '../actors/actor-client.ts';
import { FIND_COORDINATOR } from './calls.ts';
import type { GroupPartition } from './group-events.ts';
import type { MemberPlan } from './group-scenario.ts';
import type { GroupTopics } from './group-topics.ts';
import type { GroupLedger } from './ledger.ts';
import { OffsetsClient, type OffsetsCaller } from './offsets-client.ts';

const FIRST_BATCH_FIND_COORDINATOR_VERSION = 4;
/** Maximum number of in-flight commits per member. */
const MAX_IN_FLIGHT_COMMITS = 2;

/** Member states for both protocols. A `stable` member owns its assignment, and `stopped` is terminal. */
export type MemberState = 'finding' | 'joining' | 'syncing' | 'reconciling' | 'stable' | 'stopped';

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
  protected readonly client: ActorClient;
  protected readonly offsets: OffsetsClient;
  /** Incremented on every rejoin or leave, so that responses to earlier requests are ignored. */
  protected round = 0;
  /** Whether a request that advances the state machine is in flight. */
  protected requestInFlight = false;
  #commitsInFlight = 0;
  #paused = false;
  #deferred: (() => void)[] = [];

  constructor(
    plan: MemberPlan,
    incarnation: number,
    ledger: GroupLedger,
    topics: GroupTopics,
    ports: ActorPorts,
  ) {
    this.plan = plan;
    this.actor = `${plan.name}#${incarnation}`;
    this.ledger = ledger;
    this.topics = topics;
    this.offsets = new OffsetsClient(ledger, topics);
    this.client = new ActorClient(this.actor, ports, () => undefined);
  }

  abstract start(): void;

  /** Leaves the group cleanly, then stops. */
  abstract leave(): void;

  protected abstract get maxCommitVersion(): number;

  /** Whether the member has a generation or epoch to commit with. */
  protected abstract get canCommit(): boolean;

  /** Called when a commit sent in `round` completes. `errorCode` is null if there was no response. */
  protected abstract onCommitResponse(round: number, errorCode: ErrorCode | null): void;

  get host(): string {
    return this.client.ports.host;
  }

  get paused(): boolean {
    return this.#paused;
  }

  dropConnection(): void {
    this.client.drop();
  }

  /** Stops without leaving the group. */
  crash(): void {
    this.revoke(null);
    this.state = 'stopped';
    this.client.stop();
  }

  /** Simulates a long GC pause. Responses that arrive in the meantime are handled after `resume`. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    const deferred = this.#deferred;
    this.#deferred = [];
    for (const work of deferred) work();
  }

  /** Runs a response handler now, or on resume if the member is paused. */
  protected deliver(work: () => void): void {
    if (this.#paused) this.#deferred.push(work);
    else work();
  }

  protected caller(): OffsetsCaller {
    const { group, instanceId } = this.plan;
    return { group, actor: this.actor, memberId: this.memberId, instanceId, generation: this.generation };
  }

  protected findCoordinator(): void {
    const { group } = this.plan;
    this.requestInFlight = this.client.send(
      FIND_COORDINATOR,
      (version) =>
        version < FIRST_BATCH_FIND_COORDINATOR_VERSION ? { key: group } : { coordinatorKeys: [group] },
      { maxVersion: this.plan.versions.find },
      (response) =>
        this.deliver(() => {
          this.requestInFlight = false;
          const errorCode = response?.coordinators[0]?.errorCode ?? response?.errorCode;
          if (errorCode === ErrorCode.NONE && this.state === 'finding') this.state = 'joining';
        }),
    );
  }

  /** Revokes the given partitions, or all of them if null. */
  protected revoke(partitions: readonly GroupPartition[] | null): void {
    if (partitions?.length === 0 || this.owned.size === 0) return;
    const remaining = new Set(partitions === null ? [] : this.owned);
    for (const partition of partitions ?? []) remaining.delete(partition);
    this.owned = remaining;
    this.ledger.recordRevocation(this.plan.group, this.actor, partitions);
  }

  protected commitPeriodically(): void {
    if (this.state === 'stopped') return;
    this.client.schedule(this.plan.commitEveryMs, () => this.deliver(() => this.commitPeriodically()));
    if (!this.#paused) this.commit();
  }

  /** Commits offsets for a random subset of the owned partitions. */
  protected commit(): void {
    const { random } = this.client.ports;
    const partitions = [...this.owned].filter(() => random.chance(0.6));
    if (partitions.length === 0 || !this.canCommit || this.#commitsInFlight >= MAX_IN_FLIGHT_COMMITS) return;
    const { round } = this;
    const sent = this.offsets.commit(
      this.client,
      this.caller(),
      { partitions, maxVersion: this.maxCommitVersion },
      (work) => this.deliver(work),
      (errorCode) => {
        this.#commitsInFlight--;
        this.onCommitResponse(round, errorCode);
      },
    );
    if (sent) this.#commitsInFlight++;
  }

  /** Fetches committed offsets, as a consumer does after receiving an assignment. */
  protected fetchOffsets(): void {
    const { versions, requireStable } = this.plan;
    const options = { partitions: [...this.owned], maxVersion: versions.fetch, requireStable };
    this.offsets.fetch(
      this.client,
      this.caller(),
      options,
      (work) => this.deliver(work),
      () => undefined,
    );
  }
}
