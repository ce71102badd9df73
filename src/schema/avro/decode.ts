/** Converts Avro's binary encoding to its JSON encoding. */
import { checkPayload } from './payload-check.ts';
import { type AvroType, shortestFloat, typeName, type UnionType } from './types.ts';
import { type WireMap, type WireObject, type WireType, wireFieldName } from './wire-type.ts';

/** @throws SchemaError `VALUE_INVALID` */
export function decodeValue(type: AvroType, wire: WireType, payload: Buffer): string {
  checkPayload(type, payload);
  return print(type, wire, wire.read(payload));
}

/** The JSON encoding of bytes has one code point per byte. */
export function printBytes(bytes: Buffer): string {
  return JSON.stringify(bytes.toString('latin1'));
}

function print(type: AvroType, wire: WireType, value: unknown): string {
  switch (type.kind) {
    case 'string':
      return JSON.stringify(value);
    case 'bytes':
    case 'fixed':
      return printBytes(value as Buffer);
    case 'float':
      return printNumber(shortestFloat(value as number));
    case 'double':
      return printNumber(value as number);
    case 'enum':
      return `"${type.symbols[(value as { ordinal: number }).ordinal]}"`;
    case 'array':
      return `[${(value as unknown[]).map((item) => print(type.items, wire, item)).join(',')}]`;
    case 'map': {
      const members = (value as WireMap).entries.map(
        (entry) => `${JSON.stringify(entry.key)}:${print(type.values, wire, entry.value)}`,
      );
      return `{${members.join(',')}}`;
    }
    case 'record': {
      const members = [...type.fields.values()].map(
        (field, index) =>
          `"${field.name}":${print(field.type, wire, (value as WireObject)[wireFieldName(index)])}`,
      );
      return `{${members.join(',')}}`;
    }
    case 'union':
      return value === null ? 'null' : printUnion(type, wire, value as WireObject);
    default:
      return String(value);
  }
}

function printUnion(type: UnionType, wire: WireType, value: WireObject): string {
  const [name = ''] = Object.keys(value);
  const branch = wire.branchNamed(type, name);
  return `{${JSON.stringify(typeName(branch))}:${print(branch, wire, value[name])}}`;
}

function printNumber(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  return Object.is(value, -0) ? '-0.0' : String(value);
}
