import { type MutableSet, PersistentSet } from '../base/timeline-set.ts';

/** Largest set stored as an array. A broker rarely hosts more partitions of one topic than this. */
const MAX_LISTED = 32;

/**
 * A memory-efficient immutable set of partition ids. The empty set is null, and the common case of a single
 * member is stored as a plain number.
 */
export type MemberSet = number | readonly number[] | PersistentSet<number> | null;

export function membersOf(set: MemberSet): Iterable<number> {
  if (set === null) return [];
  return typeof set === 'number' ? [set] : set;
}

/** Mutable builder for a `MemberSet`, which avoids a copy per change. */
export class MemberSetEdit {
  /** Used while the set is small. Never shared with an existing `MemberSet`. */
  #few: number[] = [];
  #many: MutableSet<number> | null = null;

  /** Does not modify `set`. */
  constructor(set: MemberSet) {
    if (set instanceof PersistentSet) this.#many = set.toMutable();
    else this.#few = [...membersOf(set)];
  }

  add(member: number): void {
    if (this.#many !== null) return this.#many.add(member);
    if (this.#few.includes(member)) return undefined;
    this.#few.push(member);
    if (this.#few.length > MAX_LISTED) this.#many = PersistentSet.of(this.#few).toMutable();
    return undefined;
  }

  delete(member: number): void {
    if (this.#many !== null) return this.#many.delete(member);
    const at = this.#few.indexOf(member);
    if (at >= 0) this.#few.splice(at, 1);
    return undefined;
  }

  /** Returns the resulting set. The builder must not be used afterwards. */
  finish(): MemberSet {
    if (this.#many !== null) return this.#many.size === 0 ? null : this.#many.freeze();
    const [first] = this.#few;
    return this.#few.length > 1 ? this.#few : (first ?? null);
  }
}
