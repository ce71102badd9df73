/** What has been read from one incarnation of the schemas topic. */
import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { RecordView } from '../../../records/reader.ts';
import { type DecodedRecord, decodeRecord, encodeKey, type RecordKey } from '../state/records.ts';
import { RegistryState } from '../state/registry-state.ts';
import { hasVersion, keysAffectedBy } from './repair.ts';
import type { FetchedBatch } from './schemas-partition.ts';

/** Further skipped records are only counted. */
const MAX_LOGGED_SKIPS = 100;

export class StoreImage {
  readonly topicId: Uuid | null;
  readonly state = new RegistryState();
  /** The keys whose last record is in a stale batch. Compaction would keep that record. */
  readonly staleKeys = new Map<string, RecordKey>();
  offset: number;
  lastEpoch = -1;
  /** The sequence number that the partition accepts at `offset`. */
  nextSequence = 0;
  skipped = 0;
  isLoaded = false;
  readonly #logger: Logger;

  constructor(topicId: Uuid | null, startOffset: number, logger: Logger) {
    this.topicId = topicId;
    this.offset = startOffset;
    this.#logger = logger;
  }

  /**
   * Returns the ID that the batch's writer chose, or null if the batch has none or is stale.
   * @param retained the state before a loss, to which permanent deletions also apply
   */
  apply({ baseOffset, nextSequence, records }: FetchedBatch, retained: RegistryState | null): string | null {
    this.nextSequence = nextSequence ?? this.nextSequence;
    // A batch from another producer may be a copy, whose offsets differ from the original's.
    const last = nextSequence === null ? null : tryDecode(records.at(-1));
    const commit = last?.type === 'COMMIT' ? last.value : null;
    if (commit?.baseOffset !== undefined && commit.baseOffset !== baseOffset) {
      for (const key of records.flatMap((record) => tryDecode(record) ?? []))
        for (const affected of keysAffectedBy(this.state, key))
          this.staleKeys.set(encodeKey(affected), affected);
      return null;
    }
    for (const record of records) {
      if (retained !== null && record.value === null) this.#forwardDeletion(record, retained);
      this.#replay(record);
    }
    return commit?.writeId ?? null;
  }

  /** A version that was deleted on purpose is not lost, unless it was registered again afterwards. */
  #forwardDeletion(tombstone: RecordView, retained: RegistryState): void {
    const key = tryDecode(tombstone);
    if (key?.type !== 'SCHEMA') return;
    const version = retained.version(key.subject, key.version, true);
    const { timestampMs } = tombstone;
    if (version !== undefined && version.timestampMs < timestampMs && hasVersion(this.state, version))
      for (const record of retained.tombstones(key)) retained.replay(record, timestampMs);
  }

  #replay({ key, value, offset, timestampMs }: RecordView): void {
    const result = key === null ? 'the record has no key' : this.state.replay({ key, value }, timestampMs);
    if (typeof result !== 'string') {
      if (result !== null && this.staleKeys.size > 0) this.staleKeys.delete(encodeKey(result));
    } else if (++this.skipped <= MAX_LOGGED_SKIPS) {
      this.#logger.warn('Skipping an invalid record in the schemas topic', {
        event: 'registry.record_skipped',
        offset,
        reason: result,
      });
    }
  }
}

function tryDecode(record: RecordView | undefined): DecodedRecord | null {
  const decoded = record?.key ? decodeRecord({ key: record.key, value: record.value }) : null;
  return typeof decoded === 'string' ? null : decoded;
}
