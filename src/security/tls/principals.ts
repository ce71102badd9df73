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

const MAPPING_RULES = 'ssl.principal.mapping.rules';
/** Matches an escaped character, a group number or a group name in a replacement string. */
const REFERENCE = /\\(.)|\$(\d+)|\$\{([^}]*)\}/gs;
const DEFAULT_RULE: Rule = (distinguishedName) => distinguishedName;

/**
 * Returns a function that maps a certificate subject to a principal such as `User:CN=anna,O=x`. The subject
 * is undefined for a client without a certificate. The function returns null if no rule applies, in which
 * case the client must be rejected.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function createPrincipalMapper(
  config: BrokerConfig,
  listenerName: string,
): (subject: string | undefined) => string | null {
  let rules: readonly Rule[];
  try {
    rules = parseMappingRules(config.getForListener(listenerName, MAPPING_RULES));
  } catch (error) {
    throw new BrokerError('CONFIG_INVALID', config.formatProblem(MAPPING_RULES, (error as Error).message));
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
  for (let position = 0; position < text.length; ) {
    const rest = text.slice(position);
    const ruleStart = /^[\s,]*/.exec(rest)?.[0].length ?? 0;
    const match =
      /^RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)\s*(?=,|$)/s.exec(rest.slice(ruleStart)) ??
      /^DEFAULT\s*(?=,|$)/.exec(rest.slice(ruleStart));
    if (match === null && ruleStart < rest.length) {
      const [rule = ''] = rest.slice(ruleStart).split(/,\s*(?=RULE:|DEFAULT)/);
      throw new Error(
        `"${rule.trim()}" is not a valid rule; expected DEFAULT or RULE:pattern/replacement/ with an ` +
          'optional L or U suffix',
      );
    }
    if (match !== null) {
      const [, pattern, replacement = '', caseFlag = ''] = match;
      rules.push(pattern === undefined ? DEFAULT_RULE : mappingRule(pattern, replacement, caseFlag));
    }
    position += ruleStart + (match?.[0].length ?? 0);
  }
  return rules;
}

function mappingRule(pattern: string, replacement: string, caseFlag: string): Rule {
  const regex = translatePattern(pattern);
  const findMatches = createMatcher(regex);
  for (const [, , , name] of replacement.matchAll(REFERENCE))
    if (name !== undefined && !regex.groupNames.has(name))
      throw new Error(`"${pattern}" has no group named ${name}`);
  return (distinguishedName) => {
    const matches = findMatches(distinguishedName);
    if (matches === null) return null;
    let name = '';
    let end = 0;
    for (const { start, groups } of matches) {
      name += distinguishedName.slice(end, start) + expand(replacement, groups, regex.groupNames);
      end = start + (groups[0] ?? '').length;
    }
    name += distinguishedName.slice(end);
    if (caseFlag === '') return name;
    return caseFlag === 'L' ? name.toLowerCase() : name.toUpperCase();
  };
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

/**
 * Returns a matcher for the pattern. The matcher returns null if the pattern does not match the entire
 * string, and otherwise the matches to replace. RE2 runs in linear time, so it is used whenever it can
 * express the pattern.
 */
function createMatcher(regex: JavaRegex): (text: string) => Match[] | null {
  if (regex.re2 === null) return regExpMatcher(regex);
  let compiled: RE2JS;
  try {
    compiled = RE2JS.compile(regex.re2);
  } catch {
    // RE2 limits repetition counts.
    return regExpMatcher(regex);
  }
  return (text) => {
    if (!compiled.matches(text)) return null;
    const re2Matcher = compiled.matcher(text);
    const matches: Match[] = [];
    while (re2Matcher.find()) {
      const length = re2Matcher.groupCount() + 1;
      const groups = Array.from({ length }, (_, group) => re2Matcher.group(group) ?? undefined);
      matches.push({ start: re2Matcher.start(), groups });
    }
    return matches;
  };
}

function regExpMatcher({ javascript, groupCount }: JavaRegex): (text: string) => Match[] | null {
  const anchored = new RegExp(`^(?:${javascript})$`, 'v');
  const global = new RegExp(javascript, 'gv');
  const toMatch = (match: RegExpExecArray): Match => ({
    start: match.index,
    groups: [match[0], ...Array.from({ length: groupCount }, (_, i) => match.groups?.[`g${i + 1}`])],
  });
  return (text) => (anchored.test(text) ? [...text.matchAll(global)].map(toMatch) : null);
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
