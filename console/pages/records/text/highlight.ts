/** Returns a pattern that matches `term` literally, or null for an empty term. */
export function literalPattern(term: string, ignoreCase: boolean): RegExp | null {
  if (term === '') return null;
  return new RegExp(`(${term.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, ignoreCase ? 'gi' : 'g');
}

/** Returns the position of the first match at or after `from`, wrapping around, or -1. */
export function findNext(text: string, pattern: RegExp, from: number): number {
  pattern.lastIndex = from;
  return pattern.exec(text)?.index ?? text.search(pattern);
}
