import { type DiskCapacity, isOpen, type PlacementGoal } from './placement.ts';

/** The share of a machine's free space that a plan may fill. The rest is left for new records. */
const MAX_FREE_SPACE_SHARE = 0.9;
/** A full machine is relieved until its usage is this far below the maximum. */
const RELIEF_MARGIN = 0.1;
/** If all machines are fairly full, balancing may exceed the usage of the emptiest by this much. */
const BALANCE_MARGIN = 0.05;

export interface Volume {
  readonly totalBytes: number;
  readonly usableBytes: number;
}

/** Combines the volumes of a broker's log directories. Returns undefined if none reports its size. */
export function diskCapacity(directories: readonly Volume[]): DiskCapacity | undefined {
  // Directories that report the same figures share a volume, whose space must be counted once.
  const distinct = new Map(directories.map((each) => [`${each.totalBytes}/${each.usableBytes}`, each]));
  const volumes = [...distinct.values()].filter(({ totalBytes }) => totalBytes > 0);
  if (volumes.length === 0) return undefined;
  return {
    totalBytes: volumes.reduce((sum, { totalBytes }) => sum + totalBytes, 0),
    usedBytes: volumes.reduce((sum, { totalBytes, usableBytes }) => sum + totalBytes - usableBytes, 0),
    // A broker spreads new replicas over its directories by count, so the fullest volume sets the limit.
    freeBytes: Math.min(...volumes.map(({ usableBytes }) => usableBytes)) * volumes.length,
  };
}

interface MachineSpace {
  readonly totalBytes: number;
  /** Once the plan is complete. */
  usedBytes: number;
  /** What the machine can still receive. Departing replicas do not count, because they are deleted last. */
  availableBytes: number;
  /** The usage that only a repair may exceed. */
  ceilingBytes: number;
}

/** Tracks the disk space of the machines while a plan changes. All methods take broker IDs. */
export class DiskSpace {
  readonly #spaces = new Map<number, MachineSpace>();
  readonly #goal: PlacementGoal;

  constructor(goal: PlacementGoal) {
    this.#goal = goal;
    const ceilingShare = (goal.limits?.maxDiskShare ?? Infinity) - RELIEF_MARGIN;
    for (const workers of Map.groupBy(goal.brokers, ({ id }) => goal.machines?.get(id) ?? id).values()) {
      const [disk] = workers.flatMap((worker) => worker.disk ?? []).sort((a, b) => a.freeBytes - b.freeBytes);
      if (disk === undefined) continue;
      const space = {
        totalBytes: disk.totalBytes,
        usedBytes: disk.usedBytes,
        availableBytes: Math.floor(disk.freeBytes * MAX_FREE_SPACE_SHARE),
        ceilingBytes: disk.totalBytes * ceilingShare,
      };
      for (const { id } of workers) this.#spaces.set(id, space);
    }
  }

  availableBytes(id: number): number {
    return Math.max(0, this.#spaces.get(id)?.availableBytes ?? Number.MAX_SAFE_INTEGER);
  }

  /** Null if unknown. */
  usedShare(id: number): number | null {
    const space = this.#spaces.get(id);
    return space === undefined ? null : space.usedBytes / space.totalBytes;
  }

  isFull(id: number): boolean {
    return (this.usedShare(id) ?? 0) > (this.#goal.limits?.maxDiskShare ?? Infinity);
  }

  /** The bytes by which the machine is above its ceiling, or below it if negative. */
  excessBytes(id: number): number {
    const space = this.#spaces.get(id);
    return space === undefined ? -Infinity : space.usedBytes - space.ceilingBytes;
  }

  /**
   * @param sizeBytes negative for a replica that leaves
   * @param isCopy whether the plan creates the replica
   */
  add(id: number, sizeBytes: number, isCopy: boolean): void {
    const space = this.#spaces.get(id);
    if (space === undefined) return;
    space.usedBytes += sizeBytes;
    if (isCopy) space.availableBytes -= sizeBytes;
  }

  /** Lets a machine above its ceiling exchange replicas, and keeps a uniformly full cluster balanceable. */
  raiseCeilingsForBalancing(): void {
    const shares = this.#goal.brokers.filter(isOpen).map(({ id }) => this.usedShare(id) ?? 0);
    const share = Math.min(...shares) + BALANCE_MARGIN;
    for (const space of this.#spaces.values())
      space.ceilingBytes = Math.max(space.ceilingBytes, space.usedBytes, space.totalBytes * share);
  }
}
