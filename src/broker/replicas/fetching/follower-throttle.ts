import type { Follower } from '../../../replication/follower.ts';
import type { ReplicationQuota } from '../../../replication/replication-quota.ts';
import type { FollowerSession } from '../../../replication/follower-session.ts';

/** The part of a partition's fetch state that throttling depends on. */
export interface ThrottleableState {
  readonly follower: Follower;
  /** The leader's high watermark in the last response; -1 before the first response. */
  readonly highWatermark: number;
  /** Whether a write is in flight. The throttle skips such a partition, since the fetcher manages it. */
  readonly isWriting: boolean;
  /** Set while the fetcher has excluded the partition to back off after a failure. */
  readonly timer: object | number | null;
}

/**
 * Applies the follower replication quota to one fetcher (KIP-73). While the quota is exceeded, throttled
 * partitions that are out of sync are excluded from requests. In-sync replicas keep fetching so that they
 * stay in the ISR.
 */
export class FollowerThrottle {
  readonly #quota: ReplicationQuota;
  readonly #session: FollowerSession;
  /** All partitions of the fetcher. */
  readonly #fetchStates: { values(): Iterable<ThrottleableState> };
  /**
   * Partitions that are subject to the quota, not excluded, and possibly out of sync. One that is found in
   * sync is dropped until its next `onIncluded`.
   */
  readonly #throttleable = new Set<ThrottleableState>();
  readonly #excluded = new Set<ThrottleableState>();
  /** The version of the quota's throttled replicas at the last rebuild. */
  #quotaVersion = -1;

  constructor(
    quota: ReplicationQuota,
    session: FollowerSession,
    fetchStates: { values(): Iterable<ThrottleableState> },
  ) {
    this.#quota = quota;
    this.#session = session;
    this.#fetchStates = fetchStates;
  }

  /** Called when the partition is added, and each time it is fetched again after a response or a backoff. */
  onIncluded(fetchState: ThrottleableState): void {
    if (this.#isSubjectToQuota(fetchState)) this.#throttleable.add(fetchState);
  }

  remove(fetchState: ThrottleableState): void {
    this.#throttleable.delete(fetchState);
    this.#excluded.delete(fetchState);
  }

  /** Charges fetched bytes to the quota if the partition is subject to it. */
  record(fetchState: ThrottleableState, bytes: number, nowMs: number): void {
    if (bytes > 0 && this.#isSubjectToQuota(fetchState)) this.#quota.record(bytes, nowMs);
  }

  /**
   * Decides which partitions the next request excludes. Returns the delay in ms until the next update is due,
   * or 0 if no partition is excluded.
   */
  update(nowMs: number): number {
    if (this.#quotaVersion !== this.#quota.version) this.#rebuild();
    if (this.#throttleable.size + this.#excluded.size === 0) return 0;
    const waitMs = this.#quota.waitMs(nowMs);
    if (waitMs === 0) {
      this.#includeExcluded();
      return 0;
    }
    for (const fetchState of this.#throttleable) {
      this.#throttleable.delete(fetchState);
      if (fetchState.isWriting || fetchState.timer !== null || isInSync(fetchState)) continue;
      this.#excluded.add(fetchState);
      this.#session.exclude(fetchState.follower);
    }
    return this.#excluded.size === 0 ? 0 : waitMs;
  }

  #isSubjectToQuota({ follower }: ThrottleableState): boolean {
    return this.#quota.isThrottled(follower.topic, follower.partition);
  }

  /** Called when the set of throttled replicas has changed. */
  #rebuild(): void {
    this.#quotaVersion = this.#quota.version;
    this.#includeExcluded();
    this.#throttleable.clear();
    for (const fetchState of this.#fetchStates.values())
      if (this.#isSubjectToQuota(fetchState)) this.#throttleable.add(fetchState);
  }

  #includeExcluded(): void {
    for (const fetchState of this.#excluded) {
      this.#session.include(fetchState.follower);
      this.#throttleable.add(fetchState);
    }
    this.#excluded.clear();
  }
}

/**
 * Whether the replica has caught up with the leader's high watermark. Before the first response, uses the
 * replica's ISR membership at the time it started following.
 */
function isInSync({ follower, highWatermark }: ThrottleableState): boolean {
  return highWatermark < 0 ? follower.beganInSync : follower.fetchOffset >= highWatermark;
}
