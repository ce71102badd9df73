/** Recognizes the container image and the files that are mounted into it. */
import { configError, type Settings } from '../../settings.ts';
import type { ProviderSources } from '../providers.ts';
import { isPersistent, mountOf, readMounts } from './mounts.ts';

export const IMAGE_ORIGIN = 'container image';
/** The image's VOLUME and working directory. */
export const OWN_DIRECTORY = '/var/lib/odradek';
export const PERMISSION_HINT =
  'Run the container as the owner of the mounted directory (user: "UID"), or chown it recursively to the ' +
  "container's user, which is 1000 by default";
export const BITNAMI_CONFIG_DIRECTORY = '/opt/bitnami/kafka/config';

export function isImage(environment: ProviderSources['environment']): boolean {
  return environment['ODRADEK_PROFILE'] === 'container';
}

/** A container with such a volume was configured for this image, so it gets no other image's defaults. */
export function hasOwnVolume(sources: ProviderSources): boolean {
  return isPersistent(mountOf(readMounts(sources), OWN_DIRECTORY));
}

/** Whether the container was configured for Bitnami's image. */
export function isBitnamiStyle(sources: ProviderSources, settings: Settings): boolean {
  return settings.get('listeners')?.origin === 'KAFKA_CFG_LISTENERS' && !hasOwnVolume(sources);
}

/** Like `sources.kindOf`, but does not throw for a path in another user's private directory. */
export function kindOf(
  sources: ProviderSources,
  path: string,
): ReturnType<ProviderSources['kindOf']> | 'inaccessible' {
  try {
    return sources.kindOf(path);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOTDIR' ? 'missing' : 'inaccessible';
  }
}

/** Returns the configuration file to use without `--config`, if one is mounted into the image. */
export function mountedConfigFile(sources: ProviderSources): string | undefined {
  return (
    findFile(sources, ['/mnt/shared/config', '/etc/kafka/docker'], 'server.properties') ??
    bitnamiFile(sources, 'server.properties')
  );
}

/** Finds a file in Bitnami's configuration directories. */
export function bitnamiFile(sources: ProviderSources, name: string): string | undefined {
  const mounted = sources.environment['KAFKA_MOUNTED_CONF_DIR'] || '/bitnami/kafka/config';
  return findFile(sources, [mounted, BITNAMI_CONFIG_DIRECTORY], name);
}

function findFile(
  sources: ProviderSources,
  directories: readonly string[],
  name: string,
): string | undefined {
  if (!isImage(sources.environment)) return undefined;
  for (const directory of directories) {
    const kind = kindOf(sources, `${directory}/${name}`);
    if (kind === 'inaccessible') throw configError([`Cannot access ${directory}. ${PERMISSION_HINT}`]);
    if (kind === 'file') return `${directory}/${name}`;
  }
  return undefined;
}
