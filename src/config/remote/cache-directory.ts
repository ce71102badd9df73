/** Chooses a cache directory that this process can write to. A log directory's parent often is not one. */
import { posix } from 'node:path';
import { isWithin, resolvePath } from '../../base/paths.ts';
import {
  cacheDirSetting,
  defaultCacheRoot,
  type NodeConfig,
  REMOTE_CACHE_DIR,
  remoteStorageConfig,
} from '../remote-storage.ts';
import { configError, type Settings, settingsFrom } from '../settings.ts';
import { isImage, kindOf } from '../sources/container/image.ts';
import type { ProviderSources } from '../sources/providers.ts';

/**
 * Returns the default of `odradek.remote.cache.dir` on this host, or no settings if none is needed.
 * @throws BrokerError `CONFIG_INVALID` if no candidate is writable
 */
export function cacheDirectoryDefault(config: NodeConfig, sources: ProviderSources): Settings {
  if (remoteStorageConfig(config) === null || cacheDirSetting(config) !== null) return new Map();
  const logDirs = [...config.logDirs, config.metadataLogDir];
  const paths = candidates(config, sources).filter(
    (path) => !logDirs.some((logDir) => isWithin(logDir, path)),
  );
  const chosen = paths.find((path) => canWriteBelow(sources, path));
  if (chosen !== undefined) return settingsFrom({ [REMOTE_CACHE_DIR]: chosen }, 'default');
  throw configError([
    `${REMOTE_CACHE_DIR} must be set to a directory outside log.dirs, because no default is writable: ` +
      paths.join(', '),
  ]);
}

/** Whether `path` is a writable directory or can be created as one. */
export function canWriteBelow(sources: ProviderSources, path: string): boolean {
  const kind = kindOf(sources, path);
  const parent = posix.dirname(path);
  if (kind === 'missing' && parent !== path) return canWriteBelow(sources, parent);
  return kind === 'directory' && (sources.isWritable?.(path) ?? true);
}

function candidates({ logDirs, workingDirectory }: NodeConfig, { environment }: ProviderSources): string[] {
  const [logDir = ''] = logDirs;
  const { CACHE_DIRECTORY: systemd, HOME: home, XDG_CACHE_HOME: xdg } = environment;
  const userCache = xdg || (home && `${home}/.cache`);
  // Brokers of different clusters may have the same ID and user, but not the same log directory.
  const unique = encodeURIComponent(logDir);
  return [
    systemd && `${systemd.split(':')[0]}/${unique}`,
    isImage(environment) && '/var/cache/odradek',
    defaultCacheRoot(logDir),
    userCache && `${userCache}/odradek/${unique}`,
    // Outside a container, other users could create this directory first.
    isImage(environment) && '/tmp/odradek-remote-cache',
  ].flatMap((path) => (path ? resolvePath(workingDirectory, path) : []));
}
