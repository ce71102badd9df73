import type { GroupApi } from '../groups/group-events.ts';
import type { Checker } from './checker.ts';
import { CommittedOffsetsAreKept } from './committed-offsets-are-kept.ts';
import { GroupGenerations } from './group-generations.ts';
import { OneOwner } from './one-owner.ts';
import { StrangersAreRefused } from './strangers-are-refused.ts';

export interface GroupFacts {
  /** Age at which an unused offset, or a group without offsets, may expire; null if nothing expires. */
  readonly retentionMs: number | null;
  /** Called for each accepted request. */
  readonly onAccepted: (api: GroupApi) => void;
}

/** Returns the checkers for the consumer group scenarios. */
export function groupCheckers({ retentionMs, onAccepted }: GroupFacts): Checker[] {
  return [
    new OneOwner(retentionMs !== null),
    new GroupGenerations(retentionMs !== null),
    new StrangersAreRefused(),
    new CommittedOffsetsAreKept(retentionMs),
    {
      invariant: 'accepted requests are counted',
      on: (event) => {
        if (event.kind === 'group-told' && event.outcome === 'accepted') onAccepted(event.ask.api);
      },
    },
  ];
}
