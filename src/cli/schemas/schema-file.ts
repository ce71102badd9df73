/** Reads schemas, and parses the arguments that describe them. */
import { BrokerError } from '../../base/broker-error.ts';
import { decodePropertiesFile } from '../../config/sources/properties.ts';
import { inputSource } from '../../io/process/streams.ts';
import {
  MAX_SCHEMA_BYTES,
  SCHEMA_TYPES,
  type SchemaReference,
  type SchemaType,
} from '../../schema/format.ts';
import type { Schema, VersionSelector } from '../../schema/registry-client.ts';
import { parseInteger, UsageError } from '../command-options.ts';

/** UTF-16 doubles the size of a schema. The registry enforces the exact limit. */
const MAX_FILE_BYTES = 2 * MAX_SCHEMA_BYTES + 2;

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
const JSON_ONLY_KEYWORDS = ['$schema', '$id', '$ref', 'properties', 'allOf', 'anyOf', 'oneOf'];

export interface SchemaFileFlags {
  readonly type?: string;
  readonly reference?: readonly string[];
}

/**
 * @param path `-` for standard input
 * @throws BrokerError
 */
export async function readSchema(path: string, flags: SchemaFileFlags): Promise<Schema> {
  const references = (flags.reference ?? []).map(parseReference);
  const type = flags.type === undefined ? null : parseName('--type', flags.type, SCHEMA_TYPES);
  const origin = path === '-' ? 'standard input' : path;
  // Line endings must not make the same file a different schema.
  const schema = decodePropertiesFile(await readBytes(path, origin)).replaceAll(/\r\n?/g, '\n');
  if (schema.trim() === '') throw new UsageError(`${origin} is empty; expected a schema`);
  const schemaType = type ?? inferType(path, schema);
  if (schemaType !== null) return { schemaType, schema, references };
  throw new UsageError(
    `cannot infer the schema type of ${origin}; use a file that ends in .avsc, .proto or .json, or ` +
      '"odradek schemas register --type"',
  );
}

/** @throws UsageError */
export function parseVersion(option: string, text: string): VersionSelector {
  return text === 'latest' ? text : parseInteger(option, text, 1);
}

/**
 * Returns one of `names`, ignoring case and accepting `-` for `_`.
 * @throws UsageError
 */
export function parseName<T extends string>(option: string, text: string, names: readonly T[]): T {
  const name = names.find((candidate) => candidate === text.toUpperCase().replaceAll('-', '_'));
  if (name !== undefined) return name;
  throw new UsageError(`invalid ${option} "${text}": expected one of ${names.join(', ')}`);
}

async function readBytes(path: string, origin: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of inputSource(path === '-' ? null : path).read(new AbortController().signal)) {
      sizeBytes += chunk.length;
      if (sizeBytes > MAX_FILE_BYTES) break;
      chunks.push(chunk);
    }
  } catch (cause) {
    throw new BrokerError('FILE_UNREADABLE', `Cannot read ${origin}`, { cause });
  }
  if (sizeBytes <= MAX_FILE_BYTES) return Buffer.concat(chunks);
  throw new UsageError(`${origin} exceeds the maximum schema size of ${MAX_SCHEMA_BYTES} bytes`);
}

/** Avro schemas are often saved as `.json` too, so for that extension the content takes precedence. */
function inferType(path: string, text: string): SchemaType | null {
  if (/\.avsc$/i.test(path)) return 'AVRO';
  if (/\.proto$/i.test(path)) return 'PROTOBUF';
  return typeOfContent(text) ?? (/\.json$/i.test(path) ? 'JSON' : null);
}

function typeOfContent(text: string): SchemaType | null {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    return /\b(syntax|edition)\s*=|\bmessage\s+\w+\s*\{/.test(text) ? 'PROTOBUF' : null;
  }
  if (typeof json === 'string' || Array.isArray(json)) return 'AVRO';
  if (typeof json !== 'object' || json === null) return null;
  const type = 'type' in json ? json.type : null;
  if (AVRO_ONLY_TYPES.includes(type)) return 'AVRO';
  return JSON_ONLY_TYPES.includes(type) || JSON_ONLY_KEYWORDS.some((name) => name in json) ? 'JSON' : null;
}

function parseReference(text: string): SchemaReference {
  const [, name, subject, version] = /^([^=]+)=(.+):(\d+)$/.exec(text) ?? [];
  if (name === undefined || subject === undefined || version === undefined)
    throw new UsageError(`invalid --reference "${text}": expected name=subject:version`);
  return { name, subject, version: parseInteger('version in --reference', version, 1) };
}
