import { SteadyRate } from '../base/sampled-rate.ts';

/** Maximum delay before the quota is checked again, since the limit or the throttled replicas may change. */
const MAX_WAIT_MS = 500;

/**
 * The bandwidth limit shared by this broker's throttled leader or follower replicas (KIP-73). Traffic of
 * in-sync replicas counts toward the limit but is never delayed. Times are monotonic milliseconds.
 */
export class ReplicationQuota {
  readonly #rate: SteadyRate;
  readonly #throttled = new Map<string, ReadonlySet<number> | 'all'>();
  #bytesPerSecond = Number.POSITIVE_INFINITY;
  #version = 0;

  /** The rate is measured over the last `sampleCount` samples. */
  constructor(sampleCount: number, sampleMs: number) {
    this.#rate = new SteadyRate(sampleCount, sampleMs);
  }

  /** Incremented whenever the set of throttled replicas is updated. */
  get version(): number {
    return this.#version;
  }

  setLimit(bytesPerSecond: number): void {
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Replaces the set of throttled partitions of `topic`. */
  setThrottledPartitions(topic: string, partitions: ReadonlySet<number> | 'all'): void {
    if (partitions === 'all' || partitions.size > 0) this.#throttled.set(topic, partitions);
    // The topic was not throttled and still is not, so the version stays the same.
    else if (!this.#throttled.delete(topic)) return;
    this.#version++;
  }

  isThrottled(topic: string, partition: number): boolean {
    const partitions = this.#throttled.get(topic);
    return partitions !== undefined && (partitions === 'all' || partitions.has(partition));
  }

  /** Records bytes transferred for throttled partitions. */
  record(bytes: number, nowMs: number): void {
    this.#rate.record(bytes, nowMs);
  }

  /** Returns 0 if replication may proceed, or else the time to wait before checking again, rounded up. */
  waitMs(nowMs: number): number {
    return Math.min(MAX_WAIT_MS, Math.ceil(this.#rate.delayMs(this.#bytesPerSecond, nowMs)));
  }

  /** Returns the recent rate in bytes per second. */
  byteRate(nowMs: number): number {
    return this.#rate.perSecond(nowMs);
  }
}

/**
 * Returns the partitions whose replica on `brokerId` is throttled.
 * @param text the value of `leader.replication.throttled.replicas` or its follower counterpart, if set:
 * either `*` or a comma-separated list of `partition:brokerId` pairs
 */
export function throttledPartitions(text: string | undefined, brokerId: number): ReadonlySet<number> | 'all' {
  const pairs = (text ?? '').split(',').map((pair) => pair.trim());
  if (pairs.length === 1 && pairs[0] === '*') return 'all';
  const partitions = new Set<number>();
  for (const pair of pairs) {
    const [partition, broker] = pair.split(':');
    if (broker !== undefined && Number(broker) === brokerId) partitions.add(Number(partition));
  }
  return partitions;
}
