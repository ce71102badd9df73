import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { groupByTopic } from '../../../client/admin/offset-results.ts';
import { LIST_OFFSETS } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { TopicPartition } from '../../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import { type ClusterView, orClientError, VIEW_TIMEOUT_MS } from './cluster-view.ts';

/** Before version 7, a broker takes `MAX_TIMESTAMP` for a time and returns the first record. */
const LIST_MAX_TIMESTAMPS = { ...LIST_OFFSETS, minVersion: 7 };

export interface FoundOffset {
  readonly offset: number;
  readonly timestampMs: number;
}

/** Returns offsets by `partitionKey`, leaving out the partitions that have an error or no matching record. */
export async function listLeaderOffsets(
  view: ClusterView,
  leader: number,
  partitions: readonly TopicPartition[],
  timestamp: number,
): Promise<Map<string, FoundOffset>> {
  const offsets = new Map<string, FoundOffset>();
  if (partitions.length === 0) return offsets;
  const topics = groupByTopic(partitions, ({ partition }) => ({ partitionIndex: partition, timestamp }));
  const request = { replicaId: -1, topics, timeoutMs: VIEW_TIMEOUT_MS, estimatesRemote: true };
  const call = timestamp === OffsetSpec.MAX_TIMESTAMP ? LIST_MAX_TIMESTAMPS : LIST_OFFSETS;
  const response = await orClientError(view.admin.request(call, () => request, leader));
  for (const topic of response instanceof ClientError ? [] : response.topics)
    for (const { partitionIndex, errorCode, offset, timestamp: found } of topic.partitions)
      if (errorCode === ErrorCode.NONE && offset >= 0)
        offsets.set(partitionKey(topic.name, partitionIndex), { offset, timestampMs: Number(found) });
  return offsets;
}
