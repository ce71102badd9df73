/**
 * Applies a user's ACLs to requests for an external schema registry, which sees only the gateway's identity.
 * The rules are those of the built-in registry.
 */
import {
  RegistryClient,
  type RegistryTransport,
  type Schema,
  type SubjectVersion,
  unlessNotFound,
} from '../../schema/registry-client.ts';
import type { AccessControl, SubjectOperation } from '../registry/access.ts';
import { registryError } from '../registry/errors.ts';
import { contextOf, isValidSubject, qualify } from '../../schema/subjects.ts';
import type { Caller } from './caller.ts';

type Method = Parameters<RegistryTransport>[0];
type SchemaQuery = NonNullable<Parameters<RegistryClient['schemas']>[0]>;
type RequestBody = Partial<Pick<Schema, 'references'>> & { readonly mode?: string; readonly id?: number };

/** Ends a listing if the registry ignores `offset`. */
const MAX_SCANNED_SCHEMAS = 1_000_000;

export class AuthorizingRegistryClient extends RegistryClient {
  readonly #acls: AccessControl;
  readonly #caller: Caller;
  /** Where the last page of `schemas` ended, in the caller's view and in the registry's. */
  #cursor = { filter: '', visible: 0, scanned: 0 };

  constructor(transport: RegistryTransport, acls: AccessControl, caller: Caller, urlContext: string) {
    super(transport, urlContext);
    this.#acls = acls;
    this.#caller = caller;
  }

  /** `offset` counts readable schemas only, and an empty page is the last one. */
  override async schemas({ offset = 0, ...query }: SchemaQuery = {}): ReturnType<RegistryClient['schemas']> {
    const filter = JSON.stringify(query);
    const canResume = this.#cursor.filter === filter && this.#cursor.visible <= offset;
    let { visible, scanned } = canResume ? this.#cursor : { visible: 0, scanned: 0 };
    while (scanned < MAX_SCANNED_SCHEMAS) {
      const page = await super.schemas({ ...query, offset: scanned });
      if (page.length === 0) return [];
      const readable = await this.#readable(page);
      const wanted = readable.slice(offset - visible);
      visible += readable.length;
      scanned += page.length;
      this.#cursor = { filter, visible, scanned };
      if (wanted.length > 0) return wanted;
    }
    throw registryError('STORE_ERROR', `The schema registry has more than ${MAX_SCANNED_SCHEMAS} schemas`);
  }

  override async subjects(...args: Parameters<RegistryClient['subjects']>): Promise<string[]> {
    return await this.#acls.readable(this.#caller, await super.subjects(...args), (name) => qualify(name));
  }

  override async versionsOfId(
    ...args: Parameters<RegistryClient['versionsOfId']>
  ): Promise<SubjectVersion[]> {
    return await this.#readable(await super.versionsOfId(...args));
  }

  override async schemaInContext(id: number, context: string): ReturnType<RegistryClient['schemaInContext']> {
    const schema = await super.schemaInContext(id, context);
    if ((await this.versionsOfId(id, { deleted: true, context })).length > 0) return schema;
    throw registryError('FORBIDDEN', `User is denied operation DESCRIBE on every subject of schema ${id}`);
  }

  override async request<T>(method: Method, path: string, body?: object): Promise<T> {
    await this.#authorize(method, path.replace(/\?.*/s, ''), body ?? {});
    return await super.request(method, path, body);
  }

  async #authorize(method: Method, path: string, { references = [], mode, id }: RequestBody): Promise<void> {
    // The methods above filter the results of these requests, except for the global settings.
    if (method === 'GET' && /^\/(subjects|schemas|schemas\/ids\/-?\d+(\/versions)?|config|mode)$/.test(path))
      return;
    // `idsOfGuid` returns only IDs, and any user may list the contexts.
    if (method === 'GET' && /^\/(contexts|schemas\/guids\/[\da-f-]+(\/ids)?)$/.test(path)) return;
    const encoded = /^\/(?:subjects|compatibility\/subjects|config|mode)\/([^/]+)/.exec(path)?.[1] ?? '';
    const subject = decodeURIComponent(encoded);
    // Anything but one ordinary subject may be a context or the entire registry.
    if (!isValidSubject(subject) || mode === 'IMPORT' || id !== undefined)
      await this.#acls.requireAdmin(this.#caller);
    if (isValidSubject(subject))
      await this.#acls.require(this.#caller, operationOf(method, path), [
        qualify(subject),
        ...(await this.#aliasTargets(path, encoded)),
      ]);
    const referenced = references.map((reference) => qualify(reference.subject, contextOf(subject)));
    await this.#acls.require(this.#caller, 'DESCRIBE', referenced);
  }

  /** The registry redirects a request for an alias to another subject, except for its own settings. */
  async #aliasTargets(path: string, encodedSubject: string): Promise<string[]> {
    if (/^\/(config|mode)\//.test(path)) return [];
    const config = await unlessNotFound(
      super.request<{ alias?: string | null }>('GET', `/config/${encodedSubject}`),
    );
    return config?.alias ? [qualify(config.alias, contextOf(decodeURIComponent(encodedSubject)))] : [];
  }

  #readable<T extends SubjectVersion>(items: readonly T[]): Promise<T[]> {
    return this.#acls.readable(this.#caller, items, ({ subject }) => qualify(subject));
  }
}

function operationOf(method: Method, path: string): SubjectOperation {
  if (method === 'GET') return 'DESCRIBE';
  if (/^\/(config|mode)\//.test(path)) return 'ALTER_CONFIGS';
  if (method === 'DELETE') return 'DELETE';
  return /^\/(compatibility\/|subjects\/[^/]+$)/.test(path) ? 'DESCRIBE' : 'WRITE';
}
