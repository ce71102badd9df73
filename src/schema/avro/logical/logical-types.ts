/** The logical types of Avro 1.12. As the specification requires, an unknown or invalid one is ignored. */
import { JsonNumber } from '../../json-tree.ts';
import { formatUuid, parseUuid } from '../../uuid-text.ts';
import { decimalAttributes, supportsLogicalType } from '../normalize.ts';
import type { AvroType, UnionType } from '../types.ts';
import { type Conversion, textConversion } from './conversion.ts';
import { BIG_DECIMAL, decimalConversion } from './decimal.ts';
import { DATE, DURATION, timeConversion, timestampConversion } from './temporal.ts';

const NIL_UUID = '00000000-0000-0000-0000-000000000000';
const FIXED_UUID = textConversion<Buffer>('a UUID', NIL_UUID, {
  print: formatUuid,
  parse: (text) => parseUuid(text) ?? undefined,
});
const STRING_UUID = textConversion<string>('a UUID', NIL_UUID, {
  print: (text) => (parseUuid(text) === null ? undefined : text),
  parse: (text) => (parseUuid(text) === null ? undefined : text),
});

const CONVERSIONS: Readonly<Record<string, Conversion>> = {
  'big-decimal': BIG_DECIMAL,
  date: DATE,
  duration: DURATION,
  'time-millis': timeConversion(3),
  'time-micros': timeConversion(6),
  'timestamp-millis': timestampConversion(3, 'utc'),
  'timestamp-micros': timestampConversion(6, 'utc'),
  'timestamp-nanos': timestampConversion(9, 'utc'),
  'local-timestamp-millis': timestampConversion(3, 'local'),
  'local-timestamp-micros': timestampConversion(6, 'local'),
  'local-timestamp-nanos': timestampConversion(9, 'local'),
};

const conversionsByType = new WeakMap<AvroType, Conversion | null>();

export function conversionOf(type: AvroType): Conversion | null {
  if (type.kind === 'union' || type.properties.size === 0) return null;
  let conversion = conversionsByType.get(type);
  if (conversion === undefined) {
    conversion = createConversion(type);
    conversionsByType.set(type, conversion);
  }
  return conversion;
}

function createConversion(type: Exclude<AvroType, UnionType>): Conversion | null {
  const name = type.properties.get('logicalType');
  if (name === 'decimal' && decimalAttributes(type).length > 0) {
    const attribute = (key: string): number => {
      const value = type.properties.get(key);
      return value instanceof JsonNumber ? value.value : 0;
    };
    return decimalConversion(
      attribute('precision'),
      attribute('scale'),
      type.kind === 'fixed' ? type.size : null,
    );
  }
  if (typeof name !== 'string' || !supportsLogicalType(type, name)) return null;
  if (name === 'uuid') return type.kind === 'fixed' ? FIXED_UUID : STRING_UUID;
  return CONVERSIONS[name] ?? null;
}
