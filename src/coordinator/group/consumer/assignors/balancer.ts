import { assert } from '../../../../base/assert.ts';

const NO_MEMBER = -1;

/**
 * Picks the least and most loaded members as partitions move between them, without re-sorting. Members are
 * sorted by load once, and the range of equally loaded members is tracked at each end. Each member of a range
 * is picked once before any is picked again, so the load at either end changes by one at a time.
 */
export class Balancer {
  readonly #loads: Int32Array;
  #members: number[] = [];
  /** Exclusive end of the range of least loaded members. */
  #leastLoadedEnd = 0;
  #minLoad = -1;
  #nextLeastLoadedIndex = 0;
  /**
   * The most loaded members are in `[#mostLoadedStart, #mostLoadedEnd)`. Members after that range have no
   * partition to give up.
   */
  #mostLoadedStart = 0;
  #mostLoadedEnd = 0;
  #maxLoad = 1;
  #nextMostLoadedIndex = -1;

  /** @param loads partition count per member, which the caller keeps up to date */
  constructor(loads: Int32Array) {
    this.#loads = loads;
  }

  /**
   * Resets the balancer to a non-empty set of members. Returns the difference between the highest and lowest
   * load.
   */
  reset(members: readonly number[]): number {
    assert(members.length > 0, 'balancer needs at least one member');
    this.#members = [...members].sort((a, b) => this.#load(a) - this.#load(b) || a - b);
    const count = this.#members.length;
    const minLoad = this.#loadAt(0);
    const maxLoad = this.#loadAt(count - 1);
    // Both ranges start empty, with loads one beyond the extremes, so that the first pick at each end fills
    // its range.
    this.#leastLoadedEnd = 0;
    this.#minLoad = minLoad - 1;
    this.#nextLeastLoadedIndex = 0;
    this.#mostLoadedStart = count;
    this.#mostLoadedEnd = count;
    this.#maxLoad = maxLoad + 1;
    this.#nextMostLoadedIndex = count - 1;
    return maxLoad - minLoad;
  }

  /** Returns the member that should receive the next partition. */
  nextLeastLoaded(): number {
    if (this.#nextLeastLoadedIndex >= this.#leastLoadedEnd) {
      // Every member of the range has received a partition, so extend the range to the members with the next
      // load.
      this.#minLoad++;
      while (
        this.#leastLoadedEnd < this.#members.length &&
        this.#loadAt(this.#leastLoadedEnd) === this.#minLoad
      ) {
        this.#leastLoadedEnd++;
      }
      this.#nextLeastLoadedIndex = 0;
    }
    return this.#members[this.#nextLeastLoadedIndex++] as number;
  }

  /** Returns the member that should give up the next partition, or -1 if there is none. */
  nextMostLoaded(): number {
    if (this.#nextMostLoadedIndex < this.#mostLoadedStart) {
      // Every member of the range has given up a partition or was excluded, so extend the range to the next
      // lower load.
      const isRangeEmpty = this.#mostLoadedEnd <= this.#mostLoadedStart && this.#mostLoadedStart > 0;
      this.#maxLoad = isRangeEmpty ? this.#loadAt(this.#mostLoadedStart - 1) : this.#maxLoad - 1;
      while (this.#mostLoadedStart > 0 && this.#loadAt(this.#mostLoadedStart - 1) === this.#maxLoad)
        this.#mostLoadedStart--;
      this.#nextMostLoadedIndex = this.#mostLoadedEnd - 1;
    }
    return this.#nextMostLoadedIndex < 0 ? NO_MEMBER : (this.#members[this.#nextMostLoadedIndex--] as number);
  }

  /** Excludes the member last returned by `nextMostLoaded` because it has no partition to give up. */
  excludeMostLoaded(): void {
    const index = this.#nextMostLoadedIndex + 1;
    const last = this.#mostLoadedEnd - 1;
    const member = this.#members[index] as number;
    this.#members[index] = this.#members[last] as number;
    this.#members[last] = member;
    this.#mostLoadedEnd--;
  }

  /**
   * True if the loads of the most and least loaded ranges differ by at most one. The ranges are updated only
   * when a member is picked.
   */
  get isBalanced(): boolean {
    return this.#maxLoad - this.#minLoad <= 1;
  }

  #load(member: number): number {
    return this.#loads[member] as number;
  }

  #loadAt(index: number): number {
    return this.#load(this.#members[index] as number);
  }
}
