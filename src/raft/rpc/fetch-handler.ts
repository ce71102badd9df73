import { ErrorCode } from '../../base/errors.ts';
import { METADATA_TOPIC_ID } from '../../base/uuid.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  validateLeaderOnlyRequest,
  hasValidClusterId,
  isPlausibleEpoch,
  leaderNodeEndpoints,
  METADATA_TOPIC_NAME,
  singlePartition,
} from './message-validation.ts';
import type { FetchValidation } from '../log-state.ts';
import type { Quorum } from '../quorum.ts';
import type { RaftApis, RaftRequest, RecordsToRead } from '../raft-api.ts';
import type { LeaderState, DelayedFetch } from '../role-states.ts';
import { recordFetch } from '../roles/leader.ts';
import { MAX_FETCH_BYTES } from '../timeouts.ts';

/** Maximum delayed fetches on a leader. Further fetches get an immediate response. */
const MAX_DELAYED_FETCHES = 10_000;
const FIRST_VERSION_WITH_TOPIC_IDS = 13;
const FIRST_VERSION_WITH_REPLICA_STATE = 15;

type FetchResponseBody = RaftApis[typeof ApiKey.FETCH]['responseInput'];
type FetchPartition = RaftApis[typeof ApiKey.FETCH]['request']['topics'][number]['partitions'][number];

/**
 * Handles a Fetch of the metadata log. The response is delayed until there is new data or `maxWaitMs`
 * expires.
 */
export function handleFetch(quorum: Quorum, request: RaftRequest<typeof ApiKey.FETCH>): void {
  const { body, requestId } = request;
  if (!hasValidClusterId(quorum, body.clusterId)) {
    return respond(quorum, requestId, {
      errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID,
      responses: [],
    });
  }
  const hasTopicIds = request.apiVersion >= FIRST_VERSION_WITH_TOPIC_IDS;
  const partition = singlePartition<FetchPartition>(
    body.topics,
    (i) => (hasTopicIds ? body.topics[i]?.topicId : body.topics[i]?.topic) ?? '',
    (partitionData) => partitionData.partition,
  );
  if (partition === null) {
    return respond(quorum, requestId, { errorCode: ErrorCode.INVALID_REQUEST, responses: [] });
  }
  const { fetchOffset, lastFetchedEpoch, currentLeaderEpoch } = partition;
  const replicaId =
    request.apiVersion >= FIRST_VERSION_WITH_REPLICA_STATE ? body.replicaState.replicaId : body.replicaId;
  const isValid =
    body.maxWaitMs >= 0 &&
    fetchOffset >= 0 &&
    lastFetchedEpoch >= 0 &&
    lastFetchedEpoch <= currentLeaderEpoch;
  // A node never fetches from itself, so a request with the local node ID is invalid too.
  if (!isValid || replicaId === quorum.options.nodeId) {
    return respond(quorum, requestId, buildFetchResponse(quorum, ErrorCode.INVALID_REQUEST));
  }
  const errorCode = validateLeaderOnlyRequest(quorum, currentLeaderEpoch);
  const state = quorum.leaderState;
  if (errorCode !== ErrorCode.NONE || state === null) {
    respond(quorum, requestId, buildFetchResponse(quorum, errorCode));
    const hasNewerEpoch = errorCode === ErrorCode.UNKNOWN_LEADER_EPOCH && state !== null;
    // Trust the epoch only if it comes from a replica that has identified itself as part of this cluster.
    if (
      hasNewerEpoch &&
      replicaId >= 0 &&
      body.clusterId !== null &&
      isPlausibleEpoch(quorum, currentLeaderEpoch)
    )
      stepDownToEpoch(quorum, currentLeaderEpoch);
    return;
  }
  const pending: DelayedFetch = {
    requestId,
    deadlineMs: quorum.nowMs + body.maxWaitMs,
    replica: { id: replicaId, directoryId: partition.replicaDirectoryId },
    fetchOffset,
    lastFetchedEpoch,
    highWatermark: partition.highWatermark,
    maxBytes: Math.min(Math.max(body.maxBytes, 0), MAX_FETCH_BYTES),
  };
  const validation = quorum.log.validateFetchOffset(fetchOffset, lastFetchedEpoch);
  // A diverged replica must not count toward the high watermark.
  if (validation.kind === 'valid' && replicaId >= 0) recordFetch(quorum, state, pending.replica, fetchOffset);
  // Wait only if the replica is up to date. One that must truncate or fetch a snapshot can proceed
  // immediately.
  const respondNow =
    validation.kind !== 'valid' || hasNewData(quorum, state, pending) || body.maxWaitMs === 0;
  if (respondNow || state.delayedFetches.length >= MAX_DELAYED_FETCHES)
    return completeFetch(quorum, pending, validation);
  state.delayedFetches.push(pending);
}

/**
 * Called when a replica fetches with a newer epoch than this leader's. The candidate of that epoch may be
 * gone, and a replica never returns to an older epoch. An observer cannot start an election, so it would be
 * stuck until a voter started one. The leader therefore steps down, as standard Raft does for any request
 * with a higher term. A voter could force the same with a Vote request. Apache Kafka leaves the observer
 * waiting.
 */
function stepDownToEpoch(quorum: Quorum, epoch: number): void {
  quorum.becomeUnattached(epoch);
}

/** Completes the delayed fetches that have new data or have expired. */
export function completeDelayedFetches(quorum: Quorum, state: LeaderState): void {
  if (state.delayedFetches.length === 0) return;
  const due = state.delayedFetches.filter(
    (pending) => pending.deadlineMs <= quorum.nowMs || hasNewData(quorum, state, pending),
  );
  if (due.length === 0) return;
  state.delayedFetches = state.delayedFetches.filter((pending) => !due.includes(pending));
  for (const pending of due) {
    completeFetch(
      quorum,
      pending,
      quorum.log.validateFetchOffset(pending.fetchOffset, pending.lastFetchedEpoch),
    );
  }
}

/** Fails the delayed fetches after this node loses leadership. */
export function failDelayedFetches(quorum: Quorum, state: LeaderState): void {
  for (const { requestId } of state.delayedFetches) {
    respond(quorum, requestId, buildFetchResponse(quorum, ErrorCode.NOT_LEADER_OR_FOLLOWER));
  }
  state.delayedFetches = [];
}

/**
 * The high watermark to report in responses. It is -1 until the leader has committed a record in its own
 * epoch.
 */
export function reportableHighWatermark(quorum: Quorum): number {
  return quorum.leaderState?.hasHighWatermark === true ? quorum.highWatermark : -1;
}

/** Whether the leader has records or a high watermark that the replica has not seen. */
function hasNewData(quorum: Quorum, state: LeaderState, pending: DelayedFetch): boolean {
  if (pending.fetchOffset < quorum.log.endOffset) return true;
  return state.hasHighWatermark && pending.highWatermark < quorum.highWatermark;
}

function completeFetch(quorum: Quorum, pending: DelayedFetch, validation: FetchValidation): void {
  const { log } = quorum;
  const hasRecords = validation.kind === 'valid' && pending.fetchOffset < log.endOffset;
  const records: RecordsToRead | null = hasRecords
    ? { fromOffset: pending.fetchOffset, endOffset: log.endOffset, maxBytes: pending.maxBytes }
    : null;
  respond(quorum, pending.requestId, buildFetchResponse(quorum, ErrorCode.NONE, validation), records);
}

function respond(
  quorum: Quorum,
  requestId: number,
  body: FetchResponseBody,
  records: RecordsToRead | null = null,
): void {
  quorum.emitMessage({ type: 'respond', requestId, apiKey: ApiKey.FETCH, body, records, snapshot: null });
}

function buildFetchResponse(
  quorum: Quorum,
  errorCode: ErrorCode,
  validation: FetchValidation = { kind: 'valid' },
): FetchResponseBody {
  const { leaderId, epoch: leaderEpoch } = quorum;
  return {
    errorCode: ErrorCode.NONE,
    responses: [
      {
        topic: METADATA_TOPIC_NAME,
        topicId: METADATA_TOPIC_ID,
        partitions: [
          {
            partitionIndex: 0,
            errorCode,
            logStartOffset: quorum.log.startOffset,
            highWatermark: errorCode === ErrorCode.NONE ? reportableHighWatermark(quorum) : -1,
            currentLeader: { leaderId, leaderEpoch },
            ...(validation.kind === 'diverging' && { divergingEpoch: validation.end }),
            ...(validation.kind === 'snapshot' && { snapshotId: validation.id }),
            abortedTransactions: null,
            records: null,
          },
        ],
      },
    ],
    nodeEndpoints: leaderNodeEndpoints(quorum).map((node) => ({ ...node, rack: null })),
  };
}
