/**
 * Defaults for the container image. They are applied here, below all user settings, because as `ENV
 * KAFKA_...` lines in the Dockerfile they would override a mounted configuration file, including its secured
 * listeners.
 */
import { type Endpoint, formatEndpoint, isWildcard, parseEndpoint } from '../../endpoints.ts';
import { listOf, overlay, type Settings, settingsFrom } from '../../settings.ts';
import type { ProviderSources } from '../providers.ts';
import { bitnamiSettings } from './bitnami.ts';
import { dataDirectorySettings, hasFormattedDirectory } from './data-directory.ts';
import { hasOwnVolume, IMAGE_ORIGIN, isBitnamiStyle, isImage, mountedConfigFile } from './image.ts';

const DEFAULT_LISTENER: Endpoint = { listenerName: 'PLAINTEXT', host: '0.0.0.0', port: 9092 };
/** The default of Apache's image, so that a new node can join the nodes that it formatted. */
const DEFAULT_CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw';
/** Kafka's images treat these variables as unset if they are empty. */
const OPTIONAL_VARIABLES = ['KAFKA_LISTENERS', 'KAFKA_ADVERTISED_LISTENERS', 'KAFKA_LOG_DIRS'];
const REPLICATION_FACTORS = [
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'share.coordinator.state.topic.replication.factor',
];
const PROTOCOL_MAP = 'listener.security.protocol.map';
/** confluent-local predefines this listener on port 9092. */
const HOST_LISTENER = 'PLAINTEXT_HOST';

/**
 * Adds the image's defaults to the settings from the file, the environment and the flags. Outside the image,
 * returns them unchanged.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function withContainerDefaults(
  sources: ProviderSources,
  given: Settings,
  configFile: string | undefined,
): Settings {
  if (!isImage(sources.environment)) return given;
  const nonEmpty = new Map(
    [...given].filter(([, { text, origin }]) => text !== '' || !OPTIONAL_VARIABLES.includes(origin)),
  );
  const settings = overlay(nonEmpty, dataDirectorySettings(sources, nonEmpty));
  return overlay(
    settingsFrom({ 'odradek.admin.port': '9644', ...listenerDefaults(sources, settings) }, IMAGE_ORIGIN),
    formatDefaults(sources, settings, configFile),
    replicationDefaults(sources, settings),
    bitnamiSettings(sources, settings),
    settings,
  );
}

function formatDefaults(
  sources: ProviderSources,
  settings: Settings,
  configFile: string | undefined,
): Settings {
  const autoFormat = settingsFrom({ 'odradek.auto.format': 'true' }, IMAGE_ORIGIN);
  if (settings.has('odradek.cluster.id')) return autoFormat;
  // A shared ID cannot tell clusters apart, so only configurations for Apache's image get it. Otherwise a
  // single node gets a random ID, and a cluster member with an empty volume does not start.
  const usesDefaultId =
    settings.has('process.roles') &&
    settings.get('odradek.auto.format')?.text !== 'false' &&
    configFile === mountedConfigFile(sources) &&
    !(configFile === undefined && isBitnamiStyle(sources, settings)) &&
    !hasOwnVolume(sources) &&
    !hasFormattedDirectory(sources, settings);
  if (!usesDefaultId) return new Map();
  const warning =
    'Formatting with the default cluster ID; set CLUSTER_ID to keep other clusters from joining';
  const id = {
    text: DEFAULT_CLUSTER_ID,
    origin: IMAGE_ORIGIN,
    ...(hasRemoteControllers(settings) && { warning }),
  };
  return new Map([...autoFormat, ['odradek.cluster.id', id]]);
}

/** Files for Bitnami's image omit the replication factors, and two nodes cannot host three replicas. */
function replicationDefaults(sources: ProviderSources, settings: Settings): Settings {
  const isCombinedPair = listOf(settings, 'process.roles').length === 2 && controllerCount(settings) === 2;
  if (!isCombinedPair || !isBitnamiStyle(sources, settings)) return new Map();
  return settingsFrom(Object.fromEntries(REPLICATION_FACTORS.map((name) => [name, '2'])), IMAGE_ORIGIN);
}

function listenerDefaults(sources: ProviderSources, userSettings: Settings): Record<string, string> {
  const advertised = brokerEndpoints(userSettings, 'advertised.listeners');
  const isPredefined = ({ listenerName }: Endpoint): boolean =>
    listenerName === HOST_LISTENER && !userSettings.has(PROTOCOL_MAP);
  // A single plaintext listener binds to the exposed port, regardless of the port that the host publishes.
  const fallback =
    advertised === null || isSinglePlaintext(advertised)
      ? [DEFAULT_LISTENER]
      : advertised.map((endpoint) => ({
          ...endpoint,
          host: DEFAULT_LISTENER.host,
          port: isPredefined(endpoint) ? DEFAULT_LISTENER.port : endpoint.port,
        }));
  const defaults: Record<string, string> = { listeners: fallback.map(formatEndpoint).join() };
  const listeners = brokerEndpoints(userSettings, 'listeners') ?? fallback;
  if (listeners.some(isPredefined))
    defaults[PROTOCOL_MAP] = `CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,${HOST_LISTENER}:PLAINTEXT`;
  // Kafka advertises `listeners` by default, but 0.0.0.0 cannot be advertised.
  const needsHost = isSinglePlaintext(listeners)
    ? listeners.some(({ host }) => isWildcard(host))
    : listeners.some(({ host }) => host === DEFAULT_LISTENER.host);
  if (!needsHost) return defaults;
  // Other containers cannot reach localhost. An empty host means the container's host name.
  const host =
    hasRemoteControllers(userSettings) || isBitnamiService(sources, userSettings) ? '' : 'localhost';
  const reachable = listeners.map((entry) => (isWildcard(entry.host) ? { ...entry, host } : entry));
  return { ...defaults, 'advertised.listeners': reachable.map(formatEndpoint).join() };
}

/** Returns the endpoints in a setting, excluding controller listeners, or null if it is not set. */
function brokerEndpoints(userSettings: Settings, name: string): Endpoint[] | null {
  if (!userSettings.has(name)) return null;
  const controllers = listOf(userSettings, 'controller.listener.names').map((entry) => entry.toUpperCase());
  const excluded = controllers.length > 0 ? controllers : ['CONTROLLER'];
  return listOf(userSettings, name)
    .flatMap((text) => parseEndpoint(text) ?? [])
    .filter(({ listenerName }) => !excluded.includes(listenerName));
}

function isSinglePlaintext(endpoints: readonly Endpoint[]): boolean {
  return endpoints.length === 1 && endpoints[0]?.listenerName === DEFAULT_LISTENER.listenerName;
}

/**
 * Bitnami's basic Compose file names the node by its service and relies on the host name being advertised.
 */
function isBitnamiService(sources: ProviderSources, userSettings: Settings): boolean {
  return (
    isBitnamiStyle(sources, userSettings) &&
    listOf(userSettings, 'controller.quorum.voters').some((voter) => !/@(localhost:|127\.)/.test(voter))
  );
}

function hasRemoteControllers(userSettings: Settings): boolean {
  const roles = listOf(userSettings, 'process.roles');
  return (roles.length > 0 && !roles.includes('controller')) || controllerCount(userSettings) > 1;
}

function controllerCount(userSettings: Settings): number {
  const names = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers'];
  return Math.max(...names.map((name) => listOf(userSettings, name).length));
}
