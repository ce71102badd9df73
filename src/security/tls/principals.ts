/** Names of clients that show a certificate: `ssl.principal.mapping.rules` (KIP-371). */
import { RE2JS } from 're2js';
import { BrokerError } from '../../base/broker-error.ts';
import { type JavaRegex, translateJavaRegex } from '../../base/java-regex.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';

/** The principal of a connection over TLS that shows no certificate. */
export const ANONYMOUS = 'User:ANONYMOUS';

/** Gives the name for a distinguished name; null where the rule does not apply. */
type Rule = (distinguishedName: string) => string | null;

/** One match of a pattern in a text. */
interface Match {
  readonly start: number;
  /** The whole match first. */
  readonly groups: readonly (string | undefined)[];
}

const RULES = 'ssl.principal.mapping.rules';
/** In a replacement: an escaped character, a group number, or a group name. */
const REFERENCE = /\\(.)|\$(\d+)|\$\{([^}]*)\}/gs;
const KEEP: Rule = (distinguishedName) => distinguishedName;

/**
 * The function that gives principals, such as `User:CN=anna,O=x`, for the subjects of `Peer`; undefined is a
 * client without a certificate. Null where no rule applies: such a client is not let in.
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
 * Reads rules with commas between them: `DEFAULT`, or `RULE:pattern/replacement/` with an optional `L` or `U`
 * at the end. Empty ones count for nothing.
 * @throws Error that says what is wrong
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
        `"${rule.trim()}" is no rule; allowed: DEFAULT, RULE:pattern/replacement/, and L or U behind it`,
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
    throw new Error(`"${pattern}" is no regular expression that can be used: ${(cause as Error).message}`, {
      cause,
    });
  }
}

/**
 * All matches of a pattern in a text that it matches as a whole, else null. RE2 runs in linear time, so it is
 * used wherever it can express the pattern.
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
 * A replacement in Java's notation: `${name}` or `$1` is a group, with as many digits as there are groups
 * for, and a backslash escapes the next character. A group number that the pattern lacks stays as written.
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
