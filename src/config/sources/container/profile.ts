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
import { IMAGE_ORIGIN, isImage, mountedConfigFile } from './image.ts';

const DEFAULT_LISTENER: Endpoint = { listenerName: 'PLAINTEXT', host: '0.0.0.0', port: 9092 };
/** The default of Apache's image, so that a new node can join the nodes that it formatted. */
const DEFAULT_CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw';
/** Kafka's images treat these variables as unset if they are empty. */
const OPTIONAL_VARIABLES = ['KAFKA_LISTENERS', 'KAFKA_ADVERTISED_LISTENERS', 'KAFKA_LOG_DIRS'];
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
  const defaults: Record<string, string> = { 'odradek.admin.port': '9644', ...listenerDefaults(settings) };
  // A node without roles is alone and gets a random ID. A file passed to --config never implies formatting.
  const isKafkaStyle = settings.has('process.roles') && configFile === mountedConfigFile(sources);
  if (isKafkaStyle && !hasFormattedDirectory(sources, settings))
    defaults['odradek.cluster.id'] = DEFAULT_CLUSTER_ID;
  if (settings.has('odradek.cluster.id') || 'odradek.cluster.id' in defaults)
    defaults['odradek.auto.format'] = 'true';
  return overlay(settingsFrom(defaults, IMAGE_ORIGIN), bitnamiSettings(sources, settings), settings);
}

function listenerDefaults(userSettings: Settings): Record<string, string> {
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
  const host = hasRemoteControllers(userSettings) || isBitnamiService(userSettings) ? '' : 'localhost';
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
function isBitnamiService(userSettings: Settings): boolean {
  return (
    userSettings.get('listeners')?.origin === 'KAFKA_CFG_LISTENERS' &&
    listOf(userSettings, 'controller.quorum.voters').some((voter) => !/@(localhost:|127\.)/.test(voter))
  );
}

function hasRemoteControllers(userSettings: Settings): boolean {
  const roles = listOf(userSettings, 'process.roles');
  return (
    (roles.length > 0 && !roles.includes('controller')) ||
    listOf(userSettings, 'controller.quorum.voters').length > 1 ||
    listOf(userSettings, 'controller.quorum.bootstrap.servers').length > 1
  );
}
