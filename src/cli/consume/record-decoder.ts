/** Decodes the keys and values that `odradek consume` prints. */
import { BrokerError } from '../../base/broker-error.ts';
import type { Decoded, Part } from '../../topic-data/codec/formats.ts';
import { losslessForm } from '../../topic-data/codec/round-trip.ts';
import type { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import { onOneLine } from '../../topic-data/export/json-lines.ts';
import type { DecodingFlags } from '../schemas/codec-options.ts';
import { topicCodecs } from '../schemas/topic-codecs.ts';
import { printWarning } from '../schemas/warning.ts';
import type { Session } from '../session.ts';
import type { ConsumedRecord } from './format.ts';

/** Undecodable data is reported once for each schema ID, up to this many times. */
const MAX_REPORTS = 10;

/**
 * Data that cannot be decoded is reported and printed unmodified. Any other registry error stops the command,
 * so that a group does not commit records that it could have decoded later.
 */
export function createRecordDecoder(
  session: Session,
  flags: DecodingFlags & { readonly decodeOnly?: Part },
  usesRegistry: boolean,
  schemaEpoch: SchemaEpoch,
): (consumed: ConsumedRecord) => Promise<ConsumedRecord> {
  const codecOf = topicCodecs(flags, usesRegistry, schemaEpoch);
  const reported = new Set<string>();
  const losses = new Set<string>();
  const decode = async ({ topic, record }: ConsumedRecord, part: Part): Promise<Decoded | null> => {
    const codec = codecOf(topic);
    const isAuto = codec.formatOf(part) === 'auto';
    if (isAuto && (flags.decodeOnly ?? part) !== part) return null;
    const decoded = await codec.decode(record, part);
    return isAuto && decoded?.schema === null ? null : decoded;
  };
  const toPrinted = async (
    { topic, partition, record }: ConsumedRecord,
    part: Part,
    decoded: Decoded,
  ): Promise<Decoded | null> => {
    const codec = codecOf(topic);
    const { schema, failure, text, loss } = decoded;
    const location = (): string => `the ${part} at offset ${record.offset} of ${topic}:${partition}`;
    if (failure === null) {
      // JSON output is an export, so it keeps the bytes of a part that an import could not restore.
      if (session.json) return await losslessForm(codec, record, part, decoded);
      if (loss !== undefined && !losses.has(part + loss)) {
        losses.add(part + loss);
        printWarning(`${loss}, first in ${location()}; --json keeps every byte`);
      }
      return schema === null ? decoded : { ...decoded, text: onOneLine(text) };
    }
    if (failure.kind === 'registry') throw failure.cause;
    const means = schema === null ? `format ${codec.formatOf(part)}` : `schema ${schema.id ?? schema.guid}`;
    if (reported.has(means) || reported.size >= MAX_REPORTS) return null;
    reported.add(means);
    const message = `Cannot decode ${location()} with ${means}`;
    session.fail(new BrokerError('RECORD_UNDECODABLE', message, { cause: new Error(failure.message) }));
    return null;
  };
  return async (consumed) => {
    const [key, value] = [await decode(consumed, 'key'), await decode(consumed, 'value')];
    const decodedKey = key && (await toPrinted(consumed, 'key', key));
    const decodedValue = value && (await toPrinted(consumed, 'value', value));
    return {
      ...consumed,
      decodedKey,
      decodedValue,
      logicalTypes: codecOf(consumed.topic).logicalTypes,
      forcesBase64: Boolean((key?.schema && !decodedKey) || (value?.schema && !decodedValue)),
    };
  };
}
