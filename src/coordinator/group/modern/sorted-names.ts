/** True if two sorted lists are equal. */
export function sameNames(a: readonly string[], b: readonly string[]): boolean {
  return a === b || (a.length === b.length && a.every((name, i) => name === b[i]));
}

/** Sorts and deduplicates the names. Returns the input array if it is already in that form. */
export function sortedNames(names: readonly string[]): readonly string[] {
  for (let i = 1; i < names.length; i++) {
    if ((names[i - 1] as string) >= (names[i] as string)) return [...new Set(names)].sort();
  }
  return names;
}

/** Binary search in a list returned by `sortedNames`. */
export function hasName(names: readonly string[], name: string): boolean {
  let start = 0;
  let end = names.length;
  while (start < end) {
    const middle = (start + end) >>> 1;
    const found = names[middle] as string;
    if (found === name) return true;
    if (found < name) start = middle + 1;
    else end = middle;
  }
  return false;
}
