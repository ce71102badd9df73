/**
 * Confluent's message indexes, which precede a Protobuf record: the path from the file to the record's
 * message, as a count and that many positions, all in zigzag varints. A single zero byte stands for the first
 * message.
 */
import protobuf from 'protobufjs';
import { invalidValue, MAX_SCHEMA_DEPTH } from '../../format.ts';
import type { Pool } from '../pool.ts';
import type { LinkedFile, MessageType } from '../types.ts';
import { WireDecoder } from './wire.ts';

export interface IndexedMessage {
  readonly type: MessageType;
  readonly indexes: readonly number[];
}

/** Returns the indexes and the bytes after them. */
export function readMessageIndexes(payload: Buffer): { indexes: number[]; body: Buffer } {
  const reader = protobuf.Reader.create(payload);
  const count = payload.length === 0 ? -1 : reader.sint32();
  if (count < 0 || count > MAX_SCHEMA_DEPTH)
    throw invalidValue('The record does not start with message indexes');
  const indexes = count === 0 ? [0] : Array.from({ length: count }, () => reader.sint32());
  return { indexes, body: payload.subarray(reader.pos) };
}

/** If the indexes are ambiguous, selects the preferred message, or else the only one that the data fits. */
export function identifyMessage(
  pool: Pool,
  file: LinkedFile,
  payload: Buffer,
  preferred: string | undefined,
): { type: MessageType; body: Buffer } {
  const { indexes, body } = readMessageIndexes(payload);
  let types = messagesAt(file, indexes[0] ?? 0);
  for (const index of indexes.slice(1)) types = types.flatMap((parent) => messagesAt(parent, index));
  if (types.length > 1) {
    const named = preferred === undefined ? null : findMessage(file, preferred).type;
    const likely =
      named !== null && types.includes(named) ? [named] : types.filter((type) => fits(pool, type, body));
    if (likely.length > 0) types = likely;
  }
  const [type, other] = types;
  if (type === undefined)
    throw invalidValue(`The schema has no message at the indexes [${indexes.join(', ')}]`);
  if (other === undefined) return { type, body };
  throw invalidValue(
    `The indexes [${indexes.join(', ')}] select ${type.fullName} or ${other.fullName}, depending on whether ` +
      'the producer counts map entries; specify the message',
  );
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
 * Clients disagree on whether map entries count. A schema that lists its entries is a descriptor, whose
 * positions apply. In `.proto` text, any map may have preceded a nested message in the producer's file.
 */
function messagesAt({ messages, node }: LinkedFile | MessageType, index: number): MessageType[] {
  const type = messages[index];
  if (type === undefined) return [];
  const hasImpliedEntries = messages.slice(node.messages.length).some((message) => message.isMapEntry);
  if (!hasImpliedEntries && !type.isMapEntry) return [type];
  const declared = messages.filter((message) => !message.isMapEntry);
  const candidates = declared.slice(Math.max(0, index - (messages.length - declared.length)), index + 1);
  // A record is never a map entry, so an index that names a listed one comes from a client that skips them.
  return hasImpliedEntries ? candidates : candidates.slice(-1);
}

function fits(pool: Pool, type: MessageType, body: Buffer): boolean {
  const decoder = new WireDecoder(pool);
  try {
    decoder.decode(type, body);
    return decoder.unknownFields.size === 0;
  } catch {
    // protobufjs reports malformed input with plain errors.
    return false;
  }
}
