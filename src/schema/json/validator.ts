/**
 * Validates values with ajv. Every draft is translated to one self-contained 2019-09 schema, so ajv
 * resolves no URIs and references may mix drafts. A custom keyword in each subschema bounds the work and
 * makes the checks that ajv would make with rounded numbers.
 */
import ajv2019 from 'ajv/dist/2019.js';
import type {
  DataValidationCxt,
  ErrorObject,
  SchemaValidateFunction,
  ValidateFunction,
} from 'ajv/dist/types/index.js';
import ajvFormats from 'ajv-formats';
import { Budget } from '../budget.ts';
import { SchemaError } from '../format.ts';
import { excerpt, type Json, JsonNumber } from '../json-tree.ts';
import { compareNumbers, equalityKey, isInteger, isMultipleOf } from './numbers.ts';
import { PatternSet } from './pattern.ts';
import { annotation, APPLICATORS, COUNT_LIMITS, type Subschema } from './subschema.ts';

const PATTERN_TIMEOUT_MS = 1_000;
/** Maximum number of subschemas that are compiled. ajv's compile time grows faster than their number. */
export const MAX_COMPILED_SUBSCHEMAS = 10_000;
/** Maximum steps for one value, plus `MAX_STEPS_PER_CHARACTER` for each character of its text. */
const MAX_BASE_STEPS = 1_000_000;
const MAX_STEPS_PER_CHARACTER = 8;
/** Reading this many characters of a value counts as one step. */
const CHARACTERS_PER_STEP = 16;
/** ajv copies all pending errors whenever a `$ref` fails. Copying this many counts as one step. */
const ERRORS_PER_STEP = 1_024;
/** ajv nests the code of each property in the previous one's, so thousands overflow the stack. */
const PROPERTIES_PER_GROUP = 64;
/** Maximum number of violations in one error message. */
const MAX_MESSAGES = 5;

/** The formats that Confluent checks. */
const FORMATS = [
  'date',
  'time',
  'date-time',
  'email',
  'hostname',
  'ipv4',
  'ipv6',
  'uri',
  'uri-reference',
  'uri-template',
  'json-pointer',
  'relative-json-pointer',
  'regex',
] as const;

const BOUNDS = [
  ['minimum', '>=', (order: number): boolean => order >= 0],
  ['maximum', '<=', (order: number): boolean => order <= 0],
  ['exclusiveMinimum', '>', (order: number): boolean => order > 0],
  ['exclusiveMaximum', '<', (order: number): boolean => order < 0],
] as const;

type AjvSchema = boolean | Record<string, unknown>;

/** The state of one validation. */
interface Run {
  readonly root: Json;
  readonly budget: Budget;
  /** The tree behind each array and object that ajv sees. */
  readonly sources: Map<unknown, Json>;
}

export class Validator {
  /** Indexed by the value of the custom keyword. */
  readonly #checks: { readonly schema: Subschema; readonly steps: number }[] = [];
  readonly #targets = new Map<Subschema, string>();
  readonly #validate: ValidateFunction;
  #run: Run | null = null;

  constructor(root: Subschema) {
    const patterns = new PatternSet();
    const regExp = (source: string): { test(text: string): boolean; toString(): string } => {
      const pattern = patterns.get(source);
      const spend = (steps: number): void => this.#run?.budget.spend(steps);
      return { test: (text) => pattern.test(text, spend, PATTERN_TIMEOUT_MS), toString: () => source };
    };
    const ajv = new ajv2019.Ajv2019({
      strict: false,
      meta: false,
      validateSchema: false,
      inlineRefs: false,
      logger: false,
      code: { regExp: Object.assign(regExp, { code: 'Pattern' }), optimize: false },
    });
    ajvFormats.default(ajv, [...FORMATS]);
    const check: SchemaValidateFunction = (index: number, data: unknown, _schema, context) => {
      const message = this.#check(index, data, context);
      check.errors = message === null ? [] : [{ message, params: {} }];
      return message === null;
    };
    ajv.addKeyword({ keyword: 'exact', before: '$ref', validate: check });
    const entry = this.#refTo(root);
    const definitions: Record<string, AjvSchema> = {};
    // Translating a target appends the targets that it references.
    for (const [target, name] of this.#targets) definitions[name] = this.#translate(target);
    // ajv compiles a target recursively, on first use. A branch that never runs uses them in reverse order,
    // which keeps long chains of references off the stack.
    const reversed = [...this.#targets.keys()].reverse().map((target) => this.#refTo(target));
    const precompile = { if: true, else: { anyOf: reversed } };
    this.#validate = ajv.compile({ allOf: [precompile, entry], $defs: definitions });
  }

  /** @throws SchemaError `VALUE_INVALID`, or another error if the schema cannot be evaluated */
  validate(json: Json, textLength: number): void {
    const limit = MAX_BASE_STEPS + MAX_STEPS_PER_CHARACTER * textLength;
    const exhausted = (): Error =>
      new SchemaError('VALUE_INVALID', `Validation takes more than ${limit} steps`);
    const run: Run = { root: json, budget: new Budget(limit, exhausted), sources: new Map() };
    this.#run = run;
    try {
      if (this.#validate(toPlain(json, run.sources))) return;
      throw new SchemaError('VALUE_INVALID', describeErrors(this.#validate.errors ?? []));
    } finally {
      this.#run = null;
      this.#validate.errors = null;
    }
  }

  #refTo(target: Subschema): { $ref: string } {
    const name = this.#targets.get(target) ?? `s${this.#targets.size}`;
    this.#targets.set(target, name);
    return { $ref: `#/$defs/${name}` };
  }

  #translate(schema: Subschema): AjvSchema {
    if (typeof schema.source === 'boolean') return schema.source;
    if (this.#checks.length >= MAX_COMPILED_SUBSCHEMAS) {
      const message = `Cannot validate with a schema of more than ${MAX_COMPILED_SUBSCHEMAS} subschemas`;
      throw new SchemaError('VALUE_INVALID', message);
    }
    const lists = Object.values(schema.combinators);
    if (
      [schema.type, schema.combinators.anyOf, schema.combinators.oneOf].some((list) => list?.length === 0)
    ) {
      return false;
    }
    const width = lists.reduce((sum, list) => sum + list.length, 0);
    const steps =
      1 + width + stepsToFail(width) + (schema.properties?.size ?? 0) + (schema.required?.size ?? 0);
    const result: Record<string, unknown> = { exact: this.#checks.push({ schema, steps }) - 1 };
    const translate = (child: Subschema): AjvSchema => this.#translate(child);
    if (schema.type !== undefined) result['type'] = schema.type;
    if (schema.pattern !== undefined) result['pattern'] = schema.pattern.source;
    if (FORMATS.some((format) => format === schema.format)) result['format'] = schema.format;
    for (const keyword of COUNT_LIMITS) result[keyword] = schema.limits[keyword]?.value;
    result['anyOf'] = schema.combinators.anyOf?.map(translate);
    result['oneOf'] = schema.combinators.oneOf?.map(translate);
    for (const keyword of APPLICATORS) {
      const child = schema.applicators[keyword];
      if (child !== undefined) result[keyword] = translate(child);
    }
    if (schema.tuple !== undefined) result['items'] = schema.tuple.map(translate);
    result['allOf'] = [
      ...schema.refs.map((ref) => this.#refTo(ref)),
      ...(schema.combinators.allOf ?? []).map(translate),
      ...this.#propertyGroups(schema),
    ];
    return { ...result, ...this.#translateProperties(schema) };
  }

  #propertyGroups(schema: Subschema): AjvSchema[] {
    const properties = [...(schema.properties ?? [])].map(([name, child]) => [name, this.#translate(child)]);
    return Array.from({ length: Math.ceil(properties.length / PROPERTIES_PER_GROUP) }, (_, group) => {
      const start = group * PROPERTIES_PER_GROUP;
      return { properties: Object.fromEntries(properties.slice(start, start + PROPERTIES_PER_GROUP)) };
    });
  }

  #translateProperties(schema: Subschema): Record<string, unknown> {
    const translateAll = (entries: Iterable<readonly [string, Subschema]>): object | undefined => {
      const translated = [...entries].map(([key, child]) => [key, this.#translate(child)]);
      return translated.length === 0 ? undefined : Object.fromEntries(translated);
    };
    const patterns = [...(schema.patternProperties ?? [])].map(
      ([key, child]) => [`(?:${key.source})`, child] as const,
    );
    // ajv ignores a property with this name.
    const proto = schema.properties?.get('__proto__');
    const protoPattern = proto && { '(?:^__proto__)$': this.#refTo(proto) };
    const dependentRequired = [...(schema.dependentRequired ?? [])].map(([key, names]) => [key, [...names]]);
    return {
      required: schema.required && [...schema.required],
      // The groups check the values; `additionalProperties` needs the names.
      properties: Object.fromEntries([...(schema.properties?.keys() ?? [])].map((name) => [name, true])),
      patternProperties: { ...translateAll(patterns), ...protoPattern },
      dependentRequired: schema.dependentRequired && Object.fromEntries(dependentRequired),
      dependentSchemas: translateAll(schema.dependentSchemas ?? []),
    };
  }

  /** Returns why the value is invalid, or null. */
  #check(index: number, data: unknown, context: DataValidationCxt | undefined): string | null {
    const run = this.#run as Run;
    const { schema, steps } = this.#checks[index] as { schema: Subschema; steps: number };
    const json = sourceOf(data, context, run);
    const candidates = schema.applicators.contains !== undefined && Array.isArray(json) ? json.length : 0;
    run.budget.spend(steps + stepsToScan(json) + stepsToFail(candidates));
    const keyOf = (value: Json): string => {
      const key = equalityKey(value);
      run.budget.spend(Math.floor(key.length / CHARACTERS_PER_STEP));
      return key;
    };
    if (schema.const !== undefined && schema.const !== keyOf(json)) {
      return `must be ${excerpt(annotation(schema, 'const') ?? null)}`;
    }
    if (schema.enum?.has(keyOf(json)) === false)
      return `must be one of ${excerpt(annotation(schema, 'enum') ?? null)}`;
    if (schema.uniqueItems && Array.isArray(json) && new Set(json.map(keyOf)).size < json.length) {
      return 'must not have duplicate items';
    }
    return json instanceof JsonNumber ? checkNumber(schema, json) : null;
  }
}

function checkNumber(schema: Subschema, number: JsonNumber): string | null {
  const types = [schema.type].flat();
  if (types.includes('integer') && !types.includes('number') && !isInteger(number)) return 'must be integer';
  for (const [keyword, operator, holds] of BOUNDS) {
    const limit = schema.limits[keyword];
    if (limit !== undefined && !holds(compareNumbers(number, limit)))
      return `must be ${operator} ${limit.literal}`;
  }
  const divisor = schema.limits.multipleOf;
  return divisor === undefined || isMultipleOf(number, divisor)
    ? null
    : `must be a multiple of ${divisor.literal}`;
}

/** The cost of collecting the errors of this many alternatives. */
function stepsToFail(alternatives: number): number {
  return Math.floor(alternatives ** 2 / ERRORS_PER_STEP);
}

function stepsToScan(json: Json): number {
  if (typeof json === 'string') return Math.floor(json.length / CHARACTERS_PER_STEP);
  if (Array.isArray(json)) return json.length;
  return json instanceof Map ? json.size : 0;
}

function toPlain(json: Json, sources: Map<unknown, Json>): unknown {
  // Infinity would not count as an integer.
  if (json instanceof JsonNumber) return Math.max(-Number.MAX_VALUE, Math.min(json.value, Number.MAX_VALUE));
  if (json === null || typeof json !== 'object') return json;
  const plain: unknown = Array.isArray(json)
    ? json.map((item) => toPlain(item, sources))
    : Object.setPrototypeOf(
        Object.fromEntries([...json].map(([key, value]) => [key, toPlain(value, sources)])),
        null,
      );
  sources.set(plain, json);
  return plain;
}

/** The inverse of `toPlain`. A number's literal is found through its parent. */
function sourceOf(data: unknown, context: DataValidationCxt | undefined, run: Run): Json {
  if (typeof data !== 'number') return run.sources.get(data) ?? (data as Json);
  const parent = run.sources.get(context?.parentData);
  if (parent instanceof Map) return parent.get(String(context?.parentDataProperty)) ?? null;
  return Array.isArray(parent) ? (parent[Number(context?.parentDataProperty)] ?? null) : run.root;
}

/** Reports the error at the deepest location, which in a union usually belongs to the intended branch. */
function describeErrors(errors: readonly ErrorObject[]): string {
  const depth = (error: ErrorObject): number => error.instancePath.split('/').length;
  const deepest = errors.reduce((best, error) => (depth(error) > depth(best) ? error : best));
  const messages = errors
    .filter((error) => error.instancePath === deepest.instancePath)
    .map(({ message = '', params }) => {
      const name: unknown =
        params['additionalProperty'] ?? params['unevaluatedProperty'] ?? params['propertyName'];
      return typeof name === 'string' ? `${message} (${excerpt(name)})` : message;
    });
  const summary = [...new Set(messages)].slice(0, MAX_MESSAGES).join('; ');
  return `Invalid value at #${deepest.instancePath}: ${summary}`;
}
