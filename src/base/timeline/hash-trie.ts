import { assert } from '../assert.ts';
import { type TimelineKey, compareKeys } from './key-hash.ts';

/**
 * The hash trie behind the persistent maps. It is 32-way and consumes five hash bits per level, lowest first.
 * A `Branch` stores its key-value pairs and its children in separate dense arrays, each indexed by the
 * population count of a bitmap (the CHAMP layout; Steindorfer and Vinju, OOPSLA 2015). Keys with identical
 * hashes share a `Collision` node below the last level.
 *
 * The representation is canonical: a child left with a single pair is inlined into its parent, so equal
 * contents yield the same trie and iteration order regardless of the order of updates.
 *
 * A node is updated in place if its `owner` matches the caller's, and copied otherwise.
 */
export type TrieNode = Branch | Collision;

/** A token, compared by identity, that grants the right to update a node in place. */
export type TrieOwner = object;

const BITS_PER_LEVEL = 5;
const HASH_BITS = 32;

class Branch {
  pairMap: number;
  childMap: number;
  /** Alternating keys and values. */
  pairs: unknown[];
  children: TrieNode[];
  owner: TrieOwner | null;

  constructor(
    pairMap: number,
    childMap: number,
    pairs: unknown[],
    children: TrieNode[],
    owner: TrieOwner | null,
  ) {
    this.pairMap = pairMap;
    this.childMap = childMap;
    this.pairs = pairs;
    this.children = children;
    this.owner = owner;
  }
}

class Collision {
  /** Alternating keys and values, sorted by `compareKeys`. Holds at least two pairs. */
  pairs: unknown[];
  owner: TrieOwner | null;

  constructor(pairs: unknown[], owner: TrieOwner | null) {
    this.pairs = pairs;
    this.owner = owner;
  }
}

/** Shared by all branches that have no pairs or no children, which is the common case. Never mutated. */
const EMPTY_ARRAY: never[] = [];

export const EMPTY_TRIE: TrieNode = new Branch(0, 0, EMPTY_ARRAY, EMPTY_ARRAY, null);

/**
 * The size change (+1, 0 or -1) made by the last `trieSet` or `trieDelete`. Shared, so read it immediately.
 */
export const trieChange = { size: 0 };

/** Sentinel for a missing key, since `undefined` is a valid value. */
export const ABSENT: unique symbol = Symbol('absent');

/** Returns the value for `key`, or `ABSENT`. */
export function trieGet(root: TrieNode, hash: number, key: TimelineKey): unknown {
  let node = root;
  for (let shift = 0; node instanceof Branch; shift += BITS_PER_LEVEL) {
    const bit = bitAt(hash, shift);
    if ((node.pairMap & bit) !== 0) {
      const index = 2 * rank(node.pairMap, bit);
      return node.pairs[index] === key ? node.pairs[index + 1] : ABSENT;
    }
    if ((node.childMap & bit) === 0) return ABSENT;
    node = node.children[rank(node.childMap, bit)] as TrieNode;
  }
  for (let index = 0; index < node.pairs.length; index += 2) {
    if (node.pairs[index] === key) return node.pairs[index + 1];
  }
  return ABSENT;
}

/**
 * Returns the trie with `key` set to `value`. The result is `root` itself if nothing changes or if `root` is
 * updated in place. `hashOf` rehashes an existing key that has to move down a level.
 */
export function trieSet(
  root: TrieNode,
  hash: number,
  key: TimelineKey,
  value: unknown,
  owner: TrieOwner | null,
  hashOf: (key: TimelineKey) => number,
): TrieNode {
  trieChange.size = 0;
  return setInNode(root, 0, { hash, key, value, owner, hashOf });
}

/**
 * Returns the trie without `key`. The result is `root` itself if the key is absent or if `root` is updated in
 * place.
 */
export function trieDelete(
  root: TrieNode,
  hash: number,
  key: TimelineKey,
  owner: TrieOwner | null,
): TrieNode {
  trieChange.size = 0;
  return deleteInNode(root, 0, hash, key, owner);
}

/** Iterates over the pairs of a trie. The trie must not be updated in place during iteration. */
export class TrieCursor {
  key: TimelineKey = 0;
  value: unknown = undefined;
  readonly #nodes: TrieNode[] = [];
  readonly #positions: number[] = [];

  constructor(root: TrieNode) {
    this.#nodes.push(root);
    this.#positions.push(0);
  }

  /**
   * Advances `key` and `value` to the next pair, or returns false at the end. Visits pairs before children.
   */
  next(): boolean {
    for (let top = this.#nodes.length - 1; top >= 0; top = this.#nodes.length - 1) {
      const node = this.#nodes[top] as TrieNode;
      const position = this.#positions[top] as number;
      const pairCount = node.pairs.length / 2;
      this.#positions[top] = position + 1;
      if (position < pairCount) {
        this.key = node.pairs[2 * position] as TimelineKey;
        this.value = node.pairs[2 * position + 1];
        return true;
      }
      const child = node instanceof Branch ? node.children[position - pairCount] : undefined;
      if (child === undefined) {
        this.#nodes.pop();
        this.#positions.pop();
      } else {
        this.#nodes.push(child);
        this.#positions.push(0);
      }
    }
    return false;
  }
}

interface Insertion {
  readonly hash: number;
  readonly key: TimelineKey;
  readonly value: unknown;
  readonly owner: TrieOwner | null;
  readonly hashOf: (key: TimelineKey) => number;
}

function setInNode(node: TrieNode, shift: number, insertion: Insertion): TrieNode {
  if (node instanceof Collision) return setInCollision(node, insertion);
  const { hash, key, value, owner } = insertion;
  const bit = bitAt(hash, shift);
  if ((node.pairMap & bit) !== 0) {
    const index = 2 * rank(node.pairMap, bit);
    const existingKey = node.pairs[index] as TimelineKey;
    if (existingKey !== key) return splitPair(node, shift, bit, insertion);
    if (Object.is(node.pairs[index + 1], value)) return node;
    const target = ensureOwned(node, owner);
    target.pairs[index + 1] = value;
    return target;
  }
  if ((node.childMap & bit) !== 0) {
    const index = rank(node.childMap, bit);
    const child = node.children[index] as TrieNode;
    const updatedChild = setInNode(child, shift + BITS_PER_LEVEL, insertion);
    if (updatedChild === child) return node;
    const target = ensureOwned(node, owner);
    target.children[index] = updatedChild;
    return target;
  }
  trieChange.size = 1;
  const target = ensureOwned(node, owner);
  target.pairs = target.pairs.toSpliced(2 * rank(node.pairMap, bit), 0, key, value);
  target.pairMap |= bit;
  return target;
}

/** Moves the existing pair and the new pair, which both map to `bit`, into a new child of `node`. */
function splitPair(node: Branch, shift: number, bit: number, insertion: Insertion): TrieNode {
  const index = 2 * rank(node.pairMap, bit);
  const existingKey = node.pairs[index] as TimelineKey;
  const existing: Insertion = {
    ...insertion,
    hash: insertion.hashOf(existingKey),
    key: existingKey,
    value: node.pairs[index + 1],
  };
  const child = mergePairs(existing, insertion, shift + BITS_PER_LEVEL);
  trieChange.size = 1;
  const target = ensureOwned(node, insertion.owner);
  target.pairs = target.pairs.length === 2 ? EMPTY_ARRAY : target.pairs.toSpliced(index, 2);
  target.pairMap &= ~bit;
  target.children = target.children.toSpliced(rank(node.childMap, bit), 0, child);
  target.childMap |= bit;
  return target;
}

/** Builds the subtree for two pairs whose hashes agree in all bits below `shift`. */
function mergePairs(a: Insertion, b: Insertion, shift: number): TrieNode {
  if (shift >= HASH_BITS) {
    const [low, high] = compareKeys(a.key, b.key) < 0 ? [a, b] : [b, a];
    return new Collision([low.key, low.value, high.key, high.value], b.owner);
  }
  const bitOfA = bitAt(a.hash, shift);
  const bitOfB = bitAt(b.hash, shift);
  if (bitOfA === bitOfB) {
    return new Branch(0, bitOfA, EMPTY_ARRAY, [mergePairs(a, b, shift + BITS_PER_LEVEL)], b.owner);
  }
  // Compare as unsigned, since bit 31 is negative as an int32.
  const [low, high] = bitOfA >>> 0 < bitOfB >>> 0 ? [a, b] : [b, a];
  return new Branch(bitOfA | bitOfB, 0, [low.key, low.value, high.key, high.value], EMPTY_ARRAY, b.owner);
}

function setInCollision(node: Collision, insertion: Insertion): TrieNode {
  const { key, value, owner } = insertion;
  let index = 0;
  while (index < node.pairs.length && compareKeys(node.pairs[index] as TimelineKey, key) < 0) index += 2;
  const exists = index < node.pairs.length && node.pairs[index] === key;
  if (exists && Object.is(node.pairs[index + 1], value)) return node;
  const target = owner !== null && node.owner === owner ? node : new Collision(node.pairs.slice(), owner);
  if (exists) {
    target.pairs[index + 1] = value;
  } else {
    target.pairs = target.pairs.toSpliced(index, 0, key, value);
    trieChange.size = 1;
  }
  return target;
}

function deleteInNode(
  node: TrieNode,
  shift: number,
  hash: number,
  key: TimelineKey,
  owner: TrieOwner | null,
): TrieNode {
  if (node instanceof Collision) return deleteInCollision(node, key, owner);
  const bit = bitAt(hash, shift);
  if ((node.pairMap & bit) !== 0) {
    const index = 2 * rank(node.pairMap, bit);
    if (node.pairs[index] !== key) return node;
    trieChange.size = -1;
    const target = ensureOwned(node, owner);
    target.pairs = target.pairs.toSpliced(index, 2);
    target.pairMap &= ~bit;
    return target;
  }
  if ((node.childMap & bit) === 0) return node;
  const index = rank(node.childMap, bit);
  const child = node.children[index] as TrieNode;
  const updatedChild = deleteInNode(child, shift + BITS_PER_LEVEL, hash, key, owner);
  // Check the size rather than identity, because a child that we own is updated in place.
  if (trieChange.size === 0) return node;
  const target = ensureOwned(node, owner);
  if (
    updatedChild.pairs.length === 2 &&
    (updatedChild instanceof Collision || updatedChild.children.length === 0)
  ) {
    // The child has a single pair left. Inline it to keep the trie canonical.
    target.children = target.children.toSpliced(index, 1);
    target.childMap &= ~bit;
    target.pairs = target.pairs.toSpliced(
      2 * rank(node.pairMap, bit),
      0,
      updatedChild.pairs[0],
      updatedChild.pairs[1],
    );
    target.pairMap |= bit;
  } else {
    assert(
      updatedChild.pairs.length > 0 || (updatedChild as Branch).children.length > 0,
      'a trie child must not be empty',
    );
    target.children[index] = updatedChild;
  }
  return target;
}

function deleteInCollision(node: Collision, key: TimelineKey, owner: TrieOwner | null): TrieNode {
  const index = node.pairs.indexOf(key);
  // `indexOf` may have matched a value. Keys are at even indexes only.
  const position = index % 2 === 0 ? index : indexOfKey(node, key);
  if (position < 0) return node;
  trieChange.size = -1;
  return new Collision(node.pairs.toSpliced(position, 2), owner);
}

function indexOfKey(node: Collision, key: TimelineKey): number {
  for (let index = 0; index < node.pairs.length; index += 2) if (node.pairs[index] === key) return index;
  return -1;
}

/** Returns `node` if `owner` may update it in place, and otherwise a copy that belongs to `owner`. */
function ensureOwned(node: Branch, owner: TrieOwner | null): Branch {
  if (owner !== null && node.owner === owner) return node;
  return new Branch(node.pairMap, node.childMap, copyOf(node.pairs), copyOf(node.children), owner);
}

function copyOf<T>(list: T[]): T[] {
  return list.length === 0 ? EMPTY_ARRAY : list.slice();
}

function bitAt(hash: number, shift: number): number {
  return 1 << ((hash >>> shift) & 31);
}

/** Returns the number of set bits in `map` below `bit`. */
function rank(map: number, bit: number): number {
  let bits = map & (bit - 1);
  bits -= (bits >>> 1) & 0x55555555;
  bits = (bits & 0x33333333) + ((bits >>> 2) & 0x33333333);
  return Math.imul((bits + (bits >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
