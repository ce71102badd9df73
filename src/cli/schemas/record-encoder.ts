/** Encodes the input of `odradek produce` with registered schemas or plain formats. */
import type { Part } from '../../topic-data/codec/formats.ts';
import { frameOf } from '../../topic-data/codec/framing.ts';
import type { Encoder, EncoderSpec } from '../../topic-data/codec/schema-encoder.ts';
import { encodeRecord } from '../../topic-data/write/file/encode-record.ts';
import { type FileRecord, type PartEncodings, PARTS } from '../../topic-data/write/file/record-template.ts';
import { SchemaCheck } from '../../topic-data/write/schema-check.ts';
import type { SchemaChoices, SchemaFlags } from '../produce/schema-options.ts';
import { encoderSpecOf } from './encoder-spec.ts';
import { connectRegistry } from './registry-connection.ts';
import { topicCodecs } from './topic-codecs.ts';

export interface RecordEncoder {
  readonly encodings: PartEncodings;
  /** Uses the encoder's registry. Null unless an option selects a schema. */
  readonly schemaCheck: SchemaCheck | null;
  /** @throws InvalidLineError */
  encode(record: FileRecord): Promise<FileRecord>;
}

/** Looks up the schemas, and registers those given as files. */
export async function createRecordEncoder(
  flags: SchemaFlags,
  choices: SchemaChoices,
): Promise<RecordEncoder> {
  const codec = topicCodecs(flags, (choices.key ?? choices.value) !== null)(choices.topic);
  const named: Partial<Record<Part, Encoder>> = {};
  const load = async (part: Part): Promise<EncoderSpec | undefined> => {
    const choice = choices[part];
    const encoding = flags[`${part}Format`];
    if (choice === null) return encoding === undefined ? undefined : { encoding };
    const spec = await encoderSpecOf(connectRegistry(flags), choice, choices.topic);
    // A missing schema is reported before any input is read.
    named[part] = await codec.encoder(part, spec);
    return spec;
  };
  return {
    encodings: { key: await load('key'), value: await load('value') },
    schemaCheck: codec.registry === null ? null : SchemaCheck.of(codec),
    async encode(record) {
      const encoded = await encodeRecord(record, codec);
      const { schemas } = encoded;
      for (const part of PARTS) {
        const { schemaId, schemaContext: context } = named[part] ?? {};
        // An export gives a key or value as bytes if JSON would lose some of it.
        if (context !== undefined && (schemas[part] || frameOf(encoded, part)?.tag === schemaId))
          schemas[part] = { context, isNamed: true };
      }
      return encoded;
    },
  };
}
