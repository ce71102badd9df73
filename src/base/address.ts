/** Parses the addresses that users give to clients and commands. */

export interface ParsedAddress {
  /** The part before `://`, or null. Kafka's clients ignore it. */
  readonly listenerName: string | null;
  readonly host: string;
  readonly port: number;
}

const ADDRESS = /^(?:([\w.-]+):\/\/)?(?:\[([^\]]+)\]|([^:[\]/]+))(?::(\d{1,5}))?$/;
const MAX_PORT = 65_535;

/**
 * Parses `[NAME://]host:port`, with an IPv6 address in brackets. Returns null if it is invalid.
 * @param defaultPort makes the port optional
 */
export function parseAddress(text: string, defaultPort?: number): ParsedAddress | null {
  const [, listenerName = null, ipv6, host = ipv6, portText] = ADDRESS.exec(text.trim()) ?? [];
  const port = Number(portText ?? defaultPort);
  return host !== undefined && port >= 1 && port <= MAX_PORT ? { listenerName, host, port } : null;
}
