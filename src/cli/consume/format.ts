import type { RecordView } from '../../records/reader.ts';
import type { ExportRecord } from '../../topic-data/export/json-lines.ts';
import { UsageError } from '../command-options.ts';

/** Help text for `--format`. */
export const FORMAT_HELP = `
Format specifiers (compatible with kcat):
  %s  value                        %S  value size in bytes (-1 if null)
  %k  key                          %K  key size in bytes (-1 if null)
  %t  topic                        %p  partition
  %o  offset                       %T  timestamp in milliseconds
  %h  headers (name=value,...)     %%  literal percent sign
  %D  delivery count, with --share-group
  rpk's %v, %V and %d are the same as %s, %S and %T.
  The escape sequences \\n, \\t, \\r and \\xNN are also supported.`;

export interface ConsumedRecord extends ExportRecord {
  readonly record: Omit<RecordView, 'timestampMs' | 'headers'> & {
    readonly timestampMs: number | bigint;
    readonly headers: readonly { readonly key: string | Buffer; readonly value: Buffer | null }[];
  };
}

/** Restores what a number or a string cannot hold. */
export function exactRecord(record: RecordView): ConsumedRecord['record'] {
  const { exactTimestampMs, headers } = record;
  if (exactTimestampMs === undefined && headers.every(({ exactKey }) => exactKey === undefined))
    return record;
  return {
    ...record,
    timestampMs: exactTimestampMs ?? record.timestampMs,
    headers: headers.map(({ key, exactKey, value }) => ({ key: exactKey ?? key, value })),
  };
}

type FormatToken = Buffer | ((consumed: ConsumedRecord) => Buffer | string);

const EMPTY_BUFFER = Buffer.alloc(0);

const FIELDS: Readonly<Record<string, (consumed: ConsumedRecord) => Buffer | string>> = {
  s: ({ record, decodedValue }) => decodedValue?.text ?? record.value ?? EMPTY_BUFFER,
  S: ({ record }) => String(record.value?.length ?? -1),
  k: ({ record, decodedKey }) => decodedKey?.text ?? record.key ?? EMPTY_BUFFER,
  K: ({ record }) => String(record.key?.length ?? -1),
  t: ({ topic }) => topic,
  p: ({ partition }) => String(partition),
  o: ({ record }) => String(record.offset),
  T: ({ record }) => String(record.timestampMs),
  D: ({ deliveryCount }) => String(deliveryCount ?? ''),
  h: ({ record }) =>
    record.headers
      .map(({ key, value }) => `${key.toString()}=${value?.toString('utf8') ?? 'NULL'}`)
      .join(','),
};

const RPK_SPECIFIERS: Readonly<Record<string, string>> = { v: 's', V: 'S', d: 'T' };

/**
 * Compiles a `--format` string into a function that formats a record.
 * @throws UsageError
 */
export function compileFormat(format: string): (consumed: ConsumedRecord) => Buffer {
  const tokens: FormatToken[] = [];
  for (const [text, field, escape] of format.matchAll(/%(.?)|\\(x[\da-f]{2}|.?)|[^%\\]+/gisu)) {
    if (field !== undefined) tokens.push(parseSpecifier(field));
    else if (escape !== undefined) tokens.push(parseEscape(escape));
    else tokens.push(Buffer.from(text));
  }
  return (consumed) =>
    Buffer.concat(
      tokens.map((token) => {
        const part = typeof token === 'function' ? token(consumed) : token;
        return typeof part === 'string' ? Buffer.from(part) : part;
      }),
    );
}

function parseSpecifier(name: string): FormatToken {
  if (name === '%') return Buffer.from('%');
  const field = FIELDS[RPK_SPECIFIERS[name] ?? name];
  if (field !== undefined) return field;
  throw new UsageError(
    `unknown specifier %${name} in --format; expected one of %${Object.keys(FIELDS).join(', %')}, %%`,
  );
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '0': '\0', '\\': '\\' };

function parseEscape(escape: string): Buffer {
  if (/^x[\da-f]{2}$/i.test(escape)) return Buffer.from(escape.slice(1), 'hex');
  const character = ESCAPES[escape];
  if (character !== undefined) return Buffer.from(character);
  throw new UsageError(
    `unknown escape sequence \\${escape} in --format; expected one of \\n, \\r, \\t, \\0, \\\\, \\xNN`,
  );
}
