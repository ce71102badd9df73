/**
 * Looks up a subject in a registry's topic, for a client that does not know the registry's address. It parses
 * only that subject's records, and loads none of the registry's code.
 */
import { contextOf, qualify } from '../../schema/subjects.ts';
import { contentOf } from '../scan/log-record.ts';
import { RangeScan } from '../scan/range-scan.ts';
import { planScan } from '../scan/read-plan.ts';
import type { TopicReader } from '../scan/topic-reader.ts';

type Fields = Readonly<Record<string, unknown>>;

interface StoredSubject {
  /** Excludes the deleted ones. */
  readonly versions: Set<number>;
  alias: string | null;
}

/**
 * Whether the subject, or the one for which it is an alias, has a version that is not deleted.
 * @throws ClientError
 */
export async function hasStoredSubject(reader: TopicReader, subject: string): Promise<boolean> {
  const own = await readSubject(reader, subject);
  const target = own.alias === null ? own : await readSubject(reader, qualify(own.alias, contextOf(subject)));
  return target.versions.size > 0;
}

async function readSubject(reader: TopicReader, subject: string): Promise<StoredSubject> {
  const stored: StoredSubject = { versions: new Set(), alias: null };
  const quoted = Buffer.from(JSON.stringify(subject));
  const scan = new RangeScan(reader, await planScan(reader, { order: 'by-partition' }), null);
  for await (const record of scan.records()) {
    if (!record?.bytes.includes(quoted)) continue;
    const { key, value } = contentOf(record);
    const [keyFields, valueFields] = [parseFields(key), parseFields(value)];
    const isValid = value === null || valueFields !== null;
    if (isValid && keyFields?.['subject'] === subject) apply(stored, keyFields, valueFields);
  }
  const [error] = scan.errors.values();
  if (error !== undefined) throw error;
  return stored;
}

/** @param value null for a tombstone */
function apply(stored: StoredSubject, key: Fields, value: Fields | null): void {
  const { versions } = stored;
  if (key['keytype'] === 'SCHEMA') {
    if (value === null || value['deleted'] === true) versions.delete(Number(key['version']));
    else versions.add(Number(key['version']));
  } else if (key['keytype'] === 'DELETE_SUBJECT' && value !== null) {
    for (const version of versions)
      if (version <= Number(value['version'] ?? Infinity)) versions.delete(version);
  } else if (key['keytype'] === 'CONFIG') {
    stored.alias = typeof value?.['alias'] === 'string' && value['alias'] !== '' ? value['alias'] : null;
  }
}

/** Returns null unless it is a JSON object. A registry skips such a record too. */
function parseFields(bytes: Buffer | null): Fields | null {
  try {
    const parsed: unknown = JSON.parse(String(bytes));
    return typeof parsed === 'object' ? (parsed as Fields | null) : null;
  } catch {
    return null;
  }
}
