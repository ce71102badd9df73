/** `/subjects` and `/compatibility`. */
import {
  isRegistryError,
  ReferencedError,
  registryError,
  subjectNotFound,
  versionNotFound,
} from '../errors.ts';
import { incompatibilities } from '../state/compatibility.ts';
import { deleteSubject, deleteVersion, type Deletion } from '../state/deletion.ts';
import { type Candidate, canonicalize, lookUpSchema, validateAsNew } from '../state/lookup.ts';
import { findRegistered, type Registered, register } from '../state/registration.ts';
import { type Decision, LATEST, type RegistryState, type StoredVersion } from '../state/registry-state.ts';
import {
  CONTEXT_WILDCARD,
  DEFAULT_CONTEXT,
  isValidSubject,
  matchesPrefix,
  qualify,
} from '../../../schema/subjects.ts';
import { type Call, RawBody, type RestRoute } from './call.ts';
import { readSchema, schemaJson, schemaText } from './schema-json.ts';

const MAX_NAMED_REFERRERS = 10;
const SUBJECT = '/subjects/:subject';
const VERSION = `${SUBJECT}/versions/:version`;

export const SUBJECT_ROUTES: readonly RestRoute[] = [
  { method: 'GET', path: '/subjects', handle: listSubjects },
  { method: 'POST', path: SUBJECT, isReadOnly: true, handle: lookUp },
  { method: 'DELETE', path: SUBJECT, handle: removeSubject },
  { method: 'GET', path: `${SUBJECT}/metadata`, handle: getByMetadata },
  { method: 'GET', path: `${SUBJECT}/versions`, handle: listVersions },
  { method: 'POST', path: `${SUBJECT}/versions`, handle: registerVersion },
  { method: 'GET', path: VERSION, handle: getVersion },
  { method: 'DELETE', path: VERSION, handle: removeVersion },
  { method: 'GET', path: `${VERSION}/schema`, handle: getVersionText },
  { method: 'GET', path: `${VERSION}/referencedby`, handle: listReferrers },
  { method: 'POST', path: `/compatibility${SUBJECT}/versions`, isReadOnly: true, handle: testCompatibility },
  { method: 'POST', path: `/compatibility${VERSION}`, isReadOnly: true, handle: testCompatibility },
];

/** Returns those of `subjects` that match `subjectPrefix` and that the caller may read. */
export async function matchingSubjects(
  call: Call,
  subjects: readonly string[],
  defaultPrefix: string,
): Promise<string[]> {
  const prefix = call.query('subjectPrefix') ?? (call.context === DEFAULT_CONTEXT ? defaultPrefix : '');
  const qualified = prefix.startsWith(CONTEXT_WILDCARD) ? prefix : qualify(prefix, call.context);
  const matches = subjects.filter((subject) => matchesPrefix(subject, qualified));
  return (await call.readable(matches.map((subject) => ({ subject })))).map(({ subject }) => subject);
}

async function listSubjects(call: Call): Promise<string[]> {
  const state = await call.reader.catchUp();
  const subjects = await matchingSubjects(call, state.subjects(), CONTEXT_WILDCARD);
  const isListed = deletionFilter(call);
  return call.page(subjects.filter((subject) => isListed(state.versions(subject).length === 0)));
}

async function listVersions(call: Call): Promise<number[]> {
  const { state, subject } = await call.subject('DESCRIBE');
  if (state.versions(subject, call.flag('deleted') || call.flag('deletedOnly')).length === 0)
    throw subjectNotFound(subject);
  const all = state.versions(subject, true);
  if (call.flag('deletedAsNegative'))
    return call.page(all.map(({ version, deleted }) => (deleted ? -version : version)));
  const isListed = deletionFilter(call);
  return call.page(all.filter(({ deleted }) => isListed(deleted)).map(({ version }) => version));
}

async function registerVersion(call: Call): Promise<object> {
  if (!isValidSubject(call.scope ?? ''))
    throw registryError('INVALID_SUBJECT', `The specified subject '${call.scope ?? ''}' is not valid.`);
  const { state, subject } = await call.subject('WRITE');
  const request = await readSchema(call, state, subject);
  if (request.id !== undefined) await call.requireAdmin();
  if (request.force) await call.require('ALTER_CONFIGS', [subject]);
  // Most requests repeat a registration. They need no write and should not wait behind one.
  const entry: Registered =
    (await call.analyze(state, (current) => findRegistered(current, call.analysis, request))) ??
    (await call.writeAnalyzed(subject, (current) => register(current, call.analysis, request)));
  if (entry.isUnportable)
    call.logger.warn('Confluent Schema Registry could not match this Protobuf descriptor after a migration', {
      event: 'registry.schema_not_portable',
      subject,
      version: entry.version,
      reason: 'it uses groups, editions or MessageSet',
    });
  const json = await schemaJson(call, call.reader.state, entry);
  return { id: entry.id, ...json, subject: undefined, ts: undefined, deleted: undefined };
}

async function lookUp(call: Call): Promise<object> {
  const { state, subject } = await call.subject('DESCRIBE');
  const request = await readSchema(call, state, subject);
  const includeDeleted = call.flag('deleted');
  const entry = await call.analyze(state, (current) =>
    lookUpSchema(current, call.analysis, request, includeDeleted),
  );
  return await schemaJson(call, state, entry ?? throwSchemaNotFound(state, subject, includeDeleted));
}

async function getByMetadata(call: Call): Promise<object> {
  const { state, subject } = await call.subject('DESCRIBE');
  const values = call.queries('value');
  const keys = call.queries('key').slice(0, values.length);
  const includeDeleted = call.flag('deleted');
  const entry = state
    .versions(subject, includeDeleted)
    .findLast(
      ({ metadata }) =>
        metadata !== undefined && keys.every((key, i) => metadata.properties?.[key] === values[i]),
    );
  return await schemaJson(call, state, entry ?? throwSchemaNotFound(state, subject, includeDeleted));
}

async function getVersion(call: Call): Promise<object> {
  const { state, entry } = await findVersion(call, call.flag('deleted'));
  return await schemaJson(call, state, entry);
}

async function getVersionText(call: Call): Promise<RawBody> {
  const { state, entry } = await findVersion(call, call.flag('deleted'));
  return new RawBody(await schemaText(call, state, entry));
}

async function listReferrers(call: Call): Promise<number[]> {
  const { state, entry } = await findVersion(call, true);
  const referrers = state.referrers(entry).filter(({ deleted }) => !deleted || call.flag('deleted'));
  const ids = new Set((await call.readable(referrers)).map(({ id }) => id));
  return call.page([...ids].sort((a, b) => a - b));
}

async function removeSubject(call: Call): Promise<number[]> {
  const { subject } = await call.subject('DELETE');
  return await remove(call, (state, deletion) => deleteSubject(state, subject, deletion));
}

async function removeVersion(call: Call): Promise<number> {
  const { version } = call;
  const { subject } = await call.subject('DELETE');
  return await remove(call, (state, deletion) => deleteVersion(state, subject, version, deletion));
}

async function remove<T>(
  call: Call,
  decide: (state: RegistryState, deletion: Deletion) => Decision<T>,
): Promise<T> {
  const permanent = call.flag('immediate') ? 'immediate' : 'permanent';
  try {
    return await call.write((state) => decide(state, call.flag('permanent') ? permanent : 'soft'));
  } catch (error) {
    if (!(error instanceof ReferencedError)) throw error;
    const names = (await call.readable(error.referrers))
      .slice(0, MAX_NAMED_REFERRERS)
      .map(
        ({ subject, version, deleted }) =>
          `${deleted ? 'soft-deleted ' : ''}version ${version} of ${subject}`,
      );
    if (names.length === 0) throw error;
    const more = error.referrers.length - names.length;
    const list = names.join(', ') + (more > 0 ? ` and ${more} more` : '');
    throw registryError('REFERENCE_EXISTS', `${error.message} It is referenced by ${list}.`);
  }
}

async function testCompatibility(call: Call): Promise<object> {
  const version = call.param('version') === undefined ? null : call.version;
  const { state, subject } = await call.subject('DESCRIBE');
  const request = await readSchema(call, state, subject);
  const verbose = call.flag('verbose');
  const messages = await call.analyze(state, (current) => {
    const versions =
      version === null ? current.versions(subject) : [current.version(subject, version) ?? []].flat();
    if (versions.length === 0 && version !== null && version !== LATEST) throw versionNotFound(version);
    let candidate: Candidate;
    try {
      candidate = canonicalize(current, call.analysis, request);
      validateAsNew(current, candidate);
    } catch (error) {
      // An exceeded budget is not a verdict, and is thrown outside this function.
      if (!verbose || !isRegistryError(error, 'INVALID_SCHEMA')) throw error;
      return [error.message];
    }
    return incompatibilities(current, call.analysis, candidate, versions);
  });
  return { is_compatible: messages.length === 0, messages: verbose ? messages : undefined };
}

/** `latest` prefers a live version even if deleted ones are included. */
async function findVersion(
  call: Call,
  includeDeleted: boolean,
): Promise<{ state: RegistryState; entry: StoredVersion }> {
  const { version } = call;
  const { state, subject } = await call.subject('DESCRIBE');
  const entry = state.version(subject, version) ?? state.version(subject, version, includeDeleted);
  if (entry !== undefined) return { state, entry };
  throw state.versions(subject, includeDeleted).length === 0
    ? subjectNotFound(subject)
    : versionNotFound(version);
}

function deletionFilter(call: Call): (isDeleted: boolean) => boolean {
  if (call.flag('deletedOnly')) return (isDeleted) => isDeleted;
  return call.flag('deleted') ? () => true : (isDeleted) => !isDeleted;
}

function throwSchemaNotFound(state: RegistryState, subject: string, includeDeleted: boolean): never {
  if (state.versions(subject, includeDeleted).length === 0) throw subjectNotFound(subject);
  throw registryError('SCHEMA_NOT_FOUND', 'Schema not found');
}
