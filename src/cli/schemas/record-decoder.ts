/** Decodes the keys and values that `odradek consume` prints. */
import { BrokerError } from '../../base/broker-error.ts';
import { SchemaError } from '../../schema/format.ts';
import { RegistryError } from '../../schema/registry-client.ts';
import { schemaIdOf, SchemaSerde } from '../../schema/serde.ts';
import type { ConsumedRecord, Decoded, RecordDecoder } from '../consume/format.ts';
import type { Session } from '../session.ts';
import { connectRegistry } from './registry-connection.ts';
import type { RegistryFlags } from './registry-options.ts';

/** Undecodable data is reported once for each schema ID, up to this many times. */
const MAX_REPORTS = 10;

type Part = 'key' | 'value';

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
  const serde = new SchemaSerde(connectRegistry(flags));
  const reportedIds = new Set<number>();
  const decode = async (
    { topic, partition, record }: ConsumedRecord,
    part: Part,
  ): Promise<Decoded | null> => {
    const bytes = (only ?? part) === part ? record[part] : null;
    const schemaId = bytes === null ? null : schemaIdOf(bytes);
    if (bytes === null || schemaId === null) return null;
    try {
      // In valid JSON, a line break can only be whitespace between tokens.
      return { schemaId, json: (await serde.deserialize(bytes)).json.replaceAll(/[\r\n]\s*/g, '') };
    } catch (cause) {
      if (!(cause instanceof SchemaError || isMissingSchema(cause))) throw cause;
      if (reportedIds.has(schemaId) || reportedIds.size >= MAX_REPORTS) return null;
      reportedIds.add(schemaId);
      const message = `Cannot decode the ${part} at offset ${record.offset} of ${topic}:${partition} with schema ${schemaId}`;
      session.fail(new BrokerError('RECORD_UNDECODABLE', message, { cause }));
      return null;
    }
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

/** A 404 without one of the registry's own error codes comes from a wrong URL or a proxy. */
function isMissingSchema(error: unknown): boolean {
  return error instanceof RegistryError && error.status === 404 && error.errorCode !== 404;
}
