/** Encodes and decodes keys and values in Confluent's wire format: a zero byte, a schema ID, a payload. */
import { type ParsedSchema, SchemaError, type SchemaReference, type SchemaType } from './format.ts';
import { parseStoredSchema } from './parse-schema.ts';
import { type RegistryClient, RegistryError, type Schema, type VersionSelector } from './registry-client.ts';

const MAGIC_BYTE = 0;
const HEADER_BYTES = 5;

/** Limits on the direct and transitive references of one schema. */
export const MAX_REFERENCES = 1_000;
const MAX_REFERENCED_TEXT_LENGTH = 16_000_000;

export const MAX_CACHED_SCHEMAS = 1_000;
/** Limits the total length of the cached schemas' text, including their references. */
const MAX_CACHED_TEXT_LENGTH = 32_000_000;
const MAX_CACHED_FAILURES = 10_000;
/** Maximum number of lookups that a cached failure serves before the registry is queried again. */
const MAX_FAILURE_REUSES = 10_000;

export type SchemaSelector =
  | { readonly id: number }
  | { readonly subject: string; readonly version?: VersionSelector | undefined };

export interface Deserialized {
  readonly schemaId: number;
  readonly type: SchemaType;
  readonly json: string;
}

export interface Serializer {
  readonly schemaId: number;
  /** @throws SchemaError `VALUE_INVALID` */
  serialize(json: string): Buffer;
}

interface LoadedSchema {
  readonly parsed: ParsedSchema;
  readonly textLength: number;
}

interface CachedFailure {
  readonly error: RegistryError | SchemaError;
  readonly maxReuses: number;
  reuses: number;
}

/**
 * Returns the schema ID of a key or value, or null if it is not in the wire format. IDs are positive, which
 * rules out the small 64-bit integers that are common as keys.
 */
export function schemaIdOf(bytes: Buffer): number | null {
  if (bytes.length < HEADER_BYTES || bytes[0] !== MAGIC_BYTE) return null;
  const id = bytes.readInt32BE(1);
  return id > 0 ? id : null;
}

/**
 * Caches schemas by ID, so an instance must not be shared by users with different permissions. The
 * asynchronous methods throw `RegistryError` and `SchemaError`.
 */
export class SchemaSerde {
  readonly #registry: RegistryClient;
  /** Both caches evict in insertion order, which keeps a hit down to one lookup. */
  readonly #schemas = new Map<number, LoadedSchema>();
  readonly #failures = new Map<number, CachedFailure>();
  readonly #loading = new Map<number, Promise<ParsedSchema>>();
  #cachedTextLength = 0;

  constructor(registry: RegistryClient) {
    this.#registry = registry;
  }

  /** Returns the schema if it is cached, so that a loop over records needs no `await` for each one. */
  cachedSchema(id: number): ParsedSchema | undefined {
    return this.#schemas.get(id)?.parsed;
  }

  /**
   * A failure is reused for twice as many lookups each time it repeats. A scan therefore sends few requests
   * for an unknown ID, while a single failed request is retried by the next lookup.
   */
  schemaById(id: number): Promise<ParsedSchema> {
    const cached = this.cachedSchema(id);
    if (cached !== undefined) return Promise.resolve(cached);
    const failure = this.#failures.get(id);
    if (failure !== undefined && failure.reuses++ < failure.maxReuses) return Promise.reject(failure.error);
    let loading = this.#loading.get(id);
    if (loading === undefined) {
      loading = this.#load(id).finally(() => this.#loading.delete(id));
      this.#loading.set(id, loading);
    }
    return loading;
  }

  async deserialize(bytes: Buffer): Promise<Deserialized> {
    const schemaId = schemaIdOf(bytes);
    if (schemaId === null)
      throw new SchemaError('VALUE_INVALID', 'The data does not start with a zero byte and a schema ID');
    const schema = this.cachedSchema(schemaId) ?? (await this.schemaById(schemaId));
    return { schemaId, type: schema.type, json: schema.decode(payloadOf(bytes)) };
  }

  /** @param messageName the Protobuf message to encode; defaults to the first one in the schema */
  async serializer(selector: SchemaSelector, messageName?: string): Promise<Serializer> {
    let schemaId: number;
    let schema: ParsedSchema;
    if ('id' in selector) {
      schemaId = selector.id;
      this.#failures.delete(schemaId);
      schema = await this.schemaById(schemaId);
    } else {
      const registered = await this.#registry.version(selector.subject, selector.version);
      schemaId = registered.id;
      const context = contextPrefixOf(registered.subject);
      // Each context has its own IDs, and the cache holds those of the default context.
      if (context !== '') schema = (await this.#parse(registered, context)).parsed;
      else schema = this.cachedSchema(schemaId) ?? this.#cache(schemaId, await this.#parse(registered));
    }
    const header = Buffer.alloc(HEADER_BYTES, MAGIC_BYTE);
    header.writeInt32BE(schemaId, 1);
    return { schemaId, serialize: (json) => Buffer.concat([header, schema.encode(json, messageName)]) };
  }

  async #load(id: number): Promise<ParsedSchema> {
    try {
      return this.#cache(id, await this.#parse(await this.#registry.schemaById(id)));
    } catch (error) {
      if (error instanceof RegistryError || error instanceof SchemaError) this.#cacheFailure(id, error);
      throw error;
    }
  }

  async #parse({ schemaType, schema: text, references }: Schema, context = ''): Promise<LoadedSchema> {
    const dependencies = await resolveReferences(this.#registry, references, context);
    const textLength = [...dependencies.values()].reduce((sum, { length }) => sum + length, text.length);
    return { parsed: parseStoredSchema(schemaType, { text, dependencies }), textLength };
  }

  #cache(id: number, schema: LoadedSchema): ParsedSchema {
    this.#failures.delete(id);
    this.#cachedTextLength += schema.textLength - (this.#schemas.get(id)?.textLength ?? 0);
    this.#schemas.set(id, schema);
    for (const [oldestId, { textLength }] of this.#schemas) {
      if (this.#schemas.size <= MAX_CACHED_SCHEMAS && this.#cachedTextLength <= MAX_CACHED_TEXT_LENGTH) break;
      this.#schemas.delete(oldestId);
      this.#cachedTextLength -= textLength;
    }
    return schema.parsed;
  }

  #cacheFailure(id: number, error: CachedFailure['error']): void {
    const previous = this.#failures.get(id);
    const maxReuses = previous === undefined ? 0 : Math.min(2 * previous.maxReuses + 1, MAX_FAILURE_REUSES);
    this.#failures.set(id, { error, maxReuses, reuses: 0 });
    const [oldestId] = this.#failures.keys();
    if (this.#failures.size > MAX_CACHED_FAILURES && oldestId !== undefined) this.#failures.delete(oldestId);
  }
}

/** Returns the bytes that follow the schema ID, as `ParsedSchema.decode` expects them. */
export function payloadOf(bytes: Buffer): Buffer {
  return bytes.subarray(HEADER_BYTES);
}

/** Returns the `:.name:` that starts a subject in a context, or else the empty string. */
function contextPrefixOf(subject: string): string {
  return /^:\.[^:]*:/.exec(subject)?.[0] ?? '';
}

/**
 * Fetches references transitively and returns them in the form of `SchemaSource.dependencies`. An unqualified
 * subject is in the context of the schema that references it.
 */
async function resolveReferences(
  registry: RegistryClient,
  references: readonly SchemaReference[],
  rootContext: string,
): Promise<Map<string, string>> {
  const dependencies = new Map<string, string>();
  const visited = new Set<string>();
  let textLength = 0;
  const visit = async ({ name, subject, version }: SchemaReference, context: string): Promise<void> => {
    if (visited.has(name)) return;
    visited.add(name);
    if (visited.size > MAX_REFERENCES)
      throw new SchemaError('SCHEMA_INVALID', `The schema has more than ${MAX_REFERENCES} references`);
    const qualified = contextPrefixOf(subject) === '' ? context + subject : subject;
    // Records outlive the soft deletion of their schema and of its references.
    const referenced = await registry.version(qualified, version, { deleted: true });
    textLength += referenced.schema.length;
    if (textLength > MAX_REFERENCED_TEXT_LENGTH) {
      const message = `The schema's references are longer than ${MAX_REFERENCED_TEXT_LENGTH} characters`;
      throw new SchemaError('SCHEMA_INVALID', message);
    }
    for (const reference of referenced.references) await visit(reference, contextPrefixOf(qualified));
    dependencies.set(name, referenced.schema);
  };
  for (const reference of references) await visit(reference, rootContext);
  return dependencies;
}
