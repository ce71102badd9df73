/** Parsing and formatting of listener endpoints and security protocols. */

export type SecurityProtocol = 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';

/** Indexed by the protocol's ID in the Kafka wire protocol. */
export const SECURITY_PROTOCOLS: readonly SecurityProtocol[] = [
  'PLAINTEXT',
  'SSL',
  'SASL_PLAINTEXT',
  'SASL_SSL',
];

/** A listener name with its address. */
export interface Endpoint {
  /** Upper case. */
  readonly listenerName: string;
  /** Host name or IP address (IPv6 without brackets). In `listeners`, an empty host means all interfaces. */
  readonly host: string;
  /** In `listeners`, 0 selects a free port. In `advertised.listeners`, 0 means the bound port. */
  readonly port: number;
}

export interface ListenerEndpoint extends Endpoint {
  readonly securityProtocol: SecurityProtocol;
}

/** The endpoint syntax, for error messages. */
export const ENDPOINT_SYNTAX =
  'NAME://host:port, such as PLAINTEXT://127.0.0.1:9092, PLAINTEXT://[::1]:9092 or PLAINTEXT://:9092';

const ENDPOINT =
  /^([\w.-]+):\/\/(?:\[([\da-fA-F:.]+(?:%[\w.-]+)?)\]|([\w.%-]*|[\da-fA-F:]*::[\da-fA-F:.]*)):(\d{1,5})$/;

/** Parses `NAME://host:port`. Returns null if the text is malformed. */
export function parseEndpoint(text: string): Endpoint | null {
  const match = ENDPOINT.exec(text);
  if (match === null) return null;
  const [, name = '', bracketed, plain = '', port = ''] = match;
  if (Number(port) > 65535) return null;
  return { listenerName: name.toUpperCase(), host: bracketed ?? plain, port: Number(port) };
}

/** Formats `host:port`, with an IPv6 address in brackets. */
export function formatAddress(address: { readonly host: string; readonly port: number }): string {
  return `${address.host.includes(':') ? `[${address.host}]` : address.host}:${address.port}`;
}

/** Formats an endpoint in the syntax of `listeners`. */
export function formatEndpoint(endpoint: Endpoint): string {
  return `${endpoint.listenerName}://${formatAddress(endpoint)}`;
}

/** Parses `listener.security.protocol.map`. Returns the map or an error message. */
export function parseProtocolMap(text: string): Map<string, SecurityProtocol> | string {
  const map = new Map<string, SecurityProtocol>();
  for (const pair of text.split(',').filter((part) => part.trim() !== '')) {
    const colon = pair.indexOf(':');
    const name = pair.slice(0, colon).trim().toUpperCase();
    const protocol = SECURITY_PROTOCOLS.find(
      (known) =>
        known ===
        pair
          .slice(colon + 1)
          .trim()
          .toUpperCase(),
    );
    if (colon <= 0 || protocol === undefined)
      return `"${pair.trim()}" is not NAME:PROTOCOL; allowed protocols: ${SECURITY_PROTOCOLS.join(', ')}`;
    if (map.has(name) && map.get(name) !== protocol) return `${name} is mapped to two different protocols`;
    map.set(name, protocol);
  }
  return map;
}

/** Whether the host means all interfaces, so that clients cannot use it as an address. */
export function isWildcard(host: string): boolean {
  return host === '' || host === '0.0.0.0' || /^[0:]+$/.test(host);
}

/** Returns an error message if two endpoints have the same name or conflicting ports, or null otherwise. */
export function endpointConflict(endpoints: readonly Endpoint[]): string | null {
  const names = new Set<string>();
  for (const endpoint of endpoints) {
    if (names.has(endpoint.listenerName)) return `duplicate listener name ${endpoint.listenerName}`;
    names.add(endpoint.listenerName);
    const samePort = endpoints.find((other) => other !== endpoint && other.port === endpoint.port);
    if (endpoint.port !== 0 && samePort !== undefined && addressesOverlap(endpoint.host, samePort.host))
      return `${formatEndpoint(endpoint)} and ${formatEndpoint(samePort)} cannot both use port ${endpoint.port}`;
  }
  return null;
}

/** Whether two listeners on these hosts would conflict if they used the same port. */
export function addressesOverlap(a: string, b: string): boolean {
  return a === b || isWildcard(a) || isWildcard(b);
}
