import { parseAddress } from '../../base/address.ts';
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../protocol/messages/add-raft-voter.ts';
import { DescribeQuorumRequest, DescribeQuorumResponse } from '../../protocol/messages/describe-quorum.ts';
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../protocol/messages/remove-raft-voter.ts';
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../protocol/messages/unregister-broker.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError, type ClientError } from '../client-error.ts';
import {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '../../protocol/messages/unregister-controller.ts';

const DESCRIBE_QUORUM = defineCall(DescribeQuorumRequest, DescribeQuorumResponse);
const ADD_RAFT_VOTER = defineCall(AddRaftVoterRequest, AddRaftVoterResponse);
const REMOVE_RAFT_VOTER = defineCall(RemoveRaftVoterRequest, RemoveRaftVoterResponse);
const UNREGISTER_BROKER = defineCall(UnregisterBrokerRequest, UnregisterBrokerResponse);
const UNREGISTER_CONTROLLER = defineCall(UnregisterControllerRequest, UnregisterControllerResponse);

export const METADATA_TOPIC = '__cluster_metadata';
/** How long the leader waits for a new voter before responding with a timeout. */
const VOTER_TIMEOUT_MS = 10_000;
/**
 * Running nodes fetch from the quorum leader at least every 500 ms. A node that has not fetched for this long
 * is considered down.
 */
const FETCH_SILENCE_TIMEOUT_MS = 5_000;

/** A node that replicates the metadata log. */
export interface QuorumReplica {
  readonly nodeId: number;
  readonly directoryId: Uuid;
  readonly role: 'leader' | 'follower' | 'observer';
  readonly logEndOffset: number;
  /** Lag behind the leader, in offsets. */
  readonly lag: number;
  /** The time of the last fetch in epoch milliseconds on the leader's clock, or null if unknown. */
  readonly lastFetchMs: number | null;
  /** Epoch milliseconds, or null if unknown. */
  readonly lastCaughtUpMs: number | null;
  /** A voter's controller listeners, such as `CONTROLLER://127.0.0.1:9093`. */
  readonly endpoints: readonly string[];
}

export interface QuorumDescription {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly highWatermark: number;
  readonly replicas: readonly QuorumReplica[];
}

/**
 * Describes the controller quorum from the leader's point of view.
 * @throws ClientError
 */
export async function describeQuorum(admin: Admin): Promise<QuorumDescription> {
  const topics = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }];
  const response = await admin.requestController(DESCRIBE_QUORUM, () => ({ topics }), quorumError);
  const partition = response.topics[0]?.partitions[0];
  assert(partition !== undefined, 'a successful response must contain the partition');
  const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = partition;
  const leaderEndOffset =
    currentVoters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? highWatermark;
  const listeners = new Map(response.nodes.map((node) => [node.nodeId, node.listeners]));
  type Replica = (typeof currentVoters)[number];
  const byId = (a: Replica, b: Replica) => a.replicaId - b.replicaId;
  const timestampOrNull = (timestamp: number) => (timestamp < 0 ? null : timestamp);
  const toQuorumReplica = (replica: Replica, role: QuorumReplica['role']) => ({
    nodeId: replica.replicaId,
    directoryId: replica.replicaDirectoryId,
    role,
    logEndOffset: replica.logEndOffset,
    lag: Math.max(0, leaderEndOffset - replica.logEndOffset),
    lastFetchMs: timestampOrNull(replica.lastFetchTimestamp),
    lastCaughtUpMs: timestampOrNull(replica.lastCaughtUpTimestamp),
    endpoints: (listeners.get(replica.replicaId) ?? []).map(formatEndpoint),
  });
  return {
    leaderId,
    leaderEpoch,
    highWatermark,
    replicas: [
      ...[...currentVoters]
        .sort(byId)
        .map((replica) => toQuorumReplica(replica, replica.replicaId === leaderId ? 'leader' : 'follower')),
      ...[...observers].sort(byId).map((replica) => toQuorumReplica(replica, 'observer')),
    ],
  };
}

/**
 * Whether the node has not fetched metadata recently, or at all from the current leader. Returns false if the
 * leader does not report fetch times.
 */
export function isSilent({ role, lastFetchMs }: QuorumReplica, quorum: QuorumDescription): boolean {
  const nowMs = leaderTimeMs(quorum);
  if (role === 'leader' || nowMs === null) return false;
  return lastFetchMs === null || nowMs - lastFetchMs > FETCH_SILENCE_TIMEOUT_MS;
}

/**
 * The leader's clock at the time of the response. The leader reports the current time as its own last fetch
 * time.
 */
export function leaderTimeMs({ replicas }: QuorumDescription): number | null {
  return replicas.find(({ role }) => role === 'leader')?.lastFetchMs ?? null;
}

function quorumError(response: DescribeQuorumResponse): ClientError | null {
  const partition = response.topics[0]?.partitions[0];
  const errorCode = response.errorCode === ErrorCode.NONE ? partition?.errorCode : response.errorCode;
  const detail = response.errorMessage ?? partition?.errorMessage;
  return errorOrNull('describe the quorum', errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR, detail);
}

/** A controller's listener name and address. */
export interface ControllerEndpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** Formats an endpoint in Kafka's notation, such as `CONTROLLER://127.0.0.1:9093`. */
export function formatEndpoint({ name, host, port }: ControllerEndpoint): string {
  return `${name}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** The inverse of `formatEndpoint`. Returns null for invalid input. */
export function parseEndpoint(text: string): ControllerEndpoint | null {
  const address = parseAddress(text);
  if (address === null || address.listenerName === null) return null;
  return { name: address.listenerName, host: address.host, port: address.port };
}

/** Identifies a voter. The metadata directory ID distinguishes controllers that reuse a node ID. */
export interface VoterKey {
  readonly nodeId: number;
  readonly directoryId: Uuid;
}

/**
 * Adds a controller to the voter set (KIP-853), retrying while it catches up or another change is in
 * progress.
 * @param endpoints must include the listener that the controllers use to reach each other.
 * @throws ClientError
 */
export async function addVoter(
  admin: Admin,
  { nodeId, directoryId }: VoterKey,
  endpoints: readonly ControllerEndpoint[],
): Promise<void> {
  await admin.requestController(
    ADD_RAFT_VOTER,
    () => ({
      clusterId: null,
      timeoutMs: VOTER_TIMEOUT_MS,
      voterId: nodeId,
      voterDirectoryId: directoryId,
      listeners: endpoints,
    }),
    changeErrorExtractor(`add controller ${nodeId}`, ErrorCode.DUPLICATE_VOTER),
  );
}

/**
 * Removes a controller from the voter set (KIP-853).
 * @throws ClientError
 */
export async function removeVoter(admin: Admin, { nodeId, directoryId }: VoterKey): Promise<void> {
  await admin.requestController(
    REMOVE_RAFT_VOTER,
    () => ({ clusterId: null, voterId: nodeId, voterDirectoryId: directoryId }),
    changeErrorExtractor(`remove controller ${nodeId}`, ErrorCode.VOTER_NOT_FOUND),
  );
}

/**
 * Removes the registration of a decommissioned broker.
 * @throws ClientError
 */
export async function unregisterBroker(admin: Admin, brokerId: number): Promise<void> {
  await admin.requestController(
    UNREGISTER_BROKER,
    () => ({ brokerId }),
    changeErrorExtractor(`unregister broker ${brokerId}`, ErrorCode.BROKER_ID_NOT_REGISTERED),
  );
}

/**
 * Removes the registration of a controller that has been shut down.
 * @throws ClientError
 */
export async function unregisterController(admin: Admin, controllerId: number): Promise<void> {
  await admin.requestController(
    UNREGISTER_CONTROLLER,
    () => ({ controllerId }),
    changeErrorExtractor(`unregister controller ${controllerId}`, ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
  );
}

interface ErrorResponse {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/**
 * Returns an error extractor for a non-idempotent change. An attempt that got an error response, such as a
 * timeout, may still have taken effect, so `alreadyApplied` is treated as success in every response but the
 * first.
 */
function changeErrorExtractor(
  operation: string,
  alreadyApplied: ErrorCode,
): (response: ErrorResponse) => ClientError | null {
  let attempts = 0;
  return ({ errorCode, errorMessage }) => {
    attempts++;
    return errorCode === alreadyApplied && attempts > 1
      ? null
      : errorOrNull(operation, errorCode, errorMessage);
  };
}

function errorOrNull(operation: string, errorCode: ErrorCode, detail?: string | null): ClientError | null {
  return errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, detail);
}
