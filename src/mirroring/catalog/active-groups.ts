import { ErrorCode } from '../../base/errors.ts';
import {
  fromClassicGroup,
  fromConsumerGroup,
  fromShareGroup,
  fromStreamsGroup,
  type GroupDescription,
} from '../../client/admin/group-description.ts';
import { CONSUMER_GROUP_DESCRIBE, DESCRIBE_GROUPS, STREAMS_GROUP_DESCRIBE } from '../../client/group-apis.ts';
import { SHARE_GROUP_DESCRIBE } from '../../client/share-apis.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import { chunksOf } from './chunks.ts';
import { type ListedGroups, unreadableGroups } from './group-lister.ts';
import { asClientError, type SourceClient } from './source-client.ts';

const GROUPS_PER_REQUEST = 100;

export interface ActiveGroup {
  readonly groupId: string;
  readonly assignedTopics: ReadonlySet<string>;
  /** The members may be about to consume other topics too. */
  readonly isRebalancing: boolean;
}

export interface ActiveGroups {
  readonly groups: readonly ActiveGroup[];
  /** Includes a blocker if the groups are incomplete. */
  readonly problems: readonly MirrorProblem[];
}

export async function activeGroups(client: SourceClient, listed: ListedGroups): Promise<ActiveGroups> {
  try {
    return { groups: await describeAll(client, listed), problems: listed.problems };
  } catch (error) {
    return { groups: [], problems: [...listed.problems, unreadableGroups(asClientError(error))] };
  }
}

async function describeAll(client: SourceClient, listed: ListedGroups): Promise<ActiveGroup[]> {
  const active: ActiveGroup[] = [];
  const candidates = listed.groups.filter(({ state }) => state !== 'Empty');
  for (const [broker, coordinated] of Map.groupBy(candidates, ({ coordinator }) => coordinator)) {
    for (const [type, groups] of Map.groupBy(coordinated, (group) => group.type)) {
      const ids = groups.map(({ groupId }) => groupId);
      for (const chunk of chunksOf(ids, GROUPS_PER_REQUEST))
        active.push(...(await describe(client, broker, type, chunk)).flatMap(toActiveGroup));
    }
  }
  return active;
}

function toActiveGroup({ groupId, state, members, error }: GroupDescription): ActiveGroup[] {
  if (error !== null && error.errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) throw error;
  if (members.length === 0) return [];
  const partitions = members.flatMap(({ assignment, target }) => [...assignment, ...(target ?? [])]);
  const assignedTopics = new Set(partitions.map(({ topic }) => topic));
  return [{ groupId, assignedTopics, isRebalancing: state !== 'Stable' }];
}

async function describe(
  client: SourceClient,
  broker: number,
  type: string,
  groupIds: string[],
): Promise<GroupDescription[]> {
  const request = { groupIds, groups: groupIds, includeAuthorizedOperations: false };
  switch (type) {
    case 'consumer':
      return (await client.send(broker, CONSUMER_GROUP_DESCRIBE, () => request)).groups.map(
        fromConsumerGroup,
      );
    case 'share':
      return (await client.send(broker, SHARE_GROUP_DESCRIBE, () => request)).groups.map(fromShareGroup);
    case 'streams':
      return (await client.send(broker, STREAMS_GROUP_DESCRIBE, () => request)).groups.map(fromStreamsGroup);
    default:
      return (await client.send(broker, DESCRIBE_GROUPS, () => request)).groups.map(fromClassicGroup);
  }
}
