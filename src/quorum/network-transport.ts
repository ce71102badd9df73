import { ErrorCode } from '../base/errors.ts';
import { API_VERSIONS, callOf, FETCH } from '../client/apis.ts';
import type { Call } from '../client/call.ts';
import { ClientError } from '../client/client-error.ts';
import type { PeerLinks } from '../client/peer-links.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../protocol/messages/add-raft-voter.ts';
import {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
} from '../protocol/messages/begin-quorum-epoch.ts';
import { EndQuorumEpochRequest, EndQuorumEpochResponse } from '../protocol/messages/end-quorum-epoch.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../protocol/messages/fetch-snapshot.ts';
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from '../protocol/messages/remove-raft-voter.ts';
import { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '../protocol/messages/update-raft-voter.ts';
import { VoteRequest, VoteResponse } from '../protocol/messages/vote.ts';
import type { RaftApis, RequestToSend } from '../raft/raft-api.ts';
import type { PeerWatch } from './peer-watch.ts';
import type { PeerAnswer, PeerRequest, RaftReply, RaftTransport } from './raft-transport.ts';

/** The APIs that quorum members send to each other. */
const CALLS: Readonly<Record<RequestToSend['apiKey'], Call<object, object>>> = {
  [ApiKey.FETCH]: FETCH,
  [ApiKey.API_VERSIONS]: API_VERSIONS,
  [ApiKey.VOTE]: callOf(VoteRequest, VoteResponse),
  [ApiKey.BEGIN_QUORUM_EPOCH]: callOf(BeginQuorumEpochRequest, BeginQuorumEpochResponse),
  [ApiKey.END_QUORUM_EPOCH]: callOf(EndQuorumEpochRequest, EndQuorumEpochResponse),
  [ApiKey.FETCH_SNAPSHOT]: callOf(FetchSnapshotRequest, FetchSnapshotResponse, { keepsFrame: true }),
  [ApiKey.ADD_RAFT_VOTER]: callOf(AddRaftVoterRequest, AddRaftVoterResponse),
  [ApiKey.REMOVE_RAFT_VOTER]: callOf(RemoveRaftVoterRequest, RemoveRaftVoterResponse),
  [ApiKey.UPDATE_RAFT_VOTER]: callOf(UpdateRaftVoterRequest, UpdateRaftVoterResponse),
};

/**
 * The connection times out at this fraction of the Raft request timeout, so that the Raft machine's retry is
 * not queued behind the stalled request.
 */
const LINK_TIMEOUT_SHARE = 0.9;

/** Errors that require operator action. */
const REJECTIONS: Readonly<Partial<Record<number, string>>> = {
  [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]:
    "returned CLUSTER_AUTHORIZATION_FAILED: add this node's principal to super.users on that node or, " +
    'for a broker, grant it ClusterAction',
  [ErrorCode.INCONSISTENT_CLUSTER_ID]: 'returned INCONSISTENT_CLUSTER_ID: it belongs to another cluster',
};

/** Sends Raft requests over the network. Inbound requests are passed in through `receive`. */
export class NetworkTransport implements RaftTransport {
  readonly #links: PeerLinks;
  readonly #timeoutMs: number;
  readonly #watch: PeerWatch;
  #handle: ((request: PeerRequest, done: PeerAnswer) => void) | null = null;

  /** @param requestTimeoutMs `controller.quorum.request.timeout.ms` */
  constructor(links: PeerLinks, requestTimeoutMs: number, watch: PeerWatch) {
    this.#links = links;
    this.#watch = watch;
    this.#timeoutMs = Math.max(1, Math.floor(requestTimeoutMs * LINK_TIMEOUT_SHARE));
  }

  send({ apiKey, body, destination, minVersion }: RequestToSend, done: (reply: RaftReply) => void): void {
    const known = CALLS[apiKey];
    const call = { ...known, minVersion: Math.max(known.minVersion, minVersion) };
    this.#links.send(destination, call, body, { timeoutMs: this.#timeoutMs }, (outcome) => {
      const address = `${destination.host}:${destination.port}`;
      if (!(outcome instanceof ClientError)) {
        const response = outcome as RaftApis[keyof RaftApis]['response'];
        const rejection = REJECTIONS[response.errorCode];
        if (rejection === undefined) this.#watch.answered(address);
        else this.#watch.failed(address, `${address} ${rejection}`, false);
        return done({ body: response });
      }
      if (outcome.reason !== 'VERSION_UNSUPPORTED')
        this.#watch.failed(address, outcome.message, outcome.reason === 'CONNECT_FAILED');
      return done({ body: null, errorCode: errorCodeOf(outcome) });
    });
  }

  serve(handle: (request: PeerRequest, done: PeerAnswer) => void): void {
    this.#handle = handle;
  }

  isFailing(host: string, port: number): boolean {
    return this.#watch.isFailing(`${host}:${port}`);
  }

  /** Dispatches a request from another member. Returns false if this node has not joined the quorum yet. */
  receive(request: PeerRequest, done: PeerAnswer): boolean {
    this.#handle?.(request, done);
    return this.#handle !== null;
  }
}

function errorCodeOf({ reason }: ClientError): ErrorCode {
  if (reason === 'VERSION_UNSUPPORTED') return ErrorCode.UNSUPPORTED_VERSION;
  if (reason === 'REQUEST_TIMEOUT') return ErrorCode.REQUEST_TIMED_OUT;
  return reason === 'CONNECT_FAILED' ? ErrorCode.BROKER_NOT_AVAILABLE : ErrorCode.NETWORK_EXCEPTION;
}
