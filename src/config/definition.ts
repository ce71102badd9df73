import { assert } from '../base/assert.ts';
import type { Rule } from './rules.ts';
import {
  type ConfigType,
  type ConfigValue,
  describeType,
  doubleText,
  NO_VALUE,
  type Password,
  parseValue,
  type TypedValue,
  withoutRepeats,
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
interface Row<D> {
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

export function boolean(row: Row<boolean>): ConfigDefinition<boolean> {
  return define<boolean>('BOOLEAN', row, row.default === undefined ? undefined : String(row.default));
}

/** Defines a 32-bit integer config. */
export function int<R extends Row<number | null>>(row: R): ConfigDefinition<OrNull<number, R>> {
  return define<OrNull<number, R>>('INT', row, textOf(row.default));
}

/** Defines a 16-bit integer config. */
export function short(row: Row<number>): ConfigDefinition<number> {
  return define<number>('SHORT', row, textOf(row.default));
}

/** Defines a 64-bit integer config. Pass a default above 2^53 as a string. */
export function long<R extends Row<number | string | null>>(row: R): ConfigDefinition<OrNull<number, R>> {
  return define<OrNull<number, R>>('LONG', row, textOf(row.default));
}

export function double(row: Row<number>): ConfigDefinition<number> {
  return define<number>('DOUBLE', row, row.default === undefined ? undefined : doubleText(row.default));
}

export function string<R extends Row<string | null>>(row: R): ConfigDefinition<OrNull<string, R>> {
  return define<OrNull<string, R>>('STRING', row, textOf(row.default));
}

/** Defines a CLASS config, whose value is a Java class name. */
export function javaClass<R extends Row<string | null>>(row: R): ConfigDefinition<OrNull<string, R>> {
  return define<OrNull<string, R>>('CLASS', row, textOf(row.default));
}

/** Defines a LIST config. The default is a comma-separated string. */
export function list<R extends Row<string | null>>(row: R): ConfigDefinition<OrNull<readonly string[], R>> {
  return define<OrNull<readonly string[], R>>('LIST', row, textOf(row.default));
}

/** Defines a PASSWORD config. Its default is always null. */
export function password(row: Row<null>): ConfigDefinition<Password | null> {
  return define<Password | null>('PASSWORD', row, null);
}

/** A parsed value, or a problem phrased to follow the config's name and value in an error message. */
export type Checked =
  | { readonly typed: TypedValue; readonly problem: null }
  | { readonly typed: null; readonly problem: string };

/** Parses and validates a user-supplied value. Duplicate list elements are dropped. */
export function readText(definition: ConfigDefinition, text: string): Checked {
  return checkText(definition, definition.type === 'LIST' ? withoutRepeats(text) : text);
}

/** Validates a string against the config's type and rule. */
export function checkText(definition: ConfigDefinition, text: string): Checked {
  const typed = parseValue(definition.type, text);
  const { rule } = definition;
  if (typed === null || typed.value === null) {
    const both = rule === null ? '' : `, ${rule.allowed}`;
    return { typed: null, problem: `allowed: ${describeType(definition.type)}${both}` };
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
  row: Omit<Row<unknown>, 'default'>,
  defaultText: string | null | undefined,
): ConfigDefinition<V> {
  return {
    type,
    defaultText,
    defaultValue: defaultValue(type, defaultText) as V | undefined,
    rule: row.rule ?? null,
    nonEmpty: row.nonEmpty ?? false,
    importance: row.importance,
    updateMode: row.updateMode ?? 'read-only',
    internal: row.internal ?? false,
    doc: row.doc,
  };
}

function defaultValue(type: ConfigType, text: string | null | undefined): ConfigValue | null | undefined {
  if (text === null || text === undefined) return text;
  const typed = parseValue(type, text);
  assert(typed !== null && typed.text === text, `default ${text} is not a canonical ${type}`);
  return typed.value;
}
