/** Decodes the keys and values that `odradek consume` prints. */
import { BrokerError } from '../../base/broker-error.ts';
import type { Part } from '../../topic-data/codec/formats.ts';
import type { ConsumedRecord, Decoded, RecordDecoder } from '../consume/format.ts';
import type { Session } from '../session.ts';
import { topicCodecs } from './topic-codecs.ts';
import type { RegistryFlags } from './registry-options.ts';

/** Undecodable data is reported once for each schema ID, up to this many times. */
const MAX_REPORTS = 10;

/**
 * Data that cannot be decoded is reported and printed unmodified. Any other registry error stops the command,
 * so that a group does not commit records that it could have decoded later.
 * @param only null decodes both keys and values
 */
export function createRecordDecoder(
  session: Session,
  flags: RegistryFlags,
  only: Part | null,
): RecordDecoder {
  const codecOf = topicCodecs(flags);
  const reportedIds = new Set<number | string | null>();
  const decode = async (
    { topic, partition, record }: ConsumedRecord,
    part: Part,
  ): Promise<Decoded | null> => {
    const decoded = (only ?? part) === part ? await codecOf(topic).decode(record, part) : null;
    if (!decoded?.schema) return null;
    const { schema, failure, text } = decoded;
    // In valid JSON, a line break can only be whitespace between tokens.
    if (failure === null) return { schemaId: schema.id ?? 0, json: text.replaceAll(/[\r\n]\s*/g, '') };
    if (failure.kind === 'registry') throw failure.cause;
    const tag = schema.id ?? schema.guid;
    if (reportedIds.has(tag) || reportedIds.size >= MAX_REPORTS) return null;
    reportedIds.add(tag);
    const message = `Cannot decode the ${part} at offset ${record.offset} of ${topic}:${partition} with schema ${tag}`;
    session.fail(new BrokerError('RECORD_UNDECODABLE', message, { cause: new Error(failure.message) }));
    return null;
  };
  return async (records) => {
    const decoded: ConsumedRecord[] = [];
    for (const consumed of records)
      decoded.push({
        ...consumed,
        decodedKey: await decode(consumed, 'key'),
        decodedValue: await decode(consumed, 'value'),
      });
    return decoded;
  };
}
