/** Maps Kerberos principals to user names according to `sasl.kerberos.principal.to.local.rules`. */
import { RulePattern } from '../../rule-pattern.ts';

/** Returns null if the client must be rejected. */
export type ShortNamer = (principal: string, defaultRealm: string) => string | null;

/** Takes the realm followed by the components. Returns null if the rule does not apply. */
type Rule = (parts: readonly string[], defaultRealm: string) => string | null;

const RULE =
  /^RULE:\[(?<count>\d+):(?<format>[^\]]*)\](?:\((?<filter>[^)]*)\))?(?:s\/(?<from>[^/]*)\/(?<to>[^/]*)\/(?<all>g)?)?\/?(?<letterCase>[LU])?$/;
const PARAMETER = /\$(\d*)/g;
/** Kafka accepts one or two components. */
const PRINCIPAL = /^([^/@]+(?:\/[^/@]*)?)@([^/@]+)$/;
/** Escapes and invalid UTF-8 could give two principals one name, and anonymous tickets identify no user. */
const UNMAPPABLE = /[\\\ufffd]|^WELLKNOWN\/ANONYMOUS@/;

/** @throws Error if a rule is invalid */
export function parsePrincipalRules(texts: readonly string[]): ShortNamer {
  const rules = texts.map(parseRule);
  return (principal, defaultRealm) => {
    const [, components, realm = ''] = PRINCIPAL.exec(principal) ?? [];
    if (components === undefined || UNMAPPABLE.test(principal)) return null;
    const parts = [realm, ...components.split('/')];
    for (const rule of rules) {
      const name = rule(parts, defaultRealm);
      // The first rule that applies decides, even if its result is not a simple name.
      if (name !== null) return /^[^/@]+$/.test(name) ? name : null;
    }
    return null;
  };
}

function parseRule(text: string): Rule {
  if (text === 'DEFAULT')
    return ([realm, name = null], defaultRealm) => (realm === defaultRealm ? name : null);
  const { count, format, filter, from, to = '', all, letterCase } = RULE.exec(text)?.groups ?? {};
  if (format === undefined)
    throw new Error(
      `"${text}" is not a valid rule; expected DEFAULT or RULE:[n:format](pattern)s/pattern/replacement/ ` +
        'with an optional g, /L or /U suffix',
    );
  for (const [parameter, index] of format.matchAll(PARAMETER))
    if (index === '' || Number(index) > Number(count))
      throw new Error(`"${text}" refers to ${parameter}; allowed: $0 to $${count}`);
  const condition = filter === undefined ? null : new RulePattern(filter);
  const substitution = from === undefined ? null : new RulePattern(from, to);
  return (parts) => {
    if (parts.length - 1 !== Number(count)) return null;
    const formatted = format.replace(PARAMETER, (_, index: string) => parts[Number(index)] ?? '');
    if (condition?.matches(formatted) === false) return null;
    const name = substitution?.replace(formatted, all === undefined ? 'first' : 'all') ?? formatted;
    if (letterCase === undefined) return name;
    return letterCase === 'L' ? name.toLowerCase() : name.toUpperCase();
  };
}
