/** Resends one record. The parts that are not edited keep their bytes. */
import { SchemaError, UNKNOWN_FIELDS } from '../../../schema/format.ts';
import { PLAIN_FORMATS } from '../../codec/format-names.ts';
import type { Part } from '../../codec/formats.ts';
import { encodesToSameBytes, specOf } from '../../codec/round-trip.ts';
import type { EncoderSpec } from '../../codec/schema-encoder.ts';
import type { TopicCodec } from '../../codec/topic-codec.ts';
import { readRecordAt } from '../../scan/single-record.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { PARTS } from '../file/record-template.ts';
import { decodeReplayCursor, rangeMatcher } from '../replay/cursor.ts';
import type { Header, ReplaySource, SourceItem, SourcePosition } from '../replay/source.ts';
import type { SourceContext } from './context.ts';
import { requireUntruncated } from './range-source.ts';
import { type StoredRecord, toOutgoingRecord, toStoredRecord } from './stored-record.ts';

export interface PayloadEdit {
  readonly text: string;
  /** Defaults to the schema of the original, or else to the codec's format. */
  readonly encoding?: EncoderSpec | undefined;
}

export interface Resend extends SourcePosition {
  readonly kind: 'record';
  readonly topic: string;
  /** Defaults to `topic`. */
  readonly to?: string | undefined;
  readonly key?: PayloadEdit | null | undefined;
  readonly value?: PayloadEdit | null | undefined;
  readonly editHeaders: (headers: readonly Header[]) => readonly Header[];
}

export async function openResend(resend: Resend, context: SourceContext): Promise<ReplaySource> {
  const { topic, partition, offset, to = topic } = resend;
  const reader = await context.openReader(topic);
  const destination = await context.destinations.require(to);
  const original = toStoredRecord(await readRecordAt(reader, partition, offset));
  if (typeof original === 'string') throw new TopicDataError('unprocessable', 'INVALID_RECORD', original);
  const epoch = reader.leaderEpochOf(partition);
  const edited = await applyEdits(original, resend, context);
  const keepsPartition = resend.key === undefined && destination.partitionCount === reader.partitionCount;
  const { partitioning = keepsPartition ? 'keep' : 'key', timestamps = 'now', cursor } = context.options;
  const item = {
    partition,
    offset,
    record: toOutgoingRecord(edited, destination, { partitioning, timestamps }),
    warnings: await lossWarnings(original, resend, context.codecOf(topic).withLogicalTypes()),
  };
  const id = `topic-${reader.topicId}`;
  const ranges =
    cursor === undefined
      ? [{ partition, epoch, startOffset: offset, endOffset: offset + 1 }]
      : decodeReplayCursor(id, cursor);
  const ends = ranges.map((range) => ({ ...range, offset: range.endOffset }));
  await requireUntruncated(reader, ends);
  async function* items(): AsyncGenerator<SourceItem, void, void> {
    if (rangeMatcher(ranges)(item)) yield item;
  }
  return {
    id,
    ranges,
    epochs: new Map([[partition, epoch]]),
    read: () => ({ items: items(), fractionRead: () => 1, omitted: () => [] }),
  };
}

async function applyEdits(
  original: StoredRecord,
  resend: Resend,
  context: SourceContext,
): Promise<StoredRecord> {
  const headers = resend.editHeaders(original.headers);
  const apply = async (part: Part): Promise<Buffer | null> => {
    const edit = resend[part];
    if (edit === undefined) return original[part];
    if (edit === null) return null;
    const codec = context.codecOf(resend.topic);
    try {
      const spec = edit.encoding ?? (await encodingOf(original, part, codec));
      return (await codec.encoder(part, { ...spec, strictDecimals: true }, headers)).encode(
        edit.text,
        headers,
      );
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      throw new TopicDataError('unprocessable', error.code, `Cannot encode the ${part}: ${error.message}`);
    }
  };
  return { ...original, key: await apply('key'), value: await apply('value'), headers };
}

async function encodingOf(original: StoredRecord, part: Part, codec: TopicCodec): Promise<EncoderSpec> {
  const format = codec.formatOf(part);
  const plain = PLAIN_FORMATS.find((candidate) => candidate === format);
  if (plain !== undefined) return { encoding: plain };
  const decoded = await codec.decode(original, part);
  if (decoded?.failure?.kind === 'registry') throw decoded.failure.cause;
  if (decoded?.schema) return specOf(decoded.schema);
  if (format === 'schema') return { encoding: 'schema' };
  if (decoded?.encoding !== 'base64') return { encoding: 'text' };
  const message = `The original ${part} is binary; specify the format of the new one`;
  throw new TopicDataError('invalid', 'INVALID_REQUEST', message);
}

/** Says what the edits change that a comparison of the decoded fields would not show. */
async function lossWarnings(original: StoredRecord, resend: Resend, codec: TopicCodec): Promise<string[]> {
  const warnings: string[] = [];
  const countUnknown = (text: string): number => text.split(`"${UNKNOWN_FIELDS}"`).length - 1;
  for (const part of PARTS) {
    const edit = resend[part];
    const decoded = edit && (await codec.decode(original, part));
    if (!edit || !decoded?.schema) continue;
    if (decoded.failure !== null) {
      warnings.push(`The edit cannot be compared with the original ${part}. ${decoded.failure.message}`);
      continue;
    }
    if (decoded.encoding === 'protobuf' && countUnknown(edit.text) < countUnknown(decoded.text))
      warnings.push(
        `The edit drops fields of the ${part} that its schema does not define ("${UNKNOWN_FIELDS}")`,
      );
    if (decoded.loss !== undefined) warnings.push(`The edit loses data of the ${part}. ${decoded.loss}`);
    else if (!(await encodesToSameBytes(codec, original, part, decoded)))
      warnings.push(`Even without the edit, the ${part} encodes to different bytes than its producer wrote`);
  }
  return warnings;
}
