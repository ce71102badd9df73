/**
 * Merges the configuration sources. From lowest to highest precedence: development profile, container image,
 * file, environment, flags. `dataDirectorySettings` is the one exception.
 */
import { withContainerDefaults } from './container/profile.ts';
import { environmentSettings } from './environment.ts';
import { developmentSettings } from './development-profile.ts';
import { secretSettings } from './container/secrets.ts';
import { formatEndpoint, parseEndpoint } from '../endpoints.ts';
import { decodeText } from '../../base/text.ts';
import { parseProperties } from './properties.ts';
import { type ProviderSources, resolveVariables } from './providers.ts';
import { brokerConfigs } from '../tables/broker.ts';
import { addSetting, formatProblem, configError, overlay, type Setting, type Settings } from '../settings.ts';

export interface ConfigSources {
  /** A properties file, or null to use the development profile. */
  readonly file: { readonly name: string; readonly content: Buffer } | null;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly flags: ConfigFlags;
  /**
   * Environment and file access for `config.providers` and for the container image's secrets and volume. If
   * omitted, variables stay unresolved and the image's defaults do not apply.
   */
  readonly providers?: ProviderSources;
}

/** Unparsed command-line flags. */
export interface ConfigFlags {
  readonly port?: string | undefined;
  readonly dataDir?: string | undefined;
  readonly adminPort?: string | undefined;
  readonly workers?: string | undefined;
  readonly remoteStorage?: string | undefined;
  readonly console?: boolean | undefined;
  /** Implies `console`. */
  readonly consolePort?: string | undefined;
  readonly schemaRegistry?: boolean | undefined;
  /** Implies `schemaRegistry`. */
  readonly schemaRegistryPort?: string | undefined;
  readonly clusterId?: string | undefined;
  /** Whether to format empty data directories. */
  readonly format?: boolean | undefined;
  readonly logFormat?: string | undefined;
  readonly logLevel?: string | undefined;
  /** `name=value` assignments; the last one for a name wins. */
  readonly set?: readonly string[] | undefined;
}

/**
 * Returns the merged settings of all sources.
 * @throws BrokerError `CONFIG_INVALID` if a source cannot be read or parsed
 */
export function loadSettings(sources: ConfigSources): Settings {
  const { file, environment, flags, providers } = sources;
  const explicit = overlay(environmentSettings(environment), flagSettings(flags));
  const fromFile = file === null ? new Map() : fileSettings(file.name, file.content);
  const userSettings = overlay(
    fromFile,
    providers === undefined ? new Map() : secretSettings(providers, explicit, fromFile),
    explicit,
  );
  const settings = providers === undefined ? userSettings : resolveVariables(userSettings, providers);
  const profile = file === null ? developmentSettings(settings) : new Map();
  const merged = overlay(
    profile,
    providers === undefined ? settings : withContainerDefaults(providers, settings, file?.name),
  );
  return flags.port === undefined ? merged : withPort(merged, flags.port);
}

/** Parses a properties file. The last value of a duplicate key wins. */
export function fileSettings(name: string, content: Buffer): Settings {
  const settings = new Map<string, Setting>();
  for (const { key, value, line } of parseProperties(decodeText(content, name), name)) {
    addSetting(settings, key, { text: value, origin: `${name}, line ${line}` });
  }
  return settings;
}

/** Flags that map directly to one setting. */
const FLAGS = [
  ['dataDir', '--data-dir', 'log.dirs'],
  ['adminPort', '--admin-port', 'odradek.admin.port'],
  ['workers', '--workers', 'odradek.workers'],
  ['remoteStorage', '--remote-storage', 'odradek.remote.storage'],
  ['consolePort', '--console-port', 'odradek.console.port'],
  ['schemaRegistryPort', '--schema-registry-port', 'odradek.schema.registry.port'],
  ['clusterId', '--cluster-id', 'odradek.cluster.id'],
  ['logFormat', '--log-format', 'odradek.log.format'],
  ['logLevel', '--log-level', 'odradek.log.level'],
] as const;

function flagSettings(flags: ConfigFlags): Settings {
  const settings = new Map<string, Setting>();
  for (const assignment of flags.set ?? []) {
    const equals = assignment.indexOf('=');
    if (equals <= 0) throw configError(['--set is not valid; allowed: --set name=value']);
    const setting = { text: assignment.slice(equals + 1), origin: '--set' };
    addSetting(settings, assignment.slice(0, equals).trim(), setting);
  }
  for (const [key, origin, name] of FLAGS) {
    const text = flags[key];
    if (text !== undefined) addSetting(settings, name, { text, origin });
  }
  if (flags.format === true) settings.set('odradek.auto.format', { text: 'true', origin: '--format' });
  if (flags.console === true || flags.consolePort !== undefined)
    settings.set('odradek.console.enable', { text: 'true', origin: '--console' });
  if (flags.schemaRegistry === true || flags.schemaRegistryPort !== undefined)
    settings.set('odradek.schema.registry.enable', { text: 'true', origin: '--schema-registry' });
  return settings;
}

/**
 * Applies `--port` to the first broker listener, and to its advertised endpoint if that had the same port.
 * Malformed listeners are left for `BrokerConfig` to report.
 */
function withPort(settings: Settings, text: string): Settings {
  const origin = '--port';
  if (!/^\d{1,5}$/.test(text) || Number(text) > 65535)
    throw configError([
      formatProblem('port', { text, origin }, 'allowed: 0 to 65535, where 0 selects a free port'),
    ]);
  const listeners = splitList(settings.get('listeners')?.text ?? brokerConfigs.listeners.defaultText ?? '');
  const controllers = splitList(settings.get('controller.listener.names')?.text ?? '').map((name) =>
    name.toUpperCase(),
  );
  const target = listeners
    .map(parseEndpoint)
    .find((endpoint) => endpoint !== null && !controllers.includes(endpoint.listenerName));
  if (target === undefined || target === null) return settings;
  const replaced = new Map(settings);
  const replace = (endpoints: readonly string[]) =>
    endpoints.map((endpointText) => {
      const endpoint = parseEndpoint(endpointText);
      if (endpoint?.listenerName !== target.listenerName || endpoint.port !== target.port)
        return endpointText;
      return formatEndpoint({ ...endpoint, port: Number(text) });
    });
  replaced.set('listeners', { ...settings.get('listeners'), text: replace(listeners).join(','), origin });
  const advertised = settings.get('advertised.listeners');
  if (advertised !== undefined)
    replaced.set('advertised.listeners', {
      ...advertised,
      text: replace(splitList(advertised.text)).join(','),
    });
  return replaced;
}

function splitList(text: string): string[] {
  return text.split(',').map((item) => item.trim());
}
