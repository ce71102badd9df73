/**
 * The metadata and rules that accompany a schema. The registry stores them and clients execute the rules.
 * Parsing sorts maps and sets and drops empty fields, so equal values have equal JSON.
 */
import { z } from 'zod';

/** An absent, null or empty field becomes undefined. */
export function optional<T>(type: z.ZodType<T>): z.ZodOptional<z.ZodType<T | undefined>> {
  return type
    .nullish()
    .transform((value) => (value === null || isEmpty(value) ? undefined : value))
    .optional();
}

/** Unlike `optional`, keeps an empty object, with which a request declines to inherit metadata or rules. */
export function optionalObject<T>(type: z.ZodType<T>): z.ZodOptional<z.ZodType<T | undefined>> {
  return type
    .nullish()
    .transform((value) => value ?? undefined)
    .optional();
}

const Text = z.union([z.string(), z.number(), z.boolean()]).transform(String);
const TextSet = z.array(z.string()).transform((items) => [...new Set(items)].sort());
const TextMap = z.record(z.string(), Text).transform(sortKeys);

export const Metadata = z.object({
  tags: optional(z.record(z.string(), TextSet).transform(sortKeys)),
  properties: optional(TextMap),
  sensitive: optional(TextSet),
});
export type Metadata = z.infer<typeof Metadata>;

const Rule = z.object({
  name: z.string(),
  doc: optional(z.string()),
  kind: z
    .string()
    .nullish()
    .transform((kind) => kind ?? 'TRANSFORM'),
  mode: z
    .string()
    .nullish()
    .transform((mode) => mode ?? 'WRITEREAD'),
  type: optional(z.string()),
  tags: optional(TextSet),
  params: optional(TextMap),
  expr: optional(z.string()),
  onSuccess: optional(z.string()),
  onFailure: optional(z.string()),
  disabled: z.boolean().nullish().transform(Boolean),
});
export type Rule = z.infer<typeof Rule>;

export const RuleSet = z.object({
  migrationRules: optional(z.array(Rule)),
  domainRules: optional(z.array(Rule)),
  encodingRules: optional(z.array(Rule)),
  enableAt: optional(z.string()),
});
export type RuleSet = z.infer<typeof RuleSet>;

const MIGRATION_MODES = ['UPGRADE', 'DOWNGRADE', 'UPDOWN'];
const DOMAIN_MODES = ['WRITE', 'READ', 'WRITEREAD'];
const RULE_KINDS = ['TRANSFORM', 'CONDITION'];
const RULE_NAME = /^[\p{L}_][\p{L}\p{N}_-]{0,63}$/u;
/** The property in which a client can pin a schema to a version. */
const VERSION_PROPERTY = 'confluent:version';

export function rulesOf(ruleSet: RuleSet | undefined): Rule[] {
  return [ruleSet?.migrationRules, ruleSet?.domainRules, ruleSet?.encodingRules].flatMap(
    (rules) => rules ?? [],
  );
}

/** Returns why the rule set is invalid, or null if it is valid. */
export function ruleSetProblem(ruleSet: RuleSet | undefined): string | null {
  const names = new Set<string>();
  const migrationRules = new Set(ruleSet?.migrationRules);
  for (const rule of rulesOf(ruleSet)) {
    const { name, kind, mode, type } = rule;
    const modes = migrationRules.has(rule) ? MIGRATION_MODES : DOMAIN_MODES;
    if (!RULE_NAME.test(name)) return `Invalid rule name '${name}'`;
    if (names.has(name)) return `Duplicate rule name '${name}'`;
    if (type === undefined) return `Rule '${name}' has no type`;
    if (!RULE_KINDS.includes(kind)) return `The kind of rule '${name}' must be ${RULE_KINDS.join(' or ')}`;
    if (!modes.includes(mode)) return `The mode of rule '${name}' must be one of ${modes.join(', ')}`;
    names.add(name);
  }
  return null;
}

/** Later layers override earlier ones, key by key. */
export function mergeMetadata(...layers: (Metadata | undefined)[]): Metadata | undefined {
  const present = layers.filter((layer) => layer !== undefined);
  if (present.length === 0) return undefined;
  return Metadata.parse({
    tags: Object.fromEntries(present.flatMap(({ tags }) => Object.entries(tags ?? {}))),
    properties: Object.fromEntries(present.flatMap(({ properties }) => Object.entries(properties ?? {}))),
    sensitive: present.flatMap(({ sensitive }) => sensitive ?? []),
  });
}

/** A rule in a later layer replaces the rule of the same name. */
export function mergeRuleSets(...layers: (RuleSet | undefined)[]): RuleSet | undefined {
  const present = layers.filter((layer) => layer !== undefined);
  if (present.length === 0) return undefined;
  const merge = (phase: Exclude<keyof RuleSet, 'enableAt'>): Rule[] => {
    const rules = new Map<string, Rule>();
    for (const rule of present.flatMap((layer) => layer[phase] ?? [])) {
      rules.delete(rule.name);
      rules.set(rule.name, rule);
    }
    return [...rules.values()];
  };
  return RuleSet.parse({
    migrationRules: merge('migrationRules'),
    domainRules: merge('domainRules'),
    encodingRules: merge('encodingRules'),
    enableAt: present.findLast(({ enableAt }) => enableAt !== undefined)?.enableAt,
  });
}

export function pinnedVersion(metadata: Metadata | undefined): string | undefined {
  return metadata?.properties?.[VERSION_PROPERTY];
}

export function withPinnedVersion(
  metadata: Metadata | undefined,
  version: number | string,
): Metadata | undefined {
  return mergeMetadata(metadata, { properties: { [VERSION_PROPERTY]: String(version) } });
}

/** Returns the entries in the order of Java's `TreeMap`, which objects do not keep for numeric keys. */
export function sortedEntries<T>(map: Readonly<Record<string, T>> | undefined): [string, T][] {
  return Object.entries(map ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
}

function sortKeys<T>(map: Record<string, T>): Record<string, T> {
  return Object.fromEntries(sortedEntries(map));
}

function isEmpty(value: unknown): boolean {
  return value === '' || (typeof value === 'object' && value !== null && Object.keys(value).length === 0);
}
