import { fetchFromBootstrap, fetchFromLeader } from '../rpc/fetcher.ts';
import type { Quorum } from '../quorum.ts';
import type { FollowerState } from '../role-states.ts';
import { nodeDestination } from '../rpc/send-request.ts';
import { sendAddVoter, sendRemoveVoter, sendUpdateVoter } from '../rpc/voter-change-requests.ts';

/**
 * A follower fetches from the leader, falling back to the bootstrap servers while the leader is unresponsive,
 * and periodically updates its entry in the voter set. A node that can start an election becomes prospective
 * when the fetch timeout expires. During shutdown a follower does nothing, since it has no leadership to hand
 * over.
 */
export function pollFollower(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'follower' || quorum.isShuttingDown) return;
  if (hasFetchTimeoutExpired(quorum, role)) return quorum.becomeProspective();
  if (role.updateVoterDeadlineMs <= nowMs && maybeUpdateVoterSet(quorum, role)) return;
  fetchNext(quorum, role);
}

/**
 * Whether the fetch timeout has expired on a node that may start an election. Always false while freezing a
 * snapshot, because the node lacks committed records and could not win, and would have to refetch the
 * snapshot.
 */
function hasFetchTimeoutExpired(quorum: Quorum, role: FollowerState): boolean {
  return (
    quorum.canStartElection && role.download?.isFreezing !== true && role.fetchDeadlineMs <= quorum.nowMs
  );
}

/**
 * Updates this node's entry in the voter set, or auto-joins the quorum. Returns true if a request was sent.
 */
function maybeUpdateVoterSet(quorum: Quorum, role: FollowerState): boolean {
  const { voterHistory, options, voters } = quorum;
  const { fetchTimeoutMs } = options.timeouts;
  const isDynamic = voterHistory.kraftVersion > 0;
  let isSent: boolean;
  if (quorum.isVoter) {
    // A static voter set is not in the log, so every new leader needs this voter's details.
    const isDue = isDynamic ? voters.needsUpdate(quorum.localVoter) : !role.hasUpdatedLeader;
    isSent = isDue && sendUpdateVoter(quorum, role);
    // Leave the deadline expired, so that the next poll tries again.
    if (isDue && !isSent) return false;
  } else {
    if (!isDynamic || !options.canBecomeVoter || !options.autoJoin || quorum.hasBeenVoter) return false;
    // An entry with this node's ID belongs to an old directory and must be removed before joining.
    const staleEntry = voters.get(options.nodeId);
    isSent = staleEntry === null ? sendAddVoter(quorum, role) : sendRemoveVoter(quorum, role, staleEntry);
    if (!isSent) return false;
  }
  role.updateVoterDeadlineMs = quorum.nowMs + fetchTimeoutMs;
  return isSent;
}

function fetchNext(quorum: Quorum, role: FollowerState): void {
  const { requests, nowMs } = quorum;
  const leader = nodeDestination(quorum, role.leaderId, role.leaderEndpoints);
  if (leader === null) return fetchFromBootstrap(quorum);
  if (requests.hasTimedOut(leader, nowMs)) {
    requests.resetDestination(leader);
    requests.backOff(leader, nowMs);
  }
  // The last request to the leader failed. Ask the bootstrap servers in case the leader has changed.
  if (requests.isBackingOff(leader, nowMs)) return fetchFromBootstrap(quorum);
  // Keep trying the leader, but do not let its timeouts delay the discovery of a successor.
  if (requests.isUnresponsive(leader)) {
    fetchFromLeader(quorum, role, leader);
    return fetchFromBootstrap(quorum);
  }
  if (!requests.hasAnyInFlight(nowMs)) fetchFromLeader(quorum, role, leader);
}
