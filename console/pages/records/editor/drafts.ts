/** Keys, values and headers while they are being edited. */
import type { PartFormat, Payload } from '../../../../src/gateway/api/records/payload-model.ts';
import type { PayloadInput } from '../../../../src/gateway/api/records/produce/model.ts';
import type { PLAIN_FORMATS } from '../../../../src/topic-data/codec/format-names.ts';
import { formatJson } from '../text/json-document.ts';
import { fromBase64, toBase64 } from './exact-text.ts';

type PlainFormat = (typeof PLAIN_FORMATS)[number];

export const PLAIN_ENCODINGS = [
  { value: 'text', label: 'Text' },
  { value: 'json', label: 'JSON' },
  { value: 'hex', label: 'Hex' },
  { value: 'base64', label: 'Base64' },
] as const;

export const FIXED_WIDTH_ENCODINGS = [
  { value: 'int32', label: 'Int32' },
  { value: 'int64', label: 'Int64' },
  { value: 'double', label: 'Double' },
  { value: 'uuid', label: 'UUID' },
] as const;

export interface PayloadDraft {
  readonly encoding: PlainFormat | 'schema' | 'null';
  /** Exact text; see `applyEdit`. */
  readonly data: string;
  readonly subject: string;
  readonly version: string;
  readonly messageName: string;
  /** The schema of the record that is being resent. It applies while `subject` is empty. */
  readonly original?: { readonly schemaId: number; readonly schemaContext: string };
}

export interface HeaderDraft {
  /** Among the headers of the record that is being resent. */
  readonly index?: number;
  readonly key: string;
  readonly encoding: PlainFormat | 'null';
  readonly data: string;
}

const BLANK = { encoding: 'text', data: '', subject: '', version: '', messageName: '' } as const;

/** Starts with a sample of the topic's schema, if it has one. */
export function newDraft(defaultSubject: string, format: PartFormat | undefined): PayloadDraft {
  if (!format?.schema) return { ...BLANK, subject: defaultSubject };
  const { subject, sample } = format.schema;
  return { ...BLANK, encoding: 'schema', subject, data: formatJson(sample ?? '') ?? sample ?? '' };
}

/** @param isText whether to edit a payload in base64 as text */
export function draftOf(payload: Payload | null, isText = false): PayloadDraft {
  if (payload === null) return { ...BLANK, encoding: 'null' };
  const { encoding, data, schemaId, schemaContext = '.', messageName = '' } = payload;
  if (isText && encoding === 'base64') return { ...BLANK, data: fromBase64(data) };
  if (encoding !== 'avro' && encoding !== 'protobuf' && encoding !== 'json-schema')
    return { ...BLANK, encoding, data };
  const original = { schemaId: schemaId as number, schemaContext };
  return { ...BLANK, encoding: 'schema', data: formatJson(data) ?? data, messageName, original };
}

export function toPayloadInput({
  encoding,
  data,
  subject,
  version,
  messageName,
  original,
}: PayloadDraft): PayloadInput {
  if (encoding === 'null') return null;
  if (encoding === 'text' && !data.isWellFormed()) return { encoding: 'base64', data: toBase64(data) };
  if (encoding !== 'schema') return { encoding, data };
  const schema = (subject === '' && original) || {
    subject: subject || undefined,
    version: Number(version) || undefined,
  };
  return { encoding, data, ...schema, messageName: messageName || undefined, logicalTypes: true };
}

export function toHeaderValue({
  encoding,
  data,
}: HeaderDraft): { encoding: PlainFormat; data: string } | null {
  return encoding === 'null' ? null : { encoding, data };
}
