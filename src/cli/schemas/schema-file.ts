/** Reads schemas, and parses the arguments that describe them. */
import { isUtf8 } from 'node:buffer';
import { BrokerError } from '../../base/broker-error.ts';
import { decodePropertiesFile } from '../../config/sources/properties.ts';
import { inputSource } from '../../io/process/streams.ts';
import { MAX_SCHEMA_BYTES, SCHEMA_TYPES, type SchemaReference } from '../../schema/format.ts';
import type { Schema, VersionSelector } from '../../schema/registry-client.ts';
import { InvalidLineError } from '../../topic-data/write/file/invalid-line-error.ts';
import { Utf8Converter } from '../../topic-data/write/file/text-encoding.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { parseEncoding } from '../encoding-option.ts';
import { inferType, resemblesData, unwrapSchema } from './schema-content.ts';
import { printWarning } from './warning.ts';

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
  const content = unwrapSchema(decodeText(await readBytes(path, origin), encoding, origin), origin);
  // Line endings must not make the same file a different schema.
  const schema = content.text.replaceAll(/\r\n?/g, '\n');
  if (schema.trim() === '') throw new UsageError(`${origin} is empty; expected a schema`);
  const schemaType = type ?? content.type ?? inferType(schema, origin);
  if (type === null && schemaType === 'JSON' && resemblesData(schema))
    printWarning(`${origin} has no JSON Schema keywords, so it accepts any value.`);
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

/** Without a byte order mark or an explicit encoding, text that is not Unicode is read as Windows-1252. */
function decodeText(bytes: Buffer, encoding: string | null, origin: string): string {
  // A schema starts with an ASCII character, which reveals UTF-16 whatever the language of the rest.
  if (encoding === null && bytes.subarray(0, 4).includes(0)) return decodePropertiesFile(bytes);
  const converter = new Utf8Converter(encoding);
  let utf8: Buffer;
  try {
    utf8 = Buffer.concat([converter.push(bytes), converter.end()]);
  } catch (error) {
    throw error instanceof InvalidLineError ? new UsageError(`${origin} ${error.message}`) : error;
  }
  if (isUtf8(utf8)) return utf8.toString();
  if (encoding !== null) throw new UsageError(`${origin} is not valid UTF-8`);
  const text = decodeText(bytes, 'windows-1252', origin);
  printWarning(
    `${origin} is not UTF-8 and was read as Windows-1252; "odradek schemas register --encoding" ` +
      'selects another encoding.',
  );
  return text;
}

function parseReference(text: string): SchemaReference {
  const [, name, subject, version] = /^([^=]+)=(.+):(\d+)$/.exec(text) ?? [];
  if (name === undefined || subject === undefined || version === undefined)
    throw new UsageError(`invalid --reference "${text}": expected name=subject:version`);
  return { name, subject, version: parseInteger('version in --reference', version, 1) };
}
