/** A persistent map key: a string, or a number other than NaN. -0 is treated as 0. */
export type TimelineKey = string | number;

/**
 * Returns a 32-bit hash that is stable across processes. Unsigned 32-bit integers hash to themselves, so that
 * dense IDs fill the trie evenly.
 */
export function hashKey(key: TimelineKey): number {
  return typeof key === 'string' ? hashString(key) : hashNumber(key);
}

/**
 * A total order over keys: numbers by value, then strings by UTF-16 code units. Used where hashes collide.
 */
export function compareKeys(a: TimelineKey, b: TimelineKey): number {
  if (typeof a !== typeof b) return typeof a === 'number' ? -1 : 1;
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * FNV-1a over the code units, with a final mix so that the low bits (the first trie level) depend on all
 * input.
 */
function hashString(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return (hash ^ (hash >>> 13)) >>> 0;
}

function hashNumber(value: number): number {
  if (value >>> 0 === value) return value;
  // Fold the high 32 bits into the low 32 bits.
  if (Number.isSafeInteger(value)) {
    return (value ^ Math.imul(Math.floor(value / 0x1_0000_0000), 0x9e3779b1)) >>> 0;
  }
  return hashString(String(value));
}
