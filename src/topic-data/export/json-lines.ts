/** The JSON Lines format of exports and `odradek consume --json`. */
import { isUtf8 } from 'node:buffer';
import type { CodecRecord, Decoded, Part, RecordHeaders } from '../codec/formats.ts';

export interface ExportRecord {
  readonly topic: string;
  readonly partition: number;
  readonly record: CodecRecord & { readonly offset: number; readonly timestampMs: number | bigint };
  /** Present only in a share group. */
  readonly deliveryCount?: number;
  /** Without these, the part keeps its bytes. */
  readonly decodedKey?: Decoded | null;
  readonly decodedValue?: Decoded | null;
  readonly logicalTypes?: boolean;
  /** Writes bytes in base64 even if they are valid UTF-8, so that no import encodes them again. */
  readonly forcesBase64?: boolean;
}

/** Bytes that are not valid UTF-8 are written under a separate name, such as `valueBase64`. */
export function formatJsonLine(exported: ExportRecord): string {
  const { topic, partition, record, deliveryCount, decodedKey: key, decodedValue: value } = exported;
  const rest = JSON.stringify({
    ...(key ? encodingFields('key', key) : bytesField('key', record.key, exported.forcesBase64)),
    ...(value ? encodingFields('value', value) : bytesField('value', record.value, exported.forcesBase64)),
    logicalTypes: logicalTypesField(exported),
    headers: headerFields(record.headers),
  });
  // Decoded JSON and the timestamp are inserted as text, because parsing would round 64-bit integers.
  return (
    `${JSON.stringify({ topic, partition, offset: record.offset, deliveryCount }).slice(0, -1)},` +
    `"timestampMs":${record.timestampMs},${rest.slice(1, -1)}` +
    `${key ? `,"key":${jsonOf(key)}` : ''}${value ? `,"value":${jsonOf(value)}` : ''}}\n`
  );
}

/** What an import needs in order to encode the part again. */
export function encodingFields(
  part: Part,
  { encoding, schema }: Decoded,
): Record<string, string | number | null | undefined> {
  if (schema === null)
    return encoding === 'text' || encoding === 'json' ? {} : { [`${part}Format`]: encoding };
  return {
    [`${part}SchemaId`]: schema.id,
    [`${part}SchemaContext`]: schema.context ?? undefined,
    [`${part}MessageName`]: schema.messageName ?? undefined,
  };
}

/** A record states its view only if that is not the default. */
export function logicalTypesField({
  logicalTypes,
  decodedKey,
  decodedValue,
}: ExportRecord): false | undefined {
  return logicalTypes === false && (decodedKey?.schema ?? decodedValue?.schema) ? false : undefined;
}

export function headerFields(headers: RecordHeaders): object[] {
  return Array.from(headers, ({ key, value }) => ({
    ...(typeof key === 'string' ? { key } : bytesField('key', key)),
    ...bytesField('value', value),
  }));
}

/** In valid JSON, a line break can only be whitespace between tokens. */
export function onOneLine(json: string): string {
  return json.replaceAll(/[\r\n]\s*/g, '');
}

/** An import takes plain JSON from the line as it is written, so it is nested only if it fits unchanged. */
function jsonOf({ encoding, schema, text }: Decoded): string {
  if (schema !== null) return onOneLine(text);
  return encoding === 'json' && /^[[{][^\r\n]*(?<=[\]}])$/.test(text) ? text : JSON.stringify(text);
}

function bytesField(name: string, bytes: Buffer | null, forcesBase64 = false): Record<string, string | null> {
  if (bytes === null) return { [name]: null };
  return !forcesBase64 && isUtf8(bytes)
    ? { [name]: bytes.toString() }
    : { [`${name}Base64`]: bytes.toString('base64') };
}
