/**
 * Supports the environment variables that Kafka's container images use to name keystores and their password
 * files.
 */
import { posix } from 'node:path';
import { decodeText } from '../../../base/text.ts';
import type { ProviderSources } from '../providers.ts';
import { configError, type Setting, type Settings } from '../../settings.ts';

const SECRETS_DIRECTORY = '/etc/kafka/secrets';
const PROTOCOL_SETTINGS = ['listeners', 'advertised.listeners', 'listener.security.protocol.map'];

/** Maps each variable to the setting it provides. */
export const SECRET_VARIABLES: ReadonlyMap<string, string> = new Map([
  ['KAFKA_SSL_KEYSTORE_FILENAME', 'ssl.keystore.location'],
  ['KAFKA_SSL_TRUSTSTORE_FILENAME', 'ssl.truststore.location'],
  ['KAFKA_SSL_KEY_CREDENTIALS', 'ssl.key.password'],
  ['KAFKA_SSL_KEYSTORE_CREDENTIALS', 'ssl.keystore.password'],
  ['KAFKA_SSL_TRUSTSTORE_CREDENTIALS', 'ssl.truststore.password'],
]);

/**
 * Returns the settings provided by `SECRET_VARIABLES`.
 * @param explicit settings from the environment and the flags, which take precedence; no password file is
 * read for them
 * @param fromFile settings from the configuration file, used only to detect TLS listeners
 * @throws BrokerError `CONFIG_INVALID` if a password file cannot be read and a listener may use TLS
 */
export function secretSettings(
  { environment, readFile }: ProviderSources,
  explicit: Settings,
  fromFile: Settings,
): Settings {
  const mentionsTls = PROTOCOL_SETTINGS.some((name) =>
    /SSL/i.test((explicit.get(name) ?? fromFile.get(name))?.text ?? ''),
  );
  const settings = new Map<string, Setting>();
  for (const [variable, name] of SECRET_VARIABLES) {
    const fileName = environment[variable];
    if (!fileName || explicit.has(name)) continue;
    const path = posix.resolve(SECRETS_DIRECTORY, fileName);
    try {
      const text = name.endsWith('.location') ? path : decodeText(readFile(path), path).trim();
      settings.set(name, { text, origin: variable, isFromEnvironment: true });
    } catch (error) {
      if (mentionsTls) throw configError([`Cannot read ${path} (${variable}): ${(error as Error).message}`]);
    }
  }
  return settings;
}
