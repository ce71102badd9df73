import { ZERO_UUID } from '../../base/uuid.ts';
import type { TieredReplicaStatus } from '../../tiering/tiering-status.ts';

/** Returns the status of a healthy leader of `a-0`, with `changes` applied. */
export function tieredReplica(changes: Partial<TieredReplicaStatus> = {}): TieredReplicaStatus {
  return {
    topic: 'a',
    topicId: ZERO_UUID,
    partition: 0,
    isLeader: true,
    isLoaded: true,
    logStartOffset: 0,
    localStartOffset: 50,
    uploadedEndOffset: 60,
    localBytes: 30,
    remoteBytes: 100,
    remoteSegments: 5,
    copyLagBytes: 20,
    copyLagSegments: 1,
    copyOverdueMs: 0,
    deleteLagBytes: 0,
    deleteLagSegments: 0,
    problem: null,
    ...changes,
  };
}
