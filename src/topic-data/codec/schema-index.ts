/** Finds the schemas that an ID or GUID may stand for, and bounds the lookups that binary data can cause. */
import type { Clock } from '../../io/clock.ts';
import { SchemaError } from '../../schema/format.ts';
import {
  RegistryError,
  RegistryErrorCode,
  type SchemaReader,
  unlessUnsupported,
} from '../../schema/registry-client.ts';
import { contextsWith } from '../../schema/registry-contexts.ts';
import { SizedCache } from './sized-cache.ts';
import { splitSubject } from '../../schema/subjects.ts';
import { type DecodeFailure, type Part, undecodable } from './formats.ts';
import type { SchemaTag } from './framing.ts';
import type { SchemaEpoch } from './schema-epoch.ts';
import { StoredSchema } from './stored-schema.ts';

/** Schemas, subjects and ACLs change, so a long read repeats its lookups at least this often. */
export const LOOKUP_TTL_MS = 10_000;
/**
 * After this many unknown IDs, no new ID is looked up until `LOOKUP_TTL_MS` has passed. Binary keys are
 * common, while a value with a valid ID may follow many corrupt ones.
 */
export const MAX_UNKNOWN_IDS = { key: 100, value: 1_000 } as const;
const MAX_SEARCHED_CONTEXTS = 1_000;
const MAX_INDEX_BYTES = 8 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 2_000;

/** The schema that has an ID in one context. */
export interface Candidate {
  readonly context: string;
  readonly id: number;
  /** Null if the registry does not report one. */
  readonly guid: string | null;
  /** Unqualified. Includes soft-deleted subjects. */
  readonly subjects: readonly string[];
  /** The error says why the schema exists but cannot be used. */
  readonly schema: StoredSchema | RegistryError | SchemaError;
}

export interface Lookup {
  readonly candidates: readonly Candidate[];
  /** Set if and only if there are no candidates. */
  readonly failure: DecodeFailure | null;
  /** The contexts that were searched. Set only if there are several. */
  readonly contexts?: readonly string[];
  /** Those of `contexts` that have the topic's subject. */
  readonly topicContexts?: readonly string[];
  /** The record is newer than the lookup, which could not be repeated. */
  readonly isStale?: boolean;
}

interface CachedLookup extends Lookup {
  readonly epoch: number | undefined;
  readonly expiresAtMs: number;
}

export interface IndexDependencies {
  readonly registry: SchemaReader;
  readonly clock: Clock;
  readonly schemaEpoch?: SchemaEpoch | undefined;
}

export interface IndexScope {
  readonly topic: string;
  readonly part: Part;
  /** Null searches all contexts. */
  readonly context: string | null;
}

/** Holds what one user may read, so it must not be shared between users. */
export class SchemaIndex {
  readonly #registry: SchemaReader;
  readonly #clock: Clock;
  readonly #epoch: SchemaEpoch | undefined;
  readonly #subject: string;
  readonly #part: Part;
  readonly #context: string | null;
  readonly #lookups = new SizedCache<SchemaTag, CachedLookup>(MAX_INDEX_BYTES);
  readonly #pending = new Map<SchemaTag, Promise<Lookup>>();
  #unknownIds = 0;
  /** While the registry is unavailable, every other lookup would wait for a timeout too. */
  #outage: RegistryError | null = null;
  #resetAtMs = 0;

  constructor({ registry, clock, schemaEpoch }: IndexDependencies, { topic, part, context }: IndexScope) {
    this.#registry = registry;
    this.#clock = clock;
    this.#epoch = schemaEpoch;
    this.#subject = `${topic}-${part}`;
    this.#part = part;
    this.#context = context;
  }

  /** The promise fails only on a bug. */
  find(tag: SchemaTag): Lookup | Promise<Lookup> {
    const nowMs = this.#clock.monotonicMs();
    const cached = this.#lookups.get(tag);
    const isStale = cached?.failure === null && cached.epoch !== this.#epoch?.current;
    if (cached !== undefined && !isStale && nowMs < cached.expiresAtMs) return cached;
    if (nowMs >= this.#resetAtMs) {
      this.#unknownIds = 0;
      this.#outage = null;
    }
    const previous = cached?.failure === null ? { ...cached, isStale } : null;
    if (this.#outage !== null) return previous ?? { candidates: [], failure: loadFailure(tag, this.#outage) };
    if (previous === null && this.#unknownIds >= MAX_UNKNOWN_IDS[this.#part])
      return {
        candidates: [],
        failure: undecodable(`Cannot load schema ${tag}: too many schema lookups have failed`),
      };
    let pending = this.#pending.get(tag);
    if (pending === undefined) {
      pending = this.#load(tag, previous).finally(() => this.#pending.delete(tag));
      this.#pending.set(tag, pending);
    }
    return pending;
  }

  async #load(tag: SchemaTag, previous: Lookup | null): Promise<Lookup> {
    const epoch = this.#epoch?.current;
    let lookup: Lookup;
    try {
      lookup = await this.#fetch(tag);
      this.#epoch?.onLookup();
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
      lookup = { candidates: [], failure: loadFailure(tag, error) };
      if (this.#unknownIds++ === 0 || isOutage(error))
        this.#resetAtMs = this.#clock.monotonicMs() + LOOKUP_TTL_MS;
      if (isOutage(error)) {
        this.#outage = error;
        return previous ?? lookup;
      }
    }
    const sizeBytes = lookup.candidates.reduce(
      (sum, each) => sum + sizeOfCandidate(each),
      ENTRY_OVERHEAD_BYTES + 2 * (lookup.contexts?.join().length ?? 0),
    );
    const expiresAtMs = this.#clock.monotonicMs() + LOOKUP_TTL_MS;
    this.#lookups.set(tag, { ...lookup, epoch, expiresAtMs }, sizeBytes);
    return lookup;
  }

  async #fetch(tag: SchemaTag): Promise<Lookup> {
    const { candidates, contexts } = await fetchCandidates(this.#registry, tag, this.#context);
    if (typeof tag === 'string' || contexts.length === 1) return { candidates, failure: null };
    const topicContexts = await contextsWith(this.#registry, this.#subject, true);
    return { candidates, failure: null, contexts, topicContexts };
  }
}

/**
 * Returns at least one candidate and the searched contexts, without caching.
 * @param context null searches all contexts. A GUID means the same in all, and only prefers this one.
 * @throws RegistryError
 */
export async function fetchCandidates(
  registry: SchemaReader,
  tag: SchemaTag,
  context: string | null,
): Promise<{ candidates: Candidate[]; contexts: string[] }> {
  const locations =
    typeof tag === 'string'
      ? await registry.idsOfGuid(tag)
      : (context === null ? await registry.contexts() : [context]).map((name) => ({
          context: name,
          id: tag,
        }));
  if (locations.length > MAX_SEARCHED_CONTEXTS) {
    const message = `The registry has more than ${MAX_SEARCHED_CONTEXTS} contexts; choose a schema context`;
    throw new RegistryError(422, 422, message);
  }
  locations.sort((a, b) => Number(b.context === context) - Number(a.context === context));
  const contexts = locations.map((location) => location.context);
  const candidates: Candidate[] = [];
  for (const location of locations) {
    const candidate = await fetchCandidate(registry, location.id, location.context);
    if (candidate === null) continue;
    if (typeof tag === 'string' && candidate.schema instanceof StoredSchema)
      return { candidates: [{ ...candidate, guid: tag }], contexts };
    candidates.push(candidate);
  }
  if (candidates.length > 0) return { candidates, contexts };
  const scope = context === null || typeof tag === 'string' ? '' : ` in context "${context}"`;
  throw new RegistryError(404, RegistryErrorCode.SCHEMA_NOT_FOUND, `Schema ${tag} not found${scope}`);
}

export function loadFailure(tag: SchemaTag, cause: RegistryError | SchemaError): DecodeFailure {
  const message = `Cannot load schema ${tag}: ${cause.message}`;
  return cause instanceof SchemaError || isMissing(cause)
    ? undecodable(message)
    : { kind: 'registry', message, cause };
}

async function fetchCandidate(
  registry: SchemaReader,
  id: number,
  context: string,
): Promise<Candidate | null> {
  const found = await registry.schemaInContext(id, context).catch(unlessOutage);
  if (found instanceof Error)
    return isMissing(found) ? null : { context, id, guid: null, subjects: [], schema: found };
  const [versions, schema] = await Promise.all([
    unlessUnsupported(registry.versionsOfId(id, { deleted: true, context })),
    StoredSchema.resolve(registry, found, context).catch(unlessOutage),
  ]);
  const subjects = (versions ?? []).map(({ subject }) => splitSubject(subject).name);
  return { context, id, guid: found.guid, subjects, schema };
}

/** Returns an error that concerns only one schema, and throws any other. */
function unlessOutage(error: unknown): RegistryError | SchemaError {
  if (error instanceof SchemaError || (error instanceof RegistryError && !isOutage(error))) return error;
  throw error;
}

function isOutage(error: RegistryError): boolean {
  return error.status !== 403 && !isMissing(error);
}

/** A 404 without one of the registry's own error codes comes from a wrong URL or a proxy. */
function isMissing(error: Error): boolean {
  return error instanceof RegistryError && error.status === 404 && error.errorCode !== 404;
}

export function sizeOfCandidate({ subjects, schema }: Candidate): number {
  const textLength = subjects.join().length + (schema instanceof StoredSchema ? schema.textLength : 0);
  return ENTRY_OVERHEAD_BYTES + 2 * textLength;
}
