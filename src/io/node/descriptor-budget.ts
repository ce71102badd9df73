import fs from 'node:fs';

/** Assumed on systems that do not report their limit. It leaves `MIN_CACHED_FILES` to the caches. */
const ASSUMED_LIMIT = 4096;
/** Connections cannot shrink the caches below this size, or below a quarter of a smaller limit. */
const MIN_CACHED_FILES = 1024;
/** Every open file pins about a kilobyte of kernel memory. */
const MAX_CACHED_FILES = 65_536;
const MIN_FILES_PER_CACHE = 8;
/**
 * Neither the reserve nor a quarter of the remaining descriptors is used for caching. They are for files that
 * are open briefly, for a burst of new connections, and for a program that embeds the broker.
 */
const RESERVED_DESCRIPTORS = 3072;
const CACHED_FRACTION = 3 / 4;

export interface BudgetedCache {
  /** Closes the files that exceed the cache's share. */
  trim(): void;
}

/** Divides the descriptors that connections leave free among the file caches of a process. */
export class DescriptorBudget {
  /** The current share of each cache. */
  filesPerCache = 0;
  readonly #limit: number;
  /** Only those that have open files, because every client has an unused disk. */
  readonly #caches = new Set<BudgetedCache>();
  #connectionCount = 0;

  constructor(limit: number) {
    this.#limit = limit;
    this.#divide();
  }

  addCache(cache: BudgetedCache): void {
    this.#caches.add(cache);
    this.#shrinkCaches();
  }

  removeCache(cache: BudgetedCache): void {
    this.#caches.delete(cache);
    this.#divide();
  }

  addConnection(): void {
    this.#connectionCount++;
    this.#shrinkCaches();
  }

  removeConnection(): void {
    this.#connectionCount--;
    this.#divide();
  }

  #shrinkCaches(): void {
    this.#divide();
    for (const cache of this.#caches) cache.trim();
  }

  #divide(): void {
    const spare = CACHED_FRACTION * (this.#limit - RESERVED_DESCRIPTORS - this.#connectionCount);
    const total = Math.max(Math.min(spare, MAX_CACHED_FILES), Math.min(this.#limit / 4, MIN_CACHED_FILES));
    this.filesPerCache = Math.max(Math.floor(total / Math.max(this.#caches.size, 1)), MIN_FILES_PER_CACHE);
  }
}

let budget: DescriptorBudget | null = null;

/** The limit applies to the process, so all brokers and clients in it share one budget. */
export function processDescriptorBudget(): DescriptorBudget {
  return (budget ??= new DescriptorBudget(openFileLimit()));
}

/** Node.js raises the soft limit to the hard limit at startup. */
function openFileLimit(): number {
  try {
    const [, soft] = /^Max open files +(\d+)/m.exec(fs.readFileSync('/proc/self/limits', 'utf8')) ?? [];
    return Number(soft ?? ASSUMED_LIMIT);
  } catch {
    return ASSUMED_LIMIT;
  }
}
