import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { ClientError, responseError } from '../../client-error.ts';
import type { TopicPartition } from '../../consumer-protocol.ts';
import { OFFSET_FETCH } from '../../group-apis.ts';
import type { BestEffortAdmin } from '../best-effort-admin.ts';
import { OFFSET_FETCH_MAX_VERSION } from '../group-admin.ts';
import { groupByTopic } from '../offset-results.ts';

/**
 * Returns the `partitionKey` of each partition whose offset an open transaction is about to commit. A
 * consumer cannot fetch that offset, and so does not start, until the transaction ends (KIP-447).
 * @param coordinator a broker that `admin` knows from an earlier call to `metadata`
 * @throws ClientError
 */
export async function findPendingCommits(
  admin: BestEffortAdmin,
  { groupId, coordinator }: { readonly groupId: string; readonly coordinator: number },
  partitions: readonly TopicPartition[],
): Promise<Set<string>> {
  if (partitions.length === 0) return new Set();
  // A request for all offsets would omit the partitions whose first commit is the pending one.
  const topics = groupByTopic(partitions, ({ partition }) => partition).map((topic) => ({
    name: topic.name,
    partitionIndexes: topic.partitions,
  }));
  const buildRequest = (version: number) =>
    version >= 8
      ? { groups: [{ groupId, topics }], requireStable: true }
      : { groupId, topics, groups: [], requireStable: version === 7 };
  const response = await admin.send(coordinator, OFFSET_FETCH, buildRequest, OFFSET_FETCH_MAX_VERSION);
  if (response instanceof ClientError) throw response;
  const result = response.groups[0] ?? response;
  if (result.errorCode !== ErrorCode.NONE)
    throw responseError(`fetch offsets of group ${groupId}`, result.errorCode);
  return new Set(
    result.topics.flatMap(({ name, partitions: results }) =>
      results
        .filter(({ errorCode }) => errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT)
        .map(({ partitionIndex }) => partitionKey(name, partitionIndex)),
    ),
  );
}
