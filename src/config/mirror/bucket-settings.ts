/** Locates a bucket source, with the setting names and parsers of tiered storage. */
import { isAbsolute } from 'node:path';
import type { BrokerConfig } from '../broker-config.ts';
import { type RemoteStorageConfig, remoteStorageConfig } from '../remote-storage.ts';
import { PluginSettings, SettingsReport } from '../remote/plugin-settings.ts';
import { endpointProblem, s3Settings } from '../remote/s3-settings.ts';
import { parseStoreLocation, resolveStoreLocation } from '../remote/store-location.ts';
import { configError, type Settings } from '../settings.ts';
import { remoteStoreConfigs } from '../tables/remote-store.ts';
import { STORE_PREFIX } from './setting-definitions.ts';

/**
 * @param broker supplies its own endpoint, region and credentials if the mirror sets none of them
 * @throws BrokerError `CONFIG_INVALID`
 */
export function bucketSource(
  settings: Settings,
  broker: BrokerConfig | null = null,
): Pick<RemoteStorageConfig, 'store' | 'keyPrefix'> {
  const text = settings.get('remote.storage')?.text.trim() ?? '';
  const location = parseStoreLocation(text, '/');
  if (typeof location === 'string') throw configError([`remote.storage is not valid; ${location}`]);
  const report = new SettingsReport(settings);
  if (location.kind === 'directory' && !isAbsolute(text) && !/^file:/i.test(text))
    report.reject('remote.storage', 'a directory must be absolute, because every broker reads it');
  const plugin = new PluginSettings(report, STORE_PREFIX, remoteStoreConfigs);
  const { keyPrefix } = resolveStoreLocation(location, plugin, '/') ?? location;
  const endpoint = plugin.get('storage.s3.endpoint.url');
  const problem = endpoint === null ? null : endpointProblem(endpoint);
  if (problem !== null) plugin.reject('storage.s3.endpoint.url', problem);
  const store =
    location.kind === 's3'
      ? s3Settings(plugin, location.bucket)
      : { kind: location.kind, root: location.root };
  if (report.problems.length > 0) throw configError(report.problems);
  const inherits = broker !== null && !plugin.names.some((name) => name.startsWith('storage.'));
  const own = inherits ? remoteStorageConfig(broker)?.store : undefined;
  return {
    store: store.kind === 's3' && own?.kind === 's3' ? { ...own, bucket: store.bucket } : store,
    keyPrefix,
  };
}
