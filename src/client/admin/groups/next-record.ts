/** Finds what a consumer would receive next. Offsets alone cannot tell, because many hold no record. */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey, partitionKeyOf } from '../../../base/partition-key.ts';
import type { Compute } from '../../../io/compute.ts';
import type { FetchResponse } from '../../../protocol/messages/fetch.ts';
import type { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isKnownCodec } from '../../../records/batch.ts';
import { BatchCursor } from '../../../records/batch-cursor.ts';
import { decompressBlock } from '../../../records/reader.ts';
import { FETCH } from '../../apis.ts';
import { ClientError, responseError } from '../../client-error.ts';
import { AbortedTransactionFilter } from '../../consumer/aborted-transaction-filter.ts';
import { isCompleteBatch } from '../../consumer/fetch-decoder.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { IsolationLevel } from '../../list-offsets.ts';
import { type BestEffortAdmin, BROKER_TIMEOUT_MS } from '../best-effort-admin.ts';
import { groupByTopic } from '../offset-results.ts';

export interface Position extends TopicPartition {
  readonly offset: number;
}

interface FoundRecord {
  readonly offset: number;
  /** Null if the record has none, or if its batch cannot be decoded. */
  readonly timestampMs: number | null;
}

export type NextRecord =
  /** With `transaction`, the record begins an open transaction, where `read_committed` consumers wait. */
  | ({ readonly kind: 'record' | 'transaction'; readonly leaderEpoch: number } & FoundRecord)
  /** Only transaction markers, aborted records and compacted offsets remain. */
  | { readonly kind: 'none' }
  /** The error is null if the search reached one of its limits. */
  | { readonly kind: 'unknown'; readonly error: ClientError | null };

const MAX_SEARCH_BYTES = 16 * 1024 * 1024;
const MAX_FETCH_BYTES = 2 * 1024 * 1024;
const MAX_DECOMPRESSED_BYTES = 8 * 1024 * 1024;
const MAX_FETCHES_PER_LEADER = 32;
const MAX_CONCURRENT_LEADERS = 4;
/** Doubles with each fetch. Most searches end in the first batch. */
const INITIAL_PARTITION_BYTES = 16 * 1024;
/** After the first fetch, the offsets are known to exist, so only a read from remote storage waits. */
const FETCH_WAIT_MS = 250;
/** The last version that identifies topics by name. */
const FETCH_MAX_VERSION = 12;

type PartitionData = FetchResponse['responses'][number]['partitions'][number];

interface Cursor extends TopicPartition {
  offset: number;
  /** Changes to `READ_UNCOMMITTED` at the last stable offset. */
  isolationLevel: IsolationLevel;
  isAtTransaction: boolean;
  result: NextRecord | null;
}

/** Returns the results by `partitionKey`. Needs Read on the topics. Earlier positions are searched first. */
export async function findNextRecords(
  admin: BestEffortAdmin,
  metadata: MetadataResponse,
  positions: readonly Position[],
): Promise<Map<string, NextRecord>> {
  admin.useBrokers(metadata);
  const leaders = new Map<string, number>();
  for (const { name, partitions } of metadata.topics)
    for (const { partitionIndex, leaderId } of partitions)
      leaders.set(partitionKey(name ?? '', partitionIndex), leaderId);
  const cursors = positions.map(
    (position): Cursor => ({
      ...position,
      isolationLevel: IsolationLevel.READ_COMMITTED,
      isAtTransaction: false,
      result: null,
    }),
  );
  const search = new Search(admin);
  const queue = Map.groupBy(cursors, (cursor) => leaders.get(partitionKeyOf(cursor)) ?? -1).entries();
  const drain = async (): Promise<void> => {
    for (const [leader, led] of queue) await search.run(leader, led);
  };
  await Promise.all(Array.from({ length: MAX_CONCURRENT_LEADERS }, drain));
  return new Map(
    cursors.map((cursor) => [partitionKeyOf(cursor), cursor.result ?? { kind: 'unknown', error: null }]),
  );
}

/** The age of the next record, or null if it is unknown. */
export function timeLagMs(next: NextRecord, nowMs: number): number | null {
  if (next.kind === 'none') return 0;
  return next.kind === 'unknown' || next.timestampMs === null
    ? null
    : Math.max(0, Math.floor(nowMs) - next.timestampMs);
}

class Search {
  readonly #admin: BestEffortAdmin;
  readonly #deadlineMs: number;
  #remainingBytes = MAX_SEARCH_BYTES;

  constructor(admin: BestEffortAdmin) {
    this.#admin = admin;
    this.#deadlineMs = admin.ports.clock.monotonicMs() + BROKER_TIMEOUT_MS;
  }

  async run(leader: number, cursors: readonly Cursor[]): Promise<void> {
    for (let round = 0; round < MAX_FETCHES_PER_LEADER && !this.#isExhausted(); round++) {
      const pending = cursors.filter(({ result }) => result === null);
      const isolationLevel = pending[0]?.isolationLevel;
      if (isolationLevel === undefined) return;
      const selected = pending.filter((cursor) => cursor.isolationLevel === isolationLevel);
      const partitionMaxBytes = Math.min(INITIAL_PARTITION_BYTES * 2 ** round, MAX_FETCH_BYTES);
      const topics = groupByTopic(selected, ({ partition, offset }) => ({
        partition,
        fetchOffset: offset,
        partitionMaxBytes,
      }));
      const request = {
        maxWaitMs: round === 0 ? 0 : FETCH_WAIT_MS,
        minBytes: 1,
        maxBytes: MAX_FETCH_BYTES,
        isolationLevel,
        topics: topics.map(({ name, partitions }) => ({ topic: name, partitions })),
        forgottenTopicsData: [],
      };
      const response = await this.#admin.send(leader, FETCH, () => request, FETCH_MAX_VERSION);
      if (response instanceof ClientError || response.errorCode !== ErrorCode.NONE) {
        const error = response instanceof ClientError ? response : responseError('fetch', response.errorCode);
        for (const cursor of pending) cursor.result = { kind: 'unknown', error };
        return;
      }
      await this.#apply(response, new Map(selected.map((cursor) => [partitionKeyOf(cursor), cursor])));
      // The quota may be shared with the user's own consumers.
      if (response.throttleTimeMs > 0) return;
    }
  }

  #isExhausted(): boolean {
    return this.#remainingBytes <= 0 || this.#admin.ports.clock.monotonicMs() >= this.#deadlineMs;
  }

  async #apply({ responses }: FetchResponse, cursors: ReadonlyMap<string, Cursor>): Promise<void> {
    for (const { topic, partitions } of responses) {
      for (const data of partitions) {
        const cursor = cursors.get(partitionKey(topic, data.partitionIndex));
        if (cursor === undefined || this.#isExhausted()) continue;
        this.#remainingBytes -= data.records?.length ?? 0;
        cursor.result = await advance(cursor, data, this.#admin.ports.compute);
      }
    }
  }
}

/** Moves the cursor through the fetched batches. Returns null if another fetch is needed. */
async function advance(cursor: Cursor, data: PartitionData, compute: Compute): Promise<NextRecord | null> {
  if (data.errorCode !== ErrorCode.NONE)
    return {
      kind: 'unknown',
      error: responseError(`read the next record of ${cursor.topic}`, data.errorCode),
    };
  const bytes = data.records ?? Buffer.alloc(0);
  const aborted = new AbortedTransactionFilter(data.abortedTransactions ?? []);
  const batch = new BatchView();
  for (let start = 0; isCompleteBatch(bytes, start); start += batch.sizeBytes) {
    if (batch.moveTo(bytes, start).magic !== CURRENT_MAGIC) return unreadable(cursor);
    const isSkipped = aborted.shouldSkip(batch) || batch.isControl || batch.recordCount === 0;
    if (batch.endOffset <= cursor.offset) continue;
    const found = isSkipped ? null : await findInBatch(batch, cursor.offset, compute);
    if (found === 'unreadable') return unreadable(cursor);
    const kind = cursor.isAtTransaction ? 'transaction' : 'record';
    if (found !== null) return { kind, leaderEpoch: batch.partitionLeaderEpoch, ...found };
    cursor.offset = batch.endOffset;
  }
  if (cursor.offset >= data.highWatermark) return { kind: 'none' };
  if (cursor.isolationLevel === IsolationLevel.READ_COMMITTED && cursor.offset >= data.lastStableOffset) {
    cursor.isolationLevel = IsolationLevel.READ_UNCOMMITTED;
    // A consumer that has passed the last stable offset does not wait for transactions.
    cursor.isAtTransaction = cursor.offset === data.lastStableOffset;
  }
  return null;
}

/** Returns null if compaction has removed the batch's records from `minOffset` on. */
async function findInBatch(
  batch: BatchView,
  minOffset: number,
  compute: Compute,
): Promise<FoundRecord | 'unreadable' | null> {
  const block = await recordsOf(batch, compute);
  if (block !== null) {
    const records = new BatchCursor(batch, block);
    while (records.next()) {
      const offset = batch.baseOffset + records.offsetDelta;
      if (offset < minOffset) continue;
      const timestampMs = Number(records.timestamp);
      return {
        offset,
        timestampMs: timestampMs >= 0 && Number.isSafeInteger(timestampMs) ? timestampMs : null,
      };
    }
    if (!records.corrupt) return null;
  }
  const hasGaps = batch.recordCount <= batch.lastOffsetDelta;
  return hasGaps ? 'unreadable' : { offset: Math.max(minOffset, batch.baseOffset), timestampMs: null };
}

/** Returns null if the records are corrupt or too large to decompress. */
function recordsOf(batch: BatchView, compute: Compute): Promise<Buffer | null> {
  const { buffer, start, sizeBytes, codec } = batch;
  return new Promise((resolve) => {
    if (codec === 0) resolve(buffer.subarray(start + BATCH_HEADER_BYTES, start + sizeBytes));
    else if (!isKnownCodec(codec)) resolve(null);
    else decompressBlock(batch, compute, MAX_DECOMPRESSED_BYTES, (_error, output) => resolve(output));
  });
}

function unreadable(cursor: Cursor): NextRecord {
  const message = `cannot decode the batch at offset ${cursor.offset} of ${partitionKeyOf(cursor)}`;
  return { kind: 'unknown', error: new ClientError('MALFORMED_RECORDS', message) };
}
