/** The variables of Bitnami's image that do not name a setting. */
import { configError } from '../../settings.ts';
import type { ProviderSources } from '../providers.ts';

export const BITNAMI_VARIABLE =
  /^KAFKA_(CLIENT_(USERS|PASSWORDS|LISTENER_NAME|SASL_MECHANISM)|(INTER_BROKER|CONTROLLER)_(USER|PASSWORD)|CERTIFICATE_PASSWORD|TLS_(TYPE|TRUSTSTORE_FILE|(\w+_)?CLIENT_AUTH)|INITIAL_CONTROLLERS)(_FILE)?$/;

/**
 * Returns the content of the file that `NAME_FILE` names, or else the variable. Empty counts as unset.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function readVariable(sources: ProviderSources, name: string): string | undefined {
  const path = sources.environment[`${name}_FILE`];
  return (path ? readText(sources, path, `${name}_FILE`) : sources.environment[name]) || undefined;
}

/** @throws BrokerError `CONFIG_INVALID` */
export function readText({ readFile }: ProviderSources, path: string, origin: string): string {
  try {
    return readFile(path).toString().replace(/\n+$/, '');
  } catch (error) {
    throw configError([`Cannot read ${path} (${origin}): ${(error as Error).message}`]);
  }
}
