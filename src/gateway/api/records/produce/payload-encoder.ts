/** Converts the keys, values and headers of a produce request to bytes. */
import { SchemaError } from '../../../../schema/format.ts';
import type { SchemaSerde, Serializer } from '../../../../schema/serde.ts';
import { ApiError } from '../../../http/api-error.ts';
import type { PayloadInput } from './model.ts';
import { jsonSyntaxError } from '../render.ts';

/** Maximum number of distinct schemas in one request. */
export const MAX_REQUEST_SCHEMAS = 100;

type SchemaInput = Extract<PayloadInput, { encoding: 'schema' }>;
type PlainInput = Exclude<PayloadInput, SchemaInput>;

export class PayloadEncoder {
  readonly #serde: SchemaSerde | null;
  /** A subject's latest version is looked up once, so all records of the request use the same one. */
  readonly #serializers = new Map<string, Serializer>();

  constructor(serde: SchemaSerde | null) {
    this.#serde = serde;
  }

  /**
   * @param path names the field in errors, such as `records[0].value`
   * @throws ApiError or RegistryError
   */
  async encode(input: PayloadInput, path: string, defaultSubject: string): Promise<Buffer | null> {
    if (input === null || typeof input === 'string' || input.encoding !== 'schema')
      return encodePlain(input, path);
    try {
      return (await this.#serializer(input, path, defaultSubject)).serialize(input.data);
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      throw new ApiError(422, error.code, `${path}: ${error.message}`);
    }
  }

  async #serializer(input: SchemaInput, path: string, defaultSubject: string): Promise<Serializer> {
    const { schemaId, subject, version, messageName } = input;
    if (this.#serde === null) throw invalidRecord(path, 'no schema registry is configured');
    if (schemaId !== undefined && (subject !== undefined || version !== undefined))
      throw invalidRecord(path, 'specify either schemaId, or subject and version');
    const selector =
      schemaId === undefined ? { subject: subject ?? defaultSubject, version } : { id: schemaId };
    const key = JSON.stringify([selector, messageName]);
    let serializer = this.#serializers.get(key);
    if (serializer === undefined) {
      if (this.#serializers.size >= MAX_REQUEST_SCHEMAS)
        throw invalidRecord(path, `a request may use at most ${MAX_REQUEST_SCHEMAS} schemas`);
      serializer = await this.#serde.serializer(selector, messageName);
      this.#serializers.set(key, serializer);
    }
    return serializer;
  }
}

/** Node's decoders skip invalid input silently, so it is checked here. */
export function encodePlain(input: PlainInput, path: string): Buffer | null {
  if (input === null) return null;
  const { encoding, data } = typeof input === 'string' ? { encoding: 'text', data: input } : input;
  if (encoding === 'hex' || encoding === 'base64') {
    const compact = data.replace(/\s+/g, '');
    const bytes = Buffer.from(compact, encoding);
    const isValid =
      encoding === 'hex'
        ? bytes.toString('hex') === compact.toLowerCase()
        : bytes.toString('base64').replace(/={1,2}$/, '') === compact.replace(/={1,2}$/, '');
    if (!isValid) throw invalidRecord(path, `the data is not valid ${encoding}`);
    return bytes;
  }
  if (!data.isWellFormed()) throw invalidRecord(path, 'an unpaired surrogate cannot be encoded as UTF-8');
  const syntaxError = encoding === 'json' ? jsonSyntaxError(data) : null;
  if (syntaxError !== null) throw invalidRecord(path, `the data is not valid JSON: ${syntaxError}`);
  return Buffer.from(data);
}

export function invalidRecord(path: string, problem: string): ApiError {
  return new ApiError(400, 'INVALID_RECORD', `${path}: ${problem}`);
}
