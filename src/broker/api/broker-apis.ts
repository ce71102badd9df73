import type { Logger } from '../../base/logger.ts';
import type { Random } from '../../base/random.ts';
import type { TimerWheel } from '../../base/timer-wheel.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic-broker-configs.ts';
import { configInForce } from '../../metadata/config-in-force.ts';
import { readsNearby } from '../../config/replica-selector.ts';
import { type PeerAddress, PeerLinks } from '../../client/peer-links.ts';
import type { PeerSecurity } from '../../client/peer-security.ts';
import type { Clock } from '../../io/clock.ts';
import type { Network } from '../../io/network.ts';
import type { Compute } from '../../io/compute.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { QuorumChannel } from '../../metadata/channel/quorum-channel.ts';
import { configuredAuthorizer } from '../../security/acl/configured-authorizer.ts';
import { AclOperation, CLUSTER_RESOURCE, type Requester, ResourceType } from '../../security/authorizer.ts';
import { clientQuotas } from '../../security/quota/client-quotas.ts';
import { apiVersionsApi } from '../../server/api/api-versions.ts';
import type { Counters } from '../../server/counters.ts';
import type { DispatchTable } from '../../server/dispatch.ts';
import type { RequestServer } from '../../server/request-server.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { ProducerIds } from '../cluster/producer-ids.ts';
import { GroupCoordinator } from '../coordinators/group-coordinator.ts';
import { offsetsTopicSettings } from '../coordinators/state-topics.ts';
import type { Partitions } from '../replicas/partitions.ts';
import type { ReplicaMoves } from '../replicas/replica-moves.ts';
import type { ReplicationQuota } from '../../replication/replication-quota.ts';
import { TransactionCoordinator } from '../coordinators/transaction-coordinator.ts';
import { TransactionVerifier } from '../coordinators/transaction-verifier.ts';
import { WakeQueue } from '../replicas/wake-queue.ts';
import { alterReplicaLogDirsApi } from './cluster/alter-replica-log-dirs.ts';
import { deleteRecordsApi } from './records/delete-records.ts';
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
import { describeClusterApi } from '../../server/api/describe-cluster.ts';
import { describeBrokers } from './cluster/cluster-description.ts';
import { alterConfigsApis } from '../../server/api/alter-configs.ts';
import { describeConfigsApi } from '../../server/api/describe-configs.ts';
import { listConfigResourcesApi } from './cluster/list-config-resources.ts';
import { describeProducersApi } from './transactions/describe-producers.ts';
import { describeLogDirsApi } from './cluster/describe-log-dirs.ts';
import { describeTopicPartitionsApi } from './topics/describe-topic-partitions.ts';
import { FetchWaiters } from './records/fetch-waiters.ts';
import { fetchApi } from './records/fetch.ts';
import { deleteTopicsApi } from '../../server/api/delete-topics.ts';
import { electLeadersApi } from '../../server/api/elect-leaders.ts';
import { reassignmentApis } from '../../server/api/partition-reassignments.ts';
import { securityApis } from '../../server/api/security-apis.ts';
import { createTopicsApis } from '../../server/api/create-topics.ts';
import { addPartitionsToTxnApi } from './transactions/add-partitions-to-txn.ts';
import { addOffsetsToTxnApi } from './transactions/add-offsets-to-txn.ts';
import { txnOffsetCommitApi } from './transactions/txn-offset-commit.ts';
import { describeTransactionsApi } from './transactions/describe-transactions.ts';
import { listTransactionsApi } from './transactions/list-transactions.ts';
import { endTxnApi } from './transactions/end-txn.ts';
import { writeTxnMarkersApi } from './transactions/write-txn-markers.ts';
import type { ProduceVerification } from './records/produce-verification.ts';
import { initProducerIdApi } from './transactions/init-producer-id.ts';
import { listOffsetsApi } from './records/list-offsets.ts';
import { metadataApi } from './topics/metadata.ts';
import { offsetForLeaderEpochApi } from './records/offset-for-leader-epoch.ts';
import { produceApi } from './records/produce.ts';
import { quorumApis } from '../../server/api/quorum.ts';
import { unregisterBrokerApi } from '../../server/api/unregister-broker.ts';
import { updateFeaturesApi } from '../../server/api/update-features.ts';
import { FetchSessions } from './records/fetch-session.ts';
import { ReadReplicas } from './records/read-replicas.ts';
import type { Services } from './services.ts';

/** What the APIs need of the rest of the broker. */
export interface BrokerApisOptions {
  readonly config: BrokerConfig;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly network: Network;
  /** See `ReplicationOptions`. */
  readonly security: PeerSecurity;
  readonly wheel: TimerWheel;
  readonly random: Random;
  readonly logger: Logger;
  readonly counters: Counters;
  readonly logs: LogManager;
  readonly view: MetadataCache;
  readonly partitions: Partitions;
  readonly moves: ReplicaMoves;
  /** See `Services`. */
  readonly replicationQuota: ReplicationQuota;
  readonly channel: ControllerChannel;
  readonly quorum: QuorumChannel;
  readonly brokerEpoch: () => number;
  /** False while this broker's heartbeats fail or it receives no metadata. */
  readonly isInTouch: () => boolean;
  /** See `BrokerOptions`. */
  readonly groupAssignmentWork: number | undefined;
}

/** All APIs that a broker serves, and what their handlers share. */
export class BrokerApis {
  readonly sessions: FetchSessions;
  readonly waiters = new FetchWaiters();
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly #producerIds: ProducerIds;
  /** Separate connections: a marker waits for replication, and must not delay the start of transactions. */
  readonly #markerLinks: PeerLinks;
  readonly #verificationLinks: PeerLinks;
  readonly #options: BrokerApisOptions;

  /** Adds the handlers to the server's table. */
  constructor(server: RequestServer, options: BrokerApisOptions) {
    this.#options = options;
    const { config, counters, random } = options;
    const maxSessions = config.get('max.incremental.fetch.session.cache.slots');
    this.sessions = new FetchSessions({ maxSessions }, random.fork(), counters);
    const services = this.#services(server);
    server.table.quotas = services.quotas;
    this.groups = new GroupCoordinator(services, {
      config,
      compute: options.compute,
      random: random.fork(),
      isInTouch: options.isInTouch,
      assignmentWork: options.groupAssignmentWork,
    });
    const { compute, network, security, clock, brokerEpoch, channel } = options;
    this.#producerIds = new ProducerIds(config.nodeId, brokerEpoch, channel);
    const linksFor = (purpose: string): PeerLinks =>
      new PeerLinks({
        network,
        security,
        clock,
        clientId: `transaction-${purpose}-${config.nodeId}`,
        requestTimeoutMs: config.get('request.timeout.ms'),
      });
    this.#markerLinks = linksFor('markers');
    this.#verificationLinks = linksFor('verification');
    this.transactions = new TransactionCoordinator(services, {
      config,
      compute,
      random: random.fork(),
      producerIds: this.#producerIds,
      links: this.#markerLinks,
      addressOf: this.#addressOf,
    });
    this.#add(server.table, services);
    this.#addGroups(server.table, services);
  }

  #add(table: DispatchTable, services: Services): void {
    const { config, view, quorum } = this.#options;
    const verification = this.#verification();
    table.add(produceApi(services, verification));
    table.add(fetchApi(services, this.waiters));
    table.add(listOffsetsApi(services));
    table.add(metadataApi(services, offsetsTopicSettings(this.#options.config)));
    table.add(
      apiVersionsApi({
        handlers: () => table.handlers(),
        image: () => view.image,
        kraftVersion: () => quorum.level,
      }),
    );
    const { transactions } = this;
    const maxTimeoutMs = config.get('transaction.max.timeout.ms');
    table.add(initProducerIdApi(services, this.#producerIds, transactions, maxTimeoutMs));
    table.add(addPartitionsToTxnApi(services, transactions));
    table.add(endTxnApi(services, transactions));
    table.add(writeTxnMarkersApi(services, this.#options.compute, this.groups));
    table.add(addOffsetsToTxnApi(services, this, offsetsTopicSettings(config)));
    table.add(describeTransactionsApi(services, transactions));
    table.add(listTransactionsApi(services, transactions));
    table.add(txnOffsetCommitApi(services, this.groups, verification));
    table.add(deleteRecordsApi(services));
    table.add(offsetForLeaderEpochApi(services));
    const configs = new DynamicBrokerConfigs(config);
    table.add(describeConfigsApi(services, configs));
    table.add(listConfigResourcesApi(services));
    for (const handler of alterConfigsApis(services, configs)) table.add(handler);
    table.add(describeLogDirsApi(services, this.#options.logs));
    table.add(alterReplicaLogDirsApi(services, this.#options.moves));
    table.add(describeClusterApi(describeBrokers(services)));
    table.add(describeTopicPartitionsApi(services));
    table.add(describeProducersApi(services));
    table.add(updateFeaturesApi(services));
    table.add(unregisterBrokerApi(services));
    table.add(electLeadersApi(services));
    table.add(deleteTopicsApi(services));
    for (const handler of quorumApis(services, quorum)) table.add(handler);
    for (const handler of [
      ...createTopicsApis(services),
      ...reassignmentApis(services),
      ...securityApis(services),
    ])
      table.add(handler);
  }

  #addGroups(table: DispatchTable, services: Services): void {
    const { groups } = this;
    table.add(findCoordinatorApi(services, this, this.#options.config));
    table.add(offsetCommitApi(services, groups));
    table.add(offsetFetchApi(services, groups));
    table.add(offsetDeleteApi(services, groups));
    table.add(joinGroupApi(services, groups));
    table.add(syncGroupApi(services, groups));
    table.add(heartbeatApi(services, groups));
    table.add(leaveGroupApi(services, groups));
    table.add(listGroupsApi(services, groups));
    table.add(describeGroupsApi(services, groups));
    table.add(deleteGroupsApi(services, groups));
    table.add(consumerGroupHeartbeatApi(services, groups));
    table.add(consumerGroupDescribeApi(services, groups));
  }

  /** Where other brokers are reached, null where the metadata does not say. */
  readonly #addressOf = (brokerId: number): PeerAddress | null => {
    const { view, config } = this.#options;
    return view.node(brokerId, config.listeners.interBrokerName ?? '');
  };

  #verification(): ProduceVerification {
    const { config, view, clock } = this.#options;
    const verifier = new TransactionVerifier({
      view,
      clock,
      partitionFor: (transactionalId) => this.transactions.partitionFor(transactionalId),
      addressOf: this.#addressOf,
      links: this.#verificationLinks,
      requestTimeoutMs: config.get('request.timeout.ms'),
      retryMs: config.get('add.partitions.to.txn.retry.backoff.ms'),
      maxRetryMs: config.get('add.partitions.to.txn.retry.backoff.max.ms'),
    });
    const configs = new DynamicBrokerConfigs(config);
    const isEnabled = (): boolean =>
      configInForce(configs, view.image.configs).get('transaction.partition.verification.enable');
    return { verifier, isEnabled };
  }

  #services({ connections }: RequestServer): Services {
    const { config, clock, logger, view } = this.#options;
    const wakes: WakeQueue = new WakeQueue(
      () => clock.defer(() => connections.inTurn(() => wakes.turn())),
      () => connections.turning,
    );
    connections.onTurnEnd(() => wakes.run());
    const authorizer = configuredAuthorizer(config, view, { logger, monotonicMs: () => clock.monotonicMs() });
    const mayActAsBroker = (requester: Requester) =>
      authorizer.permits(requester, AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_RESOURCE);
    return {
      ...this.#options,
      nodeId: config.nodeId,
      limits: {
        fetchMaxBytes: config.get('fetch.max.bytes'),
        autoCreateTopics: config.get('auto.create.topics.enable'),
        deleteTopics: config.get('delete.topic.enable'),
        maxPartitionsPerAnswer: config.get('max.request.partition.size.limit'),
      },
      wakes,
      sessions: this.sessions,
      readReplicas: readsNearby(config) ? new ReadReplicas(this.#options.view) : null,
      authorizer,
      quotas: clientQuotas(config, view, clock, mayActAsBroker),
    };
  }

  /** Answers what waits for records or for the other members of a group, and unloads the groups. */
  stopWaiting(): void {
    this.waiters.stopWaiting();
    this.groups.close();
    this.transactions.close();
    this.#markerLinks.close();
    this.#verificationLinks.close();
  }
}
