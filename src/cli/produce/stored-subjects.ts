/** Reads schemas from a registry's topic, for a client that does not know the registry's address. */
import type { RegistryState, StoredVersion } from '../../gateway/registry/state/registry-state.ts';
import { RegistryError, RegistryErrorCode, type SchemaReader } from '../../schema/registry-client.ts';
import { contextOf, DEFAULT_CONTEXT, matchesPrefix } from '../../schema/subjects.ts';
import { contentOf, type LogRecord } from '../../topic-data/scan/log-record.ts';
import { RangeScan } from '../../topic-data/scan/range-scan.ts';
import { planScan } from '../../topic-data/scan/read-plan.ts';
import type { TopicReader } from '../../topic-data/scan/topic-reader.ts';

/**
 * Returns a snapshot, or null if no context has ever had one of the subjects, because writing to a topic
 * without one should not wait for the registry's code to load and parse.
 * @param subjects unqualified
 * @throws ClientError
 */
export async function readStoredSchemas(
  reader: TopicReader,
  subjects: readonly string[],
): Promise<SchemaReader | null> {
  const records: LogRecord[] = [];
  const scan = new RangeScan(reader, await planScan(reader, { order: 'by-partition' }), null);
  for await (const record of scan.records()) if (record) records.push(record);
  const [error] = scan.errors.values();
  if (error !== undefined) throw error;
  const spellings = subjects.flatMap((subject) => [`"${subject}"`, `:${subject}"`]);
  if (!records.some(({ bytes }) => spellings.some((spelling) => bytes.includes(spelling)))) return null;
  const { RegistryState } = await import('../../gateway/registry/state/registry-state.ts');
  const { expectedOffsetOf } = await import('../../gateway/registry/store/schemas-partition.ts');
  const state = new RegistryState();
  for (const record of records) {
    const { key, value, timestampMs, headers } = contentOf(record);
    const isStale = expectedOffsetOf(record, headers) !== record.baseOffset;
    if (key !== null && !isStale) state.replay({ key, value }, Number(timestampMs));
  }
  return readerOf(state);
}

function readerOf(state: RegistryState): SchemaReader {
  const found = (entry: StoredVersion | undefined, name: string): Promise<StoredVersion> =>
    entry === undefined
      ? Promise.reject(new RegistryError(404, RegistryErrorCode.SCHEMA_NOT_FOUND, `${name} not found`))
      : Promise.resolve(entry);
  return {
    urlContext: DEFAULT_CONTEXT,
    contexts: () => Promise.resolve(state.contexts()),
    subjects: ({ subjectPrefix = '', deleted } = {}) =>
      Promise.resolve(
        state
          .subjects()
          .filter((each) => matchesPrefix(each, subjectPrefix) && state.versions(each, deleted).length > 0),
      ),
    version(subject, version = 'latest', { deleted } = {}) {
      const versions = state.versions(state.followAlias(subject), deleted);
      const entry = versions.findLast((each) => version === 'latest' || each.version === version);
      return found(entry, `Version ${version} of ${subject}`);
    },
    schemaInContext: (id, context) => found(state.withId(context, id)[0], `Schema ${id}`),
    versionsOfId: (id, { context = DEFAULT_CONTEXT, deleted = false } = {}) =>
      Promise.resolve(state.withId(context, id).filter((entry) => deleted || !entry.deleted)),
    idsOfGuid: (guid) =>
      Promise.resolve(state.withGuid(guid).map(({ subject, id }) => ({ context: contextOf(subject), id }))),
  };
}
