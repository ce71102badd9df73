import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  validateLeaderOnlyRequest,
  hasValidClusterId,
  leaderNodeEndpoints,
  METADATA_TOPIC_NAME,
  singlePartition,
} from './message-validation.ts';
import { isBootstrapSnapshot, type SnapshotId } from '../log-state.ts';
import type { Quorum } from '../quorum.ts';
import type { RaftApis, RaftRequest, SnapshotToRead } from '../raft-api.ts';
import { recordContact } from '../roles/leader.ts';
import { MAX_FETCH_BYTES } from '../timeouts.ts';

/** A placeholder. The driver reads the chunk into the response when it executes the effect. */
const NO_BYTES = Buffer.alloc(0);

type FetchSnapshotResponseBody = RaftApis[typeof ApiKey.FETCH_SNAPSHOT]['responseInput'];

/** Serves a chunk of a snapshot (KIP-630). */
export function handleFetchSnapshot(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.FETCH_SNAPSHOT>,
): void {
  const { body, requestId } = request;
  const respond = (responseBody: FetchSnapshotResponseBody, snapshot: SnapshotToRead | null = null): void =>
    quorum.emitMessage({
      type: 'respond',
      requestId,
      apiKey: ApiKey.FETCH_SNAPSHOT,
      body: responseBody,
      records: null,
      snapshot,
    });
  if (!hasValidClusterId(quorum, body.clusterId)) {
    return respond({ errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, topics: [] });
  }
  const [topic] = body.topics;
  if (body.topics.length !== 1 || topic?.partitions.length !== 1) {
    return respond({ errorCode: ErrorCode.INVALID_REQUEST, topics: [] });
  }
  const partition = singlePartition(
    body.topics,
    (i) => body.topics[i]?.name ?? '',
    (partitionData) => partitionData.partition,
  );
  if (partition === null) return respond(errorResponse(quorum, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
  const errorCode = validateLeaderOnlyRequest(quorum, partition.currentLeaderEpoch);
  const state = quorum.leaderState;
  if (errorCode !== ErrorCode.NONE || state === null) return respond(errorResponse(quorum, errorCode));
  // Record the contact even if the snapshot is gone, since the follower may be freezing a complete copy.
  recordContact(quorum, state, { id: body.replicaId, directoryId: partition.replicaDirectoryId });
  const id = { endOffset: partition.snapshotId.endOffset, epoch: partition.snapshotId.epoch };
  const sizeBytes = quorum.log.snapshotSize(id);
  // The bootstrap snapshot is never replicated; the first leader copies its contents into the log.
  if (sizeBytes === null || isBootstrapSnapshot(id)) {
    return respond(errorResponse(quorum, ErrorCode.SNAPSHOT_NOT_FOUND));
  }
  const { position } = partition;
  if (position < 0 || position >= sizeBytes) {
    return respond(errorResponse(quorum, ErrorCode.POSITION_OUT_OF_RANGE));
  }
  const maxBytes = Math.max(1, Math.min(body.maxBytes, MAX_FETCH_BYTES, sizeBytes - position));
  return respond(buildSnapshotResponse(quorum, ErrorCode.NONE, { id, size: sizeBytes, position }), {
    id,
    position,
    maxBytes,
  });
}

function errorResponse(quorum: Quorum, errorCode: ErrorCode): FetchSnapshotResponseBody {
  return buildSnapshotResponse(quorum, errorCode, { id: { endOffset: 0, epoch: 0 }, size: 0, position: 0 });
}

function buildSnapshotResponse(
  quorum: Quorum,
  errorCode: ErrorCode,
  chunk: { readonly id: SnapshotId; readonly size: number; readonly position: number },
): FetchSnapshotResponseBody {
  return {
    errorCode: ErrorCode.NONE,
    topics: [
      {
        name: METADATA_TOPIC_NAME,
        partitions: [
          {
            index: 0,
            errorCode,
            snapshotId: chunk.id,
            currentLeader: { leaderId: quorum.leaderId, leaderEpoch: quorum.epoch },
            size: chunk.size,
            position: chunk.position,
            unalignedRecords: NO_BYTES,
          },
        ],
      },
    ],
    nodeEndpoints: leaderNodeEndpoints(quorum),
  };
}
