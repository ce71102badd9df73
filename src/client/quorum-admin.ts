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

/** The topic of the metadata log. */
export const METADATA_TOPIC = '__cluster_metadata';
/** How long the leader waits for a new voter before it answers that it is late. */
const VOTER_TIMEOUT_MS = 10_000;

/** A node with a replica of the metadata log. */
export interface QuorumReplica {
  readonly nodeId: number;
  readonly directoryId: Uuid;
  readonly role: 'leader' | 'follower' | 'observer';
  readonly logEndOffset: number;
  /** Offsets behind the leader. */
  readonly lag: number;
  /** When it last asked the leader for more: ms since the epoch by the leader's clock, null if unknown. */
  readonly lastFetchMs: number | null;
  /** ms since the epoch, null where it is not known. */
  readonly lastCaughtUpMs: number | null;
  /** Addresses of a voter's controller listeners, such as `CONTROLLER://127.0.0.1:9093`. */
  readonly endpoints: readonly string[];
}

/** The quorum of controllers. */
export interface QuorumDescription {
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly highWatermark: number;
  readonly replicas: readonly QuorumReplica[];
}

/** The quorum as its leader sees it. @throws ClientError */
export async function describeQuorum(admin: Admin): Promise<QuorumDescription> {
  const topics = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }];
  const answer = await admin.requestController(DESCRIBE_QUORUM, () => ({ topics }), quorumError);
  const partition = answer.topics[0]?.partitions[0];
  assert(partition !== undefined, 'an answer without an error has the partition');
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

/** An address of a controller with the name of its listener. */
export interface ControllerEndpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** As Kafka writes an endpoint: `CONTROLLER://127.0.0.1:9093`. */
export function formatEndpoint({ name, host, port }: ControllerEndpoint): string {
  return `${name}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** The endpoint that `formatEndpoint` writes so, null for another text. */
export function parseEndpoint(text: string): ControllerEndpoint | null {
  const match = /^([\w.-]+):\/\/(?:\[([^\]]+)\]|([^:[\]/]+)):(\d{1,5})$/.exec(text.trim());
  const [, name = '', inBrackets, plain = '', port] = match ?? [];
  const isPort = Number(port) >= 1 && Number(port) <= 65_535;
  return isPort ? { name, host: inBrackets ?? plain, port: Number(port) } : null;
}

/** A controller as the quorum tells it from others with its id: by its metadata directory. */
export interface VoterKey {
  readonly nodeId: number;
  readonly directoryId: Uuid;
}

/**
 * Makes a controller a voter (KIP-853); tried again while it catches up or another change is under way.
 * @param endpoints at least that of the listener which the controllers use among themselves.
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

/** Takes the vote from a controller (KIP-853). @throws ClientError */
export async function removeVoter(admin: Admin, { nodeId, directoryId }: VoterKey): Promise<void> {
  await admin.requestController(
    REMOVE_RAFT_VOTER,
    () => ({ clusterId: null, voterId: nodeId, voterDirectoryId: directoryId }),
    changeError(`remove controller ${nodeId}`, ErrorCode.VOTER_NOT_FOUND),
  );
}

/** Removes the registration of a broker, which is to be gone. @throws ClientError */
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
 * Errors of a change that is tried again, although a former try may have made it: then `whenDone` is the
 * answer of a cluster that is as it should be.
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
