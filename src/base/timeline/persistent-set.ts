import type { TimelineKey } from './key-hash.ts';
import { type MutableMap, PersistentMap } from './persistent-map.ts';

/**
 * An immutable set with structural sharing. Iteration order and complexity are the same as for
 * `PersistentMap`.
 */
export class PersistentSet<K extends TimelineKey> implements Iterable<K> {
  readonly #members: PersistentMap<K, true>;

  private constructor(members: PersistentMap<K, true>) {
    this.#members = members;
  }

  static empty<K extends TimelineKey>(): PersistentSet<K> {
    return new PersistentSet<K>(PersistentMap.empty());
  }

  static of<K extends TimelineKey>(members: Iterable<K>): PersistentSet<K> {
    const map = PersistentMap.empty<K, true>().toMutable();
    for (const member of members) map.set(member, true);
    return new PersistentSet(map.freeze());
  }

  get size(): number {
    return this.#members.size;
  }

  has(member: K): boolean {
    return this.#members.has(member);
  }

  /** Returns a set that includes `member`, or this set if it is already present. */
  add(member: K): PersistentSet<K> {
    const members = this.#members.set(member, true);
    return members === this.#members ? this : new PersistentSet(members);
  }

  /** Returns a set without `member`, or this set if it is absent. */
  delete(member: K): PersistentSet<K> {
    const members = this.#members.delete(member);
    return members === this.#members ? this : new PersistentSet(members);
  }

  /** Returns a mutable copy in O(1). */
  toMutable(): MutableSet<K> {
    return new MutableSet(this.#members.toMutable(), (members) => new PersistentSet(members));
  }

  forEach(visit: (member: K) => void): void {
    this.#members.forEach((_, member) => visit(member));
  }

  [Symbol.iterator](): IterableIterator<K> {
    return this.#members.keys();
  }
}

/** The copy-on-write counterpart of `PersistentSet`. */
export class MutableSet<K extends TimelineKey> {
  readonly #members: MutableMap<K, true>;
  readonly #toPersistent: (members: PersistentMap<K, true>) => PersistentSet<K>;

  /** Internal. Callers create a `MutableSet` with `PersistentSet.toMutable`. */
  constructor(
    members: MutableMap<K, true>,
    toPersistent: (members: PersistentMap<K, true>) => PersistentSet<K>,
  ) {
    this.#members = members;
    this.#toPersistent = toPersistent;
  }

  get size(): number {
    return this.#members.size;
  }

  add(member: K): void {
    this.#members.set(member, true);
  }

  delete(member: K): void {
    this.#members.delete(member);
  }

  /** Returns an immutable snapshot of the current members in O(1). */
  freeze(): PersistentSet<K> {
    return this.#toPersistent(this.#members.freeze());
  }
}
