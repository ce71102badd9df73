/** Derives and validates a node's listeners from the listener-related configs. */
import {
  endpointConflict,
  ENDPOINT_SYNTAX,
  type Endpoint,
  formatEndpoint,
  isWildcard,
  type ListenerEndpoint,
  parseEndpoint,
  parseProtocolMap,
  type SecurityProtocol,
} from './endpoints.ts';

/** The config values that listeners are derived from. */
export interface ListenerSettings {
  readonly listeners: readonly string[];
  /** Null if not set. */
  readonly advertised: readonly string[] | null;
  readonly protocolMap: string;
  /** False if the default map is used, in which case unmapped controller listeners default to PLAINTEXT. */
  readonly protocolMapIsSet: boolean;
  /** Upper case. */
  readonly controllerListenerNames: readonly string[];
  /** Null if not set. */
  readonly interBrokerListenerName: string | null;
  readonly interBrokerProtocol: string;
  readonly interBrokerProtocolIsSet: boolean;
  readonly isBroker: boolean;
  /** The host name to advertise in place of an empty host, or of a controller listener's wildcard address. */
  readonly hostName: string;
}

export interface NodeListeners {
  /** Listeners for clients and brokers; empty on a controller-only node. */
  readonly broker: readonly ListenerEndpoint[];
  /** Listeners for the metadata quorum; may be empty if this node is the only voter. */
  readonly controller: readonly ListenerEndpoint[];
  /**
   * The advertised form of the `broker` listeners: all of them, or only those named in
   * `advertised.listeners`. Port 0 means the bound port.
   */
  readonly advertised: readonly ListenerEndpoint[];
  /** The advertised form of each `controller` listener, in the same order. */
  readonly advertisedController: readonly ListenerEndpoint[];
  /** Name of the advertised listener for inter-broker traffic; null on a controller-only node. */
  readonly interBrokerName: string | null;
}

/** The configs that a listener problem can be reported against. */
export type ListenerConfigName =
  | 'listeners'
  | 'advertised.listeners'
  | 'listener.security.protocol.map'
  | 'controller.listener.names'
  | 'inter.broker.listener.name';

type Report = (name: ListenerConfigName, problem: string) => void;

/**
 * Derives the listeners and passes every problem to `report`. The result is unusable if any problem was
 * reported.
 */
export function deriveListeners(settings: ListenerSettings, report: Report): NodeListeners {
  const endpoints = parseEndpoints('listeners', settings.listeners, report);
  const conflict = endpointConflict(endpoints);
  if (conflict !== null) report('listeners', conflict);
  const all = withProtocols(settings, endpoints, report);
  const isController = (endpoint: Endpoint) =>
    settings.controllerListenerNames.includes(endpoint.listenerName);
  const broker = all.filter((listener) => !isController(listener));
  const controller = all.filter(isController);
  checkRoles(settings, broker, controller, report);
  const configured = advertisedByName(settings, endpoints, report);
  const advertised = advertiseBroker(settings, broker, configured, report);
  return {
    broker,
    controller,
    advertised,
    advertisedController: controller.map((listener) => advertiseController(settings, listener, configured)),
    interBrokerName: settings.isBroker ? interBrokerName(settings, advertised, report) : null,
  };
}

function parseEndpoints(name: ListenerConfigName, texts: readonly string[], report: Report): Endpoint[] {
  const endpoints: Endpoint[] = [];
  for (const text of texts) {
    const endpoint = parseEndpoint(text);
    if (endpoint === null) report(name, `"${text}" is not an endpoint; allowed: ${ENDPOINT_SYNTAX}`);
    else endpoints.push(endpoint);
  }
  return endpoints;
}

/** Assigns each listener its security protocol. Controller listeners may be missing from the default map. */
function withProtocols(
  settings: ListenerSettings,
  endpoints: readonly Endpoint[],
  report: Report,
): ListenerEndpoint[] {
  const name = 'listener.security.protocol.map';
  const map = parseProtocolMap(settings.protocolMap);
  // A string is a parse error.
  if (typeof map === 'string') report(name, map);
  const protocols = typeof map === 'string' ? new Map<string, SecurityProtocol>() : map;
  if (!settings.protocolMapIsSet) {
    for (const controllerName of settings.controllerListenerNames) {
      if (!protocols.has(controllerName)) protocols.set(controllerName, 'PLAINTEXT');
    }
  }
  return endpoints.map((endpoint) => {
    const securityProtocol = protocols.get(endpoint.listenerName);
    if (securityProtocol === undefined)
      report(name, `no security protocol is defined for listener ${endpoint.listenerName}`);
    return { ...endpoint, securityProtocol: securityProtocol ?? 'PLAINTEXT' };
  });
}

/**
 * Checks that the listeners match `process.roles`. The controller listeners must be either all present or all
 * absent, as on a broker-only node or on the only voter.
 */
function checkRoles(
  settings: ListenerSettings,
  broker: readonly Endpoint[],
  controller: readonly Endpoint[],
  report: Report,
): void {
  if (settings.isBroker && broker.length === 0)
    report('listeners', 'a broker needs at least one listener that is not in controller.listener.names');
  if (!settings.isBroker && broker.length > 0)
    report(
      'listeners',
      'a controller-only node can only have listeners that are in controller.listener.names',
    );
  const present = controller.map((endpoint) => endpoint.listenerName);
  const missing = settings.controllerListenerNames.filter((name) => !present.includes(name));
  if (present.length > 0 && missing.length > 0)
    report('controller.listener.names', `${missing.join(', ')} is not in listeners`);
}

/** Parses `advertised.listeners`, replacing an empty host with the local host name. */
function advertisedByName(
  settings: ListenerSettings,
  listeners: readonly Endpoint[],
  report: Report,
): ReadonlyMap<string, Endpoint> {
  const name = 'advertised.listeners';
  const byName = new Map<string, Endpoint>();
  for (const endpoint of parseEndpoints(name, settings.advertised ?? [], report)) {
    const { listenerName, host } = endpoint;
    if (byName.has(listenerName)) report(name, `duplicate listener name ${listenerName}`);
    if (!listeners.some((listener) => listener.listenerName === listenerName))
      report(name, `${formatEndpoint(endpoint)} has a name that is not in listeners`);
    if (host !== '' && isWildcard(host)) report(name, unroutableMessage(endpoint));
    byName.set(listenerName, host === '' ? { ...endpoint, host: settings.hostName } : endpoint);
  }
  return byName;
}

function advertiseBroker(
  settings: ListenerSettings,
  broker: readonly ListenerEndpoint[],
  configured: ReadonlyMap<string, Endpoint>,
  report: Report,
): ListenerEndpoint[] {
  if (settings.advertised === null) {
    return broker.map((listener) => {
      if (listener.host === '') return { ...listener, host: settings.hostName };
      if (isWildcard(listener.host)) report('advertised.listeners', unroutableMessage(listener));
      return listener;
    });
  }
  const advertised = broker.flatMap((listener) => {
    const endpoint = configured.get(listener.listenerName);
    return endpoint === undefined ? [] : [{ ...listener, host: endpoint.host, port: endpoint.port }];
  });
  if (broker.length > 0 && advertised.length === 0)
    report('advertised.listeners', 'at least one broker listener must be advertised');
  return advertised;
}

function advertiseController(
  settings: ListenerSettings,
  listener: ListenerEndpoint,
  configured: ReadonlyMap<string, Endpoint>,
): ListenerEndpoint {
  const endpoint = configured.get(listener.listenerName);
  if (endpoint !== undefined) return { ...listener, host: endpoint.host, port: endpoint.port };
  return isWildcard(listener.host) ? { ...listener, host: settings.hostName } : listener;
}

function unroutableMessage(endpoint: Endpoint): string {
  return (
    `clients cannot connect to ${formatEndpoint(endpoint)}; advertise a routable host, such as ` +
    `${endpoint.listenerName}://localhost:${endpoint.port}`
  );
}

/**
 * Returns the name of the inter-broker listener, or null if it is not advertised. Without
 * `inter.broker.listener.name`, this is the listener named after `security.inter.broker.protocol`, or else
 * the only advertised listener.
 */
function interBrokerName(
  settings: ListenerSettings,
  advertised: readonly ListenerEndpoint[],
  report: Report,
): string | null {
  const { interBrokerListenerName, interBrokerProtocol } = settings;
  if (interBrokerListenerName !== null && settings.interBrokerProtocolIsSet)
    report('inter.broker.listener.name', 'set either this or security.inter.broker.protocol, not both');
  const name = (interBrokerListenerName ?? interBrokerProtocol).toUpperCase();
  const names = advertised.map((listener) => listener.listenerName);
  if (names.includes(name)) return name;
  if (interBrokerListenerName === null && names.length === 1) return names[0] ?? null;
  report(
    'inter.broker.listener.name',
    `the inter-broker listener ${name} is not advertised; allowed: ${names.join(', ')}`,
  );
  return null;
}
