import type { SchemaType } from '../../../src/gateway/api/schemas/model.ts';

export const TYPE_LABELS: Readonly<Record<SchemaType, string>> = {
  AVRO: 'Avro',
  PROTOBUF: 'Protobuf',
  JSON: 'JSON Schema',
};
export const SCHEMAS_CRUMB = { label: 'Schemas', href: 'schemas' };
