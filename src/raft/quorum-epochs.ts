import { ErrorCode } from '../base/errors.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import {
  adopt,
  checkVoterOnly,
  isMeantForThis,
  isOwnCluster,
  isThisReplica,
  leaderNode,
  METADATA_TOPIC_NAME,
  onlyNamedPartition,
  readLeader,
  type Reading,
} from './checks.ts';
import type { Quorum } from './quorum.ts';
import type { RaftApis, RaftRequest } from './raft-api.ts';
import type { SentRequest } from './requests.ts';
import { send, voterDestination } from './sending.ts';
import { successionBackoffMs } from './timeouts.ts';
import type { Endpoint, ReplicaKey } from './voter-set.ts';

type EpochAnswer = RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['responseInput'];
type BegunPartition =
  RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['request']['topics'][number]['partitions'][number];
type EndedPartition =
  RaftApis[typeof ApiKey.END_QUORUM_EPOCH]['request']['topics'][number]['partitions'][number];

/** The fields common to BeginQuorumEpoch and EndQuorumEpoch requests. */
interface SenderBody<P> {
  readonly clusterId: string | null;
  readonly topics: readonly { readonly topicName: string; readonly partitions: readonly P[] }[];
  readonly leaderEndpoints: readonly Endpoint[];
}

/** Handles BeginQuorumEpoch, in which the sender announces that it leads the epoch. */
export function handleBeginQuorumEpoch(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.BEGIN_QUORUM_EPOCH>,
): void {
  const { body } = request;
  answerSender<BegunPartition>(quorum, request, ({ voterDirectoryId }) =>
    isMeantForThis(quorum, body.voterId, voterDirectoryId) ? ErrorCode.NONE : ErrorCode.INVALID_VOTER_KEY,
  );
}

/** Handles EndQuorumEpoch, in which the leader resigns and lists its preferred successors. */
export function handleEndQuorumEpoch(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.END_QUORUM_EPOCH>,
): void {
  answerSender<EndedPartition>(quorum, request, (partition) => {
    const { role } = quorum;
    if (role.name === 'follower' && role.leaderId === partition.leaderId) {
      const { nowMs, options } = quorum;
      const successors = successorsOf(partition);
      const place = successors.findIndex(({ id, directoryId }) => isThisReplica(quorum, id, directoryId));
      role.fetchDeadlineMs = nowMs + successionBackoffMs(place, successors.length, options.timeouts);
    }
    return ErrorCode.NONE;
  });
}

/** Returns the preferred successors in priority order. Older request versions carry no directory IDs. */
function successorsOf({ preferredCandidates, preferredSuccessors }: EndedPartition): ReplicaKey[] {
  if (preferredCandidates.length === 0)
    return preferredSuccessors.map((id) => ({ id, directoryId: ZERO_UUID }));
  return preferredCandidates.map((one) => ({ id: one.candidateId, directoryId: one.candidateDirectoryId }));
}

/**
 * Validates a BeginQuorumEpoch or EndQuorumEpoch request, applies its leader and epoch, and responds.
 * @param handlePartition API-specific handling, called only if the common checks pass
 */
function answerSender<P extends BegunPartition | EndedPartition>(
  quorum: Quorum,
  request: {
    readonly requestId: number;
    readonly apiKey: typeof ApiKey.BEGIN_QUORUM_EPOCH | typeof ApiKey.END_QUORUM_EPOCH;
    readonly body: SenderBody<P>;
  },
  act: (partition: P) => ErrorCode,
): void {
  const { requestId, apiKey, body } = request;
  const answer = answerTo(quorum, body, act);
  quorum.emitMessage({ type: 'answer', requestId, apiKey, body: answer, records: null, snapshot: null });
}

function answerTo<P extends BegunPartition | EndedPartition>(
  quorum: Quorum,
  body: SenderBody<P>,
  act: (partition: P) => ErrorCode,
): EpochAnswer {
  if (!isOwnCluster(quorum, body.clusterId))
    return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, topics: [] };
  const partition = onlyNamedPartition(body.topics);
  if (partition === null) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] };
  const { leaderId, leaderEpoch: epoch } = partition;
  const errorCode = checkVoterOnly(quorum, leaderId, epoch);
  if (errorCode !== ErrorCode.NONE) return epochAnswer(quorum, errorCode);
  const endpoints = toldEndpoints(quorum, leaderId, body.leaderEndpoints);
  if (!adopt(quorum, { leaderId, epoch, endpoints })) return epochAnswer(quorum, ErrorCode.INVALID_REQUEST);
  return epochAnswer(quorum, act(partition));
}

function toldEndpoints(
  quorum: Quorum,
  leaderId: number,
  endpoints: readonly Endpoint[],
): readonly Endpoint[] {
  return endpoints.length > 0 ? endpoints : quorum.voters.endpointsOf(leaderId);
}

function epochAnswer(quorum: Quorum, errorCode: ErrorCode): EpochAnswer {
  const { leaderId, epoch: leaderEpoch } = quorum;
  return {
    errorCode: ErrorCode.NONE,
    topics: [
      {
        topicName: METADATA_TOPIC_NAME,
        partitions: [{ partitionIndex: 0, errorCode, leaderId, leaderEpoch }],
      },
    ],
    nodeEndpoints: leaderNode(quorum),
  };
}

/** Announces this node's leadership to a voter. */
export function sendBeginQuorumEpoch(quorum: Quorum, voterId: number): void {
  const destination = voterDestination(quorum, voterId);
  if (destination === null) return;
  const { options } = quorum;
  send(quorum, destination, {
    apiKey: ApiKey.BEGIN_QUORUM_EPOCH,
    body: {
      clusterId: options.clusterId,
      voterId,
      topics: [
        {
          topicName: METADATA_TOPIC_NAME,
          partitions: [
            {
              partitionIndex: 0,
              voterDirectoryId: quorum.voters.get(voterId)?.voterDirectoryId ?? ZERO_UUID,
              leaderId: options.nodeId,
              leaderEpoch: quorum.epoch,
            },
          ],
        },
      ],
      leaderEndpoints: options.endpoints,
    },
  });
}

/** Announces this node's resignation to a voter. */
export function sendEndQuorumEpoch(quorum: Quorum, voterId: number, successors: readonly ReplicaKey[]): void {
  const destination = voterDestination(quorum, voterId);
  if (destination === null) return;
  const { options } = quorum;
  send(quorum, destination, {
    apiKey: ApiKey.END_QUORUM_EPOCH,
    body: {
      clusterId: options.clusterId,
      topics: [
        {
          topicName: METADATA_TOPIC_NAME,
          partitions: [
            {
              partitionIndex: 0,
              leaderId: options.nodeId,
              leaderEpoch: quorum.epoch,
              preferredSuccessors: successors.map(({ id }) => id),
              preferredCandidates: successors.map(({ id, directoryId }) => ({
                candidateId: id,
                candidateDirectoryId: directoryId,
              })),
            },
          ],
        },
      ],
      leaderEndpoints: options.endpoints,
    },
  });
}

/** Handles a BeginQuorumEpoch or EndQuorumEpoch response. */
export function readEpochAnswer(
  quorum: Quorum,
  sent: SentRequest,
  body:
    | RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['response']
    | RaftApis[typeof ApiKey.END_QUORUM_EPOCH]['response'],
): Reading {
  if (body.errorCode !== ErrorCode.NONE) return 'failed';
  const partition = onlyNamedPartition(body.topics);
  if (partition === null) return 'failed';
  const { errorCode } = partition;
  const reading = readLeader(quorum, errorCode, partition, body.nodeEndpoints);
  if (reading !== 'read') return reading;
  if (errorCode !== ErrorCode.NONE) return 'failed';
  const { role } = quorum;
  if (role.name === 'leader' && sent.apiKey === ApiKey.BEGIN_QUORUM_EPOCH) {
    const progress = role.voters.get(sent.destination.id);
    if (progress !== undefined) progress.hasAcknowledged = true;
  }
  if (role.name === 'resigned' && sent.apiKey === ApiKey.END_QUORUM_EPOCH)
    role.unacknowledged.delete(sent.destination.id);
  return 'done';
}
