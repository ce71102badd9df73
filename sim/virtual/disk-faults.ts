import type { Random } from '../../src/base/random.ts';

/**
 * The virtual disk operations that can be made to fail. `rollback` is the truncation after a failed append.
 */
export type DiskOperation =
  | 'open'
  | 'append'
  | 'rollback'
  | 'write'
  | 'read'
  | 'truncate'
  | 'flush'
  | 'flushDirectory'
  | 'rename'
  | 'remove'
  | 'list'
  | 'makeDirectory';

/** A rule that makes matching disk operations fail. */
export interface DiskFault {
  /** Defaults to all operations. */
  readonly operation?: DiskOperation | readonly DiskOperation[];
  /** Defaults to all paths. */
  readonly pathPrefix?: string;
  /** Additional filter on paths. */
  readonly matches?: (path: string) => boolean;
  /** System error code; `EIO` by default. */
  readonly code?: string;
  /** Probability that a matching call fails; 1 by default. */
  readonly probability?: number;
  /** Number of failures after which the fault is removed; unlimited by default. */
  readonly times?: number;
}

/** The active faults of a virtual disk. */
export class DiskFaults {
  readonly #random: Random;
  readonly #faults = new Map<number, { readonly fault: DiskFault; remaining: number }>();
  #nextId = 1;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Activates a fault and returns a function that removes it. */
  add(fault: DiskFault): () => void {
    const id = this.#nextId++;
    this.#faults.set(id, { fault, remaining: fault.times ?? Number.POSITIVE_INFINITY });
    return () => void this.#faults.delete(id);
  }

  clear(): void {
    this.#faults.clear();
  }

  /** Whether any fault matches the operation. Does not trigger the fault. */
  hasMatchingFault(operation: DiskOperation, path: string): boolean {
    return [...this.#faults.values()].some(({ fault }) => appliesTo(fault, operation, path));
  }

  /**
   * Returns the error code with which this call must fail, or null if it succeeds. A failure counts against
   * the fault's `times`.
   */
  trigger(operation: DiskOperation, path: string): string | null {
    for (const [id, entry] of this.#faults) {
      const { fault } = entry;
      if (!appliesTo(fault, operation, path)) continue;
      if (fault.probability !== undefined && !this.#random.chance(fault.probability)) continue;
      if (--entry.remaining <= 0) this.#faults.delete(id);
      return fault.code ?? 'EIO';
    }
    return null;
  }
}

function appliesTo(fault: DiskFault, operation: DiskOperation, path: string): boolean {
  if (fault.pathPrefix !== undefined && !path.startsWith(fault.pathPrefix)) return false;
  if (fault.matches?.(path) === false) return false;
  if (fault.operation === undefined) return true;
  return typeof fault.operation === 'string'
    ? fault.operation === operation
    : fault.operation.includes(operation);
}
