/** Decides whether a decoded key or value can be encoded again without loss. */
import { attempt, SchemaError } from '../../schema/format.ts';
import type { CodecRecord, Decoded, Part, SchemaIdentity } from './formats.ts';
import type { EncoderSpec } from './schema-encoder.ts';
import type { TopicCodec } from './topic-codec.ts';

export function specOf({ id, context, messageName }: SchemaIdentity): EncoderSpec {
  return {
    encoding: 'schema',
    schemaId: id ?? undefined,
    schemaContext: context ?? '.',
    messageName: messageName ?? undefined,
  };
}

export async function encodesToSameBytes(
  codec: TopicCodec,
  record: CodecRecord,
  part: Part,
  { schema, text }: Decoded,
): Promise<boolean> {
  if (schema === null) return true;
  const encoder = await codec.inverseOf(part, schema);
  if (encoder === undefined) return false;
  const bytes = attempt(() => encoder.encode(text, record.headers));
  return !(bytes instanceof SchemaError) && record[part]?.equals(bytes) === true;
}

/**
 * Returns what an import of the text would lose, if anything. Another encoding of an equal value, such as a
 * decimal without padding, is a loss only for a key, because partitioners and compaction compare its bytes.
 */
export async function lossOf(
  codec: TopicCodec,
  record: CodecRecord,
  part: Part,
  decoded: Decoded,
): Promise<string | undefined> {
  if (decoded.loss !== undefined || decoded.schema === null) return decoded.loss;
  // Invalid UTF-8 in a string is decoded to the replacement character.
  const needsCheck = part === 'key' || decoded.text.includes('\ufffd');
  if (!needsCheck || (await encodesToSameBytes(codec, record, part, decoded))) return undefined;
  return 'The JSON encodes to different bytes than the producer wrote';
}

/** Returns the form from which an import restores the part, or null if only its bytes will do. */
export async function losslessForm(
  codec: TopicCodec,
  record: CodecRecord,
  part: Part,
  decoded: Decoded | null,
): Promise<Decoded | null> {
  if (decoded?.failure !== null || decoded.warning !== undefined) return null;
  if ((await lossOf(codec, record, part, decoded)) === undefined) return decoded;
  if (codec.logicalTypes || decoded.encoding !== 'protobuf') return null;
  // Protobuf's logical view includes unknown fields, and is imported like the other view.
  const logical = codec.withLogicalTypes();
  return await losslessForm(logical, record, part, await logical.decode(record, part));
}
