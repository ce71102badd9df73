import { InvalidLineError } from '../../../topic-data/write/file/invalid-line-error.ts';
import type { LineParser } from '../../../topic-data/write/file/record-template.ts';
import { UsageError } from '../../command-options.ts';
import { isEnabled, type Properties } from './properties.ts';

const DEFAULT_SEPARATORS = { 'key.separator': '\t', 'headers.delimiter': '\t', 'headers.key.separator': ':' };

/**
 * Returns a parser for the input of Kafka's `LineMessageReader`: optional headers and key, then a value.
 * @throws UsageError
 */
export function createLineParser(properties: Properties): LineParser {
  const hasHeaders = isEnabled(properties, 'parse.headers');
  const hasKey = isEnabled(properties, 'parse.key');
  const headerSeparator = compileSeparator(properties.get('headers.separator') ?? ',');
  const nullMarker = properties.get('null.marker');
  const orNull = (bytes: Buffer | null): Buffer | null =>
    nullMarker !== undefined && bytes?.toString() === nullMarker ? null : bytes;
  const split = (
    bytes: Buffer,
    name: keyof typeof DEFAULT_SEPARATORS,
  ): [head: Buffer | null, rest: Buffer] => {
    const separator = properties.get(name) ?? DEFAULT_SEPARATORS[name];
    const index = bytes.indexOf(separator);
    if (index >= 0) return [bytes.subarray(0, index), bytes.subarray(index + Buffer.byteLength(separator))];
    if (isEnabled(properties, 'ignore.error')) return [null, bytes];
    throw new InvalidLineError(`has no ${name} ${JSON.stringify(separator)}`);
  };
  const parseHeader = (pair: string) => {
    const [key, value] = split(Buffer.from(pair), 'headers.key.separator');
    return key === null ? { key: pair, value: null } : { key: key.toString(), value: orNull(value) };
  };
  return (line) => {
    const [headers, rest] = hasHeaders ? split(line, 'headers.delimiter') : [null, line];
    const [key, value] = hasKey ? split(rest, 'key.separator') : [null, rest];
    // `split` would include the separator's capture groups. A line contains no line feed.
    const pairs = orNull(headers)?.toString().replaceAll(headerSeparator, '\n').split('\n') ?? [];
    return { key: orNull(key), value: orNull(value), headers: pairs.filter(Boolean).map(parseHeader) };
  };
}

function compileSeparator(pattern: string): RegExp {
  try {
    return new RegExp(pattern, 'g');
  } catch {
    throw new UsageError(`invalid headers.separator "${pattern}": expected a regular expression`);
  }
}
