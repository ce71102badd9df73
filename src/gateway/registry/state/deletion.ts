/** Soft and permanent deletion. */
import { registryError, subjectNotFound, versionNotFound } from '../errors.ts';
import { encodeRecord, schemaKey, schemaRecord, type StoreRecord } from './records.ts';
import { type Decision, LATEST, type RegistryState, type StoredVersion } from './registry-state.ts';
import { requireUnreferenced, requireWritable } from './settings.ts';
import { contextOf } from '../../../schema/subjects.ts';

/** As in Confluent, `permanent` requires an earlier soft deletion. `immediate` does both in one write. */
export type Deletion = 'soft' | 'permanent' | 'immediate';

/** Returns the number of the deleted version. */
export function deleteVersion(
  state: RegistryState,
  subject: string,
  version: number,
  deletion: Deletion,
): Decision<number> {
  const permanent = deletion !== 'soft';
  const all = state.versions(subject, true);
  if (all.length === 0) throw subjectNotFound(subject);
  const entry = state.version(subject, version, permanent || version !== LATEST);
  if (entry === undefined) throw versionNotFound(version);
  const name = `Subject '${subject}' Version ${entry.version}`;
  if (entry.deleted && !permanent)
    throw registryError(
      'VERSION_SOFT_DELETED',
      `${name} was soft deleted. Set permanent=true to delete permanently`,
    );
  requireWritable(state, subject);
  requireUnreferenced(state, [entry], permanent);
  if (!permanent) return { records: [schemaRecord({ ...entry, deleted: true })], response: entry.version };
  if (!entry.deleted && deletion === 'permanent')
    throw registryError(
      'VERSION_NOT_SOFT_DELETED',
      `${name} was not deleted first before being permanently deleted`,
    );
  const records = all.length === 1 ? purgeSubject(state, subject, all) : state.tombstones(schemaKey(entry));
  return { records, response: entry.version };
}

/** Returns the numbers of the deleted versions. */
export function deleteSubject(state: RegistryState, subject: string, deletion: Deletion): Decision<number[]> {
  const permanent = deletion !== 'soft';
  const all = state.versions(subject, true);
  const live = state.versions(subject);
  const last = all.at(-1);
  if (last === undefined) throw subjectNotFound(subject);
  if (live.length === 0 && !permanent) {
    const message = `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`;
    throw registryError('SUBJECT_SOFT_DELETED', message);
  }
  requireWritable(state, subject);
  const targets = permanent ? all : live;
  requireUnreferenced(state, targets, permanent);
  if (live.length > 0 && deletion === 'permanent') {
    const message = `Subject '${subject}' was not deleted first before being permanently deleted`;
    throw registryError('SUBJECT_NOT_SOFT_DELETED', message);
  }
  // The marker covers deleted versions too, because compaction replaces the previous marker with it.
  const records = permanent
    ? purgeSubject(state, subject, all)
    : [encodeRecord({ type: 'DELETE_SUBJECT', subject }, { subject, version: last.version })];
  return { records, response: targets.map(({ version }) => version) };
}

export function deleteContext(state: RegistryState, context: string): Decision<null> {
  if (state.subjects().some((subject) => contextOf(subject) === context))
    throw registryError('CONTEXT_NOT_EMPTY', `Context '${context}' is not empty.`);
  return { records: state.tombstones({ type: 'CONTEXT', context }), response: null };
}

function purgeSubject(
  state: RegistryState,
  subject: string,
  versions: readonly StoredVersion[],
): StoreRecord[] {
  return [
    ...versions.toReversed().flatMap((entry) => state.tombstones(schemaKey(entry))),
    ...(['DELETE_SUBJECT', 'MODE', 'CONFIG'] as const).flatMap((type) => state.tombstones({ type, subject })),
  ];
}
