import { BrokerError } from '../base/broker-error.ts';
import {
  type DecodedMetadataRecord,
  METADATA_RECORDS,
  decodeMetadataRecord,
  encodeMetadataRecord,
} from '../protocol/metadata-record.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import type { MessageOf, MessageSpec } from '../protocol/schema.ts';

export type MetadataRecordType = keyof typeof METADATA_RECORDS;

type ValueOf<T extends MetadataRecordType> = MessageOf<(typeof METADATA_RECORDS)[T]>;

/**
 * A metadata record of type `T`, with the schema version used to encode or decode it. Must not be modified,
 * because images keep references into it.
 */
export interface MetadataRecordOf<T extends MetadataRecordType> {
  readonly type: T;
  readonly version: number;
  readonly value: Readonly<ValueOf<T>>;
}

/** Union of all metadata records. `switch (record.type)` narrows `value`. */
export type MetadataRecord = { [T in MetadataRecordType]: MetadataRecordOf<T> }[MetadataRecordType];

export function metadataRecord<T extends MetadataRecordType>(
  type: T,
  value: ValueOf<T>,
  version = 0,
): MetadataRecordOf<T> {
  return { type, version, value };
}

/** Serializes a record for the metadata log or a snapshot. */
export function encodeRecord(record: MetadataRecord): Buffer {
  const schema: MessageSpec = METADATA_RECORDS[record.type];
  return encodeMetadataRecord(schema, record.version, record.value);
}

/**
 * Deserializes a record. `offset` is used only in error messages.
 * @throws BrokerError `METADATA_UNSUPPORTED` for an unknown type or version, or `METADATA_CORRUPT` for
 * malformed bytes
 */
export function decodeRecord(bytes: Buffer, offset: number): MetadataRecord {
  let decoded: DecodedMetadataRecord;
  try {
    decoded = decodeMetadataRecord(bytes);
  } catch (cause) {
    if (!(cause instanceof ProtocolError)) throw cause;
    const isNewer = cause.reason === 'version';
    throw new BrokerError(
      isNewer ? 'METADATA_UNSUPPORTED' : 'METADATA_CORRUPT',
      `the metadata record at offset ${offset} cannot be read: ${cause.message}${isNewer ? '; a newer version wrote it' : ''}`,
      { cause },
    );
  }
  const { schema, version, value } = decoded;
  return { type: schema.name, version, value } as MetadataRecord;
}
