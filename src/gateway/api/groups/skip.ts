/** Previews and applies the skip of a record. */
import { applySkip, planSkip, type SkipTarget } from '../../../client/admin/groups/record-skip.ts';
import type { Caller } from '../../auth/caller.ts';
import { throwAsConflict } from '../../http/api-error.ts';
import { createBestEffortAdmin, parseInt64, toInt64 } from '../topics/partial-results.ts';
import { resolvePartitions } from './group-offsets.ts';
import { offsetsAdminFor, requireGroup } from './group-state.ts';
import type { SkipPartition, SkipPreview, SkipRequest, SkipSelection } from './model.ts';

export async function previewSkip(
  caller: Caller,
  groupId: string,
  { offset, ...partition }: SkipSelection,
): Promise<SkipPreview> {
  const target = await targetOf(caller, groupId, partition);
  const recordOffset = offset === undefined ? undefined : parseInt64('offset', offset);
  const { nextOffset, redeliveredRecords, ...skip } = await planSkip(target, partition, recordOffset).catch(
    throwAsConflict,
  );
  return {
    skip: {
      ...skip,
      committedOffset: toInt64(skip.committedOffset),
      recordOffset: String(skip.recordOffset),
    },
    nextOffset: String(nextOffset),
    redeliveredRecords: toInt64(redeliveredRecords),
  };
}

export async function skipRecord(
  caller: Caller,
  groupId: string,
  { skip, waitMs = 0 }: SkipRequest,
  signal: AbortSignal,
): Promise<void> {
  const parsed = {
    ...skip,
    committedOffset:
      skip.committedOffset === null ? null : parseInt64('committedOffset', skip.committedOffset),
    recordOffset: parseInt64('recordOffset', skip.recordOffset),
  };
  await applySkip(await targetOf(caller, groupId, skip), parsed, waitMs, signal).catch(throwAsConflict);
}

async function targetOf(
  caller: Caller,
  groupId: string,
  { topic, partition }: SkipPartition,
): Promise<SkipTarget> {
  const group = await requireGroup(caller, groupId);
  await resolvePartitions(caller, [{ topic, partitions: [partition] }], { requireLeader: true });
  return { admin: caller.shared(createBestEffortAdmin), groups: offsetsAdminFor(caller, group.type), group };
}
