/**
 * Converts the logical view or Avro's JSON encoding to the binary encoding. Fields that have a default may be
 * omitted, and a union value needs no `{"type": value}` wrapper if only one branch accepts it.
 */
import type { Budget } from '../budget.ts';
import { MAX_SCHEMA_DEPTH, SchemaError, type ValueOptions } from '../format.ts';
import { excerpt, type Json, JsonNumber, type JsonObject, parseJson } from '../json-tree.ts';
import type { Conversion } from './logical/conversion.ts';
import { conversionOf } from './logical/logical-types.ts';
import { valueBudget } from './payload-check.ts';
import { type AvroType, isNamed, type RecordType, typeName, type UnionType } from './types.ts';
import { type WireType, wireFieldName } from './wire-type.ts';

/** Maximum combined length of the strings and bytes that a record takes from defaults. */
const MAX_DEFAULT_CHARACTERS = 10_000_000;
/** Scanning this many branches of a union counts as one value. */
const BRANCHES_PER_VALUE = 32;
const NON_FINITE = new Set(['NaN', 'Infinity', '-Infinity']);
const DECIMAL_REMEDY =
  'write it as a JSON number, or pass --logical-types (logicalTypes: true) if strings hold decimals, or ' +
  '--no-logical-types (logicalTypes: false) if they hold bytes';

/** @throws SchemaError `VALUE_INVALID` */
export function encodeValue(
  type: AvroType,
  wire: WireType,
  text: string,
  { logicalTypes }: ValueOptions,
): Buffer {
  // Every level may have a union wrapper.
  const json = parseJson(text, 'VALUE_INVALID', { maxDepth: 2 * MAX_SCHEMA_DEPTH + 1, uniqueKeys: true });
  const converter = new Converter(wire, valueBudget(text.length), logicalTypes);
  const value = converter.convert(type, json, { depth: 0, isDefault: false });
  if (!(value instanceof Mismatch)) return wire.write(value);
  throw new SchemaError('VALUE_INVALID', `Invalid value at $${value.path}: ${value.describe()}`);
}

/** Returned instead of thrown, because trying the branches of a union produces many. */
class Mismatch {
  readonly describe: () => string;
  path = '';

  constructor(describe: () => string) {
    this.describe = describe;
  }

  within(step: string): this {
    this.path = step + this.path;
    return this;
  }
}

interface Context {
  readonly depth: number;
  /** In a default, union values are never wrapped and the first matching branch applies. */
  readonly isDefault: boolean;
}

/** Converts JSON to the values that `WireType` describes. Every method may return a `Mismatch`. */
class Converter {
  readonly #logicalTypes: boolean | undefined;
  readonly #wire: WireType;
  readonly #budget: Budget;
  #defaultCharacters = 0;

  constructor(wire: WireType, budget: Budget, logicalTypes: boolean | undefined) {
    this.#logicalTypes = logicalTypes;
    this.#wire = wire;
    this.#budget = budget;
  }

  convert(type: AvroType, json: Json, context: Context): unknown {
    this.#checkLimits(json, context);
    if (type.kind === 'union') return this.#union(type, json, context);
    const nested = { depth: context.depth + 1, isDefault: context.isDefault };
    if (type.kind === 'record' && json instanceof Map) return this.#record(type, json, nested);
    if (type.kind === 'map' && json instanceof Map) return this.#map(type.values, json, nested);
    if (type.kind === 'array' && Array.isArray(json)) return this.#array(type.items, json, nested);
    // A default is always written as the underlying type.
    const conversion = context.isDefault ? null : conversionOf(type);
    if (conversion !== null && this.#logicalTypes !== false) return this.#logical(type, conversion, json);
    const value = convertScalar(type, json);
    if (Buffer.isBuffer(value) && conversion?.isValidDecimal?.(value) === false)
      return expected(() => `the bytes of ${conversion.expected}`, json);
    return value === undefined ? expected(() => describeType(type), json) : value;
  }

  /** Dates and times may also be given as their underlying numbers. */
  #logical(type: AvroType, conversion: Conversion, json: Json): unknown {
    // In Avro's JSON encoding, "5" is the byte 0x35, which is 0.53 at scale 2.
    if (
      this.#logicalTypes === undefined &&
      conversion.isValidDecimal !== undefined &&
      typeof json === 'string'
    )
      return new Mismatch(() => `${excerpt(json)} could be a decimal or its bytes; ${DECIMAL_REMEDY}`);
    const value =
      conversion.parse(json) ?? (json instanceof JsonNumber ? convertScalar(type, json) : undefined);
    return value ?? expected(() => conversion.expected, json);
  }

  #checkLimits(json: Json, context: Context): void {
    this.#budget.spend();
    if (context.depth > MAX_SCHEMA_DEPTH) {
      throw new SchemaError('VALUE_INVALID', `The value is nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    if (context.isDefault && typeof json === 'string') this.#defaultCharacters += json.length;
    if (this.#defaultCharacters > MAX_DEFAULT_CHARACTERS) {
      throw new SchemaError('VALUE_INVALID', `Defaults add more than ${MAX_DEFAULT_CHARACTERS} characters`);
    }
  }

  #array(itemType: AvroType, json: Json[], context: Context): unknown {
    const items: unknown[] = [];
    for (const item of json) {
      const value = this.convert(itemType, item, context);
      if (value instanceof Mismatch) return value.within(`[${items.length}]`);
      items.push(value);
    }
    return items;
  }

  #map(valueType: AvroType, json: JsonObject, context: Context): unknown {
    const entries: unknown[] = [];
    for (const [key, member] of json) {
      this.#checkLimits(key, context);
      if (!key.isWellFormed()) return expected(() => 'a key that is valid Unicode', key);
      const value = this.convert(valueType, member, context);
      if (value instanceof Mismatch) return value.within(`[${excerpt(key)}]`);
      entries.push({ key, value });
    }
    return { entries };
  }

  #record(type: RecordType, json: JsonObject, context: Context): unknown {
    for (const key of context.isDefault ? [] : json.keys()) {
      if (!type.fields.has(key)) return new Mismatch(() => `${type.name.full} has no field ${excerpt(key)}`);
    }
    const record: Record<string, unknown> = {};
    let index = 0;
    for (const field of type.fields.values()) {
      const member = json.get(field.name);
      let value: unknown;
      if (member !== undefined) value = this.convert(field.type, member, context);
      else if (field.default === undefined)
        value = new Mismatch(() => 'the field is missing and has no default');
      else value = this.convert(field.type, field.default, { depth: context.depth, isDefault: true });
      if (value instanceof Mismatch) return value.within(`.${field.name}`);
      record[wireFieldName(index++)] = value;
    }
    return record;
  }

  #union(type: UnionType, json: Json, context: Context): unknown {
    this.#budget.spend(Math.floor(type.branches.length / BRANCHES_PER_VALUE));
    const wrapped = context.isDefault ? undefined : this.#wrappedUnion(type, json, context);
    if (wrapped !== undefined && !(wrapped instanceof Mismatch)) return wrapped;
    const matches: { branch: AvroType; value: unknown }[] = [];
    const mismatches: Mismatch[] = [];
    for (const branch of type.branches) {
      if (!hasShape(branch, json)) continue;
      const value = this.#branch(branch, json, context);
      if (value instanceof Mismatch) mismatches.push(value);
      else if (context.isDefault) return value;
      else matches.push({ branch, value });
    }
    if (matches.length === 1) return matches[0]?.value;
    if (matches.length > 1) {
      const names = matches.map(({ branch }) => typeName(branch));
      return new Mismatch(
        () => `${excerpt(json)} matches ${names.join(' and ')}; wrap it, as in {"${names[0]}": ...}`,
      );
    }
    if (wrapped !== undefined) return wrapped;
    return mismatches.length === 1 ? mismatches[0] : expected(() => describeType(type), json);
  }

  /** Returns undefined unless the value is an object whose only key names a branch. */
  #wrappedUnion(type: UnionType, json: Json, context: Context): unknown {
    if (!(json instanceof Map) || json.size !== 1) return undefined;
    const [name = ''] = json.keys();
    const branch = type.branches.find((candidate) => typeName(candidate) === name);
    return branch && this.#branch(branch, json.get(name) ?? null, context);
  }

  #branch(branch: AvroType, json: Json, context: Context): unknown {
    const value = this.convert(branch, json, context);
    return value === null || value instanceof Mismatch ? value : { [this.#wire.branchName(branch)]: value };
  }
}

/** Returns undefined if the value does not match. */
function convertScalar(type: AvroType, json: Json): unknown {
  switch (type.kind) {
    case 'null':
      return json === null ? null : undefined;
    case 'boolean':
      return typeof json === 'boolean' ? json : undefined;
    case 'int':
      return json instanceof JsonNumber && json.fitsInteger(32) ? json.value | 0 : undefined;
    case 'long':
      return json instanceof JsonNumber && json.fitsInteger(64) ? BigInt(json.literal) : undefined;
    case 'float':
    case 'double':
      return convertFloatingPoint(type.kind, json);
    case 'string':
      return typeof json === 'string' && json.isWellFormed() ? json : undefined;
    case 'bytes':
      return convertBytes(json);
    case 'fixed':
      return typeof json === 'string' && json.length === type.size ? convertBytes(json) : undefined;
    case 'enum': {
      const ordinal = typeof json === 'string' ? type.ordinals.get(json) : undefined;
      return ordinal === undefined ? undefined : { ordinal };
    }
    default:
      return undefined;
  }
}

function convertFloatingPoint(kind: 'float' | 'double', json: Json): number | undefined {
  const literal = json instanceof JsonNumber ? json.literal : json;
  if (typeof literal === 'string' && NON_FINITE.has(literal)) return Number(literal);
  if (!(json instanceof JsonNumber)) return undefined;
  return Number.isFinite(kind === 'float' ? Math.fround(json.value) : json.value) ? json.value : undefined;
}

function convertBytes(json: Json): Buffer | undefined {
  return typeof json === 'string' && !/[\u0100-\uffff]/.test(json) ? Buffer.from(json, 'latin1') : undefined;
}

/** Whether a value has the JSON type that a branch expects. It selects the mismatch to report. */
function hasShape(branch: AvroType, json: Json): boolean {
  if (branch.kind === 'null') return json === null;
  if (branch.kind === 'array') return Array.isArray(json);
  if (branch.kind === 'record' || branch.kind === 'map') return json instanceof Map;
  return json !== null && !Array.isArray(json) && !(json instanceof Map);
}

function describeType(type: AvroType): string {
  if (type.kind === 'union') return `one of [${type.branches.map(typeName).join(', ')}]`;
  if (type.kind === 'enum') return `a symbol of ${type.name.full} ${excerpt([...type.symbols])}`;
  if (type.kind === 'bytes') return 'bytes (characters up to U+00FF)';
  if (type.kind === 'fixed') return `${type.size} bytes (characters up to U+00FF)`;
  return isNamed(type) ? `record ${type.name.full}` : type.kind;
}

function expected(describe: () => string, json: Json): Mismatch {
  return new Mismatch(() => `expected ${describe()}, but found ${excerpt(json)}`);
}
