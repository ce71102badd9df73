/** The JAAS file that `-Djava.security.auth.login.config` in `KAFKA_OPTS` names. */
import { type JaasLogin, parseJaasFile } from './jaas.ts';
import { decodePropertiesFile } from './properties.ts';
import type { ProviderSources } from './providers.ts';
import { configError } from './settings.ts';

const PROPERTY = 'java.security.auth.login.config';

/** A JAAS file. As in Java, it is read only if a login is needed from it. */
export interface JaasFile {
  readonly path: string;
  /** The logins of the first of these sections that exists. @throws BrokerError `CONFIG_INVALID` */
  section(...names: readonly string[]): readonly JaasLogin[];
}

/** The file that the environment names; null if it names none. */
export function jaasFileOf({ environment, readFile }: ProviderSources): JaasFile | null {
  const properties = new Map<string, string>();
  for (const [, name = '', value = ''] of (environment['KAFKA_OPTS'] ?? '').matchAll(
    /(?:^|[\s"'])-D([^\s=]+)=(\S*)/g,
  ))
    properties.set(name, value.replace(/^["']|["']$/g, ''));
  // A second equals sign tells Java to read no other file, and the value may be a URL.
  const path = properties.get(PROPERTY)?.replace(/^=?(file:(\/\/)?)?/, '');
  if (!path) return null;
  const expand = (value: string): string =>
    value.replace(/\$\{([^}]+)\}/g, (written, name: string) => properties.get(name) ?? written);
  const read = (): Map<string, JaasLogin[]> => {
    try {
      return parseJaasFile(decodePropertiesFile(readFile(path)));
    } catch (error) {
      throw configError([`Cannot use the JAAS file ${path} (KAFKA_OPTS): ${(error as Error).message}`]);
    }
  };
  return {
    path,
    section(...names) {
      const sections = read();
      const logins = names.map((name) => sections.get(name)).find((found) => found !== undefined) ?? [];
      return logins.map(({ module, options }) => ({
        module,
        options: new Map([...options].map(([name, value]) => [name, expand(value)])),
      }));
    },
  };
}

/** The login whose module implements a mechanism; null if the section has none. */
export function loginOfMechanism(section: readonly JaasLogin[], mechanism: string): JaasLogin | null {
  const suffix = `.${mechanism.replace(/-.*/, '')}LoginModule`.toLowerCase();
  return section.find(({ module }) => module.toLowerCase().endsWith(suffix)) ?? null;
}

/**
 * The login of a client. As in Kafka, the first module with a user name supplies it for PLAIN and SCRAM
 * alike.
 */
export function clientLoginOf(section: readonly JaasLogin[], mechanism: string): JaasLogin | null {
  const named =
    mechanism === 'OAUTHBEARER' ? undefined : section.find(({ options }) => options.has('username'));
  return named ?? loginOfMechanism(section, mechanism);
}
