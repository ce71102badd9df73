/**
 * Validates the settings that determine a node's metadata quorum. A member of a multi-node cluster must never
 * bootstrap a separate cluster.
 */
import type { BrokerConfigName } from '../tables/broker.ts';
import type { ConfigReader } from '../config-reader.ts';
import type { NodeListeners } from '../listener-config.ts';
import { formatAddress, isWildcard } from '../endpoints.ts';
import type { QuorumServer, QuorumVoter } from '../quorum-voters.ts';
import { configError } from '../settings.ts';

const VOTERS_CONFIG = 'controller.quorum.voters';
const BOOTSTRAP_SERVERS_CONFIG = 'controller.quorum.bootstrap.servers';

/** Returns the inconsistent quorum settings as pairs of config name and problem. */
export function quorumProblems(
  config: ConfigReader,
  listeners: NodeListeners,
  voters: readonly QuorumVoter[],
): (readonly [BrokerConfigName, string])[] {
  const nodeId = config.get('node.id');
  const isController = config.get('process.roles').includes('controller');
  const isVoter = voters.some((voter) => voter.nodeId === nodeId);
  const others = voters.filter((voter) => voter.nodeId !== nodeId);
  const problems: (readonly [BrokerConfigName, string])[] = [];
  if (isController && voters.length > 0 && !isVoter)
    problems.push([VOTERS_CONFIG, `node ${nodeId} has the controller role and must be one of the voters`]);
  if (!isController && isVoter)
    problems.push([
      'process.roles',
      `node ${nodeId} is in ${VOTERS_CONFIG} and must have the controller role`,
    ]);
  if (!isController && voters.length === 0 && config.get(BOOTSTRAP_SERVERS_CONFIG).length === 0)
    problems.push([
      'process.roles',
      `a node without the controller role needs the addresses of the controllers: set ${BOOTSTRAP_SERVERS_CONFIG}`,
    ]);
  if (!isController && config.get('controller.listener.names').length === 0)
    problems.push([
      'controller.listener.names',
      'it must name the listener used to connect to the controllers',
    ]);
  if (isController && others.length > 0 && listeners.controller.length === 0)
    problems.push([
      'controller.listener.names',
      'no controller listener is in listeners, so the other controllers cannot reach this node',
    ]);
  return problems;
}

/** The subset of `BrokerConfig` that describes this node's addresses and its quorum. */
interface QuorumSettings extends ConfigReader {
  readonly hostName: string;
  readonly nodeId: number;
  readonly isController: boolean;
  readonly listeners: NodeListeners;
  readonly metadataLogDir: string;
  readonly quorumVoters: readonly QuorumVoter[];
  readonly quorumServers: readonly QuorumServer[];
  formatProblem(name: BrokerConfigName, problem: string): string;
}

/** Disk and DNS lookups needed to determine quorum membership. */
export interface QuorumHostInfo {
  readonly isFormatted: (logDir: string) => boolean;
  /** Whether the metadata log in the directory belongs to a static quorum with a single voter. */
  readonly hasSoleVoter: (metadataLogDir: string) => boolean;
  /** Whether a host name or address refers to this machine; null if it cannot be resolved. */
  readonly isLocalHost: (host: string) => Promise<boolean | null>;
}

/**
 * Whether the settings refer to controllers on other nodes and this node does not already run a single-node
 * cluster.
 */
export async function isClusterMember(config: QuorumSettings, hostInfo: QuorumHostInfo): Promise<boolean> {
  return !hasStandaloneCluster(config, hostInfo) && (await otherControllers(config, hostInfo)) !== null;
}

/**
 * Prevents startup from formatting a cluster member in a way that would create a second cluster. A node that
 * already runs a single-node cluster keeps it.
 * @returns warnings to log
 * @throws BrokerError `CONFIG_INVALID` if the metadata log directory is unformatted and cannot be formatted
 * safely
 */
export async function checkMembership(config: QuorumSettings, hostInfo: QuorumHostInfo): Promise<string[]> {
  const { metadataLogDir } = config;
  const isStandalone = hasStandaloneCluster(config, hostInfo);
  const willFormat = config.get('odradek.auto.format') && !hostInfo.isFormatted(metadataLogDir);
  if (!isStandalone && !willFormat) return [];
  const others = await otherControllers(config, hostInfo);
  if (others === null) return [];
  const [name, description] = others;
  if (willFormat && canFormatAsMember(config)) return [];
  if (willFormat)
    throw configError([
      config.formatProblem(
        name,
        `${description}, and ${metadataLogDir} is not formatted: ${formatHint(config)}`,
      ),
    ]);
  return [`${name}: ${description}; this node already has a single-node cluster and will not join another`];
}

function hasStandaloneCluster(config: QuorumSettings, hostInfo: QuorumHostInfo): boolean {
  return (
    config.isController && config.quorumVoters.length === 0 && hostInfo.hasSoleVoter(config.metadataLogDir)
  );
}

/**
 * Whether startup can format a cluster member. As in Kafka's image, this requires a configured cluster id. A
 * controller of a dynamic quorum also needs the initial voters, so it must be formatted with `odradek
 * format`.
 */
function canFormatAsMember(config: QuorumSettings): boolean {
  return (
    config.get('odradek.cluster.id') !== null && (!config.isController || config.quorumVoters.length > 0)
  );
}

/**
 * Returns the config that refers to other controllers and a phrase describing it, or null if there is none.
 */
async function otherControllers(
  config: QuorumSettings,
  hostInfo: QuorumHostInfo,
): Promise<readonly [BrokerConfigName, string] | null> {
  const voters = config.quorumVoters.filter(({ nodeId }) => nodeId !== config.nodeId);
  if (voters.length > 0) return [VOTERS_CONFIG, 'it names other controllers'];
  if (!config.isController) return ['process.roles', 'the controllers run on other nodes'];
  // This node is the only static voter.
  if (config.quorumVoters.length > 0) return null;
  const others: string[] = [];
  for (const server of config.quorumServers) {
    if (!matchesControllerPort(config, server)) others.push(formatAddress(server));
    else if (!isKnownLocalHost(config, server)) {
      const isLocal = await hostInfo.isLocalHost(server.host);
      // An unresolvable host may be another controller. Assume that it is one only if the node is still
      // unformatted, where a wrong guess would create a second cluster.
      if (isLocal === false || (isLocal === null && !hostInfo.isFormatted(config.metadataLogDir)))
        others.push(formatAddress(server));
    }
  }
  if (others.length === 0) return null;
  return [BOOTSTRAP_SERVERS_CONFIG, `${others.join(', ')} is not a controller listener of this node`];
}

/** Explains how to format a cluster member. */
function formatHint({ isController, quorumVoters }: QuorumSettings): string {
  const command = 'odradek format --config FILE --cluster-id ID';
  const needsVoters = isController && quorumVoters.length === 0;
  return (
    'a cluster member is formatted at startup only with ' +
    `${needsVoters ? `${VOTERS_CONFIG} and ` : ''}CLUSTER_ID. Otherwise format it with ` +
    `"${command}${needsVoters ? ' --initial-controllers VOTERS' : ''}", where ` +
    `${needsVoters ? 'both values are' : 'ID is'} the same on all nodes`
  );
}

function matchesControllerPort({ listeners }: QuorumSettings, server: QuorumServer): boolean {
  return [...listeners.controller, ...listeners.advertisedController].some(
    ({ port }) => port === server.port,
  );
}

/**
 * Whether the host is known to be local without a DNS lookup: loopback, the host name or a listener's host.
 */
function isKnownLocalHost({ hostName, listeners }: QuorumSettings, server: QuorumServer): boolean {
  const host = server.host.toLowerCase();
  if (isWildcard(host) || host === 'localhost' || host === '::1' || /^127(\.\d+){3}$/.test(host)) return true;
  const localListeners = [
    ...listeners.controller,
    ...listeners.advertisedController,
    ...listeners.advertised,
  ];
  return [hostName, ...localListeners.map((listener) => listener.host)].some(
    (name) => name.toLowerCase() === host,
  );
}
