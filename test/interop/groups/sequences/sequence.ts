import type { Random } from '../../../../src/base/random.ts';
import {
  DELETE_GROUPS,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
} from '../../../../src/client/group-apis.ts';
import { type GroupPair, topicIdOf } from './group-pair.ts';

/** Partition counts by topic. */
export const TOPICS = { a: 4, b: 3, c: 2, d: 1, e: 1, changelog: 1 } as const;
/** Used for every timeout. None may expire during a sequence. */
export const TIMEOUT_MS = 600_000;

/** Generates the requests for one group. Both methods throw if the brokers' responses differ. */
export interface Sequence {
  step(): Promise<void>;
  describe(): Promise<void>;
}

export interface Identity {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly epoch: number;
}

const ADMIN: Identity = { memberId: '', instanceId: null, epoch: -1 };

/** Usually returns `epoch`, and sometimes a stale or future one. */
export function drawEpoch(random: Random, epoch: number): number {
  return Math.max(1, epoch + (random.chance(0.15) ? random.pick([-2, -1, -1, 1]) : 0));
}

/** Sends one of the requests that all group types share, from a member or an admin client. */
export async function commonStep(pair: GroupPair, random: Random, member: Identity): Promise<void> {
  const { groupId } = pair;
  const sender = random.chance(0.25)
    ? ADMIN
    : { ...member, epoch: drawEpoch(random, member.epoch - random.below(2)) };
  const [name, partitionCount] = random.pick(Object.entries(TOPICS).slice(0, 4));
  const partitionIndex = random.below(partitionCount);
  const version = random.between(8, 10);
  const topic = version === 10 ? { topicId: topicIdOf(name) } : { name };
  const kind = random.below(8);
  if (kind < 4) {
    const partitions = [{ partitionIndex, committedOffset: random.below(100), committedMetadata: '' }];
    const body = {
      groupId,
      memberId: sender.memberId,
      groupInstanceId: sender.instanceId,
      generationIdOrMemberEpoch: sender.epoch,
      topics: [{ ...topic, partitions }],
    };
    await pair.request(`OffsetCommit v${version}`, { call: OFFSET_COMMIT, version, body });
  } else if (kind < 6) {
    const identity =
      sender === ADMIN || version < 9 ? {} : { memberId: sender.memberId, memberEpoch: sender.epoch };
    const topics = random.chance(0.5) ? null : [{ ...topic, partitionIndexes: [partitionIndex] }];
    await pair.request(`OffsetFetch v${version}`, {
      call: OFFSET_FETCH,
      version,
      body: { groups: [{ groupId, ...identity, topics }] },
    });
  } else if (kind < 7) {
    const body = { groupId, topics: [{ name, partitions: [{ partitionIndex }] }] };
    await pair.request('OffsetDelete', { call: OFFSET_DELETE, version: 0, body });
  } else {
    await pair.request('DeleteGroups', { call: DELETE_GROUPS, version: 2, body: { groupsNames: [groupId] } });
  }
}
