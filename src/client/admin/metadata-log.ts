/** Reads the metadata log from the active controller without acting as a replica. */
import { ErrorCode } from '../../base/errors.ts';
import { METADATA_TOPIC_ID } from '../../base/uuid.ts';
import type { Compute } from '../../io/compute.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../../protocol/messages/fetch-snapshot.ts';
import type { RecordView } from '../../records/reader.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError, ClientError, toPromise } from '../client-error.ts';
import { IsolationLevel } from '../list-offsets.ts';
import { type DecodedChunk, decodeChunk, type FetchedBytes } from '../reader/chunk.ts';
import { type EpochEnd, Fetch, type FetchedPartition } from '../reader/fetch.ts';
import { describeQuorum, METADATA_TOPIC } from './quorum-admin.ts';

const FETCH_SNAPSHOT = defineCall(FetchSnapshotRequest, FetchSnapshotResponse, { retainsFrame: true });

/** The leader does not track progress for this replica ID. */
const NOT_A_REPLICA = -1;
const MAX_FETCH_BYTES = 8 << 20;
const OPERATION = 'read the metadata log';

/**
 * Yields the records of the latest snapshot, if any, followed by the log's records up to the high watermark.
 * Requires the ClusterAction permission on the cluster.
 * @param admin must be bootstrapped from controllers.
 * @throws ClientError including when the leader changes or deletes the snapshot during the read.
 */
export async function* readMetadataRecords(
  admin: Admin,
  compute: Compute,
): AsyncGenerator<readonly RecordView[]> {
  const { leaderEpoch, highWatermark } = await describeQuorum(admin);
  // A new leader has no high watermark until it commits a record in its own epoch.
  if (highWatermark < 0) throw responseError(OPERATION, ErrorCode.LEADER_NOT_AVAILABLE);
  const decode = async (fetched: FetchedBytes): Promise<DecodedChunk> => {
    const chunk = await toPromise<DecodedChunk>((done) => decodeChunk(fetched, compute, done));
    if (chunk.corruption !== null) throw chunk.corruption;
    return chunk;
  };
  for (let position: EpochEnd = { endOffset: 0, epoch: 0 }; position.endOffset < highWatermark;) {
    const fetched = await fetchLog(admin, leaderEpoch, position);
    const { fetchOffset, snapshot } = fetched;
    // The start of the log has been replaced by a snapshot. Read the snapshot, then continue from its end.
    if (fetchOffset === 0 && snapshot !== null) {
      yield (await decode({ ...fetched, bytes: await fetchSnapshot(admin, leaderEpoch, snapshot) })).records;
      position = snapshot;
      continue;
    }
    const { records, nextOffset, lastEpoch } = await decode(fetched);
    // No progress below the high watermark means that the leader no longer has these records.
    if (nextOffset === fetchOffset) throw responseError(OPERATION, ErrorCode.OFFSET_OUT_OF_RANGE);
    yield records.filter(({ offset }) => offset < highWatermark);
    position = { endOffset: nextOffset, epoch: lastEpoch };
  }
}

async function fetchLog(
  admin: Admin,
  leaderEpoch: number,
  { endOffset: fetchOffset, epoch: lastFetchedEpoch }: EpochEnd,
): Promise<FetchedPartition> {
  const maxBytes = MAX_FETCH_BYTES;
  const query = new Fetch(
    [
      {
        topic: METADATA_TOPIC,
        topicId: METADATA_TOPIC_ID,
        partition: 0,
        fetchOffset,
        leaderEpoch,
        lastFetchedEpoch,
        maxBytes,
      },
    ],
    { isolationLevel: IsolationLevel.READ_UNCOMMITTED, maxWaitMs: 0, maxBytes },
  );
  const [result] = query
    .resultsOf(await admin.requestController(query.call, query.request, noRetry))
    .values();
  if (result === undefined || result instanceof ClientError) throw result ?? missingPartition();
  return result;
}

async function fetchSnapshot(
  admin: Admin,
  currentLeaderEpoch: number,
  snapshotId: EpochEnd,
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
    const partition = topics[0]?.partitions[0];
    const failure = errorCode || partition?.errorCode;
    if (failure) throw responseError(OPERATION, failure);
    if (partition === undefined) throw missingPartition();
    const { size, unalignedRecords: chunk } = partition;
    if (chunk === null || chunk.length === 0)
      throw new ClientError('MALFORMED_RESPONSE', `${OPERATION}: the snapshot is incomplete`);
    chunks.push(chunk);
    position += chunk.length;
    if (position >= size) return Buffer.concat(chunks);
  }
}

/** Requests are tied to a leader epoch and a snapshot, so a retry would fail with the same error code. */
function noRetry(): null {
  return null;
}

function missingPartition(): ClientError {
  return new ClientError('MALFORMED_RESPONSE', `${OPERATION}: the partition is missing from the response`);
}
