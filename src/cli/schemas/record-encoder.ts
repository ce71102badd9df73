/** Encodes the input of `odradek produce` with registered schemas or plain formats. */
import type { Part } from '../../topic-data/codec/formats.ts';
import { frameOf } from '../../topic-data/codec/framing.ts';
import type { EncoderSpec } from '../../topic-data/codec/schema-encoder.ts';
import { encodeRecord } from '../../topic-data/write/file/encode-record.ts';
import type { FileRecord, PartEncodings } from '../../topic-data/write/file/record-template.ts';
import { ValueSchemaCheck } from '../../topic-data/write/value-schema.ts';
import type { SchemaChoices, SchemaFlags } from '../produce/schema-options.ts';
import { encoderSpecOf } from './encoder-spec.ts';
import { connectRegistry, registrySetting } from './registry-connection.ts';
import { topicCodecs } from './topic-codecs.ts';

export interface RecordEncoder {
  readonly encodings: PartEncodings;
  /** Uses the encoder's registry. Null unless an option selects a schema for values. */
  readonly schemaCheck: ValueSchemaCheck | null;
  /** @throws InvalidLineError */
  encode(record: FileRecord): Promise<FileRecord>;
}

/** Looks up the schemas, and registers those given as files. */
export async function createRecordEncoder(
  flags: SchemaFlags,
  choices: SchemaChoices,
): Promise<RecordEncoder> {
  const codec = topicCodecs(flags, (choices.key ?? choices.value) !== null)(choices.topic);
  const load = async (part: Part): Promise<EncoderSpec | undefined> => {
    const choice = choices[part];
    const encoding = flags[`${part}Format`];
    if (choice === null) return encoding === undefined ? undefined : { encoding };
    const spec = await encoderSpecOf(connectRegistry(flags), choice, {
      topic: choices.topic,
      registryUrl: registrySetting(flags),
    });
    // A missing schema is reported before any input is read.
    await codec.encoder(part, spec);
    return spec;
  };
  const [key, value] = [await load('key'), await load('value')];
  const named = value?.encoding === 'schema' ? await codec.encoder('value', value) : null;
  return {
    encodings: { key, value },
    schemaCheck: named === null ? null : ValueSchemaCheck.of(codec),
    async encode(record) {
      const encoded = await encodeRecord(record, codec);
      if (named === null) return encoded;
      // An export gives a value as bytes if JSON would lose some of it.
      const isNamed = encoded.valueContext !== undefined || frameOf(encoded, 'value')?.tag === named.schemaId;
      return isNamed ? { ...encoded, valueContext: named.schemaContext, isSchemaNamed: true } : encoded;
    },
  };
}
