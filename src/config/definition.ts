import { assert } from '../base/assert.ts';
import type { Rule } from './validation/value-rules.ts';
import {
  type ConfigType,
  type ConfigValue,
  describeType,
  formatDouble,
  NO_VALUE,
  type Password,
  parseValue,
  type TypedValue,
  withoutDuplicates,
} from './values.ts';

export type Importance = 'HIGH' | 'MEDIUM' | 'LOW';

/** Whether a broker config can be updated dynamically, and in which scope. */
export type UpdateMode = 'read-only' | 'per-broker' | 'cluster-wide' | 'dynamic-only';

/**
 * The definition of one config. `V` is the type of its parsed value and includes null if the config is
 * optional.
 */
export interface ConfigDefinition<V extends ConfigValue | null = ConfigValue | null> {
  readonly type: ConfigType;
  /** Undefined if the config is required. */
  readonly defaultValue: V | undefined;
  /**
   * The default formatted as Kafka formats it. Null means no value; undefined means the config is required.
   */
  readonly defaultText: string | null | undefined;
  readonly rule: Rule | null;
  /** Whether a LIST must have at least one element when it is set. */
  readonly nonEmpty: boolean;
  readonly importance: Importance;
  readonly updateMode: UpdateMode;
  /** Internal configs are not meant for users and are listed only when set. */
  readonly internal: boolean;
  /** A one-sentence description. */
  readonly doc: string;
}

export type ConfigTable = Readonly<Record<string, ConfigDefinition>>;

export type ValueOf<D> = D extends ConfigDefinition<infer V> ? V : never;

/**
 * The fields of a config table entry. Omitted fields default to null, `read-only` or false. Omitting
 * `default` makes the config required.
 */
interface ConfigSpec<D> {
  readonly default?: D;
  readonly rule?: Rule;
  readonly nonEmpty?: boolean;
  readonly importance: Importance;
  readonly updateMode?: UpdateMode;
  readonly internal?: boolean;
  readonly doc: string;
}

/** `T`, or `T | null` if the default is null. */
type OrNull<T extends ConfigValue, R> = R extends { readonly default: null } ? T | null : T;

/** The maximum LONG, as a string because a number cannot represent it exactly. */
export const LONG_MAX = '9223372036854775807';

/** Defines a BOOLEAN config. */
export function boolean(spec: ConfigSpec<boolean>): ConfigDefinition<boolean> {
  return define<boolean>('BOOLEAN', spec, spec.default === undefined ? undefined : String(spec.default));
}

/** Defines a 32-bit integer config. */
export function int<R extends ConfigSpec<number | null>>(spec: R): ConfigDefinition<OrNull<number, R>> {
  return define<OrNull<number, R>>('INT', spec, textOf(spec.default));
}

/** Defines a 16-bit integer config. */
export function short(spec: ConfigSpec<number>): ConfigDefinition<number> {
  return define<number>('SHORT', spec, textOf(spec.default));
}

/** Defines a 64-bit integer config. Pass a default above 2^53 as a string. */
export function long<R extends ConfigSpec<number | string | null>>(
  spec: R,
): ConfigDefinition<OrNull<number, R>> {
  return define<OrNull<number, R>>('LONG', spec, textOf(spec.default));
}

export function double(spec: ConfigSpec<number>): ConfigDefinition<number> {
  return define<number>('DOUBLE', spec, spec.default === undefined ? undefined : formatDouble(spec.default));
}

export function string<R extends ConfigSpec<string | null>>(spec: R): ConfigDefinition<OrNull<string, R>> {
  return define<OrNull<string, R>>('STRING', spec, textOf(spec.default));
}

/** Defines a CLASS config, whose value is a Java class name. */
export function javaClass<R extends ConfigSpec<string | null>>(spec: R): ConfigDefinition<OrNull<string, R>> {
  return define<OrNull<string, R>>('CLASS', spec, textOf(spec.default));
}

/** Defines a LIST config. The default is a comma-separated string. */
export function list<R extends ConfigSpec<string | null>>(
  spec: R,
): ConfigDefinition<OrNull<readonly string[], R>> {
  return define<OrNull<readonly string[], R>>('LIST', spec, textOf(spec.default));
}

/** Defines a PASSWORD config. Its default is always null. */
export function password(spec: ConfigSpec<null>): ConfigDefinition<Password | null> {
  return define<Password | null>('PASSWORD', spec, null);
}

/** A parsed value, or a problem phrased to follow the config's name and value in an error message. */
export type ParseResult =
  { readonly typed: TypedValue; readonly problem: null } | { readonly typed: null; readonly problem: string };

/** Parses and validates a user-supplied value. Duplicate list elements are dropped. */
export function parseConfigValue(definition: ConfigDefinition, text: string): ParseResult {
  return validateValue(definition, definition.type === 'LIST' ? withoutDuplicates(text) : text);
}

/** Validates a string against the config's type and rule. */
export function validateValue(definition: ConfigDefinition, text: string): ParseResult {
  const typed = parseValue(definition.type, text);
  const { rule } = definition;
  if (typed === null || typed.value === null) {
    const constraint = rule === null ? '' : `, ${rule.allowed}`;
    return { typed: null, problem: `allowed: ${describeType(definition.type)}${constraint}` };
  }
  if (definition.nonEmpty && typed.text === '') return { typed: null, problem: 'allowed: a non-empty list' };
  if (rule !== null && !rule.accepts(typed.value)) {
    return { typed: null, problem: `allowed: ${rule.allowed}` };
  }
  return { typed, problem: null };
}

/** Returns the default as a typed value, or null if the config is required. */
export function defaultOf(definition: ConfigDefinition): TypedValue | null {
  if (definition.defaultText === undefined || definition.defaultValue === undefined) return null;
  if (definition.defaultText === null || definition.defaultValue === null) return NO_VALUE;
  return { value: definition.defaultValue, text: definition.defaultText };
}

function textOf(value: string | number | null | undefined): string | null | undefined {
  return typeof value === 'number' ? String(value) : value;
}

function define<V extends ConfigValue | null>(
  type: ConfigType,
  spec: Omit<ConfigSpec<unknown>, 'default'>,
  defaultText: string | null | undefined,
): ConfigDefinition<V> {
  return {
    type,
    defaultText,
    defaultValue: defaultValue(type, defaultText) as V | undefined,
    rule: spec.rule ?? null,
    nonEmpty: spec.nonEmpty ?? false,
    importance: spec.importance,
    updateMode: spec.updateMode ?? 'read-only',
    internal: spec.internal ?? false,
    doc: spec.doc,
  };
}

function defaultValue(type: ConfigType, text: string | null | undefined): ConfigValue | null | undefined {
  if (text === null || text === undefined) return text;
  const typed = parseValue(type, text);
  assert(typed !== null && typed.text === text, `default ${text} is not a canonical ${type}`);
  return typed.value;
}
