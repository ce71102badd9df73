/** Divides a node's memory among the components that clients can make grow (ADR 53). */

export interface MemoryLimits {
  /** The container's limit, or the machine's memory. */
  readonly processBytes: number;
  /** Returns the limit of the JavaScript heap. The first call is slow. */
  readonly heapBytes: () => number;
}

/** Clients that the node already serves may exceed a share by this factor. */
const EXISTING_CLIENT_FACTOR = 1.1;
/** The part of a share that transient state may use, however much stored state there is. */
const TRANSIENT_RESERVE = 0.1;

/** One component's part of the budget. The component estimates its own usage. */
export class MemoryShare {
  /** Number of entries that were rejected or delayed. */
  rejections = 0;
  evictions = 0;
  readonly #computeLimit: () => number;
  readonly #sources: (() => number)[] = [];
  readonly #transientSources: (() => number)[] = [];
  #limitBytes: number | null = null;

  constructor(computeLimit = () => Number.POSITIVE_INFINITY) {
    this.#computeLimit = computeLimit;
  }

  get limitBytes(): number {
    return (this.#limitBytes ??= Math.floor(this.#computeLimit()));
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
    return transientBytes < this.limitBytes * TRANSIENT_RESERVE || this.admitGrowth();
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
    return false;
  }

  #hasReached(factor: number): boolean {
    const { usedBytes } = this;
    return usedBytes > 0 && usedBytes >= this.limitBytes * factor;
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
  const ofHeap = (fraction: number): MemoryShare =>
    new MemoryShare(() => fraction * Math.min(limits.heapBytes(), totalBytes / 2));
  const ofTotal = (fraction: number, maxBytes = Number.POSITIVE_INFINITY): MemoryShare =>
    new MemoryShare(() => Math.min(fraction * totalBytes, maxBytes));
  return {
    groups: ofHeap(0.53),
    producers: ofHeap(0.12),
    transactions: ofHeap(0.03),
    // Fetch sessions are a cache that stays full, so they must not compete with share sessions.
    fetches: ofHeap(0.03),
    sessions: ofHeap(0.03),
    metrics: ofTotal(1 / 50),
    connections: ofTotal(1 / 8),
    requests: ofTotal(1 / 16, 512 * MIB),
    decompression: ofTotal(1 / 32, 256 * MIB),
    indexes: ofTotal(1 / 32, 64 * MIB),
    cleaner: ofTotal(1 / 32),
  };
}
