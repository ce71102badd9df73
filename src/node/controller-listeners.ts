import type { Uuid } from '../base/uuid.ts';
import { DynamicBrokerConfigs } from '../config/dynamic/dynamic-broker-configs.ts';
import { SECURITY_PROTOCOLS } from '../config/endpoints.ts';
import { addControllerApis } from '../controller-server/controller-apis.ts';
import { ControllerRegistrar } from '../controller-server/controller-registrar.ts';
import { LocalForwarding } from '../controller-server/local-forwarding.ts';
import { type RaftReceiver, raftApis } from '../controller-server/raft-apis.ts';
import type { QuorumController } from '../controller-server/quorum-controller.ts';
import type { Clock } from '../io/clock.ts';
import { replicationFactorMarker } from '../metadata/cluster/default-replication.ts';
import type { NodeEndpoint } from '../metadata/cluster/broker-registration.ts';
import type { ControllerChannel } from '../metadata/channel/controller-channel.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { createAuthorizer } from '../security/acl/create-authorizer.ts';
import { type BoundListener, RequestServer, type RequestServerOptions } from '../server/request-server.ts';

export interface ServeOptions {
  readonly clock: Clock;
  readonly clusterId: string;
  /** Unique per startup. */
  readonly incarnationId: Uuid;
  readonly metadataCache: { readonly image: MetadataImage };
  /** Channel to the active controller, used to register this controller. */
  readonly channel: ControllerChannel;
  /** Receives the requests of other quorum members. Null on a single-node quorum. */
  readonly transport: RaftReceiver | null;
}

/**
 * The listeners in `controller.listener.names`. They are bound before the controller starts, because it
 * advertises their addresses.
 */
export class ControllerListeners {
  /** If not null, it must be awaited before the addresses are read; see `RequestServer.listen`. */
  readonly binding: Promise<unknown> | null;
  /** Handles requests forwarded by the broker in this process. */
  readonly forwarding: LocalForwarding;
  readonly #options: RequestServerOptions;
  readonly #server: RequestServer;
  #registrar: ControllerRegistrar | null = null;

  /**
   * Binds the listeners. Connections are not served until `serve` is called.
   * @throws BrokerError `LISTEN_FAILED`
   */
  constructor(options: Omit<RequestServerOptions, 'cork' | 'uncork' | 'highPriority'>) {
    // `cork` and `uncork` batch appends to the data logs, which these listeners never write to. On a node
    // with both roles, votes and heartbeats must not wait behind client requests.
    this.#options = { ...options, cork() {}, uncork() {}, highPriority: true };
    this.#server = new RequestServer(this.#options);
    const listener = options.config.controllerListenerNames[0] ?? '';
    this.forwarding = new LocalForwarding(this.#server.table, listener, options.logger);
    this.binding = this.#server.listen(options.config.listeners.controller);
  }

  /** The addresses that were actually bound. */
  get addresses(): readonly BoundListener[] {
    return this.#server.addresses;
  }

  /** The advertised endpoints. */
  get endpoints(): readonly NodeEndpoint[] {
    const { advertisedController } = this.#options.config.listeners;
    return advertisedController.map(({ listenerName, host, port, securityProtocol }, i) => ({
      name: listenerName,
      host,
      // Port 0 means that the OS chose the port, so advertise the one that was bound.
      port: port === 0 ? (this.addresses[i]?.port ?? 0) : port,
      securityProtocol: SECURITY_PROTOCOLS.indexOf(securityProtocol),
    }));
  }

  /** Starts serving requests and registers this controller. */
  serve(controller: QuorumController, options: ServeOptions): void {
    const { clock, clusterId, incarnationId, metadataCache, channel, transport } = options;
    const { config, logger, network, securityPorts, timerWheel } = this.#options;
    const authorizer = createAuthorizer(config, metadataCache, {
      logger,
      monotonicMs: () => clock.monotonicMs(),
    });
    addControllerApis(this.#server.table, {
      nodeId: config.nodeId,
      clusterId,
      configs: new DynamicBrokerConfigs(config),
      authorizer,
      channel: controller,
      quorum: controller.quorum,
      onBrokerLost: (brokerId, brokerEpoch) => controller.onBrokerLost(brokerId, brokerEpoch),
      limits: { deleteTopics: config.get('delete.topic.enable') },
      logger,
      network,
      securityPorts,
      metadataCache,
      timerWheel,
    });
    if (transport !== null)
      for (const handler of raftApis(authorizer, transport)) this.#server.table.add(handler);
    this.#server.connections.serve();
    this.#registrar = new ControllerRegistrar({
      nodeId: config.nodeId,
      incarnationId,
      endpoints: this.endpoints,
      factorMarker: replicationFactorMarker(config),
      channel,
      clock,
      logger,
    });
    controller.subscribe(this.#registrar);
  }

  /** Completes pending requests, closes all connections and then calls `done`. */
  drain(done: () => void): void {
    this.#registrar?.close();
    this.#server.drain(() => undefined, done);
  }

  /** Closes all connections immediately. */
  abort(): void {
    this.#registrar?.close();
    this.#server.abort();
  }
}
