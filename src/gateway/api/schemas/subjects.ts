/** Views of subjects and schemas that combine several registry responses. */
import {
  type RegistryClient,
  RegistryError,
  RegistryErrorCode,
  type Schema,
  unlessNotFound,
  type VersionSelector,
} from '../../../schema/registry-client.ts';
import { absoluteReader } from '../../../schema/registry-contexts.ts';
import { CONTEXT_WILDCARD } from '../../../schema/subjects.ts';
import { mapConcurrently } from './map-concurrently.ts';
import {
  type CompatibilityCheck,
  MAX_REFERENCED_BY,
  type Registration,
  type SchemaById,
  type SchemaDraft,
  type SchemaVersion,
  type SubjectDetail,
  type SubjectList,
  type SubjectSummary,
  type SubjectVersion,
} from './model.ts';

/** Confluent's registry returns at most this many schemas per request by default. */
const SCHEMAS_PER_REQUEST = 1000;
const MAX_LISTED_SUBJECTS = 100_000;

export async function listSubjects(registry: RegistryClient, includeDeleted: boolean): Promise<SubjectList> {
  const bySubject = new Map<string, SubjectSummary>();
  // Live subjects come first, because their latest soft-deleted version may be newer than their latest one.
  let isComplete = await addLatestVersions(registry, false, bySubject);
  if (includeDeleted && isComplete) isComplete = await addLatestVersions(registry, true, bySubject);
  const subjects = [...bySubject.values()].sort((a, b) => (a.subject < b.subject ? -1 : 1));
  return { subjects, isTruncated: !isComplete };
}

/** Adds the subjects that are not in the map yet. Returns false if there are too many. */
async function addLatestVersions(
  registry: RegistryClient,
  deleted: boolean,
  bySubject: Map<string, SubjectSummary>,
): Promise<boolean> {
  // A registry without contexts would take the wildcard literally.
  const scope = (await registry.contexts()).length > 1 ? { subjectPrefix: CONTEXT_WILDCARD } : {};
  for (let offset = 0; offset < MAX_LISTED_SUBJECTS;) {
    const page = await registry.schemas({
      ...scope,
      latestOnly: true,
      deleted,
      offset,
      limit: SCHEMAS_PER_REQUEST,
    });
    // A short page is not the last one if the registry's limit is lower than ours.
    if (page.length === 0) return true;
    for (const { subject, schemaType: type, version, id } of page) {
      if (!bySubject.has(subject))
        bySubject.set(subject, { subject, type, latestVersion: version, latestId: id, isDeleted: deleted });
    }
    offset += page.length;
  }
  return false;
}

export async function describeSubject(registry: RegistryClient, subject: string): Promise<SubjectDetail> {
  const all = await registry.versions(subject, { deleted: true });
  const live = new Set(await unlessNotFound(registry.versions(subject)));
  const versions = all.sort((a, b) => a - b).map((version) => ({ version, isDeleted: !live.has(version) }));
  return { subject, isDeleted: live.size === 0, versions };
}

export async function describeVersion(
  registry: RegistryClient,
  subject: string,
  selector: VersionSelector,
): Promise<SchemaVersion> {
  const found = await registry.version(subject, selector, { deleted: selector !== 'latest' });
  const ids = (await unlessNotFound(registry.referencedBy(subject, found.version))) ?? [];
  const referencedBy = await mapConcurrently(ids.slice(0, MAX_REFERENCED_BY), async (id) => ({
    id,
    versions: (await unlessHidden(registry.versionsOfId(id))) ?? [],
  }));
  const { version, id } = found;
  return { subject, version, id, ...schemaFields(found), referencedBy, referencedByCount: ids.length };
}

export async function describeId(
  client: RegistryClient,
  id: number,
  context: string = client.urlContext,
): Promise<SchemaById> {
  const registry = absoluteReader(client);
  const schema = await registry.schemaInContext(id, context);
  const all = (await unlessHidden(registry.versionsOfId(id, { deleted: true, context }))) ?? [];
  const keyOf = ({ subject, version }: SubjectVersion): string => `${version} ${subject}`;
  const live = new Set((await unlessHidden(registry.versionsOfId(id, { context })))?.map(keyOf));
  const versions = all.map((each) => ({
    subject: each.subject,
    version: each.version,
    isDeleted: !live.has(keyOf(each)),
  }));
  return { id, ...schemaFields(schema), versions };
}

export async function register(registry: RegistryClient, draft: SchemaDraft): Promise<Registration> {
  const { subject, normalize } = draft;
  const before = (await unlessHidden(registry.versions(subject))) ?? [];
  const id = await registry.register(subject, toSchema(draft), { normalize });
  // Older registries do not return the version.
  const { version } = await registry.lookUp(subject, toSchema(draft), { normalize });
  return { id, version, isNew: !before.includes(version) };
}

export async function checkDraft(registry: RegistryClient, draft: SchemaDraft): Promise<CompatibilityCheck> {
  const { subject, normalize } = draft;
  try {
    const { isCompatible, messages } = await registry.checkCompatibility(subject, toSchema(draft), {
      normalize,
    });
    return { isCompatible, reasons: [...messages] };
  } catch (error) {
    // Some registries reject the check if there is no version to compare with.
    if (error instanceof RegistryError && error.errorCode === RegistryErrorCode.SUBJECT_NOT_FOUND)
      return { isCompatible: true, reasons: [] };
    throw error;
  }
}

/** Returns null for a detail that does not exist or that the caller may not read. */
export async function unlessHidden<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await unlessNotFound(response);
  } catch (error) {
    if (error instanceof RegistryError && error.status === 403) return null;
    throw error;
  }
}

function schemaFields(schema: Schema): Pick<SchemaById, 'type' | 'schema' | 'references'> {
  return { type: schema.schemaType, schema: schema.schema, references: [...schema.references] };
}

function toSchema({ type, schema, references }: SchemaDraft): Schema {
  return { schemaType: type, schema, references };
}
