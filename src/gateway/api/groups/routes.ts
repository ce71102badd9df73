import type { Caller } from '../../auth/caller.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { Empty } from '../common.ts';
import { commitOffsets, deleteOffsets, previewReset } from './group-offsets.ts';
import { createGroupAdmin, describeGroup, listGroups } from './group-state.ts';
import { LagHistory } from './lag-history.ts';
import {
  GroupDetail,
  GroupList,
  GroupListQuery,
  GroupQuery,
  NewOffsets,
  OffsetDeletion,
  OffsetResults,
  ResetPreview,
  ResetRequest,
} from './model.ts';

/** Room for a preview of `MAX_OFFSETS` partitions with the longest topic names. */
const MAX_OFFSETS_BODY_BYTES = 5 * 1024 * 1024;

export const GROUP_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listGroups',
    method: 'GET',
    path: '/groups',
    tag: 'Groups',
    summary: 'List the groups of every type with their lag',
    query: GroupListQuery,
    response: GroupList,
    handle: ({ caller, query }) => listGroups(caller, query.topic),
  }),
  jsonRoute({
    id: 'describeGroup',
    method: 'GET',
    path: '/group',
    tag: 'Groups',
    summary: 'Describe the members, offsets and lag history of a group',
    query: GroupQuery,
    response: GroupDetail,
    async handle({ caller, query: { groupId } }) {
      const group = await describeGroup(caller, groupId);
      return { ...group, lagHistory: caller.shared(createLagHistory).view(groupId, group) };
    },
  }),
  jsonRoute({
    id: 'deleteGroup',
    method: 'DELETE',
    path: '/group',
    tag: 'Groups',
    summary: 'Delete an empty group and its offsets',
    query: GroupQuery,
    response: Empty,
    async handle({ caller, query: { groupId } }) {
      await caller.shared(createGroupAdmin).deleteGroup(groupId);
      caller.shared(createLagHistory).evict(groupId);
      return {};
    },
  }),
  jsonRoute({
    id: 'previewOffsetReset',
    method: 'POST',
    path: '/group/offsets/preview',
    tag: 'Groups',
    summary: 'Compute the offsets of a reset without committing them',
    description: 'To apply the reset, pass the returned offsets to `POST /group/offsets`.',
    isReadOnly: true,
    query: GroupQuery,
    body: ResetRequest,
    response: ResetPreview,
    handle: ({ caller, query, body }) => previewReset(caller, query.groupId, body),
  }),
  jsonRoute({
    id: 'commitGroupOffsets',
    method: 'POST',
    path: '/group/offsets',
    tag: 'Groups',
    summary: 'Set the offsets of an empty group',
    description: 'Commits exactly these offsets. A group with members is rejected with NON_EMPTY_GROUP.',
    query: GroupQuery,
    body: NewOffsets,
    maxBodyBytes: MAX_OFFSETS_BODY_BYTES,
    response: OffsetResults,
    handle: ({ caller, query, body }) => commitOffsets(caller, query.groupId, body),
  }),
  jsonRoute({
    id: 'deleteGroupOffsets',
    method: 'POST',
    path: '/group/offsets/delete',
    tag: 'Groups',
    summary: 'Delete the offsets of topics to which the group is not subscribed',
    query: GroupQuery,
    body: OffsetDeletion,
    response: OffsetResults,
    handle: ({ caller, query, body }) => deleteOffsets(caller, query.groupId, body.topics),
  }),
];

function createLagHistory(caller: Caller): LagHistory {
  return new LagHistory(caller.ports.clock, (groupId) => describeGroup(caller, groupId));
}
