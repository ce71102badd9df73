/**
 * Variables in settings, `${provider:key}` or `${provider:path:key}`, which `config.providers` resolve: from
 * variables of the environment, from properties files, or from files of a directory. Names, parameters and
 * rules are Kafka's; a variable without a value stays as it is written.
 */
import { posix } from 'node:path';
import { wholeMatchRegExp } from '../base/java-regex.ts';
import { decodePropertiesFile, parseProperties } from './properties.ts';
import { complaint, configError, type Setting, type Settings, settingsFrom } from './settings.ts';

/** What providers may look at. */
export interface ProviderSources {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Reads a whole file. @throws the system's error */
  readonly readFile: (path: string) => Buffer;
  readonly kindOf: (path: string) => 'file' | 'directory' | 'other' | 'missing';
}

/**
 * A provider: the value of a key below a path, empty where the variable names none; null if there is none.
 */
type Provider = (path: string, key: string) => string | null;

/** Makes a provider from its parameters; `fail` ends the start. */
type MakeProvider = (
  parameters: ReadonlyMap<string, string>,
  sources: ProviderSources,
  fail: (problem: string) => never,
) => Provider;

const LIST = 'config.providers';

/** Kafka's pattern of a variable: provider, path (optional), key. */
const VARIABLE = /\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}/g;

const LISTENER_STORE_SETTING =
  /^listener\.name\.[^.]+\.ssl\.(key\.password|(key|trust)store\.(location|password|key|certificate\.chain|certificates))$/;

/** By the names of Kafka's classes. */
const CLASSES: Readonly<Record<string, MakeProvider>> = {
  'org.apache.kafka.common.config.provider.EnvVarConfigProvider': environmentProvider,
  'org.apache.kafka.common.config.provider.FileConfigProvider': fileProvider,
  'org.apache.kafka.common.config.provider.DirectoryConfigProvider': directoryProvider,
};

/**
 * Puts values in the place of variables. Without `config.providers` nothing is a variable.
 * @throws BrokerError `CONFIG_INVALID` for a provider that is not known, or one that cannot read what it is
 * asked for.
 */
export function resolveVariables(settings: Settings, sources: ProviderSources): Settings {
  const providers = providersOf(settings, sources);
  if (providers.size === 0) return settings;
  return new Map(
    [...settings].map(([name, setting]) => [
      name,
      name.startsWith(LIST) ? setting : resolve(setting, providers),
    ]),
  );
}

/** `resolveVariables` for the properties of a client. @throws BrokerError `CONFIG_INVALID` */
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
 * Resolves the variables in dynamic configs with the providers of the static settings. Clients choose these
 * variables, so only regular files are read, and only for settings whose values no response repeats.
 * @throws BrokerError `CONFIG_INVALID` if a provider cannot read what a variable names
 */
export function resolveDynamicVariables(
  dynamic: Settings,
  fixed: Settings,
  sources: ProviderSources,
): Settings {
  const readFile = (path: string): Buffer => {
    if (sources.kindOf(path) !== 'file') throw new Error('not a regular file');
    return sources.readFile(path);
  };
  const resolved = new Map(dynamic);
  for (const [name, setting] of dynamic) {
    if (!LISTENER_STORE_SETTING.test(name) || !setting.text.includes('${')) continue;
    resolved.set(name, resolve(setting, providersOf(fixed, { ...sources, readFile })));
  }
  return resolved;
}

/** Variables that stand in a resolved setting because they have no value: `${env:HOST}`. */
export function unresolvedVariables(settings: Settings, setting: Setting): string[] {
  const names = (settings.get(LIST)?.text ?? '').split(',').map((name) => name.trim());
  return [...setting.text.matchAll(VARIABLE)]
    .filter(([, provider = '']) => names.includes(provider))
    .map(([variable]) => variable);
}

function providersOf(settings: Settings, sources: ProviderSources): Map<string, Provider> {
  const providers = new Map<string, Provider>();
  for (const name of (settings.get(LIST)?.text ?? '').split(',').flatMap((text) => text.trim() || [])) {
    const provider = makeProvider(name, settings, sources);
    if (provider !== null) providers.set(name, provider);
  }
  return providers;
}

function makeProvider(name: string, settings: Settings, sources: ProviderSources): Provider | null {
  const className = `${LIST}.${name}.class`;
  const chosen = settings.get(className);
  // Kafka passes over a provider without a class.
  if (chosen === undefined) return null;
  const make = Object.hasOwn(CLASSES, chosen.text.trim()) ? CLASSES[chosen.text.trim()] : undefined;
  if (make === undefined) {
    const allowed = `Odradek does not load Java classes; allowed: ${Object.keys(CLASSES).join(', ')}`;
    throw configError([complaint(className, chosen, allowed)]);
  }
  const prefix = `${LIST}.${name}.param.`;
  const parameters = new Map(
    [...settings]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, { text }]) => [key.slice(prefix.length), text]),
  );
  return make(parameters, sources, (problem) => {
    throw configError([`The provider ${name} of ${LIST} cannot be used: ${problem}`]);
  });
}

function resolve(setting: Setting, providers: ReadonlyMap<string, Provider>): Setting {
  const secrets: string[] = [];
  const text = setting.text.replaceAll(
    VARIABLE,
    (variable: string, provider: string, path: string | undefined, key: string) => {
      const value = providers.get(provider)?.(path ?? '', key) ?? null;
      if (value === null) return variable;
      if (value !== '') secrets.push(value, value.trim());
      return value;
    },
  );
  if (text === setting.text) return setting;
  return { ...setting, text, written: setting.text, secrets: secrets.filter((secret) => secret !== '') };
}

/** `EnvVarConfigProvider`: variables of the environment whose whole name matches `allowlist.pattern`. */
function environmentProvider(...[parameters, sources, fail]: Parameters<MakeProvider>): Provider {
  const pattern = parameters.get('allowlist.pattern');
  let allowed: RegExp | null = null;
  try {
    if (pattern !== undefined) allowed = wholeMatchRegExp(pattern);
  } catch {
    fail(`its allowlist.pattern "${pattern}" is no regular expression`);
  }
  return (path, key) => {
    if (path !== '') fail(`variables of the environment have no path; write \${provider:${key}}`);
    return (allowed?.test(key) ?? true) ? (sources.environment[key] ?? null) : null;
  };
}

/** `FileConfigProvider`: keys of a properties file. */
function fileProvider(...[parameters, sources, fail]: Parameters<MakeProvider>): Provider {
  const isAllowed = allowedPaths(parameters, sources, fail);
  const files = new Map<string, ReadonlyMap<string, string>>();
  const read = (path: string) => {
    const text = decodePropertiesFile(readOrFail(path, sources, fail));
    return new Map(parseProperties(text, path).map(({ key, value }) => [key, value]));
  };
  return (path, key) => {
    if (path === '' || !isAllowed(path)) return null;
    const values = files.get(path) ?? read(path);
    files.set(path, values);
    return values.get(key) ?? null;
  };
}

/**
 * `DirectoryConfigProvider`: the whole content of the file that the key names, as Kubernetes mounts secrets.
 */
function directoryProvider(...[parameters, sources, fail]: Parameters<MakeProvider>): Provider {
  const isAllowed = allowedPaths(parameters, sources, fail);
  return (path, key) => {
    const file = posix.join(path, key);
    if (path === '' || key.includes('/') || !isAllowed(path) || sources.kindOf(file) !== 'file') return null;
    return readOrFail(file, sources, fail).toString();
  };
}

/**
 * The rule of `allowed.paths`: absolute paths that exist, below one of which a path must be; without any, all
 * are allowed.
 */
function allowedPaths(...[parameters, sources, fail]: Parameters<MakeProvider>): (path: string) => boolean {
  const text = parameters.get('allowed.paths') ?? '';
  if (text === '') return () => true;
  const allowed = text.split(',').map((path) => withoutEndSlash(posix.normalize(path.trim())));
  for (const path of allowed) {
    if (!posix.isAbsolute(path)) fail(`its allowed.paths has ${path}, which is not absolute`);
    if (sources.kindOf(path) === 'missing') fail(`its allowed.paths has ${path}, which does not exist`);
  }
  return (path) => {
    const wanted = withoutEndSlash(posix.normalize(path));
    return allowed.some((parent) => wanted === parent || wanted.startsWith(`${parent}/`) || parent === '/');
  };
}

function withoutEndSlash(path: string): string {
  return path.length > 1 && path.endsWith('/') ? path.slice(0, -1) : path;
}

function readOrFail(path: string, sources: ProviderSources, fail: (problem: string) => never): Buffer {
  try {
    return sources.readFile(path);
  } catch (error) {
    return fail(`${path} cannot be read (${error instanceof Error ? error.message : String(error)})`);
  }
}
