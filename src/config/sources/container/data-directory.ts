/**
 * Chooses the image's data directory, and warns if records would bypass a volume or existing data is unused.
 */
import { posix } from 'node:path';
import { configError, listOf, type Setting, type Settings } from '../../settings.ts';
import type { ProviderSources } from '../providers.ts';
import { hasOwnVolume, IMAGE_ORIGIN, kindOf, OWN_DIRECTORY, PERMISSION_HINT } from './image.ts';
import { isPersistent, type Mount, mountOf, readMounts } from './mounts.ts';

/** The VOLUME of Apache's and Confluent's images. */
const KAFKA_VOLUME = '/var/lib/kafka/data';
/** The defaults of cp-kafka, Bitnami, Apache with variables, and confluent-local or Apache without them. */
const KAFKA_DIRECTORIES = [
  KAFKA_VOLUME,
  '/bitnami/kafka/data',
  '/tmp/kafka-logs',
  '/tmp/kraft-combined-logs',
];
const ACCEPT_UNUSED_VOLUME = 'odradek.accept.unused.volume';
const NON_DATA_MOUNT = /^\/(dev|etc|proc|run|sys|usr)(\/|$)|\/(certs|config|secrets)(\/|$)|initdb\.d$/;

/**
 * Returns `log.dirs` or `log.dir`, to take precedence over `userSettings`.
 * @throws BrokerError `CONFIG_INVALID` if it is unclear which directory has the node's data, or if a new node
 * would bypass its volume
 */
export function dataDirectorySettings(sources: ProviderSources, userSettings: Settings): Settings {
  const mounts = readMounts(sources);
  const formatted = [OWN_DIRECTORY, ...KAFKA_DIRECTORIES].filter((path) => isFormatted(sources, path));
  const [name, setting] = configuredDirectories(sources, mounts, userSettings) ?? [
    'log.dirs',
    { text: defaultDirectory(sources, mounts, formatted), origin: IMAGE_ORIGIN },
  ];
  const used = directoriesOf(new Map([...userSettings, [name, setting]]));
  if (!used.some((path) => isFormatted(sources, path))) rejectUnusedVolume(mounts, userSettings, used);
  const warnings = [
    ...(setting.warning === undefined ? [] : [setting.warning]),
    ...formatted
      .filter((path) => !used.includes(path))
      .map((path) => `${path} contains data that this node does not use; set KAFKA_LOG_DIRS to open it`),
    ...bypassWarnings(sources, mounts, used),
    ...(used.some((path) => isFormatted(sources, path))
      ? []
      : detachedVolumeWarnings(mounts, userSettings, used)),
  ];
  return new Map([[name, warnings.length === 0 ? setting : { ...setting, warning: warnings.join('. ') }]]);
}

export function hasFormattedDirectory(sources: ProviderSources, settings: Settings): boolean {
  return directoriesOf(settings).some((path) => isFormatted(sources, path));
}

/** @throws BrokerError `CONFIG_INVALID` if the container's user cannot write to the directory */
export function checkDataDirectory(sources: ProviderSources, path: string): void {
  if (!canWrite(sources, path))
    throw configError([
      `The data directory ${path} is not writable. ${PERMISSION_HINT}. To use another directory, set ` +
        'KAFKA_LOG_DIRS',
    ]);
}

/**
 * Older images stored data in `OWN_DIRECTORY` unless `KAFKA_LOG_DIRS` or a flag named other directories. If
 * it is formatted and the directories named by a file or another variable are not, keep using it: formatting
 * the new directories would hide the existing data.
 */
function configuredDirectories(
  sources: ProviderSources,
  mounts: readonly Mount[],
  userSettings: Settings,
): [string, Setting] | null {
  const name = userSettings.has('log.dirs') ? 'log.dirs' : 'log.dir';
  const setting = userSettings.get(name);
  if (setting === undefined) return null;
  const { origin } = setting;
  const isExplicit = name === 'log.dirs' && (origin === 'KAFKA_LOG_DIRS' || origin.startsWith('--'));
  const hasData = (path: string): boolean => isFormatted(sources, path);
  if (isExplicit || listOf(userSettings, name).some(hasData)) return [name, setting];
  if (!hasData(OWN_DIRECTORY)) {
    // Confluent's and Bitnami's images always set `log.dirs`, which overrides this variable.
    const isOnVolume = (path: string) => isPersistent(mountOf(mounts, posix.resolve(OWN_DIRECTORY, path)));
    const isOverridden =
      origin === 'KAFKA_LOG_DIR' &&
      KAFKA_DIRECTORIES.some((path) => hasData(path) || (isOnVolume(path) && !isOnVolume(setting.text)));
    return isOverridden ? null : [name, setting];
  }
  const warning =
    `${name} (${origin}) is ignored: ${OWN_DIRECTORY} contains data and the configured directories are ` +
    'not formatted. Set KAFKA_LOG_DIRS to use them anyway';
  return ['log.dirs', { text: OWN_DIRECTORY, origin: IMAGE_ORIGIN, warning }];
}

function defaultDirectory(
  sources: ProviderSources,
  mounts: readonly Mount[],
  formatted: readonly string[],
): string {
  if (formatted.length > 1 && formatted[0] !== OWN_DIRECTORY)
    throw configError([`${formatted.join(' and ')} each contain data; set KAFKA_LOG_DIRS to choose`]);
  const isOwnPersistent = hasOwnVolume(sources);
  const candidates = KAFKA_DIRECTORIES.filter((path) => {
    const mount = mountOf(mounts, path);
    // Any other mount on /tmp is scratch space, or is shared with the host.
    if (mount.path === '/tmp') return mount.kind === 'named' && !isOwnPersistent;
    // An unwritable volume must fail startup, unless there is another place where records persist.
    if (isPersistent(mount)) return !isOwnPersistent || canWrite(sources, path);
    return mount.kind !== 'root' && !isOwnPersistent && canWrite(sources, path);
  });
  const persistent = candidates.filter((path) => isPersistent(mountOf(mounts, path)));
  const writable = persistent.find((path) => canWrite(sources, path));
  return formatted[0] ?? writable ?? persistent[0] ?? candidates[0] ?? OWN_DIRECTORY;
}

/** A volume at a usual data directory shows that the user expects the records to outlive the container. */
function rejectUnusedVolume(mounts: readonly Mount[], userSettings: Settings, used: readonly string[]): void {
  const ephemeral = used.find((path) => ['root', 'anonymous'].includes(mountOf(mounts, path).kind));
  const volume = [OWN_DIRECTORY, ...KAFKA_DIRECTORIES].find((path) => {
    const mount = mountOf(mounts, path);
    return isPersistent(mount) && mount.path !== '/tmp';
  });
  const isAccepted = userSettings.get(ACCEPT_UNUSED_VOLUME)?.text.trim().toLowerCase() === 'true';
  if (ephemeral !== undefined && volume !== undefined && !isAccepted)
    throw configError([
      `Data in ${ephemeral} would be lost when the container is removed, although ${volume} is on a volume. ` +
        `Store it there, or set ${ACCEPT_UNUSED_VOLUME}=true`,
    ]);
}

/**
 * Apache's and Confluent's images keep `KAFKA_VOLUME` in an anonymous volume unless exactly that path is
 * mounted, and Compose detaches that volume when the image changes.
 */
function detachedVolumeWarnings(
  mounts: readonly Mount[],
  userSettings: Settings,
  used: readonly string[],
): string[] {
  const isKafkaServiceWithoutVolume =
    userSettings.get('process.roles')?.origin === 'KAFKA_PROCESS_ROLES' &&
    used.includes(OWN_DIRECTORY) &&
    !isPersistent(mountOf(mounts, OWN_DIRECTORY));
  const mayHaveUsedVolume =
    isKafkaServiceWithoutVolume ||
    used.some(
      (path) =>
        `${path}/`.startsWith(`${KAFKA_VOLUME}/`) && !mountOf(mounts, path).path.startsWith(KAFKA_VOLUME),
    );
  if (!mayHaveUsedVolume) return [];
  return [
    "Starting without data. If this service ran Apache's or Confluent's image, its records may be in an " +
      `anonymous volume (docker volume ls --filter dangling=true); mount that on ${KAFKA_VOLUME}`,
  ];
}

function bypassWarnings(
  sources: ProviderSources,
  mounts: readonly Mount[],
  used: readonly string[],
): string[] {
  const ephemeral = used.filter((path) => ['root', 'anonymous'].includes(mountOf(mounts, path).kind));
  if (ephemeral.length === 0) return [];
  const volumes = mounts
    .filter((mount) => isPersistent(mount) && !NON_DATA_MOUNT.test(mount.path))
    .filter(({ path }) => kindOf(sources, path) === 'directory')
    .map(({ path }) => (canWrite(sources, path) ? path : `${path} (not writable by this user)`));
  if (volumes.length === 0) return [];
  return [
    `Data in ${ephemeral.join(', ')} will be lost when the container is removed. To keep it, set ` +
      `KAFKA_LOG_DIRS to a writable directory on a volume; mounted: ${volumes.join(', ')}`,
  ];
}

function directoriesOf(settings: Settings): string[] {
  return [settings.has('log.dirs') ? 'log.dirs' : 'log.dir', 'metadata.log.dir']
    .flatMap((name) => listOf(settings, name))
    .map((path) => posix.resolve(OWN_DIRECTORY, path));
}

/** An inaccessible directory counts, because starting elsewhere would hide any data in it. */
function isFormatted(sources: ProviderSources, path: string): boolean {
  return ['file', 'inaccessible'].includes(kindOf(sources, `${path}/meta.properties`));
}

/** Whether the directory is writable or can be created. */
function canWrite(sources: ProviderSources, path: string): boolean {
  if (path !== '/' && kindOf(sources, path) === 'missing') return canWrite(sources, posix.dirname(path));
  return sources.isWritable?.(path) ?? true;
}
