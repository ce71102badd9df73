import { sameList } from '../../base/same-list.ts';
import type { Uuid } from '../../base/uuid.ts';

/**
 * Interns broker and directory lists, since a large cluster has far fewer distinct lists than partitions.
 * Interning is best effort: recent lists are kept in a direct-mapped cache, and an evicted list is simply no
 * longer shared. Interned lists must not be modified.
 */
const CACHE_SLOTS = 8192;

const brokerLists: (readonly number[] | undefined)[] = [];
const directoryLists: (readonly Uuid[] | undefined)[] = [];

/** Returns a possibly shared array equal to `list`. */
export function internBrokers(list: readonly number[]): readonly number[] {
  let hash = list.length;
  // Multiplicative hashing with the 32-bit golden ratio constant.
  for (let i = 0; i < list.length; i++) hash = Math.imul(hash ^ (list[i] as number), 0x9e3779b1);
  return intern(brokerLists, hash, list);
}

/** Returns a possibly shared array equal to `list`. */
export function internDirectories(list: readonly Uuid[]): readonly Uuid[] {
  let hash = list.length;
  for (let i = 0; i < list.length; i++) {
    const id = list[i] as Uuid;
    // UUIDs are random, so hashing a prefix is enough. The multiplier is the 32-bit FNV prime.
    for (let j = 0; j < 6; j++) hash = Math.imul(hash ^ id.charCodeAt(j), 0x01000193);
  }
  return intern(directoryLists, Math.imul(hash, 0x9e3779b1), list);
}

function intern<T>(table: (readonly T[] | undefined)[], hash: number, list: readonly T[]): readonly T[] {
  // Fold the better-mixed high bits into the low bits that select the slot.
  const slot = (hash ^ (hash >>> 15)) & (CACHE_SLOTS - 1);
  const cached = table[slot];
  if (cached !== undefined && sameList(cached, list)) return cached;
  table[slot] = list;
  return list;
}
