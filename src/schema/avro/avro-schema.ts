/** Avro schemas. */
import avsc from 'avsc';
import { type ParsedSchema, SchemaError, type SchemaSource } from '../format.ts';
import { parseJson, printJson, sortKeys } from '../json-tree.ts';

export function parseAvro(source: SchemaSource): ParsedSchema {
  return new AvroSchema(source);
}

class AvroSchema implements ParsedSchema {
  readonly type = 'AVRO';
  readonly name: string | null;
  readonly canonicalText: string;
  readonly #root: avsc.Type;

  constructor(source: SchemaSource) {
    const options = { registry: {}, wrapUnions: true };
    this.canonicalText = printJson(parseJson(source.text, 'SCHEMA_INVALID'));
    for (const text of source.dependencies.values()) avsc.Type.forSchema(JSON.parse(text), options);
    this.#root = avsc.Type.forSchema(JSON.parse(source.text), options);
    this.name = this.#root.name ?? null;
  }

  normalizedText(): string {
    return printJson(sortKeys(parseJson(this.canonicalText, 'SCHEMA_INVALID')));
  }

  formattedText(): string | null {
    return null;
  }

  incompatibilitiesWith(writer: ParsedSchema): string[] {
    try {
      this.#root.createResolver((writer as AvroSchema).#root);
      return [];
    } catch (error) {
      return [String(error)];
    }
  }

  decode(payload: Buffer): string {
    try {
      return this.#root.toString(this.#root.fromBuffer(payload));
    } catch (cause) {
      throw new SchemaError('VALUE_INVALID', String(cause), { cause });
    }
  }

  encode(json: string): Buffer {
    try {
      return this.#root.toBuffer(this.#root.fromString(json));
    } catch (cause) {
      throw new SchemaError('VALUE_INVALID', String(cause), { cause });
    }
  }
}
