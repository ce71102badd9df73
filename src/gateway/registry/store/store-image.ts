/** What has been read from one incarnation of the schemas topic. */
import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { RecordView } from '../../../records/reader.ts';
import { contextOf } from '../../../schema/subjects.ts';
import {
  type DecodedRecord,
  decodeRecord,
  encodeKey,
  type LogPosition,
  type RecordKey,
} from '../state/records.ts';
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
  /** Stale keys whose valid record may be compacted away. Only an instance that read it can repair them. */
  readonly unknownKeys = new Map<string, RecordKey>();
  /** By context, the highest ID that the records of `unknownKeys` can have been assigned. */
  readonly unknownMaxIds = new Map<string, number>();
  /** The keys that were written after a loss, and that a restore therefore leaves alone. */
  readonly newerKeys = new Set<string>();
  offset: number;
  lastEpoch = -1;
  /** The leader epoch in which a fetch last confirmed that the log has not diverged. */
  validatedEpoch: number | undefined;
  /** The sequence number that the partition accepts at `offset`. */
  nextSequence = 0;
  skipped = 0;
  isLoaded = false;
  /** Set while the topic is a mirror topic. `isCopied` is false during its initial copy. */
  mirror: { readonly name: string; readonly isCopied: boolean } | null = null;
  readonly #logger: Logger;
  #lastRecordOffset: number;
  #maxTimestampMs = -1;

  constructor(topicId: Uuid | null, startOffset: number, logger: Logger) {
    this.topicId = topicId;
    this.offset = startOffset;
    this.#lastRecordOffset = startOffset - 1;
    this.#logger = logger;
  }

  get position(): LogPosition {
    const { topicId, offset, lastEpoch } = this;
    return { topicId, offset, leaderEpoch: lastEpoch, timestampMs: this.#maxTimestampMs };
  }

  /**
   * Returns the ID that the batch's writer chose, or null if the batch has none or is stale.
   * @param retained the image before a loss, to which permanent deletions also apply
   */
  apply(batch: FetchedBatch, retained: StoreImage | null): string | null {
    const { baseOffset, expectedOffset, leaderEpoch, nextSequence, records } = batch;
    this.nextSequence = nextSequence ?? this.nextSequence;
    // The previous batch's COMMIT record is missing only if compaction has reached this batch.
    const isCompacted = this.#lastRecordOffset < baseOffset - 1;
    this.#lastRecordOffset = records.at(-1)?.offset ?? this.#lastRecordOffset;
    if (expectedOffset !== baseOffset) {
      for (const record of records) this.#skipStale(record, isCompacted, baseOffset - expectedOffset);
      return null;
    }
    const mayBeNewer = retained !== null && !retained.#supersedesRestore(batch);
    let last: DecodedRecord | null = null;
    for (const record of records) {
      if (mayBeNewer && record.value === null) this.#forwardDeletion(record, retained.state);
      last = this.#replay(record);
      if (!mayBeNewer || last === null) continue;
      const { offset, timestampMs } = record;
      if (!retained.#hasRead({ topicId: this.topicId, leaderEpoch, offset, timestampMs }))
        this.newerKeys.add(encodeKey(last));
    }
    return last?.type === 'COMMIT' ? (last.value?.writeId ?? null) : null;
  }

  /** Whether the batch is a restore by an instance that had read less than this image. */
  #supersedesRestore({ records }: FetchedBatch): boolean {
    const [last] = records.slice(-1).map(tryDecode);
    const position = last?.type === 'COMMIT' ? last.value?.restoredUpTo : undefined;
    return position !== undefined && this.#hasRead(position);
  }

  /** A truncation starts a new leader epoch, unless the cluster was restored from a snapshot. */
  #hasRead({ topicId, leaderEpoch, offset, timestampMs }: LogPosition): boolean {
    return (
      topicId === this.topicId &&
      offset < this.offset &&
      leaderEpoch <= this.lastEpoch &&
      timestampMs <= this.#maxTimestampMs
    );
  }

  /** @param winnerCount the number of records that overtook the record's batch */
  #skipStale(record: RecordView, isCompacted: boolean, winnerCount: number): void {
    const { state } = this;
    const stale = tryDecode(record);
    if (stale === null || stale.type === 'COMMIT') return;
    const mayHaveReplaced = isCompacted && state.tombstones(stale).length === 0;
    if (mayHaveReplaced && !isSafeToApply(stale)) {
      this.unknownKeys.set(encodeKey(stale), stale);
      if (stale.type !== 'SCHEMA') return;
      const context = contextOf(stale.subject);
      this.unknownMaxIds.set(context, Math.max(state.maxId(context), stale.value?.id ?? 0) + winnerCount);
      return;
    }
    if (mayHaveReplaced) this.#replay(record);
    for (const key of keysAffectedBy(state, stale)) this.staleKeys.set(encodeKey(key), key);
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

  #replay({ key, value, offset, timestampMs }: RecordView): DecodedRecord | null {
    this.#maxTimestampMs = Math.max(this.#maxTimestampMs, timestampMs);
    const result = key === null ? 'the record has no key' : this.state.replay({ key, value }, timestampMs);
    if (typeof result !== 'string') {
      for (const keys of [this.staleKeys, this.unknownKeys])
        if (result !== null && keys.size > 0) keys.delete(encodeKey(result));
      return result;
    }
    if (++this.skipped <= MAX_LOGGED_SKIPS) {
      this.#logger.warn('Skipping an invalid record in the schemas topic', {
        event: 'registry.record_skipped',
        offset,
        reason: result,
      });
    }
    return null;
  }
}

/** Whether a stale record can stand in for the one that it replaced. A soft deletion repeats its schema. */
function isSafeToApply(record: DecodedRecord): boolean {
  if (record.type === 'SCHEMA') return record.value?.deleted === true;
  return record.type === 'CONTEXT' || record.type === 'MAX_ID';
}

function tryDecode({ key, value }: RecordView): DecodedRecord | null {
  const decoded = key === null ? null : decodeRecord({ key, value });
  return typeof decoded === 'string' ? null : decoded;
}
