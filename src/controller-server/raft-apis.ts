/**
 * The Raft APIs that quorum members call on each other's controller listeners (KIP-595, KIP-630, KIP-853).
 */
import { ErrorCode } from '../base/errors.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import {
  RaftBeginEpochRequest,
  RaftEndEpochRequest,
  RaftFetchRequest,
  RaftFetchResponse,
  RaftVoteRequest,
} from '../protocol/extensions/log-origin.ts';
import { BeginQuorumEpochResponse } from '../protocol/messages/begin-quorum-epoch.ts';
import { EndQuorumEpochResponse } from '../protocol/messages/end-quorum-epoch.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from '../protocol/messages/fetch-snapshot.ts';
import { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '../protocol/messages/update-raft-voter.ts';
import { VoteResponse } from '../protocol/messages/vote.ts';
import type { MessageSpec } from '../protocol/schema.ts';
import { parseVersions, stableVersions } from '../protocol/versions.ts';
import type { PeerResponseCallback, PeerRequest } from '../quorum/raft-transport.ts';
import { AclOperation, type Authorizer, CLUSTER_RESOURCE, ResourceType } from '../security/authorizer.ts';
import { type ApiHandler, api } from '../server/dispatch-table.ts';

const APIS: readonly (readonly [PeerRequest['apiKey'], MessageSpec, MessageSpec])[] = [
  [ApiKey.FETCH, RaftFetchRequest, RaftFetchResponse],
  [ApiKey.VOTE, RaftVoteRequest, VoteResponse],
  [ApiKey.BEGIN_QUORUM_EPOCH, RaftBeginEpochRequest, BeginQuorumEpochResponse],
  [ApiKey.END_QUORUM_EPOCH, RaftEndEpochRequest, EndQuorumEpochResponse],
  [ApiKey.FETCH_SNAPSHOT, FetchSnapshotRequest, FetchSnapshotResponse],
  [ApiKey.UPDATE_RAFT_VOTER, UpdateRaftVoterRequest, UpdateRaftVoterResponse],
];

/** Valid as a response of every API in `APIS`. */
const UNAUTHORIZED_RESPONSE = {
  throttleTimeMs: 0,
  errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  responses: [],
  topics: [],
};

/**
 * Receives the requests of other quorum members. `receive` returns false if this node has not joined the
 * quorum yet.
 */
export interface RaftReceiver {
  receive(request: PeerRequest, done: PeerResponseCallback): boolean;
}

/**
 * Creates the Raft API handlers. A request that arrives before this node has joined the quorum closes its
 * connection, and the peer retries.
 */
export function raftApis(authorizer: Authorizer, receiver: RaftReceiver): ApiHandler[] {
  return APIS.map(([apiKey, request, response]) => {
    // The Raft machine always fills in `nodeEndpoints`, which older response versions cannot encode.
    const { versions } = response.fields()['nodeEndpoints'] ?? {};
    const minVersionWithEndpoints = versions === undefined ? 0 : parseVersions(versions).low;
    return api({
      apiKey,
      ...stableVersions(request),
      request,
      response,
      handle(context, body) {
        const isAllowed = authorizer.authorize(
          context,
          AclOperation.CLUSTER_ACTION,
          ResourceType.CLUSTER,
          CLUSTER_RESOURCE,
        );
        if (!isAllowed) return context.respond(UNAUTHORIZED_RESPONSE);
        const { apiVersion } = context;
        const peerRequest = { apiKey, apiVersion, body: body as PeerRequest['body'] };
        const isAccepted = receiver.receive(peerRequest, (peerResponse) => {
          if (context.cancelled) return;
          if (peerResponse === null) context.closeConnection();
          else if (apiVersion >= minVersionWithEndpoints) context.guard(() => context.respond(peerResponse));
          else context.guard(() => context.respond({ ...peerResponse, nodeEndpoints: [] }));
        });
        return isAccepted ? undefined : context.closeConnection();
      },
    });
  });
}
