/** Parses and evaluates the rules of a topic policy, such as `retention.ms.max=604800000`. */
import { printable } from '../../base/printable.ts';
import { type ConfigDefinition, int, parseConfigValue } from '../definition.ts';
import { type TopicConfigName, topicConfigs } from '../tables/topic.ts';
import { atLeast } from '../validation/value-rules.ts';
import { compileNamePatterns } from './name-patterns.ts';

export type TopicProperty = 'name' | 'partitions' | 'replication.factor' | TopicConfigName;

/** Returns a property in its canonical form. Null skips the rules for that property. */
export type TopicValues = (property: TopicProperty) => string | null;

export type PolicyRule = {
  readonly policy: string;
  readonly property: TopicProperty;
  /** The value of the setting. */
  readonly text: string;
} & Constraint;

type Constraint =
  | { readonly kind: 'min' | 'max'; readonly bound: number }
  | { readonly kind: 'allowed'; readonly accepts: (value: string) => boolean };

export interface Violation {
  readonly rule: PolicyRule;
  /** The effective value, or `unlimited`. */
  readonly value: string;
}

const MAX_SHOWN_LENGTH = 200;
const COUNT = int({ rule: atLeast(1), importance: 'LOW', doc: 'A number of partitions or replicas.' });
const NUMERIC_TYPES: ReadonlySet<string> = new Set(['INT', 'LONG', 'DOUBLE']);
/** The configs for which a negative value means unlimited. */
const MAY_BE_UNLIMITED = /^(retention|local\.retention|remote\.copy\.lag)\./;

/** Configs that take the value of another one if they are set to a sentinel. */
const INHERITED: Partial<Record<TopicProperty, { sentinel: string; from: TopicConfigName }>> = {
  'local.retention.ms': { sentinel: '-2', from: 'retention.ms' },
  'local.retention.bytes': { sentinel: '-2', from: 'retention.bytes' },
  'remote.copy.lag.ms': { sentinel: '-1', from: 'local.retention.ms' },
  'remote.copy.lag.bytes': { sentinel: '-1', from: 'local.retention.bytes' },
};

/** Throttles are left out because reassignments must be able to set them. */
const DEFINITIONS: ReadonlyMap<string, ConfigDefinition> = new Map([
  ['partitions', COUNT],
  ['replication.factor', COUNT],
  ...Object.entries<ConfigDefinition>(topicConfigs).filter(
    ([name, { internal }]) => !internal && !name.endsWith('.throttled.replicas'),
  ),
]);

export const RULE_SETTINGS: ReadonlySet<string> = new Set([
  'name.allowed',
  ...[...DEFINITIONS].flatMap(([name, { type }]) =>
    NUMERIC_TYPES.has(type) ? [`${name}.min`, `${name}.max`] : [`${name}.allowed`],
  ),
]);

/** Returns the rule, or what is wrong with it. */
export function parseRule(policy: string, setting: string, text: string): PolicyRule | string {
  if (!RULE_SETTINGS.has(setting))
    return 'unknown setting; a rule is PROPERTY.min or PROPERTY.max for a number, or else PROPERTY.allowed';
  const dot = setting.lastIndexOf('.');
  const property = setting.slice(0, dot) as TopicProperty;
  const constraint = parseConstraint(property, setting.slice(dot + 1) as Constraint['kind'], text);
  return typeof constraint === 'string' ? constraint : { policy, property, text, ...constraint };
}

/**
 * @param previous the topic before a change. A violation is then reported only if the change causes it or
 * makes it worse.
 */
export function findViolations(
  rules: readonly PolicyRule[],
  values: TopicValues,
  previous: TopicValues = () => null,
): Violation[] {
  const violations: Violation[] = [];
  for (const rule of rules) {
    const value = effectiveValue(values, rule.property);
    if (value === null || !violates(rule, value, effectiveValue(previous, rule.property))) continue;
    violations.push({ rule, value: isUnlimited(rule.property, value) ? 'unlimited' : value });
  }
  return violations;
}

/** Returns every property that the effective value of `property` can depend on. */
export function inputsOf(property: TopicProperty): TopicProperty[] {
  if (property === 'segment.bytes') return [property, 'internal.segment.bytes'];
  const inherited = INHERITED[property];
  return inherited === undefined ? [property] : [property, ...inputsOf(inherited.from)];
}

export function formatRule({ property, kind, text }: PolicyRule): string {
  return `${property}.${kind}=${printable(text, MAX_SHOWN_LENGTH)}`;
}

function parseConstraint(
  property: TopicProperty,
  kind: Constraint['kind'],
  text: string,
): Constraint | string {
  if (text === '') return 'a value is required';
  const definition = DEFINITIONS.get(property);
  if (definition === undefined) {
    const accepts = compileNamePatterns(text);
    return typeof accepts === 'string' ? accepts : { kind: 'allowed', accepts };
  }
  const values = new Set<string | null>();
  for (const element of kind === 'allowed' ? text.split(',') : [text]) {
    if (element.trim() === '') return 'the list has an empty element';
    const { typed, problem } = parseConfigValue(definition, element);
    if (typed === null) return problem;
    values.add(typed.text);
  }
  if (kind === 'allowed')
    return { kind, accepts: (value) => value.split(',').every((element) => values.has(element)) };
  if (isUnlimited(property, text) && Number(text) !== -1) return 'allowed: at least 0, or -1 for unlimited';
  return { kind, bound: toNumber(property, text) };
}

function violates(rule: PolicyRule, value: string, previous: string | null): boolean {
  if (rule.kind === 'allowed') {
    const sorted = (list: string | null): string | undefined => list?.split(',').sort().join();
    return !rule.accepts(value) && sorted(value) !== sorted(previous);
  }
  const number = toNumber(rule.property, value);
  const before = previous === null ? rule.bound : toNumber(rule.property, previous);
  return rule.kind === 'min' ? number < Math.min(rule.bound, before) : number > Math.max(rule.bound, before);
}

function effectiveValue(values: TopicValues, property: TopicProperty): string | null {
  if (property === 'segment.bytes') return values('internal.segment.bytes') ?? values(property);
  const value = values(property);
  const inherited = INHERITED[property];
  return value === inherited?.sentinel ? effectiveValue(values, inherited.from) : value;
}

function isUnlimited(property: TopicProperty, value: string): boolean {
  return Number(value) < 0 && MAY_BE_UNLIMITED.test(property);
}

function toNumber(property: TopicProperty, value: string): number {
  return isUnlimited(property, value) ? Infinity : Number(value);
}
