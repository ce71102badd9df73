/** Reads topic policies from the cluster-default broker configs, and validates changes to them (ADR 72). */
import { printable } from '../../base/printable.ts';
import type { RawConfigs } from '../dynamic/dynamic-broker-configs.ts';
import { parseValue } from '../values.ts';
import { compileNamePatterns, type NameMatcher } from './name-patterns.ts';
import { isPolicyConfig, splitPolicyConfig } from './policy-configs.ts';
import { formatRule, parseRule, type PolicyRule, RULE_SETTINGS } from './policy-rules.ts';

export interface TopicPolicy {
  readonly name: string;
  readonly settings: ReadonlyMap<string, string>;
  readonly matches: NameMatcher;
  readonly rules: readonly PolicyRule[];
  readonly protectsFromDeletion: boolean;
  /** A controller without policy support stores anything. The valid settings are enforced regardless. */
  readonly problems: readonly string[];
}

const TOPICS = 'topics';
const EXCLUDE = 'exclude';
export const DELETION_PROTECTION = 'deletion.protection';
const GENERAL_SETTINGS: readonly string[] = [TOPICS, EXCLUDE, DELETION_PROTECTION];
export const POLICY_SETTINGS: readonly string[] = [...GENERAL_SETTINGS, ...RULE_SETTINGS];

const MAX_SHOWN_LENGTH = 100;
/** Limits on all policies together, which bound the time to parse them and to check one topic. */
const LIMITS = { settings: 1000, wildcards: 250, characters: 200_000 } as const;

/** Returns the policies in name order. */
export function parsePolicies(clusterConfigs: RawConfigs): TopicPolicy[] {
  const byPolicy = new Map<string, Map<string, string>>();
  for (const [name, text] of policyEntries(clusterConfigs).sort(([a], [b]) => (a < b ? -1 : 1))) {
    const { policy, setting } = splitPolicyConfig(name);
    byPolicy.set(policy, (byPolicy.get(policy) ?? new Map<string, string>()).set(setting, text.trim()));
  }
  return [...byPolicy].map(([name, settings]) => parsePolicy(name, settings));
}

/** Returns the first problem that an update introduces, or null. Existing problems do not block it. */
export function policyUpdateProblem(current: RawConfigs, next: RawConfigs): string | null {
  const [before, after] = [usageOf(current), usageOf(next)];
  for (const unit of ['settings', 'wildcards', 'characters'] as const)
    if (after[unit] > Math.max(LIMITS[unit], before[unit]))
      return `All topic policies together can have at most ${LIMITS[unit]} ${unit}`;
  const problemsOf = (configs: RawConfigs): string[] =>
    parsePolicies(configs).flatMap(({ problems }) => problems);
  const existing = new Set(problemsOf(current));
  return problemsOf(next).find((problem) => !existing.has(problem)) ?? null;
}

export function policyNameProblem(name: string): string | null {
  return /^[\w-]{1,64}$/.test(name)
    ? null
    : 'the name must be 1 to 64 letters, digits, hyphens or underscores';
}

function parsePolicy(name: string, settings: ReadonlyMap<string, string>): TopicPolicy {
  const problems = [policyNameProblem(name) ?? []].flat();
  const reject = (setting: string, problem: string): void => {
    problems.push(`${printable(`${setting}=${settings.get(setting)}`, MAX_SHOWN_LENGTH)}: ${problem}`);
  };
  const matcherOf = (setting: string): NameMatcher => {
    const matcher = compileNamePatterns(settings.get(setting) ?? '');
    if (typeof matcher !== 'string') return matcher;
    reject(setting, matcher);
    return () => false;
  };
  const [includes, excludes] = [matcherOf(TOPICS), matcherOf(EXCLUDE)];
  const protection = parseValue('BOOLEAN', settings.get(DELETION_PROTECTION) ?? 'false');
  if (protection === null) reject(DELETION_PROTECTION, 'allowed: true or false');
  const rules: PolicyRule[] = [];
  for (const [setting, text] of settings) {
    if (GENERAL_SETTINGS.includes(setting)) continue;
    const rule = parseRule(name, setting, text);
    if (typeof rule === 'string') reject(setting, rule);
    else rules.push(rule);
  }
  if (!settings.get(TOPICS)) problems.push(`${TOPICS} is required; use ${TOPICS}=* for all topics`);
  return {
    name,
    settings,
    matches: (topic) => includes(topic) && !excludes(topic),
    rules,
    protectsFromDeletion: protection?.value === true,
    problems: [...problems, ...emptyRanges(rules)].map(
      (problem) => `Invalid topic policy ${printable(name, MAX_SHOWN_LENGTH)}: ${problem}`,
    ),
  };
}

function* emptyRanges(rules: readonly PolicyRule[]): IterableIterator<string> {
  for (const min of rules)
    for (const max of rules)
      if (min.kind === 'min' && max.kind === 'max' && min.property === max.property && min.bound > max.bound)
        yield `${formatRule(min)} exceeds ${formatRule(max)}`;
}

function usageOf(configs: RawConfigs): Record<keyof typeof LIMITS, number> {
  const usage = { settings: 0, wildcards: 0, characters: 0 };
  for (const [name, text] of policyEntries(configs)) {
    usage.settings++;
    usage.characters += name.length + text.length;
    usage.wildcards += text.split('*', LIMITS.wildcards + 2).length - 1;
  }
  return usage;
}

function policyEntries(configs: RawConfigs): (readonly [string, string])[] {
  return [...configs].filter(([name]) => isPolicyConfig(name));
}

export function describeUnawareVoter(id: number): { readonly message: string; readonly action: string } {
  return {
    message: `Controller ${id} has not registered support for topic policies, and may ignore them while it is active.`,
    action: 'Run Odradek 0.4.0 or later on it, with metadata.version 3.7 or later.',
  };
}
