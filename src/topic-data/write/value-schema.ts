/** Finds the values that lack the schema of their topic, on which its consumers would fail. */
import { SchemaError } from '../../schema/format.ts';
import { RegistryError } from '../../schema/registry-client.ts';
import { frameOf } from '../codec/framing.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import type { OutgoingRecord } from './destination.ts';

/** A registry that refuses the connection, or does not respond. */
const UNREACHABLE_STATUSES: readonly number[] = [503, 504];

/** Asks the registry once, and only if a value has no schema. */
export class ValueSchemaCheck {
  readonly #codec: TopicCodec;
  readonly #isRegistryOptional: boolean;
  #mismatch: Promise<string | null> | undefined;

  /** @param isRegistryOptional whether an unreachable registry means that there is none */
  constructor(codec: TopicCodec, isRegistryOptional = false) {
    this.#codec = codec;
    this.#isRegistryOptional = isRegistryOptional;
  }

  /** Returns the first record to refuse, with a reason that does not name the override, or null. */
  async findMismatch(
    records: readonly OutgoingRecord[],
  ): Promise<{ readonly index: number; readonly reason: string } | null> {
    if (!this.#codec.hasRegistry) return null;
    const index = records.findIndex((record) => record.value !== null && frameOf(record, 'value') === null);
    const reason = index < 0 ? null : await (this.#mismatch ??= this.#lookUp());
    return reason === null ? null : { index, reason };
  }

  async #lookUp(): Promise<string | null> {
    const { topic } = this.#codec;
    try {
      await this.#codec.encoder('value', { encoding: 'schema' });
    } catch (error) {
      if (error instanceof RegistryError) {
        const { status, message } = error;
        if (status === 404 || (this.#isRegistryOptional && UNREACHABLE_STATUSES.includes(status)))
          return null;
        return `The value has no schema, and it is unknown whether ${topic} needs one. ${message}`;
      }
      // A schema that cannot be parsed here still binds the topic's consumers.
      if (!(error instanceof SchemaError)) throw error;
    }
    return `${topic} has a value schema, but the value is not encoded with one, so consumers may fail on it`;
  }
}
