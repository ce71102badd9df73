import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  type CommonResponseResult,
  type ReportedLeader,
  handleCommonResponse,
} from './message-validation.ts';
import { recordSuccessfulFetch } from './fetcher.ts';
import { MAX_KRAFT_VERSION, MIN_KRAFT_VERSION, type Quorum } from '../quorum.ts';
import type { RaftApis } from '../raft-api.ts';
import type { FollowerState } from '../role-states.ts';
import { nodeDestination, send } from './send-request.ts';
import type { Voter } from '../voter-set.ts';

/**
 * Reports this voter's directory ID, endpoints and versions to the leader (KIP-853). Returns true if sent.
 */
export function sendUpdateVoter(quorum: Quorum, role: FollowerState): boolean {
  const { options } = quorum;
  const leader = nodeDestination(quorum, role.leaderId, role.leaderEndpoints);
  if (leader === null) return false;
  const body = {
    clusterId: options.clusterId,
    currentLeaderEpoch: quorum.epoch,
    voterId: options.nodeId,
    voterDirectoryId: options.directoryId,
    listeners: options.endpoints,
    kRaftVersionFeature: {
      minSupportedVersion: MIN_KRAFT_VERSION,
      maxSupportedVersion: MAX_KRAFT_VERSION,
    },
  };
  return send(quorum, leader, { apiKey: ApiKey.UPDATE_RAFT_VOTER, body }) !== null;
}

/**
 * Asks the leader to add this node as a voter (`controller.quorum.auto.join.enable`). Returns true if sent.
 */
export function sendAddVoter(quorum: Quorum, role: FollowerState): boolean {
  const { options } = quorum;
  const leader = nodeDestination(quorum, role.leaderId, role.leaderEndpoints);
  if (leader === null) return false;
  const body = {
    clusterId: options.clusterId,
    timeoutMs: options.timeouts.requestTimeoutMs,
    voterId: options.nodeId,
    voterDirectoryId: options.directoryId,
    listeners: options.endpoints,
    // Committing the change may require this node to fetch, which it does not do while this request is in
    // flight.
    ackWhenCommitted: false,
  };
  // Version 1 added `ackWhenCommitted`.
  return send(quorum, leader, { apiKey: ApiKey.ADD_RAFT_VOTER, body, minVersion: 1 }) !== null;
}

/**
 * Asks the leader to remove this node's entry for an old directory, so that it can rejoin with its current
 * one. Returns true if sent.
 */
export function sendRemoveVoter(quorum: Quorum, role: FollowerState, staleEntry: Voter): boolean {
  const leader = nodeDestination(quorum, role.leaderId, role.leaderEndpoints);
  if (leader === null) return false;
  const body = {
    clusterId: quorum.options.clusterId,
    voterId: staleEntry.voterId,
    voterDirectoryId: staleEntry.voterDirectoryId,
  };
  return send(quorum, leader, { apiKey: ApiKey.REMOVE_RAFT_VOTER, body }) !== null;
}

export function handleUpdateVoterResponse(
  quorum: Quorum,
  body: RaftApis[typeof ApiKey.UPDATE_RAFT_VOTER]['response'],
): CommonResponseResult {
  const { errorCode, currentLeader } = body;
  const { leaderId, leaderEpoch: epoch, host, port } = currentLeader;
  const name = quorum.options.listenerName;
  const reported: ReportedLeader = {
    leaderId,
    epoch,
    endpoints: host === '' ? quorum.voters.endpointsOf(leaderId) : [{ name, host, port }],
  };
  // This leader does not support the update, so retrying would be pointless.
  if (errorCode === ErrorCode.UNSUPPORTED_VERSION) return completeUpdate(quorum);
  if (errorCode === ErrorCode.VOTER_NOT_FOUND && quorum.voterHistory.kraftVersion === 0)
    quorum.warn(
      'Leader does not list this node as a voter; controller.quorum.voters must be the same on all nodes',
      { event: 'raft.voter_set_mismatch', leaderId: quorum.leaderId, localVoters: quorum.voters.ids.join() },
    );
  const result = handleCommonResponse(quorum, errorCode, reported);
  if (result !== 'unhandled') return result;
  return errorCode === ErrorCode.NONE ? completeUpdate(quorum) : 'failed';
}

function completeUpdate(quorum: Quorum): CommonResponseResult {
  const { role } = quorum;
  if (role.name !== 'follower') return 'done';
  role.hasUpdatedLeader = true;
  // The response shows that the leader is alive, just as a Fetch response does.
  recordSuccessfulFetch(quorum, role);
  return 'done';
}

/** Handles the response to `sendAddVoter` or `sendRemoveVoter`. Rejected requests are retried later. */
export function handleAutoJoinResponse(errorCode: ErrorCode): CommonResponseResult {
  const isExpected =
    errorCode === ErrorCode.NONE ||
    errorCode === ErrorCode.REQUEST_TIMED_OUT ||
    errorCode === ErrorCode.DUPLICATE_VOTER ||
    errorCode === ErrorCode.VOTER_NOT_FOUND;
  return isExpected ? 'done' : 'failed';
}
