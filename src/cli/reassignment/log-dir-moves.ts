import { ErrorCode } from '../../base/errors.ts';
import { alterReplicaLogDir, type ReplicaLogDir } from '../../client/admin/replica-log-dirs.ts';
import type { Session } from '../session.ts';

/**
 * Starts moving replicas to the given log directories, without waiting for the copies.
 * @throws ClientError at the first directory that a broker rejects
 */
export async function moveToLogDirs(session: Session, logDirs: readonly ReplicaLogDir[]): Promise<void> {
  for (const logDir of logDirs) {
    const error = await alterReplicaLogDir(session.admin, logDir);
    // The broker will create the replica in that directory.
    if (error !== null && error.errorCode !== ErrorCode.REPLICA_NOT_AVAILABLE) throw error;
  }
}
