import type { Quorum } from '../quorum.ts';
import { sendEndQuorumEpoch } from '../rpc/quorum-epochs.ts';

/**
 * A resigned leader sends EndQuorumEpoch to every voter that has not acknowledged it. Unless it is shutting
 * down, it moves to the next epoch after the election timeout, which gives the other voters time to elect a
 * successor.
 */
export function pollResigned(quorum: Quorum): void {
  const { role, nowMs } = quorum;
  if (role.name !== 'resigned') return;
  if (!quorum.isShuttingDown && role.electionDeadlineMs <= nowMs) {
    // The only voter skips the pre-vote. Passing through unattached would persist a vote without a leader, so
    // a crash could make this node lead the same epoch twice.
    if (quorum.isVoter && quorum.voters.isOnlyVoter(quorum.key)) return quorum.becomeCandidate();
    // The epoch must increase, because peers still report this node as the leader of the current one.
    return quorum.becomeUnattached(quorum.epoch + 1);
  }
  for (const voterId of role.unacknowledged) sendEndQuorumEpoch(quorum, voterId, role.preferredSuccessors);
}
