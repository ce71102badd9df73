import { RE2JS } from 're2js';
import { type JavaRegex, translateJavaRegex } from '../base/java-regex.ts';

interface Match {
  readonly start: number;
  /** Index 0 is the entire match. */
  readonly groups: readonly (string | undefined)[];
}

interface Matcher {
  matchWhole(text: string): Match | null;
  findAll(text: string): Match[];
}

/** Matches an escaped character, a group number or a group name in a replacement string. */
const REFERENCE = /\\(.)|\$(\d+)|\$\{([^}]*)\}/gs;

/** The Java regular expression and replacement string of a principal mapping rule. */
export class RulePattern {
  readonly #matcher: Matcher;
  readonly #groupNames: JavaRegex['groupNames'];
  readonly #replacement: string;

  /** @throws Error if the pattern or the replacement is invalid */
  constructor(pattern: string, replacement = '') {
    const regex = translatePattern(pattern);
    for (const [, , , name] of replacement.matchAll(REFERENCE))
      if (name !== undefined && !regex.groupNames.has(name))
        throw new Error(`"${pattern}" has no group named ${name}`);
    this.#matcher = createMatcher(regex);
    this.#groupNames = regex.groupNames;
    this.#replacement = replacement;
  }

  /** Whether the pattern matches the entire string. */
  matches(text: string): boolean {
    return this.#matcher.matchWhole(text) !== null;
  }

  /** Expands the replacement with the groups of a match of the entire string. Returns null without one. */
  replaceWhole(text: string): string | null {
    const match = this.#matcher.matchWhole(text);
    return match === null ? null : expand(this.#replacement, match.groups, this.#groupNames);
  }

  replace(text: string, occurrences: 'first' | 'all'): string {
    let result = '';
    let end = 0;
    for (const { start, groups } of this.#matcher.findAll(text)) {
      result += text.slice(end, start) + expand(this.#replacement, groups, this.#groupNames);
      end = start + (groups[0] ?? '').length;
      if (occurrences === 'first') break;
    }
    return result + text.slice(end);
  }
}

function translatePattern(pattern: string): JavaRegex {
  try {
    return translateJavaRegex(pattern);
  } catch (cause) {
    throw new Error(`"${pattern}" is not a supported regular expression: ${(cause as Error).message}`, {
      cause,
    });
  }
}

/** RE2 runs in linear time, so it is used whenever it can express the pattern. */
function createMatcher(regex: JavaRegex): Matcher {
  if (regex.re2 === null) return regExpMatcher(regex);
  let compiled: RE2JS;
  try {
    compiled = RE2JS.compile(regex.re2);
  } catch {
    // RE2 limits repetition counts.
    return regExpMatcher(regex);
  }
  return {
    matchWhole(text) {
      const matcher = compiled.matcher(text);
      return matcher.matches() ? currentMatch(matcher) : null;
    },
    findAll(text) {
      const matcher = compiled.matcher(text);
      const matches: Match[] = [];
      while (matcher.find()) matches.push(currentMatch(matcher));
      return matches;
    },
  };
}

function currentMatch(matcher: ReturnType<RE2JS['matcher']>): Match {
  const length = matcher.groupCount() + 1;
  return { start: matcher.start(), groups: Array.from({ length }, (_, i) => matcher.group(i) ?? undefined) };
}

function regExpMatcher({ javascript, groupCount }: JavaRegex): Matcher {
  const anchored = new RegExp(`^(?:${javascript})$`, 'v');
  const global = new RegExp(javascript, 'gv');
  const toMatch = (match: RegExpExecArray): Match => ({
    start: match.index,
    groups: [match[0], ...Array.from({ length: groupCount }, (_, i) => match.groups?.[`g${i + 1}`])],
  });
  return {
    matchWhole(text) {
      const match = anchored.exec(text);
      return match === null ? null : toMatch(match);
    },
    findAll: (text) => [...text.matchAll(global)].map(toMatch),
  };
}

/**
 * Expands a replacement string in Java's notation. `${name}` and `$1` refer to groups, using the longest run
 * of digits that names an existing group, and a backslash escapes the next character. A reference to a
 * nonexistent group number is left unchanged.
 */
function expand(replacement: string, groups: Match['groups'], names: JavaRegex['groupNames']): string {
  return replacement.replace(REFERENCE, (reference, literal?: string, digits?: string, name?: string) => {
    if (name !== undefined) return groups[names.get(name) ?? -1] ?? '';
    if (digits === undefined) return literal ?? '';
    for (let length = digits.length; length > 0; length--) {
      const group = Number(digits.slice(0, length));
      if (group < groups.length) return (groups[group] ?? '') + digits.slice(length);
    }
    return reference;
  });
}
