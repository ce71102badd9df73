/** Maps client certificates to principals according to `ssl.principal.mapping.rules` (KIP-371). */
import { RE2JS } from 're2js';
import { BrokerError } from '../../base/broker-error.ts';
import { type JavaRegex, translateJavaRegex } from '../../base/java-regex.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';

/** The principal of a TLS client that presents no certificate. */
export const ANONYMOUS = 'User:ANONYMOUS';

/** Maps a distinguished name to a user name, or returns null if the rule does not apply. */
type Rule = (distinguishedName: string) => string | null;

interface Match {
  readonly start: number;
  /** Index 0 is the entire match. */
  readonly groups: readonly (string | undefined)[];
}

const RULES = 'ssl.principal.mapping.rules';
/** Matches an escaped character, a group number or a group name in a replacement string. */
const REFERENCE = /\\(.)|\$(\d+)|\$\{([^}]*)\}/gs;
const KEEP: Rule = (distinguishedName) => distinguishedName;

/**
 * Returns a function that maps a certificate subject to a principal such as `User:CN=anna,O=x`. The subject
 * is undefined for a client without a certificate. The function returns null if no rule applies, in which
 * case the client must be rejected.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function principalOf(
  config: BrokerConfig,
  listenerName: string,
): (subject: string | undefined) => string | null {
  let rules: readonly Rule[];
  try {
    rules = parseMappingRules(config.getForListener(listenerName, RULES));
  } catch (error) {
    throw new BrokerError('CONFIG_INVALID', config.complaint(RULES, (error as Error).message));
  }
  return (subject) => {
    if (subject === undefined) return ANONYMOUS;
    for (const rule of rules) {
      const name = rule(subject);
      if (name !== null) return `User:${name}`;
    }
    return null;
  };
}

/**
 * Parses a comma-separated list of rules, each either `DEFAULT` or `RULE:pattern/replacement/` with an
 * optional `L` or `U` suffix. Empty entries are ignored.
 * @throws Error if a rule is invalid.
 */
export function parseMappingRules(text: string): Rule[] {
  const rules: Rule[] = [];
  for (let at = 0; at < text.length; ) {
    const rest = text.slice(at);
    const begin = /^[\s,]*/.exec(rest)?.[0].length ?? 0;
    const found =
      /^RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)\s*(?=,|$)/s.exec(rest.slice(begin)) ??
      /^DEFAULT\s*(?=,|$)/.exec(rest.slice(begin));
    if (found === null && begin < rest.length) {
      const [rule = ''] = rest.slice(begin).split(/,\s*(?=RULE:|DEFAULT)/);
      throw new Error(
        `"${rule.trim()}" is not a valid rule; expected DEFAULT or RULE:pattern/replacement/ with an ` +
          'optional L or U suffix',
      );
    }
    if (found !== null) {
      const [, pattern, replacement = '', letters = ''] = found;
      rules.push(pattern === undefined ? KEEP : mappingRule(pattern, replacement, letters));
    }
    at += begin + (found?.[0].length ?? 0);
  }
  return rules;
}

function mappingRule(pattern: string, replacement: string, letters: string): Rule {
  const regex = translated(pattern);
  const matchesOf = matcher(regex);
  for (const [, , , name] of replacement.matchAll(REFERENCE))
    if (name !== undefined && !regex.groupNames.has(name))
      throw new Error(`"${pattern}" has no group named ${name}`);
  return (distinguishedName) => {
    const matches = matchesOf(distinguishedName);
    if (matches === null) return null;
    let name = '';
    let end = 0;
    for (const { start, groups } of matches) {
      name += distinguishedName.slice(end, start) + expand(replacement, groups, regex.groupNames);
      end = start + (groups[0] ?? '').length;
    }
    name += distinguishedName.slice(end);
    if (letters === '') return name;
    return letters === 'L' ? name.toLowerCase() : name.toUpperCase();
  };
}

function translated(pattern: string): JavaRegex {
  try {
    return translateJavaRegex(pattern);
  } catch (cause) {
    throw new Error(`"${pattern}" is not a supported regular expression: ${(cause as Error).message}`, {
      cause,
    });
  }
}

/**
 * Returns a function that finds all matches in a string, or returns null unless the entire string matches.
 * RE2 runs in linear time, so it is used whenever it can express the pattern.
 */
function matcher(regex: JavaRegex): (text: string) => Match[] | null {
  if (regex.re2 === null) return byRegExp(regex);
  let whole: RE2JS;
  try {
    whole = RE2JS.compile(regex.re2);
  } catch {
    // RE2 limits repetition counts.
    return byRegExp(regex);
  }
  return (text) => {
    if (!whole.matches(text)) return null;
    const found = whole.matcher(text);
    const matches: Match[] = [];
    while (found.find()) {
      const length = found.groupCount() + 1;
      const groups = Array.from({ length }, (_, group) => found.group(group) ?? undefined);
      matches.push({ start: found.start(), groups });
    }
    return matches;
  };
}

function byRegExp({ javascript, groupCount }: JavaRegex): (text: string) => Match[] | null {
  const whole = new RegExp(`^(?:${javascript})$`, 'v');
  const each = new RegExp(javascript, 'gv');
  const matchOf = (match: RegExpExecArray): Match => ({
    start: match.index,
    groups: [match[0], ...Array.from({ length: groupCount }, (_, i) => match.groups?.[`g${i + 1}`])],
  });
  return (text) => (whole.test(text) ? [...text.matchAll(each)].map(matchOf) : null);
}

/**
 * Expands a replacement string in Java's notation. `${name}` and `$1` refer to groups, using the longest run
 * of digits that names an existing group, and a backslash escapes the next character. A reference to a
 * nonexistent group number is left unchanged.
 */
function expand(replacement: string, groups: Match['groups'], names: JavaRegex['groupNames']): string {
  return replacement.replace(REFERENCE, (written, literal?: string, digits?: string, name?: string) => {
    if (name !== undefined) return groups[names.get(name) ?? -1] ?? '';
    if (digits === undefined) return literal ?? '';
    for (let length = digits.length; length > 0; length--) {
      const group = Number(digits.slice(0, length));
      if (group < groups.length) return (groups[group] ?? '') + digits.slice(length);
    }
    return written;
  });
}
