import { fetchFromBootstrap } from '../rpc/fetcher.ts';
import type { Quorum } from '../quorum.ts';

/**
 * An unattached node queries the bootstrap servers for the leader. A node that can start an election becomes
 * prospective when the election timeout expires, or immediately if it is the only voter.
 */
export function pollUnattached(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'unattached') return;
  if (quorum.canStartElection) {
    // Do not start an election. Stay unattached until shutdown completes or a peer forces a transition.
    if (quorum.isShuttingDown) return;
    const isOnlyVoter = quorum.voters.isOnlyVoter(quorum.key);
    if (isOnlyVoter || role.electionDeadlineMs <= nowMs) return quorum.becomeProspective();
  }
  fetchFromBootstrap(quorum);
}
