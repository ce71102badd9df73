/** Finds what a consumer would receive next. Offsets alone cannot tell, because many hold no record. */
import { partitionKey, partitionKeyOf } from '../../../base/partition-key.ts';
import type { Compute } from '../../../io/compute.ts';
import type { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import { BatchView } from '../../../records/batch.ts';
import { BatchCursor } from '../../../records/batch-cursor.ts';
import type { RecordBlock } from '../../../records/reader.ts';
import { ClientError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { IsolationLevel } from '../../list-offsets.ts';
import { CorruptBatchError, openBatch, toChunk } from '../../reader/chunk.ts';
import { Fetch, type FetchResult } from '../../reader/fetch.ts';
import { type BestEffortAdmin, BROKER_TIMEOUT_MS } from '../best-effort-admin.ts';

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
      const maxBytes = Math.min(INITIAL_PARTITION_BYTES * 2 ** round, MAX_FETCH_BYTES);
      const query = new Fetch(
        pending
          .filter((cursor) => cursor.isolationLevel === isolationLevel)
          .map((cursor) => ({
            topic: cursor.topic,
            partition: cursor.partition,
            fetchOffset: cursor.offset,
            maxBytes,
            cursor,
          })),
        { maxWaitMs: round === 0 ? 0 : FETCH_WAIT_MS, maxBytes: MAX_FETCH_BYTES, isolationLevel },
      );
      const response = await this.#admin.send(leader, query.call, query.request);
      if (response instanceof ClientError) {
        for (const cursor of pending) cursor.result = { kind: 'unknown', error: response };
        return;
      }
      for (const [{ cursor }, result] of query.resultsOf(response)) {
        if (this.#isExhausted()) return;
        if (!(result instanceof ClientError)) this.#remainingBytes -= result.bytes.length;
        cursor.result = await advance(cursor, result, this.#admin.ports.compute);
      }
      // The quota may be shared with the user's own consumers.
      if (response.throttleTimeMs > 0) return;
    }
  }

  #isExhausted(): boolean {
    return this.#remainingBytes <= 0 || this.#admin.ports.clock.monotonicMs() >= this.#deadlineMs;
  }
}

/** Moves the cursor through the fetched batches. Returns null if another fetch is needed. */
async function advance(cursor: Cursor, data: FetchResult, compute: Compute): Promise<NextRecord | null> {
  if (data instanceof ClientError) return { kind: 'unknown', error: data };
  const chunk = toChunk(data, compute);
  if (chunk instanceof ClientError) return { kind: 'unknown', error: chunk };
  const batch = new BatchView();
  for (const start of chunk.batches) {
    const found = await findInBatch(batch.moveTo(chunk.bytes, start), cursor, compute);
    if (found instanceof ClientError) return { kind: 'unknown', error: found };
    const kind = cursor.isAtTransaction ? 'transaction' : 'record';
    if (found !== null) return { kind, leaderEpoch: batch.partitionLeaderEpoch, ...found };
  }
  cursor.offset = chunk.nextOffset;
  if (cursor.offset >= data.highWatermark) return { kind: 'none' };
  if (cursor.isolationLevel === IsolationLevel.READ_COMMITTED && cursor.offset >= data.lastStableOffset) {
    cursor.isolationLevel = IsolationLevel.READ_UNCOMMITTED;
    // A consumer that has passed the last stable offset does not wait for transactions.
    cursor.isAtTransaction = cursor.offset === data.lastStableOffset;
  }
  return null;
}

/** Returns null if compaction has removed the batch's records from the position on. */
async function findInBatch(
  batch: BatchView,
  position: Position,
  compute: Compute,
): Promise<FoundRecord | ClientError | null> {
  const block = await new Promise<RecordBlock | ClientError>((done) => {
    openBatch(position, batch, { compute, maxDecompressedBytes: MAX_DECOMPRESSED_BYTES }, done);
  });
  if (!(block instanceof ClientError)) {
    const records = new BatchCursor(batch, block.buffer, block.start, block.end);
    while (records.next()) {
      const offset = batch.baseOffset + records.offsetDelta;
      if (offset < position.offset) continue;
      const timestampMs = Number(records.timestamp);
      return {
        offset,
        timestampMs: timestampMs >= 0 && Number.isSafeInteger(timestampMs) ? timestampMs : null,
      };
    }
    if (!records.corrupt) return null;
  }
  const hasGaps = batch.recordCount <= batch.lastOffsetDelta;
  if (!hasGaps) return { offset: Math.max(position.offset, batch.baseOffset), timestampMs: null };
  return block instanceof ClientError
    ? block
    : new CorruptBatchError(position, batch, 'has a malformed record');
}
