/** Parses a schema of any type. */
import { parseAvro } from './avro/avro-schema.ts';
import {
  MAX_SCHEMA_BYTES,
  type ParsedSchema,
  SchemaError,
  type SchemaSource,
  type SchemaType,
} from './format.ts';
import { parseJsonSchema } from './json/json-schema.ts';
import { parseProtobuf } from './protobuf/protobuf-schema.ts';

/** Maximum combined length of a schema's direct and transitive references. */
export const MAX_DEPENDENCY_BYTES = 10 * MAX_SCHEMA_BYTES;

const PARSERS: Readonly<Record<SchemaType, (source: SchemaSource, isStored: boolean) => ParsedSchema>> = {
  AVRO: parseAvro,
  PROTOBUF: parseProtobuf,
  JSON: parseJsonSchema,
};

/**
 * Parses a schema that is about to be registered.
 * @throws SchemaError `SCHEMA_INVALID`, and nothing else
 */
export function parseSchema(type: SchemaType, source: SchemaSource): ParsedSchema {
  const schema = parse(type, source, false);
  // The canonical text is what gets stored and parsed again.
  checkSize('The canonical text of the schema', Buffer.byteLength(schema.canonicalText), MAX_SCHEMA_BYTES);
  return schema;
}

/**
 * Parses a schema that a registry has already accepted. Older registries allowed mistakes, such as an Avro
 * default of the wrong type, that must not make their subjects and records unusable.
 * @throws SchemaError `SCHEMA_INVALID`, and nothing else
 */
export function parseStoredSchema(type: SchemaType, source: SchemaSource): ParsedSchema {
  return parse(type, source, true);
}

function parse(type: SchemaType, source: SchemaSource, isStored: boolean): ParsedSchema {
  if (!Object.hasOwn(PARSERS, type)) throw new SchemaError('SCHEMA_INVALID', `Unknown schema type ${type}`);
  checkSize('The schema', Buffer.byteLength(source.text), MAX_SCHEMA_BYTES);
  let dependencyBytes = 0;
  for (const [name, text] of source.dependencies) {
    const sizeBytes = Buffer.byteLength(text);
    checkSize(`Reference ${name}`, sizeBytes, MAX_SCHEMA_BYTES);
    dependencyBytes += sizeBytes;
  }
  checkSize('The text of all references', dependencyBytes, MAX_DEPENDENCY_BYTES);
  try {
    return PARSERS[type](source, isStored);
  } catch (cause) {
    if (cause instanceof SchemaError) throw cause;
    // The parsing libraries report invalid input with plain errors.
    throw new SchemaError('SCHEMA_INVALID', cause instanceof Error ? cause.message : String(cause), {
      cause,
    });
  }
}

function checkSize(what: string, sizeBytes: number, maxBytes: number): void {
  if (sizeBytes <= maxBytes) return;
  throw new SchemaError('SCHEMA_INVALID', `${what} has ${sizeBytes} bytes; the maximum is ${maxBytes}`);
}
