import { ErrorCode } from '../base/errors.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { METADATA_TOPIC_NAME, onlyPartition } from './checks.ts';
import { toldHighWatermark } from './fetch-serving.ts';
import type { Quorum } from './quorum.ts';
import type { RaftApis, RaftRequest } from './raft-api.ts';
import type { ReplicaProgress } from './role-states.ts';
import { forgetObservers } from './roles/leader.ts';

type QuorumAnswer = RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['responseInput'];
/** The first version that includes directory IDs and voter endpoints. */
const FIRST_VERSION_WITH_DIRECTORIES = 2;

/**
 * Reports the progress of every replica. `wallClockOffsetMs` converts the machine's monotonic times to
 * wall-clock timestamps.
 */
export function handleDescribeQuorum(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.DESCRIBE_QUORUM>,
  wallClockAheadMs: number,
): void {
  const { body, requestId } = request;
  const withDirectories = request.apiVersion >= FIRST_VERSION_WITH_DIRECTORIES;
  const answer = (content: QuorumAnswer): void =>
    quorum.emitMessage({
      type: 'answer',
      requestId,
      apiKey: ApiKey.DESCRIBE_QUORUM,
      body: content,
      records: null,
      snapshot: null,
    });
  const partition = onlyPartition(
    body.topics,
    (i) => body.topics[i]?.topicName ?? '',
    (one) => one.partitionIndex,
  );
  if (partition === null) return answer(unknownTopics(body));
  const state = quorum.leading;
  if (state === null) {
    const partitions = [unknownPartition(0, ErrorCode.NOT_LEADER_OR_FOLLOWER)];
    return answer({
      errorCode: ErrorCode.NONE,
      topics: [{ topicName: METADATA_TOPIC_NAME, partitions }],
    });
  }
  forgetObservers(quorum, state);
  const describe = (progress: ReplicaProgress) => {
    const { replicaDirectoryId, ...replica } = describeReplica(quorum, progress, wallClockAheadMs);
    return withDirectories ? { ...replica, replicaDirectoryId } : replica;
  };
  return answer({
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
            highWatermark: toldHighWatermark(quorum),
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

function unknownTopics({ topics }: RaftApis[typeof ApiKey.DESCRIBE_QUORUM]['request']): QuorumAnswer {
  return {
    errorCode: ErrorCode.NONE,
    topics: topics.map(({ topicName, partitions }) => ({
      topicName,
      partitions: partitions.map(({ partitionIndex }) =>
        unknownPartition(partitionIndex, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
      ),
    })),
  };
}

function unknownPartition(partitionIndex: number, errorCode: ErrorCode) {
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

function describeReplica(quorum: Quorum, progress: ReplicaProgress, wallClockAheadMs: number) {
  const isSelf = progress.key.id === quorum.options.nodeId;
  // Monotonic times may be fractional, but timestamps are integers.
  const wall = (timeMs: number): number => (timeMs < 0 ? -1 : Math.round(timeMs + wallClockAheadMs));
  return {
    replicaId: progress.key.id,
    // As in Kafka, the directory IDs of static voters are unknown.
    replicaDirectoryId: progress.key.directoryId,
    logEndOffset: isSelf ? quorum.log.endOffset : progress.endOffset,
    lastFetchTimestamp: wall(isSelf ? quorum.nowMs : progress.lastFetchMs),
    lastCaughtUpTimestamp: wall(isSelf ? quorum.nowMs : progress.lastCaughtUpMs),
  };
}
