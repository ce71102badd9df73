import type { Follower } from '../../../replication/follower.ts';
import type { ReplicationQuota } from '../../../replication/replication-quota.ts';
import type { FollowerSession } from './follower-session.ts';

/** The part of a partition's fetch state that throttling depends on. */
export interface HoldableCopy {
  readonly follower: Follower;
  /** The leader's high watermark in the last response; -1 before the first response. */
  readonly highWatermark: number;
  /** A partition with a write in flight or a running backoff timer is already excluded by its fetcher. */
  readonly isWriting: boolean;
  readonly timer: object | number | null;
}

/**
 * Applies the follower replication quota to one fetcher (KIP-73). While the quota is exceeded, throttled
 * partitions that are out of sync are excluded from requests. In-sync replicas keep fetching so that they
 * stay in the ISR.
 */
export class HeldFollowers {
  readonly #quota: ReplicationQuota;
  readonly #session: FollowerSession;
  /** All partitions of the fetcher. */
  readonly #copies: ReadonlyMap<string, HoldableCopy>;
  /** Partitions that are subject to the quota but not currently excluded. */
  readonly #covered = new Set<HoldableCopy>();
  readonly #held = new Set<HoldableCopy>();
  #version = -1;

  constructor(quota: ReplicationQuota, session: FollowerSession, copies: ReadonlyMap<string, HoldableCopy>) {
    this.#quota = quota;
    this.#session = session;
    this.#copies = copies;
  }

  add(copy: HoldableCopy): void {
    if (this.#covers(copy)) this.#covered.add(copy);
  }

  remove(copy: HoldableCopy): void {
    this.#covered.delete(copy);
    this.#held.delete(copy);
  }

  /** Charges fetched bytes to the quota if the partition is subject to it. */
  record(copy: HoldableCopy, bytes: number, nowMs: number): void {
    if (bytes > 0 && this.#covers(copy)) this.#quota.record(bytes, nowMs);
  }

  /**
   * Decides which partitions the next request excludes. Returns the delay in ms until the next update is due,
   * or 0 if no partition is excluded.
   */
  update(nowMs: number): number {
    if (this.#version !== this.#quota.version) this.#sort();
    if (this.#covered.size + this.#held.size === 0) return 0;
    const waitMs = this.#quota.waitMs(nowMs);
    if (waitMs === 0) {
      this.#release();
      return 0;
    }
    for (const copy of this.#covered) {
      if (copy.isWriting || copy.timer !== null || isInSync(copy)) continue;
      this.#covered.delete(copy);
      this.#held.add(copy);
      this.#session.leaveOut(copy.follower);
    }
    return this.#held.size === 0 ? 0 : waitMs;
  }

  #covers({ follower }: HoldableCopy): boolean {
    return this.#quota.covers(follower.topic, follower.partition);
  }

  /** Called when the set of throttled replicas has changed. */
  #sort(): void {
    this.#version = this.#quota.version;
    this.#release();
    this.#covered.clear();
    for (const copy of this.#copies.values()) if (this.#covers(copy)) this.#covered.add(copy);
  }

  #release(): void {
    for (const copy of this.#held) {
      this.#session.want(copy.follower);
      this.#covered.add(copy);
    }
    this.#held.clear();
  }
}

function isInSync({ follower, highWatermark }: HoldableCopy): boolean {
  return highWatermark < 0 ? follower.beganInSync : follower.position.fetchOffset >= highWatermark;
}
