/** The JAAS file named by `-Djava.security.auth.login.config` in `KAFKA_OPTS`. */
import { javaSystemProperties } from '../../base/java-properties.ts';
import { bitnamiFile } from './container/image.ts';
import { type JaasEntry, parseJaasFile } from './jaas-parser.ts';
import { decodeText } from '../../base/text.ts';
import type { ProviderSources } from './providers.ts';
import { configError } from '../settings.ts';

export const KERBEROS_LOGIN_MODULE = 'com.sun.security.auth.module.Krb5LoginModule';

const JAAS_FILE_PROPERTY = 'java.security.auth.login.config';

/** A JAAS file. As in Java, it is not read until a section is needed. */
export interface JaasFile {
  readonly path: string;
  /**
   * Returns the entries of the first named section that exists.
   * @throws BrokerError `CONFIG_INVALID`
   */
  section(...names: readonly string[]): readonly JaasEntry[];
}

/** Returns the JAAS file named in the environment or mounted at Bitnami's path, or else null. */
export function jaasFileOf(sources: ProviderSources): JaasFile | null {
  const { environment, readFile } = sources;
  const properties = javaSystemProperties(environment);
  // A second equals sign tells Java to read no other JAAS file.
  const location = properties.get(JAAS_FILE_PROPERTY)?.replace(/^=/, '');
  const path = location === undefined ? bitnamiFile(sources, 'kafka_jaas.conf') : pathOf(location, sources);
  if (!path) return null;
  // As in Java, `${name}` in an option value refers to a system property.
  const expand = (value: string): string =>
    value.replace(/\$\{([^}]+)\}/g, (placeholder, name: string) => properties.get(name) ?? placeholder);
  const read = (): Map<string, JaasEntry[]> => {
    try {
      return parseJaasFile(decodeText(readFile(path), path));
    } catch (error) {
      throw configError([`Cannot use the JAAS file ${path} (KAFKA_OPTS): ${(error as Error).message}`]);
    }
  };
  return {
    path,
    section(...names) {
      const sections = read();
      const entries = names.map((name) => sections.get(name)).find((found) => found !== undefined) ?? [];
      return entries.map(({ module, options }) => ({
        module,
        options: new Map([...options].map(([name, value]) => [name, expand(value)])),
      }));
    },
  };
}

/**
 * Returns the entry whose login module implements the mechanism, or null if the section has none. The module
 * is recognized by its class name.
 */
export function entryForMechanism(section: readonly JaasEntry[], mechanism: string): JaasEntry | null {
  // For example, SCRAM-SHA-256 is implemented by `ScramLoginModule`.
  const family = mechanism === 'GSSAPI' ? 'Krb5' : mechanism.replace(/-.*/, '');
  const suffix = `.${family}LoginModule`.toLowerCase();
  return section.find(({ module }) => module.toLowerCase().endsWith(suffix)) ?? null;
}

/**
 * Returns the entry that a client authenticates with. As in Kafka, the first module with a `username` option
 * supplies the credentials for both PLAIN and SCRAM. For other mechanisms, or if no module has that option,
 * falls back to `entryForMechanism`.
 */
export function clientEntryFor(section: readonly JaasEntry[], mechanism: string): JaasEntry | null {
  const withUsername =
    mechanism === 'OAUTHBEARER' || mechanism === 'GSSAPI'
      ? undefined
      : section.find(({ options }) => options.has('username'));
  return withUsername ?? entryForMechanism(section, mechanism);
}

/** `KAFKA_OPTS` is split at whitespace, so only a percent-encoded `file:` URL can name a path with spaces. */
function pathOf(location: string, { kindOf }: ProviderSources): string {
  const path = location.replace(/^file:(\/\/)?/, '');
  if (path === location) return path;
  const decoded = path.replace(/(%[\da-f]{2})+/gi, (hex) =>
    Buffer.from(hex.replaceAll('%', ''), 'hex').toString(),
  );
  return decoded !== path && kindOf(path) === 'missing' ? decoded : path;
}
