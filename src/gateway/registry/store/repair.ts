/** Computes the records that bring the schemas topic back in line with a state in memory (ADR 47). */
import { registryError } from '../errors.ts';
import { isSameJson } from '../state/content.ts';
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
import { requireUnreferenced } from '../state/settings.ts';
import { contextOf } from '../../../schema/subjects.ts';

/** The topic's contents after a loss. */
interface Reloaded {
  readonly state: RegistryState;
  /** The keys that were written since. */
  readonly newerKeys: ReadonlySet<string>;
}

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
  return allVersions(retained).filter((version) => !hasVersion(stored, version));
}

/** Returns the keys of the settings and deletions whose latest change only `retained` has. */
export function lostChanges(retained: RegistryState, { state: stored, newerKeys }: Reloaded): RecordKey[] {
  const usedContexts = new Set(stored.subjects().map(contextOf));
  const settings = [retained, stored]
    .flatMap(settingKeys)
    .filter((key) => key.type !== 'CONTEXT' || !usedContexts.has(key.context))
    .filter((key) => !isSameJson(settingValue(retained, key), settingValue(stored, key)));
  const deletions = allVersions(stored).filter((entry) => {
    const { subject, version, deleted } = entry;
    if (!hasVersion(retained, entry)) return true;
    if (deleted && newerKeys.has(encodeKey({ type: 'DELETE_SUBJECT', subject }))) return false;
    return retained.version(subject, version, true)?.deleted !== deleted;
  });
  const byName = new Map([...settings, ...deletions.map(schemaKey)].map((key) => [encodeKey(key), key]));
  return [...byName].flatMap(([name, key]) => (newerKeys.has(name) ? [] : key));
}

function settingKeys(state: RegistryState): RecordKey[] {
  return [
    ...state.contexts().map((context): RecordKey => ({ type: 'CONTEXT', context })),
    ...state.scopesWithConfig().map((subject): RecordKey => ({ type: 'CONFIG', subject })),
    ...state.scopesWithMode().map((subject): RecordKey => ({ type: 'MODE', subject })),
  ];
}

function allVersions(state: RegistryState): StoredVersion[] {
  return state.subjects().flatMap((subject) => state.versions(subject, true));
}

export function hasVersion(state: RegistryState, { subject, version, id, guid }: StoredVersion): boolean {
  const found = state.version(subject, version, true);
  return found?.id === id && found.guid === guid;
}

/**
 * Yields the records that repeat the changes that only `retained` has.
 * @throws RegistryError if a lost version or ID now belongs to another schema, or a deleted one is referenced
 */
export function* restorationRecords(retained: RegistryState, reloaded: Reloaded): Generator<StoreRecord> {
  const stored = reloaded.state;
  const versions = lostVersions(retained, stored);
  const purged = new Set<StoredVersion>();
  const changed: RecordKey[] = [];
  for (const key of lostChanges(retained, reloaded)) {
    const entry = key.type === 'SCHEMA' ? stored.version(key.subject, key.version, true) : undefined;
    if (entry === undefined || hasVersion(retained, entry)) changed.push(key);
    else purged.add(entry);
  }
  requireUnreferenced(stored, [...purged], true);
  for (const lost of versions) requireVacant(stored, lost, purged);
  for (const entry of purged) yield* stored.tombstones(schemaKey(entry));
  for (const key of changed) {
    const record = currentRecord(retained, key);
    if (record.value === null) yield* stored.tombstones(key).filter((other) => !other.key.equals(record.key));
    yield record;
  }
  for (const version of versions) yield schemaRecord(version);
}

function requireVacant(stored: RegistryState, lost: StoredVersion, purged: ReadonlySet<StoredVersion>): void {
  const { subject, version, id, schema } = lost;
  const other = [
    stored.version(subject, version, true),
    ...stored.withId(contextOf(subject), id).filter((entry) => entry.schema !== schema),
  ].find((entry) => entry !== undefined && !purged.has(entry));
  if (other === undefined) return;
  throw registryError(
    'OPERATION_NOT_PERMITTED',
    `Cannot restore version ${version} of ${subject} with ID ${id}, because the topic now has version ` +
      `${other.version} of ${other.subject} with ID ${other.id}. Permanently delete that version through ` +
      'the instance that registered it.',
  );
}
