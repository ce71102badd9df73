/** This file has no imports, because the API's models and the console depend on it. */

/** The numbers are big-endian, as Kafka's serializers write them. `uuid` is 16 bytes. */
export const PLAIN_FORMATS = ['text', 'json', 'hex', 'base64', 'int32', 'int64', 'double', 'uuid'] as const;

export const FORMATS = ['auto', ...PLAIN_FORMATS, 'schema'] as const;

export const SCHEMA_ENCODINGS = { AVRO: 'avro', PROTOBUF: 'protobuf', JSON: 'json-schema' } as const;
export const ENCODINGS = [...PLAIN_FORMATS, 'avro', 'protobuf', 'json-schema'] as const;

/** Whether data in the format has no schema, although its bytes may start like a schema ID. */
export function mayResembleSchemaId(format: unknown): boolean {
  return format === 'int64' || format === 'double' || format === 'uuid';
}
