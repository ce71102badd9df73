import { SchemaError } from '../../../schema/format.ts';
import { RegistryError } from '../../../schema/registry-client.ts';
import type { Part } from '../../codec/formats.ts';
import type { Encoder } from '../../codec/schema-encoder.ts';
import type { TopicCodec } from '../../codec/topic-codec.ts';
import type { EncodingSchemas, OutgoingRecord } from '../destination.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import type { FileRecord } from './record-template.ts';
import { decodeUtf8 } from './text-encoding.ts';

/**
 * Encodes the key and the value if they are given in decoded form.
 * @throws InvalidLineError, or RegistryError if the registry is unavailable
 */
export async function encodeRecord(
  { encodings, ...record }: FileRecord,
  codec: TopicCodec,
): Promise<OutgoingRecord & { readonly schemas: EncodingSchemas }> {
  const schemas: EncodingSchemas = { ...record.schemas };
  const encode = async (part: Part): Promise<Buffer | null> => {
    const bytes = record[part];
    const spec = encodings?.[part];
    if (bytes === null || spec === undefined) return bytes;
    let encoder: Encoder | undefined;
    try {
      encoder = await codec.encoder(part, spec, record.headers);
      if (encoder.schemaContext) schemas[part] = { context: encoder.schemaContext, isNamed: false };
      return encoder.encode(decodeUtf8(bytes), record.headers);
    } catch (error) {
      if (!(error instanceof SchemaError || (error instanceof RegistryError && error.status === 404)))
        throw error;
      const problem = encoder?.schemaId ? `does not match schema ${encoder.schemaId}` : 'cannot be encoded';
      throw new InvalidLineError(`has a ${part} that ${problem}: ${error.message}`, part);
    }
  };
  return { ...record, key: await encode('key'), value: await encode('value'), schemas };
}
