import { fetchFromBootstrap } from '../rpc/fetcher.ts';
import type { Quorum } from '../quorum.ts';

/**
 * An unattached node queries the bootstrap servers for the leader. A voter becomes prospective when the
 * election timeout expires.
 */
export function pollUnattached(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'unattached') return;
  if (quorum.canStartElection) {
    if (quorum.isShuttingDown) return;
    const isOnlyVoter = quorum.voters.isOnlyVoter(quorum.key);
    if (isOnlyVoter || role.electionDeadlineMs <= nowMs) return quorum.becomeProspective();
  }
  fetchFromBootstrap(quorum);
}
