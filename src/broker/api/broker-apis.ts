import type { BrokerConfig } from '../../config/broker-config.ts';
import type { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import type { Compute } from '../../io/compute.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { QuorumChannel } from '../../metadata/channel/quorum-channel.ts';
import { alterConfigsApis } from '../../server/api/admin/alter-configs.ts';
import { apiVersionsApi } from '../../server/api/api-versions.ts';
import { createTopicsApis } from '../../server/api/admin/create-topics.ts';
import { deleteTopicsApi } from '../../server/api/admin/delete-topics.ts';
import { describeClusterApi } from '../../server/api/admin/describe-cluster.ts';
import { describeConfigsApi } from '../../server/api/admin/describe-configs.ts';
import { electLeadersApi } from '../../server/api/admin/elect-leaders.ts';
import { reassignmentApis } from '../../server/api/admin/partition-reassignments.ts';
import { quorumApis } from '../../server/api/admin/quorum.ts';
import { securityApis } from '../../server/api/admin/security-apis.ts';
import { unregisterBrokerApi } from '../../server/api/admin/unregister-broker.ts';
import { updateFeaturesApi } from '../../server/api/admin/update-features.ts';
import type { ApiHandler, DispatchTable } from '../../server/dispatch-table.ts';
import type { ProducerIdManager } from '../cluster/producer-id-manager.ts';
import type { GroupCoordinator } from '../coordinators/group-coordinator.ts';
import { offsetsTopicSettings } from '../coordinators/state-topics.ts';
import type { TransactionCoordinator } from '../coordinators/transaction-coordinator.ts';
import type { ReplicaMoves } from '../replicas/replica-moves.ts';
import { alterReplicaLogDirsApi } from './cluster/alter-replica-log-dirs.ts';
import { describeBrokers } from './cluster/cluster-description.ts';
import { describeLogDirsApi } from './cluster/describe-log-dirs.ts';
import { listConfigResourcesApi } from './cluster/list-config-resources.ts';
import { consumerGroupDescribeApi } from './groups/consumer-group-describe.ts';
import { consumerGroupHeartbeatApi } from './groups/consumer-group-heartbeat.ts';
import { deleteGroupsApi } from './groups/delete-groups.ts';
import { describeGroupsApi } from './groups/describe-groups.ts';
import { findCoordinatorApi } from './groups/find-coordinator.ts';
import { heartbeatApi } from './groups/heartbeat.ts';
import { joinGroupApi } from './groups/join-group.ts';
import { leaveGroupApi } from './groups/leave-group.ts';
import { listGroupsApi } from './groups/list-groups.ts';
import { offsetCommitApi } from './groups/offset-commit.ts';
import { offsetDeleteApi } from './groups/offset-delete.ts';
import { offsetFetchApi } from './groups/offset-fetch.ts';
import { syncGroupApi } from './groups/sync-group.ts';
import { deleteRecordsApi } from './records/delete-records.ts';
import type { DelayedFetches } from './records/delayed-fetches.ts';
import { fetchApi } from './records/fetch.ts';
import { listOffsetsApi } from './records/list-offsets.ts';
import { offsetForLeaderEpochApi } from './records/offset-for-leader-epoch.ts';
import type { ProduceVerification } from './records/produce-verification.ts';
import { produceApi } from './records/produce.ts';
import type { Services } from './services.ts';
import { describeTopicPartitionsApi } from './topics/describe-topic-partitions.ts';
import { metadataApi } from './topics/metadata.ts';
import { addOffsetsToTxnApi } from './transactions/add-offsets-to-txn.ts';
import { addPartitionsToTxnApi } from './transactions/add-partitions-to-txn.ts';
import { describeProducersApi } from './transactions/describe-producers.ts';
import { describeTransactionsApi } from './transactions/describe-transactions.ts';
import { endTxnApi } from './transactions/end-txn.ts';
import { initProducerIdApi } from './transactions/init-producer-id.ts';
import { listTransactionsApi } from './transactions/list-transactions.ts';
import { txnOffsetCommitApi } from './transactions/txn-offset-commit.ts';
import { writeTxnMarkersApi } from './transactions/write-txn-markers.ts';
import { streamsApis } from './streams/streams-apis.ts';
import { shareApis } from './share/share-apis.ts';
import type { ShareServices } from '../share/share-services.ts';
import type { ChangeServices } from '../mirroring/requests/change-mirror.ts';
import { withMirrorRequests } from './cluster/mirror-requests.ts';

/** Components used by only some handlers. The shared ones are in `Services`. */
export interface BrokerApisOptions {
  readonly config: BrokerConfig;
  readonly dynamicConfigs: DynamicBrokerConfigs;
  readonly compute: Compute;
  readonly ports: ChangeServices['ports'];
  readonly logs: LogManager;
  readonly moves: ReplicaMoves;
  readonly quorum: QuorumChannel;
  readonly delayedFetches: DelayedFetches;
  readonly coordinators: {
    readonly groups: GroupCoordinator;
    readonly transactions: TransactionCoordinator;
    readonly share: ShareServices;
    readonly producerIds: ProducerIdManager;
    readonly verification: ProduceVerification;
  };
  /** The handlers that ApiVersions advertises, including those the server adds itself. */
  readonly servedHandlers: DispatchTable['handlers'];
}

/** Creates the handlers for all APIs that a broker serves. */
export function brokerApis(services: Services, options: BrokerApisOptions): ApiHandler[] {
  return [
    ...recordApis(services, options),
    ...topicApis(services, options),
    ...groupApis(services, options),
    ...transactionApis(services, options),
    ...clusterApis(services, options),
  ];
}

function recordApis(services: Services, { coordinators, delayedFetches }: BrokerApisOptions): ApiHandler[] {
  return [
    produceApi(services, coordinators.verification),
    fetchApi(services, delayedFetches),
    listOffsetsApi(services),
    deleteRecordsApi(services),
    offsetForLeaderEpochApi(services),
  ];
}

function topicApis(services: Services, { config }: BrokerApisOptions): ApiHandler[] {
  return [
    metadataApi(services, offsetsTopicSettings(config)),
    describeTopicPartitionsApi(services),
    ...createTopicsApis(services),
    deleteTopicsApi(services),
    electLeadersApi(services),
    ...reassignmentApis(services),
  ];
}

function groupApis(
  services: Services,
  { config, coordinators, delayedFetches }: BrokerApisOptions,
): ApiHandler[] {
  const { groups, share } = coordinators;
  return [
    findCoordinatorApi(services, coordinators, config),
    offsetCommitApi(services, groups),
    offsetFetchApi(services, groups),
    offsetDeleteApi(services, groups),
    joinGroupApi(services, groups),
    syncGroupApi(services, groups),
    heartbeatApi(services, groups),
    leaveGroupApi(services, groups),
    listGroupsApi(services, groups),
    describeGroupsApi(services, groups),
    deleteGroupsApi(services, coordinators),
    consumerGroupHeartbeatApi(services, groups),
    consumerGroupDescribeApi(services, groups),
    ...shareApis({ ...services, share }, groups, delayedFetches),
    ...streamsApis(services, groups),
  ];
}

function transactionApis(services: Services, options: BrokerApisOptions): ApiHandler[] {
  const { config, compute, coordinators } = options;
  const { groups, transactions, producerIds, verification } = coordinators;
  return [
    initProducerIdApi(services, producerIds, transactions, config.get('transaction.max.timeout.ms')),
    addPartitionsToTxnApi(services, transactions),
    addOffsetsToTxnApi(services, coordinators, offsetsTopicSettings(config)),
    txnOffsetCommitApi(services, groups, verification),
    endTxnApi(services, transactions),
    writeTxnMarkersApi(services, compute, groups),
    describeTransactionsApi(services, transactions),
    listTransactionsApi(services, transactions),
    describeProducersApi(services),
  ];
}

function clusterApis(services: Services, options: BrokerApisOptions): ApiHandler[] {
  const { config, ports, coordinators, dynamicConfigs, logs, moves, quorum } = options;
  const mirrorServices = { ...services, config, ports, groups: coordinators.groups };
  return [
    apiVersionsApi({
      handlers: options.servedHandlers,
      image: () => services.metadataCache.image,
      kraftVersion: () => quorum.level,
      identity: services,
    }),
    describeClusterApi(describeBrokers(services)),
    describeConfigsApi(services, dynamicConfigs),
    listConfigResourcesApi(services),
    ...alterConfigsApis(services, dynamicConfigs),
    withMirrorRequests(mirrorServices, describeLogDirsApi(services, logs)),
    withMirrorRequests(mirrorServices, alterReplicaLogDirsApi(services, moves)),
    updateFeaturesApi(services),
    unregisterBrokerApi(services),
    ...quorumApis(services, quorum),
    ...securityApis(services),
  ];
}
