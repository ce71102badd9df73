/** Converts Avro's binary encoding to its JSON encoding, or to the logical view. */
import type { ValueOptions } from '../format.ts';
import { conversionOf } from './logical/logical-types.ts';
import { needsWrapper } from './logical/unions.ts';
import { checkPayload } from './payload-check.ts';
import { type AvroType, type RecordType, shortestFloat, typeName, type UnionType } from './types.ts';
import { type WireMap, type WireObject, type WireType, wireFieldName } from './wire-type.ts';

interface View {
  readonly wire: WireType;
  readonly isLogical: boolean;
  readonly onLoss: ValueOptions['onLoss'];
}

interface Member {
  /** The JSON before the value. A stored schema may have any characters in its names. */
  readonly prefix: string;
  readonly wireName: string;
  readonly type: AvroType;
}

const membersByRecord = new WeakMap<RecordType, Member[]>();

/** @throws SchemaError `VALUE_INVALID` */
export function decodeValue(type: AvroType, view: View, payload: Buffer): string {
  // Confluent's serializers write a top-level `bytes` value without its length.
  if (type.kind === 'bytes') return print(type, view, payload);
  checkPayload(type, payload);
  return print(type, view, view.wire.read(payload));
}

/** The JSON encoding of bytes has one code point per byte. */
function printBytes(bytes: Buffer): string {
  return JSON.stringify(bytes.toString('latin1'));
}

/** Returns null if the value is shown as its underlying type. */
function printLogical(type: AvroType, view: View, value: unknown): string | null {
  const conversion = conversionOf(type);
  if (conversion === null) return null;
  const json = conversion.print(value);
  // Encoding accepts any number for a date or time, but no other invalid value.
  const isValid =
    json === null
      ? type.kind === 'int' || type.kind === 'long'
      : conversion.isValidDecimal?.(value as Buffer) !== false;
  if (!isValid) view.onLoss?.(`A field that should hold ${conversion.expected} has an invalid value`);
  return json;
}

function print(type: AvroType, view: View, value: unknown): string {
  const logical = view.isLogical ? printLogical(type, view, value) : null;
  if (logical !== null) return logical;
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
      return JSON.stringify(type.symbols[(value as { ordinal: number }).ordinal]);
    case 'array':
      return `[${(value as unknown[]).map((item) => print(type.items, view, item)).join(',')}]`;
    case 'map': {
      const members = (value as WireMap).entries.map(
        (entry) => `${JSON.stringify(entry.key)}:${print(type.values, view, entry.value)}`,
      );
      return `{${members.join(',')}}`;
    }
    case 'record': {
      const members = membersOf(type).map(
        (member) => member.prefix + print(member.type, view, (value as WireObject)[member.wireName]),
      );
      return `{${members.join(',')}}`;
    }
    case 'union':
      return value === null ? 'null' : printUnion(type, view, value as WireObject);
    default:
      return String(value);
  }
}

function membersOf(record: RecordType): Member[] {
  let members = membersByRecord.get(record);
  if (members === undefined) {
    members = [...record.fields.values()].map(({ name, type }, index) => ({
      prefix: `${JSON.stringify(name)}:`,
      wireName: wireFieldName(index),
      type,
    }));
    membersByRecord.set(record, members);
  }
  return members;
}

function printUnion(type: UnionType, view: View, value: WireObject): string {
  const [name = ''] = Object.keys(value);
  const branch = view.wire.branchNamed(type, name);
  const json = print(branch, view, value[name]);
  if (view.isLogical && !needsWrapper(type, branch, value[name], json)) return json;
  return `{${JSON.stringify(typeName(branch))}:${json}}`;
}

function printNumber(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  return Object.is(value, -0) ? '-0.0' : String(value);
}
