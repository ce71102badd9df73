import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import { isOnlineDirectory } from '../../metadata/cluster/directory-id.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { hasDirectoryAssignment } from '../../metadata/features/metadata-version.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import { type ControllerContext, isActive, isDirectoryOnline, topicRules } from '../controller-context.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { ControllerResult } from '../controller-request.ts';
import { handleLogReports } from './log-reports.ts';
import { changePartition } from './partition-change.ts';

type Request = ControllerApis[typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS]['request'];
type Response = ControllerApis[typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS]['response'];

/**
 * Handles AssignReplicasToDirs (KIP-858), with which a broker reports the log directory of each replica. If
 * that directory failed before the assignment reached the controller, the replica is removed from the ISR.
 * The same API carries log reports, under any metadata version.
 */
export function* assignReplicasToDirs(
  context: ControllerContext,
  request: Request,
): Steps<ControllerResult<Response>> {
  const { image } = context.state;
  const errorResult = (errorCode: ErrorCode) => ({
    records: [],
    response: { throttleTimeMs: 0, errorCode, directories: [] },
  });
  const { replicaLogs = [] } = request;
  if (replicaLogs.length === 0 && !hasDirectoryAssignment(image.features.metadataVersion))
    return errorResult(ErrorCode.UNSUPPORTED_VERSION);
  const broker = image.cluster.broker(request.brokerId);
  if (broker?.epoch !== request.brokerEpoch) return errorResult(ErrorCode.STALE_BROKER_EPOCH);
  if (replicaLogs.length > 0) {
    if (request.directories.length > 0) return errorResult(ErrorCode.INVALID_REQUEST);
    return {
      records: yield* handleLogReports(context, broker, replicaLogs),
      response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, directories: [], acceptedLogs: true },
    };
  }
  const records: MetadataRecord[] = [];
  const directories = request.directories.map(({ id, topics }) => ({
    id,
    topics: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        errorCode: assignReplica(context, broker, { id, topicId, partitionIndex }, records),
      })),
    })),
  }));
  return { records, response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, directories } };
}

/** Assigns one replica to the directory `id` and appends the change record, if any, to `records`. */
function assignReplica(
  context: ControllerContext,
  broker: { readonly id: number; readonly logDirs: readonly Uuid[] },
  {
    id,
    topicId,
    partitionIndex,
  }: { readonly id: Uuid; readonly topicId: Uuid; readonly partitionIndex: number },
  records: MetadataRecord[],
): ErrorCode {
  const topic = context.state.image.topics.byId(topicId);
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
  const partition = topic.partition(partitionIndex);
  if (partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (!partition.replicas.includes(broker.id)) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const isOnline = isOnlineDirectory(id, broker.logDirs);
  const rules = topicRules(context, topic.name);
  const record = changePartition(
    topicId,
    partitionIndex,
    partition,
    {
      directories: new Map([[broker.id, id]]),
      isr: isOnline ? partition.isr : partition.isr.filter((replica) => replica !== broker.id),
    },
    {
      ...rules,
      // Only the loss of a replica may trigger an unclean election, not an ordinary directory assignment.
      election: isOnline ? 'online' : rules.election,
      isAcceptableLeader: (replica) => {
        if (!isActive(context, replica)) return false;
        // The image still has this broker's previous directory, so use the state of the reported one.
        return replica === broker.id ? isOnline : isDirectoryOnline(context, partition, replica);
      },
    },
  );
  if (record !== null) records.push(record);
  return ErrorCode.NONE;
}
