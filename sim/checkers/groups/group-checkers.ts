import type { GroupApi } from '../../groups/group-events.ts';
import type { Checker } from '../checker.ts';
import { CommittedOffsetsChecker } from './committed-offsets.ts';
import { GroupGenerationChecker } from './group-generation.ts';
import { PartitionOwnershipChecker } from './partition-ownership.ts';
import { GroupMembershipChecker } from './group-membership.ts';

export interface GroupCheckerOptions {
  /** Age at which an unused offset, or a group without offsets, may expire; null if nothing expires. */
  readonly retentionMs: number | null;
  /** Called for each accepted request. */
  readonly onAccepted: (api: GroupApi) => void;
}

/** Returns the checkers for the consumer group scenarios. */
export function groupCheckers({ retentionMs, onAccepted }: GroupCheckerOptions): Checker[] {
  return [
    new PartitionOwnershipChecker(retentionMs !== null),
    new GroupGenerationChecker(retentionMs !== null),
    new GroupMembershipChecker(),
    new CommittedOffsetsChecker(retentionMs),
    {
      // Not a real invariant. This checker only feeds the run's statistics.
      invariant: 'accepted requests are counted',
      onEvent: (event) => {
        if (event.kind === 'group-response' && event.outcome === 'accepted') onAccepted(event.request.api);
      },
    },
  ];
}
