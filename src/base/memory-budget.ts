/** Divides a node's memory among the components that clients can make grow (ADR 53). */

export interface MemoryLimits {
  /** The container's limit, or the machine's memory. */
  readonly processBytes: number;
  /** Returns the limit of the JavaScript heap. The first call is slow. */
  readonly heapBytes: () => number;
  /** Includes garbage. If omitted, the estimates alone decide whether the heap is exhausted. */
  readonly usedHeapBytes?: () => number;
}

/** Clients that the node already serves may exceed a share by this factor. */
const EXISTING_CLIENT_FACTOR = 1.1;
/** The part of a share that transient state may use, however much stored state there is. */
const TRANSIENT_RESERVE = 0.08;
/** The part of the heap that groups, producers and transactional IDs may use together. */
const STATE_FRACTION = 0.66;
/**
 * The heap is exhausted if both the estimated state and the measured usage exceed their part of it. Neither
 * suffices: an estimate can be twice the real size, and a measurement includes garbage.
 */
const MAX_ESTIMATED_FRACTION = 0.78;
const MAX_MEASURED_FRACTION = 0.85;

/** One component's part of the budget. The component estimates its own usage. */
export class MemoryShare {
  /** Number of entries that were rejected or delayed. */
  rejections = 0;
  evictions = 0;
  /** Called whenever an admission is rejected. */
  onRejected: (() => void) | null = null;
  readonly #computeLimit: () => number;
  readonly #sources: (() => number)[] = [];
  readonly #transientSources: (() => number)[] = [];
  #limitBytes: number | null = null;

  constructor(computeLimit = () => Number.POSITIVE_INFINITY) {
    this.#computeLimit = computeLimit;
  }

  get limitBytes(): number {
    return Math.floor(this.scaledLimitBytes(1));
  }

  /** The limit if the budget were larger by `factor`. */
  protected scaledLimitBytes(factor: number): number {
    return factor * this.maxBytes;
  }

  protected get maxBytes(): number {
    return (this.#limitBytes ??= Math.floor(this.#computeLimit()));
  }

  /** Whether the heap has no room for more stored state, given this much that is not tracked. */
  isHeapExhausted(_untrackedBytes = 0): boolean {
    return false;
  }

  /** May exceed the limit, because stored and replicated state is never rejected. */
  get usedBytes(): number {
    let bytes = 0;
    for (const source of this.#sources) bytes += source();
    return bytes;
  }

  get isFull(): boolean {
    return this.#hasReached(1);
  }

  /** Adds a source of usage for the lifetime of the node. It is read on every admission. */
  track(usedBytes: () => number): void {
    this.#sources.push(usedBytes);
  }

  /** Declares a part of the tracked usage that is freed when its clients leave. */
  trackTransient(usedBytes: () => number): void {
    this.#transientSources.push(usedBytes);
  }

  /** Like `admitGrowth`, but stored state, which may take days to expire, cannot lock the client out. */
  admitTransient(): boolean {
    const transientBytes = this.#transientSources.reduce((bytes, source) => bytes + source(), 0);
    return transientBytes < this.maxBytes * TRANSIENT_RESERVE || this.admitGrowth();
  }

  /** Whether a new client may add state. Counts a rejection if not. */
  admitNew(): boolean {
    return this.#admit(1);
  }

  /** Whether a client that is already served may add more state. Counts a rejection if not. */
  admitGrowth(): boolean {
    return this.#admit(EXISTING_CLIENT_FACTOR);
  }

  #admit(factor: number): boolean {
    if (!this.#hasReached(factor)) return true;
    this.rejections++;
    this.onRejected?.();
    return false;
  }

  #hasReached(factor: number): boolean {
    const { usedBytes } = this;
    return usedBytes > 0 && usedBytes >= this.scaledLimitBytes(factor);
  }
}

interface StatePool {
  readonly shares: PooledShare[];
  readonly limitBytes: () => number;
  readonly exhaustsHeap: (estimatedBytes: number) => boolean;
}

/** A share that may use whatever the others in its pool have neither used nor reserved. */
class PooledShare extends MemoryShare {
  readonly #pool: StatePool;
  readonly #reservedFraction: number;

  constructor(pool: StatePool, reservedFraction: number) {
    super(pool.limitBytes);
    this.#pool = pool;
    this.#reservedFraction = reservedFraction;
    pool.shares.push(this);
  }

  override isHeapExhausted(untrackedBytes = 0): boolean {
    const usedBytes = this.usedBytes + untrackedBytes;
    if (usedBytes === 0 || usedBytes < this.#reservedBytes) return false;
    return this.#pool.exhaustsHeap(usedBytes + this.#claimedByOthers(1));
  }

  protected override scaledLimitBytes(factor: number): number {
    if (this.maxBytes === Number.POSITIVE_INFINITY) return this.maxBytes;
    return Math.max(factor * this.#reservedBytes, factor * this.maxBytes - this.#claimedByOthers(factor));
  }

  get #reservedBytes(): number {
    return this.#reservedFraction * this.maxBytes;
  }

  #claimedByOthers(factor: number): number {
    let bytes = 0;
    for (const share of this.#pool.shares)
      if (share !== this) bytes += Math.max(share.usedBytes, factor * share.#reservedBytes);
    return bytes;
  }
}

const MIB = 1 << 20;
const UNLIMITED: MemoryLimits = {
  processBytes: Number.POSITIVE_INFINITY,
  heapBytes: () => Number.POSITIVE_INFINITY,
};

export type MemoryBudget = Readonly<ReturnType<typeof createMemoryBudget>>;

/**
 * At most half of the memory is for the heap. What the shares leave of each half is for the runtime, cluster
 * metadata, partitions and garbage.
 * @param configuredBytes replaces the limit of the process if positive
 */
export function createMemoryBudget(limits = UNLIMITED, configuredBytes = -1) {
  const totalBytes = configuredBytes > 0 ? configuredBytes : limits.processBytes;
  const heapBytes = (): number => Math.min(limits.heapBytes(), totalBytes / 2);
  const ofHeap = (fraction: number): MemoryShare => new MemoryShare(() => fraction * heapBytes());
  let realHeapBytes: number | null = null;
  const pool: StatePool = {
    shares: [],
    limitBytes: () => STATE_FRACTION * heapBytes(),
    exhaustsHeap(estimatedBytes) {
      realHeapBytes ??= Math.min(limits.heapBytes(), limits.processBytes);
      if (estimatedBytes <= MAX_ESTIMATED_FRACTION * realHeapBytes) return false;
      return (limits.usedHeapBytes?.() ?? realHeapBytes) > MAX_MEASURED_FRACTION * realHeapBytes;
    },
  };
  const pooled = (reservedFraction: number): MemoryShare => new PooledShare(pool, reservedFraction);
  const ofTotal = (fraction: number, maxBytes = Number.POSITIVE_INFINITY): MemoryShare =>
    new MemoryShare(() => Math.min(fraction * totalBytes, maxBytes));
  return {
    groups: pooled(0.08),
    producers: pooled(0.05),
    transactions: pooled(0.02),
    // Fetch sessions are a cache that stays full, so they must not compete with share sessions.
    fetches: ofHeap(0.03),
    sessions: ofHeap(0.03),
    metrics: ofTotal(1 / 50),
    connections: ofTotal(1 / 8),
    requests: ofTotal(1 / 16, 512 * MIB),
    responses: ofTotal(1 / 16),
    decompression: ofTotal(1 / 32, 256 * MIB),
    indexes: ofTotal(1 / 32, 64 * MIB),
    cleaner: ofTotal(1 / 32),
  };
}
