import { ErrorCode } from '../../../base/errors.ts';
import type { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../protocol/messages/offset-delete.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, errorResult, writeResult } from '../../runtime/coordinator-result.ts';
import { offsetTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';

export type OffsetDeleteResponseData = InputOf<typeof OffsetDeleteResponse>;

/**
 * Handles OffsetDelete. Offsets of topics that the group subscribes to are not deleted. The caller must have
 * checked that the partitions exist.
 */
export function deleteOffsets(
  state: GroupState,
  request: OffsetDeleteRequest,
): CoordinatorResult<OffsetDeleteResponseData> {
  const { groupId } = request;
  const group = state.groups.get(groupId);
  if (group === undefined) return errorResult(ErrorCode.GROUP_ID_NOT_FOUND);
  const groupError = group.validateOffsetDelete();
  if (groupError !== ErrorCode.NONE) return errorResult(groupError);
  const records: CoordinatorRecord[] = [];
  const topics = request.topics.map(({ name, partitions }) => {
    const subscribed = group.isSubscribedTo(name);
    return {
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        const key = { groupId, topic: name, partition: partitionIndex };
        if (subscribed) return { partitionIndex, errorCode: ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC };
        const exists = state.offsets.get(key) !== undefined || state.offsets.hasPending(key);
        if (exists) records.push(offsetTombstone(key));
        return { partitionIndex, errorCode: ErrorCode.NONE };
      }),
    };
  });
  return writeResult(records, { errorCode: ErrorCode.NONE, topics });
}

/**
 * Appends tombstones for a group's committed and pending transactional offsets until `records` has
 * `maxRecords` entries. Returns true if the tombstones cover all of the group's offsets.
 */
export function addOffsetTombstones(
  state: GroupState,
  groupId: string,
  { records, maxRecords }: { readonly records: CoordinatorRecord[]; readonly maxRecords: number },
): boolean {
  for (const [topic, partitions] of state.offsets.groupOffsets(groupId) ?? []) {
    for (const partition of partitions.keys()) {
      if (records.length >= maxRecords) return false;
      records.push(offsetTombstone({ groupId, topic, partition }));
    }
  }
  for (const key of state.offsets.pendingKeysFor(groupId)) {
    // The tombstone for the committed offset also removes the pending one.
    if (state.offsets.get(key) !== undefined) continue;
    if (records.length >= maxRecords) return false;
    records.push(offsetTombstone(key));
  }
  return true;
}
