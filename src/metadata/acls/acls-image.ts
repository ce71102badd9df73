import { PersistentMap } from '../../base/timeline/persistent-map.ts';
import { RecordTable, RecordTableDelta, type TableRecord } from '../record-table.ts';
import { AclIndex } from './acl-index.ts';

type AclRecord = TableRecord<'AccessControlEntryRecord'>;

/** Immutable set of all ACLs, keyed by id, with the index used for authorization. */
export class AclsImage extends RecordTable<'AccessControlEntryRecord'> {
  static readonly EMPTY = new AclsImage(PersistentMap.empty(), AclIndex.EMPTY);

  readonly index: AclIndex;

  constructor(records: PersistentMap<string, AclRecord>, index: AclIndex) {
    super(records);
    this.index = index;
  }
}

export class AclsDelta extends RecordTableDelta<'AccessControlEntryRecord'> {
  readonly #image: AclsImage;

  constructor(image: AclsImage) {
    super(image);
    this.#image = image;
  }

  /** Updates the index incrementally, in time proportional to the number of changes. */
  override apply(): AclsImage {
    const { records } = super.apply();
    let { index } = this.#image;
    for (const id of this.changedKeys) {
      const before = this.#image.records.get(id);
      const after = records.get(id);
      if (before !== undefined) index = index.without(before.value);
      if (after !== undefined) index = index.with(after.value);
    }
    return new AclsImage(records, index);
  }
}
