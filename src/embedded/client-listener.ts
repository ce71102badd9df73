import type { BrokerConfig } from '../config/broker-config.ts';
import type { SecurityPorts } from '../io/secrets.ts';
import { createPeerSecurity } from '../security/create-peer-security.ts';
import type { PeerSecurity } from '../security/peer-security.ts';

/**
 * Chooses how `produce` and `records` connect: to the first listener if it is plaintext, and otherwise to the
 * inter-broker listener, the only one for which the broker has credentials.
 */
export function clientListener(
  ports: SecurityPorts,
  config: BrokerConfig,
): { readonly name: string; readonly security: PeerSecurity } {
  const { broker, interBrokerName } = config.listeners;
  const [first] = broker;
  const name = first?.securityProtocol === 'PLAINTEXT' ? first.listenerName : (interBrokerName ?? '');
  return { name, security: createPeerSecurity(ports, config, name) };
}
