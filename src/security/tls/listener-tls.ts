import type { BrokerConfig } from '../../config/broker-config.ts';
import type { ListenerEndpoint } from '../../config/endpoints.ts';
import type { TlsServer } from '../../io/tls.ts';
import { isEncrypted, nodeTls } from './node-tls.ts';

/** Returns a listener's TLS configuration from the `ssl.*` settings, or null if it does not use TLS. */
export function listenerTls(config: BrokerConfig, endpoint: ListenerEndpoint): TlsServer | null {
  const { listenerName, securityProtocol } = endpoint;
  return isEncrypted(securityProtocol) ? nodeTls(config).server(listenerName, securityProtocol) : null;
}
