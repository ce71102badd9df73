import { type TimelineKey, hashKey } from './key-hash.ts';
import {
  ABSENT,
  EMPTY_TRIE,
  TrieCursor,
  type TrieNode,
  type TrieOwner,
  trieChange,
  trieDelete,
  trieGet,
  trieSet,
} from './hash-trie.ts';

/** A 32-bit key hash function. Only tests override the default, `hashKey`. */
export type KeyHash = (key: TimelineKey) => number;

/** The read-only interface shared by `PersistentMap` and `MutableMap`. */
export interface MapView<K extends TimelineKey, V> extends Iterable<[K, V]> {
  readonly size: number;
  get(key: K): V | undefined;
  has(key: K): boolean;
  keys(): IterableIterator<K>;
  values(): IterableIterator<V>;
  /** Visits each entry in iteration order. Cheaper than using an iterator. */
  forEach(visit: (value: V, key: K) => void): void;
}

abstract class TrieMap<K extends TimelineKey, V> implements MapView<K, V> {
  protected root: TrieNode;
  protected readonly hash: KeyHash;
  #size: number;

  constructor(root: TrieNode, size: number, hash: KeyHash) {
    this.root = root;
    this.#size = size;
    this.hash = hash;
  }

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    const found = trieGet(this.root, this.hash(key), key);
    return found === ABSENT ? undefined : (found as V);
  }

  has(key: K): boolean {
    return trieGet(this.root, this.hash(key), key) !== ABSENT;
  }

  forEach(visit: (value: V, key: K) => void): void {
    const cursor = new TrieCursor(this.root);
    while (cursor.next()) visit(cursor.value as V, cursor.key as K);
  }

  *keys(): IterableIterator<K> {
    const cursor = new TrieCursor(this.root);
    while (cursor.next()) yield cursor.key as K;
  }

  *values(): IterableIterator<V> {
    const cursor = new TrieCursor(this.root);
    while (cursor.next()) yield cursor.value as V;
  }

  *[Symbol.iterator](): IterableIterator<[K, V]> {
    const cursor = new TrieCursor(this.root);
    while (cursor.next()) yield [cursor.key as K, cursor.value as V];
  }

  protected replaceContent(root: TrieNode, size: number): void {
    this.root = root;
    this.#size = size;
  }
}

/**
 * An immutable map. `set` and `delete` take O(log32 n) and return a new map that shares most nodes with the
 * original. Iteration order depends only on the keys, not on insertion order, and is the same in every
 * process.
 */
export class PersistentMap<K extends TimelineKey, V> extends TrieMap<K, V> {
  static empty<K extends TimelineKey, V>(hash: KeyHash = hashKey): PersistentMap<K, V> {
    return new PersistentMap<K, V>(EMPTY_TRIE, 0, hash);
  }

  /** If a key occurs more than once, the last value wins. */
  static of<K extends TimelineKey, V>(pairs: Iterable<readonly [K, V]>): PersistentMap<K, V> {
    const map = PersistentMap.empty<K, V>().toMutable();
    for (const [key, value] of pairs) map.set(key, value);
    return map.freeze();
  }

  /** Returns a map with `key` set to `value`, or this map if nothing changes. */
  set(key: K, value: V): PersistentMap<K, V> {
    const root = trieSet(this.root, this.hash(key), key, value, null, this.hash);
    return root === this.root ? this : new PersistentMap(root, this.size + trieChange.size, this.hash);
  }

  /** Returns a map without `key`, or this map if the key is absent. */
  delete(key: K): PersistentMap<K, V> {
    const root = trieDelete(this.root, this.hash(key), key, null);
    return root === this.root ? this : new PersistentMap(root, this.size + trieChange.size, this.hash);
  }

  /** Returns a mutable copy in O(1). */
  toMutable(): MutableMap<K, V> {
    return new MutableMap(this, this.root, this.hash);
  }
}

/**
 * A copy-on-write map with O(1) `freeze()`. Nodes created since the last freeze are updated in place; nodes
 * that a frozen map may share are copied first. The map must not be modified during iteration.
 */
export class MutableMap<K extends TimelineKey, V> extends TrieMap<K, V> {
  #owner: TrieOwner = {};
  /** Cached result of `freeze()`, or null if the map may have been modified since. */
  #frozen: PersistentMap<K, V> | null;

  /** Internal. Callers create a `MutableMap` with `PersistentMap.toMutable`. */
  constructor(frozen: PersistentMap<K, V>, root: TrieNode, hash: KeyHash) {
    super(root, frozen.size, hash);
    this.#frozen = frozen;
  }

  set(key: K, value: V): void {
    const root = trieSet(this.root, this.hash(key), key, value, this.#owner, this.hash);
    this.#frozen = null;
    this.replaceContent(root, this.size + trieChange.size);
  }

  /** Returns false if the key was absent. */
  delete(key: K): boolean {
    const root = trieDelete(this.root, this.hash(key), key, this.#owner);
    if (trieChange.size === 0) return false;
    this.#frozen = null;
    this.replaceContent(root, this.size - 1);
    return true;
  }

  /** Returns an immutable snapshot of the current contents in O(1). */
  freeze(): PersistentMap<K, V> {
    if (this.#frozen === null) {
      // A new owner token makes all existing nodes copy-on-write.
      this.#owner = {};
      this.#frozen = new PersistentMap<K, V>(this.root, this.size, this.hash);
    }
    return this.#frozen;
  }

  /**
   * Replaces the contents with those of `frozen` in O(1). It may come from any map with the same hash
   * function.
   */
  restore(frozen: PersistentMap<K, V>): void {
    this.#owner = {};
    this.#frozen = frozen;
    this.replaceContent(frozen.toMutable().root, frozen.size);
  }
}
