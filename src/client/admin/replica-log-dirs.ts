import { ErrorCode } from '../../base/errors.ts';
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../../protocol/messages/alter-replica-log-dirs.ts';
import { defineCall } from '../apis.ts';
import { type ClientError, responseError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import type { Admin } from './admin.ts';

const ALTER_REPLICA_LOG_DIRS = defineCall(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse);

/** The log directory that a replica should be in. */
export interface ReplicaLogDir extends TopicPartition {
  readonly broker: number;
  readonly path: string;
}

/**
 * Moves a replica to another log directory of its broker (KIP-113). A broker that has no such replica
 * responds with REPLICA_NOT_AVAILABLE, and uses the directory if it creates the replica later.
 * @returns null on success
 * @throws ClientError if the broker does not respond
 */
export async function alterReplicaLogDir(admin: Admin, replica: ReplicaLogDir): Promise<ClientError | null> {
  const { topic, partition, broker, path } = replica;
  const dirs = [{ path, topics: [{ name: topic, partitions: [partition] }] }];
  const { results } = await admin.request(ALTER_REPLICA_LOG_DIRS, () => ({ dirs }), broker);
  const errorCode = results[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
  if (errorCode === ErrorCode.NONE) return null;
  return responseError(`move ${topic}:${partition} to ${path} on broker ${broker}`, errorCode);
}
