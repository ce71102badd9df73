import type { ApiKey } from '../../protocol/api-keys.ts';
import type { MirrorCommandResponse } from '../../protocol/extensions/mirror-messages.ts';
import type { ReplicaLogReport } from '../../protocol/extensions/replica-logs.ts';
import type {
  AllocateProducerIdsRequest,
  AllocateProducerIdsResponse,
} from '../../protocol/messages/allocate-producer-ids.ts';
import type { AlterConfigsRequest, AlterConfigsResponse } from '../../protocol/messages/alter-configs.ts';
import type {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from '../../protocol/messages/alter-partition.ts';
import type { AssignReplicasToDirsRequest } from '../../protocol/messages/assign-replicas-to-dirs.ts';
import type { BrokerHeartbeatRequest } from '../../protocol/messages/broker-heartbeat.ts';
import type {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../protocol/messages/broker-registration.ts';
import type {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../protocol/messages/create-partitions.ts';
import type {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from '../../protocol/messages/controller-registration.ts';
import type { CreateTopicsRequest, CreateTopicsResponse } from '../../protocol/messages/create-topics.ts';
import type { DeleteTopicsRequest, DeleteTopicsResponse } from '../../protocol/messages/delete-topics.ts';
import type { ElectLeadersRequest, ElectLeadersResponse } from '../../protocol/messages/elect-leaders.ts';
import type {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '../../protocol/messages/incremental-alter-configs.ts';
import type {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../protocol/messages/unregister-broker.ts';
import type {
  UpdateFeaturesRequest,
  UpdateFeaturesResponse,
} from '../../protocol/messages/update-features.ts';
import type { AlterPartitionReassignmentsRequest } from '../../protocol/messages/alter-partition-reassignments.ts';
import type { ListPartitionReassignmentsRequest } from '../../protocol/messages/list-partition-reassignments.ts';
import type { CreateAclsRequest, CreateAclsResponse } from '../../protocol/messages/create-acls.ts';
import type { DeleteAclsRequest, DeleteAclsResponse } from '../../protocol/messages/delete-acls.ts';
import type {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../protocol/messages/create-delegation-token.ts';
import type {
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
} from '../../protocol/messages/renew-delegation-token.ts';
import type {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from '../../protocol/messages/expire-delegation-token.ts';
import type {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../protocol/messages/alter-client-quotas.ts';
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../protocol/messages/alter-user-scram-credentials.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from '../../protocol/messages/unregister-controller.ts';
import type {
  BalancerStatusResponse,
  DiskHeartbeatResponse,
  DiskReport,
  ThrottledReassignmentsResponse,
} from '../../protocol/extensions/balancer-messages.ts';

/**
 * Request and response types of the controller APIs, by API key. A request has the type that the decoder
 * returns, and a response the type that `encode` accepts.
 */
export interface ControllerApis {
  [ApiKey.CREATE_TOPICS]: { request: CreateTopicsRequest; response: InputOf<typeof CreateTopicsResponse> };
  [ApiKey.DELETE_TOPICS]: { request: DeleteTopicsRequest; response: InputOf<typeof DeleteTopicsResponse> };
  [ApiKey.CREATE_ACLS]: { request: CreateAclsRequest; response: InputOf<typeof CreateAclsResponse> };
  [ApiKey.DELETE_ACLS]: { request: DeleteAclsRequest; response: InputOf<typeof DeleteAclsResponse> };
  [ApiKey.ALTER_CONFIGS]: { request: AlterConfigsRequest; response: InputOf<typeof AlterConfigsResponse> };
  [ApiKey.CREATE_PARTITIONS]: {
    request: CreatePartitionsRequest;
    response: InputOf<typeof CreatePartitionsResponse>;
  };
  [ApiKey.CREATE_DELEGATION_TOKEN]: {
    request: CreateDelegationTokenRequest;
    response: InputOf<typeof CreateDelegationTokenResponse>;
  };
  [ApiKey.RENEW_DELEGATION_TOKEN]: {
    request: RenewDelegationTokenRequest;
    response: InputOf<typeof RenewDelegationTokenResponse>;
  };
  [ApiKey.EXPIRE_DELEGATION_TOKEN]: {
    request: ExpireDelegationTokenRequest;
    response: InputOf<typeof ExpireDelegationTokenResponse>;
  };
  [ApiKey.ELECT_LEADERS]: { request: ElectLeadersRequest; response: InputOf<typeof ElectLeadersResponse> };
  [ApiKey.INCREMENTAL_ALTER_CONFIGS]: {
    request: IncrementalAlterConfigsRequest;
    response: InputOf<typeof IncrementalAlterConfigsResponse>;
  };
  [ApiKey.ALTER_PARTITION_REASSIGNMENTS]: {
    request: AlterPartitionReassignmentsRequest & { throttleBytesPerSecond?: number };
    response: InputOf<typeof ThrottledReassignmentsResponse>;
  };
  [ApiKey.LIST_PARTITION_REASSIGNMENTS]: {
    request: ListPartitionReassignmentsRequest & {
      includeBalancer?: boolean;
      checkPlacement?: boolean;
      includeSettled?: boolean;
    };
    response: InputOf<typeof BalancerStatusResponse>;
  };
  [ApiKey.ALTER_CLIENT_QUOTAS]: {
    request: AlterClientQuotasRequest;
    response: InputOf<typeof AlterClientQuotasResponse>;
  };
  [ApiKey.ALTER_USER_SCRAM_CREDENTIALS]: {
    request: AlterUserScramCredentialsRequest;
    response: InputOf<typeof AlterUserScramCredentialsResponse>;
  };
  [ApiKey.ALTER_PARTITION]: {
    request: AlterPartitionRequest;
    response: InputOf<typeof AlterPartitionResponse>;
  };
  [ApiKey.UPDATE_FEATURES]: {
    request: UpdateFeaturesRequest;
    response: InputOf<typeof UpdateFeaturesResponse>;
  };
  [ApiKey.BROKER_REGISTRATION]: {
    request: BrokerRegistrationRequest;
    response: InputOf<typeof BrokerRegistrationResponse>;
  };
  [ApiKey.BROKER_HEARTBEAT]: {
    request: BrokerHeartbeatRequest & { diskReport?: DiskReport | null };
    response: InputOf<typeof DiskHeartbeatResponse>;
  };
  [ApiKey.UNREGISTER_BROKER]: {
    request: UnregisterBrokerRequest;
    response: InputOf<typeof UnregisterBrokerResponse>;
  };
  [ApiKey.ALLOCATE_PRODUCER_IDS]: {
    request: AllocateProducerIdsRequest;
    response: InputOf<typeof AllocateProducerIdsResponse>;
  };
  [ApiKey.CONTROLLER_REGISTRATION]: {
    request: ControllerRegistrationRequest;
    response: InputOf<typeof ControllerRegistrationResponse>;
  };
  [ApiKey.ASSIGN_REPLICAS_TO_DIRS]: {
    request: AssignReplicasToDirsRequest & {
      replicaLogs?: ReplicaLogReport[];
      mirrorCommand?: Buffer | null;
      /** Not sent. Delays the response until the local metadata includes the change. */
      awaitsMetadata?: boolean;
    };
    response: InputOf<typeof MirrorCommandResponse>;
  };
  [ApiKey.UNREGISTER_CONTROLLER]: {
    request: UnregisterControllerRequest;
    response: InputOf<typeof UnregisterControllerResponse>;
  };
}

export type ControllerApiKey = keyof ControllerApis;
