import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../protocol/messages/add-raft-voter.ts';
import { DescribeQuorumRequest, DescribeQuorumResponse } from '../protocol/messages/describe-quorum.ts';
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from '../protocol/messages/remove-raft-voter.ts';
import { UnregisterBrokerRequest, UnregisterBrokerResponse } from '../protocol/messages/unregister-broker.ts';
import type { Admin } from './admin.ts';
import { callOf } from './apis.ts';
import { brokerAnswer, type ClientError } from './client-error.ts';

const DESCRIBE_QUORUM = callOf(DescribeQuorumRequest, DescribeQuorumResponse);
const ADD_RAFT_VOTER = callOf(AddRaftVoterRequest, AddRaftVoterResponse);
const REMOVE_RAFT_VOTER = callOf(RemoveRaftVoterRequest, RemoveRaftVoterResponse);
const UNREGISTER_BROKER = callOf(UnregisterBrokerRequest, UnregisterBrokerResponse);

export const METADATA_TOPIC = '__cluster_metadata';
/** How long the leader waits for a new voter before responding with a timeout. */
const VOTER_TIMEOUT_MS = 10_000;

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
  const answer = await admin.requestController(DESCRIBE_QUORUM, () => ({ topics }), quorumError);
  const partition = answer.topics[0]?.partitions[0];
  assert(partition !== undefined, 'a successful response must contain the partition');
  const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = partition;
  const end = currentVoters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? highWatermark;
  const listeners = new Map(answer.nodes.map((node) => [node.nodeId, node.listeners]));
  type Replica = (typeof currentVoters)[number];
  const byId = (a: Replica, b: Replica) => a.replicaId - b.replicaId;
  const time = (timestamp: number) => (timestamp < 0 ? null : timestamp);
  const described = (replica: Replica, role: QuorumReplica['role']) => ({
    nodeId: replica.replicaId,
    directoryId: replica.replicaDirectoryId,
    role,
    logEndOffset: replica.logEndOffset,
    lag: Math.max(0, end - replica.logEndOffset),
    lastFetchMs: time(replica.lastFetchTimestamp),
    lastCaughtUpMs: time(replica.lastCaughtUpTimestamp),
    endpoints: (listeners.get(replica.replicaId) ?? []).map(formatEndpoint),
  });
  return {
    leaderId,
    leaderEpoch,
    highWatermark,
    replicas: [
      ...[...currentVoters]
        .sort(byId)
        .map((one) => described(one, one.replicaId === leaderId ? 'leader' : 'follower')),
      ...[...observers].sort(byId).map((one) => described(one, 'observer')),
    ],
  };
}

function quorumError(answer: DescribeQuorumResponse): ClientError | null {
  const partition = answer.topics[0]?.partitions[0];
  const errorCode = answer.errorCode === ErrorCode.NONE ? partition?.errorCode : answer.errorCode;
  const detail = answer.errorMessage ?? partition?.errorMessage;
  return answerError('describe the quorum', errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR, detail);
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
  const match = /^([\w.-]+):\/\/(?:\[([^\]]+)\]|([^:[\]/]+)):(\d{1,5})$/.exec(text.trim());
  const [, name = '', inBrackets, plain = '', port] = match ?? [];
  const isPort = Number(port) >= 1 && Number(port) <= 65_535;
  return isPort ? { name, host: inBrackets ?? plain, port: Number(port) } : null;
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
    changeError(`add controller ${nodeId}`, ErrorCode.DUPLICATE_VOTER),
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
    changeError(`remove controller ${nodeId}`, ErrorCode.VOTER_NOT_FOUND),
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
    changeError(`unregister broker ${brokerId}`, ErrorCode.BROKER_ID_NOT_REGISTERED),
  );
}

interface Answer {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/**
 * Returns an error extractor for a non-idempotent change. An earlier attempt may have succeeded, so
 * `alreadyApplied` is treated as success on retries.
 */
function changeError(what: string, whenDone: ErrorCode): (answer: Answer) => ClientError | null {
  let tries = 0;
  return ({ errorCode, errorMessage }) => {
    tries++;
    return errorCode === whenDone && tries > 1 ? null : answerError(what, errorCode, errorMessage);
  };
}

function answerError(what: string, errorCode: ErrorCode, detail?: string | null): ClientError | null {
  return errorCode === ErrorCode.NONE ? null : brokerAnswer(what, errorCode, detail);
}
