import { assert } from '../../../../base/assert.ts';

const NOBODY = -1;

/**
 * Picks the least and most loaded members as partitions move between them, without re-sorting. Members are
 * sorted by load once, and the range of equally loaded members is tracked at each end. Each member of a range
 * is picked once before any is picked again, so the load at either end changes by one at a time.
 */
export class Balancer {
  readonly #loads: Int32Array;
  #members: number[] = [];
  /** Exclusive end of the range of least loaded members. */
  #leastEnd = 0;
  #leastLoad = -1;
  #nextLeast = 0;
  /**
   * The most loaded members are in `[#mostLoadedStart, #mostLoadedEnd)`. Members after that range have no
   * partition to give up.
   */
  #mostStart = 0;
  #mostEnd = 0;
  #mostLoad = 1;
  #nextMost = -1;

  /** @param loads partition count per member, which the caller keeps up to date */
  constructor(loads: Int32Array) {
    this.#loads = loads;
  }

  /**
   * Resets the balancer to a non-empty set of members. Returns the difference between the highest and lowest
   * load.
   */
  begin(members: readonly number[]): number {
    assert(members.length > 0, 'balancer needs at least one member');
    this.#members = [...members].sort((a, b) => this.#load(a) - this.#load(b) || a - b);
    const count = this.#members.length;
    const least = this.#loadAt(0);
    const most = this.#loadAt(count - 1);
    this.#leastEnd = 0;
    this.#leastLoad = least - 1;
    this.#nextLeast = 0;
    this.#mostStart = count;
    this.#mostEnd = count;
    this.#mostLoad = most + 1;
    this.#nextMost = count - 1;
    return most - least;
  }

  /** Returns the member that should receive the next partition. */
  nextLeastLoaded(): number {
    if (this.#nextLeast >= this.#leastEnd) {
      this.#leastLoad++;
      while (this.#leastEnd < this.#members.length && this.#loadAt(this.#leastEnd) === this.#leastLoad) {
        this.#leastEnd++;
      }
      this.#nextLeast = 0;
    }
    return this.#members[this.#nextLeast++] as number;
  }

  /** Returns the member that should give up the next partition, or -1 if there is none. */
  nextMostLoaded(): number {
    if (this.#nextMost < this.#mostStart) {
      const isUsedUp = this.#mostEnd <= this.#mostStart && this.#mostStart > 0;
      this.#mostLoad = isUsedUp ? this.#loadAt(this.#mostStart - 1) : this.#mostLoad - 1;
      while (this.#mostStart > 0 && this.#loadAt(this.#mostStart - 1) === this.#mostLoad) this.#mostStart--;
      this.#nextMost = this.#mostEnd - 1;
    }
    return this.#nextMost < 0 ? NOBODY : (this.#members[this.#nextMost--] as number);
  }

  /** Excludes the member last returned by `nextMostLoaded` because it has no partition to give up. */
  excludeMostLoaded(): void {
    const at = this.#nextMost + 1;
    const last = this.#mostEnd - 1;
    const member = this.#members[at] as number;
    this.#members[at] = this.#members[last] as number;
    this.#members[last] = member;
    this.#mostEnd--;
  }

  /** True if the highest and the lowest load differ by at most one. */
  get isBalanced(): boolean {
    return this.#mostLoad - this.#leastLoad <= 1;
  }

  #load(member: number): number {
    return this.#loads[member] as number;
  }

  #loadAt(index: number): number {
    return this.#load(this.#members[index] as number);
  }
}
