/**
 * The metadata log stores a mirror's secrets only as config provider references. References are limited to
 * credentials, because the values of other settings, such as paths and addresses, appear in messages.
 */
import type { BrokerError } from '../../base/broker-error.ts';
import type { BrokerConfig } from '../broker-config.ts';
import { configError, listOf, type Setting, type Settings } from '../settings.ts';
import { type JaasEntry, JaasError, parseJaasEntry, quoteJaas } from '../sources/jaas-parser.ts';
import { SETTING_DEFINITIONS, SETTINGS_ORIGIN } from './setting-definitions.ts';

type RawSettings = Readonly<Record<string, string>>;

const JAAS_CONFIG = 'sasl.jaas.config';
const REFERENCE = /^\$\{([^}:]+):[^}]+\}$/;
/** Both match the names of properties and of JAAS options. */
const SECRET = /password|passphrase|secret|token$|^ssl\.keystore\.key$|^user_/i;
const PUBLIC_CREDENTIAL = /^(username|clientId)$|\.(client\.id|key\.id|certificates|certificate\.chain)$/;
const EXAMPLE_DIRECTORY = '/etc/odradek/mirror';

/** @throws BrokerError `CONFIG_INVALID` if a secret bypasses the providers or a reference is misplaced */
export function checkSecrets(settings: RawSettings): void {
  const replacements: string[] = [];
  const keys: string[] = [];
  const check = (name: string, text: string, isSecret: boolean): string => {
    const isReference = REFERENCE.test(text.trim());
    if (isSecret && !isReference && text.trim() !== '') {
      keys.push(name);
      return `\${file:${EXAMPLE_DIRECTORY}/secrets.properties:${name}}`;
    }
    if (!text.includes('${') || (isReference && (isSecret || PUBLIC_CREDENTIAL.test(name)))) return text;
    throw configError([
      `${name} is not valid; a config provider reference must be the entire value of a user name, password, ` +
        'key or certificate',
    ]);
  };
  for (const [name, text] of Object.entries(settings)) {
    if (readsOAuthFile(name, text))
      throw configError([`${name} cannot name a file in a mirror; use an OAuth client ID and secret`]);
    const keyCount = keys.length;
    const replacement =
      name === JAAS_CONFIG && !REFERENCE.test(text.trim())
        ? mapOptions(text, (option, value) => check(option, value, SECRET.test(option)))
        : check(name, text, isSensitive(name) && !PUBLIC_CREDENTIAL.test(name));
    if (keys.length > keyCount) replacements.push(`  ${name}=${replacement}`);
  }
  if (keys.length === 0) return;
  throw configError([
    'A mirror cannot store a secret in the cluster metadata. Use a config provider reference instead:',
    ...replacements,
    `On every broker, create ${EXAMPLE_DIRECTORY}/secrets.properties:`,
    ...keys.map((key) => `  ${key}=...`),
    ...providerInstructions('file', 'File'),
  ]);
}

/**
 * Resolves the references with the broker's static providers.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function resolveSecrets(config: BrokerConfig, settings: RawSettings): Settings {
  checkSecrets(settings);
  return new Map(Object.entries(settings).map(([name, text]) => [name, resolveSetting(config, name, text)]));
}

export function hideSecrets(settings: RawSettings): RawSettings {
  return Object.fromEntries(
    Object.entries(settings).map(([name, text]) => [name, isSensitive(name) ? '[hidden]' : text]),
  );
}

/** Such a setting could send any file of a broker to any address, regardless of `allowed.paths`. */
function readsOAuthFile(name: string, text: string): boolean {
  if (!name.startsWith('sasl.oauthbearer.')) return false;
  return name.endsWith('.file') || URL.parse(text.trim())?.protocol === 'file:';
}

function isSensitive(name: string): boolean {
  return SETTING_DEFINITIONS.get(name)?.type === 'PASSWORD';
}

function resolveSetting(config: BrokerConfig, name: string, unresolvedText: string): Setting {
  const secrets: string[] = [];
  const resolve = (text: string): string => {
    const [reference, provider = ''] = REFERENCE.exec(text.trim()) ?? [];
    if (reference === undefined) return text;
    // A mounted secret often ends with a line break.
    const value = config.resolveVariables(reference)?.replace(/\r?\n$/, '') ?? reference;
    if (value === reference) throw unresolvedError(config, name, reference, provider);
    secrets.push(value);
    return value;
  };
  const setting = { origin: SETTINGS_ORIGIN, unresolvedText, secrets };
  // Options are resolved after parsing, so that a password may contain quotes and backslashes.
  if (name === JAAS_CONFIG && !REFERENCE.test(unresolvedText.trim()))
    return { ...setting, text: mapOptions(unresolvedText, (_option, value) => resolve(value)) };
  const text = resolve(unresolvedText);
  if (name === JAAS_CONFIG) {
    const entry = parseEntry(text);
    if (entry instanceof JaasError)
      throw configError([`${name} does not resolve to a valid JAAS login module`]);
    secrets.push(entry.module, ...entry.options.values());
  }
  return { ...setting, text };
}

function parseEntry(text: string): JaasEntry | JaasError {
  try {
    return parseJaasEntry(text);
  } catch (error) {
    if (error instanceof JaasError) return error;
    throw error;
  }
}

function mapOptions(jaas: string, map: (option: string, value: string) => string): string {
  const entry = parseEntry(jaas);
  if (entry instanceof JaasError) throw configError([`${JAAS_CONFIG} is not valid; ${entry.message}`]);
  const options = [...entry.options].map(([option, value]) => ` ${option}=${quoteJaas(map(option, value))}`);
  return `${entry.module} required${options.join('')};`;
}

function unresolvedError(
  config: BrokerConfig,
  name: string,
  reference: string,
  provider: string,
): BrokerError {
  const problem = `Broker ${config.nodeId} cannot resolve ${reference} in ${name}`;
  if (listOf(config.settings, 'config.providers').includes(provider))
    return configError([
      `${problem}: the value is missing or unreadable, or the provider does not allow it.`,
    ]);
  const kind =
    reference.split(':').length === 2 ? 'EnvVar' : provider.startsWith('dir') ? 'Directory' : 'File';
  return configError([
    `${problem}: it has no config provider named ${provider}.`,
    ...providerInstructions(provider, kind),
  ]);
}

function providerInstructions(name: string, kind: 'File' | 'Directory' | 'EnvVar'): string[] {
  const limit = kind === 'EnvVar' ? 'allowlist.pattern=MIRROR_.*' : `allowed.paths=${EXAMPLE_DIRECTORY}`;
  return [
    "Add the provider to every broker's configuration, and restart the brokers:",
    `  config.providers=${name}`,
    `  config.providers.${name}.class=org.apache.kafka.common.config.provider.${kind}ConfigProvider`,
    `  config.providers.${name}.param.${limit}`,
  ];
}
