import { ErrorCode } from '../../base/errors.ts';
import type { BatchOffsets } from '../../coordinator/share/share-partition.ts';
import { ColdRead, type FileRange } from '../../io/disk.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { BatchHeader } from '../../log/read/batch-headers.ts';
import type { PartitionRead } from '../../replication/partition-read.ts';
import type { Partition } from '../../replication/partition.ts';

export interface BatchQuery {
  readonly fetchOffset: number;
  readonly maxBytes: number;
  readonly minOneBatch: boolean;
  readonly isReadCommitted: boolean;
  readonly nonBlocking: boolean;
}

export type Batch = BatchHeader & BatchOffsets;

export interface ReadBatches {
  readonly fetchOffset: number;
  /** Begins with the first batch. The caller must release it. */
  readonly range: FileRange;
  readonly batches: readonly Batch[];
}

/** Locates the records at an offset on the leader. The caller must release the range. */
function readRange(replica: Partition, query: BatchQuery): PartitionRead {
  const { fetchOffset, maxBytes, minOneBatch, nonBlocking } = query;
  const isolation = query.isReadCommitted ? 'last-stable' : 'high-watermark';
  const read: PartitionRead = {
    errorCode: ErrorCode.NONE,
    highWatermark: -1,
    lastStableOffset: -1,
    logStartOffset: -1,
    range: null,
    lengthBytes: 0,
    cold: null,
    divergingEpoch: null,
  };
  replica.read(
    fetchOffset,
    { maxBytes, minOneBatch, nonBlocking, isolation, currentLeaderEpoch: -1, lastFetchedEpoch: -1 },
    read,
  );
  return read;
}

/**
 * Reads the headers of the batches from `fetchOffset` up to `untilOffset`, but not their records. Returns
 * `NONE` if there are none.
 */
export function readBatches(
  replica: Partition,
  query: BatchQuery,
  untilOffset: number,
): ReadBatches | ColdRead | ErrorCode {
  const { errorCode, range, cold } = readRange(replica, query);
  if (range === null) return cold ?? errorCode;
  const batches = classify(replica, query, { range, untilOffset });
  if (Array.isArray(batches) && !isWithheld(replica, query, batches))
    return { fetchOffset: query.fetchOffset, range, batches };
  range.release();
  if (batches === null) return ErrorCode.KAFKA_STORAGE_ERROR;
  return batches instanceof ColdRead ? batches : ErrorCode.NONE;
}

function classify(
  replica: Partition,
  { fetchOffset, isReadCommitted, nonBlocking }: BatchQuery,
  { range, untilOffset }: { readonly range: FileRange; readonly untilOffset: number },
): Batch[] | ColdRead | null {
  const log = replica.log as PartitionLog;
  const upperBoundOffset = isReadCommitted ? replica.lastStableOffset : replica.highWatermark;
  const headers = log.batchHeaders({ fetchOffset, range, untilOffset, upperBoundOffset, nonBlocking });
  if (!Array.isArray(headers)) return headers;
  const mayBeAborted =
    isReadCommitted && headers.some(({ transactionalProducerId }) => transactionalProducerId >= 0);
  const { endOffset } = headers.at(-1) as BatchHeader;
  const aborted = mayBeAborted ? log.abortedTransactions(fetchOffset, range, endOffset, nonBlocking) : [];
  if (!Array.isArray(aborted)) return aborted;
  const byProducer = Map.groupBy(aborted, ({ producerId }) => producerId);
  return headers.map((header) => {
    const { baseOffset, transactionalProducerId, hasData } = header;
    const isAborted = byProducer
      .get(transactionalProducerId)
      ?.some(({ firstOffset, lastOffset }) => firstOffset <= baseOffset && baseOffset <= lastOffset);
    return {
      ...header,
      isDeliverable: hasData && isAborted !== true,
      isAborted: hasData && isAborted === true,
    };
  });
}

/**
 * The offsets before the first batch are about to be archived. If they are missing because of corruption, the
 * read has just reported it, and the replica now withholds its records until another one takes over.
 */
function isWithheld(replica: Partition, query: BatchQuery, batches: readonly Batch[]): boolean {
  if ((batches[0] as Batch).baseOffset <= query.fetchOffset) return false;
  const { range } = readRange(replica, { ...query, nonBlocking: false });
  range?.release();
  return range === null;
}
