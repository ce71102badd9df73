import { assert } from '../base/assert.ts';
import { AddOffsetsToTxnRequest, AddOffsetsToTxnResponse } from './messages/add-offsets-to-txn.ts';
import { AddPartitionsToTxnRequest, AddPartitionsToTxnResponse } from './messages/add-partitions-to-txn.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from './messages/add-raft-voter.ts';
import { AllocateProducerIdsRequest, AllocateProducerIdsResponse } from './messages/allocate-producer-ids.ts';
import { AlterClientQuotasRequest, AlterClientQuotasResponse } from './messages/alter-client-quotas.ts';
import { AlterConfigsRequest, AlterConfigsResponse } from './messages/alter-configs.ts';
import { AlterPartitionRequest, AlterPartitionResponse } from './messages/alter-partition.ts';
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from './messages/alter-partition-reassignments.ts';
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
} from './messages/alter-replica-log-dirs.ts';
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from './messages/alter-share-group-offsets.ts';
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from './messages/alter-user-scram-credentials.ts';
import { ApiVersionsRequest, ApiVersionsResponse } from './messages/api-versions.ts';
import {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from './messages/assign-replicas-to-dirs.ts';
import { BeginQuorumEpochRequest, BeginQuorumEpochResponse } from './messages/begin-quorum-epoch.ts';
import { BrokerHeartbeatRequest, BrokerHeartbeatResponse } from './messages/broker-heartbeat.ts';
import { BrokerRegistrationRequest, BrokerRegistrationResponse } from './messages/broker-registration.ts';
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
} from './messages/consumer-group-describe.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from './messages/consumer-group-heartbeat.ts';
import {
  ControllerRegistrationRequest,
  ControllerRegistrationResponse,
} from './messages/controller-registration.ts';
import { CreateAclsRequest, CreateAclsResponse } from './messages/create-acls.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from './messages/create-delegation-token.ts';
import { CreatePartitionsRequest, CreatePartitionsResponse } from './messages/create-partitions.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from './messages/create-topics.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from './messages/delete-acls.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from './messages/delete-groups.ts';
import { DeleteRecordsRequest, DeleteRecordsResponse } from './messages/delete-records.ts';
import {
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
} from './messages/delete-share-group-offsets.ts';
import {
  DeleteShareGroupStateRequest,
  DeleteShareGroupStateResponse,
} from './messages/delete-share-group-state.ts';
import { DeleteTopicsRequest, DeleteTopicsResponse } from './messages/delete-topics.ts';
import { DescribeAclsRequest, DescribeAclsResponse } from './messages/describe-acls.ts';
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from './messages/describe-client-quotas.ts';
import { DescribeClusterRequest, DescribeClusterResponse } from './messages/describe-cluster.ts';
import { DescribeConfigsRequest, DescribeConfigsResponse } from './messages/describe-configs.ts';
import {
  DescribeDelegationTokenRequest,
  DescribeDelegationTokenResponse,
} from './messages/describe-delegation-token.ts';
import { DescribeGroupsRequest, DescribeGroupsResponse } from './messages/describe-groups.ts';
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from './messages/describe-log-dirs.ts';
import { DescribeProducersRequest, DescribeProducersResponse } from './messages/describe-producers.ts';
import { DescribeQuorumRequest, DescribeQuorumResponse } from './messages/describe-quorum.ts';
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from './messages/describe-share-group-offsets.ts';
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from './messages/describe-topic-partitions.ts';
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from './messages/describe-transactions.ts';
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from './messages/describe-user-scram-credentials.ts';
import { ElectLeadersRequest, ElectLeadersResponse } from './messages/elect-leaders.ts';
import { EndQuorumEpochRequest, EndQuorumEpochResponse } from './messages/end-quorum-epoch.ts';
import { EndTxnRequest, EndTxnResponse } from './messages/end-txn.ts';
import { EnvelopeRequest, EnvelopeResponse } from './messages/envelope.ts';
import {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from './messages/expire-delegation-token.ts';
import { FetchRequest, FetchResponse } from './messages/fetch.ts';
import { FetchSnapshotRequest, FetchSnapshotResponse } from './messages/fetch-snapshot.ts';
import { FindCoordinatorRequest, FindCoordinatorResponse } from './messages/find-coordinator.ts';
import {
  GetTelemetrySubscriptionsRequest,
  GetTelemetrySubscriptionsResponse,
} from './messages/get-telemetry-subscriptions.ts';
import { HeartbeatRequest, HeartbeatResponse } from './messages/heartbeat.ts';
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from './messages/incremental-alter-configs.ts';
import { InitProducerIdRequest, InitProducerIdResponse } from './messages/init-producer-id.ts';
import {
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
} from './messages/initialize-share-group-state.ts';
import { JoinGroupRequest, JoinGroupResponse } from './messages/join-group.ts';
import { LeaveGroupRequest, LeaveGroupResponse } from './messages/leave-group.ts';
import { ListConfigResourcesRequest, ListConfigResourcesResponse } from './messages/list-config-resources.ts';
import { ListGroupsRequest, ListGroupsResponse } from './messages/list-groups.ts';
import { ListOffsetsRequest, ListOffsetsResponse } from './messages/list-offsets.ts';
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from './messages/list-partition-reassignments.ts';
import { ListTransactionsRequest, ListTransactionsResponse } from './messages/list-transactions.ts';
import { MetadataRequest, MetadataResponse } from './messages/metadata.ts';
import { OffsetCommitRequest, OffsetCommitResponse } from './messages/offset-commit.ts';
import { OffsetDeleteRequest, OffsetDeleteResponse } from './messages/offset-delete.ts';
import { OffsetFetchRequest, OffsetFetchResponse } from './messages/offset-fetch.ts';
import {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from './messages/offset-for-leader-epoch.ts';
import { ProduceRequest, ProduceResponse } from './messages/produce.ts';
import { PushTelemetryRequest, PushTelemetryResponse } from './messages/push-telemetry.ts';
import {
  ReadShareGroupStateRequest,
  ReadShareGroupStateResponse,
} from './messages/read-share-group-state.ts';
import {
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
} from './messages/read-share-group-state-summary.ts';
import { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from './messages/remove-raft-voter.ts';
import {
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
} from './messages/renew-delegation-token.ts';
import { SaslAuthenticateRequest, SaslAuthenticateResponse } from './messages/sasl-authenticate.ts';
import { SaslHandshakeRequest, SaslHandshakeResponse } from './messages/sasl-handshake.ts';
import { ShareAcknowledgeRequest, ShareAcknowledgeResponse } from './messages/share-acknowledge.ts';
import { ShareFetchRequest, ShareFetchResponse } from './messages/share-fetch.ts';
import { ShareGroupDescribeRequest, ShareGroupDescribeResponse } from './messages/share-group-describe.ts';
import { ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse } from './messages/share-group-heartbeat.ts';
import {
  StreamsGroupDescribeRequest,
  StreamsGroupDescribeResponse,
} from './messages/streams-group-describe.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from './messages/streams-group-heartbeat.ts';
import {
  StreamsGroupTopologyDescriptionUpdateRequest,
  StreamsGroupTopologyDescriptionUpdateResponse,
} from './messages/streams-group-topology-description-update.ts';
import { SyncGroupRequest, SyncGroupResponse } from './messages/sync-group.ts';
import { TxnOffsetCommitRequest, TxnOffsetCommitResponse } from './messages/txn-offset-commit.ts';
import { UnregisterBrokerRequest, UnregisterBrokerResponse } from './messages/unregister-broker.ts';
import {
  UnregisterControllerRequest,
  UnregisterControllerResponse,
} from './messages/unregister-controller.ts';
import { UpdateFeaturesRequest, UpdateFeaturesResponse } from './messages/update-features.ts';
import { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from './messages/update-raft-voter.ts';
import { VoteRequest, VoteResponse } from './messages/vote.ts';
import {
  WriteShareGroupStateRequest,
  WriteShareGroupStateResponse,
} from './messages/write-share-group-state.ts';
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from './messages/write-txn-markers.ts';
import type { ListenerKind, MessageSpec } from './schema.ts';
import { hasVersion, MAX_VERSION, parseVersions } from './versions.ts';

/**
 * All APIs of Kafka 4.4.0. The dispatcher decides which of them a listener serves. Keys, versions and
 * listeners are taken from the request schemas. Keys 4 to 7 were removed in Kafka 4.0.
 */

/** API keys by name. The type of a single key is written as `typeof ApiKey.FETCH`. */
export const ApiKey = {
  PRODUCE: 0,
  FETCH: 1,
  LIST_OFFSETS: 2,
  METADATA: 3,
  OFFSET_COMMIT: 8,
  OFFSET_FETCH: 9,
  FIND_COORDINATOR: 10,
  JOIN_GROUP: 11,
  HEARTBEAT: 12,
  LEAVE_GROUP: 13,
  SYNC_GROUP: 14,
  DESCRIBE_GROUPS: 15,
  LIST_GROUPS: 16,
  SASL_HANDSHAKE: 17,
  API_VERSIONS: 18,
  CREATE_TOPICS: 19,
  DELETE_TOPICS: 20,
  DELETE_RECORDS: 21,
  INIT_PRODUCER_ID: 22,
  OFFSET_FOR_LEADER_EPOCH: 23,
  ADD_PARTITIONS_TO_TXN: 24,
  ADD_OFFSETS_TO_TXN: 25,
  END_TXN: 26,
  WRITE_TXN_MARKERS: 27,
  TXN_OFFSET_COMMIT: 28,
  DESCRIBE_ACLS: 29,
  CREATE_ACLS: 30,
  DELETE_ACLS: 31,
  DESCRIBE_CONFIGS: 32,
  ALTER_CONFIGS: 33,
  ALTER_REPLICA_LOG_DIRS: 34,
  DESCRIBE_LOG_DIRS: 35,
  SASL_AUTHENTICATE: 36,
  CREATE_PARTITIONS: 37,
  CREATE_DELEGATION_TOKEN: 38,
  RENEW_DELEGATION_TOKEN: 39,
  EXPIRE_DELEGATION_TOKEN: 40,
  DESCRIBE_DELEGATION_TOKEN: 41,
  DELETE_GROUPS: 42,
  ELECT_LEADERS: 43,
  INCREMENTAL_ALTER_CONFIGS: 44,
  ALTER_PARTITION_REASSIGNMENTS: 45,
  LIST_PARTITION_REASSIGNMENTS: 46,
  OFFSET_DELETE: 47,
  DESCRIBE_CLIENT_QUOTAS: 48,
  ALTER_CLIENT_QUOTAS: 49,
  DESCRIBE_USER_SCRAM_CREDENTIALS: 50,
  ALTER_USER_SCRAM_CREDENTIALS: 51,
  VOTE: 52,
  BEGIN_QUORUM_EPOCH: 53,
  END_QUORUM_EPOCH: 54,
  DESCRIBE_QUORUM: 55,
  ALTER_PARTITION: 56,
  UPDATE_FEATURES: 57,
  ENVELOPE: 58,
  FETCH_SNAPSHOT: 59,
  DESCRIBE_CLUSTER: 60,
  DESCRIBE_PRODUCERS: 61,
  BROKER_REGISTRATION: 62,
  BROKER_HEARTBEAT: 63,
  UNREGISTER_BROKER: 64,
  DESCRIBE_TRANSACTIONS: 65,
  LIST_TRANSACTIONS: 66,
  ALLOCATE_PRODUCER_IDS: 67,
  CONSUMER_GROUP_HEARTBEAT: 68,
  CONSUMER_GROUP_DESCRIBE: 69,
  CONTROLLER_REGISTRATION: 70,
  GET_TELEMETRY_SUBSCRIPTIONS: 71,
  PUSH_TELEMETRY: 72,
  ASSIGN_REPLICAS_TO_DIRS: 73,
  LIST_CONFIG_RESOURCES: 74,
  DESCRIBE_TOPIC_PARTITIONS: 75,
  SHARE_GROUP_HEARTBEAT: 76,
  SHARE_GROUP_DESCRIBE: 77,
  SHARE_FETCH: 78,
  SHARE_ACKNOWLEDGE: 79,
  ADD_RAFT_VOTER: 80,
  REMOVE_RAFT_VOTER: 81,
  UPDATE_RAFT_VOTER: 82,
  INITIALIZE_SHARE_GROUP_STATE: 83,
  READ_SHARE_GROUP_STATE: 84,
  WRITE_SHARE_GROUP_STATE: 85,
  DELETE_SHARE_GROUP_STATE: 86,
  READ_SHARE_GROUP_STATE_SUMMARY: 87,
  STREAMS_GROUP_HEARTBEAT: 88,
  STREAMS_GROUP_DESCRIBE: 89,
  DESCRIBE_SHARE_GROUP_OFFSETS: 90,
  ALTER_SHARE_GROUP_OFFSETS: 91,
  DELETE_SHARE_GROUP_OFFSETS: 92,
  STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE: 93,
  UNREGISTER_CONTROLLER: 94,
} as const;

export interface ApiDescription<
  Request extends MessageSpec = MessageSpec,
  Response extends MessageSpec = MessageSpec,
> {
  readonly key: number;
  /** The request's name without the `Request` suffix. */
  readonly name: string;
  /** Lowest version, inclusive. */
  readonly minVersion: number;
  /** Highest version, inclusive. */
  readonly maxVersion: number;
  /** First flexible version; greater than `maxVersion` if there is none. */
  readonly flexibleFrom: number;
  /** Listener types that may expose the API. */
  readonly listeners: readonly ListenerKind[];
  /** Whether the highest version is hidden unless `unstable.api.versions.enable` is set. */
  readonly latestVersionUnstable: boolean;
  /** Whether brokers forward the request to the active controller in an Envelope. */
  readonly forwardable: boolean;
  /** Kafka's `ApiKeys.clusterAction` flag, which marks APIs used between nodes. It is not an ACL check. */
  readonly clusterAction: boolean;
  readonly request: Request;
  readonly response: Response;
}

interface ApiFlags {
  readonly forwardable?: true;
  readonly clusterAction?: true;
}

const FORWARDED: ApiFlags = { forwardable: true };
const CLUSTER_ACTION: ApiFlags = { clusterAction: true };
const FORWARDED_CLUSTER_ACTION: ApiFlags = { forwardable: true, clusterAction: true };

function api<Request extends MessageSpec, Response extends MessageSpec>(
  request: Request,
  response: Response,
  flags: ApiFlags = {},
): ApiDescription<Request, Response> {
  const { apiKey } = request;
  assert(
    apiKey !== undefined && apiKey === response.apiKey,
    `${request.name} has a missing or mismatched API key`,
  );
  const versions = parseVersions(request.versions);
  return {
    key: apiKey,
    name: request.name.replace(/Request$/, ''),
    minVersion: versions.low,
    maxVersion: versions.high,
    flexibleFrom: hasVersion(request.flexible, MAX_VERSION)
      ? parseVersions(request.flexible).low
      : MAX_VERSION,
    listeners: request.listeners ?? [],
    latestVersionUnstable: request.latestVersionUnstable === true,
    forwardable: flags.forwardable === true,
    clusterAction: flags.clusterAction === true,
    request,
    response,
  };
}

/** All APIs, sorted by key. */
export const API_KEYS: readonly ApiDescription[] = [
  api(ProduceRequest, ProduceResponse),
  api(FetchRequest, FetchResponse),
  api(ListOffsetsRequest, ListOffsetsResponse),
  api(MetadataRequest, MetadataResponse),
  api(OffsetCommitRequest, OffsetCommitResponse),
  api(OffsetFetchRequest, OffsetFetchResponse),
  api(FindCoordinatorRequest, FindCoordinatorResponse),
  api(JoinGroupRequest, JoinGroupResponse),
  api(HeartbeatRequest, HeartbeatResponse),
  api(LeaveGroupRequest, LeaveGroupResponse),
  api(SyncGroupRequest, SyncGroupResponse),
  api(DescribeGroupsRequest, DescribeGroupsResponse),
  api(ListGroupsRequest, ListGroupsResponse),
  api(SaslHandshakeRequest, SaslHandshakeResponse),
  api(ApiVersionsRequest, ApiVersionsResponse),
  api(CreateTopicsRequest, CreateTopicsResponse, FORWARDED),
  api(DeleteTopicsRequest, DeleteTopicsResponse, FORWARDED),
  api(DeleteRecordsRequest, DeleteRecordsResponse),
  api(InitProducerIdRequest, InitProducerIdResponse),
  api(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse),
  api(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse),
  api(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse),
  api(EndTxnRequest, EndTxnResponse),
  api(WriteTxnMarkersRequest, WriteTxnMarkersResponse, CLUSTER_ACTION),
  api(TxnOffsetCommitRequest, TxnOffsetCommitResponse),
  api(DescribeAclsRequest, DescribeAclsResponse),
  api(CreateAclsRequest, CreateAclsResponse, FORWARDED),
  api(DeleteAclsRequest, DeleteAclsResponse, FORWARDED),
  api(DescribeConfigsRequest, DescribeConfigsResponse),
  api(AlterConfigsRequest, AlterConfigsResponse, FORWARDED),
  api(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse),
  api(DescribeLogDirsRequest, DescribeLogDirsResponse),
  api(SaslAuthenticateRequest, SaslAuthenticateResponse),
  api(CreatePartitionsRequest, CreatePartitionsResponse, FORWARDED),
  api(CreateDelegationTokenRequest, CreateDelegationTokenResponse, FORWARDED),
  api(RenewDelegationTokenRequest, RenewDelegationTokenResponse, FORWARDED),
  api(ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, FORWARDED),
  api(DescribeDelegationTokenRequest, DescribeDelegationTokenResponse),
  api(DeleteGroupsRequest, DeleteGroupsResponse),
  api(ElectLeadersRequest, ElectLeadersResponse, FORWARDED),
  api(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, FORWARDED),
  api(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, FORWARDED),
  api(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, FORWARDED),
  api(OffsetDeleteRequest, OffsetDeleteResponse),
  api(DescribeClientQuotasRequest, DescribeClientQuotasResponse),
  api(AlterClientQuotasRequest, AlterClientQuotasResponse, FORWARDED),
  api(DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse),
  api(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, FORWARDED),
  api(VoteRequest, VoteResponse, CLUSTER_ACTION),
  api(BeginQuorumEpochRequest, BeginQuorumEpochResponse, CLUSTER_ACTION),
  api(EndQuorumEpochRequest, EndQuorumEpochResponse, CLUSTER_ACTION),
  api(DescribeQuorumRequest, DescribeQuorumResponse, FORWARDED_CLUSTER_ACTION),
  api(AlterPartitionRequest, AlterPartitionResponse, CLUSTER_ACTION),
  api(UpdateFeaturesRequest, UpdateFeaturesResponse, FORWARDED_CLUSTER_ACTION),
  api(EnvelopeRequest, EnvelopeResponse, CLUSTER_ACTION),
  api(FetchSnapshotRequest, FetchSnapshotResponse),
  api(DescribeClusterRequest, DescribeClusterResponse),
  api(DescribeProducersRequest, DescribeProducersResponse),
  api(BrokerRegistrationRequest, BrokerRegistrationResponse, CLUSTER_ACTION),
  api(BrokerHeartbeatRequest, BrokerHeartbeatResponse, CLUSTER_ACTION),
  api(UnregisterBrokerRequest, UnregisterBrokerResponse, FORWARDED),
  api(DescribeTransactionsRequest, DescribeTransactionsResponse),
  api(ListTransactionsRequest, ListTransactionsResponse),
  api(AllocateProducerIdsRequest, AllocateProducerIdsResponse, FORWARDED_CLUSTER_ACTION),
  api(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse),
  api(ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse),
  api(ControllerRegistrationRequest, ControllerRegistrationResponse),
  api(GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse),
  api(PushTelemetryRequest, PushTelemetryResponse),
  api(AssignReplicasToDirsRequest, AssignReplicasToDirsResponse),
  api(ListConfigResourcesRequest, ListConfigResourcesResponse),
  api(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse),
  api(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse),
  api(ShareGroupDescribeRequest, ShareGroupDescribeResponse),
  api(ShareFetchRequest, ShareFetchResponse),
  api(ShareAcknowledgeRequest, ShareAcknowledgeResponse),
  api(AddRaftVoterRequest, AddRaftVoterResponse, FORWARDED),
  api(RemoveRaftVoterRequest, RemoveRaftVoterResponse, FORWARDED),
  api(UpdateRaftVoterRequest, UpdateRaftVoterResponse),
  api(InitializeShareGroupStateRequest, InitializeShareGroupStateResponse, CLUSTER_ACTION),
  api(ReadShareGroupStateRequest, ReadShareGroupStateResponse, CLUSTER_ACTION),
  api(WriteShareGroupStateRequest, WriteShareGroupStateResponse, CLUSTER_ACTION),
  api(DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, CLUSTER_ACTION),
  api(ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse, CLUSTER_ACTION),
  api(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse),
  api(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse),
  api(DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse),
  api(AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse),
  api(DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse),
  api(StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse),
  api(UnregisterControllerRequest, UnregisterControllerResponse, FORWARDED),
];

const BY_KEY: readonly (ApiDescription | undefined)[] = indexByKey();

function indexByKey(): (ApiDescription | undefined)[] {
  const index: (ApiDescription | undefined)[] = [];
  for (const description of API_KEYS) index[description.key] = description;
  // Replace the holes left by the removed keys with undefined.
  return Array.from(index);
}

/** Returns null for an unknown or removed key. */
export function apiByKey(key: number): ApiDescription | null {
  return BY_KEY[key] ?? null;
}

/** Returns the name of an API for use in messages, or `API key N` if the key is unknown. */
export function apiName(key: number): string {
  return apiByKey(key)?.name ?? `API key ${key}`;
}
