/** Decides the ID and version of a schema that is registered or imported. */
import { MAX_SCHEMA_BYTES } from '../../../schema/format.ts';
import type { Analysis } from '../analysis/analysis.ts';
import type { Canonical } from '../analysis/types.ts';
import { registryError } from '../errors.ts';
import { incompatibilities } from './compatibility.ts';
import { guidOf, isSameContent, type SchemaContent } from './content.ts';
import { pinnedVersion, withPinnedVersion } from './contract.ts';
import {
  canonicalize,
  findMatch,
  inheritContract,
  type SchemaRequest,
  validateAsNew,
  withContract,
} from './lookup.ts';
import { encodeRecord, schemaKey, schemaRecord, type SchemaVersion, TENANT } from './records.ts';
import { type Decision, LATEST, type RegistryState } from './registry-state.ts';
import { invalidSchema, missingReference } from './references.ts';
import { isImporting, requireWritable } from './settings.ts';
import { contextOf, qualify } from '../../../schema/subjects.ts';

export interface Registration extends SchemaRequest {
  /** Set only for an import. */
  readonly id: number | undefined;
  /** The version to create. With `LATEST`, only the latest version counts as already registered. */
  readonly version: number | undefined;
  /** Skips the compatibility check. */
  readonly force: boolean;
}

/** A version that was just created also has the result of its analysis. */
export type Registered = SchemaVersion & Pick<Canonical, 'isUnportable'>;

const MAX_INT32 = 0x7fff_ffff;

/**
 * Finds the version that a registration repeats. That succeeds in every mode, which keeps auto-registering
 * producers working.
 */
export function findRegistered(
  state: RegistryState,
  analysis: Analysis,
  request: Registration,
): SchemaVersion | undefined {
  const { subject, id, version } = request;
  const live = state.versions(subject);
  const wanted = version === LATEST ? live.at(-1)?.version : version;
  const eligible = live.filter(
    (entry) => (id ?? entry.id) === entry.id && (wanted ?? entry.version) === entry.version,
  );
  const { defaultMetadata, overrideMetadata, defaultRuleSet, overrideRuleSet } =
    state.effectiveConfig(subject);
  const isConfigured =
    (defaultMetadata ?? overrideMetadata ?? defaultRuleSet ?? overrideRuleSet) !== undefined;
  const inherited = id === undefined ? inheritContract(state, request) : request;
  const contracts = isConfigured ? [inherited] : [request, inherited];
  return findMatch(state, analysis, withSchema(state, request), withContract(eligible, contracts));
}

/** @throws RegistryError */
export function register(
  state: RegistryState,
  analysis: Analysis,
  request: Registration,
): Decision<Registered> {
  const { subject, id, version } = request;
  const existing = findRegistered(state, analysis, request);
  if (existing !== undefined) return { records: [], response: existing };

  requireWritable(state, subject);
  if (isImporting(state, subject) !== (id !== undefined)) {
    const mode = id === undefined ? 'read-write' : 'import';
    throw registryError('OPERATION_NOT_PERMITTED', `Subject ${subject} is not in ${mode} mode`);
  }
  const next = (state.version(subject, LATEST, true)?.version ?? 0) + 1;
  const entry =
    id === undefined
      ? evolve(state, analysis, request, next)
      : importVersion(state, analysis, withSchema(state, request), {
          id,
          version: version === LATEST ? next : (version ?? next),
        });
  if (entry.id > MAX_INT32 || entry.version > MAX_INT32)
    throw registryError('OPERATION_NOT_PERMITTED', `No schema ID or version is left for subject ${subject}`);
  // A longer text could be stored, but never parsed again.
  if (Buffer.byteLength(entry.schema) > MAX_SCHEMA_BYTES)
    throw registryError('SCHEMA_TOO_LARGE', `The canonical schema is larger than ${MAX_SCHEMA_BYTES} bytes`);
  return store(state, entry);
}

/** A request without a schema changes only the metadata or rules of the latest version. */
function withSchema(state: RegistryState, request: SchemaRequest): SchemaRequest {
  const latest = request.schema.trim() === '' ? state.version(request.subject, LATEST) : undefined;
  if (latest === undefined) return request;
  return { ...request, schemaType: latest.schemaType, schema: latest.schema, references: latest.references };
}

function evolve(state: RegistryState, analysis: Analysis, request: Registration, next: number): Registered {
  const { subject, version, force } = request;
  const context = contextOf(subject);
  const complete = withSchema(state, request);
  const candidate = { ...canonicalize(state, analysis, complete), ...inheritContract(state, request) };
  if (complete === request) validateAsNew(state, candidate);
  if (version !== undefined && version !== LATEST && version !== next)
    throw invalidSchema(`the next version of subject '${subject}' is ${next}, not ${version}`);
  for (const reference of candidate.references) {
    const target = qualify(reference.subject, context);
    if (state.version(target, reference.version) === undefined)
      throw missingReference(target, reference.version);
  }
  const reasons = force ? [] : incompatibilities(state, analysis, candidate, state.versions(subject));
  if (reasons.length > 0) {
    throw registryError(
      'INCOMPATIBLE_SCHEMA',
      `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: ` +
        `[${reasons.join(', ')}]`,
    );
  }
  const isPinned = version !== undefined || pinnedVersion(candidate.metadata) !== undefined;
  const content = isPinned
    ? { ...candidate, metadata: withPinnedVersion(candidate.metadata, next) }
    : candidate;
  const [twin] = [...new Set([...content.equivalentTexts, content.schema])].flatMap((schema) =>
    withContent(state, context, { ...content, schema }),
  );
  const { id, schema } = twin ?? { id: state.maxId(context) + 1, schema: content.schema };
  return { ...content, schema, id, version: next, deleted: false };
}

function withContent(state: RegistryState, context: string, content: SchemaContent): SchemaVersion[] {
  return state
    .withGuid(guidOf(content))
    .filter((other) => contextOf(other.subject) === context && isSameContent(other, content));
}

function importVersion(
  state: RegistryState,
  analysis: Analysis,
  request: SchemaRequest,
  { id, version }: Pick<SchemaVersion, 'id' | 'version'>,
): SchemaVersion {
  const { subject } = request;
  const [owner] = state.withId(contextOf(subject), id);
  if (
    owner !== undefined &&
    findMatch(state, analysis, request, withContract([owner], [request])) === undefined
  )
    throw registryError('OPERATION_NOT_PERMITTED', `Overwrite new schema with id ${id} is not permitted.`);
  if ((state.version(subject, version, true)?.id ?? id) !== id) {
    const message = `Version ${version} of subject ${subject} already has a different schema`;
    throw registryError('OPERATION_NOT_PERMITTED', message);
  }
  const { schemaType, schema, references, metadata, ruleSet } =
    owner ?? canonicalize(state, analysis, request);
  return { subject, version, id, schemaType, schema, references, metadata, ruleSet, deleted: false };
}

function store(state: RegistryState, entry: Registered): Decision<Registered> {
  const context = contextOf(entry.subject);
  const contextRecords = state.contexts().includes(context)
    ? []
    : [encodeRecord({ type: 'CONTEXT', context }, { tenant: TENANT, context })];
  // Confluent expects one version per ID in a subject, so a soft-deleted one is replaced.
  const replaced = state
    .versions(entry.subject, true)
    .filter(({ deleted, id, version }) => deleted && id === entry.id && version < entry.version)
    .filter((old) => state.referrers(old).length === 0);
  const tombstones = replaced.flatMap((old) => state.tombstones(schemaKey(old)));
  return { records: [...contextRecords, ...tombstones, schemaRecord(entry)], response: entry };
}
