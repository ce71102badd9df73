import { ErrorCode } from '../../../base/errors.ts';
import { MirroredOffsets } from '../../../coordinator/group/offsets/mirrored-offsets.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import type { CopiedGroup, OffsetCopy, OffsetCopyResult } from '../../../protocol/mirrors/offset-copy.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';

/** Runs on the coordinator of the request's groups and shards, and resolves once the writes are committed. */
export async function applyOffsetCopy(
  groups: GroupCoordinator,
  metadataCache: MetadataCache,
  request: OffsetCopy,
): Promise<OffsetCopyResult> {
  if (!metadataCache.hasPartition(GROUP_METADATA_TOPIC, 0))
    return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, conflicts: [] };
  const offsets = new MirroredOffsets(request);
  const results = await Promise.all(request.groups.map((group) => copyGroup(groups, offsets, group)));
  for (const partition of request.isPreview ? [] : request.clampedShards)
    results.push({ errorCode: await clampShard(groups, offsets, partition), conflicts: [] });
  return {
    errorCode: results.find(({ errorCode }) => errorCode !== ErrorCode.NONE)?.errorCode ?? ErrorCode.NONE,
    conflicts: results.flatMap(({ conflicts }) => conflicts),
  };
}

function copyGroup(
  groups: GroupCoordinator,
  offsets: MirroredOffsets,
  group: CopiedGroup,
): Promise<OffsetCopyResult> {
  return new Promise((resolve) => {
    groups.write(
      group.groupId,
      (shard) => shard.copyOffsets(offsets, group),
      (errorCode, conflicts) => resolve({ errorCode, conflicts: conflicts ?? [] }),
    );
  });
}

function clampShard(
  groups: GroupCoordinator,
  offsets: MirroredOffsets,
  partition: number,
): Promise<ErrorCode> {
  return new Promise<ErrorCode | null>((resolve) => {
    groups.writeToPartition(
      partition,
      ({ state }) => offsets.clamp(state),
      (errorCode, isComplete) =>
        resolve(errorCode === ErrorCode.NONE && isComplete !== true ? null : errorCode),
    );
  }).then((errorCode) => errorCode ?? clampShard(groups, offsets, partition));
}
