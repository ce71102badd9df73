/** Finds the values that lack the schema of their topic, on which its consumers would fail. */
import { ClientError } from '../../client/client-error.ts';
import { SchemaError } from '../../schema/format.ts';
import { RegistryError } from '../../schema/registry-client.ts';
import { frameOf } from '../codec/framing.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import type { OutgoingRecord } from './destination.ts';

/** Looks up the topic's schema once, and only if a value has none. */
export class ValueSchemaCheck {
  readonly #topic: string;
  readonly #hasSchema: () => Promise<boolean>;
  #mismatch: Promise<string | null> | undefined;

  /** @param hasSchema rejects with a `RegistryError` or a `ClientError` if it cannot tell */
  constructor(topic: string, hasSchema: () => Promise<boolean>) {
    this.#topic = topic;
    this.#hasSchema = hasSchema;
  }

  /** Asks the codec's registry, if it has one. */
  static of(codec: TopicCodec): ValueSchemaCheck {
    return new ValueSchemaCheck(codec.topic, () => hasRegisteredSchema(codec));
  }

  /** Returns the first record to refuse, with a reason that does not name the override, or null. */
  async findMismatch(
    records: readonly OutgoingRecord[],
  ): Promise<{ readonly index: number; readonly reason: string } | null> {
    const index = records.findIndex((record) => record.value !== null && frameOf(record, 'value') === null);
    const reason = index < 0 ? null : await (this.#mismatch ??= this.#lookUp());
    return reason === null ? null : { index, reason };
  }

  async #lookUp(): Promise<string | null> {
    const topic = this.#topic;
    try {
      if (!(await this.#hasSchema())) return null;
    } catch (error) {
      if (!(error instanceof RegistryError || error instanceof ClientError)) throw error;
      return `The value has no schema, and it is unknown whether ${topic} needs one. ${error.message}`;
    }
    return `${topic} has a value schema, but the value is not encoded with one, so consumers may fail on it`;
  }
}

/** @throws RegistryError */
export async function hasRegisteredSchema(codec: TopicCodec): Promise<boolean> {
  if (!codec.hasRegistry) return false;
  try {
    await codec.encoder('value', { encoding: 'schema' });
  } catch (error) {
    if (error instanceof RegistryError && error.status === 404) return false;
    // A schema that cannot be parsed here still binds the topic's consumers.
    if (!(error instanceof SchemaError)) throw error;
  }
  return true;
}
