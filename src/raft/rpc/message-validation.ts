import { ErrorCode } from '../../base/errors.ts';
import { METADATA_TOPIC_ID, type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { NO_NODE } from '../election-state.ts';
import type { Quorum } from '../quorum.ts';
import type { Endpoint } from '../voter-set.ts';

/** The metadata topic, which has the single partition 0. */
export const METADATA_TOPIC_NAME = '__cluster_metadata';

/** Above this epoch, a request may increase the local epoch only by a limited amount. */
const HIGH_EPOCH = 2 ** 30;
const MAX_HIGH_EPOCH_INCREASE = 1_000;

/** Returns the message's only partition if it is the metadata partition, and null otherwise. */
export function singlePartition<P>(
  topics: readonly { readonly partitions: readonly P[] }[],
  nameOf: (index: number) => string,
  indexOf: (partition: P) => number,
): P | null {
  const [topic] = topics;
  if (topics.length !== 1 || topic === undefined || topic.partitions.length !== 1) return null;
  const [partition] = topic.partitions;
  if (partition === undefined || indexOf(partition) !== 0) return null;
  const name = nameOf(0);
  return name === METADATA_TOPIC_NAME || name === METADATA_TOPIC_ID ? partition : null;
}

/** `singlePartition` for messages that use the field names `topicName` and `partitionIndex`. */
export function singleNamedPartition<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly topicName: string; readonly partitions: readonly P[] }[],
): P | null {
  return singlePartition(
    topics,
    (i) => topics[i]?.topicName ?? '',
    (partition) => partition.partitionIndex,
  );
}

/** Whether the replica key identifies this node. A zero directory ID matches any directory. */
export function isLocalReplica(quorum: Quorum, id: number, directoryId: Uuid): boolean {
  const { options } = quorum;
  return id === options.nodeId && (directoryId === ZERO_UUID || directoryId === options.directoryId);
}

/** Whether a request is addressed to this voter. A request without a voter ID matches any voter. */
export function isAddressedToLocalVoter(quorum: Quorum, voterId: number, directoryId: Uuid): boolean {
  return voterId === NO_NODE || isLocalReplica(quorum, voterId, directoryId);
}

/** A request without a cluster ID matches any cluster. */
export function hasValidClusterId(quorum: Quorum, clusterId: string | null): boolean {
  return clusterId === null || clusterId === quorum.options.clusterId;
}

/** Validates a request that only the leader of `requestEpoch` may handle. */
export function validateLeaderOnlyRequest(quorum: Quorum, requestEpoch: number): ErrorCode {
  if (requestEpoch < quorum.epoch) return ErrorCode.FENCED_LEADER_EPOCH;
  if (requestEpoch > quorum.epoch) return ErrorCode.UNKNOWN_LEADER_EPOCH;
  if (quorum.leaderState === null) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (quorum.isShuttingDown) return ErrorCode.BROKER_NOT_AVAILABLE;
  return ErrorCode.NONE;
}

/** Validates a request sent between voters. */
export function validateVoterOnlyRequest(quorum: Quorum, senderId: number, requestEpoch: number): ErrorCode {
  if (requestEpoch < quorum.epoch) return ErrorCode.FENCED_LEADER_EPOCH;
  return senderId < 0 || !isPlausibleEpoch(quorum, requestEpoch) ? ErrorCode.INVALID_REQUEST : ErrorCode.NONE;
}

/**
 * Whether a request may move this node to its epoch. Epochs are int32 and never decrease, so one request with
 * an epoch near the maximum would leave the quorum permanently unable to elect a leader.
 */
export function isPlausibleEpoch(quorum: Quorum, epoch: number): boolean {
  return epoch <= Math.max(quorum.epoch, HIGH_EPOCH) + MAX_HIGH_EPOCH_INCREASE;
}

/** Returns the leader's address for the node endpoints field of a response, or an empty list if unknown. */
export function leaderNodeEndpoints(quorum: Quorum): { nodeId: number; host: string; port: number }[] {
  const endpoint = pickEndpoint(quorum, quorum.leaderEndpoints);
  if (quorum.leaderId === NO_NODE || endpoint === null) return [];
  return [{ nodeId: quorum.leaderId, host: endpoint.host, port: endpoint.port }];
}

/** Returns the endpoint for the controller listener, or null if there is none. */
export function pickEndpoint(quorum: Quorum, endpoints: readonly Endpoint[]): Endpoint | null {
  return endpoints.find(({ name }) => name === quorum.options.listenerName) ?? null;
}

/** A node endpoint as encoded in responses. */
interface NodeAddress {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
}

/** Returns the leader's endpoint from the response, falling back to the voter set. */
function resolveLeaderEndpoints(
  quorum: Quorum,
  leaderId: number,
  nodes: readonly NodeAddress[],
): readonly Endpoint[] {
  if (leaderId < 0) return [];
  const node = nodes.find(({ nodeId }) => nodeId === leaderId);
  if (node === undefined) return quorum.voters.endpointsOf(leaderId);
  return [{ name: quorum.options.listenerName, host: node.host, port: node.port }];
}

/** The leader and epoch reported by a peer. */
export interface ReportedLeader {
  readonly leaderId: number;
  readonly epoch: number;
  readonly endpoints: readonly Endpoint[];
}

/** Whether the reported leader is consistent with the leader that this node knows for that epoch. */
function hasConsistentLeader(quorum: Quorum, reported: ReportedLeader): boolean {
  if (reported.leaderId === quorum.options.nodeId) {
    // A peer may still report this node as leader of an old epoch after a restart or resignation.
    return (
      reported.epoch <= quorum.epoch &&
      (reported.epoch < quorum.epoch || quorum.leaderId === reported.leaderId)
    );
  }
  if (reported.epoch !== quorum.epoch || reported.leaderId === NO_NODE || quorum.leaderId === NO_NODE)
    return true;
  return reported.leaderId === quorum.leaderId;
}

/**
 * Whether this node leads a static quorum while a node outside its voter set leads the same or a newer epoch.
 */
function hasVoterSetMismatch(
  { leaderState, voters, voterHistory, epoch }: Quorum,
  reported: ReportedLeader,
): boolean {
  if (leaderState === null || voterHistory.kraftVersion > 0 || reported.leaderId === NO_NODE) return false;
  return reported.epoch >= epoch && voters.get(reported.leaderId) === null;
}

/**
 * Transitions to the reported epoch and leader if they are new. Returns false without a transition if the
 * report contradicts the local state.
 */
export function maybeTransition(quorum: Quorum, reported: ReportedLeader): boolean {
  if (hasVoterSetMismatch(quorum, reported)) {
    quorum.fail(
      `node ${reported.leaderId} is leading the same cluster with a different voter set: ` +
        'controller.quorum.voters must be identical on all nodes, and on this node it lists ' +
        `${quorum.voters.ids.join(', ')}`,
    );
    return false;
  }
  if (!hasConsistentLeader(quorum, reported)) {
    quorum.warn('Ignoring a Raft message whose leader ID conflicts with the known leader of the epoch', {
      event: 'raft.leader_conflict',
      reportedLeaderId: reported.leaderId,
      reportedEpoch: reported.epoch,
      leaderId: quorum.leaderId,
      epoch: quorum.epoch,
    });
    return false;
  }
  // A node can follow the new leader only if it knows the leader's endpoints.
  if (reported.epoch > quorum.epoch) {
    if (reported.leaderId === NO_NODE) quorum.becomeUnattached(reported.epoch);
    else if (reported.endpoints.length === 0) quorum.becomeUnattached(reported.epoch, reported.leaderId);
    else quorum.becomeFollower(reported.epoch, reported.leaderId, reported.endpoints);
    return true;
  }
  const { role } = quorum;
  const hasCurrentLeader =
    reported.epoch === quorum.epoch && reported.leaderId !== NO_NODE && reported.endpoints.length > 0;
  if (!hasCurrentLeader || reported.leaderId === quorum.options.nodeId) return true;
  // In the current epoch, transition only if the report supplies a missing leader or its missing endpoints.
  const isLeaderless = role.name === 'unattached' || role.name === 'candidate';
  const isProspectiveWithoutLeader = role.name === 'prospective' && quorum.leaderId === NO_NODE;
  const lacksLeaderEndpoints = quorum.leaderEndpoints.length === 0 && role.name !== 'leader';
  if (isLeaderless || isProspectiveWithoutLeader || lacksLeaderEndpoints) {
    quorum.becomeFollower(reported.epoch, reported.leaderId, reported.endpoints);
  }
  return true;
}

/**
 * The result of handling the fields common to all responses.
 * - `done`: the response has been fully handled
 * - `failed`: back off before retrying this peer
 * - `unhandled`: the response is for the current epoch, and the caller must process its body
 */
export type CommonResponseResult = 'done' | 'failed' | 'unhandled';

/**
 * `handleCommonResponse` for a response with a per-partition leader and a top-level list of node endpoints.
 */
export function handlePartitionResponse(
  quorum: Quorum,
  errorCode: ErrorCode,
  leader: { readonly leaderId: number; readonly leaderEpoch: number },
  nodes: readonly NodeAddress[],
): CommonResponseResult {
  const { leaderId, leaderEpoch: epoch } = leader;
  return handleCommonResponse(quorum, errorCode, {
    leaderId,
    epoch,
    endpoints: resolveLeaderEndpoints(quorum, leaderId, nodes),
  });
}

/**
 * Handles the error code, epoch and leader that every Raft response carries. FENCED_LEADER_EPOCH and
 * NOT_LEADER_OR_FOLLOWER count as failures unless the response causes a transition, because an immediate
 * retry would be rejected again.
 */
export function handleCommonResponse(
  quorum: Quorum,
  errorCode: ErrorCode,
  reported: ReportedLeader,
): CommonResponseResult {
  // The peer is in an older epoch, so its response is irrelevant.
  if (reported.epoch < quorum.epoch || errorCode === ErrorCode.UNKNOWN_LEADER_EPOCH) return 'failed';
  const { role } = quorum;
  const isRejected =
    errorCode === ErrorCode.FENCED_LEADER_EPOCH || errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (reported.epoch > quorum.epoch || isRejected) {
    maybeTransition(quorum, reported);
    return quorum.role === role ? 'failed' : 'done';
  }
  const couldFollow = reported.leaderId !== NO_NODE && reported.leaderId !== quorum.options.nodeId;
  if (couldFollow && (quorum.leaderId === NO_NODE || role.name === 'unattached')) {
    if (!maybeTransition(quorum, reported)) return 'failed';
    // Process the body too, so that a single Fetch can both discover the leader and append its records.
    if (errorCode === ErrorCode.NONE) return 'unhandled';
    return quorum.role === role ? 'failed' : 'done';
  }
  if (errorCode === ErrorCode.BROKER_NOT_AVAILABLE || errorCode === ErrorCode.INVALID_VOTER_KEY)
    return 'failed';
  if (errorCode === ErrorCode.INVALID_REQUEST) {
    quorum.warn('Peer rejected a Raft request with INVALID_REQUEST', {
      event: 'raft.invalid_request',
    });
    return 'failed';
  }
  return 'unhandled';
}
