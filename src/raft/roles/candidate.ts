import type { Quorum } from '../quorum.ts';
import { sendVoteRequests } from '../rpc/votes.ts';
import { transitionToLeader } from './leader.ts';

/**
 * A candidate requests votes and becomes leader with a majority. If the election times out, it returns to
 * prospective. It waits for the timeout even if the election is already lost. During shutdown it continues
 * the current election but does not start another.
 */
export function pollCandidate(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'candidate') return;
  if (role.votes.isWon) return transitionToLeader(quorum);
  if (!quorum.isShuttingDown && role.electionDeadlineMs <= nowMs) return quorum.becomeProspective();
  sendVoteRequests(quorum);
}
