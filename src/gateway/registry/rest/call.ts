/** One request to the REST API: its parameters, and the registry on behalf of its caller. */
import type { Context } from 'hono';
import type { z } from 'zod';
import type { Logger } from '../../../base/logger.ts';
import type { Caller } from '../../auth/caller.ts';
import { safeParseBounded } from '../../http/validation.ts';
import type { AccessControl, SubjectOperation } from '../access.ts';
import { Analysis } from '../analysis/analysis.ts';
import type { Analyzer } from '../analysis/analyzer.ts';
import type { SubjectQueue } from '../analysis/subject-queue.ts';
import { type ErrorName, registryError } from '../errors.ts';
import { describeIssue } from '../state/records.ts';
import { type Decision, LATEST, type RegistryState } from '../state/registry-state.ts';
import { contextName, DEFAULT_CONTEXT, qualify, type Scope } from '../../../schema/subjects.ts';
import type { Lifetime } from '../store/lifetime.ts';
import type { StoreReader } from '../store/store-reader.ts';
import type { Restoration, StoreWriter } from '../store/store-writer.ts';

export interface RegistryParts {
  readonly reader: StoreReader;
  readonly writer: StoreWriter;
  readonly lifetime: Lifetime;
  readonly analyzer: Analyzer;
  readonly registrations: SubjectQueue;
  readonly access: AccessControl;
  readonly logger: Logger;
}

export interface RegistryEnv {
  readonly Bindings: { readonly caller: Caller };
}

export interface RestRoute {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  /** Set on a POST that changes nothing. */
  readonly isReadOnly?: boolean;
  /** Returns the value to send as JSON, a `RawBody`, or null for no content. */
  handle(call: Call): Promise<unknown>;
}

/** A response body that is sent as it is. */
export class RawBody {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export const MEDIA_TYPES = [
  'application/vnd.schemaregistry.v1+json',
  'application/vnd.schemaregistry+json',
  'application/json',
] as const;

const REQUEST_TYPES: ReadonlySet<string> = new Set([...MEDIA_TYPES, 'application/octet-stream', '']);

/** How long a lookup tries to catch up before it is served from memory. */
const LOOKUP_WAIT_MS = 2_000;

export class Call {
  readonly caller: Caller;
  readonly reader: StoreReader;
  readonly analysis: Analysis;
  readonly logger: Logger;
  readonly #parts: RegistryParts;
  readonly #request: Context<RegistryEnv>['req'];

  constructor(parts: RegistryParts, context: Context<RegistryEnv>) {
    this.caller = context.env.caller;
    this.reader = parts.reader;
    this.analysis = new Analysis(parts.analyzer, parts.lifetime, this.caller.name);
    this.logger = parts.logger;
    this.#parts = parts;
    this.#request = context.req;
  }

  /** The context in the path prefix `/contexts/{context}`, which applies to unqualified subjects. */
  get context(): string {
    return contextName(this.param('base') ?? DEFAULT_CONTEXT);
  }

  /** The subject or context in the path, without following an alias. */
  get scope(): Scope {
    return qualify(this.param('subject') ?? '', this.context) || null;
  }

  /** @throws RegistryError */
  get version(): number {
    const text = this.param('version')?.trim() ?? '';
    if (text.toLowerCase() === 'latest' || text === String(LATEST)) return LATEST;
    const version = parseInt32(text);
    if (version !== null && version > 0) return version;
    throw registryError(
      'INVALID_VERSION',
      `The specified version '${text}' is not a valid version id. Allowed values are between [1, 2^31-1] and ` +
        'the string "latest"',
    );
  }

  param(name: string): string | undefined {
    return this.#request.param(name);
  }

  query(name: string): string | undefined {
    return this.#request.query(name);
  }

  queries(name: string): string[] {
    return this.#request.queries(name) ?? [];
  }

  /** Python clients send `True`. */
  flag(name: string): boolean {
    return this.query(name)?.toLowerCase() === 'true';
  }

  /** Applies `offset` and `limit`. A limit that is not positive means no limit. */
  page<T>(items: readonly T[]): T[] {
    const offset = parseInt32(this.query('offset') || '0');
    const limit = parseInt32(this.query('limit') || '-1');
    if (offset === null || offset < 0 || limit === null)
      throw registryError('BAD_REQUEST', 'offset must be a non-negative integer and limit an integer');
    return items.slice(offset, limit > 0 ? offset + limit : undefined);
  }

  /** @param invalid the error for JSON that does not match `type` */
  async body<T>(type: z.ZodType<T>, invalid: ErrorName): Promise<T> {
    const mediaType = this.#request.header('Content-Type')?.split(';')[0]?.trim().toLowerCase() ?? '';
    if (!REQUEST_TYPES.has(mediaType))
      throw registryError('UNSUPPORTED_MEDIA_TYPE', `Content-Type must be one of ${MEDIA_TYPES.join(', ')}`);
    const text = await this.#request.text();
    if (text.trim() === '') throw registryError('UNPROCESSABLE', 'The request body is empty');
    const result = safeParseBounded(type, parseBody(text));
    if (!result.success) throw registryError(invalid, `Invalid request: ${describeIssue(result.error)}`);
    return result.data;
  }

  /** Catches up. While the topic is unavailable, returns the state in memory if that has a match. */
  async lookupState(hasMatch: (state: RegistryState) => boolean): Promise<RegistryState> {
    const cached = await this.reader.bestEffort(LOOKUP_WAIT_MS);
    if (cached !== null && hasMatch(cached)) return cached;
    const state = await this.reader.catchUp();
    // After a loss, only the topic has the schemas that a restarted instance has registered since.
    return hasMatch(state) ? state : this.reader.image.state;
  }

  /** Catches up, follows the alias of the subject in the path, and authorizes the operation on the result. */
  async subject(operation: SubjectOperation): Promise<{ state: RegistryState; subject: string }> {
    const subject = (await this.reader.catchUp()).followAlias(this.scope ?? '');
    await this.require(operation, [subject]);
    return { state: this.reader.state, subject };
  }

  require(operation: SubjectOperation, subjects: readonly string[]): Promise<void> {
    return this.#parts.access.require(this.caller, operation, subjects);
  }

  requireAdmin(): Promise<void> {
    return this.#parts.access.requireAdmin(this.caller);
  }

  readable<T extends { readonly subject: string }>(items: readonly T[]): Promise<T[]> {
    return this.#parts.access.readable(this.caller, items, ({ subject }) => subject);
  }

  /** Runs a query that uses `analysis` on `state`, or on a later state if it has to wait for a worker. */
  analyze<T>(state: RegistryState, query: (state: RegistryState) => T): Promise<T> {
    return this.analysis.settle(async (isRepeat) => query(isRepeat ? await this.reader.catchUp() : state));
  }

  /** Like `write`, for a decision that uses `analysis`. It does not delay other subjects. */
  writeAnalyzed<T>(subject: string, decide: (state: RegistryState) => Decision<T>): Promise<T> {
    return this.#parts.registrations.run(subject, () => this.analysis.settle(() => this.write(decide)));
  }

  write<T>(decide: (state: RegistryState) => Decision<T>): Promise<T> {
    return this.#parts.writer.write(decide);
  }

  restore(): Promise<Restoration> {
    return this.#parts.writer.restore();
  }
}

function parseBody(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw registryError('BAD_REQUEST', 'The request body is not valid JSON');
  }
}

export function parseInt32(text: string): number | null {
  return /^-?\d{1,10}$/.test(text) && Number(text) === (Number(text) | 0) ? Number(text) : null;
}
