import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  maybeTransition,
  validateVoterOnlyRequest,
  isAddressedToLocalVoter,
  hasValidClusterId,
  isLocalReplica,
  leaderNodeEndpoints,
  METADATA_TOPIC_NAME,
  singleNamedPartition,
  handlePartitionResponse,
  type CommonResponseResult,
} from './message-validation.ts';
import type { Quorum } from '../quorum.ts';
import type { RaftApis, RaftRequest } from '../raft-api.ts';
import type { SentRequest } from '../request-manager.ts';
import { send, voterDestination } from './send-request.ts';
import { successionBackoffMs } from '../timeouts.ts';
import type { Endpoint, ReplicaKey } from '../voter-set.ts';

type EpochResponseBody = RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['responseInput'];
type BeginEpochPartition =
  RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['request']['topics'][number]['partitions'][number];
type EndEpochPartition =
  RaftApis[typeof ApiKey.END_QUORUM_EPOCH]['request']['topics'][number]['partitions'][number];

/** The fields common to BeginQuorumEpoch and EndQuorumEpoch requests. */
interface EpochRequestBody<P> {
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
  handleEpochRequest<BeginEpochPartition>(quorum, request, ({ voterDirectoryId }) =>
    isAddressedToLocalVoter(quorum, body.voterId, voterDirectoryId)
      ? ErrorCode.NONE
      : ErrorCode.INVALID_VOTER_KEY,
  );
}

/** Handles EndQuorumEpoch, in which the leader resigns and lists its preferred successors. */
export function handleEndQuorumEpoch(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.END_QUORUM_EPOCH>,
): void {
  handleEpochRequest<EndEpochPartition>(quorum, request, (partition) => {
    const { role } = quorum;
    if (role.name === 'follower' && role.leaderId === partition.leaderId) {
      const { nowMs, options } = quorum;
      const successors = successorsOf(partition);
      const rank = successors.findIndex(({ id, directoryId }) => isLocalReplica(quorum, id, directoryId));
      // Stagger the elections by rank, so that the most up-to-date voter is likely to win without a split
      // vote.
      role.fetchDeadlineMs = nowMs + successionBackoffMs(rank, successors.length, options.timeouts);
    }
    return ErrorCode.NONE;
  });
}

/** Returns the preferred successors in priority order. Older request versions carry no directory IDs. */
function successorsOf({ preferredCandidates, preferredSuccessors }: EndEpochPartition): ReplicaKey[] {
  if (preferredCandidates.length === 0)
    return preferredSuccessors.map((id) => ({ id, directoryId: ZERO_UUID }));
  return preferredCandidates.map((candidate) => ({
    id: candidate.candidateId,
    directoryId: candidate.candidateDirectoryId,
  }));
}

/**
 * Validates a BeginQuorumEpoch or EndQuorumEpoch request, applies its leader and epoch, and responds.
 * @param handlePartition API-specific handling, called only if the common checks pass
 */
function handleEpochRequest<P extends BeginEpochPartition | EndEpochPartition>(
  quorum: Quorum,
  request: {
    readonly requestId: number;
    readonly apiKey: typeof ApiKey.BEGIN_QUORUM_EPOCH | typeof ApiKey.END_QUORUM_EPOCH;
    readonly body: EpochRequestBody<P>;
  },
  handlePartition: (partition: P) => ErrorCode,
): void {
  const { requestId, apiKey, body } = request;
  const response = processEpochRequest(quorum, body, handlePartition);
  quorum.emitMessage({ type: 'respond', requestId, apiKey, body: response, records: null, snapshot: null });
}

function processEpochRequest<P extends BeginEpochPartition | EndEpochPartition>(
  quorum: Quorum,
  body: EpochRequestBody<P>,
  handlePartition: (partition: P) => ErrorCode,
): EpochResponseBody {
  if (!hasValidClusterId(quorum, body.clusterId))
    return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, topics: [] };
  const partition = singleNamedPartition(body.topics);
  if (partition === null) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] };
  const { leaderId, leaderEpoch: epoch } = partition;
  const errorCode = validateVoterOnlyRequest(quorum, leaderId, epoch);
  if (errorCode !== ErrorCode.NONE) return buildEpochResponse(quorum, errorCode);
  const endpoints = endpointsOrDefault(quorum, leaderId, body.leaderEndpoints);
  if (!maybeTransition(quorum, { leaderId, epoch, endpoints }))
    return buildEpochResponse(quorum, ErrorCode.INVALID_REQUEST);
  return buildEpochResponse(quorum, handlePartition(partition));
}

/** Older request versions carry no leader endpoints, so fall back to the voter set. */
function endpointsOrDefault(
  quorum: Quorum,
  leaderId: number,
  endpoints: readonly Endpoint[],
): readonly Endpoint[] {
  return endpoints.length > 0 ? endpoints : quorum.voters.endpointsOf(leaderId);
}

function buildEpochResponse(quorum: Quorum, errorCode: ErrorCode): EpochResponseBody {
  const { leaderId, epoch: leaderEpoch } = quorum;
  return {
    errorCode: ErrorCode.NONE,
    topics: [
      {
        topicName: METADATA_TOPIC_NAME,
        partitions: [{ partitionIndex: 0, errorCode, leaderId, leaderEpoch }],
      },
    ],
    nodeEndpoints: leaderNodeEndpoints(quorum),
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
export function handleEpochResponse(
  quorum: Quorum,
  sent: SentRequest,
  body:
    | RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['response']
    | RaftApis[typeof ApiKey.END_QUORUM_EPOCH]['response'],
): CommonResponseResult {
  if (body.errorCode !== ErrorCode.NONE) return 'failed';
  const partition = singleNamedPartition(body.topics);
  if (partition === null) return 'failed';
  const { errorCode } = partition;
  const result = handlePartitionResponse(quorum, errorCode, partition, body.nodeEndpoints);
  if (result !== 'unhandled') return result;
  if (errorCode !== ErrorCode.NONE) return 'failed';
  const { role } = quorum;
  if (role.name === 'resigned' && sent.apiKey === ApiKey.END_QUORUM_EPOCH)
    role.unacknowledged.delete(sent.destination.id);
  return 'done';
}
