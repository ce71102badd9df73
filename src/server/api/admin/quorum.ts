/**
 * Client-facing metadata quorum APIs: DescribeQuorum, versions 0–2 (KIP-595, KIP-836, KIP-853), AddRaftVoter,
 * versions 0–1, and RemoveRaftVoter, version 0 (KIP-853). The handlers authorize the request and pass it to
 * the Raft state machine. UpdateRaftVoter is served only on controller listeners.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../../protocol/messages/add-raft-voter.ts';
import { DescribeQuorumRequest, DescribeQuorumResponse } from '../../../protocol/messages/describe-quorum.ts';
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../../protocol/messages/remove-raft-voter.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import { forwardContextOf } from '../../forward.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type {
  ClientQuorumApiKey,
  ClientQuorumApis,
  QuorumCallback,
  QuorumChannel,
} from '../../../metadata/channel/quorum-channel.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import { unregisterControllerApi } from './unregister-controller.ts';
import { mirrorSupportProblem } from '../../../metadata/mirrors/mirror-support.ts';

type QuorumApiServices = Pick<AdminServices, 'authorizer' | 'timerWheel'>;

/** Also returns UnregisterController, which the active controller serves instead of the Raft layer. */
export function quorumApis(services: AdminServices, quorum: QuorumChannel): ApiHandler[] {
  return [
    unregisterControllerApi(services),
    api({
      apiKey: ApiKey.DESCRIBE_QUORUM,
      minVersion: 0,
      maxVersion: 2,
      request: DescribeQuorumRequest,
      response: DescribeQuorumResponse,
      handle(context, request) {
        const call = { services, quorum, context };
        sendToQuorum(
          call,
          AclOperation.DESCRIBE,
          { apiKey: ApiKey.DESCRIBE_QUORUM, request },
          (errorCode, response) => context.respond(response ?? { errorCode, topics: [] }),
        );
      },
    }),
    api({
      apiKey: ApiKey.ADD_RAFT_VOTER,
      minVersion: 0,
      maxVersion: 1,
      request: AddRaftVoterRequest,
      response: AddRaftVoterResponse,
      handle(context, request) {
        const errorMessage = voterProblem(services, context, request.voterId);
        if (errorMessage !== null) {
          context.respond({ throttleTimeMs: 0, errorCode: ErrorCode.INVALID_REQUEST, errorMessage });
          return;
        }
        const call = { services, quorum, context };
        sendToQuorum(
          call,
          AclOperation.ALTER,
          { apiKey: ApiKey.ADD_RAFT_VOTER, request },
          (errorCode, response) =>
            context.respond(response ?? { throttleTimeMs: 0, errorCode, errorMessage: null }),
        );
      },
    }),
    api({
      apiKey: ApiKey.REMOVE_RAFT_VOTER,
      minVersion: 0,
      maxVersion: 0,
      request: RemoveRaftVoterRequest,
      response: RemoveRaftVoterResponse,
      handle(context, request) {
        const call = { services, quorum, context };
        sendToQuorum(
          call,
          AclOperation.ALTER,
          { apiKey: ApiKey.REMOVE_RAFT_VOTER, request },
          (errorCode, response) =>
            context.respond(response ?? { throttleTimeMs: 0, errorCode, errorMessage: null }),
        );
      },
    }),
  ];
}

/** Returns null for an unauthorized client, which `sendToQuorum` rejects. */
function voterProblem(
  { authorizer, metadataCache: { image } }: AdminServices,
  context: RequestContext,
  voterId: number,
): string | null {
  if (!authorizer.permits(context, AclOperation.ALTER, ResourceType.CLUSTER, CLUSTER_RESOURCE)) return null;
  return mirrorSupportProblem(image, voterId, image.cluster.controllers.get(voterId));
}

interface QuorumCall {
  readonly services: QuorumApiServices;
  readonly quorum: QuorumChannel;
  readonly context: RequestContext;
}

/**
 * Authorizes the request and sends it to the quorum. `done` is called once, with REQUEST_TIMED_OUT if the
 * context's deadline passes first. It is not called if the connection closes while the request is pending.
 */
function sendToQuorum<K extends ClientQuorumApiKey>(
  { services, quorum, context }: QuorumCall,
  operation: number,
  { apiKey, request }: { readonly apiKey: K; readonly request: ClientQuorumApis[K]['request'] },
  done: QuorumCallback<K>,
): void {
  const { authorizer, timerWheel } = services;
  if (!authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE)) {
    return done(ErrorCode.CLUSTER_AUTHORIZATION_FAILED, null);
  }
  let isDone = false;
  const complete: QuorumCallback<K> = (errorCode, response) => {
    if (isDone) return;
    isDone = true;
    timerWheel.cancel(timer);
    if (!context.cancelled) context.guard(() => done(errorCode, response));
  };
  const timer = new CallbackTimer(() => complete(ErrorCode.REQUEST_TIMED_OUT, null));
  timerWheel.schedule(timer, context.deadlineMs);
  quorum.send(apiKey, context.apiVersion, request, complete, forwardContextOf(context, context.deadlineMs));
}
