/** Recognizes the container image and the files that are mounted into it. */
import type { ProviderSources } from '../providers.ts';

export const IMAGE_ORIGIN = 'container image';
export const BITNAMI_CONFIG_DIRECTORY = '/opt/bitnami/kafka/config';

export function isImage(environment: ProviderSources['environment']): boolean {
  return environment['ODRADEK_PROFILE'] === 'container';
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
  return directories.map((path) => `${path}/${name}`).find((path) => sources.kindOf(path) === 'file');
}
