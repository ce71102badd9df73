import { ErrorCode } from '../base/errors.ts';
import { API_VERSIONS, defineCall } from '../client/apis.ts';
import type { Call } from '../client/call.ts';
import { ClientError } from '../client/client-error.ts';
import type { PeerConnections } from '../client/connection/peer-connections.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import {
  RaftBeginEpochRequest,
  RaftEndEpochRequest,
  RaftFetchRequest,
  RaftFetchResponse,
  RaftVoteRequest,
} from '../protocol/extensions/log-origin.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../protocol/messages/add-raft-voter.ts';
import { BeginQuorumEpochResponse } from '../protocol/messages/begin-quorum-epoch.ts';
import { EndQuorumEpochResponse } from '../protocol/messages/end-quorum-epoch.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../protocol/messages/fetch-snapshot.ts';
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from '../protocol/messages/remove-raft-voter.ts';
import { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '../protocol/messages/update-raft-voter.ts';
import { VoteResponse } from '../protocol/messages/vote.ts';
import type { RaftApis, OutboundRequest } from '../raft/raft-api.ts';
import type { PeerMonitor } from './peer-monitor.ts';
import type { PeerResponseCallback, PeerRequest, RaftSendResult, RaftTransport } from './raft-transport.ts';

/** The APIs that quorum members send to each other. */
const CALLS: Readonly<Record<OutboundRequest['apiKey'], Call<object, object>>> = {
  [ApiKey.FETCH]: defineCall(RaftFetchRequest, RaftFetchResponse, { retainsFrame: true }),
  [ApiKey.API_VERSIONS]: API_VERSIONS,
  [ApiKey.VOTE]: defineCall(RaftVoteRequest, VoteResponse),
  [ApiKey.BEGIN_QUORUM_EPOCH]: defineCall(RaftBeginEpochRequest, BeginQuorumEpochResponse),
  [ApiKey.END_QUORUM_EPOCH]: defineCall(RaftEndEpochRequest, EndQuorumEpochResponse),
  [ApiKey.FETCH_SNAPSHOT]: defineCall(FetchSnapshotRequest, FetchSnapshotResponse, { retainsFrame: true }),
  [ApiKey.ADD_RAFT_VOTER]: defineCall(AddRaftVoterRequest, AddRaftVoterResponse),
  [ApiKey.REMOVE_RAFT_VOTER]: defineCall(RemoveRaftVoterRequest, RemoveRaftVoterResponse),
  [ApiKey.UPDATE_RAFT_VOTER]: defineCall(UpdateRaftVoterRequest, UpdateRaftVoterResponse),
};

/**
 * Requests time out on the connection at this fraction of the Raft request timeout, so that the Raft
 * machine's retry is not queued behind the stalled request.
 */
const CONNECTION_TIMEOUT_FRACTION = 0.9;

/** Descriptions of the response errors that require operator action. */
const REJECTIONS: Readonly<Partial<Record<number, string>>> = {
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]:
    "returned CLUSTER_AUTHORIZATION_FAILED: add this node's principal to super.users on that node or, " +
    'for a broker, grant it ClusterAction',
  [ErrorCode.INCONSISTENT_CLUSTER_ID]:
    'returned INCONSISTENT_CLUSTER_ID: the peer belongs to a different cluster',
};

/** Sends Raft requests over the network. Inbound requests are passed in through `receive`. */
export class NetworkTransport implements RaftTransport {
  readonly #peerConnections: PeerConnections;
  readonly #timeoutMs: number;
  readonly #peerMonitor: PeerMonitor;
  #handler: ((request: PeerRequest, done: PeerResponseCallback) => void) | null = null;

  /** @param requestTimeoutMs `controller.quorum.request.timeout.ms` */
  constructor(peerConnections: PeerConnections, requestTimeoutMs: number, peerMonitor: PeerMonitor) {
    this.#peerConnections = peerConnections;
    this.#peerMonitor = peerMonitor;
    this.#timeoutMs = Math.max(1, Math.floor(requestTimeoutMs * CONNECTION_TIMEOUT_FRACTION));
  }

  send(
    { apiKey, body, destination, minVersion }: OutboundRequest,
    done: (result: RaftSendResult) => void,
  ): void {
    const baseCall = CALLS[apiKey];
    const call = { ...baseCall, minVersion: Math.max(baseCall.minVersion, minVersion) };
    this.#peerConnections.send(destination, call, body, { timeoutMs: this.#timeoutMs }, (outcome) => {
      const address = `${destination.host}:${destination.port}`;
      if (!(outcome instanceof ClientError)) {
        const response = outcome as RaftApis[keyof RaftApis]['response'];
        const rejection = REJECTIONS[response.errorCode];
        if (rejection === undefined) this.#peerMonitor.recordSuccess(address);
        else this.#peerMonitor.recordFailure(address, `${address} ${rejection}`, false);
        return done({ body: response });
      }
      // A peer that lacks the API version is still healthy.
      if (outcome.reason !== 'VERSION_UNSUPPORTED')
        this.#peerMonitor.recordFailure(address, outcome.message, outcome.reason === 'CONNECT_FAILED');
      return done({ body: null, errorCode: errorCodeOf(outcome) });
    });
  }

  serve(handler: (request: PeerRequest, done: PeerResponseCallback) => void): void {
    this.#handler = handler;
  }

  isFailing(host: string, port: number): boolean {
    return this.#peerMonitor.isFailing(`${host}:${port}`);
  }

  /** Dispatches a request from another member. Returns false if this node has not joined the quorum yet. */
  receive(request: PeerRequest, done: PeerResponseCallback): boolean {
    this.#handler?.(request, done);
    return this.#handler !== null;
  }
}

function errorCodeOf({ reason }: ClientError): ErrorCode {
  if (reason === 'VERSION_UNSUPPORTED') return ErrorCode.UNSUPPORTED_VERSION;
  if (reason === 'REQUEST_TIMEOUT') return ErrorCode.REQUEST_TIMED_OUT;
  return reason === 'CONNECT_FAILED' ? ErrorCode.BROKER_NOT_AVAILABLE : ErrorCode.NETWORK_EXCEPTION;
}
