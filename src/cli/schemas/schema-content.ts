/** Recognizes what a schema file contains. */
import { SCHEMA_TYPES, SchemaError, type SchemaReference, type SchemaType } from '../../schema/format.ts';
import { APPLICATORS, COMBINATORS, COUNT_LIMITS, NUMBER_LIMITS } from '../../schema/json/subschema.ts';
import { type Json, JsonNumber, type JsonObject, parseJson, printJson } from '../../schema/json-tree.ts';
import { UsageError } from '../command-options.ts';

const AVRO_ONLY_TYPES: readonly unknown[] = [
  'record',
  'enum',
  'fixed',
  'map',
  'int',
  'long',
  'float',
  'double',
  'bytes',
];
const JSON_ONLY_TYPES: readonly unknown[] = ['object', 'integer', 'number'];
const JSON_ONLY_KEYWORDS = ['$schema', '$id', '$ref', 'properties', ...COMBINATORS];
/** An object without any of these is not an Avro schema, and constrains nothing as a JSON Schema. */
const SCHEMA_KEYWORDS = [
  ...JSON_ONLY_KEYWORDS,
  ...APPLICATORS,
  ...NUMBER_LIMITS,
  ...COUNT_LIMITS,
  'type',
  'enum',
  'const',
  'format',
  'pattern',
  'required',
  'patternProperties',
  'prefixItems',
  'uniqueItems',
  'definitions',
  '$defs',
  'dependencies',
  'dependentRequired',
  'dependentSchemas',
];
const ANNOTATIONS = ['title', 'description', '$comment', 'default', 'examples'];

export interface SchemaContent {
  readonly text: string;
  /** Null unless the file is a request or response of a registry. */
  readonly type: SchemaType | null;
  readonly references: readonly SchemaReference[];
}

/**
 * Extracts the schema from a registry's `{"schema": "..."}`, or from the string that `jq .schema` prints.
 * @throws UsageError
 */
export function unwrapSchema(text: string, origin: string): SchemaContent {
  const json = tryParse(text);
  if (typeof json === 'string' && /[{[";]/.test(json)) return { text: json, type: null, references: [] };
  if (!(json instanceof Map && isEnvelope(json))) return { text, type: null, references: [] };
  const unsupported = ['metadata', 'ruleSet'].find((key) => (json.get(key) ?? null) !== null);
  if (unsupported !== undefined)
    throw new UsageError(`${origin} has "${unsupported}", which only the registry's REST API can register`);
  const schema = json.get('schema') ?? null;
  const inner = typeof schema === 'string' ? schema : printJson(schema);
  const stated = json.get('schemaType') ?? json.get('type') ?? typeOfContent(inner) ?? 'AVRO';
  const type = SCHEMA_TYPES.find((name) => name === stated);
  if (type === undefined)
    throw new UsageError(`invalid schemaType in ${origin}: expected one of ${SCHEMA_TYPES.join(', ')}`);
  return {
    text: inner,
    type,
    references: [json.get('references') ?? []].flat().map((each) => toReference(each, origin)),
  };
}

/**
 * Avro schemas are often saved as `.json` too, so for that extension the content takes precedence.
 * @throws UsageError
 */
export function inferType(text: string, origin: string): SchemaType {
  if (/\.avsc$/i.test(origin)) return 'AVRO';
  if (/\.proto$/i.test(origin)) return 'PROTOBUF';
  const type = typeOfContent(text);
  if (type !== null) return type;
  if (/\.json$/i.test(origin)) return 'JSON';
  throw new UsageError(
    `cannot infer the schema type of ${origin}; use a file that ends in .avsc, .proto or .json, or ` +
      '"odradek schemas register --type"',
  );
}

/** Whether the text looks like a record, although it is also a valid JSON Schema that accepts anything. */
export function resemblesData(text: string): boolean {
  const json = tryParse(text);
  return (
    json instanceof Map && !hasKeyword(json) && [...json.keys()].some((key) => !ANNOTATIONS.includes(key))
  );
}

/** The HTTP API and `--json` output call the schema's type `type`. A Kafka Connect record has a `payload`. */
function isEnvelope(json: JsonObject): boolean {
  const schema = json.get('schema');
  if (schema === undefined || json.has('payload')) return false;
  if (SCHEMA_TYPES.some((type) => type === json.get('type'))) return true;
  if (hasKeyword(json)) return false;
  if (json.has('schemaType')) return true;
  if (typeof schema === 'string' && typeOfContent(schema) !== null) return true;
  const inner = typeof schema === 'string' ? tryParse(schema) : schema;
  return inner instanceof Map && hasKeyword(inner);
}

function hasKeyword(json: JsonObject): boolean {
  return SCHEMA_KEYWORDS.some((keyword) => json.has(keyword));
}

function typeOfContent(text: string): SchemaType | null {
  const json = tryParse(text);
  if (json === undefined) return /\b(syntax|edition)\s*=|\bmessage\s+\w+\s*\{/.test(text) ? 'PROTOBUF' : null;
  if (typeof json === 'string' || Array.isArray(json)) return 'AVRO';
  if (!(json instanceof Map)) return null;
  const type = json.get('type');
  if (AVRO_ONLY_TYPES.includes(type)) return 'AVRO';
  return JSON_ONLY_TYPES.includes(type) || JSON_ONLY_KEYWORDS.some((name) => json.has(name)) ? 'JSON' : null;
}

function toReference(json: Json, origin: string): SchemaReference {
  const [name, subject, version] = ['name', 'subject', 'version'].map((key) =>
    json instanceof Map ? json.get(key) : null,
  );
  if (typeof name === 'string' && typeof subject === 'string' && version instanceof JsonNumber)
    return { name, subject, version: version.value };
  throw new UsageError(`invalid reference in ${origin}: expected a name, a subject and a version`);
}

function tryParse(text: string): Json | undefined {
  try {
    return parseJson(text, 'SCHEMA_INVALID', { comments: true });
  } catch (error) {
    if (error instanceof SchemaError) return undefined;
    throw error;
  }
}
