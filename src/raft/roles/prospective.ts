import type { Quorum } from '../quorum.ts';
import { sendVoteRequests } from '../rpc/votes.ts';

/**
 * A prospective node requests pre-votes and becomes a candidate with a majority. If it loses or times out, it
 * follows the last known leader again, or becomes unattached if that leader or its endpoints are unknown.
 * During shutdown it makes none of these transitions, so that it cannot start an election.
 */
export function pollProspective(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'prospective') return;
  if (role.votes.isWon && !quorum.isShuttingDown) return quorum.becomeCandidate();
  const hasFailed = role.votes.isLost || role.electionDeadlineMs <= nowMs;
  if (hasFailed && !quorum.isShuttingDown) {
    const { leaderId, leaderEndpoints } = quorum;
    if (leaderId >= 0 && leaderEndpoints.length > 0) {
      return quorum.becomeFollower(quorum.epoch, leaderId, leaderEndpoints);
    }
    return quorum.becomeUnattached(quorum.epoch, leaderId);
  }
  sendVoteRequests(quorum);
}
