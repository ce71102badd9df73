import { ErrorCode } from '../../base/errors.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { METADATA_TOPIC_NAME, singlePartition } from './message-validation.ts';
import { reportableHighWatermark } from './fetch-handler.ts';
import type { Quorum } from '../quorum.ts';
import type { RaftApis, RaftRequest } from '../raft-api.ts';
import type { ReplicaProgress } from '../role-states.ts';
import { expireObservers } from '../roles/leader.ts';

type DescribeQuorumResponseBody = RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['responseInput'];
/** The first version that includes directory IDs and voter endpoints. */
const FIRST_VERSION_WITH_DIRECTORIES = 2;

/**
 * Reports the progress of every replica. Adding `wallClockOffsetMs` to one of the state machine's monotonic
 * times gives a wall-clock timestamp.
 */
export function handleDescribeQuorum(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.DESCRIBE_QUORUM>,
  wallClockOffsetMs: number,
): void {
  const { body, requestId } = request;
  const withDirectories = request.apiVersion >= FIRST_VERSION_WITH_DIRECTORIES;
  const respond = (responseBody: DescribeQuorumResponseBody): void =>
    quorum.emitMessage({
      type: 'respond',
      requestId,
      apiKey: ApiKey.DESCRIBE_QUORUM,
      body: responseBody,
      records: null,
      snapshot: null,
    });
  const partition = singlePartition(
    body.topics,
    (i) => body.topics[i]?.topicName ?? '',
    (partitionData) => partitionData.partitionIndex,
  );
  if (partition === null) return respond(unknownTopicsResponse(body));
  const state = quorum.leaderState;
  if (state === null) {
    const partitions = [partitionError(0, ErrorCode.NOT_LEADER_OR_FOLLOWER)];
    return respond({
      errorCode: ErrorCode.NONE,
      topics: [{ topicName: METADATA_TOPIC_NAME, partitions }],
    });
  }
  expireObservers(quorum, state);
  const describe = (progress: ReplicaProgress) => {
    const { replicaDirectoryId, ...replica } = describeReplica(quorum, progress, wallClockOffsetMs);
    return withDirectories ? { ...replica, replicaDirectoryId } : replica;
  };
  return respond({
    errorCode: ErrorCode.NONE,
    topics: [
      {
        topicName: METADATA_TOPIC_NAME,
        partitions: [
          {
            partitionIndex: 0,
            errorCode: ErrorCode.NONE,
            leaderId: quorum.leaderId,
            leaderEpoch: quorum.epoch,
            highWatermark: reportableHighWatermark(quorum),
            currentVoters: [...state.voters.values()].map(describe),
            observers: [...state.observers.values()].map(describe),
          },
        ],
      },
    ],
    ...(withDirectories
      ? {
          nodes: quorum.voters.voters.map(({ voterId, endpoints }) => ({
            nodeId: voterId,
            listeners: endpoints,
          })),
        }
      : {}),
  });
}

function unknownTopicsResponse({
  topics,
}: RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['request']): DescribeQuorumResponseBody {
  return {
    errorCode: ErrorCode.NONE,
    topics: topics.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions.map(({ partitionIndex }) =>
        partitionError(partitionIndex, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
      ),
    })),
  };
}

function partitionError(partitionIndex: number, errorCode: ErrorCode) {
  return {
    partitionIndex,
    errorCode,
    leaderId: -1,
    leaderEpoch: -1,
    highWatermark: -1,
    currentVoters: [],
    observers: [],
  };
}

function describeReplica(quorum: Quorum, progress: ReplicaProgress, wallClockOffsetMs: number) {
  const isSelf = progress.key.id === quorum.options.nodeId;
  // Monotonic times may be fractional, but timestamps are integers.
  const toTimestamp = (timeMs: number): number => (timeMs < 0 ? -1 : Math.round(timeMs + wallClockOffsetMs));
  return {
    replicaId: progress.key.id,
    // As in Kafka, the directory IDs of static voters are unknown.
    replicaDirectoryId: progress.key.directoryId,
    logEndOffset: isSelf ? quorum.log.endOffset : progress.endOffset,
    lastFetchTimestamp: toTimestamp(isSelf ? quorum.nowMs : progress.lastFetchMs),
    lastCaughtUpTimestamp: toTimestamp(isSelf ? quorum.nowMs : progress.lastCaughtUpMs),
  };
}
