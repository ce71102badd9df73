/**
 * AlterReplicaLogDirs, versions 1–2: moves replicas between the log directories of this broker (KIP-113).
 */
import { ErrorCode } from '../../../base/errors.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from '../../../protocol/messages/alter-replica-log-dirs.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { ReplicaMoves } from '../../replicas/replica-moves.ts';
import type { Services } from '../services.ts';

export function alterReplicaLogDirsApi(services: Services, moves: ReplicaMoves): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_REPLICA_LOG_DIRS,
    minVersion: 1,
    maxVersion: 2,
    request: AlterReplicaLogDirsRequest,
    response: AlterReplicaLogDirsResponse,
    handle(context, request) {
      const canAlter = services.authorizer.authorize(
        context,
        AclOperation.ALTER,
        ResourceType.CLUSTER,
        CLUSTER_RESOURCE,
      );
      // If a replica is listed twice, the last directory wins and the response has a single entry for it.
      const requestedDirs = new Map<string, Map<number, string>>();
      for (const { path, topics } of request.dirs) {
        for (const { name, partitions } of topics) {
          const dirByPartition = requestedDirs.get(name) ?? new Map<number, string>();
          requestedDirs.set(name, dirByPartition);
          for (const partition of partitions) dirByPartition.set(partition, path);
        }
      }
      context.respond({
        throttleTimeMs: 0,
        results: [...requestedDirs].map(([topicName, dirByPartition]) => ({
          topicName,
          partitions: [...dirByPartition].map(([partitionIndex, path]) => ({
            partitionIndex,
            errorCode: canAlter
              ? moves.move(topicName, partitionIndex, path)
              : ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
          })),
        })),
      });
    },
  });
}
