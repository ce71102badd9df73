import { BrokerError } from '../../../base/broker-error.ts';
import { parseChoice, UsageError } from '../../command-options.ts';
import type { ConsumedRecord } from '../../consume/format.ts';
import { isEnabled, type Properties } from './properties.ts';

type Chunk = Buffer | string;
type Deserializer = (bytes: Buffer) => Chunk;

const DESERIALIZER_PACKAGE = 'org.apache.kafka.common.serialization.';
const DESERIALIZERS: Readonly<Record<string, Deserializer>> = {
  StringDeserializer: (bytes) => bytes.toString(),
  IntegerDeserializer: (bytes) => String(checkSize(bytes, 4).readInt32BE()),
  LongDeserializer: (bytes) => String(checkSize(bytes, 8).readBigInt64BE()),
};

/**
 * Returns a function that prints records as Kafka's `DefaultMessageFormatter` does.
 * @throws UsageError
 */
export function createFormatter(properties: Properties): (consumed: ConsumedRecord) => Buffer {
  for (const name of properties.keys())
    if (
      name.includes('.deserializer.') ||
      (/^print\.(epoch|delivery)$/.test(name) && isEnabled(properties, name))
    )
      throw new UsageError(`the formatter property ${name} is not supported`);
  const formatKey = fieldFormatter(properties, 'key.deserializer');
  const formatValue = fieldFormatter(properties, 'value.deserializer');
  const formatHeader = fieldFormatter(properties, 'headers.deserializer');
  const allColumns: Record<string, (consumed: ConsumedRecord) => Chunk> = {
    timestamp: ({ record }) =>
      `${record.isLogAppendTime ? 'LogAppendTime' : 'CreateTime'}:${record.timestampMs}`,
    partition: ({ partition }) => `Partition:${partition}`,
    offset: ({ record }) => `Offset:${record.offset}`,
    headers: ({ record }) => {
      const pairs = record.headers.map(({ key, value }) => join([key, formatHeader(value)], ':'));
      return pairs.length === 0 ? 'NO_HEADERS' : join(pairs, properties.get('headers.separator') ?? ',');
    },
    key: ({ record }) => formatKey(record.key),
    value: ({ record }) => formatValue(record.value),
  };
  const columns = Object.entries(allColumns).filter(([name]) =>
    isEnabled(properties, `print.${name}`, name === 'value'),
  );
  const separator = properties.get('key.separator') ?? '\t';
  const terminator = properties.get('line.separator') ?? '\n';
  return (consumed) =>
    join(
      columns.map(([, column]) => column(consumed)),
      separator,
      terminator,
    );
}

function fieldFormatter(properties: Properties, name: string): (bytes: Buffer | null) => Chunk {
  const className = properties.get(name)?.replace(DESERIALIZER_PACKAGE, '');
  const deserialize = className === undefined ? null : parseChoice(name, className, DESERIALIZERS);
  return (bytes) =>
    bytes === null ? (properties.get('null.literal') ?? 'null') : (deserialize?.(bytes) ?? bytes);
}

function join(chunks: readonly Chunk[], separator: string, terminator = ''): Buffer {
  const parts = chunks.flatMap((chunk, i) => [chunk, i < chunks.length - 1 ? separator : terminator]);
  return Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));
}

function checkSize(bytes: Buffer, sizeBytes: number): Buffer {
  if (bytes.length === sizeBytes) return bytes;
  throw new BrokerError(
    'VALUE_INVALID',
    `cannot deserialize ${bytes.length} bytes as an int${8 * sizeBytes}`,
  );
}
