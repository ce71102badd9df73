/**
 * Tracks the followers of a partition on its leader and derives the high watermark and ISR changes (KIP-101,
 * KIP-497, KIP-841, KIP-966). Pure: the caller reports events and acts on the return values.
 *
 *     method                  effect
 *     updateAssignment        replaces the ISR; a newer partition epoch clears the pending proposal
 *     onLocalEndAdvanced      updates the leader's end offset
 *     onFollowerFetch         records that a follower has all records below its fetch offset
 *     markIdle, markActive    bracket a period in which the follower's session fetches on its behalf
 *     expandedIsr, shrunkIsr  return an ISR to propose to the controller
 *     propose                 marks that ISR as pending
 *     onProposalRejected      clears the pending proposal and keeps the ISR
 *
 * While a proposal is pending, the controller may have either ISR, so the high watermark waits for the
 * members of both. It also waits for replicas that are about to join the ISR. It never decreases, never
 * exceeds the leader's end offset, and does not advance while the ISR is below min.insync.replicas.
 */
import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import { sameList } from '../base/same-list.ts';
import type { ReadReplica } from './replica-selector.ts';

/** Backoff before proposing to expand the ISR after the controller rejected a proposal. */
const EXPAND_BACKOFF_MS = 100;

/** Number of times a follower must refetch the same records before the leader first verifies them. */
const REPEATS_BEFORE_VERIFICATION = 4;

/** The controller's decisions for a partition, taken from its metadata record. */
export interface Assignment {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly partitionEpoch: number;
  readonly replicas: readonly number[];
  readonly isReassigning?: boolean;
  readonly isr: readonly number[];
}

/** Broker-wide inputs for ISR decisions. */
export interface ReplicaRules {
  /** `replica.lag.time.max.ms`. */
  readonly maxLagMs: number;
  /** Monotonic clock. */
  readonly nowMs: () => number;
  /**
   * Returns the broker's epoch, or -1 if it is not eligible for the ISR (unregistered, fenced or shutting
   * down).
   */
  readonly eligibleEpoch: (brokerId: number) => number;
}

/** The replica state in a follower's Fetch request. */
export interface FollowerFetch {
  readonly replicaId: number;
  /** -1 if the request has no broker epoch. */
  readonly brokerEpoch: number;
  /** The follower has all records below this offset. */
  readonly fetchOffset: number;
  readonly logStartOffset: number;
}

/** A follower's fetch session. Each of its requests also fetches the partitions that it does not list. */
export interface FollowerSessionClock {
  /** When the session's most recent request arrived. */
  readonly lastFetchMs: number;
}

/** A member of a proposed ISR. */
export interface IsrMember {
  readonly brokerId: number;
  /** -1 if unknown. */
  readonly brokerEpoch: number;
}

/** How long a broker that was frozen may still process fetches that were sent before it was replaced. */
const QUEUED_FETCH_MS = 1000;

/** The leader's view of one follower. */
interface FollowerState {
  readonly brokerId: number;
  /** -1 until the follower's first fetch in this leader epoch. */
  endOffset: number;
  logStartOffset: number;
  brokerEpoch: number;
  /** When the follower was last caught up with the leader's log end offset. */
  lastCaughtUpMs: number;
  /** The time of the follower's last fetch, and the leader's log end offset at that time. */
  lastFetchMs: number;
  lastFetchLeaderEndOffset: number;
  /** The fetch offset of the last response with records, and how many times that response was repeated. */
  sentOffset: number;
  repeats: number;
  /** Whether the controller removed the follower from the ISR and it has not caught up since. */
  mustCatchUp: boolean;
  /**
   * Set while the follower is at the log end and its fetches are not reported individually. The session's
   * last fetch then supersedes `lastCaughtUpMs` and `lastFetchMs`.
   */
  idleSession: FollowerSessionClock | null;
}

/**
 * The leader's state for one leader epoch. Event methods that return a boolean report whether the high
 * watermark advanced, unless documented otherwise.
 */
export class LeaderState {
  readonly localId: number;
  readonly leaderEpoch: number;
  /** The log end offset when this epoch began. Earlier offsets were written by previous leaders. */
  readonly epochStartOffset: number;
  readonly #rules: ReplicaRules;
  #partitionEpoch: number;
  #isr: readonly number[];
  /** The ISR in the pending AlterPartition request, or null if there is none. */
  #proposedIsr: readonly number[] | null = null;
  #lastRejectionMs: number | null = null;
  #confirmAfterMs: Map<number, number> | null = null;
  #replicas: readonly number[];
  #followers: readonly FollowerState[] = [];
  #minInsyncReplicas = 1;
  #localEndOffset: number;
  #highWatermark: number;

  constructor(init: {
    localId: number;
    assignment: Assignment;
    rules: ReplicaRules;
    localEndOffset: number;
    /** The log end offset, if it is higher than `localEndOffset`. */
    epochStartOffset?: number;
    highWatermark: number;
    minInsyncReplicas: number;
  }) {
    assert(init.assignment.leaderId === init.localId, 'the assignment must name this broker as the leader');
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
    this.#advanceHighWatermark();
  }

  /** All in-sync replicas have the records below this offset. */
  get highWatermark(): number {
    return this.#highWatermark;
  }

  /** The leader's log end offset, or a lower one while a flush is due. */
  get localEndOffset(): number {
    return this.#localEndOffset;
  }

  /** The ISR committed by the controller, including the leader. */
  get isr(): readonly number[] {
    return this.#isr;
  }

  /** The committed ISR plus any replica whose addition is pending. */
  get maximalIsr(): readonly number[] {
    return this.#proposedIsr !== null && this.#proposedIsr.length > this.#isr.length
      ? this.#proposedIsr
      : this.#isr;
  }

  get hasPendingIsrChange(): boolean {
    return this.#proposedIsr !== null;
  }

  /** `min.insync.replicas`, capped at the number of replicas. */
  get effectiveMinInsyncReplicas(): number {
    return Math.min(this.#minInsyncReplicas, this.#replicas.length);
  }

  /** Whether the ISR is large enough to accept appends with acks=all. */
  get hasMinIsr(): boolean {
    return this.#isr.length >= this.effectiveMinInsyncReplicas;
  }

  /**
   * The lowest log start offset of the live followers (those eligible for the ISR), or Infinity if there are
   * none. It is -1 until each of them has fetched.
   */
  get lowWatermark(): number {
    let lowWatermark = Number.POSITIVE_INFINITY;
    for (const { brokerId, logStartOffset } of this.#followers)
      if (this.#rules.eligibleEpoch(brokerId) >= 0) lowWatermark = Math.min(lowWatermark, logStartOffset);
    return lowWatermark;
  }

  /**
   * Returns the followers that can serve a consumer at `fetchOffset`. Replicas outside the ISR are excluded,
   * because they may never catch up.
   */
  readReplicas(fetchOffset: number): ReadReplica[] {
    const nowMs = this.#rules.nowMs();
    const replicas: ReadReplica[] = [];
    for (const { brokerId, endOffset, logStartOffset, lastCaughtUpMs, idleSession } of this.#followers)
      if (this.#isr.includes(brokerId) && endOffset >= fetchOffset && logStartOffset <= fetchOffset)
        replicas.push({
          brokerId,
          endOffset,
          lagMs: nowMs - Math.max(lastCaughtUpMs, idleSession?.lastFetchMs ?? lastCaughtUpMs),
        });
    return replicas;
  }

  /**
   * Whether this broker was still the leader at the first call with this key. That is known once the whole
   * ISR has fetched again, which a follower that has taken over never does.
   */
  confirmLeadership(key: number): boolean {
    const afterMs = this.#confirmAfterMs?.get(key) ?? this.#rules.nowMs() + QUEUED_FETCH_MS;
    (this.#confirmAfterMs ??= new Map()).set(key, afterMs);
    return this.#followers.every(
      ({ brokerId, lastFetchMs, idleSession }) =>
        !this.maximalIsr.includes(brokerId) || (idleSession?.lastFetchMs ?? lastFetchMs) > afterMs,
    );
  }

  get isOnlyReplica(): boolean {
    return this.#followers.length === 0;
  }

  /**
   * Whether the passage of time alone can change the ISR or the high watermark, because a follower that they
   * depend on is behind the leader.
   */
  get hasLaggingFollower(): boolean {
    return this.#followers.some(
      (follower) =>
        follower.endOffset < this.#localEndOffset &&
        (this.maximalIsr.includes(follower.brokerId) || this.#isAboutToJoin(follower)),
    );
  }

  /**
   * Returns an error if the fetch comes from a broker that is not a known replica, or has a stale broker
   * epoch.
   */
  validateFollowerFetch({ replicaId, brokerEpoch }: FollowerFetch, currentLeaderEpoch: number): ErrorCode {
    if (this.#follower(replicaId) === undefined)
      // The leader may not have seen the reassignment that adds this replica yet; UNKNOWN_LEADER_EPOCH makes
      // the follower retry. Without a leader epoch in the request, it is unknown which side is stale.
      return currentLeaderEpoch >= 0 ? ErrorCode.UNKNOWN_LEADER_EPOCH : ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const isStale = brokerEpoch >= 0 && this.#rules.eligibleEpoch(replicaId) > brokerEpoch;
    return isStale ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE;
  }

  /** Applies a change of the replicas or the ISR within the same leader epoch. */
  updateAssignment(assignment: Assignment): boolean {
    assert(assignment.leaderEpoch === this.leaderEpoch, 'a new leader epoch requires a new leader state');
    // Find the replicas that the controller removed on its own, as opposed to at this leader's request.
    for (const id of this.#proposedIsr ?? this.#isr)
      if (this.#isr.includes(id) && !assignment.isr.includes(id)) this.#onRemovedByController(id);
    if (assignment.partitionEpoch > this.#partitionEpoch) this.#proposedIsr = null;
    this.#partitionEpoch = assignment.partitionEpoch;
    this.#isr = assignment.isr;
    this.#replicas = assignment.replicas;
    this.#updateFollowers();
    return this.#advanceHighWatermark();
  }

  updateMinInsyncReplicas(minInsyncReplicas: number): boolean {
    this.#minInsyncReplicas = minInsyncReplicas;
    return this.#advanceHighWatermark();
  }

  onLocalEndAdvanced(endOffset: number): boolean {
    if (endOffset <= this.#localEndOffset) return false;
    this.#localEndOffset = endOffset;
    return this.#advanceHighWatermark();
  }

  /**
   * Updates a follower's position, which may move backward if the follower lost records.
   * @param logEndOffset the leader's log end offset
   */
  onFollowerFetch(request: FollowerFetch, logEndOffset: number): boolean {
    const follower = this.#follower(request.replicaId);
    if (follower === undefined) return false;
    const nowMs = this.#rules.nowMs();
    endIdlePeriod(follower);
    // A restarted broker must catch up again before it is considered in sync.
    if (follower.brokerEpoch !== request.brokerEpoch && follower.brokerEpoch !== -1)
      follower.lastCaughtUpMs = Number.NEGATIVE_INFINITY;
    // Under constant writes, a follower may never reach the current log end offset. If it has reached the log
    // end offset as of its previous fetch, it was caught up at the time of that fetch.
    if (request.fetchOffset >= logEndOffset) follower.lastCaughtUpMs = nowMs;
    else if (request.fetchOffset >= follower.lastFetchLeaderEndOffset)
      follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, follower.lastFetchMs);
    if (follower.lastCaughtUpMs > Number.NEGATIVE_INFINITY) follower.mustCatchUp = false;
    follower.lastFetchMs = nowMs;
    follower.lastFetchLeaderEndOffset = logEndOffset;
    follower.endOffset = request.fetchOffset;
    follower.logStartOffset = request.logStartOffset;
    follower.brokerEpoch = request.brokerEpoch;
    return this.#advanceHighWatermark();
  }

  /**
   * Lets `session` stand in for the follower's fetches until `markActive`. Returns false, and changes
   * nothing, unless repeating `request` would only update the follower's caught-up time.
   */
  markIdle(request: FollowerFetch, session: FollowerSessionClock): boolean {
    const { replicaId, brokerEpoch } = request;
    const follower = this.#follower(replicaId);
    if (follower === undefined || follower.idleSession !== null) return false;
    const isRecorded =
      follower.endOffset === request.fetchOffset &&
      follower.logStartOffset === request.logStartOffset &&
      follower.brokerEpoch === brokerEpoch;
    if (!isRecorded || follower.endOffset < follower.lastFetchLeaderEndOffset) return false;
    const eligibleEpoch = this.#rules.eligibleEpoch(replicaId);
    if (brokerEpoch >= 0 && eligibleEpoch > brokerEpoch) return false;
    // Only a reported fetch expands the ISR, and none does before the pending change has been decided.
    if (eligibleEpoch >= 0 && !this.#isr.includes(replicaId) && !this.hasPendingIsrChange) return false;
    follower.idleSession = session;
    return true;
  }

  /** Ends the period that `markIdle` began: later requests of `session` no longer count as fetches. */
  markActive(replicaId: number, session: FollowerSessionClock): void {
    const follower = this.#follower(replicaId);
    if (follower?.idleSession === session) endIdlePeriod(follower);
  }

  /** -1 if the follower has not fetched in this leader epoch. */
  endOffsetOf(replicaId: number): number {
    return this.#follower(replicaId)?.endOffset ?? -1;
  }

  isIdle(replicaId: number): boolean {
    return (this.#follower(replicaId)?.idleSession ?? null) !== null;
  }

  /**
   * Records that the records at `fetchOffset` are being sent to the follower. Returns true if they should be
   * checked for corruption, which is on the 4th, 8th, 16th, ... consecutive repeat.
   */
  onRecordsSent(replicaId: number, fetchOffset: number): boolean {
    const follower = this.#follower(replicaId);
    if (follower === undefined) return false;
    const repeats = fetchOffset === follower.sentOffset ? follower.repeats + 1 : 0;
    follower.repeats = repeats;
    follower.sentOffset = fetchOffset;
    return (
      repeats >= REPEATS_BEFORE_VERIFICATION &&
      Number.isInteger(Math.log2(repeats / REPEATS_BEFORE_VERIFICATION))
    );
  }

  /**
   * Returns the ISR with `replicaId` added, or null if the follower cannot join now or is already a member.
   * To join, it must be eligible and have reached both the high watermark and the start of this leader epoch.
   */
  expandedIsr(replicaId: number): readonly IsrMember[] | null {
    const follower = this.#follower(replicaId);
    if (follower === undefined || this.hasPendingIsrChange || this.#isr.includes(replicaId)) return null;
    if (this.#lastRejectionMs !== null && this.#rules.nowMs() - this.#lastRejectionMs < EXPAND_BACKOFF_MS)
      return null;
    if (follower.endOffset < Math.max(this.#highWatermark, this.epochStartOffset)) return null;
    return this.#isEligible(follower) ? this.#members([...this.#isr, replicaId]) : null;
  }

  /**
   * Returns the ISR without its lagging followers, or null if none is lagging or an ISR change is already
   * pending.
   */
  shrunkIsr(): readonly IsrMember[] | null {
    if (this.hasPendingIsrChange || this.#isr.length === 1) return null;
    const isr = this.#isr.filter((id) => {
      const follower = this.#follower(id);
      // The leader has no follower state and always stays in the ISR.
      return follower === undefined || this.#isCaughtUp(follower);
    });
    return isr.length < this.#isr.length ? this.#members(isr) : null;
  }

  /** Marks `isr` as pending; see `maximalIsr`. Returns a token for `isProposed`. */
  propose(isr: readonly IsrMember[]): readonly number[] {
    assert(!this.hasPendingIsrChange, 'only one ISR change may be pending');
    this.#proposedIsr = isr.map(({ brokerId }) => brokerId);
    return this.#proposedIsr;
  }

  /** Whether `proposal` is still the pending one, so that its response applies. */
  isProposed(proposal: readonly number[]): boolean {
    return this.#proposedIsr === proposal;
  }

  /** Called when the controller has definitively rejected the pending proposal. */
  onProposalRejected(): boolean {
    this.#proposedIsr = null;
    this.#lastRejectionMs = this.#rules.nowMs();
    return this.#advanceHighWatermark();
  }

  /** Called when time has passed or the set of live brokers has changed. */
  reevaluate(): boolean {
    return this.#advanceHighWatermark();
  }

  checkInvariants(): void {
    assert(
      this.#highWatermark <= this.#localEndOffset,
      'the high watermark must not exceed the local end offset',
    );
    assert(this.#highWatermark >= 0, 'the high watermark must not be negative');
    assert(
      this.#proposedIsr === null || !sameList(this.#proposedIsr, this.#isr),
      'a proposed ISR must differ from the committed ISR',
    );
  }

  #follower(brokerId: number): FollowerState | undefined {
    for (const follower of this.#followers) if (follower.brokerId === brokerId) return follower;
    return undefined;
  }

  #members(isr: readonly number[]): IsrMember[] {
    return isr.map((brokerId) => {
      const follower = this.#follower(brokerId);
      return { brokerId, brokerEpoch: follower?.brokerEpoch ?? this.#rules.eligibleEpoch(brokerId) };
    });
  }

  /**
   * A follower that the controller removes from the ISR has failed. Its earlier progress must neither hold
   * back the high watermark nor qualify it to rejoin.
   */
  #onRemovedByController(replicaId: number): void {
    const follower = this.#follower(replicaId);
    if (follower === undefined) return;
    follower.lastCaughtUpMs = Number.NEGATIVE_INFINITY;
    follower.lastFetchLeaderEndOffset = Number.POSITIVE_INFINITY;
    follower.endOffset = -1;
    follower.mustCatchUp = true;
    follower.idleSession = null;
  }

  #updateFollowers(): void {
    this.#followers = this.#replicas
      .filter((id) => id !== this.localId)
      .map((id) => this.#follower(id) ?? this.#newFollower(id));
  }

  #newFollower(brokerId: number): FollowerState {
    return {
      brokerId,
      endOffset: -1,
      logStartOffset: -1,
      brokerEpoch: -1,
      // A new follower that is in the ISR gets a full `maxLagMs` to send its first fetch.
      lastCaughtUpMs: this.#isr.includes(brokerId) ? this.#rules.nowMs() : Number.NEGATIVE_INFINITY,
      lastFetchMs: Number.NEGATIVE_INFINITY,
      // There is no previous fetch to catch up to.
      lastFetchLeaderEndOffset: Number.POSITIVE_INFINITY,
      sentOffset: -1,
      repeats: 0,
      mustCatchUp: false,
      idleSession: null,
    };
  }

  #isCaughtUp({ endOffset, lastCaughtUpMs }: FollowerState): boolean {
    return endOffset >= this.#localEndOffset || this.#rules.nowMs() - lastCaughtUpMs <= this.#rules.maxLagMs;
  }

  #isEligible({ brokerId, brokerEpoch, mustCatchUp }: FollowerState): boolean {
    const epoch = this.#rules.eligibleEpoch(brokerId);
    return !mustCatchUp && epoch >= 0 && (brokerEpoch === -1 || brokerEpoch === epoch);
  }

  /**
   * Whether a follower outside the ISR is caught up and eligible. The high watermark waits for such a
   * follower, which could otherwise keep trailing it and never qualify to join.
   */
  #isAboutToJoin(follower: FollowerState): boolean {
    return follower.endOffset >= 0 && this.#isCaughtUp(follower) && this.#isEligible(follower);
  }

  #advanceHighWatermark(): boolean {
    // Commit nothing while the ISR is too small, so that eligible leader replicas keep every committed
    // record.
    if (!this.hasMinIsr) return false;
    const isr = this.maximalIsr;
    let minEndOffset = this.#localEndOffset;
    for (const follower of this.#followers) {
      if (follower.endOffset >= minEndOffset) continue;
      if (isr.includes(follower.brokerId) || this.#isAboutToJoin(follower)) minEndOffset = follower.endOffset;
    }
    if (minEndOffset <= this.#highWatermark) return false;
    this.#highWatermark = minEndOffset;
    return true;
  }
}

/** Credits the follower with the last fetch of its idle session, at which it was still at the log end. */
function endIdlePeriod(follower: FollowerState): void {
  if (follower.idleSession === null) return;
  const { lastFetchMs } = follower.idleSession;
  follower.lastCaughtUpMs = Math.max(follower.lastCaughtUpMs, lastFetchMs);
  follower.lastFetchMs = Math.max(follower.lastFetchMs, lastFetchMs);
  follower.idleSession = null;
}
