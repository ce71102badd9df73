import { ErrorCode } from '../../base/errors.ts';
import { METADATA_TOPIC_ID } from '../../base/uuid.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  METADATA_TOPIC_NAME,
  singlePartition,
  handlePartitionResponse,
  type CommonResponseResult,
} from './message-validation.ts';
import type { Quorum } from '../quorum.ts';
import type { Destination, FetchedBatch, RaftApis } from '../raft-api.ts';
import type { SentRequest } from '../request-manager.ts';
import type { FollowerState } from '../role-states.ts';
import { readyBootstrapServers, send } from './send-request.ts';
import { sendFetchSnapshot } from './snapshot-fetcher.ts';
import { FETCH_MAX_WAIT_MS, MAX_FETCH_BYTES } from '../timeouts.ts';

type FetchedPartition = RaftApis[typeof ApiKey.FETCH]['response']['responses'][number]['partitions'][number];

/** The first version with `replicaState`, which carries this node's ID. */
const MIN_FETCH_VERSION = 15;

/** Fetches from a bootstrap server in order to discover the leader. */
export function fetchFromBootstrap(quorum: Quorum): void {
  for (const server of readyBootstrapServers(quorum)) {
    if (canFetch(quorum))
      send(quorum, server, {
        apiKey: ApiKey.FETCH,
        body: fetchRequest(quorum),
        minVersion: MIN_FETCH_VERSION,
      });
  }
}

/** Fetches the next records from the leader, or the next chunk if a snapshot download is in progress. */
export function fetchFromLeader(quorum: Quorum, role: FollowerState, leader: Destination): void {
  if (role.download !== null) return sendFetchSnapshot(quorum, role.download, leader);
  if (canFetch(quorum))
    send(quorum, leader, { apiKey: ApiKey.FETCH, body: fetchRequest(quorum), minVersion: MIN_FETCH_VERSION });
}

/**
 * Fetching pauses after a failed write. Also, a voter's fetch offset acknowledges all earlier records as
 * durable, so any node that can become a voter must flush first: it may have been added without knowing it
 * yet.
 */
function canFetch(quorum: Quorum): boolean {
  if (quorum.nowMs < quorum.fetchResumeMs) return false;
  return !quorum.options.canBecomeVoter || quorum.log.flushedOffset === quorum.log.endOffset;
}

function fetchRequest(quorum: Quorum): RaftApis[typeof ApiKey.FETCH]['requestInput'] {
  const { options, log } = quorum;
  const maxBytes = Math.min(options.fetchMaxBytes ?? MAX_FETCH_BYTES, MAX_FETCH_BYTES);
  return {
    clusterId: options.clusterId,
    replicaState: { replicaId: options.nodeId, replicaEpoch: -1 },
    maxWaitMs: FETCH_MAX_WAIT_MS,
    minBytes: 0,
    maxBytes,
    topics: [
      {
        topic: METADATA_TOPIC_NAME,
        topicId: METADATA_TOPIC_ID,
        partitions: [
          {
            partition: 0,
            currentLeaderEpoch: quorum.epoch,
            fetchOffset: log.endOffset,
            lastFetchedEpoch: log.lastEpoch,
            partitionMaxBytes: maxBytes,
            replicaDirectoryId: options.directoryId,
            highWatermark: quorum.highWatermark,
          },
        ],
      },
    ],
    forgottenTopicsData: [],
  };
}

/**
 * Handles a Fetch response, which carries records, a diverging epoch or a snapshot ID.
 * @param batches the complete, valid batches in the response
 */
export function handleFetchResponse(
  quorum: Quorum,
  sent: SentRequest,
  body: RaftApis[typeof ApiKey.FETCH]['response'],
  batches: readonly FetchedBatch[],
): CommonResponseResult {
  if (body.errorCode !== ErrorCode.NONE) return 'failed';
  const partition = singlePartition<FetchedPartition>(
    body.responses,
    // Depending on the version, either the topic name or the topic ID is set.
    (i) => body.responses[i]?.topic || body.responses[i]?.topicId || '',
    (partitionData) => partitionData.partitionIndex,
  );
  if (partition === null) return 'failed';
  const { errorCode, currentLeader } = partition;
  const result = handlePartitionResponse(quorum, errorCode, currentLeader, body.nodeEndpoints);
  if (result !== 'unhandled') return result;
  const { role, log } = quorum;
  if (errorCode !== ErrorCode.NONE) return 'failed';
  if (role.name !== 'follower') return 'done';
  const isCurrent =
    sent.epoch === quorum.epoch &&
    sent.logEndOffset === log.endOffset &&
    sent.logGeneration === log.generation;
  // Ignore the response if the epoch or log has changed since the request, or a snapshot is replacing the
  // log.
  if (!isCurrent || role.download !== null) return 'done';
  if (!applyFetchedPartition(quorum, role, partition, { correlationId: sent.correlationId, batches }))
    return 'failed';
  recordSuccessfulFetch(quorum, role);
  // Back off if nothing was appended, because the leader would resend the same corrupt or out-of-order batch.
  const hasRecords = batches.length > 0 || (partition.records?.length ?? 0) > 0;
  return hasRecords && log.endOffset === sent.logEndOffset ? 'failed' : 'done';
}

/** Resets the fetch timeout after a successful response from the leader. */
export function recordSuccessfulFetch(quorum: Quorum, role: FollowerState): void {
  role.hasFetched = true;
  role.canTimeOutEarly = true;
  quorum.isPresumedVoter = false;
  role.fetchDeadlineMs = quorum.nowMs + quorum.options.timeouts.fetchTimeoutMs;
}

/**
 * Truncates the log, starts a snapshot download or appends records, as the leader directs.
 * @returns false if the truncation would remove committed records, or the snapshot ID is malformed or
 * obsolete
 */
function applyFetchedPartition(
  quorum: Quorum,
  role: FollowerState,
  partition: FetchedPartition,
  records: { readonly correlationId: number; readonly batches: readonly FetchedBatch[] },
): boolean {
  const { divergingEpoch, snapshotId } = partition;
  quorum.leaderHighWatermark = Math.max(quorum.leaderHighWatermark, partition.highWatermark);
  if (divergingEpoch.epoch >= 0) {
    // The leader lacks committed records, which `truncate` reports as a fatal error.
    if (divergingEpoch.endOffset < quorum.highWatermark) return quorum.truncate(divergingEpoch.endOffset);
    const offset = quorum.log.truncationOffset(divergingEpoch);
    return quorum.truncate(Math.max(offset, quorum.log.startOffset));
  }
  if (snapshotId.epoch >= 0 || snapshotId.endOffset >= 0) {
    // A snapshot ID with only one field set is malformed.
    if (snapshotId.epoch < 0 || snapshotId.endOffset < 0) return false;
    const id = { endOffset: snapshotId.endOffset, epoch: snapshotId.epoch };
    // The log already contains everything in this snapshot.
    if (!quorum.log.isBehind(id)) return false;
    role.download = { id, position: 0, isFreezing: false, nextKeepAliveMs: 0 };
    quorum.emit({ type: 'begin-snapshot', id });
    return true;
  }
  appendFetched(quorum, records.correlationId, records.batches);
  const { highWatermark } = partition;
  if (highWatermark >= 0) quorum.advanceHighWatermark(Math.min(highWatermark, quorum.log.endOffset));
  return true;
}

/** Appends the fetched batches, stopping at the first one whose offset or epoch does not follow the log. */
function appendFetched(quorum: Quorum, correlationId: number, batches: readonly FetchedBatch[]): void {
  const { log } = quorum;
  const baseOffset = log.endOffset;
  for (const batch of batches) {
    const isContiguous =
      batch.baseOffset === log.endOffset &&
      batch.endOffset > batch.baseOffset &&
      batch.epoch >= log.lastEpoch &&
      batch.epoch <= quorum.epoch;
    if (!isContiguous) {
      quorum.warn(
        'Ignoring a batch from the leader whose offset or epoch does not follow the local metadata log',
        {
          event: 'raft.unexpected_batch',
          baseOffset: batch.baseOffset,
          batchEpoch: batch.epoch,
          logEndOffset: log.endOffset,
          lastEpoch: log.lastEpoch,
        },
      );
      break;
    }
    log.append(batch.epoch, batch.endOffset - batch.baseOffset);
    for (const { offset, record } of batch.controlRecords) quorum.replay(offset, record);
  }
  if (log.endOffset === baseOffset) return;
  quorum.emit({ type: 'append-fetched', baseOffset, endOffset: log.endOffset, correlationId });
}
