/** A message of any type. Values are keyed by field, so no name from a schema becomes a property or code. */
import { invalidValue } from '../../format.ts';
import type { Field, FieldType, MessageType } from '../types.ts';

/** 64-bit integers are bigints, and enums are numbers. */
export type Value = number | bigint | boolean | string | Buffer | Message;

export class Message {
  readonly type: MessageType;
  /** A singular field has one value, and a map is a list of entry messages. */
  readonly values = new Map<Field, Value[]>();
  /** Encoded fields to write after `values`. */
  trailer: Buffer | null = null;

  constructor(type: MessageType) {
    this.type = type;
  }

  /** Sets fields by name, skipping those that are null. */
  static of(type: MessageType, fields: Readonly<Record<string, Value | readonly Value[] | null>>): Message {
    const message = new Message(type);
    for (const [name, value] of Object.entries(fields)) {
      if (value !== null) for (const item of [value].flat()) message.add(message.field(name), item);
    }
    return message;
  }

  /** Appends to a repeated field or replaces the value of a singular one. */
  add(field: Field, value: Value): void {
    const values = field.isRepeated ? this.values.get(field) : undefined;
    if (values === undefined) this.values.set(field, [value]);
    else values.push(value);
  }

  field(name: string): Field {
    const field = this.type.fieldsByName.get(name);
    if (field === undefined) throw invalidValue(`${this.type.fullName} has no field ${name}`);
    return field;
  }

  all(name: string): Value[] {
    return this.values.get(this.field(name)) ?? [];
  }

  has(name: string): boolean {
    return this.all(name).length > 0;
  }

  /** Returns the value of a singular field, or the zero value of its type. */
  get(name: string): Value {
    return this.all(name)[0] ?? zeroValue(this.field(name).type);
  }

  string(name: string): string {
    return this.strings(name)[0] ?? '';
  }

  strings(name: string): string[] {
    return this.all(name).filter((value) => typeof value === 'string');
  }

  number(name: string): number {
    return Number(this.get(name));
  }

  messages(name: string): Message[] {
    return this.all(name).filter((value) => value instanceof Message);
  }

  /** Lists the fields that are set, by number. A field without presence is not set if it is zero. */
  entries(): [Field, Value[]][] {
    return [...this.values]
      .filter(([field, values]) => field.isRepeated || field.hasPresence || !isZero(values[0]))
      .sort(([a], [b]) => a.number - b.number);
  }
}

export function zeroValue(type: FieldType): Value {
  if (type.kind === 'message') return new Message(type);
  if (type.kind === 'enum') return type.node.values[0]?.number ?? 0;
  if (type.kind === 'string') return '';
  if (type.kind === 'bytes') return Buffer.alloc(0);
  if (type.kind === 'bool') return false;
  return type.kind.endsWith('64') ? 0n : 0;
}

/** Returns the shortest decimal that identifies the number at the precision of its type. */
export function floatText(value: number, kind: 'float' | 'double'): string {
  if (Object.is(value, -0)) return '-0';
  for (let digits = 1; kind === 'float' && digits <= 9; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === Math.fround(value)) return String(rounded);
  }
  return String(value);
}

function isZero(value: Value | undefined): boolean {
  if (Buffer.isBuffer(value)) return value.length === 0;
  return Object.is(value, 0) || value === 0n || value === false || value === '';
}
