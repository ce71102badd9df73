import type { SchemaType } from '../../../src/gateway/api/schemas/model.ts';
import { withQuery } from '../../shell/paths.ts';

export const TYPE_LABELS: Readonly<Record<SchemaType, string>> = {
  AVRO: 'Avro',
  PROTOBUF: 'Protobuf',
  JSON: 'JSON Schema',
};
export const SCHEMAS_CRUMB = { label: 'Schemas', href: 'schemas' };

export function subjectLink(subject: string, version?: number): string {
  return withQuery('schemas/subject', { subject, version });
}
