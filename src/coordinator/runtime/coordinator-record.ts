import { assert } from '../../base/assert.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import type { MessageOf, MessageSpec } from '../../protocol/schema.ts';

/**
 * A record in one of the internal topics where coordinators store their state (formats.md §13):
 *
 *     key    int16 type (the key schema's `apiKey`), key message at version 0
 *     value  int16 version, value message at that version; null is a tombstone
 *
 * Source: `CoordinatorRecordSerde.java`.
 */
export interface CoordinatorRecord<K extends MessageSpec = MessageSpec, V extends MessageSpec = MessageSpec> {
  readonly type: RecordType<K, V>;
  readonly key: MessageOf<K>;
  /** Null is a tombstone for the key. */
  readonly value: MessageOf<V> | null;
  /** Schema version of the value. */
  readonly version: number;
}

/** A record type: its key and value schemas, and the value version written by default. */
export interface RecordType<K extends MessageSpec = MessageSpec, V extends MessageSpec = MessageSpec> {
  readonly keySchema: K;
  readonly valueSchema: V;
  readonly writtenVersion: number;
  readonly trailer?: ValueTrailer;
}

/** Data after a value whose version has no tagged fields. Kafka and earlier releases ignore it. */
export interface ValueTrailer {
  readonly version: number;
  encode(value: object): Buffer;
  /** Returns the fields to add to the value. `bytes` is empty if the writer stored no trailer. */
  decode(bytes: Buffer): object;
}

export interface EncodedRecord {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

const TYPE_BYTES = 2;
const VERSION_BYTES = 2;

export function recordType<K extends MessageSpec, V extends MessageSpec>(
  keySchema: K,
  valueSchema: V,
  writtenVersion: number,
): RecordType<K, V> {
  assert(
    keySchema.apiKey === valueSchema.apiKey,
    `${keySchema.name} must be the key schema of ${valueSchema.name}`,
  );
  return { keySchema, valueSchema, writtenVersion };
}

/** Creates a record; a null value creates a tombstone. */
export function coordinatorRecord<K extends MessageSpec, V extends MessageSpec>(
  type: RecordType<K, V>,
  key: MessageOf<K>,
  value: MessageOf<V> | null,
  version: number = type.writtenVersion,
): CoordinatorRecord {
  return { type, key, value, version } as CoordinatorRecord;
}

/** The caller owns the returned buffers. */
export function encodeCoordinatorRecord(record: CoordinatorRecord): EncodedRecord {
  const { keySchema, valueSchema, trailer } = record.type;
  const key = codecOf(keySchema, 0).encode(record.key, TYPE_BYTES);
  key.writeInt16BE(keySchema.apiKey as number, 0);
  if (record.value === null) return { key, value: null };
  const value = codecOf(valueSchema, record.version).encode(record.value, VERSION_BYTES);
  value.writeInt16BE(record.version, 0);
  if (trailer?.version !== record.version) return { key, value };
  return { key, value: Buffer.concat([value, trailer.encode(record.value)]) };
}

/** The record types of one internal topic, by type id. */
export class RecordTypes {
  readonly #byTypeId = new Map<number, RecordType>();

  constructor(types: readonly RecordType[]) {
    for (const type of types) {
      const typeId = type.keySchema.apiKey as number;
      assert(!this.#byTypeId.has(typeId), `duplicate record type ${typeId}`);
      this.#byTypeId.set(typeId, type);
    }
  }

  /**
   * Decodes a record. Returns null for an unknown type, such as one written by a newer broker; the caller
   * skips it, as Kafka does.
   * @throws ProtocolError if the key or value is malformed, or the value version is unknown
   */
  decode(key: Buffer, value: Buffer | null): CoordinatorRecord | null {
    if (key.length < TYPE_BYTES)
      throw new ProtocolError('length', 'coordinator record key is too short to contain a type');
    const type = this.#byTypeId.get(key.readInt16BE(0));
    if (type === undefined) return null;
    const decodedKey = codecOf(type.keySchema, 0).decode(key, TYPE_BYTES);
    if (value === null) return { type, key: decodedKey, value: null, version: type.writtenVersion };
    if (value.length < VERSION_BYTES) {
      throw new ProtocolError('length', `${type.valueSchema.name} is too short to contain a version`);
    }
    const version = value.readInt16BE(0);
    const codec = codecOf(type.valueSchema, version);
    const decoded = codec.decode(value, VERSION_BYTES);
    if (type.trailer?.version === version)
      Object.assign(decoded, type.trailer.decode(value.subarray(codec.lastEnd)));
    return { type, key: decodedKey, value: decoded, version };
  }
}
