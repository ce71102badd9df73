/** Changes to configs and modes, and the preconditions that all changes share. */
import { ReferencedError, registryError, subjectNotFound } from '../errors.ts';
import { Config, encodeRecord, type Mode, schemaKey, type StoreRecord } from './records.ts';
import {
  type Decision,
  DEFAULT_COMPATIBILITY_LEVEL,
  DEFAULT_MODE,
  type RegistryState,
  type StoredVersion,
} from './registry-state.ts';
import { GLOBAL_SCOPE, type Scope, scopeIncludes } from '../../../schema/subjects.ts';

/** Returns the scope's own config. The top-level scopes always have one. */
export function ownConfig(state: RegistryState, scope: Scope): Config | undefined {
  const config = state.config(scope);
  if (!isTopLevel(scope)) return config;
  return { ...config, compatibilityLevel: config?.compatibilityLevel ?? DEFAULT_COMPATIBILITY_LEVEL };
}

/** Returns the scope's own mode. The top-level scopes always have one. */
export function ownMode(state: RegistryState, scope: Scope): Mode | undefined {
  return state.mode(scope) ?? (isTopLevel(scope) ? DEFAULT_MODE : undefined);
}

/** @param changes the fields to replace; a field that is present but undefined is cleared */
export function updateConfig(state: RegistryState, scope: Scope, changes: Config): Decision<Config> {
  requireWritable(state, scope);
  const config = Config.parse({ ...state.config(scope), ...changes });
  const record = encodeRecord({ type: 'CONFIG', subject: scope }, { subject: scope ?? undefined, ...config });
  return { records: [record], response: config };
}

/** Returns the deleted config. */
export function deleteConfig(state: RegistryState, scope: Scope): Decision<Config> {
  const config = ownConfig(state, scope);
  if (config === undefined) throw subjectNotFound(scope ?? '');
  requireWritable(state, scope);
  return { records: state.tombstones({ type: 'CONFIG', subject: scope }), response: config };
}

/** @param force enters import mode even if the scope has schemas, and keeps the soft-deleted ones */
export function updateMode(state: RegistryState, scope: Scope, mode: Mode, force: boolean): Decision<Mode> {
  const purged =
    mode === 'IMPORT' && !force && !isImporting(state, scope) ? purgeForImport(state, scope) : [];
  const record = encodeRecord({ type: 'MODE', subject: scope }, { subject: scope ?? undefined, mode });
  return { records: [...purged, record], response: mode };
}

/**
 * Returns the deleted mode.
 * @param recursive also deletes the modes of the subjects in a context
 */
export function deleteMode(
  state: RegistryState,
  scope: Scope,
  recursive: boolean,
): Decision<Mode | undefined> {
  const mode = ownMode(state, scope);
  if (mode === undefined && !recursive) throw subjectNotFound(scope ?? '');
  const scopes = recursive
    ? state.scopesWithMode().filter((other) => scopeIncludes(scope, other ?? ''))
    : [scope];
  return {
    records: scopes.flatMap((subject) => state.tombstones({ type: 'MODE', subject })),
    response: mode,
  };
}

export function isImporting(state: RegistryState, scope: Scope): boolean {
  const mode = state.effectiveMode(scope);
  return mode === 'IMPORT' || mode === 'FORWARD';
}

export function requireWritable(state: RegistryState, scope: Scope): void {
  if (!state.effectiveMode(scope).startsWith('READONLY')) return;
  const name = scope === null ? 'The registry' : `Subject ${scope}`;
  throw registryError('OPERATION_NOT_PERMITTED', `${name} is in read-only mode`);
}

/** References among `targets` do not count, and soft-deleted referrers only block a permanent deletion. */
export function requireUnreferenced(
  state: RegistryState,
  targets: readonly StoredVersion[],
  permanent: boolean,
): void {
  const deleting = new Set(targets);
  for (const target of targets) {
    const referrers = state
      .referrers(target)
      .filter((other) => !deleting.has(other) && (permanent || !other.deleted));
    if (referrers.length > 0) throw new ReferencedError(target, referrers);
  }
}

function purgeForImport(state: RegistryState, scope: Scope): StoreRecord[] {
  const versions = state
    .subjects()
    .filter((subject) => scopeIncludes(scope, subject))
    .flatMap((subject) => state.versions(subject, true));
  if (versions.some(({ deleted }) => !deleted))
    throw registryError('OPERATION_NOT_PERMITTED', 'Cannot import since found existing subjects');
  requireUnreferenced(state, versions, true);
  return versions.flatMap((entry) => state.tombstones(schemaKey(entry)));
}

function isTopLevel(scope: Scope): boolean {
  return scope === null || scope === GLOBAL_SCOPE;
}
