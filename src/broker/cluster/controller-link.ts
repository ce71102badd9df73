import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { defineCall } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import type { Clock } from '../../io/clock.ts';
import { type ControllerApiKey, type ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { ControllerCallback, ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { QuorumCallback } from '../../metadata/channel/quorum-channel.ts';
import { type ControllerCall, RequestChannel } from '../../metadata/channel/request-channel.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from '../../protocol/messages/allocate-producer-ids.ts';
import { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/messages/alter-configs.ts';
import { AlterPartitionRequest, AlterPartitionResponse } from '../../protocol/messages/alter-partition.ts';
import { MirrorCommandRequest, MirrorCommandResponse } from '../../protocol/extensions/mirror-messages.ts';
import {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../protocol/messages/broker-registration.ts';
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../protocol/messages/controller-registration.ts';
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../protocol/messages/create-partitions.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../../protocol/messages/create-acls.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from '../../protocol/messages/delete-acls.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../protocol/messages/create-delegation-token.ts';
import {
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
} from '../../protocol/messages/renew-delegation-token.ts';
import {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from '../../protocol/messages/expire-delegation-token.ts';
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../protocol/messages/alter-client-quotas.ts';
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../protocol/messages/alter-user-scram-credentials.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../../protocol/messages/create-topics.ts';
import { DeleteTopicsRequest, DeleteTopicsResponse } from '../../protocol/messages/delete-topics.ts';
import { DescribeQuorumRequest, DescribeQuorumResponse } from '../../protocol/messages/describe-quorum.ts';
import { ElectLeadersRequest, ElectLeadersResponse } from '../../protocol/messages/elect-leaders.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/messages/incremental-alter-configs.ts';
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../protocol/messages/unregister-broker.ts';
import {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '../../protocol/messages/unregister-controller.ts';
import { UpdateFeaturesRequest, UpdateFeaturesResponse } from '../../protocol/messages/update-features.ts';
import { wrapInEnvelope } from './envelope.ts';
import type { ControllerLocation, ControllerRequestSender } from './controller-request-sender.ts';
import { forwardLocally, type LocalHandlers } from './local-envelope.ts';
import {
  BalancerStatusRequest,
  BalancerStatusResponse,
  DiskHeartbeatRequest,
  DiskHeartbeatResponse,
  ThrottledReassignmentsRequest,
  ThrottledReassignmentsResponse,
} from '../../protocol/extensions/balancer-messages.ts';

/** Request and response codecs for each controller API. */
const CALLS: Readonly<Record<ControllerApiKey, Call<object, object>>> = {
  [ApiKey.CREATE_TOPICS]: defineCall(CreateTopicsRequest, CreateTopicsResponse),
  [ApiKey.DELETE_TOPICS]: defineCall(DeleteTopicsRequest, DeleteTopicsResponse),
  [ApiKey.CREATE_ACLS]: defineCall(CreateAclsRequest, CreateAclsResponse),
  [ApiKey.DELETE_ACLS]: defineCall(DeleteAclsRequest, DeleteAclsResponse),
  [ApiKey.ALTER_CONFIGS]: defineCall(AlterConfigsRequest, AlterConfigsResponse),
  [ApiKey.CREATE_PARTITIONS]: defineCall(CreatePartitionsRequest, CreatePartitionsResponse),
  [ApiKey.CREATE_DELEGATION_TOKEN]: defineCall(CreateDelegationTokenRequest, CreateDelegationTokenResponse),
  [ApiKey.RENEW_DELEGATION_TOKEN]: defineCall(RenewDelegationTokenRequest, RenewDelegationTokenResponse),
  [ApiKey.EXPIRE_DELEGATION_TOKEN]: defineCall(ExpireDelegationTokenRequest, ExpireDelegationTokenResponse),
  [ApiKey.ELECT_LEADERS]: defineCall(ElectLeadersRequest, ElectLeadersResponse),
  [ApiKey.INCREMENTAL_ALTER_CONFIGS]: defineCall(
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
  ),
  [ApiKey.ALTER_PARTITION_REASSIGNMENTS]: defineCall(
    ThrottledReassignmentsRequest,
    ThrottledReassignmentsResponse,
  ),
  [ApiKey.LIST_PARTITION_REASSIGNMENTS]: defineCall(BalancerStatusRequest, BalancerStatusResponse),
  [ApiKey.ALTER_CLIENT_QUOTAS]: defineCall(AlterClientQuotasRequest, AlterClientQuotasResponse),
  [ApiKey.ALTER_USER_SCRAM_CREDENTIALS]: defineCall(
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
  ),
  [ApiKey.ALTER_PARTITION]: defineCall(AlterPartitionRequest, AlterPartitionResponse),
  [ApiKey.UPDATE_FEATURES]: defineCall(UpdateFeaturesRequest, UpdateFeaturesResponse),
  [ApiKey.BROKER_REGISTRATION]: defineCall(BrokerRegistrationRequest, BrokerRegistrationResponse),
  [ApiKey.BROKER_HEARTBEAT]: defineCall(DiskHeartbeatRequest, DiskHeartbeatResponse),
  [ApiKey.UNREGISTER_BROKER]: defineCall(UnregisterBrokerRequest, UnregisterBrokerResponse),
  [ApiKey.ALLOCATE_PRODUCER_IDS]: defineCall(AllocateProducerIdsRequest, AllocateProducerIdsResponse),
  [ApiKey.CONTROLLER_REGISTRATION]: defineCall(ControllerRegistrationRequest, ControllerRegistrationResponse),
  [ApiKey.ASSIGN_REPLICAS_TO_DIRS]: defineCall(MirrorCommandRequest, MirrorCommandResponse),
  [ApiKey.UNREGISTER_CONTROLLER]: defineCall(UnregisterControllerRequest, UnregisterControllerResponse),
};
const DESCRIBE_QUORUM = defineCall(DescribeQuorumRequest, DescribeQuorumResponse);
const DESCRIBE_METADATA_LOG_REQUEST = {
  topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
};

/**
 * The controller channel never retries these requests. The broker instead sends a new request with its
 * current state.
 */
const SESSION_APIS: ReadonlySet<ControllerApiKey> = new Set([
  ApiKey.BROKER_REGISTRATION,
  ApiKey.BROKER_HEARTBEAT,
]);
/** Maximum time to wait for the local metadata to reflect a controller response. */
const CATCH_UP_MS = 5_000;
/** Interval between queries for the quorum's high watermark. */
const CATCH_UP_RETRY_MS = 50;

/** Separate connections to the controller, one per kind of traffic. */
export interface ControllerChannels {
  /** Broker registration and heartbeats. */
  readonly heartbeats: ControllerRequestSender;
  /** AlterPartition and the other requests that a node sends on its own behalf. */
  readonly internal: ControllerRequestSender;
  /** Requests forwarded on behalf of clients, and mirror commands, which must not delay ISR changes. */
  readonly forwarding: ControllerRequestSender;
}

export interface ControllerLinkOptions {
  readonly connections: ControllerChannels;
  /** The controller in this process, or null on a broker-only node. */
  readonly local: ControllerChannel | null;
  /** The local controller's request handlers, or null on a broker-only node. */
  readonly handlers: LocalHandlers | null;
  /** Sends DescribeQuorum to the quorum member in this process. */
  readonly describeLocalQuorum: (
    apiVersion: number,
    body: DescribeQuorumRequest,
    done: QuorumCallback<typeof ApiKey.DESCRIBE_QUORUM>,
  ) => void;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Calls `callback` once the local metadata includes every record below `endOffset`. Null on a node that
   * serves no clients.
   */
  readonly oncePublished: ((endOffset: number, callback: () => void) => void) | null;
  /** Applied to every CreateTopics request, whether it is a client's or this node's own. */
  readonly withTopicDefaults: (request: CreateTopicsRequest) => CreateTopicsRequest;
}

/** A channel to the active controller, whether it is in this process or remote. */
export class ControllerLink extends RequestChannel {
  readonly #options: ControllerLinkOptions;

  constructor(options: ControllerLinkOptions) {
    super();
    this.#options = options;
  }

  protected submit<K extends ControllerApiKey>(
    { apiKey, apiVersion, body: given, context }: ControllerCall<K>,
    done: ControllerCallback<K>,
  ): void {
    const { connections, local, handlers, clock, logger, withTopicDefaults } = this.#options;
    const body =
      apiKey === ApiKey.CREATE_TOPICS
        ? (withTopicDefaults(given as CreateTopicsRequest) as typeof given)
        : given;
    const isSessionApi = SESSION_APIS.has(apiKey);
    const sender = isSessionApi
      ? connections.heartbeats
      : context === null && !('mirrorCommand' in body)
        ? connections.internal
        : connections.forwarding;
    type Response = ControllerApis[K]['response'];
    const call = CALLS[apiKey] as Call<ControllerApis[K]['request'], Response>;
    sender.send<ControllerApis[K]['request'], Response>(
      {
        call: context === null ? call : (wrapInEnvelope(call, apiVersion, context) as typeof call),
        apiVersion,
        body,
        sendLocally: (respond) => {
          assert(
            local !== null && handlers !== null,
            'a node without a controller cannot be the quorum leader',
          );
          if (context === null)
            local.forward(apiKey, apiVersion, body, { principal: '', clientHost: '' }, respond);
          else
            forwardLocally({ handlers, clock, logger }, { call, apiVersion, body, client: context }, respond);
        },
        isRetriable: !isSessionApi,
        deadlineMs: context?.deadlineMs,
      },
      (errorCode, response, source) => {
        // The caller of a forwarded request or of an internal topic creation expects to see the change in the
        // local metadata.
        const needsCatchUp =
          context !== null ||
          apiKey === ApiKey.CREATE_TOPICS ||
          ('awaitsMetadata' in body && body.awaitsMetadata);
        if (!needsCatchUp || response === null) done(errorCode, response);
        else this.#catchUp(sender, source, () => done(errorCode, response));
      },
    );
  }

  /**
   * Delays a remote controller's response until the local metadata reflects the change, or for at most
   * `CATCH_UP_MS`. The response carries no offset, so this waits for the quorum's high watermark, which is
   * past the change.
   */
  #catchUp(sender: ControllerRequestSender, source: ControllerLocation, done: () => void): void {
    const { clock, oncePublished } = this.#options;
    if (oncePublished === null || source === null || source === 'local') return done();
    let isDone = false;
    const finish = (): void => {
      if (isDone) return;
      isDone = true;
      clock.cancel(timer);
      done();
    };
    const timer = clock.schedule(clock.monotonicMs() + CATCH_UP_MS, finish);
    const poll = (): void => {
      if (isDone) return;
      this.#describeQuorum(sender, (response) => {
        const partition = response?.topics[0]?.partitions[0];
        // Catching up is best effort, so an error only ends the wait.
        if (isDone || partition?.errorCode !== ErrorCode.NONE) finish();
        else if (partition.highWatermark >= 0) oncePublished(partition.highWatermark, finish);
        // A new leader has no high watermark until it has committed a record in its own epoch.
        else clock.schedule(clock.monotonicMs() + CATCH_UP_RETRY_MS, poll);
      });
    };
    return poll();
  }

  /** Queries the current quorum leader, which may be this node. Any leader has all committed records. */
  #describeQuorum(
    sender: ControllerRequestSender,
    done: (response: DescribeQuorumResponse | null) => void,
  ): void {
    const apiVersion = DESCRIBE_QUORUM.maxVersion;
    sender.send(
      {
        call: DESCRIBE_QUORUM,
        apiVersion,
        body: DESCRIBE_METADATA_LOG_REQUEST,
        sendLocally: (respond) =>
          this.#options.describeLocalQuorum(
            apiVersion,
            DESCRIBE_METADATA_LOG_REQUEST,
            (errorCode, response) => respond(errorCode, response as DescribeQuorumResponse | null),
          ),
        isRetriable: true,
      },
      (_errorCode, response) => done(response),
    );
  }
}
