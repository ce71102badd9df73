/**
 * Config providers (`config.providers`) resolve `${provider:key}` and `${provider:path:key}` variables from
 * the environment, a properties file or a directory. Class names, parameters and behavior match Kafka's. A
 * variable without a value is left unchanged.
 */
import { isAbsolute, posix, sep } from 'node:path';
import { BrokerError } from '../../base/broker-error.ts';
import { normalizePath } from '../../base/paths.ts';
import { fullMatchRegExp } from '../../base/java-regex.ts';
import { decodeText } from '../../base/text.ts';
import { parseProperties } from './properties.ts';
import { formatProblem, configError, type Setting, type Settings, settingsFrom } from '../settings.ts';

/** The environment and file system access available to providers. */
export interface ProviderSources {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** @throws the underlying system error */
  readonly readFile: (path: string) => Buffer;
  readonly kindOf: (path: string) => 'file' | 'directory' | 'other' | 'missing';
  /** If omitted, every path counts as writable. */
  readonly isWritable?: (path: string) => boolean;
}

/**
 * Returns the value of `key` at `path`, or null if there is none. `path` is empty if the variable has no
 * path.
 */
type Provider = (path: string, key: string) => string | null;

/** Creates a provider from its parameters. `fail` throws a configuration error. */
type ProviderFactory = (
  parameters: ReadonlyMap<string, string>,
  sources: ProviderSources,
  fail: (problem: string) => never,
) => Provider;

const PROVIDERS_CONFIG = 'config.providers';

/** Kafka's variable syntax: provider, optional path, key. */
const VARIABLE = /\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}/g;

const LISTENER_KEYSTORE_SETTING =
  /^listener\.name\.[^.]+\.ssl\.(key\.password|(key|trust)store\.(location|password|key|certificate\.chain|certificates))$/;

/** The built-in providers, by Kafka class name. */
const PROVIDER_FACTORIES: Readonly<Record<string, ProviderFactory>> = {
  'org.apache.kafka.common.config.provider.EnvVarConfigProvider': environmentProvider,
  'org.apache.kafka.common.config.provider.FileConfigProvider': fileProvider,
  'org.apache.kafka.common.config.provider.DirectoryConfigProvider': directoryProvider,
};

/**
 * Substitutes provider variables in all settings except the providers' own. Does nothing unless
 * `config.providers` names a provider that has a class.
 * @throws BrokerError `CONFIG_INVALID` if a provider is unknown or misconfigured, or cannot read its source
 */
export function resolveVariables(settings: Settings, sources: ProviderSources): Settings {
  const providers = createProviders(settings, sources);
  if (providers.size === 0) return settings;
  return new Map(
    [...settings].map(([name, setting]) => [
      name,
      name.startsWith(PROVIDERS_CONFIG) ? setting : resolve(setting, providers),
    ]),
  );
}

/**
 * Like `resolveVariables`, for client properties.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function resolveProperties(
  properties: ReadonlyMap<string, string>,
  sources: ProviderSources,
): Map<string, string> {
  const settings = resolveVariables(
    settingsFrom(Object.fromEntries(properties), 'client properties'),
    sources,
  );
  return new Map([...settings].map(([name, { text }]) => [name, text]));
}

/**
 * Resolves variables in dynamic configs using the statically configured providers. Clients control these
 * variables, so only regular files are read, and variables are resolved only in a listener's keystore and
 * truststore configs, whose resolved values are never sent back to the client.
 * @throws BrokerError `CONFIG_INVALID` if a provider cannot read its source
 */
export function resolveDynamicVariables(
  dynamic: Settings,
  staticSettings: Settings,
  sources: ProviderSources,
): Settings {
  const resolved = new Map(dynamic);
  for (const [name, setting] of dynamic) {
    if (!LISTENER_KEYSTORE_SETTING.test(name) || !setting.text.includes('${')) continue;
    resolved.set(name, resolve(setting, createProviders(staticSettings, regularFilesOnly(sources))));
  }
  return resolved;
}

/** Resolves a setting's variables again. Returns null if it has none, or if one of them has no value now. */
export function rereadVariables(
  setting: Setting,
  settings: Settings,
  sources: ProviderSources,
): string | null {
  if (setting.unresolvedText === undefined) return null;
  try {
    const providers = createProviders(settings, regularFilesOnly(sources));
    const current = resolve({ ...setting, text: setting.unresolvedText }, providers);
    return unresolvedVariables(settings, current).length === 0 ? current.text : null;
  } catch (error) {
    if (error instanceof BrokerError) return null;
    throw error;
  }
}

/** Returns the current values of the client properties that `rereadVariables` can resolve. */
export function rereadProperties(
  properties: ReadonlyMap<string, string>,
  sources: ProviderSources,
): [string, string][] {
  const settings = settingsFrom(Object.fromEntries(properties), 'client properties');
  return [...settings].flatMap(([name, setting]): [string, string][] => {
    if (!setting.text.includes('${')) return [];
    const text = rereadVariables({ ...setting, unresolvedText: setting.text }, settings, sources);
    return text === null ? [] : [[name, text]];
  });
}

/** Reading a pipe or a device could block a running node. */
function regularFilesOnly(sources: ProviderSources): ProviderSources {
  const readFile = (path: string): Buffer => {
    if (sources.kindOf(path) !== 'file') throw new Error('not a regular file');
    return sources.readFile(path);
  };
  return { ...sources, readFile };
}

/**
 * Returns the variables, such as `${env:HOST}`, that remain in a resolved setting because they have no value.
 */
export function unresolvedVariables(settings: Settings, setting: Setting): string[] {
  const names = (settings.get(PROVIDERS_CONFIG)?.text ?? '').split(',').map((name) => name.trim());
  return [...setting.text.matchAll(VARIABLE)]
    .filter(([, provider = '']) => names.includes(provider))
    .map(([variable]) => variable);
}

function createProviders(settings: Settings, sources: ProviderSources): Map<string, Provider> {
  const providers = new Map<string, Provider>();
  for (const name of (settings.get(PROVIDERS_CONFIG)?.text ?? '')
    .split(',')
    .flatMap((text) => text.trim() || [])) {
    const provider = createProvider(name, settings, sources);
    if (provider !== null) providers.set(name, provider);
  }
  return providers;
}

function createProvider(name: string, settings: Settings, sources: ProviderSources): Provider | null {
  const classConfig = `${PROVIDERS_CONFIG}.${name}.class`;
  const classSetting = settings.get(classConfig);
  // Kafka skips a provider that has no class.
  if (classSetting === undefined) return null;
  const factory = Object.hasOwn(PROVIDER_FACTORIES, classSetting.text.trim())
    ? PROVIDER_FACTORIES[classSetting.text.trim()]
    : undefined;
  if (factory === undefined) {
    const allowed = `Odradek does not load Java classes; allowed: ${Object.keys(PROVIDER_FACTORIES).join(', ')}`;
    throw configError([formatProblem(classConfig, classSetting, allowed)]);
  }
  const prefix = `${PROVIDERS_CONFIG}.${name}.param.`;
  const parameters = new Map(
    [...settings]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, { text }]) => [key.slice(prefix.length), text]),
  );
  return factory(parameters, sources, (problem) => {
    throw configError([`Cannot use provider ${name} in ${PROVIDERS_CONFIG}: ${problem}`]);
  });
}

function resolve(setting: Setting, providers: ReadonlyMap<string, Provider>): Setting {
  const secrets: string[] = [];
  const text = setting.text.replaceAll(
    VARIABLE,
    (variable: string, provider: string, path: string | undefined, key: string) => {
      const value = providers.get(provider)?.(path ?? '', key) ?? null;
      if (value === null) return variable;
      // Values are trimmed when they are parsed, so a message may contain either form.
      if (value !== '') secrets.push(value, value.trim());
      return value;
    },
  );
  if (text === setting.text) return setting;
  return {
    ...setting,
    text,
    unresolvedText: setting.text,
    secrets: secrets.filter((secret) => secret !== ''),
  };
}

/** `EnvVarConfigProvider`: reads environment variables whose entire name matches `allowlist.pattern`. */
function environmentProvider(...[parameters, sources, fail]: Parameters<ProviderFactory>): Provider {
  const pattern = parameters.get('allowlist.pattern');
  let allowed: RegExp | null = null;
  try {
    if (pattern !== undefined) allowed = fullMatchRegExp(pattern);
  } catch {
    fail(`allowlist.pattern "${pattern}" is not a valid regular expression`);
  }
  return (path, key) => {
    if (path !== '') fail(`environment variables have no path; use \${provider:${key}}`);
    return (allowed?.test(key) ?? true) ? (sources.environment[key] ?? null) : null;
  };
}

/** `FileConfigProvider`: reads keys from a properties file. */
function fileProvider(...[parameters, sources, fail]: Parameters<ProviderFactory>): Provider {
  const isAllowed = createPathFilter(parameters, sources, fail);
  const files = new Map<string, ReadonlyMap<string, string>>();
  const read = (path: string) => {
    const text = decodeText(readOrFail(path, sources, fail), path);
    return new Map(parseProperties(text, path).map(({ key, value }) => [key, value]));
  };
  return (path, key) => {
    if (path === '' || !isAllowed(path)) return null;
    const values = files.get(path) ?? read(path);
    files.set(path, values);
    return values.get(key) ?? null;
  };
}

/** `DirectoryConfigProvider`: reads the entire file named by the key, as with mounted Kubernetes secrets. */
function directoryProvider(...[parameters, sources, fail]: Parameters<ProviderFactory>): Provider {
  const isAllowed = createPathFilter(parameters, sources, fail);
  return (path, key) => {
    // A key with a slash is rejected because it could escape the directory.
    const file = posix.join(normalizePath(path), key);
    if (
      path === '' ||
      key.includes('/') ||
      key.includes(sep) ||
      !isAllowed(path) ||
      sources.kindOf(file) !== 'file'
    )
      return null;
    return readOrFail(file, sources, fail).toString();
  };
}

/**
 * Returns a predicate for `allowed.paths`, a list of existing absolute paths. A path must be at or below one
 * of them. An empty list allows every path.
 */
function createPathFilter(
  ...[parameters, sources, fail]: Parameters<ProviderFactory>
): (path: string) => boolean {
  const text = parameters.get('allowed.paths') ?? '';
  if (text === '') return () => true;
  const allowed = text.split(',').map((path) => withoutTrailingSlash(normalizePath(path.trim())));
  for (const path of allowed) {
    if (!isAbsolute(path)) fail(`allowed.paths contains ${path}, which is not absolute`);
    if (sources.kindOf(path) === 'missing') fail(`allowed.paths contains ${path}, which does not exist`);
  }
  return (path) => {
    const requested = withoutTrailingSlash(normalizePath(path));
    return allowed.some(
      (parent) => requested === parent || requested.startsWith(`${parent}/`) || parent === '/',
    );
  };
}

function withoutTrailingSlash(path: string): string {
  return path.length > 1 && path.endsWith('/') ? path.slice(0, -1) : path;
}

function readOrFail(path: string, sources: ProviderSources, fail: (problem: string) => never): Buffer {
  try {
    return sources.readFile(path);
  } catch (error) {
    return fail(`cannot read ${path} (${error instanceof Error ? error.message : String(error)})`);
  }
}
