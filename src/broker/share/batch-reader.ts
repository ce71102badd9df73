import { ErrorCode } from '../../base/errors.ts';
import type { BatchOffsets } from '../../coordinator/share/share-partition.ts';
import { ColdRead, type FileRange } from '../../io/disk.ts';
import type { AbortedTransaction } from '../../log/index/transaction-index.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { BatchHeader } from '../../log/read/batch-headers.ts';
import type { PartitionRead } from '../../replication/partition-read.ts';
import type { Partition } from '../../replication/partition.ts';
import type { RemoteMiss } from '../../replication/remote-reads.ts';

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
  /** Leases a part of `range`. */
  lease(first: BatchHeader, last: BatchHeader): FileRange;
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
    remote: null,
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
): ReadBatches | ColdRead | RemoteMiss | ErrorCode {
  const { errorCode, range, cold, remote } = readRange(replica, query);
  if (typeof remote === 'string') return remote;
  if (range === null) return cold ?? errorCode;
  const { fetchOffset } = query;
  if (remote !== null)
    return { ...remote, fetchOffset, batches: markAborted(remote.headers(untilOffset), remote.aborted) };
  const log = replica.log as PartitionLog;
  // The read may have skipped a compaction gap at the end of the remote segments.
  const local = { ...query, fetchOffset: Math.max(fetchOffset, log.localStartOffset), range };
  const batches = classify(replica, local, {
    range,
    untilOffset: Math.max(untilOffset, local.fetchOffset + 1),
  });
  if (Array.isArray(batches) && !isWithheld(replica, local, batches))
    return { fetchOffset, range, batches, lease: (first, last) => log.leaseBatches(local, first, last) };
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
  return Array.isArray(aborted) ? markAborted(headers, aborted) : aborted;
}

function markAborted(headers: readonly BatchHeader[], aborted: readonly AbortedTransaction[]): Batch[] {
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
