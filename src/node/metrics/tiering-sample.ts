import type { Steps } from '../../base/steps.ts';
import type { TieredReplicaStatus, TieringProblem, TieringStatus } from '../../tiering/tiering-status.ts';

const REPLICAS_PER_STEP = 256;
const SUMMED = [
  'localBytes',
  'remoteBytes',
  'remoteSegments',
  'copyLagBytes',
  'copyLagSegments',
  'deleteLagBytes',
  'deleteLagSegments',
] as const;

export type TieredTopicSample = Record<(typeof SUMMED)[number] | 'copyOverdueMs', number>;

export interface TieringSample extends Pick<TieringStatus, 'counters' | 'cache' | 'deletedTopicBytes'> {
  /** Covers only the partitions that this broker leads, so that sums over the cluster count each once. */
  readonly topics: ReadonlyMap<string, TieredTopicSample>;
  /** Replica counts. */
  readonly problems: Readonly<Record<TieringProblem['kind'], number>>;
  readonly loadingReplicas: number;
}

export function* sampleTiering(status: TieringStatus): Steps<TieringSample> {
  const topics = new Map<string, TieredTopicSample>();
  const problems = { store: 0, metadata: 0, local: 0, missing: 0, read: 0 };
  let loadingReplicas = 0;
  let visited = 0;
  for (const replica of status.replicas()) {
    if (replica.problem !== null) problems[replica.problem.kind]++;
    if (!replica.isLoaded) loadingReplicas++;
    else if (replica.isLeader) addLeader(topics, replica);
    if (++visited % REPLICAS_PER_STEP === 0) yield;
  }
  const { counters, cache, deletedTopicBytes } = status;
  return { topics, problems, loadingReplicas, counters, cache, deletedTopicBytes };
}

function addLeader(topics: Map<string, TieredTopicSample>, replica: TieredReplicaStatus): void {
  const sample = topics.get(replica.topic);
  if (sample === undefined) {
    topics.set(replica.topic, { ...replica });
    return;
  }
  for (const field of SUMMED) sample[field] += replica[field];
  sample.copyOverdueMs = Math.max(sample.copyOverdueMs, replica.copyOverdueMs);
}
