/**
 * What a leader knows of its partition's replicas, and the high watermark that follows from it. Pure: facts
 * come in as calls, the caller acts on what they return. Source: KIP-101, KIP-497, KIP-841, KIP-966; formats
 * §25.
 *
 *     fact                      effect
 *     assigned(isr, …)          the ISR is replaced, and no change of it is under way any more
 *     localEndAdvanced(offset)  the leader's own end
 *     followerFetched(…)        a follower has everything below its fetch offset
 *     expansion / shrinkage     an ISR that the controller should be asked for
 *     proposed(isr)             it is being asked
 *     proposalRefused()         the ISR stays
 *
 * While the controller is asked the ISR may be the old one or the new one: the high watermark waits for the
 * members of both. It never goes back, never passes the leader's own end, and stands still while the ISR is
 * smaller than min.insync.replicas. It also waits for replicas that are about to join the ISR.
 */
import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import { sameList } from '../metadata/shared-lists.ts';
import type { ReadReplica } from './read-replica.ts';

/** How long after a refusal the controller is not asked for a larger ISR again. */
const AFTER_REFUSAL_MS = 100;

/** So often a follower asks for the same records before the leader checks them for the first time. */
const SUSPICIOUS_REPEATS = 4;

/** What the controller has decided about a partition; from its metadata record. */
export interface Assignment {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

/** What decides over replicas besides their offsets; the same for all partitions of a broker. */
export interface ReplicaRules {
  /** `replica.lag.time.max.ms`. */
  readonly maxLagMs: number;
  /** Monotonic time, ms. */
  readonly nowMs: () => number;
  /**
   * Epoch of a broker that may be in sync: registered, unfenced and not shutting down; -1 for all others.
   */
  readonly eligibleEpoch: (brokerId: number) => number;
}

/** What a follower's fetch says of its log. */
export interface FollowerFetch {
  readonly replicaId: number;
  /** Of the follower's process, -1 if it does not say. */
  readonly brokerEpoch: number;
  /** It has everything below. */
  readonly fetchOffset: number;
  readonly logStartOffset: number;
}

/** An in-sync replica as the leader has seen it. */
export interface IsrMember {
  readonly brokerId: number;
  /** Epoch of its process, -1 when unknown. */
  readonly brokerEpoch: number;
}

/** What the leader knows of one follower. */
interface FollowerState {
  /** -1 before its first fetch in this leader epoch. */
  endOffset: number;
  logStartOffset: number;
  brokerEpoch: number;
  /** When it last had everything that the leader had. */
  caughtUpMs: number;
  /** Its last fetch, and the leader's log end then. */
  fetchedMs: number;
  leaderEndOffset: number;
  /** Fetch offset of the last response that had records, and how often that response was repeated. */
  sentOffset: number;
  repeats: number;
  /** True if the controller removed it from the ISR and it has not caught up since. */
  mustCatchUp: boolean;
}

/** A leader's state for one leader epoch. */
export class LeaderState {
  readonly localId: number;
  readonly leaderEpoch: number;
  /** Log end when this epoch began: offsets below belong to earlier leaders. */
  readonly epochStartOffset: number;
  readonly #rules: ReplicaRules;
  #partitionEpoch: number;
  #isr: readonly number[];
  /** What the controller is being asked for; null in general. */
  #proposedIsr: readonly number[] | null = null;
  #refusedMs = Number.NEGATIVE_INFINITY;
  #replicas: readonly number[];
  #followers = new Map<number, FollowerState>();
  #minInsyncReplicas = 1;
  #localEndOffset: number;
  #highWatermark: number;

  constructor(init: {
    localId: number;
    assignment: Assignment;
    rules: ReplicaRules;
    localEndOffset: number;
    /** Log end now, if more than what counts as the leader's own end. */
    epochStartOffset?: number;
    highWatermark: number;
    minInsyncReplicas: number;
  }) {
    assert(
      init.assignment.leaderId === init.localId,
      'a leader state is made of an assignment that names this node',
    );
    this.localId = init.localId;
    this.leaderEpoch = init.assignment.leaderEpoch;
    this.epochStartOffset = init.epochStartOffset ?? init.localEndOffset;
    this.#rules = init.rules;
    this.#partitionEpoch = init.assignment.partitionEpoch;
    this.#isr = init.assignment.isr;
    this.#replicas = init.assignment.replicas;
    this.#localEndOffset = init.localEndOffset;
    this.#highWatermark = Math.min(init.highWatermark, init.localEndOffset);
    this.#minInsyncReplicas = init.minInsyncReplicas;
    this.#updateFollowers();
    this.#advance();
  }

  /** Offset below which every in-sync replica has everything. */
  get highWatermark(): number {
    return this.#highWatermark;
  }

  /** The leader's own end, as far as it counts (log end, or flushed end where every record is flushed). */
  get localEndOffset(): number {
    return this.#localEndOffset;
  }

  /** In-sync replicas as the controller has them, the leader among them. */
  get isr(): readonly number[] {
    return this.#isr;
  }

  /** All who may be in sync by now: the ISR, and who the controller is asked to add. */
  get maximalIsr(): readonly number[] {
    return this.#proposedIsr !== null && this.#proposedIsr.length > this.#isr.length
      ? this.#proposedIsr
      : this.#isr;
  }

  /** True while the controller is asked for another ISR. */
  get isChanging(): boolean {
    return this.#proposedIsr !== null;
  }

  /** min.insync.replicas, as far as there are so many replicas at all. */
  get effectiveMinInsyncReplicas(): number {
    return Math.min(this.#minInsyncReplicas, this.#replicas.length);
  }

  /** True if an append with acks=all may be accepted. */
  get enoughInSync(): boolean {
    return this.#isr.length >= this.effectiveMinInsyncReplicas;
  }

  /** The smallest log start of all replicas that may be asked: what is below it is deleted everywhere. */
  get lowWatermark(): number {
    let lowWatermark = Number.POSITIVE_INFINITY;
    for (const [id, { logStartOffset }] of this.#followers)
      if (this.#rules.eligibleEpoch(id) >= 0) lowWatermark = Math.min(lowWatermark, logStartOffset);
    return lowWatermark;
  }

  /**
   * Followers from which a consumer may read from `fetchOffset` on. One that is not in sync may fall behind
   * for ever.
   */
  readReplicas(fetchOffset: number): ReadReplica[] {
    const nowMs = this.#rules.nowMs();
    const replicas: ReadReplica[] = [];
    for (const [brokerId, { endOffset, logStartOffset, caughtUpMs }] of this.#followers)
      if (this.#isr.includes(brokerId) && endOffset >= fetchOffset && logStartOffset <= fetchOffset)
        replicas.push({ brokerId, endOffset, behindMs: nowMs - caughtUpMs });
    return replicas;
  }

  /** True if there is no other replica. */
  get isAlone(): boolean {
    return this.#followers.size === 0;
  }

  /**
   * Why a fetch does not count: from a broker that has no replica here, as far as this leader knows, or from
   * an earlier process of one; `NONE` if it does.
   */
  problemOf({ replicaId, brokerEpoch }: FollowerFetch, currentLeaderEpoch: number): ErrorCode {
    if (!this.#followers.has(replicaId))
      return currentLeaderEpoch >= 0 ? ErrorCode.UNKNOWN_LEADER_EPOCH : ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const isStale = brokerEpoch >= 0 && this.#rules.eligibleEpoch(replicaId) > brokerEpoch;
    return isStale ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE;
  }

  /**
   * The controller changed replicas or ISR within the same leader epoch. Returns true if the high watermark
   * moved.
   */
  assigned(assignment: Assignment): boolean {
    assert(assignment.leaderEpoch === this.leaderEpoch, 'another leader epoch needs a new leader state');
    for (const id of this.#proposedIsr ?? this.#isr)
      if (this.#isr.includes(id) && !assignment.isr.includes(id)) this.#removedByController(id);
    if (assignment.partitionEpoch > this.#partitionEpoch) this.#proposedIsr = null;
    this.#partitionEpoch = assignment.partitionEpoch;
    this.#isr = assignment.isr;
    this.#replicas = assignment.replicas;
    this.#updateFollowers();
    return this.#advance();
  }

  /** The topic's `min.insync.replicas` changed. Returns true if the high watermark moved. */
  minInsyncReplicasChanged(minInsyncReplicas: number): boolean {
    this.#minInsyncReplicas = minInsyncReplicas;
    return this.#advance();
  }

  /** The leader's own end grew to `endOffset`. Returns true if the high watermark moved. */
  localEndAdvanced(endOffset: number): boolean {
    if (endOffset <= this.#localEndOffset) return false;
    this.#localEndOffset = endOffset;
    return this.#advance();
  }

  /**
   * A follower fetched: it has everything below its offset, which may be less than before if it lost some.
   * @param logEndOffset the leader's. Returns true if the high watermark moved.
   */
  followerFetched(said: FollowerFetch, logEndOffset: number): boolean {
    const follower = this.#followers.get(said.replicaId);
    if (follower === undefined) return false;
    const nowMs = this.#rules.nowMs();
    // A new process of the broker has yet to show that it keeps up.
    if (follower.brokerEpoch !== said.brokerEpoch && follower.brokerEpoch !== -1)
      follower.caughtUpMs = Number.NEGATIVE_INFINITY;
    if (said.fetchOffset >= logEndOffset) follower.caughtUpMs = nowMs;
    else if (said.fetchOffset >= follower.leaderEndOffset)
      follower.caughtUpMs = Math.max(follower.caughtUpMs, follower.fetchedMs);
    if (follower.caughtUpMs > Number.NEGATIVE_INFINITY) follower.mustCatchUp = false;
    follower.fetchedMs = nowMs;
    follower.leaderEndOffset = logEndOffset;
    follower.endOffset = said.fetchOffset;
    follower.logStartOffset = said.logStartOffset;
    follower.brokerEpoch = said.brokerEpoch;
    return this.#advance();
  }

  /**
   * A response with the records at `fetchOffset` goes to the follower. Returns true if it has had them so
   * often that they may be corrupt here: at the fourth repeat, and whenever the count has doubled.
   */
  recordsSent(replicaId: number, fetchOffset: number): boolean {
    const follower = this.#followers.get(replicaId);
    if (follower === undefined) return false;
    const repeats = fetchOffset === follower.sentOffset ? follower.repeats + 1 : 0;
    follower.repeats = repeats;
    follower.sentOffset = fetchOffset;
    return repeats >= SUSPICIOUS_REPEATS && Number.isInteger(Math.log2(repeats / SUSPICIOUS_REPEATS));
  }

  /**
   * The ISR with a follower that may join it, or null: it has reached the high watermark and the start of
   * this leader epoch.
   */
  expansion(replicaId: number): readonly IsrMember[] | null {
    const follower = this.#followers.get(replicaId);
    if (follower === undefined || this.isChanging || this.#isr.includes(replicaId)) return null;
    if (this.#rules.nowMs() - this.#refusedMs < AFTER_REFUSAL_MS) return null;
    if (follower.endOffset < Math.max(this.#highWatermark, this.epochStartOffset)) return null;
    return this.#isEligible(replicaId, follower) ? this.#members([...this.#isr, replicaId]) : null;
  }

  /** The ISR without the followers that have not caught up for too long; null if there are none. */
  shrinkage(): readonly IsrMember[] | null {
    if (this.isChanging || this.#isr.length === 1) return null;
    const isr = this.#isr.filter((id) => {
      const follower = this.#followers.get(id);
      return follower === undefined || this.#isCaughtUp(follower);
    });
    return isr.length < this.#isr.length ? this.#members(isr) : null;
  }

  /**
   * The controller is asked for this ISR, which counts from now on as far as that is safe. Returns what
   * `isProposed` knows it by.
   */
  proposed(isr: readonly IsrMember[]): readonly number[] {
    assert(!this.isChanging, 'one change of the ISR at a time');
    this.#proposedIsr = isr.map(({ brokerId }) => brokerId);
    return this.#proposedIsr;
  }

  /** True while the answer to this very proposal counts. */
  isProposed(proposal: readonly number[]): boolean {
    return this.#proposedIsr === proposal;
  }

  /** The controller did not change the ISR, and will not. Returns true if the high watermark moved. */
  proposalRefused(): boolean {
    this.#proposedIsr = null;
    this.#refusedMs = this.#rules.nowMs();
    return this.#advance();
  }

  /** Time has gone by, or brokers have come or gone. Returns true if the high watermark moved. */
  reconsidered(): boolean {
    return this.#advance();
  }

  /** Asserts what must hold between two facts. */
  checkInvariants(): void {
    assert(this.#highWatermark <= this.#localEndOffset, 'the high watermark is not above the leader end');
    assert(this.#highWatermark >= 0, 'the high watermark is an offset');
    assert(
      this.#proposedIsr === null || !sameList(this.#proposedIsr, this.#isr),
      'a change of the ISR changes it',
    );
  }

  #members(isr: readonly number[]): IsrMember[] {
    return isr.map((brokerId) => {
      const follower = this.#followers.get(brokerId);
      return { brokerId, brokerEpoch: follower?.brokerEpoch ?? this.#rules.eligibleEpoch(brokerId) };
    });
  }

  /**
   * A follower that the controller removes from the ISR has failed. Its earlier progress must neither hold
   * back the high watermark nor qualify it to rejoin.
   */
  #removedByController(replicaId: number): void {
    const follower = this.#followers.get(replicaId);
    if (follower === undefined) return;
    follower.caughtUpMs = Number.NEGATIVE_INFINITY;
    follower.leaderEndOffset = Number.POSITIVE_INFINITY;
    follower.endOffset = -1;
    follower.mustCatchUp = true;
  }

  #updateFollowers(): void {
    const followers = new Map<number, FollowerState>();
    for (const id of this.#replicas) {
      if (id === this.localId) continue;
      const known = this.#followers.get(id);
      const caughtUpMs = this.#isr.includes(id) ? this.#rules.nowMs() : Number.NEGATIVE_INFINITY;
      followers.set(
        id,
        known ?? {
          endOffset: -1,
          logStartOffset: -1,
          brokerEpoch: -1,
          caughtUpMs,
          fetchedMs: Number.NEGATIVE_INFINITY,
          leaderEndOffset: Number.POSITIVE_INFINITY,
          sentOffset: -1,
          repeats: 0,
          mustCatchUp: false,
        },
      );
    }
    this.#followers = followers;
  }

  #isCaughtUp({ endOffset, caughtUpMs }: FollowerState): boolean {
    return endOffset >= this.#localEndOffset || this.#rules.nowMs() - caughtUpMs <= this.#rules.maxLagMs;
  }

  #isEligible(replicaId: number, { brokerEpoch, mustCatchUp }: FollowerState): boolean {
    const epoch = this.#rules.eligibleEpoch(replicaId);
    return !mustCatchUp && epoch >= 0 && (brokerEpoch === -1 || brokerEpoch === epoch);
  }

  #isAboutToJoin(replicaId: number, follower: FollowerState): boolean {
    return follower.endOffset >= 0 && this.#isCaughtUp(follower) && this.#isEligible(replicaId, follower);
  }

  #advance(): boolean {
    if (!this.enoughInSync) return false;
    const isr = this.maximalIsr;
    let least = this.#localEndOffset;
    for (const [id, follower] of this.#followers) {
      if (follower.endOffset >= least) continue;
      if (isr.includes(id) || this.#isAboutToJoin(id, follower)) least = follower.endOffset;
    }
    if (least <= this.#highWatermark) return false;
    this.#highWatermark = least;
    return true;
  }
}
