/** Computes the records that bring the schemas topic back in line with a state in memory (ADR 47). */
import { registryError } from '../errors.ts';
import {
  encodeKey,
  encodeRecord,
  type RecordKey,
  schemaKey,
  schemaRecord,
  type StoreRecord,
  TENANT,
} from '../state/records.ts';
import type { RegistryState, StoredVersion } from '../state/registry-state.ts';
import { contextOf } from '../../../schema/subjects.ts';

/** Returns the record, or the tombstone, that gives a key the value it has in `state`. */
export function currentRecord(state: RegistryState, key: RecordKey): StoreRecord {
  const version = key.type === 'SCHEMA' ? state.version(key.subject, key.version, true) : undefined;
  if (version !== undefined) return schemaRecord(version);
  const value = settingValue(state, key);
  return value === undefined ? { key: Buffer.from(encodeKey(key)), value: null } : encodeRecord(key, value);
}

function settingValue(state: RegistryState, key: RecordKey): object | undefined {
  if (key.type === 'CONFIG') {
    const config = state.config(key.subject);
    return config && { subject: key.subject ?? undefined, ...config };
  }
  if (key.type === 'MODE') {
    const mode = state.mode(key.subject);
    return mode && { subject: key.subject ?? undefined, mode };
  }
  if (key.type === 'CONTEXT' && state.contexts().includes(key.context))
    return { tenant: TENANT, context: key.context };
  return key.type === 'MAX_ID' ? { id: state.maxId(key.context) } : undefined;
}

/**
 * Returns the keys to rewrite in order to undo a record with this key. A subject deletion is undone by
 * recording in each version whether it is deleted.
 */
export function keysAffectedBy(state: RegistryState, key: RecordKey): RecordKey[] {
  if (key.type === 'COMMIT') return [];
  return key.type === 'DELETE_SUBJECT' ? [...state.versions(key.subject, true).map(schemaKey), key] : [key];
}

/** Returns the records that keep the IDs up to each context's maximum from being assigned again. */
export function idReservations(maxIds: ReadonlyMap<string, number>, stored: RegistryState): StoreRecord[] {
  return [...maxIds]
    .filter(([context, id]) => id > stored.maxId(context))
    .map(([context, id]) => encodeRecord({ type: 'MAX_ID', context }, { id }));
}

/** Returns the versions of `retained` that `stored` lacks. */
export function lostVersions(retained: RegistryState, stored: RegistryState): StoredVersion[] {
  return retained
    .subjects()
    .flatMap((subject) => retained.versions(subject, true))
    .filter((version) => !hasVersion(stored, version));
}

export function hasVersion(state: RegistryState, { subject, version, id, guid }: StoredVersion): boolean {
  const found = state.version(subject, version, true);
  return found?.id === id && found.guid === guid;
}

/**
 * Yields the records that add to `stored` what only `retained` has. The schemas come last, because instances
 * accept writes again as soon as all schemas are restored.
 * @throws RegistryError if a lost version or ID now belongs to another schema
 */
export function* restorationRecords(retained: RegistryState, stored: RegistryState): Generator<StoreRecord> {
  const versions = lostVersions(retained, stored);
  for (const lost of versions) requireVacant(stored, lost);
  const settings: RecordKey[] = [
    ...retained.contexts().map((context): RecordKey => ({ type: 'CONTEXT', context })),
    ...retained.scopesWithConfig().map((subject): RecordKey => ({ type: 'CONFIG', subject })),
    ...retained.scopesWithMode().map((subject): RecordKey => ({ type: 'MODE', subject })),
  ];
  for (const key of settings) if (settingValue(stored, key) === undefined) yield currentRecord(retained, key);
  for (const version of versions) yield schemaRecord(version);
}

function requireVacant(stored: RegistryState, { subject, version, id, schema }: StoredVersion): void {
  const other =
    stored.version(subject, version, true) ??
    stored.withId(contextOf(subject), id).find((entry) => entry.schema !== schema);
  if (other === undefined) return;
  throw registryError(
    'OPERATION_NOT_PERMITTED',
    `Cannot restore version ${version} of ${subject} with ID ${id}, because the topic now has version ` +
      `${other.version} of ${other.subject} with ID ${other.id}. Permanently delete that version through ` +
      'the instance that registered it.',
  );
}
