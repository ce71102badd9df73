/** One of the conditions of a `RecordFilter`. */
import type { RecordCursor } from '../../records/record-cursor.ts';
import type { CodecRecord, Part } from '../codec/formats.ts';
import { SCHEMA_HEADERS } from '../codec/framing.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { someHeader } from '../scan/log-record.ts';
import type { DecodedParts, FilterRecord, Undecided } from './expression.ts';

export type Verdict = boolean | Undecided;

export interface Condition {
  readonly codec: TopicCodec;
  /** The parts that `test` needs decoded. */
  readonly parts: readonly Part[];
  /** Returns null unless the record allows a cheaper decoding than the codec's. */
  decodeDirectly?(record: FilterRecord): DecodedParts | null;
  /** A fast test on the bytes, which returns false only if `test` would. */
  isCandidate(record: RecordCursor): boolean;
  test(record: FilterRecord, decoded: DecodedParts): Verdict;
}

/** Returns a promise only if a schema must be fetched. */
export function decodeParts(
  codec: TopicCodec,
  record: CodecRecord,
  parts: readonly Part[],
): DecodedParts | Promise<DecodedParts> {
  const key = parts.includes('key') ? codec.decode(record, 'key') : null;
  const value = parts.includes('value') ? codec.decode(record, 'value') : null;
  if (!(key instanceof Promise || value instanceof Promise)) return { key, value };
  return Promise.all([Promise.resolve(key), Promise.resolve(value)]).then((both) => ({
    key: both[0],
    value: both[1],
  }));
}

/** @throws RegistryError, because the record may well be valid and must not be skipped */
export function throwIfRegistryFailed({ key, value }: DecodedParts): void {
  if (key?.failure?.kind === 'registry') throw key.failure.cause;
  if (value?.failure?.kind === 'registry') throw value.failure.cause;
}

/** Whether the part is certain to decode without a failure to null, its bytes as text, or their base64. */
export function isPlain(codec: TopicCodec, record: RecordCursor, part: Part): boolean {
  const start = part === 'key' ? record.keyStart : record.valueStart;
  if (start < 0) return true;
  if (codec.formatOf(part) !== 'auto' || record.buffer[start] === 0) return false;
  const name = SCHEMA_HEADERS[part];
  return (
    record.headerCount === 0 ||
    !someHeader(record, ({ key }) => key.length === name.length && key.toString() === name)
  );
}
