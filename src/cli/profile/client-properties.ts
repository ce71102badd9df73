/** Properties of Apache Kafka's clients, as profiles and the files of `--command-config` have them. */
import { BrokerError } from '../../base/broker-error.ts';
import { nodeSecurityPorts } from '../../io/node/security-ports.ts';
import type { PeerSecurity } from '../../security/peer-security.ts';
import { decodePropertiesFile, parseProperties } from '../../config/properties.ts';
import { lineSink, readSmallFile } from '../../io/node/process.ts';
import { providerSources } from '../../io/node/provider-sources.ts';
import type { TlsReport } from '../../io/tls.ts';
import { clientSecurity } from '../../node/client-security.ts';
import { UsageError } from '../command-options.ts';

/** Values by name; of a name that comes twice the later counts. */
export type ClientProperties = ReadonlyMap<string, string>;

/** Names the brokers to ask first. */
export const BOOTSTRAP_SERVERS = 'bootstrap.servers';

const SECRET = /password|passphrase|secret|jaas|\.key$|token|user\.info$/i;

/** Properties of a file's content. @throws BrokerError that names the line of a malformed one */
export function parseClientProperties(content: Buffer, path: string): ClientProperties {
  const entries = parseProperties(decodePropertiesFile(content), path);
  return new Map(entries.map(({ key, value }) => [key, value.trimEnd()]));
}

/** Properties of a file that the command line names. @throws BrokerError */
export function readClientProperties(option: string, path: string): ClientProperties {
  let content: Buffer;
  try {
    content = readSmallFile(path);
  } catch (cause) {
    throw new BrokerError('FILE_UNREADABLE', `Cannot read ${path} (${option})`, { cause });
  }
  return parseClientProperties(content, path);
}

/** How the properties have the commands connect. @throws UsageError that names where they are from */
export function securityOf(properties: ClientProperties, origin: string): PeerSecurity {
  const report: TlsReport = (_level, message, details) =>
    lineSink('stderr')(`odradek: ${message} (${Object.values(details).join(', ')})`);
  try {
    return clientSecurity(nodeSecurityPorts, properties, report, providerSources());
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    throw new UsageError(`${origin}: ${error.message}`);
  }
}

/** A value as it may be shown. */
export function shownValue(name: string, value: string): string {
  return SECRET.test(name) ? '(hidden)' : value;
}
