/** Finds listeners that accept unauthenticated clients. */
import { authorizerConfig } from '../authorizer-config.ts';
import type { BrokerConfig } from '../broker-config.ts';
import { formatEndpoint, isWildcard, type ListenerEndpoint } from '../endpoints.ts';

export interface UnauthenticatedListener {
  /** Empty or a wildcard address if bound to all interfaces. */
  readonly host: string;
  /** In the syntax of `listeners`. */
  readonly endpoint: string;
  /** The configuration change that would require authentication. */
  readonly remedy: string;
}

/** Returns the broker and controller listeners that do not require authentication. */
export function unauthenticatedListeners(config: BrokerConfig): UnauthenticatedListener[] {
  const { broker, controller } = config.listeners;
  return [...broker, ...controller].flatMap((listener) => {
    const remedy = remedyFor(config, listener);
    return remedy === null ? [] : [{ host: listener.host, endpoint: formatEndpoint(listener), remedy }];
  });
}

/** Whether the host is a loopback address or `localhost`. */
export function isLoopback(host: string): boolean {
  return /^((::ffff:)?127\.[\d.]+|localhost|[0:]*:0*1)$/i.test(host);
}

/** Whether the host is an IP address or a wildcard, rather than a name that needs a DNS lookup. */
export function isAddress(host: string): boolean {
  return isWildcard(host) || host.includes(':') || /^[\d.]+$/.test(host);
}

/** Returns the change that would make the listener require authentication, or null if none is needed. */
function remedyFor(config: BrokerConfig, listener: ListenerEndpoint): string | null {
  const { listenerName, securityProtocol } = listener;
  if (securityProtocol === 'PLAINTEXT')
    return (
      `map ${listenerName} to SASL_SSL (or to SSL with ssl.client.auth=required) in ` +
      'listener.security.protocol.map'
    );
  if (securityProtocol !== 'SSL') return null;
  const clientAuth = config.getForListener(listenerName, 'ssl.client.auth');
  if (clientAuth === 'required') return null;
  // With ACLs that deny by default, a client without a certificate is anonymous and can do only what is
  // granted to that principal.
  if (clientAuth === 'requested' && authorizerConfig(config)?.allowEveryoneIfNoAcl === false) return null;
  return `set listener.name.${listenerName.toLowerCase()}.ssl.client.auth=required`;
}

/** Whether the static configuration makes a listener identify clients by their certificates. */
export function acceptsClientCertificates(config: BrokerConfig, listener: ListenerEndpoint): boolean {
  const { listenerName, securityProtocol } = listener;
  return securityProtocol === 'SSL' && config.getForListener(listenerName, 'ssl.client.auth') !== 'none';
}
