import { type MutableMap, PersistentMap } from '../base/timeline/persistent-map.ts';
import type { MetadataRecord, MetadataRecordType } from './metadata-record.ts';

/**
 * Immutable map of the records that currently define ACLs, SCRAM credentials, delegation tokens or client
 * quotas. Consumers read the records directly.
 */
export class RecordTable<T extends MetadataRecordType> {
  /** Latest record for each key. */
  readonly records: PersistentMap<string, TableRecord<T>>;

  constructor(records: PersistentMap<string, TableRecord<T>>) {
    this.records = records;
  }

  static empty<T extends MetadataRecordType>(): RecordTable<T> {
    return new RecordTable<T>(PersistentMap.empty());
  }

  toRecords(): IterableIterator<TableRecord<T>> {
    return this.records.values();
  }
}

export type TableRecord<T extends MetadataRecordType> = Extract<MetadataRecord, { type: T }>;

export class RecordTableDelta<T extends MetadataRecordType> {
  /** Keys that were set or removed. */
  readonly changedKeys = new Set<string>();
  readonly #records: MutableMap<string, TableRecord<T>>;

  constructor(table: RecordTable<T>) {
    this.#records = table.records.toMutable();
  }

  set(key: string, record: TableRecord<T>): void {
    this.#records.set(key, record);
    this.changedKeys.add(key);
  }

  /** Returns false if the key does not exist. */
  remove(key: string): boolean {
    if (!this.#records.delete(key)) return false;
    this.changedKeys.add(key);
    return true;
  }

  apply(): RecordTable<T> {
    return new RecordTable<T>(this.#records.freeze());
  }
}

export function scramKey(record: { readonly mechanism: number; readonly name: string }): string {
  return `${record.mechanism}:${record.name}`;
}

/** Builds a key from the entity, sorted by entity type, and the quota name. */
export function clientQuotaKey(record: {
  readonly entity: readonly { readonly entityType: string; readonly entityName: string | null }[];
  readonly key: string;
}): string {
  const entity = record.entity
    .map(({ entityType, entityName }): [string, string | null] => [entityType, entityName])
    .sort((a, b) => (a[0] < b[0] ? -1 : 1));
  return JSON.stringify([entity, record.key]);
}
