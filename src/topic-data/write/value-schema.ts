/** Finds the values that do not use a schema of their topic, on which its consumers would fail. */
import { ClientError } from '../../client/client-error.ts';
import {
  type RegisteredSchema,
  RegistryError,
  type SchemaReader,
  unlessNotFound,
  unlessUnsupported,
} from '../../schema/registry-client.ts';
import { CONTEXT_WILDCARD, DEFAULT_CONTEXT, splitSubject } from '../../schema/subjects.ts';
import type { RecordHeaders } from '../codec/formats.ts';
import { frameOf, type SchemaTag } from '../codec/framing.ts';
import { isSubjectOf, registeredFor, sourceTopics } from '../codec/schema-choice.ts';
import type { Candidate } from '../codec/schema-index.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import type { OutgoingRecord } from './destination.ts';

/** Where a record was read. That tells the context of its value's schema ID, if it has kept its bytes. */
export interface ValueSource {
  readonly topic: string;
  readonly headers: RecordHeaders;
}

/** A value's schema ID or GUID, with the evidence of what it means. */
interface Value extends Pick<OutgoingRecord, 'valueContext' | 'isSchemaNamed'> {
  readonly tag: SchemaTag | undefined;
  readonly source: ValueSource | undefined;
}

interface ValueSubject {
  readonly registry: SchemaReader;
  /** Of the target if the subject is an alias. */
  readonly latest: RegisteredSchema;
}

/**
 * Accepts a value if the topic's consumers resolve its ID to the schema with which it was written, and that
 * is one of the topic's or has been named by the user. Looks up each accepted ID once.
 */
export class ValueSchemaCheck {
  readonly #topic: string;
  readonly #openRegistry: () => Promise<SchemaReader | null>;
  readonly #context: string | null;
  /** Undefined until the lookup succeeds. */
  #subject: ValueSubject | null | undefined;
  /** If so, a named schema needs no lookup, for which the user may lack the permission. */
  #hasOneContext: boolean | undefined;
  /** Of accepted values only, so it is bounded by the number of the topic's schemas. */
  readonly #candidates = new Map<SchemaTag, readonly Candidate[]>();

  /**
   * @param openRegistry may return a snapshot. If it cannot tell, it rejects with a `RegistryError` or a
   * `ClientError`.
   * @param context the one that the user has chosen for the values, which says nothing about the topic
   */
  constructor(topic: string, openRegistry: () => Promise<SchemaReader | null>, context: string | null) {
    this.#topic = topic;
    this.#openRegistry = openRegistry;
    this.#context = context;
  }

  /** Asks the codec's registry, if it has one. */
  static of({ topic, registry, schemaContext }: TopicCodec): ValueSchemaCheck {
    return new ValueSchemaCheck(topic, () => Promise.resolve(registry), schemaContext);
  }

  /**
   * Returns null at once if earlier lookups show that the record is fine. Otherwise, the promise has the
   * reason to refuse it, which does not name the override, or null.
   */
  check(record: OutgoingRecord, source?: ValueSource): Promise<string | null> | null {
    const subject = this.#subject;
    const { valueContext, isSchemaNamed = false } = record;
    if (subject === null || record.value === null || (this.#hasOneContext && isNamedInDefault(record)))
      return null;
    const tag = frameOf(record, 'value')?.tag;
    const value = { tag, valueContext, isSchemaNamed, source };
    const known = tag === undefined ? undefined : this.#candidates.get(tag);
    return subject && known && this.#judge(subject, value, known) === null ? null : this.#lookUp(value);
  }

  /** Returns the first record to refuse, or null. */
  async findMismatch(
    records: readonly OutgoingRecord[],
  ): Promise<{ readonly index: number; readonly reason: string } | null> {
    for (const [index, record] of records.entries()) {
      const pending = this.check(record);
      const reason = pending === null ? null : await pending;
      if (reason !== null) return { index, reason };
    }
    return null;
  }

  async #lookUp(value: Value): Promise<string | null> {
    const topic = this.#topic;
    const { tag } = value;
    try {
      if (this.#subject && (await this.#findProblem(this.#subject, value)) === null) return null;
      // The schema may have been registered since an earlier snapshot.
      const registry = await this.#openRegistry();
      if (registry !== null && isNamedInDefault(value)) {
        this.#hasOneContext ??= (await registry.contexts()).length === 1;
        if (this.#hasOneContext) return null;
      }
      this.#subject = registry && (await findValueSubject(registry, topic));
      return this.#subject && (await this.#findProblem(this.#subject, value));
    } catch (error) {
      if (!(error instanceof RegistryError || error instanceof ClientError)) throw error;
      return tag === undefined
        ? `The value has no schema, and it is unknown whether ${topic} needs one. ${error.message}`
        : `The value has schema ${tag}, and it is unknown whether ${topic} needs another. ${error.message}`;
    }
  }

  async #findProblem(subject: ValueSubject, value: Value): Promise<string | null> {
    const { tag, valueContext } = value;
    if (tag === undefined)
      return `${this.#topic} has a value schema, but the value is not encoded with one, so consumers may fail on it`;
    // The index loads the schema parsers, which `produce` otherwise does without.
    const { fetchCandidates } = await import('../codec/schema-index.ts');
    const preferred = typeof tag === 'string' ? splitSubject(subject.latest.subject).context : null;
    const fetchIn = async (context: string | null): Promise<Candidate[]> =>
      (await unlessNotFound(fetchCandidates(subject.registry, tag, context)))?.candidates ?? [];
    const candidates = await fetchIn(preferred);
    // Not every registry lists its contexts.
    if (valueContext !== undefined && !candidates.some(({ context }) => context === valueContext))
      candidates.push(...(await fetchIn(valueContext)));
    const problem = this.#judge(subject, value, candidates);
    if (problem === null) this.#candidates.set(tag, candidates);
    return problem;
  }

  #judge(
    { latest }: ValueSubject,
    { tag, valueContext, isSchemaNamed = false, source }: Value,
    candidates: readonly Candidate[],
  ): string | null {
    const topic = this.#topic;
    const home = splitSubject(latest.subject);
    // A registry answers a consumer from the first context in which the topic has the ID, or else from the
    // default one.
    const own = candidates.find(
      ({ context, id, subjects }) =>
        (context === home.context && id === latest.id) ||
        subjects.some((name) => name === home.name || isSubjectOf(name, topic, 'value')),
    );
    const resolved =
      own ?? (isSchemaNamed ? candidates.find(({ context }) => context === DEFAULT_CONTEXT) : undefined);
    // A GUID means the same in every context.
    if (typeof tag === 'string' && (own !== undefined || isSchemaNamed)) return null;
    if (resolved === undefined)
      return `The value has schema ${tag}, which is not a version of ${home.name}, so consumers may fail on it`;
    const chosen = valueContext ?? this.#context;
    if (chosen === null && candidates.length === 1) return null;
    const likely =
      chosen === null && source !== undefined
        ? registeredFor(candidates, sourceTopics(source.topic, source.headers), 'value')
        : candidates.filter(({ context }) => context === (chosen ?? home.context));
    const possible = chosen === null && likely.length === 0 ? candidates : likely;
    const other = possible.find((candidate) => !isSameSchema(candidate, resolved));
    if (other === undefined && possible.length > 0) return null;
    return (
      `The value ${possible.length > 1 ? 'may have' : 'has'} schema ${tag} of context "${other?.context ?? chosen}", ` +
      `but consumers of ${topic} would decode it with a different schema ${tag} of context "${resolved.context}"` +
      (possible.length > 1 ? "; choose the value's schema context if you know it" : '')
    );
  }
}

function isNamedInDefault({
  isSchemaNamed,
  valueContext,
}: Pick<Value, 'isSchemaNamed' | 'valueContext'>): boolean {
  return isSchemaNamed === true && valueContext === DEFAULT_CONTEXT;
}

function isSameSchema({ schema: a }: Candidate, { schema: b }: Candidate): boolean {
  return a === b || (!(a instanceof Error || b instanceof Error) && a.equals(b));
}

/** Looks for `TOPIC-value` in the default context, and then in the others. */
async function findValueSubject(registry: SchemaReader, topic: string): Promise<ValueSubject | null> {
  const name = `${topic}-value`;
  const latest = await unlessNotFound(registry.version(name));
  if (latest !== null) return { registry, latest };
  const listed = await unlessUnsupported(registry.subjects({ subjectPrefix: CONTEXT_WILDCARD + name }));
  const subject = listed?.find((each) => splitSubject(each).name === name);
  return subject === undefined ? null : { registry, latest: await registry.version(subject) };
}
