/** Reads schemas, and parses the arguments that describe them. */
import { BrokerError } from '../../base/broker-error.ts';
import { decodeText } from '../../base/text.ts';
import { inputSource } from '../../io/process/streams.ts';
import { MAX_SCHEMA_BYTES, SCHEMA_TYPES, type SchemaReference } from '../../schema/format.ts';
import type { Schema, VersionSelector } from '../../schema/registry-client.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { parseEncoding } from '../encoding-option.ts';
import { inferType, resemblesData, unwrapSchema } from './schema-content.ts';

/** UTF-16 doubles the size of a schema. The registry enforces the exact limit. */
const MAX_FILE_BYTES = 2 * MAX_SCHEMA_BYTES + 2;

export interface SchemaFileFlags {
  readonly encoding?: string;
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
  const encoding = flags.encoding === undefined ? null : parseEncoding('--encoding', flags.encoding);
  const content = unwrapSchema(decodeText(await readBytes(path, origin), origin, encoding), origin);
  // Line endings must not make the same file a different schema.
  const schema = content.text.replaceAll(/\r\n?/g, '\n');
  if (schema.trim() === '') throw new UsageError(`${origin} is empty; expected a schema`);
  const schemaType = type ?? content.type ?? inferType(schema, origin);
  if (type === null && schemaType === 'JSON' && resemblesData(schema))
    throw new UsageError(
      `${origin} has no JSON Schema keywords, so it would accept any value; if it is a schema rather than ` +
        'a sample record, use "odradek schemas register --type json"',
    );
  return {
    schemaType,
    schema,
    references: references.length > 0 ? references : content.references,
  };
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

function parseReference(text: string): SchemaReference {
  const [, name, subject, version] = /^([^=]+)=(.+):(\d+)$/.exec(text) ?? [];
  if (name === undefined || subject === undefined || version === undefined)
    throw new UsageError(`invalid --reference "${text}": expected name=subject:version`);
  return { name, subject, version: parseInteger('version in --reference', version, 1) };
}
