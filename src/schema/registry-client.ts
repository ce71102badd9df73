/** A client for the schema registry's REST API. */
import type { SchemaReference, SchemaType } from './format.ts';
import {
  DEFAULT_CONTEXT,
  hasSurroundingWhitespace,
  joinSubject,
  qualify,
  scopeIncludes,
} from './subjects.ts';

/**
 * Sends a request to a registry, in this process or over HTTP.
 * @param path starts with `/` and includes the query string
 * @param body JSON text
 * @throws RegistryError with status 503 if the registry is unreachable
 */
export type RegistryTransport = (
  method: 'GET' | 'POST' | 'PUT' | 'DELETE',
  path: string,
  body?: string,
) => Promise<{ readonly status: number; readonly body: string }>;

/** Names the default context, but only to a registry that supports contexts. */
export const EXPLICIT_DEFAULT = ':.:';

/** An error response of the registry. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError';
  readonly code = 'SCHEMA_REGISTRY_ERROR';
  readonly status: number;
  /** Confluent's `error_code`, such as 40401 for an unknown subject. */
  readonly errorCode: number;

  constructor(status: number, errorCode: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
    this.errorCode = errorCode;
  }
}

export interface Schema {
  readonly schemaType: SchemaType;
  readonly schema: string;
  readonly references: readonly SchemaReference[];
}

export interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
}

/** A schema as one version of a subject. */
export interface RegisteredSchema extends Schema, SubjectVersion {
  readonly id: number;
}

export type VersionSelector = number | 'latest';

export const COMPATIBILITY_LEVELS = [
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
  'NONE',
] as const;
export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number];

export const REGISTRY_MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const;
export type RegistryMode = (typeof REGISTRY_MODES)[number];

/** The values of `RegistryError.errorCode` that callers act on. */
export const RegistryErrorCode = {
  SUBJECT_NOT_FOUND: 40401,
  VERSION_NOT_FOUND: 40402,
  SCHEMA_NOT_FOUND: 40403,
  SUBJECT_SOFT_DELETED: 40404,
  VERSION_SOFT_DELETED: 40406,
  OPERATION_NOT_PERMITTED: 42205,
  INVALID_SUBJECT: 42208,
} as const;

export interface CompatibilityResult {
  readonly isCompatible: boolean;
  /** The reasons for an incompatibility. */
  readonly messages: readonly string[];
}

/** A subject's setting, or the global one that it inherits. */
export interface EffectiveSetting<T> {
  readonly value: T;
  readonly isInherited: boolean;
}

export interface RegisterOptions {
  readonly normalize?: boolean;
  /** Skips the compatibility check. */
  readonly force?: boolean;
  /** The ID and version to assign, which requires IMPORT mode. */
  readonly id?: number;
  readonly version?: number;
}

/** `deleted` includes soft-deleted subjects and versions. */
interface DeletedOption {
  readonly deleted?: boolean;
}

/** The registry omits the type of an Avro schema and an empty list of references. */
type WithOmissions<T extends Schema> = Omit<T, 'schemaType' | 'references'> & Partial<Schema>;

/** The lookups that resolve subjects and schema IDs, which a copy of the registry's topic can answer too. */
export type SchemaReader = Pick<
  RegistryClient,
  'urlContext' | 'contexts' | 'subjects' | 'version' | 'schemaInContext' | 'versionsOfId' | 'idsOfGuid'
>;

/** Every method throws `RegistryError`. A null subject selects the global setting. */
export class RegistryClient {
  /** The context that the base URL selects. The registry puts it in the place of the default context. */
  readonly urlContext: string;
  readonly #transport: RegistryTransport;

  constructor(transport: RegistryTransport, urlContext: string = DEFAULT_CONTEXT) {
    this.#transport = transport;
    this.urlContext = urlContext;
  }

  subjects(options: DeletedOption & { readonly subjectPrefix?: string } = {}): Promise<string[]> {
    return this.request('GET', `/subjects${queryString({ ...options })}`);
  }

  versions(subject: string, options: DeletedOption = {}): Promise<number[]> {
    return this.request('GET', `${subjectPath(subject)}/versions${queryString({ ...options })}`);
  }

  async version(
    subject: string,
    version: VersionSelector = 'latest',
    options: DeletedOption = {},
  ): Promise<RegisteredSchema> {
    const path = `${subjectPath(subject)}/versions/${version}${queryString({ ...options })}`;
    return toRegisteredSchema(await this.request('GET', path));
  }

  /** Always starts with the default context. */
  async contexts(): Promise<string[]> {
    const listed = await unlessUnsupported(this.request<string[]>('GET', '/contexts'));
    return [...new Set([DEFAULT_CONTEXT, ...(listed ?? [])])];
  }

  async schemaById(id: number): Promise<Schema> {
    return toSchema(await this.schemaInContext(id, DEFAULT_CONTEXT));
  }

  /** Older registries report no GUID. */
  async schemaInContext(id: number, context: string): Promise<Schema & { readonly guid: string | null }> {
    const path = `/schemas/ids/${id}${queryString({ subject: contextParameter(context) })}`;
    const response = await this.request<WithOmissions<Schema> & { guid?: string }>('GET', path);
    return { ...toSchema(response), guid: response.guid ?? null };
  }

  /** Returns the schema's ID in each context that has it. */
  async idsOfGuid(guid: string): Promise<{ context: string; id: number }[]> {
    const path = `/schemas/guids/${encodeURIComponent(guid)}`;
    const ids = await this.request<{ context: string; id: number }[]>('GET', `${path}/ids`);
    // This request fails with the reason: the GUID is unknown, or access is denied.
    if (ids.length === 0) await this.request('GET', path);
    return ids;
  }

  /** Returns the subject versions that have the schema ID. */
  versionsOfId(
    id: number,
    { deleted, context }: DeletedOption & { readonly context?: string } = {},
  ): Promise<SubjectVersion[]> {
    const query = queryString({ deleted, subject: contextParameter(context) });
    return this.request('GET', `/schemas/ids/${id}/versions${query}`);
  }

  /** Lists the schemas of all subjects with one request. The registry may cap the length of the result. */
  async schemas(
    options: DeletedOption & {
      readonly subjectPrefix?: string;
      readonly latestOnly?: boolean;
      readonly offset?: number;
      readonly limit?: number;
    } = {},
  ): Promise<RegisteredSchema[]> {
    const path = `/schemas${queryString({ ...options })}`;
    return (await this.request<WithOmissions<RegisteredSchema>[]>('GET', path)).map(toRegisteredSchema);
  }

  /** Returns the IDs of the schemas that reference a version. */
  referencedBy(subject: string, version: VersionSelector): Promise<number[]> {
    return this.request('GET', `${subjectPath(subject)}/versions/${version}/referencedby`);
  }

  /** Returns the schema's ID. Registering a schema that the subject already has changes nothing. */
  async register(subject: string, schema: Schema, options: RegisterOptions = {}): Promise<number> {
    const { normalize, force, ...assigned } = options;
    // An import keeps the names of its source.
    if (assigned.id === undefined) await this.#rejectStrayWhitespace(subject);
    const path = `${subjectPath(subject)}/versions${queryString({ normalize, force })}`;
    return (await this.request<{ id: number }>('POST', path, { ...toSchema(schema), ...assigned })).id;
  }

  /** Finds the version of a subject that has the schema. */
  async lookUp(
    subject: string,
    schema: Schema,
    options: DeletedOption & { readonly normalize?: boolean } = {},
  ): Promise<RegisteredSchema> {
    const path = `${subjectPath(subject)}${queryString({ ...options })}`;
    return toRegisteredSchema(await this.request('POST', path, toSchema(schema)));
  }

  /** Without `version`, checks the versions that registering the schema would check. */
  async checkCompatibility(
    subject: string,
    schema: Schema,
    options: { readonly version?: VersionSelector; readonly normalize?: boolean } = {},
  ): Promise<CompatibilityResult> {
    await this.#rejectStrayWhitespace(subject);
    const { version, normalize } = options;
    const versions = version === undefined ? 'versions' : `versions/${version}`;
    const result = await this.request<{ is_compatible: boolean; messages?: string[] }>(
      'POST',
      `/compatibility${subjectPath(subject)}/${versions}${queryString({ verbose: true, normalize })}`,
      toSchema(schema),
    );
    return { isCompatible: result.is_compatible, messages: result.messages ?? [] };
  }

  /** Returns the deleted versions. `permanent` needs no earlier soft deletion. */
  deleteSubject(subject: string, options: { readonly permanent?: boolean } = {}): Promise<number[]> {
    return this.#delete(subjectPath(subject), options.permanent === true);
  }

  /** Returns the deleted version. `permanent` needs no earlier soft deletion. */
  async deleteVersion(
    subject: string,
    version: VersionSelector,
    options: { readonly permanent?: boolean } = {},
  ): Promise<number> {
    // After the soft deletion, `latest` would select the previous version.
    const number = version === 'latest' ? (await this.version(subject)).version : version;
    return this.#delete(`${subjectPath(subject)}/versions/${number}`, options.permanent === true);
  }

  compatibility(subject: string | null): Promise<EffectiveSetting<CompatibilityLevel>> {
    return this.#setting('/config', 'compatibilityLevel', subject);
  }

  async setCompatibility(subject: string | null, compatibility: CompatibilityLevel): Promise<void> {
    await this.#rejectStrayWhitespace(subject);
    await this.request('PUT', settingPath('/config', subject), { compatibility });
  }

  /** Makes the subject inherit the global level. */
  async deleteCompatibility(subject: string): Promise<void> {
    await this.request('DELETE', settingPath('/config', subject));
  }

  mode(subject: string | null): Promise<EffectiveSetting<RegistryMode>> {
    return this.#setting('/mode', 'mode', subject);
  }

  /** `force` allows IMPORT mode although schemas exist. */
  async setMode(
    subject: string | null,
    mode: RegistryMode,
    options: { readonly force?: boolean } = {},
  ): Promise<void> {
    if (mode !== 'IMPORT') await this.#rejectStrayWhitespace(subject);
    else if (options.force !== true) await this.#rejectPurge(subject);
    await this.request('PUT', `${settingPath('/mode', subject)}${queryString({ ...options })}`, { mode });
  }

  /** Makes the subject inherit the global mode. */
  async deleteMode(subject: string): Promise<void> {
    await this.request('DELETE', settingPath('/mode', subject));
  }

  /**
   * Sends a request and returns the parsed response.
   * @throws RegistryError
   */
  async request<T>(method: Parameters<RegistryTransport>[0], path: string, body?: object): Promise<T> {
    const response = await this.#transport(method, path, body === undefined ? body : JSON.stringify(body));
    let parsed: unknown;
    try {
      parsed = JSON.parse(response.body);
    } catch (cause) {
      const status = response.status < 400 ? 502 : response.status;
      const message = `The schema registry sent a response that is not JSON (HTTP ${response.status})`;
      throw new RegistryError(status, status, message, { cause });
    }
    if (response.status < 300) return parsed as T;
    const error = (parsed ?? {}) as { error_code?: number; message?: string };
    const message = error.message ?? `The schema registry responded with HTTP ${response.status}`;
    throw new RegistryError(response.status, error.error_code ?? response.status, message);
  }

  async #delete<T>(path: string, permanent: boolean): Promise<T> {
    if (!permanent) return this.request('DELETE', path);
    const deleted = await unlessNotFound(this.request<T>('DELETE', `${path}?permanent=true&immediate=true`));
    if (deleted !== null) return deleted;
    // Other registries ignore `immediate`. If there is nothing to delete, the last request reports it.
    const isSoftDeleted = (await unlessNotFound(this.request('DELETE', path))) !== null;
    try {
      return await this.request('DELETE', `${path}?permanent=true`);
    } catch (cause) {
      if (!isSoftDeleted || !(cause instanceof RegistryError)) throw cause;
      const message = `The soft deletion succeeded, but the permanent one failed: ${cause.message}`;
      throw new RegistryError(cause.status, cause.errorCode, message, { cause });
    }
  }

  /** Entering IMPORT mode without `force` purges the soft-deleted schemas, which records may use. */
  async #rejectPurge(scope: string | null): Promise<void> {
    const inScope = async (deleted: boolean): Promise<string[]> =>
      (await this.subjects({ deleted })).filter((subject) => scopeIncludes(scope && qualify(scope), subject));
    const [first] = await inScope(true);
    // With a live subject, the registry itself refuses.
    if (first === undefined || (await inScope(false)).length > 0) return;
    const message =
      `IMPORT mode would permanently delete soft-deleted subjects such as ${first}. Delete them first, or ` +
      'keep them with --force (force: true)';
    throw new RegistryError(422, RegistryErrorCode.OPERATION_NOT_PERMITTED, message);
  }

  /** No serializer would ever ask for such a subject, but one that exists has to stay usable. */
  async #rejectStrayWhitespace(subject: string | null): Promise<void> {
    if (subject === null || !hasSurroundingWhitespace(subject)) return;
    if ((await unlessNotFound(this.versions(subject, { deleted: true }))) !== null) return;
    const message = `The subject ${JSON.stringify(subject)} starts or ends with whitespace; remove it`;
    throw new RegistryError(422, RegistryErrorCode.INVALID_SUBJECT, message);
  }

  async #setting<T>(base: string, field: string, subject: string | null): Promise<EffectiveSetting<T>> {
    const get = (name: string | null): Promise<Record<string, T | undefined>> =>
      this.request('GET', settingPath(base, name));
    // A subject's config may exist without a compatibility level.
    const own = subject === null ? undefined : (await unlessNotFound(get(subject)))?.[field];
    const value = own ?? (await get(null))[field];
    if (value === undefined)
      throw new RegistryError(502, 502, `The schema registry's response to GET ${base} has no ${field}`);
    return { value, isInherited: subject !== null && own === undefined };
  }
}

export function isDenial(error: unknown): error is RegistryError {
  return error instanceof RegistryError && error.status === 403;
}

/** Returns null instead of throwing a `RegistryError` with status 404. */
export async function unlessNotFound<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof RegistryError && error.status === 404) return null;
    throw error;
  }
}

/** Returns null if the registry, or a proxy in front of it, lacks or forbids an optional resource. */
export async function unlessUnsupported<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof RegistryError && [403, 404, 405, 501].includes(error.status)) return null;
    throw error;
  }
}

/** The `subject` parameter that selects a context. */
function contextParameter(context = DEFAULT_CONTEXT): string | undefined {
  return context === EXPLICIT_DEFAULT ? context : joinSubject(context, '') || undefined;
}

function subjectPath(subject: string): string {
  return `/subjects/${encodeSubject(subject)}`;
}

function settingPath(base: string, subject: string | null): string {
  return subject === null ? base : `${base}/${encodeSubject(subject)}`;
}

function encodeSubject(subject: string): string {
  // URL parsers drop these segments even when they are escaped, so `/config/.` would be the global config.
  if (subject === '' || subject === '.' || subject === '..' || !subject.isWellFormed()) {
    const message = `${JSON.stringify(subject)} is not a valid subject name`;
    throw new RegistryError(422, RegistryErrorCode.INVALID_SUBJECT, message);
  }
  return encodeURIComponent(subject);
}

/** Omits parameters that are undefined or false. */
function queryString(parameters: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters))
    if (value !== undefined && value !== false) query.set(name, String(value));
  return query.size === 0 ? '' : `?${query.toString()}`;
}

function toSchema({ schemaType, schema, references }: WithOmissions<Schema>): Schema {
  return { schemaType: schemaType ?? 'AVRO', schema, references: references ?? [] };
}

function toRegisteredSchema(response: WithOmissions<RegisteredSchema>): RegisteredSchema {
  const { subject, version, id } = response;
  return { subject, version, id, ...toSchema(response) };
}
