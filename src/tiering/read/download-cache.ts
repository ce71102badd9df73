/**
 * Shares, schedules and retains downloads within a size limit.
 *
 *     queued ──▶ loading ──▶ ready
 *        ▲          │
 *       idle ◀─── backoff
 *
 * A failed download is retried only if it is requested again. A download waits for space instead of evicting
 * a value whose readers have not had their turn, so every reader makes progress in a cache of any size.
 */
import { backoffMsFor } from '../../base/backoff.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { RemoteMiss, RemoteWaiter } from '../../replication/remote-reads.ts';

export interface Cacheable {
  /** What the value counts toward the limit. */
  readonly weightBytes: number;
  /** Whether a reader is likely to come back for the rest. */
  readonly isPartlyRead?: boolean;
  isLeased?(): boolean;
  revokeLeases?(): void;
  dispose?(): void;
}

export interface Download<T> {
  readonly key: string;
  /** Reserved until the weight of the value is known. */
  readonly reservedBytes: number;
  /** Keeps what the download depends on, from the first request until the returned function is called. */
  retain?(): () => void;
  /** `obsolete` makes the waiters ask again without a backoff. */
  run(): Steps<T | 'failed' | 'obsolete'>;
}

export interface DownloadLimits {
  /** A single value may exceed it while the cache has no other. */
  maxBytes(): number;
  maxActive(): number;
  maxQueued(): number;
  isThrottled(): boolean;
}

interface Entry<T> {
  readonly key: string;
  readonly waiters: Set<RemoteWaiter>;
  readonly release: (() => void) | undefined;
  state: 'idle' | 'queued' | 'loading' | 'ready' | 'backoff';
  value: T | null;
  weightBytes: number;
  failures: number;
  use: 'prefetched' | 'awaited' | 'read';
  usedMs: number;
  /** When the turn of its readers ends. */
  protectedUntilMs: number;
}

/** Values are evicted in this order, and by recency within a rank. */
const Rank = { UNNEEDED: 0, ABANDONED: 1, PREFETCHED: 2, IN_USE: 3, PROTECTED: 4 } as const;

/** How long a value is protected after it was last asked for, and at least once it is ready or read. */
const AWAITED_MS = 5000;
const TURN_MS = 1000;
/** A value that has not been used for this long has no readers. */
const IDLE_MS = 30_000;
/** A response that takes this long has timed out in the client, and must not block all other readers. */
const STALLED_LEASE_MS = 60_000;
/** Only the oldest leases get that long: slow readers finish, but frozen ones cannot hold the whole cache. */
const MAX_STALLED_FRACTION = 0.75;
const EXCESS_LEASE_MS = 3000;
const EXPIRY_MS = 15 * 60_000;
const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;
/** No event marks the end of a lease, a turn or throttling. */
const POLL_MS = 10;

export class DownloadCache<T extends Cacheable> {
  /** The number of downloads that a reader had to wait for. */
  missCount = 0;
  readonly #clock: Clock;
  readonly #limits: DownloadLimits;
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry<T>>();
  readonly #queue = new Map<Entry<T>, Download<T>>();
  /** Found the queue full. */
  readonly #rejected = new Set<RemoteWaiter>();
  readonly #timers = new Set<TimerHandle>();
  #usedBytes = 0;
  #reservedBytes = 0;
  #activeCount = 0;
  #isDispatchDeferred = false;
  #isPolling = false;
  #isExpiryScheduled = false;
  #isClosed = false;

  constructor(clock: Clock, limits: DownloadLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get activeCount(): number {
    return this.#activeCount;
  }

  get queuedCount(): number {
    return this.#queue.size + this.#rejected.size;
  }

  /** Evicts nothing synchronously, so the values of earlier calls stay valid. */
  get(download: Download<T>, waiter: RemoteWaiter): T | RemoteMiss {
    if (this.#isClosed) return 'failing';
    const entry = this.#entries.get(download.key) ?? this.#add(download);
    const miss = entry.failures > 0 ? 'failing' : 'loading';
    this.#touch(entry);
    if (entry.state === 'idle') {
      this.#dispatchSoon();
      if (this.#queue.size >= this.#limits.maxQueued()) {
        this.#rejected.add(waiter);
        return miss;
      }
      entry.state = 'queued';
      this.#queue.set(entry, download);
    }
    if (entry.value === null) {
      if (entry.use !== 'awaited') this.missCount++;
      entry.use = 'awaited';
      entry.waiters.add(waiter);
      return miss;
    }
    if (entry.use !== 'read') entry.protectedUntilMs = entry.usedMs + TURN_MS;
    entry.use = 'read';
    return entry.value;
  }

  /** Starts the download only if no reader needs the capacity. Returns null if it is not in progress. */
  prefetch(download: Download<T>, waiter: RemoteWaiter): T | 'loading' | null {
    let entry = this.#entries.get(download.key);
    if (entry === undefined || (entry.state === 'idle' && entry.failures === 0)) {
      if (this.queuedCount > 0 || !this.#canStart()) return null;
      if (!this.#freeSpace(download.reservedBytes, Rank.ABANDONED)) return null;
      entry ??= this.#add(download);
      this.#start(entry, download);
    }
    if (entry.state !== 'loading') return entry.value;
    entry.waiters.add(waiter);
    return 'loading';
  }

  peek(key: string): T | null {
    return this.#entries.get(key)?.value ?? null;
  }

  /** Removes a value even if it is leased. Its leases stay readable. */
  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry?.state === 'ready') this.#remove(entry);
  }

  /** Removes the values that `matches` selects, unless they are leased. */
  evict(matches: (value: T) => boolean): void {
    for (const entry of this.#entries.values())
      if (entry.value !== null && matches(entry.value) && entry.value.isLeased?.() !== true)
        this.#remove(entry);
  }

  /** Evicts every value that is neither leased nor protected. */
  evictAll(): void {
    this.#freeSpace(this.#limits.maxBytes() - this.#reservedBytes, Rank.IN_USE);
  }

  /** Abandons the waiters. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) this.#clock.cancel(timer);
    for (const entry of this.#entries.values()) this.#remove(entry);
    this.#queue.clear();
    this.#rejected.clear();
  }

  #add(download: Download<T>): Entry<T> {
    const entry: Entry<T> = {
      key: download.key,
      waiters: new Set(),
      release: download.retain?.(),
      state: 'idle',
      value: null,
      weightBytes: 0,
      failures: 0,
      use: 'prefetched',
      usedMs: 0,
      protectedUntilMs: 0,
    };
    this.#touch(entry);
    this.#scheduleExpiry();
    return entry;
  }

  #touch(entry: Entry<T>): void {
    entry.usedMs = this.#clock.monotonicMs();
    this.#entries.delete(entry.key);
    this.#entries.set(entry.key, entry);
  }

  #remove(entry: Entry<T>): void {
    this.#entries.delete(entry.key);
    this.#setWeight(entry, 0);
    entry.value?.dispose?.();
    entry.release?.();
  }

  #setWeight(entry: Entry<T>, weightBytes: number): void {
    this.#usedBytes += weightBytes - entry.weightBytes;
    entry.weightBytes = weightBytes;
  }

  #canStart(): boolean {
    return !this.#isClosed && this.#activeCount < this.#limits.maxActive() && !this.#limits.isThrottled();
  }

  #dispatchSoon(): void {
    if (this.#isDispatchDeferred) return;
    this.#isDispatchDeferred = true;
    this.#clock.defer(() => {
      this.#isDispatchDeferred = false;
      this.#dispatch();
    });
  }

  #dispatch(): void {
    for (const [entry, download] of this.#queue) {
      if (!this.#canStart() || !this.#freeSpace(download.reservedBytes, Rank.IN_USE)) break;
      this.#queue.delete(entry);
      this.#start(entry, download);
    }
    notify(this.#rejected, Math.max(this.#limits.maxQueued() - this.#queue.size, 0));
    if (this.queuedCount === 0 || this.#isPolling || this.#activeCount >= this.#limits.maxActive()) return;
    this.#isPolling = true;
    this.#after(POLL_MS, () => {
      this.#isPolling = false;
      this.#dispatch();
    });
  }

  #start(entry: Entry<T>, download: Download<T>): void {
    entry.state = 'loading';
    this.#setWeight(entry, download.reservedBytes);
    this.#reservedBytes += download.reservedBytes;
    this.#activeCount++;
    runSteps(this.#clock, download.run(), (error, result = 'failed') => {
      if (error !== null) throw error;
      this.#reservedBytes -= download.reservedBytes;
      this.#activeCount--;
      if (!this.#isClosed) this.#complete(entry, result);
      else if (typeof result !== 'string') result.dispose?.();
    });
  }

  #complete(entry: Entry<T>, result: T | 'failed' | 'obsolete'): void {
    const requestedMs = entry.usedMs;
    this.#dispatchSoon();
    this.#touch(entry);
    if (result === 'failed') {
      entry.state = 'backoff';
      this.#setWeight(entry, 0);
      this.#after(backoffMsFor(entry.failures++, MIN_BACKOFF_MS, MAX_BACKOFF_MS), () => {
        entry.state = 'idle';
        notify(entry.waiters);
      });
      return;
    }
    if (result === 'obsolete') {
      entry.state = 'idle';
      this.#setWeight(entry, 0);
    } else {
      entry.state = 'ready';
      entry.value = result;
      entry.protectedUntilMs = Math.max(requestedMs + AWAITED_MS, entry.usedMs + TURN_MS);
      this.#setWeight(entry, result.weightBytes);
    }
    this.#clock.defer(() => notify(entry.waiters));
  }

  /** Evicts values up to `maxRank` until `neededBytes` fit, and returns whether they do. */
  #freeSpace(neededBytes: number, maxRank: number): boolean {
    const maxBytes = this.#limits.maxBytes();
    const targetBytes = Math.max(maxBytes - neededBytes, 0);
    if (this.#reservedBytes > targetBytes) return false;
    const nowMs = this.#clock.monotonicMs();
    for (let rank = 0; rank <= maxRank; rank++) {
      let leasedBytes = 0;
      for (const entry of this.#entries.values()) {
        if (this.#usedBytes <= targetBytes) return true;
        if (entry.value === null || rankOf(entry, nowMs) > rank) continue;
        const leaseMs = leasedBytes < MAX_STALLED_FRACTION * maxBytes ? STALLED_LEASE_MS : EXCESS_LEASE_MS;
        if (rank === Rank.IN_USE && nowMs - entry.usedMs >= leaseMs) entry.value.revokeLeases?.();
        if (entry.value.isLeased?.() === true) leasedBytes += entry.weightBytes;
        else this.#remove(entry);
      }
    }
    return this.#usedBytes <= targetBytes;
  }

  #scheduleExpiry(): void {
    if (this.#isExpiryScheduled || this.#entries.size === 0) return;
    this.#isExpiryScheduled = true;
    this.#after(IDLE_MS, () => {
      this.#isExpiryScheduled = false;
      const nowMs = this.#clock.monotonicMs();
      for (const entry of this.#entries.values()) {
        const { state, value, usedMs } = entry;
        const hasExpired = value !== null && nowMs - usedMs >= EXPIRY_MS && value.isLeased?.() !== true;
        if (hasExpired || (state === 'idle' && nowMs - usedMs >= IDLE_MS)) this.#remove(entry);
      }
      // The limit may have dropped.
      this.#freeSpace(0, Rank.ABANDONED);
      this.#scheduleExpiry();
    });
  }

  #after(delayMs: number, callback: () => void): void {
    const timer = this.#clock.schedule(this.#clock.monotonicMs() + delayMs, () => {
      this.#timers.delete(timer);
      callback();
    });
    this.#timers.add(timer);
  }
}

function rankOf({ use, usedMs, protectedUntilMs, value }: Entry<Cacheable>, nowMs: number): number {
  if (use === 'read' && value?.isPartlyRead !== true) return Rank.UNNEEDED;
  if (nowMs - usedMs >= IDLE_MS) return Rank.ABANDONED;
  if (use === 'prefetched') return Rank.PREFETCHED;
  return nowMs < protectedUntilMs ? Rank.PROTECTED : Rank.IN_USE;
}

/** A waiter may add itself again. */
function notify(waiters: Set<RemoteWaiter>, maxCount = waiters.size): void {
  for (const waiter of [...waiters].slice(0, maxCount)) {
    waiters.delete(waiter);
    waiter.onRemoteProgress();
  }
}
