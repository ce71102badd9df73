import type { Quorum } from '../quorum.ts';
import { sendVoteRequests } from '../rpc/votes.ts';
import type { VoteTally } from '../vote-tally.ts';

/**
 * A prospective node requests pre-votes and becomes a candidate with a majority. If it loses or times out, it
 * follows the last known leader again, or becomes unattached if that leader or its endpoints are unknown.
 * During shutdown it makes none of these transitions, so that it cannot start an election.
 */
export function pollProspective(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'prospective') return;
  const hasTimedOut = role.electionDeadlineMs <= nowMs;
  if (!quorum.isShuttingDown && mayBecomeCandidate(quorum, role.votes, hasTimedOut))
    return quorum.becomeCandidate();
  const hasFailed = role.votes.isLost || hasTimedOut;
  if (hasFailed && !quorum.isShuttingDown) {
    const { leaderId, leaderEndpoints } = quorum;
    if (leaderId >= 0 && leaderEndpoints.length > 0) {
      return quorum.becomeFollower(quorum.epoch, leaderId, leaderEndpoints);
    }
    return quorum.becomeUnattached(quorum.epoch, leaderId);
  }
  sendVoteRequests(quorum);
}

/** Voters with empty disks must not outvote one that has a log, so they give every voter time to object. */
function mayBecomeCandidate(quorum: Quorum, votes: VoteTally, hasTimedOut: boolean): boolean {
  const { recovery, log, voters } = quorum;
  if ((recovery === null && log.endOffset > 0) || !votes.isWon) return votes.isWon;
  const silentCount = hasTimedOut ? votes.pendingVoterIds.length : 0;
  if (votes.grantingVoterIds.length + silentCount < voters.size) return false;
  return recovery?.maySupportSelf(quorum) ?? true;
}
