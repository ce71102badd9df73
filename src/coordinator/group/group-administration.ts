import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import type { DescribeGroupsResponse } from '../../protocol/messages/describe-groups.ts';
import type { ListGroupsRequest, ListGroupsResponse } from '../../protocol/messages/list-groups.ts';
import type { InputOf } from '../../protocol/schema.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { NO_ASSIGNMENT } from './classic/classic-member.ts';
import type { Group } from './group.ts';
import type { GroupState } from './group-state.ts';

/** One group in a ListGroups response. */
export type ListedGroup = InputOf<typeof ListGroupsResponse>['groups'][number];
/** One group in a DescribeGroups response. */
export type DescribedGroup = InputOf<typeof DescribeGroupsResponse>['groups'][number];

const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 6;
/** Number of groups scanned between yields. */
const GROUPS_PER_STEP = 512;

/**
 * Lists the shard's groups that match the filters, from a snapshot of the committed state. An empty filter
 * matches everything. States and types are compared case-insensitively.
 */
export function listGroups(
  state: GroupState,
  { statesFilter, typesFilter }: Pick<ListGroupsRequest, 'statesFilter' | 'typesFilter'>,
): Steps<ListedGroup[]> {
  const states = new Set(statesFilter.map((filter) => filter.toLowerCase().trim()));
  // Kafka's name for the state in a filter differs from the one that it reports.
  if (states.has('not_ready')) states.add('notready');
  const types = new Set(typesFilter.map((filter) => filter.toLowerCase()));
  const matches = (group: Group): boolean =>
    (states.size === 0 || states.has(group.stateName.toLowerCase())) &&
    (types.size === 0 || types.has(group.type));
  return list(state.context.committed(state.groups), matches);
}

function* list(groups: Iterable<[string, Group]>, matches: (group: Group) => boolean): Steps<ListedGroup[]> {
  const listed: ListedGroup[] = [];
  let scanned = 0;
  for (const [groupId, group] of groups) {
    if (++scanned % GROUPS_PER_STEP === 0) yield;
    if (!matches(group)) continue;
    listed.push({
      groupId,
      protocolType: group.protocolTypeName,
      groupState: group.stateName,
      groupType: group.type,
    });
  }
  return listed;
}

/**
 * Describes a classic group. An unknown group, or a group of another type, is reported as Dead, and from
 * version 6 also with GROUP_ID_NOT_FOUND.
 */
export function describeGroup(state: GroupState, groupId: string, apiVersion: number): DescribedGroup {
  const group = state.context.committed(state.groups).get(groupId);
  if (!(group instanceof ClassicGroup)) {
    const reportsNotFound = apiVersion >= FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND;
    const message =
      group === undefined ? `Group ${groupId} not found.` : `Group ${groupId} is not a classic group.`;
    return {
      errorCode: reportsNotFound ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.NONE,
      // `errorMessage` also exists only from version 6.
      ...(reportsNotFound ? { errorMessage: message } : {}),
      groupId,
      groupState: 'Dead',
      protocolType: '',
      protocolData: '',
      members: [],
    };
  }
  // The protocol and the members' metadata may change during a rebalance, so only a stable group reports
  // them.
  const protocol = group.state === 'Stable' ? group.protocolName : null;
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.stateName,
    protocolType: group.protocolTypeName,
    protocolData: protocol ?? '',
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: (protocol === null ? undefined : member.metadata(protocol)) ?? NO_ASSIGNMENT,
      memberAssignment: member.assignment,
    })),
  };
}
