import type { Quorum } from '../quorum.ts';
import { sendEndQuorumEpoch } from '../rpc/quorum-epochs.ts';

/**
 * A resigned leader sends EndQuorumEpoch to every voter, and moves to the next epoch after the election
 * timeout.
 */
export function pollResigned(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'resigned') return;
  if (!quorum.isShuttingDown && role.electionDeadlineMs <= nowMs) {
    // Skip the pre-vote. It would persist a vote without a leader, so a crash could make this node lead the
    // same epoch twice.
    if (quorum.isVoter && quorum.voters.isOnlyVoter(quorum.key)) return quorum.becomeCandidate();
    return quorum.becomeUnattached(quorum.epoch + 1);
  }
  for (const voterId of role.unacknowledged) sendEndQuorumEpoch(quorum, voterId, role.preferredSuccessors);
}
