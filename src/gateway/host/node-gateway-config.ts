/** Derives the gateway's configuration from the settings of the nodes that it runs next to. */
import type { BrokerConfig } from '../../config/broker-config.ts';
import { quoteJaas } from '../../config/sources/jaas-parser.ts';
import { formatAddress, isWildcard, type ListenerEndpoint } from '../../config/endpoints.ts';
import { type BrokerConfigName, brokerConfigNames } from '../../config/tables/broker.ts';
import { acceptsClientCertificates } from '../../config/validation/unauthenticated-listeners.ts';
import { Password } from '../../config/values.ts';
import type { TlsKeyStore } from '../../io/tls.ts';
import { MechanismSettings } from '../../security/sasl/mechanism-settings.ts';
import type { ClusterAccess, ClusterListener, GatewayConfig } from '../config.ts';
import { withoutIdentity } from './cluster-access.ts';

export interface HostNode {
  readonly config: BrokerConfig;
  /** The bound addresses of the node's listeners, if they can differ from the configured ones. */
  readonly addresses?: readonly Omit<ListenerEndpoint, 'securityProtocol'>[];
}

/**
 * @param config the settings that the nodes share
 * @param nodes the brokers to bootstrap from
 */
export function nodeGatewayConfig(config: BrokerConfig, nodes: readonly HostNode[]): GatewayConfig {
  const { advertised, interBrokerName } = config.listeners;
  return {
    access: callerAccess(config, nodes),
    console: config.get('odradek.console.enable')
      ? {
          host: config.get('odradek.console.host'),
          port: config.get('odradek.console.port'),
          readOnly: config.get('odradek.console.read.only'),
          pathPrefix: config.get('odradek.console.path.prefix'),
        }
      : null,
    registry: config.get('odradek.schema.registry.enable')
      ? {
          host: config.get('odradek.schema.registry.host'),
          port: config.get('odradek.schema.registry.port'),
          topic: config.get('odradek.schema.registry.topic'),
          store: clusterListener(config, nodes, interBrokerName ?? ''),
          readOnly: false,
          registerOnly: config.get('odradek.console.read.only'),
        }
      : null,
    externalRegistry: null,
    keyStore: keyStoreOf(config),
    allowedHosts: [
      ...config.get('odradek.gateway.allowed.hosts'),
      config.hostName,
      ...advertised.map(({ host }) => host),
    ],
  };
}

/**
 * If any listener authenticates its clients, callers must use one that does. Otherwise they could reach an
 * internal plaintext listener, on which the anonymous principal is typically a super user.
 */
export function callerAccess(config: BrokerConfig, nodes: readonly HostNode[]): ClusterAccess {
  const { broker, interBrokerName } = config.listeners;
  const chosen = config.get('odradek.gateway.listener.name')?.toUpperCase();
  const candidates = broker
    .filter(({ listenerName }) => chosen === undefined || listenerName === chosen)
    .toSorted(
      (a, b) => Number(a.listenerName === interBrokerName) - Number(b.listenerName === interBrokerName),
    );
  const listener = (name: string): ClusterListener => withoutIdentity(clusterListener(config, nodes, name));
  const saslListeners = candidates.filter(({ securityProtocol }) => securityProtocol.startsWith('SASL_'));
  // Users cannot sign in with Kerberos.
  const allowsSignIn = ({ listenerName }: ListenerEndpoint): boolean =>
    config.getForListener(listenerName, 'sasl.enabled.mechanisms').some((name) => name !== 'GSSAPI');
  const sasl = (saslListeners.find(allowsSignIn) ?? saslListeners[0])?.listenerName;
  const ssl = candidates.find((endpoint) => acceptsClientCertificates(config, endpoint))?.listenerName;
  if (sasl !== undefined || ssl !== undefined)
    return {
      sasl:
        sasl === undefined
          ? null
          : { ...listener(sasl), mechanisms: config.getForListener(sasl, 'sasl.enabled.mechanisms') },
      ssl: ssl === undefined ? null : listener(ssl),
    };
  // An SSL listener comes first, so that callers are locked out if a dynamic config requires certificates on
  // it. Otherwise the inter-broker listener, which sorts last, is the one that is certain to be reachable.
  const anonymous =
    candidates.find(({ securityProtocol }) => securityProtocol === 'SSL') ?? candidates.at(-1);
  return { anonymous: listener(anonymous?.listenerName ?? '') };
}

/** Describes a listener as the node itself would connect to it. */
export function clusterListener(
  config: BrokerConfig,
  nodes: readonly HostNode[],
  name: string,
): ClusterListener {
  const protocol = config.listeners.broker.find(isNamed(name))?.securityProtocol ?? 'PLAINTEXT';
  // The advertised address may not be reachable from here, as with a container's published port. TLS and
  // Kerberos still need it, because the certificate or the service principal is issued for it.
  const usesKerberos =
    protocol.startsWith('SASL_') &&
    name === config.listeners.interBrokerName &&
    config.get('sasl.mechanism.inter.broker.protocol') === 'GSSAPI';
  const addresses = new Map(
    nodes.map((node) => [
      node.config.nodeId,
      addressOf(node, name, usesKerberos || protocol.endsWith('SSL')),
    ]),
  );
  const properties = clientProperties(config, name).set('security.protocol', protocol);
  return { bootstrap: [...addresses.values()], properties, brokerAddresses: addresses };
}

function addressOf({ config, addresses }: HostNode, name: string, useAdvertised: boolean): string {
  const bound = (addresses ?? config.listeners.broker).find(isNamed(name)) ?? { host: '', port: 0 };
  const advertised = config.listeners.advertised.find(isNamed(name));
  if (useAdvertised && advertised !== undefined)
    return formatAddress({ host: advertised.host, port: advertised.port || bound.port });
  return formatAddress({ host: isWildcard(bound.host) ? '127.0.0.1' : bound.host, port: bound.port });
}

function isNamed(name: string): (endpoint: { readonly listenerName: string }) => boolean {
  return ({ listenerName }) => listenerName === name;
}

/** Converts the node's TLS and SASL settings for a listener to client properties. */
function clientProperties(config: BrokerConfig, listenerName: string): Map<string, string> {
  const mechanism = config.get('sasl.mechanism.inter.broker.protocol');
  const settings = new MechanismSettings(config, listenerName, mechanism);
  const properties = new Map([['sasl.mechanism', mechanism]]);
  let hasVariables = false;
  for (const name of brokerConfigNames() as Iterable<BrokerConfigName>) {
    if (!/^(ssl|sasl)\./.test(name) || !settings.isSet(name)) continue;
    // The gateway resolves TLS settings itself, so that it follows a renewed secret as the node does.
    const unresolved = name.startsWith('ssl.') ? config.unresolvedForListener(listenerName, name) : undefined;
    const value = unresolved ?? settings.get(name);
    hasVariables ||= unresolved !== undefined;
    if (value !== null) properties.set(name, value instanceof Password ? value.reveal() : String(value));
  }
  for (const name of hasVariables ? config.settingNames() : [])
    if (name.startsWith('config.providers')) properties.set(name, config.settingText(name) ?? '');
  const login = settings.clientLoginModule();
  if (login === null) return properties;
  const options = [...login.options].map(([name, value]) => `${quoteJaas(name)}=${quoteJaas(value)}`);
  return properties.set('sasl.jaas.config', `${login.module} required ${options.join(' ')};`);
}

function keyStoreOf(config: BrokerConfig): TlsKeyStore | null {
  const path = config.get('odradek.gateway.ssl.keystore.location');
  const password = config.get('odradek.gateway.ssl.keystore.password')?.reveal() ?? null;
  return path === null ? null : keyStoreFile(path, password);
}

/** The format, PEM, PKCS12 or JKS, is detected from the content. */
export function keyStoreFile(path: string, password: string | null): TlsKeyStore {
  return { type: 'PKCS12', path, password, certificates: null, key: null, keyPassword: null };
}
