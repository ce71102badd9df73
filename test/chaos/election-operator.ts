import type { Admin } from '../../src/client/admin/admin.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import type { AmbiguousElection } from '../../src/controller/partitions/unclean-recovery.ts';

/**
 * Runs the unclean elections that the controller has asked for, which can happen when all replicas of a
 * partition crash (docs/guides/recovery.md). Skips requests from an earlier leader epoch, and partitions
 * with a replica that is down.
 * @returns the partitions that got a leader
 */
export async function runRequestedElections(
  admin: Admin,
  requests: readonly Pick<AmbiguousElection, 'partition' | 'leaderEpoch'>[],
): Promise<string[]> {
  if (requests.length === 0) return [];
  const live = new Set((await admin.describeCluster()).brokers.map(({ nodeId }) => nodeId));
  const due = (await admin.describeTopics(null)).flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ replicas }) => replicas.every((id) => live.has(id)))
      .filter(({ partition, leaderEpoch }) =>
        requests.some(
          (request) => request.partition === `${topic}-${partition}` && request.leaderEpoch === leaderEpoch,
        ),
      )
      .map(({ partition }) => ({ topic, partition })),
  );
  const results = await electLeaders(admin, 'unclean', due);
  return results.filter(({ isElected }) => isElected).map(({ topic, partition }) => `${topic}-${partition}`);
}
