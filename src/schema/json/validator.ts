/**
 * Validates values by evaluating the loaded subschemas, so references may mix drafts, numbers stay exact and
 * every step counts against a budget.
 */
import * as formats from '@hyperjump/json-schema-formats';
import { Budget } from '../budget.ts';
import { invalidValue } from '../format.ts';
import { excerpt, type Json, JsonNumber, type JsonObject } from '../json-tree.ts';
import { compareNumbers, equalityKey, isInteger, isMultipleOf } from './numbers.ts';
import type { Pattern } from './pattern.ts';
import { annotation, type Draft, type JsonType, type Subschema } from './subschema.ts';

const PATTERN_TIMEOUT_MS = 1_000;
/** Maximum steps for one value, plus `MAX_STEPS_PER_CHARACTER` for each character of its text. */
const MAX_BASE_STEPS = 1_000_000;
const MAX_STEPS_PER_CHARACTER = 8;
/** Reading this many characters of a value counts as one step. */
const CHARACTERS_PER_STEP = 16;
/** Maximum number of nested subschemas. A `$ref` cycle that never descends into the value exceeds it. */
const MAX_EVALUATION_DEPTH = 1_000;
/** Maximum number of violations in one error message. */
const MAX_MESSAGES = 5;

const BOUNDS = [
  ['minimum', '>=', (order: number): boolean => order >= 0],
  ['maximum', '<=', (order: number): boolean => order <= 0],
  ['exclusiveMinimum', '>', (order: number): boolean => order > 0],
  ['exclusiveMaximum', '<', (order: number): boolean => order < 0],
] as const;

type Member = string | number;

/** Collects the properties or items that have been evaluated. Null if no `unevaluated*` keyword asks. */
type Evaluated = Set<Member> | null;

interface Violation {
  /** From the innermost member outward. */
  readonly path: Member[];
  /** Called only for the violation that is reported, because trying alternatives produces many. */
  readonly messages: readonly (() => string)[];
}

/** Null means valid. */
type Result = Violation | null;

/** @throws SchemaError `VALUE_INVALID`, or UnsupportedPatternError */
export function validate(root: Subschema, json: Json, textLength: number): void {
  const limit = MAX_BASE_STEPS + MAX_STEPS_PER_CHARACTER * textLength;
  const budget = new Budget(limit, () => invalidValue(`Validation takes more than ${limit} steps`));
  const result = new Evaluation(budget).evaluate(root, json, null);
  if (result === null) return;
  const tokens = result.path.map(
    (member) => `/${String(member).replaceAll('~', '~0').replaceAll('/', '~1')}`,
  );
  const messages = new Set(result.messages.map((describe) => describe()));
  throw invalidValue(`Invalid value at #${tokens.toReversed().join('')}: ${[...messages].join('; ')}`);
}

class Evaluation {
  readonly #budget: Budget;
  /** The dynamic scope: the base URI of each subschema in progress, outermost first. */
  readonly #scope: string[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** After a violation, `evaluated` may have gained members that do not count. */
  evaluate(schema: Subschema, json: Json, evaluated: Evaluated): Result {
    this.#budget.spend();
    if (typeof schema.source === 'boolean') return schema.source ? null : violation(() => 'is not allowed');
    if (this.#scope.push(schema.scope.baseUri) > MAX_EVALUATION_DEPTH)
      throw invalidValue(
        `Cannot validate the value: more than ${MAX_EVALUATION_DEPTH} subschemas are nested`,
      );
    const { unevaluatedItems, unevaluatedProperties } = schema.applicators;
    // These keywords see only what this subschema has evaluated, and not what its siblings have.
    const own = (unevaluatedItems ?? unevaluatedProperties) === undefined ? evaluated : new Set<Member>();
    let result = this.#assertions(schema, json) ?? this.#inPlace(schema, json, own);
    if (Array.isArray(json)) result ??= this.#array(schema, json, own);
    else if (json instanceof Map)
      result ??= this.#names(schema, json, own) ?? this.#object(schema, json, own);
    if (own !== evaluated) this.#merge(own, evaluated);
    this.#scope.pop();
    return result;
  }

  #assertions(schema: Subschema, json: Json): Result {
    const { type } = schema;
    if (typeof type === 'string' ? !hasType(json, type) : type?.some((each) => hasType(json, each)) === false)
      return violation(() => `must be ${[type].flat().join(' or ')}`);
    if (schema.const !== undefined && schema.const !== this.#keyOf(json))
      return violation(() => `must be ${excerpt(annotation(schema, 'const') ?? null)}`);
    if (schema.enum?.has(this.#keyOf(json)) === false)
      return violation(() => `must be one of ${excerpt(annotation(schema, 'enum') ?? null)}`);
    if (json instanceof JsonNumber) return checkNumber(schema, json);
    return typeof json === 'string' ? this.#string(schema, json) : null;
  }

  #string(schema: Subschema, text: string): Result {
    const { pattern, format, limits } = schema;
    this.#budget.spend(Math.floor(text.length / CHARACTERS_PER_STEP));
    if (pattern !== undefined && !this.#matches(pattern, text))
      return violation(() => `must match pattern ${excerpt(pattern.source)}`);
    if (format !== undefined && schema.scope.assertsFormats && !hasFormat(text, format, schema.scope.draft))
      return violation(() => `must match format "${format}"`);
    if ((limits.minLength ?? limits.maxLength) === undefined) return null;
    return checkCount(countCodePoints(text), limits.minLength, limits.maxLength, 'characters');
  }

  /** Applies the subschemas that describe the value itself. */
  #inPlace(schema: Subschema, json: Json, evaluated: Evaluated): Result {
    const { allOf = [], anyOf, oneOf } = schema.combinators;
    for (const parts of [schema.refs, this.#dynamicTarget(schema), allOf])
      for (const part of parts) {
        const result = this.evaluate(part, json, evaluated);
        if (result !== null) return result;
      }
    const { not, if: condition, then, else: otherwise } = schema.applicators;
    if (not !== undefined && this.evaluate(not, json, null) === null)
      return violation(() => 'must not match the schema in "not"');
    const branch = condition && (this.#try(condition, json, evaluated) === null ? then : otherwise);
    return (
      (branch && this.evaluate(branch, json, evaluated)) ??
      (anyOf && this.#alternatives('anyOf', anyOf, json, evaluated)) ??
      (oneOf && this.#alternatives('oneOf', oneOf, json, evaluated)) ??
      null
    );
  }

  #dynamicTarget({ dynamicRef }: Subschema): Subschema[] {
    if (dynamicRef === undefined) return [];
    this.#budget.spend(this.#scope.length >> 4);
    const outermost = this.#scope.find((uri) => dynamicRef.candidates.has(uri)) ?? '';
    return [dynamicRef.candidates.get(outermost) ?? dynamicRef.initial];
  }

  /** Reports the violation at the deepest location, which usually belongs to the intended alternative. */
  #alternatives(
    keyword: 'anyOf' | 'oneOf',
    options: readonly Subschema[],
    json: Json,
    evaluated: Evaluated,
  ): Result {
    let deepest: Result = null;
    let matches = 0;
    for (const option of options) {
      const result = this.#try(option, json, evaluated);
      if (result !== null) deepest = deeperOf(deepest, result);
      else if (keyword === 'anyOf' && evaluated === null) return null;
      else if (++matches > 1 && keyword === 'oneOf')
        return violation(() => 'must match only one schema in oneOf');
    }
    return matches > 0 ? null : (deepest ?? violation(() => `must match a schema in ${keyword}`));
  }

  /** Evaluates a subschema that may fail without consequence. */
  #try(schema: Subschema, json: Json, evaluated: Evaluated): Result {
    const own = evaluated && new Set<Member>();
    const result = this.evaluate(schema, json, own);
    if (result === null) this.#merge(own, evaluated);
    return result;
  }

  #array(schema: Subschema, items: readonly Json[], evaluated: Evaluated): Result {
    const { limits, applicators, tuple } = schema;
    this.#budget.spend(items.length);
    if (schema.uniqueItems && new Set(items.map((item) => this.#keyOf(item))).size < items.length)
      return violation(() => 'must not have duplicate items');
    let result =
      checkCount(items.length, limits.minItems, limits.maxItems, 'items') ??
      this.#contains(schema, items, evaluated);
    for (const [index, item] of items.entries()) {
      if (result !== null) break;
      const declared = tuple?.[index] ?? applicators.additionalItems ?? applicators.items;
      const child = declared ?? (evaluated?.has(index) ? undefined : applicators.unevaluatedItems);
      if (child !== undefined) result = this.#member(child, item, index, evaluated);
    }
    return result;
  }

  #contains({ applicators, limits, scope }: Subschema, items: readonly Json[], evaluated: Evaluated): Result {
    if (applicators.contains === undefined) return null;
    let count = 0;
    for (const [index, item] of items.entries()) {
      if (this.evaluate(applicators.contains, item, null) !== null) continue;
      count++;
      if (scope.draft >= 2020) evaluated?.add(index);
    }
    const minimum = limits.minContains ?? new JsonNumber('1');
    return checkCount(count, minimum, limits.maxContains, 'items that match "contains"');
  }

  /** Checks the keywords that depend on which properties an object has. */
  #names(schema: Subschema, object: JsonObject, evaluated: Evaluated): Result {
    const { limits, applicators } = schema;
    this.#budget.spend(object.size);
    let result =
      checkCount(object.size, limits.minProperties, limits.maxProperties, 'properties') ??
      this.#required(schema.required, object);
    for (const name of object.keys()) {
      if (result !== null) break;
      if (applicators.propertyNames && this.evaluate(applicators.propertyNames, name, null) !== null)
        return violation(() => `must not have the property name ${excerpt(name)}`);
      const dependent = schema.dependentSchemas?.get(name);
      result = this.#required(schema.dependentRequired?.get(name), object);
      if (dependent !== undefined) result ??= this.evaluate(dependent, object, evaluated);
    }
    return result;
  }

  #required(names: ReadonlySet<string> | undefined, object: JsonObject): Result {
    this.#budget.spend(names?.size ?? 0);
    const missing = names?.values().find((name) => !object.has(name));
    return missing === undefined ? null : violation(() => `must have the property ${excerpt(missing)}`);
  }

  #object(schema: Subschema, object: JsonObject, evaluated: Evaluated): Result {
    const { additionalProperties, unevaluatedProperties } = schema.applicators;
    for (const [name, value] of object) {
      const declared = schema.properties?.get(name);
      const children = declared === undefined ? [] : [declared];
      for (const [pattern, child] of schema.patternProperties ?? [])
        if (this.#matches(pattern, name)) children.push(child);
      const rest = additionalProperties ?? (evaluated?.has(name) ? undefined : unevaluatedProperties);
      if (children.length === 0 && rest !== undefined) {
        if (rest.source === false)
          return violation(() => `must not have additional properties (${excerpt(name)})`);
        children.push(rest);
      }
      for (const child of children) {
        const result = this.#member(child, value, name, evaluated);
        if (result !== null) return result;
      }
    }
    return null;
  }

  #member(schema: Subschema, json: Json, member: Member, evaluated: Evaluated): Result {
    const result = this.evaluate(schema, json, null);
    result?.path.push(member);
    evaluated?.add(member);
    return result;
  }

  #merge(source: Evaluated, target: Evaluated): void {
    if (source === null || target === null) return;
    this.#budget.spend(source.size);
    for (const member of source) target.add(member);
  }

  #matches(pattern: Pattern, text: string): boolean {
    return pattern.test(text, (steps) => this.#budget.spend(steps), PATTERN_TIMEOUT_MS);
  }

  #keyOf(json: Json): string {
    const key = equalityKey(json);
    this.#budget.spend(Math.floor(key.length / CHARACTERS_PER_STEP));
    return key;
  }
}

function violation(describe: () => string): Violation {
  return { path: [], messages: [describe] };
}

/** Violations at the same location are combined. */
function deeperOf(first: Result, second: Violation): Violation {
  if (first === null || second.path.length > first.path.length) return second;
  if (first.path.some((member, index) => member !== second.path[index])) return first;
  return { path: first.path, messages: [...first.messages, ...second.messages].slice(0, MAX_MESSAGES) };
}

function hasType(json: Json, type: JsonType): boolean {
  if (json instanceof JsonNumber) return type === 'number' || (type === 'integer' && isInteger(json));
  if (json === null) return type === 'null';
  return type === (Array.isArray(json) ? 'array' : typeof json);
}

function checkNumber({ limits }: Subschema, number: JsonNumber): Result {
  for (const [keyword, operator, holds] of BOUNDS) {
    const limit = limits[keyword];
    if (limit !== undefined && !holds(compareNumbers(number, limit)))
      return violation(() => `must be ${operator} ${limit.literal}`);
  }
  const divisor = limits.multipleOf;
  if (divisor === undefined || isMultipleOf(number, divisor)) return null;
  return violation(() => `must be a multiple of ${divisor.literal}`);
}

function checkCount(
  count: number,
  min: JsonNumber | undefined,
  max: JsonNumber | undefined,
  noun: string,
): Result {
  if (min !== undefined && count < min.value)
    return violation(() => `must not have fewer than ${min.literal} ${noun}`);
  if (max !== undefined && count > max.value)
    return violation(() => `must not have more than ${max.literal} ${noun}`);
  return null;
}

function countCodePoints(text: string): number {
  return text.replaceAll(/[\u{10000}-\u{10ffff}]/gu, ' ').length;
}

let formatChecks: ReadonlyMap<string, (text: string) => boolean> | undefined;

/** Checks the formats of draft 7, whose library is loaded on first use. Any other accepts all text. */
function hasFormat(text: string, format: string, draft: Draft): boolean {
  // IDNA's rules apply to Punycode since draft 7. They would also reject a plain name such as `r3---a`.
  if (format === 'hostname' && (draft < 7 || !/(?:^|\.)xn--/i.test(text))) return formats.isHostname(text);
  formatChecks ??= new Map([
    ['date', formats.isDate],
    ['time', formats.isTime],
    ['date-time', formats.isDateTime],
    ['email', formats.isEmail],
    ['idn-email', formats.isIdnEmail],
    ['hostname', formats.isAsciiIdn],
    ['idn-hostname', formats.isIdn],
    ['ipv4', formats.isIPv4],
    ['ipv6', formats.isIPv6],
    ['uri', formats.isUri],
    ['uri-reference', formats.isUriReference],
    ['iri', formats.isIri],
    ['iri-reference', formats.isIriReference],
    ['uri-template', formats.isUriTemplate],
    ['json-pointer', formats.isJsonPointer],
    ['relative-json-pointer', formats.isRelativeJsonPointer],
    ['regex', formats.isRegex],
  ]);
  try {
    return formatChecks.get(format)?.(text) ?? true;
  } catch {
    // The library throws for an address literal that it does not know, as in `a@[x:y]`.
    return false;
  }
}
