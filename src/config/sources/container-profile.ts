/**
 * Defaults for the container image. They are applied here, below all user settings, because as `ENV
 * KAFKA_...` lines in the Dockerfile they would override a mounted configuration file, including its secured
 * listeners.
 */
import { type Endpoint, formatEndpoint, isWildcard, parseEndpoint } from '../endpoints.ts';
import type { ProviderSources } from './providers.ts';
import { type Settings, settingsFrom } from '../settings.ts';

/** The Dockerfile sets this variable to `container`. */
const PROFILE_VARIABLE = 'ODRADEK_PROFILE';

const ORIGIN = 'container image';
const DATA_DIRECTORY = '/var/lib/odradek';
/** Where Kafka's image looks for a configuration file. */
const MOUNTED_FILE = '/mnt/shared/config/server.properties';
const DEFAULT_LISTENER: Endpoint = { listenerName: 'PLAINTEXT', host: '0.0.0.0', port: 9092 };

/**
 * Returns the configuration file to use without `--config`, or undefined outside the image or if no file is
 * mounted.
 */
export function mountedConfigFile({ environment, kindOf }: ProviderSources): string | undefined {
  const isMounted = environment[PROFILE_VARIABLE] === 'container' && kindOf(MOUNTED_FILE) === 'file';
  return isMounted ? MOUNTED_FILE : undefined;
}

/**
 * Returns the container defaults, adapted to the user's settings. Empty outside the image.
 * @param userSettings settings from the file, the environment and the flags
 */
export function containerSettings(
  environment: Readonly<Record<string, string | undefined>>,
  userSettings: Settings,
): Settings {
  if (environment[PROFILE_VARIABLE] !== 'container') return new Map();
  const defaults: Record<string, string> = {
    'odradek.admin.port': '9644',
    ...listenerDefaults(userSettings),
  };
  if (!userSettings.has('log.dir')) defaults['log.dirs'] = DATA_DIRECTORY;
  // Kafka's image formats empty storage with the cluster id, even when a configuration file is mounted.
  if (userSettings.has('odradek.cluster.id')) defaults['odradek.auto.format'] = 'true';
  return settingsFrom(defaults, ORIGIN);
}

/**
 * Older images stored data in the `DATA_DIRECTORY` volume unless `KAFKA_LOG_DIRS` or a flag named other
 * directories. If that volume is formatted and the directories named by a file or another variable are not,
 * keep using the volume: formatting the new directories would hide the existing data.
 * @returns settings that take precedence over `userSettings`
 */
export function existingVolumeSettings(
  { environment, kindOf }: ProviderSources,
  userSettings: Settings,
): Settings {
  const name = userSettings.has('log.dirs') ? 'log.dirs' : 'log.dir';
  const origin = userSettings.get(name)?.origin;
  if (environment[PROFILE_VARIABLE] !== 'container' || origin === undefined) return new Map();
  const isExplicit = name === 'log.dirs' && (origin === 'KAFKA_LOG_DIRS' || origin.startsWith('--'));
  const isFormatted = (path: string): boolean => kindOf(`${path}/meta.properties`) === 'file';
  if (isExplicit || !isFormatted(DATA_DIRECTORY) || listOf(userSettings, name).some(isFormatted))
    return new Map();
  const warning =
    `${name} (${origin}) is ignored: ${DATA_DIRECTORY} contains data and the configured directories are ` +
    'not formatted. Set KAFKA_LOG_DIRS to use them anyway';
  return new Map([['log.dirs', { text: DATA_DIRECTORY, origin: ORIGIN, warning }]]);
}

function listenerDefaults(userSettings: Settings): Record<string, string> {
  const advertised = brokerEndpoints(userSettings, 'advertised.listeners');
  // A single plaintext listener binds to the exposed port, regardless of the port that the host publishes.
  const fallback =
    advertised === null || isSinglePlaintext(advertised)
      ? [DEFAULT_LISTENER]
      : advertised.map((endpoint) => ({ ...endpoint, host: DEFAULT_LISTENER.host }));
  const defaults: Record<string, string> = { listeners: fallback.map(formatEndpoint).join() };
  const listeners = brokerEndpoints(userSettings, 'listeners') ?? fallback;
  // Kafka advertises `listeners` by default, but 0.0.0.0 cannot be advertised.
  const needsHost = isSinglePlaintext(listeners)
    ? listeners.some(({ host }) => isWildcard(host))
    : listeners.some(({ host }) => host === DEFAULT_LISTENER.host);
  if (!needsHost) return defaults;
  // Other nodes cannot reach localhost. An empty host means the container's host name.
  const host = hasRemoteControllers(userSettings) ? '' : 'localhost';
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

function hasRemoteControllers(userSettings: Settings): boolean {
  const roles = listOf(userSettings, 'process.roles');
  return (
    (roles.length > 0 && !roles.includes('controller')) ||
    listOf(userSettings, 'controller.quorum.voters').length > 1 ||
    listOf(userSettings, 'controller.quorum.bootstrap.servers').length > 1
  );
}

function listOf(userSettings: Settings, name: string): string[] {
  return (userSettings.get(name)?.text ?? '').split(',').flatMap((item) => item.trim() || []);
}
