import { type MutableSet, PersistentSet } from '../../base/timeline/persistent-set.ts';

/** Largest set stored as an array. A broker rarely hosts more partitions of one topic than this. */
const MAX_ARRAY_SIZE = 32;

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
export class MemberSetBuilder {
  /** Used while the set is small. Never shared with an existing `MemberSet`. */
  #array: number[] = [];
  #set: MutableSet<number> | null = null;

  /** Does not modify `set`. */
  constructor(set: MemberSet) {
    if (set instanceof PersistentSet) this.#set = set.toMutable();
    else this.#array = [...membersOf(set)];
  }

  add(member: number): void {
    if (this.#set !== null) return this.#set.add(member);
    if (this.#array.includes(member)) return undefined;
    this.#array.push(member);
    if (this.#array.length > MAX_ARRAY_SIZE) this.#set = PersistentSet.of(this.#array).toMutable();
    return undefined;
  }

  delete(member: number): void {
    if (this.#set !== null) return this.#set.delete(member);
    const index = this.#array.indexOf(member);
    if (index >= 0) this.#array.splice(index, 1);
    return undefined;
  }

  /** Returns the resulting set. The builder must not be used afterwards. */
  build(): MemberSet {
    if (this.#set !== null) return this.#set.size === 0 ? null : this.#set.freeze();
    const [first] = this.#array;
    return this.#array.length > 1 ? this.#array : (first ?? null);
  }
}
