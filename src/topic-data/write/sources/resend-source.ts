/** Resends one record. The parts that are not edited keep their bytes. */
import { SchemaError, UNKNOWN_FIELDS } from '../../../schema/format.ts';
import { mayResembleSchemaId, PLAIN_FORMATS } from '../../codec/format-names.ts';
import type { Part } from '../../codec/formats.ts';
import { frameOf } from '../../codec/framing.ts';
import { encodesToSameBytes, lossOf, specOf } from '../../codec/round-trip.ts';
import type { EncoderSpec } from '../../codec/schema-encoder.ts';
import type { TopicCodec } from '../../codec/topic-codec.ts';
import { readRecordAt } from '../../scan/single-record.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import type { EncodingSchemas, Header } from '../destination.ts';
import { PARTS } from '../file/record-template.ts';
import { decodeReplayCursor } from '../replay/cursor.ts';
import { nameFlag } from '../replay/options.ts';
import { rangeMatcher } from '../replay/ranges.ts';
import type { ReplaySource, SourceItem, SourcePosition } from '../replay/source.ts';
import type { SourceContext } from './context.ts';
import { findOrigins, stripDeadLetterHeaders } from './dead-letter-headers.ts';
import { DeadLetterRouter, type Route } from './dead-letter-source.ts';
import { requireUntruncated } from './range-plan.ts';
import { type StoredRecord, toOutgoingRecord, toStoredRecord } from './stored-record.ts';

export interface PayloadEdit {
  readonly text: string;
  /** Defaults to the schema of the original, or else to the codec's format. */
  readonly encoding?: EncoderSpec | undefined;
}

export interface Resend extends SourcePosition {
  readonly kind: 'record';
  readonly topic: string;
  /** Defaults to the source of a dead letter, and otherwise to `topic`. */
  readonly to?: string | undefined;
  readonly key?: PayloadEdit | null | undefined;
  readonly value?: PayloadEdit | null | undefined;
  readonly editHeaders: (headers: readonly Header[]) => readonly Header[];
}

export async function openResend(resend: Resend, context: SourceContext): Promise<ReplaySource> {
  const { topic, partition, offset } = resend;
  const reader = await context.openReader(topic);
  if (resend.to !== undefined) await context.destinations.require(resend.to);
  const stored = toStoredRecord(await readRecordAt(reader, partition, offset));
  if (typeof stored === 'string') throw new TopicDataError('unprocessable', 'INVALID_RECORD', stored);
  const epoch = reader.leaderEpochOf(partition);
  const route = await routeOf(stored, resend, context);
  const destination = await context.destinations.require(route?.topic ?? resend.to ?? topic);
  const original = route?.record ?? stored;
  const codec = context.codecOf(route?.topic ?? topic);
  const editedHeaders = resend.editHeaders(stored.headers);
  const headers =
    route === null
      ? editedHeaders
      : [...(route.isOriginal ? original.headers : []), ...stripDeadLetterHeaders(editedHeaders)];
  const { edited, schemas } = await applyEdits(original, headers, resend, codec);
  const unedited =
    route?.partitioning ?? (destination.partitionCount === reader.partitionCount ? 'keep' : 'key');
  const defaults = { partitioning: resend.key === undefined ? unedited : 'key', timestamps: 'now' } as const;
  const item = {
    partition,
    offset,
    record: context.place({ ...toOutgoingRecord(edited, destination.topic), schemas }, destination, defaults),
    warnings: [
      ...(route?.warnings ?? []),
      ...(await checkEdits(original, resend, codec.withLogicalTypes(), context)),
    ],
  };
  // A part that stays in its topic unedited is no worse than the original.
  const isUnchanged = (part: Part): boolean =>
    (resend.to ?? topic) === topic &&
    resend[part] === undefined &&
    frameOf(original, part)?.tag === frameOf(edited, part)?.tag;
  const checked = (part: Part): Buffer | null => (isUnchanged(part) ? null : edited[part]);
  await context.requireSchema(
    { ...item.record, key: checked('key'), value: checked('value') },
    { topic, headers: stored.headers },
  );
  const id = `topic-${reader.topicId}`;
  const ranges = decodeReplayCursor(id, context.options.cursor)?.ranges ?? [
    { partition, epoch, startOffset: offset, endOffset: offset + 1 },
  ];
  await requireUntruncated(reader, ranges, 'start a new replay');
  async function* items(): AsyncGenerator<SourceItem, void, void> {
    if (rangeMatcher(ranges)(item)) yield item;
  }
  return {
    id,
    ranges,
    epochs: new Map([[partition, epoch]]),
    position: null,
    read: () => ({ items: items(), fractionRead: () => 1, omitted: () => [] }),
  };
}

/** Routes a dead letter as a replay of its topic would. Returns null for any other record. */
async function routeOf(record: StoredRecord, resend: Resend, context: SourceContext): Promise<Route | null> {
  const origins = findOrigins(record.headers);
  // A record that has returned to its source with its headers is not a dead letter there.
  const staysInTopic = (resend.to ?? origins.at(-1)?.topic) === resend.topic;
  if (origins.length === 0 || staysInTopic) return null;
  const route = await new DeadLetterRouter(resend, context).route(record);
  if (!('skipReason' in route)) return route;
  throw new TopicDataError('unprocessable', 'DEAD_LETTER_UNROUTABLE', route.skipReason);
}

async function applyEdits(
  original: StoredRecord,
  headers: readonly Header[],
  resend: Resend,
  codec: TopicCodec,
): Promise<{ readonly edited: StoredRecord; readonly schemas: EncodingSchemas }> {
  const schemas: EncodingSchemas = {};
  const apply = async (part: Part): Promise<Buffer | null> => {
    const edit = resend[part];
    if (edit === undefined) return original[part];
    if (edit === null) return null;
    try {
      const spec = edit.encoding ?? (await encodingOf(original, part, codec));
      const encoder = await codec.encoder(part, spec, headers);
      if (encoder.schemaContext) schemas[part] = { context: encoder.schemaContext, isNamed: false };
      else if (mayResembleSchemaId(spec.encoding)) schemas[part] = null;
      return encoder.encode(edit.text, headers);
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      throw new TopicDataError('unprocessable', error.code, `Cannot encode the ${part}: ${error.message}`);
    }
  };
  const edited = { ...original, key: await apply('key'), value: await apply('value'), headers };
  return { edited, schemas };
}

async function encodingOf(original: StoredRecord, part: Part, codec: TopicCodec): Promise<EncoderSpec> {
  const format = codec.formatOf(part);
  const plain = PLAIN_FORMATS.find((candidate) => candidate === format);
  if (plain !== undefined) return { encoding: plain };
  const decoded = await codec.decode(original, part);
  if (decoded?.failure?.kind === 'registry') throw decoded.failure.cause;
  // The context of an ID that could not be decoded is unknown.
  if (decoded?.schema)
    return { ...specOf(decoded.schema), ...(decoded.failure && { schemaContext: undefined }) };
  if (format === 'schema') return { encoding: 'schema' };
  if (decoded?.encoding !== 'base64') return { encoding: 'text' };
  const message = `The original ${part} is binary; set --${part}-format (the encoding in the HTTP API) for the new one`;
  throw new TopicDataError('invalid', 'INVALID_REQUEST', message);
}

/**
 * Finds what the edits change that a comparison of the decoded fields would not show.
 * @returns warnings
 * @throws TopicDataError if they lose data, unless the user has allowed that
 */
async function checkEdits(
  original: StoredRecord,
  resend: Resend,
  codec: TopicCodec,
  { options }: SourceContext,
): Promise<string[]> {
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
    const dropsUnknown =
      decoded.encoding === 'protobuf' && countUnknown(edit.text) < countUnknown(decoded.text);
    const loss = dropsUnknown
      ? `It drops fields that the schema does not define ("${UNKNOWN_FIELDS}")`
      : await lossOf(codec, original, part, decoded);
    if (loss !== undefined) {
      const message = `The edit loses data of the ${part}. ${loss}`;
      const override = `use ${nameFlag(options, 'force')} to write it anyway`;
      if (options.force !== true)
        throw new TopicDataError('unprocessable', 'EDIT_LOSES_DATA', `${message}; ${override}`);
      warnings.push(message);
    } else if (!(await encodesToSameBytes(codec, original, part, decoded)))
      warnings.push(`Even without the edit, the ${part} encodes to different bytes than its producer wrote`);
  }
  return warnings;
}
