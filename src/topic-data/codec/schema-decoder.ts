/** Decodes the keys and values that are tagged with a schema. */
import { SchemaError } from '../../schema/format.ts';
import { isDenial } from '../../schema/registry-client.ts';
import { preferredContext } from '../../schema/registry-contexts.ts';
import { DEFAULT_CONTEXT, splitSubject } from '../../schema/subjects.ts';
import { SCHEMA_ENCODINGS } from './format-names.ts';
import {
  type CodecOptions,
  type CodecRecord,
  type Decoded,
  type DecodeFailure,
  type Part,
  type SchemaIdentity,
  undecodable,
} from './formats.ts';
import type { Frame } from './framing.ts';
import { chosenContext, likelyCandidates, namedAfter, registeredFor, sourceTopics } from './schema-choice.ts';
import {
  type Candidate,
  type IndexDependencies,
  type Lookup,
  loadFailure,
  SchemaIndex,
} from './schema-index.ts';

/** Null means that the data only resembles a schema ID. */
export type Outcome = Decoded | DecodeFailure | null;

const INT64_BYTES = 8;
const UUID_BYTES = 16;
const STALE_WARNING = 'The schema registry is unavailable, so a cached schema was used without verifying it';

export class SchemaDecoder {
  readonly #topic: string;
  readonly #options: CodecOptions;
  readonly #preferredContext: string | null;
  /** Separate, so that binary keys cannot use up the lookups of values. */
  readonly #indexes: Readonly<Record<Part, SchemaIndex>>;

  constructor(topic: string, dependencies: IndexDependencies, options: CodecOptions) {
    const indexOf = (part: Part): SchemaIndex =>
      new SchemaIndex(dependencies, {
        topic,
        part,
        context: chosenContext(
          options.schemaContext,
          options[`${part}Subject`],
          dependencies.registry.urlContext,
        ),
      });
    this.#topic = topic;
    this.#options = options;
    this.#preferredContext = preferredContext(dependencies.registry);
    this.#indexes = { key: indexOf('key'), value: indexOf('value') };
  }

  decode(record: CodecRecord, part: Part, frame: Frame): Outcome | Promise<Outcome> {
    return whenReady(this.#indexes[part].find(frame.tag), (lookup) => {
      const outcome = this.#decodeUnlessPlain(record, part, frame, lookup);
      return lookup.isStale === true && isDecoded(outcome) ? { ...outcome, warning: STALE_WARNING } : outcome;
    });
  }

  /** Returns the schema with which `decode` produced a result, unless it has been deleted since. */
  async candidateOf(part: Part, { id, guid, context }: SchemaIdentity): Promise<Candidate | undefined> {
    const tag = guid ?? id;
    if (tag === null) return undefined;
    const { candidates } = await this.#indexes[part].find(tag);
    return candidates.find((candidate) => candidate.context === (context ?? DEFAULT_CONTEXT));
  }

  /** Every int64 from 2^24 to 2^55 starts like a schema ID. Only the topic's subjects tell them apart. */
  #decodeUnlessPlain(record: CodecRecord, part: Part, frame: Frame, lookup: Lookup): Outcome {
    const { candidates, failure } = lookup;
    const outcome = failure ?? this.#decodeWithBest(record, part, frame, lookup);
    const length = record[part]?.length;
    if (frame.isInHeader || (length !== INT64_BYTES && length !== UUID_BYTES)) return outcome;
    if (this.#options[`${part}Format`] === 'schema' || this.#options[`${part}Subject`] !== undefined)
      return outcome;
    if (failure !== null) return part === 'key' && failure.kind === 'undecodable' ? null : failure;
    if (length === UUID_BYTES) return outcome;
    const topics = sourceTopics(this.#topic, record.headers);
    // A TopicRecordNameStrategy subject does not say which part it is for, and is usually for values.
    const isOwn = ({ subjects }: Candidate): boolean =>
      part === 'value' || topics.some((topic) => subjects.includes(`${topic}-key`));
    if (namedAfter(candidates, topics, part)?.named.some(isOwn) === true) return outcome;
    // A user whose URL selects a context is often denied the others, which says nothing about the data.
    const preferred = this.#preferredContext;
    const relevant = candidates.filter(
      ({ context, schema }) => preferred === null || context === preferred || !isDenial(schema),
    );
    const isPlausibleKey = (candidate: Candidate): boolean =>
      (candidate.subjects.length === 0 || candidate.subjects.some((name) => !name.endsWith('-value'))) &&
      isDecoded(this.#decodeWith(candidate, part, frame));
    const doubt =
      `An 8-byte ${part} is either an int64 or data of schema ${frame.tag}, which is not one of the topic's; ` +
      `set --${part}-format (${part}Format in the HTTP API) to schema or int64`;
    if (part === 'value' || relevant.some(isPlausibleKey))
      return isDecoded(outcome) ? undecodable(doubt) : outcome;
    // A schema that cannot be loaded might fit.
    const error = relevant.map(({ schema }) => schema).find((schema) => schema instanceof Error);
    return error === undefined ? null : undecodable(`${doubt}. ${loadFailure(frame.tag, error).message}`);
  }

  #decodeWithBest(
    record: CodecRecord,
    part: Part,
    frame: Frame,
    { candidates, contexts, topicContexts = [] }: Lookup,
  ): Outcome {
    const subject = part === 'key' ? this.#options.keySubject : this.#options.valueSubject;
    if (subject !== undefined) {
      const { name } = splitSubject(subject);
      const isForeign = ({ schema, subjects }: Candidate): boolean =>
        !(schema instanceof Error || subjects.includes(name));
      if (candidates.every(isForeign))
        return undecodable(`Schema ${frame.tag} is not a version of subject ${subject}`);
    }
    if (contexts === undefined) return this.#decodeWithAll(candidates, part, frame, []);
    const topics = sourceTopics(this.#topic, record.headers);
    const own = registeredFor(candidates, topics, part);
    const preferred = this.#preferredContext;
    if (
      preferred !== null &&
      (own.length > 0 || topicContexts.length === 0 || topicContexts.includes(preferred))
    ) {
      const likely = likelyCandidates(candidates, topics, part, preferred);
      if (likely[0]?.context === preferred) return this.#decodeWithAll(likely, part, frame, []);
    }
    if (own.length > 0)
      return this.#decodeWithAll(own, part, frame, topicContexts.length > 1 ? topicContexts : []);
    if (topicContexts.length === 0) return this.#decodeWithAll(candidates, part, frame, contexts);
    const local = candidates.filter(
      ({ context, schema }) => topicContexts.includes(context) || schema instanceof Error,
    );
    const outcome = this.#decodeWithAll(local, part, frame, topicContexts);
    if (outcome === null)
      return undecodable(
        `Schema ${frame.tag} not found in the topic's context "${topicContexts[0]}"; choose a schema context`,
      );
    // The schema is not one of the topic's, so the record may have been copied from any context.
    return isDecoded(outcome) ? this.#decodeWithAll(candidates, part, frame, topicContexts) : outcome;
  }

  /**
   * Fails if two candidates give different text, or if only some fit the data, which may be corrupt.
   * @param contexts each needs a candidate, or else the record's schema may have been deleted from it
   */
  #decodeWithAll(
    candidates: readonly Candidate[],
    part: Part,
    frame: Frame,
    contexts: readonly string[],
  ): Outcome {
    let best: Outcome = null;
    let isCertain = contexts.every((name) => candidates.some(({ context }) => context === name));
    for (const candidate of candidates) {
      const outcome = this.#decodeWith(candidate, part, frame);
      // A schema that cannot be loaded might be the right one.
      if (candidate.schema instanceof Error) return outcome;
      isCertain &&= isDecoded(outcome);
      if (best === null || ('kind' in best && 'text' in outcome)) best = outcome;
      else if ('text' in best && 'text' in outcome && best.text !== outcome.text) {
        const names = `"${best.schema?.context ?? DEFAULT_CONTEXT}" and "${candidate.context}"`;
        return undecodable(
          `Schema ID ${frame.tag} is ambiguous between the contexts ${names}; choose a schema context or subject`,
        );
      }
    }
    if (isCertain || !isDecoded(best)) return best;
    const context = best.schema?.context ?? DEFAULT_CONTEXT;
    return undecodable(
      `The ${part} fits a schema in context "${context}", but the subjects of ${this.#topic} do not ` +
        'determine its context; choose a schema context or subject',
    );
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
      let loss: string | undefined;
      const onLoss = (message: string): void => {
        loss = message;
      };
      const text = parsed.decode(payload, { logicalTypes, messageName, onLoss });
      return {
        encoding: SCHEMA_ENCODINGS[parsed.type],
        text,
        loss,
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

function isDecoded(outcome: Outcome): outcome is Decoded {
  return outcome !== null && 'text' in outcome;
}

/** Like `then`, but stays synchronous for a value that is not a promise. */
export function whenReady<T, U>(value: T | Promise<T>, use: (value: T) => U | Promise<U>): U | Promise<U> {
  return value instanceof Promise ? value.then(use) : use(value);
}
