import type { Random } from '../../base/random.ts';
import type { ProduceVerification } from '../../broker/api/records/produce-verification.ts';
import type { Services } from '../../broker/api/services.ts';
import { ProducerIdManager } from '../../broker/cluster/producer-id-manager.ts';
import { GroupCoordinator } from '../../broker/coordinators/group-coordinator.ts';
import { TransactionCoordinator } from '../../broker/coordinators/transaction-coordinator.ts';
import { TransactionVerifier } from '../../broker/coordinators/transaction-verifier.ts';
import { type PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import { DynamicBrokerConfigs } from '../../config/dynamic/dynamic-broker-configs.ts';
import { effectiveBrokerConfig } from '../../metadata/configs/effective-broker-config.ts';
import type { NodeContext } from '../node-context.ts';
import { ShareGroupServices } from './share-groups.ts';

export interface CoordinatorsOptions {
  readonly random: Random;
  readonly brokerEpoch: () => number;
  /** Returns false while this broker's heartbeats are failing or it is not receiving metadata. */
  readonly hasRecentHeartbeat: () => boolean;
  /** Partitions and members processed per step of a group assignment; undefined selects the default. */
  readonly groupAssignmentStepSize: number | undefined;
}

/** A broker's coordinators, and the inter-broker connections that they use. */
export class Coordinators {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly share: ShareGroupServices;
  readonly producerIds: ProducerIdManager;
  readonly verification: ProduceVerification;
  /** Markers use separate connections because they wait for replication and must not delay verification. */
  readonly #markerConnections: PeerConnections;
  readonly #verificationConnections: PeerConnections;

  constructor(context: NodeContext, services: Services, options: CoordinatorsOptions) {
    const { config, metadataCache } = context;
    const { clock, compute } = context.ports;
    const addressOf = (brokerId: number): PeerAddress | null =>
      metadataCache.node(brokerId, config.listeners.interBrokerName ?? '');
    this.groups = new GroupCoordinator(services, {
      config,
      compute,
      random: options.random.fork(),
      hasRecentHeartbeat: options.hasRecentHeartbeat,
      assignmentStepSize: options.groupAssignmentStepSize,
    });
    this.producerIds = new ProducerIdManager(config.nodeId, options.brokerEpoch, services.channel);
    this.#markerConnections = createPeerConnections(context, 'transaction-markers');
    this.#verificationConnections = createPeerConnections(context, 'transaction-verification');
    this.transactions = new TransactionCoordinator(services, {
      config,
      compute,
      random: options.random.fork(),
      producerIds: this.producerIds,
      peerConnections: this.#markerConnections,
      addressOf,
    });
    this.share = new ShareGroupServices(context, services, {
      groups: this.groups,
      random: options.random.fork(),
      addressOf,
      connect: (purpose) => createPeerConnections(context, purpose),
    });
    const configs = new DynamicBrokerConfigs(config);
    this.verification = {
      verifier: new TransactionVerifier({
        metadataCache,
        clock,
        partitionFor: (transactionalId) => this.transactions.partitionFor(transactionalId),
        addressOf,
        peerConnections: this.#verificationConnections,
        requestTimeoutMs: config.get('request.timeout.ms'),
        maxBackoffMs: config.get('add.partitions.to.txn.retry.backoff.ms'),
        maxRetryMs: config.get('add.partitions.to.txn.retry.backoff.max.ms'),
      }),
      isEnabled: () =>
        effectiveBrokerConfig(configs, metadataCache.image.configs).get(
          'transaction.partition.verification.enable',
        ),
    };
  }

  /** Unloads the shards, which completes their pending requests, and closes the connections. */
  close(): void {
    this.share.close();
    this.groups.close();
    this.transactions.close();
    this.#markerConnections.close();
    this.#verificationConnections.close();
  }
}

export function createPeerConnections(
  { config, ports, interBrokerSecurity }: NodeContext,
  purpose: string,
): PeerConnections {
  return new PeerConnections({
    network: ports.network,
    security: interBrokerSecurity,
    clock: ports.clock,
    clientId: `${purpose}-${config.nodeId}`,
    requestTimeoutMs: config.get('request.timeout.ms'),
  });
}
