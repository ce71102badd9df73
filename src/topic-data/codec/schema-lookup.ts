/** One request's view of the schema registry. It bounds the lookups that arbitrary binary data can cause. */
import type { Clock } from '../../io/clock.ts';
import { type ParsedSchema, SchemaError } from '../../schema/format.ts';
import { RegistryError } from '../../schema/registry-client.ts';
import { payloadOf, type SchemaSerde } from '../../schema/serde.ts';

export type Decoded = { readonly schema: ParsedSchema; readonly json: string } | { readonly error: string };

export type Part = 'key' | 'value';

/**
 * After this many failed lookups, no more are sent until the failures expire. Keys and values are counted
 * separately, because binary keys such as UUIDs often accompany values that have a schema.
 */
const MAX_FAILED_LOOKUPS = 100;
const FAILURE_EXPIRY_MS = 30_000;

export class SchemaLookup {
  readonly #serde: SchemaSerde;
  readonly #clock: Clock;
  readonly #failures = new Map<number, string>();
  #failureCounts = { key: 0, value: 0 };
  #failuresExpireAtMs = 0;
  /** Set if the registry is unreachable, in which case every other lookup would wait for a timeout too. */
  #outage: string | null = null;

  constructor(serde: SchemaSerde, clock: Clock) {
    this.#serde = serde;
    this.#clock = clock;
  }

  /** Must precede `decode`. Returns null if there is nothing to wait for. The promise fails only on a bug. */
  load(schemaId: number, part: Part): Promise<void> | null {
    if (this.#serde.cachedSchema(schemaId) !== undefined) return null;
    if (this.#clock.monotonicMs() >= this.#failuresExpireAtMs) {
      this.#failures.clear();
      this.#failureCounts = { key: 0, value: 0 };
      this.#outage = null;
    }
    const isFutile = this.#outage !== null || this.#failureCounts[part] >= MAX_FAILED_LOOKUPS;
    return isFutile || this.#failures.has(schemaId) ? null : this.#request(schemaId, part);
  }

  /** @param bytes a key or value in the wire format */
  decode(schemaId: number, bytes: Buffer): Decoded {
    const schema = this.#serde.cachedSchema(schemaId);
    if (schema === undefined) {
      const reason = this.#failures.get(schemaId) ?? this.#outage ?? 'too many schema lookups have failed';
      return { error: `Cannot load schema ${schemaId}: ${reason}` };
    }
    try {
      return { schema, json: schema.decode(payloadOf(bytes)) };
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      return { error: `The data does not match schema ${schemaId}: ${error.message}` };
    }
  }

  async #request(schemaId: number, part: Part): Promise<void> {
    try {
      // Unlike `schemaById`, this does not reuse the failures of earlier requests, which never expire.
      await this.#serde.serializer({ id: schemaId });
    } catch (error) {
      if (!(error instanceof RegistryError || error instanceof SchemaError)) throw error;
      if (this.#failures.size === 0) this.#failuresExpireAtMs = this.#clock.monotonicMs() + FAILURE_EXPIRY_MS;
      this.#failures.set(schemaId, error.message);
      this.#failureCounts[part]++;
      if (error instanceof RegistryError && error.status >= 500) this.#outage = error.message;
    }
  }
}
