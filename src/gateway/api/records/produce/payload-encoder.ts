/** Converts the keys, values and headers of a produce request to bytes. */
import { SchemaError } from '../../../../schema/format.ts';
import { mayResembleSchemaId } from '../../../../topic-data/codec/format-names.ts';
import type { Part, RecordHeaders } from '../../../../topic-data/codec/formats.ts';
import { encodePlain as encodeText } from '../../../../topic-data/codec/plain.ts';
import type { Encoder } from '../../../../topic-data/codec/schema-encoder.ts';
import type { TopicCodec } from '../../../../topic-data/codec/topic-codec.ts';
import type { EncodingSchema } from '../../../../topic-data/write/destination.ts';
import { ApiError } from '../../../http/api-error.ts';
import type { PayloadInput } from './model.ts';

/** Maximum number of distinct schemas in one request. */
export const MAX_REQUEST_SCHEMAS = 100;

type SchemaInput = Extract<PayloadInput, { encoding: 'schema' }>;
type PlainInput = Exclude<PayloadInput, SchemaInput>;

interface Payload {
  readonly bytes: Buffer | null;
  readonly schema?: EncodingSchema | null | undefined;
}

export class PayloadEncoder {
  readonly #codec: TopicCodec;
  readonly #used = new WeakSet<Encoder>();
  #schemaCount = 0;

  constructor(codec: TopicCodec) {
    this.#codec = codec;
  }

  /**
   * @param path names the field in errors, such as `records[0].value`
   * @throws ApiError or RegistryError
   */
  async encode(input: PayloadInput, path: string, part: Part, headers: RecordHeaders): Promise<Payload> {
    if (input === null || typeof input === 'string') return { bytes: encodePlain(input, path) };
    if (input.encoding !== 'schema')
      return {
        bytes: encodePlain(input, path),
        schema: mayResembleSchemaId(input.encoding) ? null : undefined,
      };
    if (this.#codec.registry === null) throw invalidRecord(path, 'no schema registry is configured');
    if (input.schemaId !== undefined && (input.subject ?? input.version) !== undefined)
      throw invalidRecord(path, 'specify either schemaId, or subject and version');
    try {
      const encoder = await this.#codec.encoder(part, input, headers);
      if (!this.#used.has(encoder) && ++this.#schemaCount > MAX_REQUEST_SCHEMAS)
        throw invalidRecord(path, `a request may use at most ${MAX_REQUEST_SCHEMAS} schemas`);
      this.#used.add(encoder);
      const context = encoder.schemaContext;
      const isNamed = (input.schemaId ?? input.subject ?? input.schemaContext) !== undefined;
      return {
        bytes: encoder.encode(input.data, headers),
        schema: context === undefined ? undefined : { context, isNamed },
      };
    } catch (error) {
      throw error instanceof SchemaError ? new ApiError(422, error.code, `${path}: ${error.message}`) : error;
    }
  }
}

/** @throws ApiError */
export function encodePlain(input: PlainInput, path: string): Buffer | null {
  if (input === null) return null;
  try {
    return typeof input === 'string' ? encodeText(input, 'text') : encodeText(input.data, input.encoding);
  } catch (error) {
    throw error instanceof SchemaError ? invalidRecord(path, error.message) : error;
  }
}

export function invalidRecord(path: string, problem: string): ApiError {
  return new ApiError(400, 'INVALID_RECORD', `${path}: ${problem}`);
}
