/** Previews, commits and deletes a group's offsets. */
import { partitionKey, topicsOf } from '../../../base/partition-key.ts';
import { fetchStoredOffsets } from '../../../client/admin/groups/group-lag.ts';
import {
  applyOffsetReset,
  checkGroupInactive,
  type OffsetTarget,
  planOffsetReset,
  suggestClamp,
} from '../../../client/admin/groups/offset-reset.ts';
import type { OffsetResult } from '../../../client/admin/offset-results.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { compareTopicPartitions, type TopicPartition } from '../../../client/consumer-protocol.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError, kafkaError, throwAsConflict } from '../../http/api-error.ts';
import {
  checkAnySucceeded,
  createBestEffortAdmin,
  parseInt64,
  toInt64,
  toProblem,
} from '../topics/partial-results.ts';
import { requireTopic, selectPartitions } from '../topics/topic-state.ts';
import { createGroupAdmin, offsetsAdminFor, requireGroup } from './group-state.ts';
import {
  MAX_OFFSETS,
  type NewOffsets,
  type OffsetResults,
  type ResetPreview,
  type ResetRequest,
  type ResetTarget,
  type TopicSelection,
} from './model.ts';

export async function previewReset(
  caller: Caller,
  groupId: string,
  request: ResetRequest,
): Promise<ResetPreview> {
  const target = toOffsetTarget(request.target);
  const group = await requireGroup(caller, groupId);
  const stored = await fetchStoredOffsets(offsetsAdminFor(caller, group.type), group);
  const selections = request.topics ?? topicsOf(stored).map((topic) => ({ topic }));
  const partitions = await resolvePartitions(caller, selections, { requireLeader: true });
  const options = { nowMs: caller.ports.clock.wallMs(), clamp: request.clamp };
  const plan = await planOffsetReset(caller.admin, partitions, target, stored, options)
    .catch((error: unknown) => suggestClamp(error, '"clamp": true'))
    .catch(throwAsConflict);
  return {
    offsets: plan.map(
      ({ topic, topicId, partition, current, requested, offset, startOffset, endOffset }) => ({
        topic,
        topicId,
        partition,
        committedOffset: toInt64(current),
        offset: String(offset),
        startOffset: String(startOffset),
        endOffset: String(endOffset),
        isClamped: requested !== offset,
      }),
    ),
    isActive: group.state !== 'Empty',
  };
}

export async function commitOffsets(
  caller: Caller,
  groupId: string,
  request: NewOffsets,
): Promise<OffsetResults> {
  const offsets = request.offsets.map(({ committedOffset, offset, ...partition }) => ({
    ...partition,
    current:
      typeof committedOffset === 'string' ? parseInt64('committedOffset', committedOffset) : committedOffset,
    offset: parseInt64('offset', offset),
  }));
  const type = await checkGroupInactive(caller.shared(createGroupAdmin), groupId);
  // A commit would recreate a deleted share or streams group as a classic group, and block its ID.
  if (type === null) throw kafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} does not exist`);
  await resolvePartitions(caller, toSelections(offsets), { requireLeader: true });
  const {
    admin,
    ports: { clock },
  } = caller;
  const clients = { admin, clock, groups: offsetsAdminFor(caller, type), group: { groupId, type } };
  return toResults(await applyOffsetReset(clients, offsets).catch(throwAsConflict));
}

export async function deleteOffsets(
  caller: Caller,
  groupId: string,
  topics: readonly TopicSelection[],
): Promise<OffsetResults> {
  const { type } = await requireGroup(caller, groupId);
  const groups = offsetsAdminFor(caller, type);
  const isShare = type === 'share';
  if (isShare && topics.some(({ partitions }) => partitions !== undefined))
    throw new ApiError(
      400,
      'INVALID_REQUEST',
      'The offsets of a share group can be deleted only for entire topics',
    );
  const partitions = await resolvePartitions(caller, topics, { requireLeader: false });
  return toResults(
    await (isShare
      ? groups.shareOffsets.delete(groupId, partitions)
      : groups.deleteOffsets(groupId, partitions)),
  );
}

/**
 * Returns the distinct partitions, sorted. Unknown and offline partitions are rejected here because the admin
 * client would retry them until its timeout.
 */
export async function resolvePartitions(
  caller: Caller,
  selections: readonly TopicSelection[],
  { requireLeader }: { readonly requireLeader: boolean },
): Promise<TopicPartition[]> {
  const metadata = await caller.shared(createBestEffortAdmin).metadata(topicsOf(selections));
  const resolved: TopicPartition[] = [];
  for (const [topic, entries] of Map.groupBy(selections, (selection) => selection.topic)) {
    const info = requireTopic(metadata, topic);
    const isEntire = entries.some(({ partitions }) => partitions === undefined);
    const selected = isEntire ? undefined : entries.flatMap(({ partitions }) => partitions ?? []);
    const offline = new Set(
      info.partitions.filter(({ leaderId }) => leaderId < 0).map((p) => p.partitionIndex),
    );
    for (const partition of selectPartitions(info, selected)) {
      if (requireLeader && offline.has(partition))
        throw kafkaError(
          ErrorCode.LEADER_NOT_AVAILABLE,
          `Partition ${partitionKey(topic, partition)} is offline; select only the other partitions`,
        );
      resolved.push({ topic, partition });
    }
    if (resolved.length > MAX_OFFSETS)
      throw new ApiError(400, 'INVALID_REQUEST', `Select at most ${MAX_OFFSETS} partitions`);
  }
  return resolved.sort(compareTopicPartitions);
}

function toSelections(partitions: readonly TopicPartition[]): TopicSelection[] {
  return partitions.map(({ topic, partition }) => ({ topic, partitions: [partition] }));
}

function toOffsetTarget(target: ResetTarget): OffsetTarget {
  if (target.to === 'timestamp') return { kind: 'time', timeMs: target.timestampMs };
  if (target.to === 'offset') return { kind: 'offset', offset: parseInt64('offset', target.offset) };
  if (target.to === 'shift')
    return { kind: 'shift', count: parseInt64('by', target.by, Number.MIN_SAFE_INTEGER) };
  return { kind: target.to };
}

function toResults(results: readonly OffsetResult[]): OffsetResults {
  checkAnySucceeded(results);
  return {
    results: results.map(({ topic, partition, error }) => ({
      topic,
      partition,
      error: error && toProblem(error),
    })),
  };
}
