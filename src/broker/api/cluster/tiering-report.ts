import type { TieredReplica } from '../../../protocol/extensions/tiered-replicas.ts';
import type { TieredReplicaStatus } from '../../../tiering/tiering-status.ts';

/** The alert OdradekRemoteUploadsOverdue has the same threshold. */
const MAX_UPLOAD_DELAY_MS = 15 * 60_000;

export function isUploadOverdue({ copyOverdueMs }: TieredReplicaStatus): boolean {
  return copyOverdueMs > MAX_UPLOAD_DELAY_MS;
}

export function reportTieredReplica(status: TieredReplicaStatus): TieredReplica {
  const { topic, partition, isLeader, isLoaded, localStartOffset, localBytes } = status;
  return {
    topic,
    partition,
    isLeader,
    localStartOffset,
    localBytes,
    remoteBytes: isLoaded ? status.remoteBytes : -1,
    uploadLagBytes: isLoaded ? status.copyLagBytes : -1,
    hasProblem: status.problem !== null || isUploadOverdue(status),
  };
}
