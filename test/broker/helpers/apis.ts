/** Request and response schemas of the APIs that tests call. */
import * as addPartitionsToTxn from '../../../src/protocol/messages/add-partitions-to-txn.ts';
import * as addRaftVoter from '../../../src/protocol/messages/add-raft-voter.ts';
import * as alterReplicaLogDirs from '../../../src/protocol/messages/alter-replica-log-dirs.ts';
import * as apiVersions from '../../../src/protocol/messages/api-versions.ts';
import * as consumerGroupHeartbeat from '../../../src/protocol/messages/consumer-group-heartbeat.ts';
import * as createTopics from '../../../src/protocol/messages/create-topics.ts';
import * as deleteRecords from '../../../src/protocol/messages/delete-records.ts';
import * as deleteTopics from '../../../src/protocol/messages/delete-topics.ts';
import * as describeCluster from '../../../src/protocol/messages/describe-cluster.ts';
import * as describeConfigs from '../../../src/protocol/messages/describe-configs.ts';
import * as describeLogDirs from '../../../src/protocol/messages/describe-log-dirs.ts';
import * as describeProducers from '../../../src/protocol/messages/describe-producers.ts';
import * as describeQuorum from '../../../src/protocol/messages/describe-quorum.ts';
import * as describeTopicPartitions from '../../../src/protocol/messages/describe-topic-partitions.ts';
import * as describeTransactions from '../../../src/protocol/messages/describe-transactions.ts';
import * as endTxn from '../../../src/protocol/messages/end-txn.ts';
import * as envelope from '../../../src/protocol/messages/envelope.ts';
import * as fetch from '../../../src/protocol/messages/fetch.ts';
import * as findCoordinator from '../../../src/protocol/messages/find-coordinator.ts';
import * as incrementalAlterConfigs from '../../../src/protocol/messages/incremental-alter-configs.ts';
import * as initProducerId from '../../../src/protocol/messages/init-producer-id.ts';
import * as listOffsets from '../../../src/protocol/messages/list-offsets.ts';
import * as listTransactions from '../../../src/protocol/messages/list-transactions.ts';
import * as metadata from '../../../src/protocol/messages/metadata.ts';
import * as offsetCommit from '../../../src/protocol/messages/offset-commit.ts';
import * as offsetFetch from '../../../src/protocol/messages/offset-fetch.ts';
import * as offsetForLeaderEpoch from '../../../src/protocol/messages/offset-for-leader-epoch.ts';
import * as produce from '../../../src/protocol/messages/produce.ts';
import * as removeRaftVoter from '../../../src/protocol/messages/remove-raft-voter.ts';
import * as saslAuthenticate from '../../../src/protocol/messages/sasl-authenticate.ts';
import * as saslHandshake from '../../../src/protocol/messages/sasl-handshake.ts';
import * as updateFeatures from '../../../src/protocol/messages/update-features.ts';

export const AddPartitionsToTxn = {
  request: addPartitionsToTxn.AddPartitionsToTxnRequest,
  response: addPartitionsToTxn.AddPartitionsToTxnResponse,
};
export const ApiVersions = {
  request: apiVersions.ApiVersionsRequest,
  response: apiVersions.ApiVersionsResponse,
};
export const ConsumerGroupHeartbeat = {
  request: consumerGroupHeartbeat.ConsumerGroupHeartbeatRequest,
  response: consumerGroupHeartbeat.ConsumerGroupHeartbeatResponse,
};
export const CreateTopics = {
  request: createTopics.CreateTopicsRequest,
  response: createTopics.CreateTopicsResponse,
};
export const EndTxn = { request: endTxn.EndTxnRequest, response: endTxn.EndTxnResponse };
export const DeleteRecords = {
  request: deleteRecords.DeleteRecordsRequest,
  response: deleteRecords.DeleteRecordsResponse,
};
export const DeleteTopics = {
  request: deleteTopics.DeleteTopicsRequest,
  response: deleteTopics.DeleteTopicsResponse,
};
export const Fetch = { request: fetch.FetchRequest, response: fetch.FetchResponse };
export const FindCoordinator = {
  request: findCoordinator.FindCoordinatorRequest,
  response: findCoordinator.FindCoordinatorResponse,
};
export const InitProducerId = {
  request: initProducerId.InitProducerIdRequest,
  response: initProducerId.InitProducerIdResponse,
};
export const ListTransactions = {
  request: listTransactions.ListTransactionsRequest,
  response: listTransactions.ListTransactionsResponse,
};
export const DescribeTransactions = {
  request: describeTransactions.DescribeTransactionsRequest,
  response: describeTransactions.DescribeTransactionsResponse,
};
export const ListOffsets = {
  request: listOffsets.ListOffsetsRequest,
  response: listOffsets.ListOffsetsResponse,
};
export const Metadata = { request: metadata.MetadataRequest, response: metadata.MetadataResponse };
export const OffsetCommit = {
  request: offsetCommit.OffsetCommitRequest,
  response: offsetCommit.OffsetCommitResponse,
};
export const OffsetFetch = {
  request: offsetFetch.OffsetFetchRequest,
  response: offsetFetch.OffsetFetchResponse,
};
export const OffsetForLeaderEpoch = {
  request: offsetForLeaderEpoch.OffsetForLeaderEpochRequest,
  response: offsetForLeaderEpoch.OffsetForLeaderEpochResponse,
};
export const Produce = { request: produce.ProduceRequest, response: produce.ProduceResponse };
export const DescribeCluster = {
  request: describeCluster.DescribeClusterRequest,
  response: describeCluster.DescribeClusterResponse,
};
export const DescribeConfigs = {
  request: describeConfigs.DescribeConfigsRequest,
  response: describeConfigs.DescribeConfigsResponse,
};
export const AlterReplicaLogDirs = {
  request: alterReplicaLogDirs.AlterReplicaLogDirsRequest,
  response: alterReplicaLogDirs.AlterReplicaLogDirsResponse,
};
export const DescribeLogDirs = {
  request: describeLogDirs.DescribeLogDirsRequest,
  response: describeLogDirs.DescribeLogDirsResponse,
};
export const DescribeProducers = {
  request: describeProducers.DescribeProducersRequest,
  response: describeProducers.DescribeProducersResponse,
};
export const DescribeTopicPartitions = {
  request: describeTopicPartitions.DescribeTopicPartitionsRequest,
  response: describeTopicPartitions.DescribeTopicPartitionsResponse,
};
export const IncrementalAlterConfigs = {
  request: incrementalAlterConfigs.IncrementalAlterConfigsRequest,
  response: incrementalAlterConfigs.IncrementalAlterConfigsResponse,
};
export const DescribeQuorum = {
  request: describeQuorum.DescribeQuorumRequest,
  response: describeQuorum.DescribeQuorumResponse,
};
export const AddRaftVoter = {
  request: addRaftVoter.AddRaftVoterRequest,
  response: addRaftVoter.AddRaftVoterResponse,
};
export const RemoveRaftVoter = {
  request: removeRaftVoter.RemoveRaftVoterRequest,
  response: removeRaftVoter.RemoveRaftVoterResponse,
};
export const UpdateFeatures = {
  request: updateFeatures.UpdateFeaturesRequest,
  response: updateFeatures.UpdateFeaturesResponse,
};
export const SaslAuthenticate = {
  request: saslAuthenticate.SaslAuthenticateRequest,
  response: saslAuthenticate.SaslAuthenticateResponse,
};
export const SaslHandshake = {
  request: saslHandshake.SaslHandshakeRequest,
  response: saslHandshake.SaslHandshakeResponse,
};
export const Envelope = { request: envelope.EnvelopeRequest, response: envelope.EnvelopeResponse };
