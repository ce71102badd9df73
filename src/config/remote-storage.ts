/** Resolves and validates the tiered storage settings: Odradek's own, Kafka's and those of Aiven's plugin. */
import { posix } from 'node:path';
import { isWithin, resolvePath } from '../base/paths.ts';
import type { ConfigReader } from './config-reader.ts';
import type { NodeListeners } from './listener-config.ts';
import { type MetadataTopicConfig, metadataTopicConfig } from './remote/metadata-topic.ts';
import { PluginSettings, SettingsReport } from './remote/plugin-settings.ts';
import { defaultRetentionProblem } from './remote/retention-rules.ts';
import { ENDPOINT_VARIABLES, endpointProblem, type S3Settings, s3Settings } from './remote/s3-settings.ts';
import {
  parseStoreLocation,
  REMOTE_STORAGE,
  resolveStoreLocation,
  type StoreLocation,
  type StoreSettings,
} from './remote/store-location.ts';
import { reportUnsupportedSettings } from './remote/unsupported-settings.ts';
import type { Settings } from './settings.ts';
import { remoteStorageConfigs } from './tables/remote-storage.ts';
import { remoteStoreConfigs } from './tables/remote-store.ts';

export interface RemoteStorageConfig {
  /** May contain credentials, so it must not be logged. */
  readonly store: S3Settings | { readonly kind: 'directory'; readonly root: string };
  readonly keyPrefix: string;
  /** The chunk size to record in manifests. */
  readonly chunkBytes: number;
  /** Absolute, and used by this broker only. Neither it nor its parents need exist. */
  readonly cacheDir: string;
  /** This worker's share of the node's limit. Null selects a size automatically. */
  readonly cacheBytes: number | null;
  readonly metadataTopic: MetadataTopicConfig;
  /** In upper case. Null selects the inter-broker listener. */
  readonly listenerName: string | null;
}

/** The subset of `BrokerConfig` that this file needs. */
export interface NodeConfig extends ConfigReader {
  readonly settings: Settings;
  readonly workingDirectory: string;
  readonly listeners: NodeListeners;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  readonly logRetentionMs: number;
  readonly isBroker: boolean;
  readonly workerIndex: number;
  readonly workerCount: number;
}

export const REMOTE_CACHE_DIR = 'odradek.remote.cache.dir';
const SYSTEM_ENABLE = 'remote.log.storage.system.enable';
const AIVEN_PLUGIN = 'io.aiven.kafka.tieredstorage.RemoteStorageManager';

/** Returns null if tiered storage is disabled or the node is a dedicated controller. */
export function remoteStorageConfig(config: NodeConfig): RemoteStorageConfig | null {
  return resolve(config, new SettingsReport(config.settings));
}

export function checkRemoteStorage(
  config: NodeConfig,
  environment: Readonly<Record<string, string | undefined>> = {},
): SettingsReport {
  const report = new SettingsReport(config.settings);
  const store = resolve(config, report)?.store;
  if (store === undefined) return report;
  for (const variable of store.kind === 's3' && store.endpoint === null ? ENDPOINT_VARIABLES : []) {
    const url = environment[variable];
    const problem = url ? endpointProblem(url) : null;
    if (problem !== null) report.problems.push(`${variable} is not valid; ${problem}`);
  }
  // Dynamic values are checked when they are set. Rejecting a stored one here would revert the retention.
  const isStatic = [...config.settings.values()].every(({ isDynamic }) => isDynamic !== true);
  const retention = isStatic ? defaultRetentionProblem(config) : null;
  if (retention !== null) report.problems.push(retention);
  return report;
}

/** `odradek.remote.storage` implies `remote.log.storage.system.enable`. */
export function withImpliedRemoteStorage(settings: Settings): Settings {
  const location = settings.get(REMOTE_STORAGE);
  if (!location?.text.trim() || settings.has(SYSTEM_ENABLE)) return settings;
  return new Map(settings).set(SYSTEM_ENABLE, { text: 'true', origin: location.origin });
}

/** Kafka rejects unknown directories inside a log directory, so the cache is next to it. */
export function defaultCacheRoot(logDir: string): string {
  return `${logDir}.remote-cache`;
}

/** Returns the name of the setting that locates the cache, or null if the default applies. */
export function cacheDirSetting(config: NodeConfig): string | null {
  const pluginName = `${config.get('remote.log.storage.manager.impl.prefix')}fetch.chunk.cache.path`;
  return [REMOTE_CACHE_DIR, pluginName].find((name) => config.settings.has(name)) ?? null;
}

function resolve(config: NodeConfig, report: SettingsReport): RemoteStorageConfig | null {
  const text = config.get(REMOTE_STORAGE);
  const own = text ? parseStoreLocation(text, config.workingDirectory) : null;
  if (typeof own === 'string') {
    report.reject(REMOTE_STORAGE, own);
    return null;
  }
  if (own !== null && !config.get(SYSTEM_ENABLE))
    report.reject(SYSTEM_ENABLE, `it contradicts ${report.label(REMOTE_STORAGE)}; remove one of them`);
  if (!config.get(SYSTEM_ENABLE) || !config.isBroker || !checkPluginClasses(config, report)) return null;

  const prefix = config.get('remote.log.storage.manager.impl.prefix');
  const plugin = new PluginSettings(report, prefix, remoteStoreConfigs);
  const location = resolveStoreLocation(own, plugin, config.workingDirectory);
  if (location === null) return null;
  reportUnsupportedSettings(plugin, location.kind);
  const endpoint = plugin.get('storage.s3.endpoint.url');
  const problem = endpoint === null ? null : endpointProblem(endpoint);
  if (problem !== null) plugin.reject('storage.s3.endpoint.url', problem);
  const cacheDir = `${cacheRoot(config, plugin)}/broker${config.get('node.id')}`;
  checkDirectories(config, plugin, location, cacheDir);
  return {
    store:
      location.kind === 's3'
        ? s3Settings(plugin, location.bucket)
        : { kind: 'directory', root: location.root },
    keyPrefix: location.keyPrefix,
    chunkBytes: plugin.get('chunk.size'),
    cacheDir,
    cacheBytes: cacheBytes(config, plugin),
    metadataTopic: metadataTopicConfig(config, config.listeners, report),
    listenerName: metadataListener(config, report),
  };
}

/** Returns false if a plugin is configured whose data Odradek could not read. */
function checkPluginClasses(config: NodeConfig, report: SettingsReport): boolean {
  const metadataManager = 'remote.log.metadata.manager.class.name';
  const supported = [
    ['remote.log.storage.manager.class.name', AIVEN_PLUGIN],
    [metadataManager, remoteStorageConfigs[metadataManager].defaultText],
  ] as const;
  const others = supported.filter(([name, className]) => (config.get(name) ?? className) !== className);
  for (const [name, className] of others)
    report.reject(
      name,
      `Odradek does not load Java classes or read other plugins' data; allowed: ${className}`,
    );
  return others.length === 0;
}

function cacheRoot(config: NodeConfig, plugin: StoreSettings): string {
  const configured = config.get(REMOTE_CACHE_DIR) ?? plugin.get('fetch.chunk.cache.path');
  if (configured !== null) return resolvePath(config.workingDirectory, configured);
  const [logDir = ''] = config.logDirs;
  // The log directories of further workers are inside those of worker 0.
  return defaultCacheRoot(config.workerIndex === 0 ? logDir : posix.dirname(logDir));
}

function cacheBytes(config: NodeConfig, plugin: StoreSettings): number | null {
  // Without a path, the plugin's size is that of a cache in memory.
  const inherits =
    !config.isSet('odradek.remote.cache.bytes') && plugin.get('fetch.chunk.cache.path') !== null;
  if (!inherits && plugin.explicit('fetch.chunk.cache.size') !== null)
    plugin.ignore('fetch.chunk.cache.size', 'odradek.remote.cache.bytes limits the cache, which is on disk');
  const bytes = inherits ? plugin.get('fetch.chunk.cache.size') : config.get('odradek.remote.cache.bytes');
  return bytes > 0 ? Math.ceil(bytes / config.workerCount) : null;
}

function checkDirectories(
  config: NodeConfig,
  { report, prefix }: StoreSettings,
  location: StoreLocation,
  cacheDir: string,
): void {
  const cacheName = cacheDirSetting(config) ?? REMOTE_CACHE_DIR;
  const storeName = config.get(REMOTE_STORAGE) ? REMOTE_STORAGE : `${prefix}storage.root`;
  const objects = location.kind === 'directory' ? `${location.root}/${location.keyPrefix}` : null;
  for (const logDir of new Set([...config.logDirs, config.metadataLogDir])) {
    if (isWithin(logDir, cacheDir) || isWithin(cacheDir, logDir))
      report.reject(cacheName, `the cache ${cacheDir} must be outside the log directory ${logDir}`);
    if (objects !== null && isWithin(logDir, objects))
      report.reject(storeName, `the store must be outside the log directory ${logDir}`);
  }
  if (objects !== null && isWithin(cacheDir, objects))
    report.reject(storeName, `the store must be outside the cache ${cacheDir}`);
}

function metadataListener(config: NodeConfig, report: SettingsReport): string | null {
  const setting = 'remote.log.metadata.manager.listener.name';
  const name = config.get(setting)?.toUpperCase() ?? null;
  const names = config.listeners.advertised.map(({ listenerName }) => listenerName);
  if (name !== null && !names.includes(name))
    report.reject(setting, `allowed: an advertised broker listener (${names.join(', ')})`);
  return name;
}
