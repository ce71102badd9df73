import { printable } from '../../base/printable.ts';

export type NameMatcher = (topic: string) => boolean;

const MAX_PATTERN_LENGTH = 249;
const VALID_PATTERN = /^[\w.*-]+$/;
/** `.*` and `logs-.*` are well-formed, but would match none of the topics that their author means. */
const REGEX_WILDCARD = /(^|[_-])\.\*/;

/** Compiles comma-separated names in which `*` matches any characters, or returns what is wrong with them. */
export function compileNamePatterns(text: string): NameMatcher | string {
  const names = new Set<string>();
  const wildcards: string[][] = [];
  for (const element of text.trim() === '' ? [] : text.split(',')) {
    const pattern = element.trim();
    if (pattern.length > MAX_PATTERN_LENGTH || !VALID_PATTERN.test(pattern) || REGEX_WILDCARD.test(pattern))
      return (
        `"${printable(pattern, MAX_PATTERN_LENGTH)}" is not a valid pattern; use topic names with * as the ` +
        'wildcard, such as orders,logs-*, not regular expressions'
      );
    if (pattern.includes('*')) wildcards.push(pattern.split('*'));
    else names.add(pattern);
  }
  return (topic) => names.has(topic) || wildcards.some((literals) => matches(literals, topic));
}

/** The leftmost occurrence of each literal leaves the most room for the rest, so this never backtracks. */
function matches(literals: readonly string[], topic: string): boolean {
  const prefix = literals[0] ?? '';
  const suffix = literals.at(-1) ?? '';
  if (!topic.startsWith(prefix) || !topic.endsWith(suffix)) return false;
  let position = prefix.length;
  for (let i = 1; i < literals.length - 1; i++) {
    const literal = literals[i] ?? '';
    const found = topic.indexOf(literal, position);
    if (found < 0) return false;
    position = found + literal.length;
  }
  return position <= topic.length - suffix.length;
}
