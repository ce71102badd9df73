/** Encodes the JSON input of `odradek produce` with registered schemas. */
import { isUtf8 } from 'node:buffer';
import type { ProducerRecord } from '../../client/producer/producer.ts';
import { SchemaError } from '../../schema/format.ts';
import { type Json, parseJson, printJson } from '../../schema/json-tree.ts';
import type { Encoder } from '../../topic-data/codec/schema-encoder.ts';
import { topicCodecs } from './topic-codecs.ts';
import { findDuplicateKey } from '../../topic-data/write/file/duplicate-key.ts';
import { InvalidLineError } from '../../topic-data/write/file/invalid-line-error.ts';
import { parseJsonRecord } from '../../topic-data/write/file/json-record.ts';
import type { RecordEncoder, RecordTemplate } from '../../topic-data/write/file/record-template.ts';
import type { SchemaChoice, SchemaChoices } from '../produce/schema-options.ts';
import { connectRegistry } from './registry-connection.ts';
import type { RegistryFlags } from './registry-options.ts';
import { encoderSpecOf } from './encoder-spec.ts';

const PARTS = ['key', 'value'] as const;
type Part = (typeof PARTS)[number];

/** Looks up the schemas, and registers those given as files. */
export async function createRecordEncoder(
  flags: RegistryFlags,
  choices: SchemaChoices,
): Promise<RecordEncoder> {
  const registry = connectRegistry(flags);
  const codec = topicCodecs(flags)(choices.topic);
  const serializerOf = async (part: Part, choice: SchemaChoice | null): Promise<Encoder | null> =>
    choice === null ? null : codec.encoder(part, await encoderSpecOf(registry, choice));
  return new SchemaRecordEncoder({
    key: await serializerOf('key', choices.key),
    value: await serializerOf('value', choices.value),
  });
}

class SchemaRecordEncoder implements RecordEncoder {
  readonly #serializers: Readonly<Record<Part, Encoder | null>>;

  constructor(serializers: Readonly<Record<Part, Encoder | null>>) {
    this.#serializers = serializers;
  }

  get encodesValues(): boolean {
    return this.#serializers.value !== null;
  }

  encode(record: ProducerRecord): ProducerRecord {
    return { ...record, key: this.#encode('key', record.key), value: this.#encode('value', record.value) };
  }

  /** Replaces each key and value with its Base64 variant, which `parseJsonRecord` then reads as usual. */
  parseJsonRecord(line: Buffer, template: RecordTemplate): ProducerRecord {
    let fields: Json;
    try {
      fields = parseJson(line.toString(), 'VALUE_INVALID');
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      throw new InvalidLineError(`is not a JSON record: ${error.message}`);
    }
    // Such a line is invalid, and the ordinary parser says why.
    if (!(fields instanceof Map) || !isUtf8(line) || findDuplicateKey(line.toString()) !== null)
      return parseJsonRecord(line, template);
    for (const part of PARTS) {
      if (this.#serializers[part] === null) continue;
      const json = fields.get(part);
      // With a schema ID, null is an encoded null instead of a tombstone.
      const hadSchemaId = fields.delete(`${part}SchemaId`);
      if (json === undefined || (json === null && !hadSchemaId)) continue;
      if (fields.has(`${part}Base64`))
        throw new InvalidLineError(`has both ${part} and ${part}Base64; specify only one`);
      fields.delete(part);
      fields.set(`${part}Base64`, this.#encode(part, printJson(json))?.toString('base64') ?? null);
    }
    return parseJsonRecord(Buffer.from(printJson(fields)), {
      ...template,
      key: this.#encode('key', template.key),
    });
  }

  #encode(part: Part, json: Buffer | string | null | undefined): Buffer | null {
    if (json === null || json === undefined) return null;
    const serializer = this.#serializers[part];
    if (serializer === null) return typeof json === 'string' ? Buffer.from(json) : json;
    if (typeof json !== 'string' && !isUtf8(json))
      throw new InvalidLineError(
        'is not valid UTF-8; specify its encoding, for example --encoding windows-1252',
      );
    try {
      return serializer.encode(json.toString());
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      throw new InvalidLineError(
        `has a ${part} that does not match schema ${serializer.schemaId}: ${error.message}`,
      );
    }
  }
}
