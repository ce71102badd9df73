/** Finds the keys and values that do not use a schema of their topic, which its consumers would misread. */
import { ClientError } from '../../client/client-error.ts';
import {
  isDenial,
  type RegisteredSchema,
  RegistryError,
  type SchemaReader,
  unlessNotFound,
} from '../../schema/registry-client.ts';
import { contextsWith, preferredContext } from '../../schema/registry-contexts.ts';
import { contextOf, DEFAULT_CONTEXT, qualify, splitSubject } from '../../schema/subjects.ts';
import { mayResembleSchemaId } from '../codec/format-names.ts';
import type { CodecOptions, Part, RecordHeaders } from '../codec/formats.ts';
import { frameOf, type SchemaTag } from '../codec/framing.ts';
import {
  chosenContext,
  isSubjectOf,
  likelyCandidates,
  registeredFor,
  sourceTopics,
} from '../codec/schema-choice.ts';
import type { Candidate } from '../codec/schema-index.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import type { EncodingSchema, OutgoingRecord } from './destination.ts';

/** Where a record was read. That tells the context of a schema ID in a part that has kept its bytes. */
export interface RecordSource {
  readonly topic: string;
  readonly headers: RecordHeaders;
}

export interface Mismatch {
  readonly part: Part;
  /** Does not name the override. */
  readonly reason: string;
  /** Set if encoding the part with the topic's schema would help. Has the context if that must be named. */
  readonly encoding?: { readonly schemaContext: string | null };
}

/** May return a snapshot. If it cannot tell, it rejects with a `RegistryError` or a `ClientError`. */
type RegistryOpener = () => Promise<SchemaReader | null>;

/** The schema ID or GUID of a key or value, with the evidence of what it means. */
interface Tagged {
  readonly tag: SchemaTag | undefined;
  readonly schema: EncodingSchema | null | undefined;
  /** The topics for which bytes may have been serialized, the likeliest first. */
  readonly topics: readonly string[];
}

interface TopicSubject {
  readonly registry: SchemaReader;
  /** Of the target if the subject is an alias. */
  readonly latest: RegisteredSchema;
}

export class SchemaCheck {
  readonly #openRegistry: RegistryOpener;
  readonly #checks: readonly PartCheck[];

  /** @param options the user's choices for the data, which say nothing about the topic */
  constructor(topic: string, openRegistry: RegistryOpener, options: CodecOptions) {
    this.#openRegistry = openRegistry;
    this.#checks = (['value', 'key'] as const).map((part) => new PartCheck(topic, part, options));
  }

  /** Asks the codec's registry, if it has one. */
  static of({ topic, registry, options }: TopicCodec): SchemaCheck {
    return new SchemaCheck(topic, () => Promise.resolve(registry), options);
  }

  /** Returns null at once if earlier lookups show that the record is fine. */
  check(record: OutgoingRecord, source?: RecordSource): Promise<Mismatch | null> | null {
    return this.#checks.every((check) => check.isKnownGood(record, source))
      ? null
      : this.#lookUp(record, source);
  }

  /** Returns the first record to refuse, or null. */
  async findMismatch(
    records: readonly OutgoingRecord[],
  ): Promise<(Mismatch & { readonly index: number }) | null> {
    for (const [index, record] of records.entries()) {
      const pending = this.check(record);
      const mismatch = pending === null ? null : await pending;
      if (mismatch !== null) return { ...mismatch, index };
    }
    return null;
  }

  async #lookUp(record: OutgoingRecord, source: RecordSource | undefined): Promise<Mismatch | null> {
    let registry: ReturnType<RegistryOpener> | undefined;
    const openOnce: RegistryOpener = () => (registry ??= this.#openRegistry());
    for (const check of this.#checks) {
      const mismatch = check.isKnownGood(record, source)
        ? null
        : await check.lookUp(record, source, openOnce);
      if (mismatch !== null) return mismatch;
    }
    return null;
  }
}

/**
 * Accepts a key or value if the topic's consumers resolve its ID to the schema with which it was written, and
 * that is one of the topic's or has been named by the user. Looks up each accepted ID once.
 */
class PartCheck {
  readonly #topic: string;
  readonly #part: Part;
  readonly #options: CodecOptions;
  /** Undefined until the lookup succeeds. */
  #subject: TopicSubject | null | undefined;
  /** If so, a named schema needs no lookup, for which the user may lack the permission. */
  #hasOneContext: boolean | undefined;
  /** Of accepted IDs only, so it is bounded by the number of the topic's schemas. */
  readonly #candidates = new Map<SchemaTag, readonly Candidate[]>();
  /** The contexts of each source topic's subject. Looked up only for an ID that several contexts have. */
  readonly #sourceContexts = new Map<string, readonly string[]>();

  constructor(topic: string, part: Part, options: CodecOptions) {
    this.#topic = topic;
    this.#part = part;
    this.#options = options;
  }

  isKnownGood(record: OutgoingRecord, source: RecordSource | undefined): boolean {
    const subject = this.#subject;
    if (subject === null || record[this.#part] === null) return true;
    if (this.#hasOneContext && isNamedInDefault(record.schemas?.[this.#part])) return true;
    const data = this.#taggedOf(record, source);
    const known = data.tag === undefined ? undefined : this.#candidates.get(data.tag);
    if (subject === undefined || known === undefined) return false;
    return this.#unknownSources(data, known).length === 0 && this.#judge(subject, data, known) === null;
  }

  async lookUp(
    record: OutgoingRecord,
    source: RecordSource | undefined,
    openRegistry: RegistryOpener,
  ): Promise<Mismatch | null> {
    const part = this.#part;
    const topic = this.#topic;
    const data = this.#taggedOf(record, source);
    try {
      if (this.#subject && (await this.#findProblem(this.#subject, data)) === null) return null;
      // The schema may have been registered since an earlier snapshot.
      const registry = await openRegistry();
      if (registry !== null && isNamedInDefault(data.schema)) {
        this.#hasOneContext ??= (await registry.contexts()).length === 1;
        if (this.#hasOneContext) return null;
      }
      this.#subject = registry && (await findSubject(registry, topic, part));
      const subject = this.#subject;
      const reason = subject && (await this.#findProblem(subject, data));
      if (subject === null || reason === null) return null;
      if (data.tag !== undefined) return { part, reason };
      const home = contextOf(subject.latest.subject);
      return {
        part,
        reason,
        encoding: { schemaContext: home === subject.registry.urlContext ? null : home },
      };
    } catch (error) {
      if (!(error instanceof RegistryError || error instanceof ClientError)) throw error;
      const [has, needed] = data.tag === undefined ? ['no schema', 'one'] : [`schema ${data.tag}`, 'another'];
      const reason = `The ${part} has ${has}, and it is unknown whether ${topic} needs ${needed}. ${error.message}`;
      return { part, reason };
    }
  }

  #taggedOf(record: OutgoingRecord, source: RecordSource | undefined): Tagged {
    const part = this.#part;
    const { exportedFrom, headers } = record;
    const schema = record.schemas?.[part];
    const isPlain = schema === null || mayResembleSchemaId(this.#options[`${part}Format`]);
    return {
      tag: isPlain ? undefined : frameOf(record, part)?.tag,
      schema,
      topics: schema ? [] : sourceTopics(source?.topic ?? exportedFrom, source?.headers ?? headers),
    };
  }

  /** Returns the context that encoded the data, or else the one that the user has chosen. */
  #contextOf({ registry }: TopicSubject, { schema }: Tagged): string | null {
    const { schemaContext } = this.#options;
    const subject = this.#options[`${this.#part}Subject`];
    return (
      schema?.context ??
      chosenContext(schemaContext, subject, registry.urlContext) ??
      preferredContext(registry)
    );
  }

  #unknownSources({ topics }: Tagged, candidates: readonly Candidate[]): readonly string[] {
    return candidates.length < 2 ? [] : topics.filter((topic) => !this.#sourceContexts.has(topic));
  }

  /** Returns the candidates with which the data may have been written. */
  #possibleSchemas(
    { schema, topics }: Tagged,
    chosen: string | null,
    candidates: readonly Candidate[],
  ): readonly Candidate[] {
    const inChosen = candidates.filter(({ context }) => context === chosen);
    if (schema) return inChosen;
    // An ID that is not one of the source's is likely from the context of its other schemas.
    const isForeign = registeredFor(candidates, topics, this.#part).length === 0;
    const homes = isForeign ? topics.flatMap((topic) => this.#sourceContexts.get(topic) ?? []) : [];
    const likely = [
      ...likelyCandidates(candidates, topics, this.#part, chosen),
      ...candidates.filter(({ context }) => homes.includes(context) && !homes.includes(chosen ?? '')),
    ];
    const hasOption = (this.#options.schemaContext ?? this.#options[`${this.#part}Subject`]) !== undefined;
    // If an option contradicts the source's subjects, the user may have meant it for the destination.
    return [...new Set(hasOption ? [...inChosen, ...likely] : likely)];
  }

  async #findProblem(subject: TopicSubject, data: Tagged): Promise<string | null> {
    const part = this.#part;
    const { tag } = data;
    if (tag === undefined)
      return `${this.#topic} has a ${part} schema, but the ${part} is not encoded with one, so consumers may fail on it`;
    // The index loads the schema parsers, which `produce` otherwise does without.
    const { fetchCandidates } = await import('../codec/schema-index.ts');
    const fetchIn = async (context: string | null): Promise<Candidate[]> =>
      (await unlessNotFound(fetchCandidates(subject.registry, tag, context)))?.candidates ?? [];
    const candidates = await fetchIn(typeof tag === 'string' ? contextOf(subject.latest.subject) : null);
    const known = this.#contextOf(subject, data);
    // Not every registry lists its contexts.
    if (known !== null && !candidates.some(({ context }) => context === known))
      candidates.push(...(await fetchIn(known)));
    for (const topic of this.#unknownSources(data, candidates))
      this.#sourceContexts.set(topic, await contextsWith(subject.registry, `${topic}-${part}`, true));
    const problem = this.#judge(subject, data, candidates);
    if (problem === null) this.#candidates.set(tag, candidates);
    return problem;
  }

  #judge(subject: TopicSubject, data: Tagged, candidates: readonly Candidate[]): string | null {
    const part = this.#part;
    const topic = this.#topic;
    const { latest } = subject;
    const { tag } = data;
    const isNamed = data.schema?.isNamed === true;
    const home = splitSubject(latest.subject);
    // A registry answers a consumer from the first context in which its subject has the ID, or else from the
    // default one. That subject is `TOPIC-PART` or ends with the record's name.
    const isOfHome = ({ context, id, subjects }: Candidate): boolean =>
      (context === home.context && id === latest.id) || subjects.includes(home.name);
    const own = candidates.find(
      (each) => isOfHome(each) || each.subjects.some((name) => isSubjectOf(name, topic, part)),
    );
    const inDefault = candidates.find(({ context }) => context === DEFAULT_CONTEXT);
    const first = own ?? (isNamed ? inDefault : undefined);
    // A GUID means the same in every context.
    if (typeof tag === 'string' && (own !== undefined || isNamed)) return null;
    // Consumers that share the URL find an ID of its context under any subject.
    const byTopicName =
      candidates.find(isOfHome) ??
      inDefault ??
      candidates.find(({ context }) => context === subject.registry.urlContext);
    if (first === undefined || byTopicName === undefined)
      return `The ${part} has schema ${tag}, which is not a version of ${latest.subject}, so consumers may fail on it`;
    if (candidates.length === 1 && (!data.schema || data.schema.context === first.context)) return null;
    // Bytes that come from no topic were serialized for this one.
    const chosen = this.#contextOf(subject, data) ?? (data.topics.length === 0 ? first.context : null);
    const possible = this.#possibleSchemas(data, chosen, candidates);
    for (const resolved of [first, byTopicName]) {
      const other = possible.find((candidate) => !isSameSchema(candidate, resolved));
      if (other === undefined && possible.length > 0) continue;
      return (
        `The ${part} ${possible.length > 1 ? 'may have' : 'has'} schema ${tag} of context "${other?.context ?? chosen}", ` +
        `but consumers of ${topic} would decode it with a different schema ${tag} of context "${resolved.context}"` +
        (chosen === null && possible.length > 1 ? `; choose the ${part}'s schema context if you know it` : '')
      );
    }
    return null;
  }
}

function isNamedInDefault(schema: EncodingSchema | null | undefined): boolean {
  return schema?.isNamed === true && schema.context === DEFAULT_CONTEXT;
}

function isSameSchema({ schema: a }: Candidate, { schema: b }: Candidate): boolean {
  return a === b || (!(a instanceof Error || b instanceof Error) && a.equals(b));
}

/** Looks for `TOPIC-PART` in the URL's context, and then in the others that the user may read. */
async function findSubject(registry: SchemaReader, topic: string, part: Part): Promise<TopicSubject | null> {
  const name = `${topic}-${part}`;
  let denial: RegistryError | null = null;
  try {
    const latest = await unlessNotFound(registry.version(qualify(name, registry.urlContext)));
    if (latest !== null) return { registry, latest };
  } catch (error) {
    if (!isDenial(error)) throw error;
    denial = error;
  }
  const [context] = await contextsWith(registry, name, false);
  if (context !== undefined) return { registry, latest: await registry.version(qualify(name, context)) };
  // A denial does not tell whether the subject exists, and producers of plain keys have no ACL for it.
  if (denial !== null && part === 'value') throw denial;
  return null;
}
