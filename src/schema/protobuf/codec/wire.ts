/** The binary encoding, on top of protobufjs's Reader and Writer. */
import protobuf, { type Long, type Reader, type Writer } from 'protobufjs';
import { invalidValue, MAX_SCHEMA_DEPTH } from '../../format.ts';
import type { Pool } from '../pool.ts';
import { isMessageSet, type OneofNode } from '../syntax/ast.ts';
import { type Field, type FieldType, isPackable, type MessageType } from '../types.ts';
import { Message, type Value } from './message.ts';

/** Maximum number of messages in one record. Two bytes of input can cost 200 bytes of memory. */
export const MAX_MESSAGES = 1_000_000;

const NO_BYTES = Buffer.alloc(0);

const VARINT = 0;
const FIXED64 = 1;
const LENGTH_DELIMITED = 2;
const START_GROUP = 3;
const END_GROUP = 4;
const FIXED32 = 5;

/** A MessageSet wraps each extension in a group with its number and its bytes. These are the tags. */
const ITEM_START = 8 + START_GROUP;
const ITEM_END = 8 + END_GROUP;
const ITEM_NUMBER = 16 + VARINT;
const ITEM_BYTES = 24 + LENGTH_DELIMITED;

/** The first `length` bytes of `buffer`, which grows by doubling. */
interface UnknownFields {
  buffer: Buffer;
  length: number;
}

/** Decodes the messages of one record. */
export class WireDecoder {
  /** The fields that a message's type does not define, with their tags. */
  readonly unknownFields = new Map<Message, UnknownFields>();
  readonly #pool: Pool;
  readonly #maxDepth: number;
  /** The member that each oneof of a message has set. A merged message is read in several parts. */
  readonly #oneofs = new Map<Message, Map<OneofNode, Field>>();
  #messageCount = 0;

  constructor(pool: Pool, maxDepth = MAX_SCHEMA_DEPTH) {
    this.#pool = pool;
    this.#maxDepth = maxDepth;
  }

  decode(type: MessageType, bytes: Buffer): Message {
    const message = new Message(type);
    this.#readFields(protobuf.Reader.create(bytes), message, 1, null);
    return message;
  }

  /** Reads to the end of the reader, or to the end of the group with the number `group`. */
  #readFields(reader: Reader, message: Message, depth: number, group: number | null): void {
    if (depth > this.#maxDepth)
      throw invalidValue(`Messages are nested more than ${this.#maxDepth} levels deep`);
    if (++this.#messageCount > MAX_MESSAGES)
      throw invalidValue(`The value has more than ${MAX_MESSAGES} messages`);
    while (reader.pos < reader.len) {
      const start = reader.pos;
      const tag = reader.tag();
      const number = tag >>> 3;
      const wireType = tag & 7;
      if (wireType === END_GROUP && number === group) return;
      const field = this.#pool.field(message.type, number);
      if (field !== undefined && wireType === wireTypeOf(field)) {
        message.add(field, this.#readValue(reader, message, field, depth));
        if (field.oneof === null) continue;
        const oneofs = this.#oneofs.get(message) ?? new Map<OneofNode, Field>();
        this.#oneofs.set(message, oneofs);
        const previous = oneofs.get(field.oneof);
        if (previous !== undefined && previous !== field) message.values.delete(previous);
        oneofs.set(field.oneof, field);
      } else if (field?.isRepeated === true && wireType === LENGTH_DELIMITED && isPackable(field.type)) {
        const outerEnd = enter(reader);
        while (reader.pos < reader.len) message.add(field, this.#readValue(reader, message, field, depth));
        reader.len = outerEnd;
      } else if (tag === ITEM_START && isMessageSet(message.type.node)) {
        this.#readItem(reader, message, depth, start);
      } else {
        reader.skipType(wireType, 0, number);
        this.#keepUnknown(reader, message, start);
      }
    }
    if (group !== null) throw invalidValue(`Group ${message.type.fullName} has no end tag`);
  }

  /** The extension's bytes may precede its number. */
  #readItem(reader: Reader, messageSet: Message, depth: number, start: number): void {
    let field: Field | undefined;
    let bytesPosition: number | undefined;
    for (let tag = reader.tag(); tag !== ITEM_END; tag = reader.tag()) {
      if (tag === ITEM_BYTES) bytesPosition ??= reader.pos;
      if (tag === ITEM_NUMBER) field = this.#pool.field(messageSet.type, reader.uint32());
      else reader.skipType(tag & 7, 0, tag >>> 3);
    }
    if (field === undefined || !isItem(field) || bytesPosition === undefined) {
      this.#keepUnknown(reader, messageSet, start);
      return;
    }
    const end = reader.pos;
    reader.pos = bytesPosition;
    messageSet.add(field, this.#readValue(reader, messageSet, field, depth));
    reader.pos = end;
  }

  #keepUnknown(reader: Reader, message: Message, start: number): void {
    const unknown = this.unknownFields.get(message) ?? { buffer: NO_BYTES, length: 0 };
    this.unknownFields.set(message, unknown);
    const length = unknown.length + reader.pos - start;
    if (length > unknown.buffer.length)
      unknown.buffer = Buffer.concat([unknown.buffer], Math.max(length, 2 * unknown.length));
    unknown.buffer.set(reader.buf.subarray(start, reader.pos), unknown.length);
    unknown.length = length;
  }

  #readValue(reader: Reader, parent: Message, field: Field, depth: number): Value {
    const { type } = field;
    if (type.kind !== 'message') return readScalar(reader, type.kind);
    // Occurrences of a singular message are merged.
    const previous = field.isRepeated ? undefined : parent.values.get(field)?.[0];
    const message = previous instanceof Message ? previous : new Message(type);
    const outerEnd = field.isDelimited ? reader.len : enter(reader);
    this.#readFields(reader, message, depth + 1, field.isDelimited ? field.number : null);
    reader.len = outerEnd;
    return message;
  }
}

export function encodeMessage(message: Message): Buffer {
  const writer = protobuf.Writer.create();
  writeFields(writer, message);
  return Buffer.from(writer.finish());
}

/** Reads a length prefix and confines the reader to that many bytes. Returns the previous end. */
function enter(reader: Reader): number {
  const outerEnd = reader.len;
  const end = reader.size() + reader.pos;
  if (end > outerEnd) throw invalidValue('A length prefix exceeds the enclosing message');
  reader.len = end;
  return outerEnd;
}

function isItem({ extendee, type, isDelimited }: Field): boolean {
  return extendee !== null && type.kind === 'message' && !isDelimited && isMessageSet(extendee.node);
}

function wireTypeOf({ type: { kind }, isDelimited }: Field): number {
  if (kind === 'message') return isDelimited ? START_GROUP : LENGTH_DELIMITED;
  if (kind === 'string' || kind === 'bytes') return LENGTH_DELIMITED;
  if (kind === 'double' || kind === 'fixed64' || kind === 'sfixed64') return FIXED64;
  return kind === 'float' || kind === 'fixed32' || kind === 'sfixed32' ? FIXED32 : VARINT;
}

function readScalar(reader: Reader, kind: Exclude<FieldType['kind'], 'message'>): Value {
  if (kind === 'enum') return reader.int32();
  if (kind === 'bytes') {
    const bytes = reader.bytes();
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }
  const value = reader[kind]();
  if (typeof value !== 'object') return value;
  const high = value.unsigned ? value.high >>> 0 : value.high;
  return (BigInt(high) << 32n) | BigInt(value.low >>> 0);
}

function writeFields(writer: Writer, message: Message): void {
  for (const [field, values] of message.entries()) {
    const tag = field.number * 8;
    if (field.isPacked) writer.uint32(tag + LENGTH_DELIMITED).fork();
    for (const value of values) {
      if (isItem(field))
        writer.uint32(ITEM_START).uint32(ITEM_NUMBER).uint32(field.number).uint32(ITEM_BYTES);
      else if (!field.isPacked) writer.uint32(tag + wireTypeOf(field));
      if (!(value instanceof Message)) writeScalar(writer, field.type.kind, value);
      else if (field.isDelimited) {
        writeFields(writer, value);
        writer.uint32(tag + END_GROUP);
      } else {
        writeFields(writer.fork(), value);
        writer.ldelim();
        if (isItem(field)) writer.uint32(ITEM_END);
      }
    }
    if (field.isPacked) writer.ldelim();
  }
  if (message.trailer !== null) writer.raw(message.trailer);
}

function writeScalar(writer: Writer, kind: FieldType['kind'], value: Exclude<Value, Message>): Writer {
  if (typeof value === 'string') return writer.string(value);
  if (typeof value === 'boolean') return writer.bool(value);
  if (Buffer.isBuffer(value)) return writer.bytes(value);
  switch (kind) {
    case 'int64':
    case 'uint64':
    case 'sint64':
    case 'fixed64':
    case 'sfixed64':
      return writer[kind](toLong(BigInt(value)));
    case 'int32':
    case 'uint32':
    case 'sint32':
    case 'fixed32':
    case 'sfixed32':
    case 'float':
    case 'double':
      return writer[kind](Number(value));
    case 'enum':
      return writer.int32(Number(value));
    case 'bool':
    case 'string':
    case 'bytes':
    case 'message':
      break;
  }
  throw invalidValue(`A number is not a valid ${kind}`);
}

function toLong(value: bigint): Long {
  return {
    low: Number(BigInt.asIntN(32, value)),
    high: Number(BigInt.asIntN(32, value >> 32n)),
    unsigned: false,
  };
}
