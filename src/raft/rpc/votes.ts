import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  validateVoterOnlyRequest,
  isAddressedToLocalVoter,
  hasValidClusterId,
  leaderNodeEndpoints,
  METADATA_TOPIC_NAME,
  singleNamedPartition,
  handlePartitionResponse,
  type CommonResponseResult,
} from './message-validation.ts';
import { NO_NODE } from '../election-state.ts';
import type { Quorum } from '../quorum.ts';
import type { RaftApis, RaftRequest } from '../raft-api.ts';
import type { SentRequest } from '../request-manager.ts';
import { send, voterDestination } from './send-request.ts';
import { isSameReplica, type ReplicaKey } from '../voter-set.ts';

type VoteResponseBody = RaftApis[typeof ApiKey.VOTE]['responseInput'];

/** Handles Vote (KIP-595, KIP-996). The response is held until the vote is durable. */
export function handleVote(quorum: Quorum, request: RaftRequest<typeof ApiKey.VOTE>): void {
  const body = processVoteRequest(quorum, request.body);
  quorum.emitMessage({
    type: 'respond',
    requestId: request.requestId,
    apiKey: ApiKey.VOTE,
    body,
    records: null,
    snapshot: null,
  });
}

function processVoteRequest(quorum: Quorum, body: RaftApis[typeof ApiKey.VOTE]['request']): VoteResponseBody {
  if (!hasValidClusterId(quorum, body.clusterId))
    return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, topics: [] };
  const partition = singleNamedPartition(body.topics);
  if (partition === null) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] };
  const { replicaEpoch, replicaId, lastOffset, lastOffsetEpoch, preVote } = partition;
  // A candidate has incremented its epoch, so its log cannot contain that epoch yet. A pre-vote keeps the
  // epoch.
  const isEpochValid = preVote ? lastOffsetEpoch <= replicaEpoch : lastOffsetEpoch < replicaEpoch;
  if (lastOffset < 0 || lastOffsetEpoch < 0 || !isEpochValid) {
    return buildVoteResponse(quorum, ErrorCode.INVALID_REQUEST, false);
  }
  const errorCode = validateVoterOnlyRequest(quorum, replicaId, replicaEpoch);
  if (errorCode !== ErrorCode.NONE) return buildVoteResponse(quorum, errorCode, false);
  if (replicaEpoch > quorum.epoch) quorum.becomeUnattached(replicaEpoch);
  if (!isAddressedToLocalVoter(quorum, body.voterId, partition.voterDirectoryId))
    return buildVoteResponse(quorum, ErrorCode.INVALID_VOTER_KEY, false);
  const candidate = { id: replicaId, directoryId: partition.replicaDirectoryId };
  const isUpToDate =
    lastOffsetEpoch > quorum.log.lastEpoch ||
    (lastOffsetEpoch === quorum.log.lastEpoch && lastOffset >= quorum.log.endOffset);
  const { role } = quorum;
  // The sender has also lost the leader, so it may now grant a pre-vote that it rejected earlier.
  if (preVote && !isUpToDate && role.name === 'prospective') role.votes.clearRejection(replicaId);
  const logEnd = { epoch: lastOffsetEpoch, endOffset: lastOffset };
  quorum.recovery?.onVoteRequest(quorum, replicaId, logEnd);
  const isEligible = preVote
    ? isUpToDate && canGrantPreVote(quorum)
    : replicaEpoch === quorum.epoch && canGrantVote(quorum, candidate, isUpToDate);
  const isGranted = isEligible && (quorum.recovery?.maySupport(quorum, logEnd) ?? true);
  if (isGranted && !preVote && quorum.vote === null) quorum.voteFor(candidate, lastOffset);
  // The sender considers this node a voter but cannot get its vote; see `Quorum.canStartElection`.
  if (!isUpToDate && body.voterId !== NO_NODE && canGrantPreVote(quorum)) quorum.markPresumedVoter();
  return buildVoteResponse(quorum, ErrorCode.NONE, isGranted);
}

/**
 * The leader never grants a pre-vote, and a follower does not while it is in contact with the leader. An
 * observer remains a follower after its fetch timeout expires, but it does grant pre-votes then: it may be a
 * voter without knowing it yet, and the other voters may need its vote.
 */
function canGrantPreVote(quorum: Quorum): boolean {
  const { role } = quorum;
  if (role.name === 'leader') return false;
  return role.name !== 'follower' || !role.hasFetched || role.fetchDeadlineMs <= quorum.nowMs;
}

function canGrantVote(quorum: Quorum, candidate: ReplicaKey, isUpToDate: boolean): boolean {
  const { role, vote } = quorum;
  if (role.name !== 'unattached' && role.name !== 'prospective') return false;
  if (candidate.id === quorum.options.nodeId) return false;
  // A vote may be repeated for the same candidate. A vote from a version 0 quorum-state file has no directory
  // ID.
  if (vote !== null) {
    return isSameReplica(vote, candidate) || (vote.id === candidate.id && vote.directoryId === ZERO_UUID);
  }
  return quorum.leaderId === NO_NODE && isUpToDate;
}

function buildVoteResponse(quorum: Quorum, errorCode: ErrorCode, voteGranted: boolean): VoteResponseBody {
  const { leaderId, epoch: leaderEpoch } = quorum;
  return {
    errorCode: ErrorCode.NONE,
    topics: [
      {
        topicName: METADATA_TOPIC_NAME,
        partitions: [{ partitionIndex: 0, errorCode, leaderId, leaderEpoch, voteGranted }],
      },
    ],
    nodeEndpoints: leaderNodeEndpoints(quorum),
  };
}

/**
 * Requests a vote or pre-vote from every voter that has not responded, unless the election is already lost. A
 * candidate first waits until its log is durable. After a crash it would campaign in the same epoch with a
 * shorter log, and voters would repeat their earlier votes without comparing logs again.
 */
export function sendVoteRequests(quorum: Quorum): void {
  const { role, log, options } = quorum;
  if (role.name !== 'candidate' && role.name !== 'prospective') return;
  if (role.votes.isLost) return;
  const preVote = role.name === 'prospective';
  if (!preVote && log.flushedOffset < log.endOffset) return;
  for (const voterId of role.votes.pendingVoterIds) {
    const destination = voterDestination(quorum, voterId);
    if (voterId === options.nodeId || destination === null) continue;
    const body: RaftApis[typeof ApiKey.VOTE]['requestInput'] = {
      clusterId: options.clusterId,
      voterId,
      topics: [
        {
          topicName: METADATA_TOPIC_NAME,
          partitions: [
            {
              partitionIndex: 0,
              replicaEpoch: quorum.epoch,
              replicaId: options.nodeId,
              replicaDirectoryId: options.directoryId,
              voterDirectoryId: quorum.voters.get(voterId)?.voterDirectoryId ?? ZERO_UUID,
              lastOffsetEpoch: log.lastEpoch,
              lastOffset: log.endOffset,
              preVote,
            },
          ],
        },
      ],
    };
    // Version 2 added pre-votes.
    send(quorum, destination, { apiKey: ApiKey.VOTE, body, minVersion: preVote ? 2 : 0 });
  }
}

export function handleVoteResponse(
  quorum: Quorum,
  sent: SentRequest,
  body: RaftApis[typeof ApiKey.VOTE]['response'],
): CommonResponseResult {
  if (body.errorCode !== ErrorCode.NONE) return 'failed';
  const partition = singleNamedPartition(body.topics);
  if (partition === null) return 'failed';
  const { errorCode } = partition;
  const result = handlePartitionResponse(quorum, errorCode, partition, body.nodeEndpoints);
  if (result !== 'unhandled') return result;
  if (errorCode !== ErrorCode.NONE) return 'failed';
  const { role } = quorum;
  // A vote applies only to the election in which it was requested.
  if (role !== sent.role || (role.name !== 'candidate' && role.name !== 'prospective')) return 'done';
  role.votes.record(sent.destination.id, partition.voteGranted);
  return 'done';
}
