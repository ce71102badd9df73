import { jsonRoute, type Route } from '../../http/route.ts';
import { onGroup } from '../authorize.ts';
import { Empty } from '../common.ts';
import { createLagHistory, viewGroup } from './group-detail.ts';
import { commitOffsets, deleteOffsets, previewReset } from './group-offsets.ts';
import { createGroupAdmin, listGroups } from './group-state.ts';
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
  SkipPreview,
  SkipRequest,
  SkipSelection,
} from './model.ts';
import { previewSkip, skipRecord } from './skip.ts';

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
    summary: 'Describe the members, offsets, stalls and lag history of a group',
    query: GroupQuery,
    response: GroupDetail,
    handle: ({ caller, query }) => viewGroup(caller, query.groupId),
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
    description:
      'Fails with 409 and OFFSET_OUT_OF_RANGE if the target is outside a log or in the future, unless ' +
      '`clamp` is set. To apply the reset, pass the returned offsets to `POST /group/offsets`.',
    isReadOnly: true,
    query: GroupQuery,
    body: ResetRequest,
    authorize: onGroup('DESCRIBE'),
    response: ResetPreview,
    handle: ({ caller, query, body }) => previewReset(caller, query.groupId, body),
  }),
  jsonRoute({
    id: 'commitGroupOffsets',
    method: 'POST',
    path: '/group/offsets',
    tag: 'Groups',
    summary: 'Set the offsets of an empty group',
    description:
      'Commits exactly these offsets. Fails with 409 and NON_EMPTY_GROUP, OFFSET_OUT_OF_RANGE, or OFFSET_MOVED ' +
      'or PREVIEW_CHANGED if the preview no longer holds. After RESET_UNCONFIRMED, check the offsets.',
    query: GroupQuery,
    body: NewOffsets,
    authorize: onGroup('READ'),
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
    authorize: onGroup('DELETE'),
    response: OffsetResults,
    handle: ({ caller, query, body }) => deleteOffsets(caller, query.groupId, body.topics),
  }),
  jsonRoute({
    id: 'previewSkip',
    method: 'POST',
    path: '/group/skip/preview',
    tag: 'Groups',
    summary: 'Find the record that a skip would pass over',
    description: 'To apply the skip, pass it to `POST /group/skip`.',
    isReadOnly: true,
    query: GroupQuery,
    body: SkipSelection,
    worker: 'read',
    authorize: onGroup('DESCRIBE'),
    response: SkipPreview,
    handle: ({ caller, query, body }) => previewSkip(caller, query.groupId, body),
  }),
  jsonRoute({
    id: 'skipRecord',
    method: 'POST',
    path: '/group/skip',
    tag: 'Groups',
    summary: 'Skip a record as soon as the group is empty',
    description:
      'Fails with 409 and OFFSET_MOVED or RECORD_CHANGED if the preview no longer holds, or with ' +
      'NON_EMPTY_GROUP if the group is still active after `waitMs`. After SKIP_UNCONFIRMED, check the offset.',
    query: GroupQuery,
    body: SkipRequest,
    worker: 'write',
    authorize: onGroup('READ'),
    response: Empty,
    async handle({ caller, query, body, signal }) {
      await skipRecord(caller, query.groupId, body, signal);
      return {};
    },
  }),
];
