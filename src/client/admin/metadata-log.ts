/** Reads the metadata log from the active controller without acting as a replica. */
import { ErrorCode } from '../../base/errors.ts';
import { METADATA_TOPIC_ID } from '../../base/uuid.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../../protocol/messages/fetch-snapshot.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../records/batch.ts';
import type { Admin } from './admin.ts';
import { defineCall, FETCH } from '../apis.ts';
import { responseError, ClientError } from '../client-error.ts';
import { describeQuorum, METADATA_TOPIC } from './quorum-admin.ts';

const FETCH_SNAPSHOT = defineCall(FetchSnapshotRequest, FetchSnapshotResponse, { retainsFrame: true });

/** The leader does not track progress for this replica ID. */
const NOT_A_REPLICA = -1;
const MAX_FETCH_BYTES = 8 << 20;
const OPERATION = 'read the metadata log';

/** An offset and the epoch of the preceding record. Also serves as a snapshot ID. */
interface OffsetAndEpoch {
  readonly endOffset: number;
  readonly epoch: number;
}

/**
 * Yields the batches of the latest snapshot, if any, followed by the log's batches up to the high watermark.
 * Requires the ClusterAction permission on the cluster.
 * @param admin must be bootstrapped from controllers.
 * @throws ClientError including when the leader changes or deletes the snapshot during the read.
 */
export async function* readMetadataBatches(admin: Admin): AsyncGenerator<Buffer> {
  const { leaderEpoch, highWatermark } = await describeQuorum(admin);
  // A new leader has no high watermark until it commits a record in its own epoch.
  if (highWatermark < 0) throw responseError(OPERATION, ErrorCode.LEADER_NOT_AVAILABLE);
  let position: OffsetAndEpoch = { endOffset: 0, epoch: 0 };
  while (position.endOffset < highWatermark) {
    const fetchOffset = position.endOffset;
    const { snapshotId, records } = await fetchLog(admin, leaderEpoch, position);
    // The start of the log has been replaced by a snapshot. Read the snapshot, then continue from its end.
    if (fetchOffset === 0 && snapshotId.endOffset > 0) {
      yield* splitBatches(await fetchSnapshot(admin, leaderEpoch, snapshotId));
      position = snapshotId;
      continue;
    }
    for (const batch of splitBatches(records ?? Buffer.alloc(0))) {
      const { baseOffset, endOffset, partitionLeaderEpoch: epoch } = new BatchView().moveTo(batch, 0);
      if (baseOffset >= highWatermark) return;
      yield batch;
      position = { endOffset, epoch };
    }
    // No progress below the high watermark means that the leader no longer has these records.
    if (position.endOffset <= fetchOffset) throw responseError(OPERATION, ErrorCode.OFFSET_OUT_OF_RANGE);
  }
}

async function fetchLog(
  admin: Admin,
  currentLeaderEpoch: number,
  { endOffset: fetchOffset, epoch: lastFetchedEpoch }: OffsetAndEpoch,
): Promise<{ readonly snapshotId: OffsetAndEpoch; readonly records: Buffer | null }> {
  const partitions = [
    { partition: 0, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, partitionMaxBytes: MAX_FETCH_BYTES },
  ];
  const request = {
    replicaState: { replicaId: NOT_A_REPLICA, replicaEpoch: -1 },
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: MAX_FETCH_BYTES,
    topics: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_ID, partitions }],
    forgottenTopicsData: [],
  };
  const { errorCode, responses } = await admin.requestController(FETCH, () => request, noRetry);
  return requirePartition(errorCode, responses[0]?.partitions[0]);
}

async function fetchSnapshot(
  admin: Admin,
  currentLeaderEpoch: number,
  snapshotId: OffsetAndEpoch,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for (let position = 0; ;) {
    const request = {
      replicaId: NOT_A_REPLICA,
      maxBytes: MAX_FETCH_BYTES,
      topics: [
        { name: METADATA_TOPIC, partitions: [{ partition: 0, currentLeaderEpoch, snapshotId, position }] },
      ],
    };
    const { errorCode, topics } = await admin.requestController(FETCH_SNAPSHOT, () => request, noRetry);
    const { size, unalignedRecords: chunk } = requirePartition(errorCode, topics[0]?.partitions[0]);
    if (chunk === null || chunk.length === 0)
      throw new ClientError('MALFORMED_RESPONSE', `${OPERATION}: the snapshot is incomplete`);
    chunks.push(chunk);
    position += chunk.length;
    if (position >= size) return Buffer.concat(chunks);
  }
}

/**
 * An error extractor for `requestController` that accepts every response, leaving the error codes to
 * `requirePartition`. Requests are tied to a leader epoch and a snapshot, so a retry would fail with the same
 * error.
 */
function noRetry(): null {
  return null;
}

/** @throws ClientError if the response or its partition has an error. */
function requirePartition<P extends { readonly errorCode: ErrorCode }>(
  errorCode: ErrorCode,
  partition: P | undefined,
): P {
  if (errorCode !== ErrorCode.NONE) throw responseError(OPERATION, errorCode);
  if (partition === undefined)
    throw new ClientError('MALFORMED_RESPONSE', `${OPERATION}: the partition is missing from the response`);
  if (partition.errorCode !== ErrorCode.NONE) throw responseError(OPERATION, partition.errorCode);
  return partition;
}

/** Yields only complete batches, since a Fetch response may end with a partial one. */
function* splitBatches(bytes: Buffer): Generator<Buffer> {
  const batchView = new BatchView();
  for (let position = 0; bytes.length - position >= BATCH_HEADER_BYTES;) {
    const { sizeBytes } = batchView.moveTo(bytes, position);
    if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > bytes.length) return;
    yield bytes.subarray(position, position + sizeBytes);
    position += sizeBytes;
  }
}
