/**
 * The APIs that cluster nodes call on their own behalf: broker registration, heartbeats, replica changes,
 * producer id allocation and controller registration (KIP-631, KIP-866, KIP-919). An inactive controller
 * responds with NOT_CONTROLLER.
 */
import { ErrorCode } from '../base/errors.ts';
import type { ControllerApiKey, ControllerApis } from '../metadata/channel/controller-apis.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from '../protocol/messages/allocate-producer-ids.ts';
import { AlterPartitionRequest, AlterPartitionResponse } from '../protocol/messages/alter-partition.ts';
import { MirrorCommandRequest, MirrorCommandResponse } from '../protocol/extensions/mirror-messages.ts';
import {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../protocol/messages/broker-registration.ts';
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../protocol/messages/controller-registration.ts';
import type { MessageSpec } from '../protocol/schema.ts';
import { stableVersions } from '../protocol/versions.ts';
import { AclOperation, type Authorizer, CLUSTER_RESOURCE, ResourceType } from '../security/authorizer.ts';
import { type ApiHandler, api } from '../server/dispatch-table.ts';
import { forward, type ForwardServices } from '../server/forward.ts';
import { DiskHeartbeatRequest, DiskHeartbeatResponse } from '../protocol/extensions/balancer-messages.ts';

const APIS: readonly (readonly [ControllerApiKey, MessageSpec, MessageSpec])[] = [
  [ApiKey.ALTER_PARTITION, AlterPartitionRequest, AlterPartitionResponse],
  [ApiKey.BROKER_REGISTRATION, BrokerRegistrationRequest, BrokerRegistrationResponse],
  [ApiKey.BROKER_HEARTBEAT, DiskHeartbeatRequest, DiskHeartbeatResponse],
  [ApiKey.ALLOCATE_PRODUCER_IDS, AllocateProducerIdsRequest, AllocateProducerIdsResponse],
  [ApiKey.CONTROLLER_REGISTRATION, ControllerRegistrationRequest, ControllerRegistrationResponse],
  [ApiKey.ASSIGN_REPLICAS_TO_DIRS, MirrorCommandRequest, MirrorCommandResponse],
];

export interface NodeApisServices extends ForwardServices {
  readonly authorizer: Authorizer;
  /** Called when the connection that carried a broker's heartbeats closes. */
  readonly onBrokerLost: (brokerId: number, brokerEpoch: number) => void;
}

export function nodeApis(services: NodeApisServices): ApiHandler[] {
  // A broker reconnects when a heartbeat times out. The old connection may close later, which does not mean
  // that the broker is down, so only the latest connection of each incarnation is tracked.
  const heartbeatConnections = new Map<string, number>();
  return APIS.map(([apiKey, request, response]) => {
    return api({
      apiKey,
      ...stableVersions(request),
      request,
      response,
      handle(context, body) {
        const reject = (errorCode: ErrorCode) => context.respond({ throttleTimeMs: 0, errorCode });
        // The ACLs are not loaded yet. NOT_CONTROLLER makes the sender retry.
        if (services.authorizer.isLoading) return reject(ErrorCode.NOT_CONTROLLER);
        const isAllowed = services.authorizer.authorize(
          context,
          AclOperation.CLUSTER_ACTION,
          ResourceType.CLUSTER,
          CLUSTER_RESOURCE,
        );
        if (!isAllowed) return reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
        const requestBody = body as ControllerApis[typeof apiKey]['request'];
        if (apiKey === ApiKey.BROKER_HEARTBEAT) {
          const { brokerId, brokerEpoch } = body as ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'];
          const { connection } = context;
          const incarnation = `${brokerId}:${brokerEpoch}`;
          heartbeatConnections.set(incarnation, connection.id);
          connection.onClosed = () => {
            if (heartbeatConnections.get(incarnation) !== connection.id) return;
            heartbeatConnections.delete(incarnation);
            services.onBrokerLost(brokerId, brokerEpoch);
          };
        }
        return forward(services, apiKey, context, requestBody, (errorCode, responseBody) => {
          if (context.cancelled) return;
          if (responseBody === null) reject(errorCode);
          else context.respond(responseBody);
        });
      },
    });
  });
}
