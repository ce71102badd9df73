/**
 * Defaults of the container image. They are the lowest layer: as `ENV KAFKA_...` lines they would override a
 * mounted configuration file, including its secured listeners.
 */
import { type Endpoint, formatEndpoint, isWildcard, parseEndpoint } from './listeners.ts';
import type { ProviderSources } from './providers.ts';
import { type Settings, settingsFrom } from './settings.ts';

/** The Dockerfile sets this variable to `container`. */
const PROFILE_VARIABLE = 'ODRADEK_PROFILE';

const ORIGIN = 'container image';
const DATA_DIRECTORY = '/var/lib/odradek';
/** Where Kafka's image looks for a configuration file. */
const MOUNTED_FILE = '/mnt/shared/config/server.properties';
const DEFAULT_LISTENER: Endpoint = { listenerName: 'PLAINTEXT', host: '0.0.0.0', port: 9092 };

/** The configuration file to use without `--config`; undefined outside the image or if none is mounted. */
export function mountedConfigFile({ environment, kindOf }: ProviderSources): string | undefined {
  const isMounted = environment[PROFILE_VARIABLE] === 'container' && kindOf(MOUNTED_FILE) === 'file';
  return isMounted ? MOUNTED_FILE : undefined;
}

/**
 * The defaults that fit what the user has set; empty outside the image.
 * @param given settings from the file, the environment and the flags
 */
export function containerSettings(
  environment: Readonly<Record<string, string | undefined>>,
  given: Settings,
  kindOf: ProviderSources['kindOf'] = () => 'missing',
): Settings {
  if (environment[PROFILE_VARIABLE] !== 'container') return new Map();
  const defaults: Record<string, string> = { 'odradek.admin.port': '9644', ...listenerDefaults(given) };
  if (!given.has('log.dir')) defaults['log.dirs'] = DATA_DIRECTORY;
  // Kafka's image formats empty storage with the cluster id, also with a mounted file.
  if (given.has('odradek.cluster.id')) defaults['odradek.auto.format'] = 'true';
  if (bypassesVolume(given) && kindOf(`${DATA_DIRECTORY}/meta.properties`) === 'file')
    defaults['odradek.auto.format'] = 'false';
  return settingsFrom(defaults, ORIGIN);
}

/**
 * True if `log.dir` or a file names other directories than the image's volume. Older images ignored both, so
 * formatting those directories would hide the data that is in the volume.
 */
function bypassesVolume(given: Settings): boolean {
  const dirs = given.get('log.dirs');
  if (dirs?.isVariable === true || dirs?.origin.startsWith('--') === true) return false;
  const paths = listOf(given, dirs === undefined ? 'log.dir' : 'log.dirs');
  return paths.length > 0 && !paths.includes(DATA_DIRECTORY);
}

function listenerDefaults(given: Settings): Record<string, string> {
  const advertised = brokerEndpoints(given, 'advertised.listeners');
  // A single plaintext listener stays on the exposed port, whichever port the host publishes it on.
  const fallback =
    advertised === null || isSinglePlaintext(advertised)
      ? [DEFAULT_LISTENER]
      : advertised.map((endpoint) => ({ ...endpoint, host: DEFAULT_LISTENER.host }));
  const defaults: Record<string, string> = { listeners: fallback.map(formatEndpoint).join() };
  const listeners = brokerEndpoints(given, 'listeners') ?? fallback;
  const [first] = listeners;
  if (first === undefined || !isSinglePlaintext(listeners) || !isWildcard(first.host)) return defaults;
  // Other nodes cannot reach localhost. An empty host stands for the container's host name.
  const host = namesOtherControllers(given) ? '' : 'localhost';
  return { ...defaults, 'advertised.listeners': formatEndpoint({ ...first, host }) };
}

/** The endpoints of a setting without the controller listeners; null if it is not set. */
function brokerEndpoints(given: Settings, name: string): Endpoint[] | null {
  if (!given.has(name)) return null;
  const controllers = listOf(given, 'controller.listener.names').map((each) => each.toUpperCase());
  const excluded = controllers.length > 0 ? controllers : ['CONTROLLER'];
  return listOf(given, name)
    .flatMap((text) => parseEndpoint(text) ?? [])
    .filter(({ listenerName }) => !excluded.includes(listenerName));
}

function isSinglePlaintext(endpoints: readonly Endpoint[]): boolean {
  return endpoints.length === 1 && endpoints[0]?.listenerName === DEFAULT_LISTENER.listenerName;
}

function namesOtherControllers(given: Settings): boolean {
  const roles = listOf(given, 'process.roles');
  return (
    (roles.length > 0 && !roles.includes('controller')) ||
    listOf(given, 'controller.quorum.voters').length > 1 ||
    listOf(given, 'controller.quorum.bootstrap.servers').length > 1
  );
}

function listOf(given: Settings, name: string): string[] {
  return (given.get(name)?.text ?? '').split(',').flatMap((item) => item.trim() || []);
}
