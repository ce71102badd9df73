/** Converts a request to a replay job. */
import { EXPECTED_ENCODING, findEncoding } from '../../../base/text.ts';
import type { Header } from '../../../topic-data/write/destination.ts';
import type { ReplayJob } from '../../../topic-data/write/replay.ts';
import type { FileImport } from '../../../topic-data/write/sources/file-source.ts';
import type { Selection } from '../../../topic-data/write/sources/range-source.ts';
import type { PayloadEdit, Resend } from '../../../topic-data/write/sources/resend-source.ts';
import { toSafeInteger } from '../../../topic-data/scan/read-plan.ts';
import { ApiError } from '../../http/api-error.ts';
import type { RouteContext } from '../../http/route.ts';
import type { PayloadInput } from '../records/produce/model.ts';
import { encodePlain, invalidRecord } from '../records/produce/payload-encoder.ts';
import type { FileSource, ReplayRequest, ResendHeader, ResendSource } from './model.ts';
import { uploadNotFound } from './uploads.ts';

const CHUNK_BYTES = 64 * 1024;

type ReadUpload = RouteContext['readUpload'];

/** @throws ApiError */
export function jobOf(
  { record, range, deadLetters, file, to }: ReplayRequest,
  readUpload: ReadUpload,
  nowMs: number,
): ReplayJob {
  if ([record, range, deadLetters, file].filter(Boolean).length !== 1)
    throw invalidBody('specify exactly one of record, range, deadLetters and file');
  if (record) return resendOf(record, to);
  if (deadLetters)
    return { kind: 'dead-letters', topic: deadLetters.topic, selection: selectionOf(deadLetters, nowMs), to };
  if (to === undefined) throw invalidBody('to: a range or a file needs a destination topic');
  return range
    ? { kind: 'range', topic: range.topic, selection: selectionOf(range, nowMs), to }
    : importOf(file as FileSource, to, readUpload);
}

function selectionOf(selection: Selection, nowMs: number): Selection {
  const { since, sinceAgeMs } = selection;
  if (since !== undefined || sinceAgeMs === undefined) return selection;
  return { ...selection, since: String(Math.max(0, nowMs - sinceAgeMs)) };
}

function resendOf(
  { topic, partition, offset, key, value, headers }: ResendSource,
  to: string | undefined,
): Resend {
  return {
    kind: 'record',
    topic,
    partition,
    offset: toSafeInteger(offset),
    to,
    key: editOf(key),
    value: editOf(value),
    editHeaders: (originals) =>
      headers?.map((header, i) => headerOf(header, originals, `record.headers[${i}]`)) ?? originals,
  };
}

function editOf(input: PayloadInput | undefined): PayloadEdit | null | undefined {
  if (typeof input === 'string') return { text: input, encoding: { encoding: 'text' } };
  return input && { text: input.data, encoding: input };
}

function headerOf(header: ResendHeader, originals: readonly Header[], path: string): Header {
  const original = originals[header.index ?? -1];
  if (header.index !== undefined && original === undefined)
    throw invalidRecord(`${path}.index`, `the record has no header ${header.index}`);
  const key = header.key ?? original?.key;
  const value = header.value === undefined ? original?.value : encodePlain(header.value, `${path}.value`);
  if (key === undefined || value === undefined)
    throw invalidRecord(path, 'specify an index, or a key and a value');
  return { key: String(encodePlain(key, `${path}.key`)), value };
}

function importOf(file: FileSource, to: string, readUpload: ReadUpload): FileImport {
  const { base64, uploadId, name = '', encoding, useLatestSchema = [] } = file;
  if ((base64 === undefined) === (uploadId === undefined))
    throw invalidBody('file: specify exactly one of base64 and uploadId');
  const bytes = decodeBase64(base64 ?? '', 'file.base64');
  const textEncoding = encoding === undefined ? null : findEncoding(encoding);
  if (encoding !== undefined && textEncoding === null)
    throw invalidBody(`file.encoding: ${EXPECTED_ENCODING}`);
  return {
    kind: 'file',
    to,
    name,
    textEncoding,
    apostrophes: file.apostrophes,
    encodings: Object.fromEntries(useLatestSchema.map((part) => [part, { encoding: 'schema' }])),
    async *read() {
      for (let position = 0; ; position += CHUNK_BYTES) {
        const chunk =
          uploadId === undefined
            ? bytes.subarray(position, position + CHUNK_BYTES)
            : await readUpload?.(uploadId, position, CHUNK_BYTES);
        if (!chunk) throw uploadNotFound();
        if (chunk.length === 0) return;
        yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
      }
    },
  };
}

/** @throws ApiError */
export function decodeBase64(data: string, path: string): Buffer {
  return encodePlain({ encoding: 'base64', data }, path) as Buffer;
}

function invalidBody(problem: string): ApiError {
  return new ApiError(400, 'INVALID_REQUEST', `Invalid body: ${problem}`);
}
