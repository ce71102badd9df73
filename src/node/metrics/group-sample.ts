import type { Steps } from '../../base/steps.ts';
import type { ShareCounters } from '../../broker/share/share-counters.ts';
import type { TopicsImage } from '../../metadata/topics/topics-image.ts';
import type { Coordinators } from '../startup/coordinators.ts';
import { type ShareLag, sampleShareLag } from './lag/share-lag.ts';

export interface GroupSample {
  /** By group type and state. */
  readonly counts: Readonly<Record<string, ReadonlyMap<string, number>>>;
  readonly streamsRebalances: number;
  readonly shareSessions: number;
  readonly shareCounters: ShareCounters;
  readonly shareLag: readonly ShareLag[];
}

export function* sampleGroups({ groups, share }: Coordinators, topics: TopicsImage): Steps<GroupSample> {
  return {
    counts: groups.groupCounts(),
    streamsRebalances: groups.streamsRebalanceCount,
    shareSessions: share.sessions.size,
    shareCounters: share.counters,
    shareLag: yield* sampleShareLag(share, topics),
  };
}
