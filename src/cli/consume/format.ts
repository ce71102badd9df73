import type { RecordView } from '../../records/reader.ts';
import { UsageError } from '../command-options.ts';

/** Help text for `--format`. */
export const FORMAT_HELP = `
Format specifiers (compatible with kcat):
  %s  value                        %S  value size in bytes (-1 if null)
  %k  key                          %K  key size in bytes (-1 if null)
  %t  topic                        %p  partition
  %o  offset                       %T  timestamp in milliseconds
  %h  headers (name=value,...)     %%  literal percent sign
  The escape sequences \\n, \\t, \\r and \\xNN are also supported.`;

export interface PlacedRecord {
  readonly topic: string;
  readonly partition: number;
  readonly record: RecordView;
}

type Piece = Buffer | ((placed: PlacedRecord) => Buffer | string);

const NOTHING = Buffer.alloc(0);

const FIELDS: Readonly<Record<string, (placed: PlacedRecord) => Buffer | string>> = {
  s: ({ record }) => record.value ?? NOTHING,
  S: ({ record }) => String(record.value?.length ?? -1),
  k: ({ record }) => record.key ?? NOTHING,
  K: ({ record }) => String(record.key?.length ?? -1),
  t: ({ topic }) => topic,
  p: ({ partition }) => String(partition),
  o: ({ record }) => String(record.offset),
  T: ({ record }) => String(record.timestampMs),
  h: ({ record }) =>
    record.headers.map(({ key, value }) => `${key}=${value?.toString('utf8') ?? 'NULL'}`).join(','),
};

/** Compiles a `--format` string into a function that formats a record. @throws UsageError */
export function compileFormat(format: string): (placed: PlacedRecord) => Buffer {
  const pieces: Piece[] = [];
  for (const [text, field, escape] of format.matchAll(/%(.?)|\\(x[\da-f]{2}|.?)|[^%\\]+/gisu)) {
    if (field !== undefined) pieces.push(fieldOf(field));
    else if (escape !== undefined) pieces.push(characterOf(escape));
    else pieces.push(Buffer.from(text));
  }
  return (placed) =>
    Buffer.concat(
      pieces.map((piece) => {
        const part = typeof piece === 'function' ? piece(placed) : piece;
        return typeof part === 'string' ? Buffer.from(part) : part;
      }),
    );
}

function fieldOf(name: string): Piece {
  if (name === '%') return Buffer.from('%');
  const field = FIELDS[name];
  if (field !== undefined) return field;
  throw new UsageError(
    `unknown specifier %${name} in --format; expected one of %${Object.keys(FIELDS).join(', %')}, %%`,
  );
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '0': '\0', '\\': '\\' };

function characterOf(escape: string): Buffer {
  if (/^x[\da-f]{2}$/i.test(escape)) return Buffer.from(escape.slice(1), 'hex');
  const character = ESCAPES[escape];
  if (character !== undefined) return Buffer.from(character);
  throw new UsageError(
    `unknown escape sequence \\${escape} in --format; expected one of \\n, \\r, \\t, \\0, \\\\, \\xNN`,
  );
}

/**
 * Formats a record as one line of JSON. Bytes that are not valid UTF-8 are base64-encoded under a separate
 * key, such as `valueBase64`, so the output is lossless.
 */
export function jsonLine({ topic, partition, record }: PlacedRecord): Buffer {
  const { offset, timestampMs, key, value, headers } = record;
  const line = {
    topic,
    partition,
    offset,
    timestampMs,
    ...named('key', key),
    ...named('value', value),
    headers: headers.map((header) => ({ key: header.key, ...named('value', header.value) })),
  };
  return Buffer.from(`${JSON.stringify(line)}\n`);
}

function named(name: string, bytes: Buffer | null): Record<string, string | null> {
  if (bytes === null) return { [name]: null };
  const text = bytes.toString('utf8');
  return Buffer.from(text).equals(bytes) ? { [name]: text } : { [`${name}Base64`]: bytes.toString('base64') };
}
