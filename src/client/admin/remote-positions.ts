import { partitionKeyOf } from '../../base/partition-key.ts';
import type { MetadataResponse } from '../../protocol/messages/metadata.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { OffsetSpec } from '../list-offsets.ts';
import type { BestEffortAdmin } from './best-effort-admin.ts';

/**
 * Returns the positions whose next record is known to be only in remote storage, without reading from there.
 * A position below the log start offset stands for that offset.
 */
export async function findRemotePositions<Position extends TopicPartition & { readonly offset: number }>(
  admin: BestEffortAdmin,
  metadata: MetadataResponse,
  positions: readonly Position[],
): Promise<Position[]> {
  admin.useBrokers(metadata);
  const { offsets: localStarts } = await admin.listOffsets(metadata, positions, OffsetSpec.EARLIEST_LOCAL);
  const localStartOf = (position: Position): number => localStarts.get(partitionKeyOf(position)) ?? 0;
  const notLocal = positions.filter((position) => Math.max(position.offset, 0) < localStartOf(position));
  const { offsets: starts } = await admin.listOffsets(metadata, notLocal, OffsetSpec.EARLIEST);
  return notLocal.filter((position) => (starts.get(partitionKeyOf(position)) ?? 0) < localStartOf(position));
}
