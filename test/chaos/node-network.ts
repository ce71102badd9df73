import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { runSystemCommand } from './system-command.ts';

/** Where `ip netns` stores named namespaces. */
const NETNS_DIRECTORY = '/run/netns';
const BRIDGE = 'hub';
const SUBNET = '10.77.0';
const CLIENT_ADDRESS = `${SUBNET}.254`;
/** The nodes' only name server. It never responds, so a lookup fails after two 5 s timeouts. */
const SILENT_RESOLVER = `${SUBNET}.253`;
/** A MAC address that no interface has. */
const UNUSED_MAC = '02:00:00:00:00:ff';
/** Listener ports are below the ephemeral range. */
const LISTENER_PORTS = '1-32767';
const MOUNT_HOSTS = 'mount --bind "$0" /etc/hosts && exec "$@"';

/** Packets that a node's firewall drops silently, as nftables expressions. */
export interface DropRules {
  readonly input?: readonly string[];
  readonly output?: readonly string[];
}

/**
 * A network namespace, a firewall and a hosts file for each node. A bridge connects the nodes with each other
 * and with the clients.
 */
export class NodeNetwork {
  readonly hostNameOf: (id: number) => string;
  readonly #ids: readonly number[];
  readonly #directory: string;
  readonly #unresolvable = new Set<number>();

  private constructor(ids: readonly number[], directory: string, hostNameOf: (id: number) => string) {
    this.hostNameOf = hostNameOf;
    this.#ids = ids;
    this.#directory = directory;
  }

  /** Creates the network in this process's network and mount namespaces, which must be private. */
  static create(
    ids: readonly number[],
    directory: string,
    hostNameOf = (id: number) => `node${id}.chaos.test`,
  ): NodeNetwork {
    const network = new NodeNetwork(ids, directory, hostNameOf);
    mkdirSync(NETNS_DIRECTORY, { recursive: true });
    runSystemCommand('mount', ['-t', 'tmpfs', 'tmpfs', NETNS_DIRECTORY]);
    ip('link set lo up');
    ip(`link add ${BRIDGE} type bridge`);
    ip(`addr add ${CLIENT_ADDRESS}/24 dev ${BRIDGE}`);
    ip(`link set ${BRIDGE} up`);
    for (const id of ids) {
      ip(`netns add node${id}`);
      ip(`link add port${id} type veth peer name eth0 netns node${id}`);
      ip(`link set port${id} master ${BRIDGE} up`);
      ip(`-n node${id} link set lo up`);
      ip(`-n node${id} addr add ${network.addressOf(id)}/24 dev eth0`);
      ip(`-n node${id} link set eth0 up`);
      ip(`-n node${id} neigh add ${SILENT_RESOLVER} lladdr ${UNUSED_MAC} nud permanent dev eth0`);
    }
    for (const id of [null, ...ids]) network.#writeHosts(id, 'w');
    const resolver = join(directory, 'resolv.conf');
    writeFileSync(resolver, `nameserver ${SILENT_RESOLVER}\noptions timeout:5 attempts:2\n`);
    runSystemCommand('mount', ['--bind', resolver, '/etc/resolv.conf']);
    runSystemCommand('mount', ['--bind', network.#hostsFile(null), '/etc/hosts']);
    return network;
  }

  addressOf(id: number): string {
    return `${SUBNET}.${id}`;
  }

  /**
   * Wraps a command so that it runs in a node's namespaces. The wrappers exec, so the pid is the command's.
   */
  commandOn(
    id: number,
    command: string,
    args: readonly string[],
  ): { command: string; args: readonly string[] } {
    const withHosts = ['unshare', '--mount', 'sh', '-c', MOUNT_HOSTS, this.#hostsFile(id)];
    return {
      command: 'nsenter',
      args: [`--net=${NETNS_DIRECTORY}/node${id}`, ...withHosts, command, ...args],
    };
  }

  /** Makes the other nodes' lookups of a node's name time out, or succeed again. */
  setResolvable(id: number, isResolvable: boolean): void {
    if (isResolvable) this.#unresolvable.delete(id);
    else this.#unresolvable.add(id);
    // Overwrite in place with the same length, so that a concurrent lookup still finds the other names.
    for (const reader of this.#ids) this.#writeHosts(reader, 'r+');
  }

  /** Installs a node's firewall rules and returns a function that removes them. */
  drop(id: number, { input = [], output = [] }: DropRules): () => void {
    const chain = (hook: string, rules: readonly string[]): string =>
      `chain ${hook} { type filter hook ${hook} priority 0; ${rules.map((rule) => `${rule} drop; `).join('')}}`;
    this.#run(id, 'nft', `table ip fault { ${chain('input', input)}; ${chain('output', output)}; }`);
    return () => void this.#run(id, 'nft', 'delete table ip fault');
  }

  /** Matches all traffic to and from the given nodes. */
  trafficWith(ids: readonly number[]): DropRules {
    const peers = this.#addressSet(ids);
    return { input: [`ip saddr ${peers}`], output: [`ip daddr ${peers}`] };
  }

  /** Matches all traffic, including that of clients. */
  allTraffic(): DropRules {
    return { input: ['iifname eth0'], output: ['oifname eth0'] };
  }

  /** Matches the connections that a node opens to its peers (outbound) or accepts from them (inbound). */
  connections(id: number, direction: 'outbound' | 'inbound'): DropRules {
    const peers = this.#addressSet(this.#ids.filter((other) => other !== id));
    const [received, sent] = direction === 'outbound' ? ['sport', 'dport'] : ['dport', 'sport'];
    return {
      input: [`ip saddr ${peers} tcp ${received} ${LISTENER_PORTS}`],
      output: [`ip daddr ${peers} tcp ${sent} ${LISTENER_PORTS}`],
    };
  }

  /** Matches Fetch requests to controller listeners. Heartbeats use the same ports but are not matched. */
  metadataFetches(controllerPorts: readonly number[]): DropRules {
    // The API key follows the four-byte size prefix.
    return { output: [`tcp dport { ${controllerPorts.join(', ')} } @ih,32,16 ${ApiKey.FETCH}`] };
  }

  /** Matches the node's outbound connections that have sent nothing for `idleMs`. */
  idleConnections(id: number, idleMs: number): DropRules {
    // Outbound connections have an ephemeral source port. `lastsnd` is the time since the last send, in ms.
    const listing = this.#run(id, 'ss', '-tniHO', 'state', 'established', 'sport', 'gt', ':32767');
    const ports = listing.split('\n').flatMap((line) => {
      const port = /:(\d+)\s/.exec(line)?.[1];
      return port !== undefined && Number(/lastsnd:(\d+)/.exec(line)?.[1] ?? 0) >= idleMs ? [port] : [];
    });
    return {
      input: ports.map((port) => `iifname eth0 tcp dport ${port}`),
      output: ports.map((port) => `oifname eth0 tcp sport ${port}`),
    };
  }

  #addressSet(ids: readonly number[]): string {
    return `{ ${ids.map((id) => this.addressOf(id)).join(', ')} }`;
  }

  #run(id: number, ...command: readonly string[]): string {
    return runSystemCommand('nsenter', [`--net=${NETNS_DIRECTORY}/node${id}`, ...command]);
  }

  /** Returns the path of the hosts file of node `reader`, or that of the clients if `reader` is null. */
  #hostsFile(reader: number | null): string {
    return join(this.#directory, `hosts-${reader ?? 'clients'}`);
  }

  #writeHosts(reader: number | null, flag: 'w' | 'r+'): void {
    const nodes = this.#ids.map((id) => {
      // Comment the entry out instead of removing it, so that the file keeps its length.
      const isHidden = id !== reader && this.#unresolvable.has(id);
      return `${isHidden ? '#' : ' '}${this.addressOf(id)} ${this.hostNameOf(id)}\n`;
    });
    const text = `127.0.0.1 localhost ${hostname()}\n${CLIENT_ADDRESS} clients.chaos.test\n${nodes.join('')}`;
    writeFileSync(this.#hostsFile(reader), text, { flag });
  }
}

function ip(commandLine: string): void {
  runSystemCommand('ip', commandLine.split(' '));
}
