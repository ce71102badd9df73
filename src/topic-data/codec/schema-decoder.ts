/** Decodes the keys and values that are tagged with a schema. */
import type { Clock } from '../../io/clock.ts';
import { SchemaError } from '../../schema/format.ts';
import type { RegistryClient } from '../../schema/registry-client.ts';
import { DEFAULT_CONTEXT, splitSubject } from '../../schema/subjects.ts';
import { SCHEMA_ENCODINGS } from './format-names.ts';
import {
  type CodecOptions,
  type CodecRecord,
  type Decoded,
  type DecodeFailure,
  type Part,
  undecodable,
} from './formats.ts';
import { type Frame, frameOf } from './framing.ts';
import { chosenContext, registeredFor, sourceTopics, topicsWithValues } from './schema-choice.ts';
import { type Candidate, type Lookup, loadFailure, SchemaIndex } from './schema-index.ts';

/** Null means that the data only resembles a schema ID. */
export type Outcome = Decoded | DecodeFailure | null;

const INT64_BYTES = 8;
const UUID_BYTES = 16;

export class SchemaDecoder {
  readonly #topic: string;
  readonly #options: CodecOptions;
  /** Separate, so that binary keys cannot use up the lookups of values. */
  readonly #indexes: Readonly<Record<Part, SchemaIndex>>;

  constructor(topic: string, registry: RegistryClient, clock: Clock, options: CodecOptions) {
    const indexOf = (part: Part): SchemaIndex =>
      new SchemaIndex(registry, clock, {
        topic,
        part,
        context: chosenContext(options.schemaContext, options[`${part}Subject`]),
      });
    this.#topic = topic;
    this.#options = options;
    this.#indexes = { key: indexOf('key'), value: indexOf('value') };
  }

  decode(record: CodecRecord, part: Part, frame: Frame): Outcome | Promise<Outcome> {
    return whenReady(this.#indexes[part].find(frame.tag), (lookup) => {
      if (part === 'key' && !frame.isInHeader && this.#detectsKeyFormat()) {
        if (record.key?.length === INT64_BYTES) return this.#decodeUnlessInt64(record, frame, lookup);
        if (record.key?.length === UUID_BYTES && lookup.failure?.kind === 'undecodable') return null;
      }
      return lookup.failure ?? this.#decodeWithBest(record, part, frame, lookup);
    });
  }

  #detectsKeyFormat(): boolean {
    return this.#options.keyFormat !== 'schema' && this.#options.keySubject === undefined;
  }

  #decodeWithBest(
    record: CodecRecord,
    part: Part,
    frame: Frame,
    { candidates, topicContexts }: Lookup,
  ): Outcome {
    const subject = part === 'key' ? this.#options.keySubject : this.#options.valueSubject;
    if (subject !== undefined) {
      const { name } = splitSubject(subject);
      const isForeign = ({ schema, subjects }: Candidate): boolean =>
        !(schema instanceof Error || subjects.includes(name));
      if (candidates.every(isForeign))
        return undecodable(`Schema ${frame.tag} is not a version of subject ${subject}`);
    }
    const own =
      candidates.length === 1 && topicContexts === undefined
        ? candidates
        : registeredFor(candidates, sourceTopics(this.#topic, record.headers), part);
    if (own.length > 0) return this.#decodeWithAny(own, part, frame);
    const outcome = this.#decodeWithAny(candidates, part, frame);
    if (topicContexts === undefined || outcome === null || 'kind' in outcome) return outcome;
    // If the record's schema was permanently deleted, an unrelated context's may fit by chance.
    const local = candidates.filter(({ context }) => topicContexts.includes(context));
    return (
      this.#decodeWithAny(local, part, frame) ??
      undecodable(
        `Schema ${frame.tag} not found in the topic's context "${topicContexts[0]}"; choose a schema context`,
      )
    );
  }

  /**
   * Every int64 from 2^24 to 2^55 starts like a schema ID, so such a key is decoded only with a key schema of
   * the topic that the record comes from. In a copy of a topic, the value's schema reveals the original.
   */
  #decodeUnlessInt64(
    record: CodecRecord,
    frame: Frame,
    { candidates, failure }: Lookup,
  ): Outcome | Promise<Outcome> {
    if (failure !== null) return failure.kind === 'registry' ? failure : null;
    const topics = sourceTopics(this.#topic, record.headers);
    const valueTag = frameOf(record, 'value')?.tag;
    return whenReady(valueTag === undefined ? null : this.#indexes.value.find(valueTag), (value) => {
      const values = value?.candidates ?? [];
      if (registeredFor(values, topics, 'value').length === 0) topics.push(...topicsWithValues(values));
      const own = candidates.filter(({ subjects }) =>
        topics.some((topic) => subjects.includes(`${topic}-key`)),
      );
      if (own.length > 0) return this.#decodeWithAny(registeredFor(own, topics, 'key'), 'key', frame);
      const isPlausible = (candidate: Candidate): boolean =>
        candidate.subjects.some((name) => !name.endsWith('-value')) &&
        'text' in this.#decodeWith(candidate, 'key', frame);
      if (!candidates.some(isPlausible)) return null;
      return undecodable(
        `The key is either an int64 or data of schema ${frame.tag}; set the key format to int64 or schema`,
      );
    });
  }

  /** Succeeds if all the candidates that the data matches agree on its text. */
  #decodeWithAny(candidates: readonly Candidate[], part: Part, frame: Frame): Outcome {
    let best: Outcome = null;
    for (const candidate of candidates) {
      const outcome = this.#decodeWith(candidate, part, frame);
      // A schema that cannot be loaded might be the right one.
      if (candidate.schema instanceof Error) return outcome;
      if (best === null || ('kind' in best && 'text' in outcome)) best = outcome;
      else if ('text' in best && 'text' in outcome && best.text !== outcome.text) {
        const contexts = `"${best.schema?.context ?? DEFAULT_CONTEXT}" and "${candidate.context}"`;
        return undecodable(
          `Schema ID ${frame.tag} is ambiguous between the contexts ${contexts}; choose a schema context or subject`,
        );
      }
    }
    return best;
  }

  #decodeWith(
    { schema, id, context }: Candidate,
    part: Part,
    { tag, payload }: Frame,
  ): Decoded | DecodeFailure {
    const parsed = schema instanceof Error ? schema : schema.parse();
    if (parsed instanceof Error) return loadFailure(tag, parsed);
    const { logicalTypes, keyMessage, valueMessage } = this.#options;
    try {
      const messageName = parsed.messages?.nameOf(payload, part === 'key' ? keyMessage : valueMessage);
      return {
        encoding: SCHEMA_ENCODINGS[parsed.type],
        text: parsed.decode(payload, { logicalTypes, messageName }),
        schema: {
          id,
          guid: typeof tag === 'string' ? tag : null,
          context: context === DEFAULT_CONTEXT ? null : context,
          messageName: messageName === parsed.name ? null : (messageName ?? null),
        },
        failure: null,
      };
    } catch (error) {
      if (!(error instanceof SchemaError)) throw error;
      return undecodable(`The data does not match schema ${tag}: ${error.message}`);
    }
  }
}

/** Like `then`, but stays synchronous for a value that is not a promise. */
export function whenReady<T, U>(value: T | Promise<T>, use: (value: T) => U | Promise<U>): U | Promise<U> {
  return value instanceof Promise ? value.then(use) : use(value);
}
