/** Reads the metadata log from the active controller, as a client that is not a replica. */
import { ErrorCode } from '../base/errors.ts';
import { METADATA_TOPIC_ID } from '../base/uuid.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../protocol/messages/fetch-snapshot.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../records/batch.ts';
import type { Admin } from './admin.ts';
import { callOf, FETCH } from './apis.ts';
import { brokerAnswer, ClientError } from './client-error.ts';
import { describeQuorum, METADATA_TOPIC } from './quorum-admin.ts';

const FETCH_SNAPSHOT = callOf(FetchSnapshotRequest, FetchSnapshotResponse, { keepsFrame: true });

/** The leader tracks no progress for this replica id. */
const NOT_A_REPLICA = -1;
const MAX_FETCH_BYTES = 8 << 20;
const WHAT = 'read the metadata log';

/** An offset in the log, with the epoch of the record before it. Also identifies a snapshot. */
interface Position {
  readonly endOffset: number;
  readonly epoch: number;
}

/**
 * The batches of the latest snapshot, if there is one, and then those of the log up to the high watermark.
 * Requires ClusterAction on the cluster.
 * @param admin connected to controllers
 * @throws ClientError also if the leader changes or deletes the snapshot meanwhile
 */
export async function* metadataBatches(admin: Admin): AsyncGenerator<Buffer> {
  const { leaderEpoch, highWatermark } = await describeQuorum(admin);
  if (highWatermark < 0) throw brokerAnswer(WHAT, ErrorCode.LEADER_NOT_AVAILABLE);
  let position: Position = { endOffset: 0, epoch: 0 };
  while (position.endOffset < highWatermark) {
    const fetchOffset = position.endOffset;
    const { snapshotId, records } = await fetchLog(admin, leaderEpoch, position);
    if (fetchOffset === 0 && snapshotId.endOffset > 0) {
      yield* splitBatches(await fetchSnapshot(admin, leaderEpoch, snapshotId));
      position = snapshotId;
      continue;
    }
    for (const batch of splitBatches(records ?? Buffer.alloc(0))) {
      const { baseOffset, endOffset, partitionLeaderEpoch: epoch } = new BatchView().at(batch, 0);
      if (baseOffset >= highWatermark) return;
      yield batch;
      position = { endOffset, epoch };
    }
    if (position.endOffset <= fetchOffset) throw brokerAnswer(WHAT, ErrorCode.OFFSET_OUT_OF_RANGE);
  }
}

async function fetchLog(
  admin: Admin,
  currentLeaderEpoch: number,
  { endOffset: fetchOffset, epoch: lastFetchedEpoch }: Position,
): Promise<{ readonly snapshotId: Position; readonly records: Buffer | null }> {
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
  return checked(errorCode, responses[0]?.partitions[0]);
}

async function fetchSnapshot(
  admin: Admin,
  currentLeaderEpoch: number,
  snapshotId: Position,
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for (let position = 0; ; ) {
    const request = {
      replicaId: NOT_A_REPLICA,
      maxBytes: MAX_FETCH_BYTES,
      topics: [
        { name: METADATA_TOPIC, partitions: [{ partition: 0, currentLeaderEpoch, snapshotId, position }] },
      ],
    };
    const { errorCode, topics } = await admin.requestController(FETCH_SNAPSHOT, () => request, noRetry);
    const { size, unalignedRecords: chunk } = checked(errorCode, topics[0]?.partitions[0]);
    if (chunk === null || chunk.length === 0)
      throw new ClientError('MALFORMED_RESPONSE', `${WHAT}: the snapshot is incomplete`);
    chunks.push(chunk);
    position += chunk.length;
    if (position >= size) return Buffer.concat(chunks);
  }
}

/** Requests name a leader epoch and a snapshot, so an error would only be repeated. */
function noRetry(): null {
  return null;
}

/** @throws ClientError for an error of the response or of its partition */
function checked<P extends { readonly errorCode: ErrorCode }>(
  errorCode: ErrorCode,
  partition: P | undefined,
): P {
  if (errorCode !== ErrorCode.NONE) throw brokerAnswer(WHAT, errorCode);
  if (partition === undefined)
    throw new ClientError('MALFORMED_RESPONSE', `${WHAT}: the partition is missing`);
  if (partition.errorCode !== ErrorCode.NONE) throw brokerAnswer(WHAT, partition.errorCode);
  return partition;
}

/** The complete batches; a Fetch response may end with a partial one. */
function* splitBatches(bytes: Buffer): Generator<Buffer> {
  const view = new BatchView();
  for (let at = 0; bytes.length - at >= BATCH_HEADER_BYTES; ) {
    const { sizeBytes } = view.at(bytes, at);
    if (sizeBytes < BATCH_HEADER_BYTES || at + sizeBytes > bytes.length) return;
    yield bytes.subarray(at, at + sizeBytes);
    at += sizeBytes;
  }
}
