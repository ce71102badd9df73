/** Maps client certificates to principals according to `ssl.principal.mapping.rules` (KIP-371). */
import { BrokerError } from '../../base/broker-error.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { RulePattern } from '../rule-pattern.ts';

/** The principal of a TLS client that presents no certificate. */
export const ANONYMOUS = 'User:ANONYMOUS';

/** Maps a distinguished name to a user name, or returns null if the rule does not apply. */
type Rule = (distinguishedName: string) => string | null;

const MAPPING_RULES = 'ssl.principal.mapping.rules';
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
  for (let position = 0; position < text.length;) {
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
  const compiled = new RulePattern(pattern, replacement);
  return (distinguishedName) => {
    const name = compiled.replaceWhole(distinguishedName);
    if (name === null || caseFlag === '') return name;
    return caseFlag === 'L' ? name.toLowerCase() : name.toUpperCase();
  };
}
