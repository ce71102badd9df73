import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { ListenerEndpoint } from '../../config/endpoints.ts';
import type { Peer } from '../../io/network.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import { createListenerSasl } from '../../security/sasl/listener-sasl.ts';
import { createPrincipalMapper } from '../../security/tls/principals.ts';
import type { Connection } from '../connections/connection.ts';
import type { SaslServices } from './sasl-services.ts';
import { SaslSession } from './sasl-session.ts';

export interface ConnectionAuthenticatorOptions
  extends Omit<SaslServices, 'sasl' | 'maxTokenBytes' | 'failureDelayMs'> {
  readonly config: BrokerConfig;
  readonly securityPorts: SecurityPorts;
}

type ListenerAuthenticator = (connection: Connection, peer: Peer) => boolean;

/**
 * Establishes the principal of a new connection, from its client certificate or by starting a SASL session.
 */
export class ConnectionAuthenticator {
  readonly #options: ConnectionAuthenticatorOptions;
  /** Has entries only for listeners that authenticate clients. */
  readonly #byListener = new Map<string, ListenerAuthenticator>();
  readonly #timers = new Set<CallbackTimer>();
  #isClosed = false;

  constructor(options: ConnectionAuthenticatorOptions) {
    this.#options = options;
  }

  /**
   * Configures authentication for a listener. Returns true if the listener uses SASL.
   * @throws BrokerError `CONFIG_INVALID`
   */
  addListener(endpoint: ListenerEndpoint): boolean {
    const { config, table, peerLogger, securityPorts } = this.#options;
    const { listenerName, securityProtocol } = endpoint;
    // Creating the counters now exports them as 0, so that an alert sees the first failure as an increase.
    const counters = this.#options.counters.listener(listenerName);
    const sasl = createListenerSasl(config, endpoint, {
      ports: securityPorts,
      image: () => table.metadata,
      keySetHost: {
        schedule: (delayMs, callback) => this.#schedule(delayMs, callback),
        onProblem: (problem) =>
          peerLogger.warn(
            'Failed to load the JWKS from sasl.oauthbearer.jwks.endpoint.url; OAUTHBEARER authentication may fail',
            {
              event: 'sasl.identity_provider_failed',
              problem,
              listener: listenerName,
            },
          ),
      },
    });
    if (sasl !== null) {
      const services: SaslServices = {
        ...this.#options,
        sasl,
        maxTokenBytes: config.get('sasl.server.max.receive.size'),
        failureDelayMs: config.get('connection.failed.authentication.delay.ms'),
      };
      this.#byListener.set(listenerName, (connection) => {
        const session = new SaslSession(services, connection);
        connection.sasl = session;
        connection.dispatcher = session;
        return true;
      });
    } else if (securityProtocol === 'SSL') {
      const toPrincipal = createPrincipalMapper(config, listenerName);
      this.#byListener.set(listenerName, (connection, { subject }) => {
        const mapped = toPrincipal(subject);
        if (mapped === null) {
          counters.authenticationFailures++;
          this.#logUnmappedCertificate(connection, subject);
          return false;
        }
        connection.principal = mapped;
        return true;
      });
    }
    return sasl !== null;
  }

  /** Starts authenticating a new connection. Returns false if it must be closed. */
  authenticate(connection: Connection, peer: Peer): boolean {
    return this.#byListener.get(connection.listener)?.(connection, peer) ?? true;
  }

  /** Stops refreshing the keys of identity providers. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) this.#options.timerWheel.cancel(timer);
    this.#timers.clear();
  }

  #schedule(delayMs: number, callback: () => void): void {
    if (this.#isClosed) return;
    const { timerWheel, monotonicMs } = this.#options;
    const timer = new CallbackTimer(() => {
      this.#timers.delete(timer);
      callback();
    });
    this.#timers.add(timer);
    timerWheel.schedule(timer, monotonicMs() + delayMs);
  }

  #logUnmappedCertificate({ listener, peerHost, peerPort }: Connection, subject: string | undefined): void {
    this.#options.peerLogger.warn(
      'Rejected connection: no rule in ssl.principal.mapping.rules matches the client certificate',
      { event: 'tls.principal_mapping_failed', subject, peer: `${peerHost}:${peerPort}`, listener },
    );
  }
}
