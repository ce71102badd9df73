import type { Payload } from '../../../src/gateway/api/records/payload-model.ts';

export const ENCODING_LABELS: Readonly<Record<Payload['encoding'], string>> = {
  text: 'Text',
  json: 'JSON',
  hex: 'Hex',
  base64: 'Base64',
  int32: 'Int32',
  int64: 'Int64',
  double: 'Double',
  uuid: 'UUID',
  avro: 'Avro',
  protobuf: 'Protobuf',
  'json-schema': 'JSON Schema',
};

export function isJson({ encoding }: Payload): boolean {
  return ['json', 'avro', 'protobuf', 'json-schema'].includes(encoding);
}

/** Whether `data` interprets the bytes instead of just spelling them out. */
export function isDecoded({ encoding }: Payload): boolean {
  return encoding !== 'text' && encoding !== 'hex' && encoding !== 'base64';
}
