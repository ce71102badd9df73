/**
 * Confluent's message indexes, which precede a Protobuf record: the path from the file to the record's
 * message, as a count and that many positions, all in zigzag varints. A single zero byte stands for the first
 * message.
 */
import protobuf from 'protobufjs';
import { MAX_SCHEMA_DEPTH } from '../../format.ts';
import type { Container, LinkedFile, MessageType } from '../types.ts';
import { invalidValue } from './message.ts';

export interface IndexedMessage {
  readonly type: MessageType;
  readonly indexes: readonly number[];
}

/** Returns the record's message type and the bytes after the indexes. */
export function readMessageIndexes(file: LinkedFile, payload: Buffer): { type: MessageType; body: Buffer } {
  const reader = protobuf.Reader.create(payload);
  const count = payload.length === 0 ? -1 : reader.sint32();
  if (count < 0 || count > MAX_SCHEMA_DEPTH)
    throw invalidValue('The record does not start with message indexes');
  const indexes = count === 0 ? [0] : Array.from({ length: count }, () => reader.sint32());
  let type: MessageType | undefined;
  for (const index of indexes) {
    type = messageAt(type ?? file, index);
    if (type === undefined)
      throw invalidValue(`The schema has no message at the indexes [${indexes.join(', ')}]`);
  }
  if (type === undefined) throw invalidValue('The schema has no message');
  return { type, body: payload.subarray(reader.pos) };
}

export function encodeMessageIndexes(indexes: readonly number[]): Buffer {
  if (indexes.length === 1 && indexes[0] === 0) return Buffer.of(0);
  const writer = protobuf.Writer.create().sint32(indexes.length);
  for (const index of indexes) writer.sint32(index);
  return Buffer.from(writer.finish());
}

/** @param name a full name or a name relative to the package; undefined for the first message */
export function findMessage(file: LinkedFile, name: string | undefined): IndexedMessage {
  const all = file.messages.map((type, index): IndexedMessage => ({ type, indexes: [index] }));
  for (const { type, indexes } of all) {
    if (name === undefined) break;
    for (const [index, nested] of type.messages.entries())
      all.push({ type: nested, indexes: [...indexes, index] });
  }
  const named = (fullName: string): IndexedMessage | undefined =>
    all.find(({ type }) => type.fullName === fullName && !type.isMapEntry);
  const found =
    name === undefined
      ? all[0]
      : (named(name.replace(/^\./, '')) ?? named(`${file.node.packageName}.${name}`));
  if (found === undefined)
    throw invalidValue(`The schema has no message${name === undefined ? '' : ` ${name}`}`);
  return found;
}

/**
 * Clients disagree on whether map entries count. A record is never a map entry, so an index that names one
 * comes from a client that skips the entries of a descriptor, or that counts them first where `.proto` text
 * implies them last.
 */
function messageAt({ messages }: Container, index: number): MessageType | undefined {
  const type = messages[index];
  if (type?.isMapEntry !== true) return type;
  const declared = messages.filter((message) => !message.isMapEntry);
  return declared[index] ?? declared[index - (messages.length - declared.length)];
}
